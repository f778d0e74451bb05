//! The tests of this crate that use it from outside, in one binary.

mod engine;
mod nodes;
mod placement;
mod range;
mod simulation;
mod world;
