//! The code and the commands of the manual's guides.
#![allow(clippy::unwrap_used, reason = "a test that fails panics")]

mod centre;
mod envelope;
mod examples;
mod pages;
mod redis;
mod requests;
mod tokens;
mod webhooks;
