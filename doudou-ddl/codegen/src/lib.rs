#![doc = include_str!("../README.md")]

mod dao;
pub mod parse;

pub use dao::compile;
pub use parse::{ParseError, Parsed, parse};
