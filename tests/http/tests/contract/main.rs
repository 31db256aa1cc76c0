//! The generated server, client and document agree with each other, the manual and past releases.
#![allow(clippy::unwrap_used, reason = "a test that fails panics")]

mod agreement;
mod compat;
mod documents;
mod endless;
mod fuzzing;
mod language;
mod random;
#[cfg(feature = "full")]
mod released;
mod routes;
mod schema;
