//! State shared by all commands.

use std::cell::OnceCell;

use doudou_connect::Target;
use doudou_connect::settings::ALLOW_UNSAFE_TOPOLOGY;
use doudou_schema::connection::{Connection, Waits};

use super::arguments::Common;
use super::outcome::Failure;
use super::output::{DIM, tame, tell, warn};
use super::settings::{self, Variables};

/// The refusal of a destructive command while the session [is in doubt](Session::is_in_doubt).
pub(crate) const IN_DOUBT: &str =
    "nothing is dropped, renamed or overwritten while `--env` and the environment disagree";

/// The global options, table prefix and variables of a run.
#[derive(Debug)]
pub(crate) struct Session<'a> {
    pub(crate) common: &'a Common,
    pub(crate) prefix: String,
    pub(crate) variables: Variables,
    target: OnceCell<Target>,
}

impl<'a> Session<'a> {
    /// Reads `.env` and resolves the prefix.
    pub(crate) fn begin(common: &'a Common) -> Result<Self, Failure> {
        let variables = Variables::read(common.env.as_deref())?;
        let (prefix, note) = settings::prefix(common.pre.as_ref(), &variables)?;
        let session = Self { common, prefix, variables, target: OnceCell::new() };
        if let Some(note) = note {
            session.note(&note);
        }
        Ok(session)
    }

    /// Returns the prefix that the service uses, if `--pre` is missing.
    pub(crate) fn unused_prefix(&self) -> Option<String> {
        self.variables.prefix().filter(|_| self.common.pre.is_none())
    }

    /// Resolves the database without connecting.
    pub(crate) fn database(&self) -> Result<&Target, Failure> {
        if let Some(target) = self.target.get() {
            return Ok(target);
        }
        let (target, origin) = settings::target(self.common, &self.variables)?;
        self.detail(&format!("connecting to {target}, from {origin}"));
        warn(self.variables.disagreement(self.common, &target));
        Ok(self.target.get_or_init(|| target))
    }

    /// Whether `--env` and the environment disagree, so that another database may be meant.
    pub(crate) fn is_in_doubt(&self) -> Result<bool, Failure> {
        Ok(self.variables.disagreement(self.common, self.database()?).is_some())
    }

    /// Connects, does the work, and closes the connection.
    pub(crate) async fn connected<T>(
        &self,
        waits: Waits,
        work: impl AsyncFnOnce(&mut Connection) -> Result<T, Failure>,
    ) -> Result<T, Failure> {
        let mut connection = Connection::open(self.database()?, waits).await?;
        connection.allow_unsafe_topology(self.variables.setting(&ALLOW_UNSAFE_TOPOLOGY)?);
        warn(connection.take_warnings());
        if let Some(server) = connection.server() {
            self.detail(&format!("the server is {server}"));
        }
        let result = work(&mut connection).await;
        let closed = connection.close().await;
        result.and_then(|done| Ok(closed.map(|()| done)?))
    }

    /// Prints a note unless `--quiet` is set.
    pub(crate) fn note(&self, text: &str) {
        if !self.common.quiet {
            tell(&format!("{DIM}note: {}{DIM:#}", tame(text)));
        }
    }

    /// Prints a note if `--verbose` is set.
    pub(crate) fn detail(&self, text: &str) {
        if self.common.verbose {
            self.note(text);
        }
    }
}
