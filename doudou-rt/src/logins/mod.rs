//! Authentication with passwords and sessions, for the accounts in one of your own tables.
//!
//! [`Passwords`] hashes and verifies passwords, with brute-force protection. [`Sessions`] issues
//! and verifies session tokens, single-use tokens and API keys. Both keep their state in the table
//! `doudou_logins`, so all instances share it. The manual's guide to accounts and authentication has
//! a complete example.
//!
//! This module needs the Cargo feature `logins`, which includes `jobs`, and the feature for your
//! database.
//!
//! # Recipes
//!
//! You write the endpoints yourself, so the method that registers an account can also send a
//! welcome email or require an invitation. To accept JSON instead of a form, put the method's
//! parameters in a struct.
//!
//! - **To refuse users whose email address isn't verified**, record the confirmation in a column,
//!   and check that column before you start a session.
//! - **To log in with a magic link**, create a single-use token with the purpose `"login"`. In a
//!   POST method, `sessions.redeem(&token, "login")` returns the account, for which you then start
//!   a session. Do both `within` one transaction.
//! - **To keep customers and staff in separate tables**, create one `Passwords` and one `Sessions`
//!   per table, each `Sessions` with a different name. They use the same cookie names, so a browser
//!   can be logged in to only one of them per host.
//!
//! # Error codes
//!
//! | `code` | Status | Cause |
//! |---|---|---|
//! | `WrongPassword` | 401 | The password is wrong, or the account doesn't exist. |
//! | `InvalidToken` | 401 | The token is unknown, already used, or expired. |
//! | `CrossOrigin` | 403 | The request failed the CSRF check of `Sessions`. |
//! | `InvalidPassword` | 422 | The new password is too short or too long. |
//! | `TooManyAttempts` | 429 | A brute-force limit is reached. Or `single_use` was called for an account that already has five unused tokens for this purpose from the last hour. The response's member `retry_after` gives the seconds to wait. |
//! | none | 503 | All hashing threads stayed busy for 30 seconds. |
//!
//! `Passwords` and `Sessions` return a `doudou_rt::Error`. If your own error enum wraps that error
//! in a transparent variant, the error is still sent with its own status and body. If the enum has
//! a variant named after the error's code, such as `WrongPassword`, the server sends that variant
//! instead. The error then appears in the OpenAPI document and in the clients.
//!
//! # Storage
//!
//! Sessions, tokens, failure counts and quotas are stored in the table `doudou_logins`, whose name
//! gets the prefix in `DB_PREFIX`. If the package that contains your `domain` structs enables the
//! feature `logins` or `quotas`, the schema migration creates this table together with that
//! package's own tables.
//!
//! The table holds only SHA-256 digests of tokens and IP addresses. The digest of an IPv4 address
//! doesn't keep the address secret, because all IPv4 addresses can be tried. Expired rows are
//! deleted in the background; that needs no job worker.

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
