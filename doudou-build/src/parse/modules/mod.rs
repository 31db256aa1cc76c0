//! The crate's module tree as rustc sees it, and name resolution in it.
//!
//! The entry module (svc.rs, or a domain) and its descendants are read at once. Other modules of
//! the crate are read only when a path leads through them.

mod crates;
mod deferred;
mod exports;
mod generated;
mod load;
pub(super) mod macros;
mod reach;
mod reexports;
mod resolve;
mod search;
mod syntax;
mod tree;

pub(crate) use crates::{Crates, LocalCrate};
pub use deferred::{DeferredFile, Outline};
pub(crate) use syntax::parse_file;
pub use syntax::{encoding, segments_of};
pub(crate) use tree::GeneratedFile;
pub use tree::{ItemId, ModuleId, Modules, Resolved, Target};
