//! PL/pgSQL: from a function's text to a tree. The expressions and statements of SQL within stay text, each with the scope that its
//! names are looked up in; the session binds and runs them (`session::program`). Synchronous and pure.
//!
//! Reading order: `syntax` (the tree), `lexer`, `parser` (blocks and declarations), `statement`, `loops`, `raise`, `conditions`.

pub mod conditions;
mod lexer;
mod loops;
mod parser;
pub(crate) mod prelude;
mod raise;
mod statement;
pub mod syntax;

pub use lexer::{Star, stars};
pub use parser::{Prelude, find, parse};
pub use syntax::{Function, Sql};
