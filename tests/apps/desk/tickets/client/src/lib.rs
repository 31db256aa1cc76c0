//! The client of tickets, its types, and its mock for tests. `build.rs` generates them.
#![allow(dead_code, deprecated, unreachable_patterns, unused_imports)]
#![allow(clippy::all, rustdoc::all)]
#![recursion_limit = "1024"] // For deeply nested types.

include!(concat!(env!("OUT_DIR"), "/client.rs"));
