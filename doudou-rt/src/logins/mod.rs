//! Authentication with passwords and sessions, for the accounts in one of your own tables.
//!
//! [`Passwords`] hashes and verifies passwords, with brute-force protection. [`Sessions`] issues
//! and verifies session tokens, single-use tokens and API keys. Both keep their state in the table
//! `doudou_logins`, so all instances share it. The manual's guide to accounts and authentication has
//! a complete example.

mod api_keys;
mod browser;
mod hashing;
mod passwords;
mod sessions;
mod single_use;
mod throttle;

pub use api_keys::ApiKey;
pub use passwords::Passwords;
pub use sessions::{Sessions, Tokens};

#[doc(no_inline)]
pub use crate::layer::{PerApiKey, Quota};
