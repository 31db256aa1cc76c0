//! Parses the URLs of MySQL and MariaDB, and opens connections.

pub mod batch;
pub mod error;
mod hosts;
mod jdbc;
mod login;
mod mismatch;
mod node;
mod options;
mod relay;
pub mod session;
pub mod zone;

pub use hosts::{Opened, open};
pub use login::connect_with_keepalives;
pub use mismatch::zone_mismatch;
pub use node::{Galera, Node};
pub use options::{ConnectOptions, Tls};
pub use session::GROUP_CONCAT_MAX_LEN;
