//! Black-box tests: the real binary as real processes, spoken to over the PostgreSQL wire; `between` and `certificates` also as a stranger to nodes.

mod backup;
mod bad_input;
mod between;
mod certificates;
mod cli;
mod common;
mod deep;
mod demo;
mod fuzz;
mod heavy;
mod large;
mod limits;
mod members;
mod otp;
mod partition;
mod psql;
mod refusals;
mod retry;
mod sign_in;
mod sign_in_tls;
mod sql;
mod strangers;
mod tls;
mod views;
mod web;
mod wire;
