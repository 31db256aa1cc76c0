//! The management pages and the TypeScript client in Chromium, with all other hosts blocked.

// A failed setup step fails the test.
#![allow(clippy::unwrap_used)]

mod open;
mod pages;
#[path = "../example/process.rs"]
#[expect(dead_code, reason = "the pages need less of it than the example's other tests")]
mod process;
mod proxy;
mod registry;
mod typescript;
#[path = "../example/wire.rs"]
#[expect(dead_code, reason = "the pages need less of it than the example's other tests")]
mod wire;
