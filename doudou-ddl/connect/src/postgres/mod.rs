//! Parses PostgreSQL connection strings as libpq does, and opens connections.

mod balancer;
#[cfg(feature = "pipeline")]
mod cancel;
#[cfg(feature = "pipeline")]
mod dial;
mod error;
mod keywords;
mod login;
mod mismatch;
mod options;
mod passfile;
mod relay;
#[cfg(feature = "pipeline")]
mod self_test;
mod session;
#[cfg(feature = "pipeline")]
mod shared_socket;
mod syntax;
#[cfg(test)]
mod tests;
mod tls;
pub mod zone;

#[cfg(feature = "pipeline")]
pub use cancel::CancelRequest;
pub use error::{Retryability, describe};
pub use login::Driver;
pub use mismatch::zone_mismatch;
pub use options::Options;
#[cfg(feature = "pipeline")]
pub use self_test::verify_driver;
pub use session::{Opened, attempt, open, rank};
#[cfg(feature = "pipeline")]
pub use shared_socket::SharedSocket;

/// An uninhabited stand-in for the socket that sqlx shares with the pipeline, for builds without
/// the feature `pipeline`.
#[cfg(not(feature = "pipeline"))]
#[derive(Debug)]
pub enum SharedSocket {}
