//! Compatibility with the released version, commit ae7735b.
//!
//! The crates that own a stored format test that they still read its released files.
#![allow(clippy::unwrap_used, reason = "a test that fails panics")]

mod api;
mod documents;
mod service;

#[test]
fn clients_of_the_released_example_keep_working() {
    let released = include_str!("example.openapi.json");
    let breaking = doudou_build::compat(released, example_svc::usersvc::OPENAPI).unwrap();
    assert!(breaking.is_empty(), "{breaking:#?}");
}
