//! Runs the Rust blocks of the manual as doctests.
//!
//! Pages that show whole packages are built by `tests/cargo` and by the tests of the command.

#[doc = include_str!("../../docs/clients.md")]
mod clients {}
#[doc = include_str!("../../docs/cluster.md")]
mod cluster {}
#[doc = include_str!("../../docs/configuration.md")]
mod configuration {}
#[doc = include_str!("../../docs/limits.md")]
mod limits {}
#[doc = include_str!("../../docs/middleware.md")]
mod middleware {}
#[doc = include_str!("../../docs/operations.md")]
mod operations {}
#[doc = include_str!("../../docs/typescript.md")]
mod typescript {}
#[doc = include_str!("../../docs/web.md")]
mod web {}
