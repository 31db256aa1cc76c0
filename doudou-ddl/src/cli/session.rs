//! State shared by all commands.

use std::cell::OnceCell;

use doudou_connect::Target;
use doudou_connect::settings::ALLOW_UNSAFE_TOPOLOGY;
use doudou_schema::connection::{Connection, Waits};
use doudou_schema::release::records::zones::{self, Caller};

use super::arguments::{Command, Common};
use super::outcome::Failure;
use super::output::{DIM, tame, tell, warn};
use super::settings::{self, Database, Variables};
use super::{domain, prefix};

/// The global options, table prefix and variables of a run.
#[derive(Debug)]
pub(crate) struct Session<'a> {
    pub(crate) common: &'a Common,
    pub(crate) prefix: String,
    /// The prefix that the service uses, if it doesn't apply here.
    pub(crate) unused_prefix: Option<String>,
    pub(crate) variables: Variables,
    database: OnceCell<Database>,
    /// Whether to warn about the time zone. `forget` doesn't, because it resolves such a warning.
    checks_zone: bool,
}

impl<'a> Session<'a> {
    /// Reads `.env` and resolves the prefix. Prints a note if the prefix comes from `DB_PREFIX`.
    pub(crate) async fn begin(common: &'a Common, command: &Command) -> Result<Self, Failure> {
        use Command::{Check, Inspect, Plan, Protect, Sync};
        domain::check_package()?;
        let variables = Variables::read(common.env.as_deref())?;
        let mut session = Self {
            common,
            prefix: String::new(),
            unused_prefix: None,
            variables,
            database: OnceCell::new(),
            checks_zone: !matches!(command, Command::Forget { .. }),
        };

        let (prefix, origin) = settings::prefix(common.pre.as_ref(), &session.variables)?;
        // Only a prefix from `DB_PREFIX` has an origin.
        let Some(origin) = origin else { return Ok(Self { prefix, ..session }) };

        // Without `--pre`, the variable doesn't always apply.
        if common.pre.is_none() {
            let is_about_tables =
                matches!(command, Sync(_) | Plan(_) | Check(_) | Inspect(_) | Protect);
            if !is_about_tables {
                return Ok(session);
            }
            if let Some(reason) = prefix::exception(&session, &prefix).await {
                let note = format!(
                    "no prefix: {origin} is `{prefix}`, but it applies only with `--pre`{reason}"
                );
                session.note_prefix(command, &note);
                session.unused_prefix = Some(prefix);
                return Ok(session);
            }
            if let Some(conflict) = session.variables.other_prefix() {
                return Err(Failure::new(conflict));
            }
        }

        session.note_prefix(command, &format!("the prefix is `{prefix}`, from {origin}"));
        session.prefix = prefix;
        Ok(session)
    }

    /// Prints a note about the prefix, unless the command is about the protection, which holds for
    /// every prefix.
    fn note_prefix(&self, command: &Command, note: &str) {
        if !matches!(command, Command::Protect | Command::Unprotect { .. }) {
            self.note(note);
        }
    }

    /// Returns the options with which another command reaches the same database.
    pub(crate) fn database_options(&self) -> Vec<String> {
        let mut options = Vec::new();
        if let Some(profile) = &self.common.env
            && let Some(profile) = profile.to_str()
            && let Ok(quoted) = shlex::try_quote(profile)
        {
            options.push(format!("--env {quoted}"));
        }
        if self.common.url.is_some() {
            // The URL isn't repeated, because it may have a password.
            options.push("--url URL".to_owned());
        }
        options
    }

    /// Resolves the database without connecting.
    pub(crate) fn database(&self) -> Result<&Target, Failure> {
        Ok(&self.chosen()?.target)
    }

    /// Chooses the database on the first call.
    fn chosen(&self) -> Result<&Database, Failure> {
        if let Some(database) = self.database.get() {
            return Ok(database);
        }
        let database = settings::database(self.common, &self.variables)?;
        self.detail(&format!("connecting to {}, from {}", database.target, database.origin));
        Ok(self.database.get_or_init(|| database))
    }

    /// Names the database and its source.
    pub(crate) fn note_database(&self) -> Result<(), Failure> {
        let Database { target, origin, .. } = self.chosen()?;
        self.note(&format!("the database is {target}, from {origin}"));
        Ok(())
    }

    /// Connects, past the proxy if there is a direct URL.
    pub(crate) async fn connect(&self, waits: Waits) -> Result<Connection, Failure> {
        let Database { target, direct, .. } = self.chosen()?;
        let Some(direct) = direct else { return Ok(Connection::open(target, waits).await?) };
        let connection = Connection::open_direct(target, direct, waits).await?;
        self.note(&format!("connected directly to {direct}, from DB_DIRECT_URL"));
        Ok(connection)
    }

    /// Connects, does the work, and closes the connection.
    pub(crate) async fn connected<T>(
        &self,
        waits: Waits,
        work: impl AsyncFnOnce(&mut Connection) -> Result<T, Failure>,
    ) -> Result<T, Failure> {
        let mut connection = self.connect(waits).await?;
        connection.allow_unsafe_topology(self.variables.setting(&ALLOW_UNSAFE_TOPOLOGY)?);
        warn(connection.take_warnings());
        if let Some(server) = connection.server() {
            self.detail(&format!("the server is {server}"));
        }
        if self.checks_zone {
            self.check_zone(&mut connection).await?;
        }
        let result = work(&mut connection).await;
        let closed = connection.close().await;
        // An error of the work takes precedence over one from closing.
        let value = result?;
        closed?;
        Ok(value)
    }

    /// Warns if the server, the rows or the records contradict the time zone.
    async fn check_zone(&self, connection: &mut Connection) -> Result<(), Failure> {
        warn(connection.zone_mismatch(None).await.map(|mismatch| mismatch.text));
        let caller = Caller { service: "", prefix: &self.prefix, tables: &[] };
        // A command such as `inspect` needs no right to read the records.
        if let Ok(comparison) = zones::compare(connection, self.database()?, caller).await {
            warn(comparison.warnings);
        }
        Ok(())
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
