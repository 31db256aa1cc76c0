//! Text formats that `doudou-build` and `doudou-rt` must read and write in the same way.
//!
//! This crate is an implementation detail of those two.

mod units;
pub mod yaml;

pub use units::{binary_unit, parse_duration, parse_size};
