//! Parses the URLs of MySQL and MariaDB, and opens connections.

pub mod batch;
pub mod error;
mod hosts;
mod jdbc;
mod login;
mod mismatch;
mod node;
mod options;
mod pooling;
mod product;
mod relay;
pub mod session;
mod tls;
mod variables;
pub mod zone;

pub use hosts::{Opened, SetUp, open};
pub(crate) use jdbc::only_tunes_java;
pub use login::connect_with_keepalives;
pub use mismatch::zone_mismatch;
pub use node::{Galera, Node};
pub use options::{ConnectOptions, Tls};
pub use pooling::session_changes;
pub use product::Product;
pub use session::GROUP_CONCAT_MAX_LEN;
pub use variables::{NO_SELECT_LIMIT, SessionVariables};
