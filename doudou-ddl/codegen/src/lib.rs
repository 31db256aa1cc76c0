#![doc = include_str!("../README.md")]

mod dao;
pub mod parse;

pub use dao::compile;
pub use doudou_model::declared::{self, Schema};
pub use parse::{ParseError, Parsed, parse};
