//! Text formats that the doudou crates must read and write in the same way.
//!
//! This crate is an implementation detail of those crates.

pub mod dotenv;
pub mod encoding;
pub mod escape;
pub mod log;
mod units;
pub mod yaml;

pub use units::{binary_unit, parse_duration, parse_size};
