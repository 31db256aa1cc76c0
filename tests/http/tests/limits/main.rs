//! The limits of `docs/reference/limits.md`, tested through generated servers and clients.
//!
//! This is a program of its own because it replaces the allocator to count work.
#![allow(clippy::unwrap_used, reason = "a test that fails panics")]
#![allow(unreachable_pub, reason = "services are written as in a library")]

mod errors;
mod files;
mod properties;
mod random_types;
mod requests;
mod support;
mod svc;
mod trees;

doudou_rt::include_service!(#[allow(dead_code)] mod api, "limits_svc");
