//! Generates the client of another package's service, at every build.
//!
//! `doudou link CALLER CALLEE` writes a crate whose build script calls [`client_of`]. That crate
//! reads the callee's source but doesn't depend on it, so two services can call each other.

mod attributes;
mod build_script;
mod client;
mod extract;
mod imports;
mod mock;
mod paths;
mod script;
mod stand_in;
mod strip;

pub use script::client_of;

/// Internals that the `doudou` command needs. Not part of the public API.
#[doc(hidden)]
pub mod tooling {
    pub use crate::build_script::{Invocation, read as read_build_script};
    pub use crate::client::{Client, Purpose};
    pub use crate::strip::for_client;

    /// Reads the attributes of Rust items.
    pub mod attributes {
        pub use crate::attributes::{arguments, ends_with, find, string};
    }

    /// Finds the paths in a piece of syntax.
    pub mod paths {
        pub use crate::paths::{WrittenPath, find, split};
    }
}
