//! The first program.
#![deny(dead_code, unreachable_pub, unused_qualifications, clippy::nursery)]
#![forbid(missing_docs, clippy::unwrap_used)]

#[allow(unreachable_pub)]
mod error;
#[allow(unreachable_pub)]
mod svc;

#[rustfmt::skip]
#[path = "../gen/plain.rs"]
mod plain;
doudou_rt::include_service!(mod shop, "svc");
doudou_rt::include_service!(mod included, "plain");

fn main() {}
