//! Runs the Rust blocks of the manual as doctests.
//!
//! Pages that show whole packages are built by `tests/cargo` and by the tests of the command.

#[doc = include_str!("../../docs/reference/build-script.md")]
mod build_script {}
#[doc = include_str!("../../docs/reference/clients.md")]
mod clients {}
#[doc = include_str!("../../docs/reference/cluster.md")]
mod cluster {}
#[doc = include_str!("../../docs/reference/settings.md")]
mod configuration {}
#[doc = include_str!("../../docs/reference/limits.md")]
mod limits {}
#[doc = include_str!("../../docs/guides/middleware.md")]
mod middleware {}
#[doc = include_str!("../../docs/reference/server.md")]
mod operations {}
#[doc = include_str!("../../docs/guides/typescript.md")]
mod typescript {}
#[doc = include_str!("../../docs/guides/web.md")]
mod web {}
