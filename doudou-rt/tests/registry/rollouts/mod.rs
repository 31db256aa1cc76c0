//! An orders service that calls a stock service, while nodes of both start, fail and are replaced.

mod encryption;
mod joins;
mod names;
mod routes;
pub(crate) mod system;
