//! Reads connection strings as libpq does, and opens connections.

mod dial;
mod error;
mod keywords;
mod line;
mod login;
mod options;
mod passfile;
mod relay;
mod session;
mod silence;
mod syntax;
#[cfg(test)]
mod tests;
mod tls;

pub use error::{Outlook, describe};
pub use line::Line;
pub use login::Driver;
pub use options::Options;
pub use session::{Opened, attempt, open};
