//! Errors in settings and `.env` files.

use std::fmt;
use std::path::PathBuf;

use doudou_text::dotenv::SYNTAX;
use doudou_text::escape::OneLine;

use super::{VARIABLES, Variable, secret, unless_secret};

/// An error in the settings. `Debug` prints the message, as `main` should show it.
#[derive(thiserror::Error)]
#[non_exhaustive]
pub enum ConfigError {
    /// A `.env` file exists but cannot be read.
    #[error("couldn't read {}", file.display())]
    Unreadable {
        /// The file.
        file: PathBuf,
        /// The underlying error.
        source: std::io::Error,
    },
    /// A line of a `.env` file isn't an assignment. Its text isn't shown: it may hold a secret.
    #[error("{}:{line}: {SYNTAX}", file.display())]
    Line {
        /// The file.
        file: PathBuf,
        /// Line number, starting at 1.
        line: usize,
    },
    /// All invalid values.
    #[error("{}", WrongValue::list(.0))]
    Values(Vec<WrongValue>),
    /// The management pages are enabled with a user name but no password.
    #[error(
        "GDD_MANAGE_USER is set, but GDD_MANAGE_PASS is empty; set GDD_MANAGE_PASS, or unset \
         GDD_MANAGE_USER"
    )]
    MissingPassword,
    /// Outside development, a node would accept gossip from other machines without a key.
    #[error(
        "without a key, any host that reaches the gossip port can join the cluster and receive its \
         calls; set GDD_MEM_SECRET_KEY on all nodes to the output of `openssl rand -base64 32`. A \
         plain key splits a running cluster, so deploy `none,KEY` there, then `KEY,none`, then \
         `KEY`. If only trusted hosts reach the port, set GDD_MEM_UNENCRYPTED=on instead, or on one \
         machine GDD_MEM_HOST=127.0.0.1"
    )]
    MissingGossipKey,
    /// A debug build listens on loopback by default, but its settings lead to other machines.
    #[error(
        "{name} has {host}, but a debug build listens only on loopback; for a cluster across \
         machines, set GDD_HOST=0.0.0.0 on every node"
    )]
    #[non_exhaustive]
    OnlyLoopback {
        /// The name of the variable.
        name: &'static str,
        /// The host in its value that isn't a loopback address.
        host: String,
    },
    /// A variable is set, the program's [`Config`](super::Config) lacks its value, and starting
    /// without that value would do harm.
    #[error(
        "{name} is set, but the program's `Config` lacks its value; write \
         `..Config::from_env()?` instead of `..Config::default()`, or unset {name}"
    )]
    Ignored {
        /// The name of the variable.
        name: &'static str,
    },
    /// All missing and invalid values of a struct with [`Settings`](trait@crate::Settings).
    #[error("{}", mistakes.join("\n"))]
    #[non_exhaustive]
    Settings {
        /// One message for each variable. It shows no secret.
        mistakes: Vec<String>,
    },
}

impl fmt::Debug for ConfigError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self}")?;
        if let Some(cause) = std::error::Error::source(self) {
            write!(f, ": {cause}")?;
        }
        Ok(())
    }
}

/// An invalid value of a variable.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WrongValue {
    /// The name of the variable.
    pub name: &'static str,
    /// The value that was found; `…` for a secret.
    pub value: String,
    /// The form that is accepted.
    pub accepts: &'static str,
}

impl WrongValue {
    pub(super) fn new(variable: &Variable, value: String) -> Self {
        let value = if variable.is_secret || secret::may_hold_a_secret(&value) {
            "…".to_owned()
        } else {
            value
        };
        Self { name: variable.name, value, accepts: variable.accepts }
    }

    /// Creates the error for the variable `name` in [`VARIABLES`].
    pub(crate) fn of(name: &'static str, value: &str) -> Self {
        let variable = VARIABLES.iter().find(|variable| variable.name == name);
        let accepts = variable.map_or("", |variable| variable.accepts);
        Self { name, value: unless_secret(value).to_owned(), accepts }
    }

    fn list(wrong: &[Self]) -> String {
        let lines: Vec<String> = wrong.iter().map(ToString::to_string).collect();
        lines.join("\n")
    }
}

impl fmt::Display for WrongValue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} is `{}`, but must be {}", self.name, OneLine(&self.value), self.accepts)
    }
}
