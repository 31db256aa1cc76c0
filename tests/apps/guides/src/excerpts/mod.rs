//! Copies of the manual's Rust blocks that are no whole files, with the code that they need.
//!
//! `tests/examples.rs` compares them with the pages.
#![allow(unused, reason = "most excerpts only have to compile")]

mod auth;
mod clients;
mod http;
mod migrations;
mod operations;
mod orm;
mod reference;
mod releases;
mod server;
mod work;
