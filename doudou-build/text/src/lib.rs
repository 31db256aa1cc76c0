//! Text formats that the doudou crates must read and write in the same way, and other small helpers
//! that they share.
//!
//! This crate is an implementation detail of those crates.
//!
//! ```
//! use std::time::Duration;
//!
//! assert_eq!(doudou_text::parse_duration("1m30s"), Some(Duration::from_secs(90)));
//! assert_eq!(doudou_text::parse_size("64KiB"), Some(65_536));
//! ```

pub mod backoff;
pub mod dotenv;
pub mod encoding;
pub mod escape;
pub mod fnv;
pub mod hex;
pub mod keep;
pub mod log;
pub mod notation;
mod once;
pub mod random;
pub mod secret;
pub mod serde_message;
pub mod shell;
mod similar;
pub mod stack;
mod units;
pub mod windows;
pub mod yaml;

pub use once::is_first;
pub use similar::{closest, is_alike, is_slip};
pub use units::{binary_unit, parse_duration, parse_size};
