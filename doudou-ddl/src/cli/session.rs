//! State shared by all commands.

use std::cell::OnceCell;

use doudou_connect::Target;
use doudou_connect::settings::ALLOW_UNSAFE_TOPOLOGY;
use doudou_ddl::parse::has_edition;
use doudou_schema::connection::{Connection, Waits};
use doudou_schema::release::records::zones::{self, Caller};

use super::arguments::{Command, Common};
use super::outcome::Failure;
use super::output::{DIM, tame, tell, warn};
use super::settings::{self, Database, Variables};
use super::{domain, prefix};

/// The refusal of a destructive command while the settings [conflict](Session::has_conflict).
pub(crate) const CONFLICT_REFUSAL: &str =
    "nothing is dropped, renamed or overwritten while the settings disagree about the database";

/// The global options, table prefix and variables of a run.
#[derive(Debug)]
pub(crate) struct Session<'a> {
    pub(crate) common: &'a Common,
    pub(crate) prefix: String,
    /// The prefix that the service uses, if it doesn't apply here.
    pub(crate) unused_prefix: Option<String>,
    pub(crate) variables: Variables,
    database: OnceCell<Database>,
    /// Whether to warn about the time zone. `forget` is the cure for such a warning.
    checks_zone: bool,
}

impl<'a> Session<'a> {
    /// Reads `.env` and resolves the prefix, and names it.
    pub(crate) async fn begin(common: &'a Common, command: &Command) -> Result<Self, Failure> {
        use Command::{Check, Inspect, Plan, Protect, Sync, Unprotect};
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
        let Some(origin) = origin else { return Ok(Self { prefix, ..session }) };
        let is_about_tables =
            matches!(command, Sync(_) | Plan(_) | Check(_) | Inspect(_) | Protect);
        if common.pre.is_none() && !is_about_tables {
            return Ok(session);
        }
        let mut exception = None;
        if common.pre.is_none() {
            exception = prefix::exception(&session, &prefix).await;
            if let Some(conflict) = session.variables.other_prefix().filter(|_| exception.is_none())
            {
                return Err(Failure::new(conflict));
            }
        }
        let note = match exception {
            Some(reason) => format!(
                "no prefix: {origin} is `{prefix}`, but it applies only with `--pre`{reason}"
            ),
            None => format!("the prefix is `{prefix}`, from {origin}"),
        };
        // The protection holds for every prefix.
        if !matches!(command, Protect | Unprotect { .. }) {
            session.note(&note);
        }
        match exception {
            Some(_) => session.unused_prefix = Some(prefix),
            None => session.prefix = prefix,
        }
        Ok(session)
    }

    /// Returns the options with which another command reaches the same database.
    pub(crate) fn database_options(&self) -> Vec<String> {
        let profile = self
            .common
            .env
            .as_ref()
            .and_then(|name| Some(format!("--env {}", shlex::try_quote(name.to_str()?).ok()?)));
        // The URL may have a password.
        let url = self.common.url.as_ref().map(|_| "--url URL".to_owned());
        profile.into_iter().chain(url).collect()
    }

    /// Resolves the database without connecting.
    pub(crate) fn database(&self) -> Result<&Target, Failure> {
        Ok(&self.chosen()?.target)
    }

    fn chosen(&self) -> Result<&Database, Failure> {
        if let Some(database) = self.database.get() {
            return Ok(database);
        }
        let database = settings::database(self.common, &self.variables)?;
        match database.conflict {
            Some(conflict) if has_edition(&domain::target(self.common.domain.as_deref())) => {
                return Err(Failure::new(conflict));
            }
            _ => warn(database.conflict.clone()),
        }
        self.detail(&format!("connecting to {}, from {}", database.target, database.origin));
        Ok(self.database.get_or_init(|| database))
    }

    /// Names the database and its source.
    pub(crate) fn note_database(&self) -> Result<(), Failure> {
        let Database { target, origin, .. } = self.chosen()?;
        self.note(&format!("the database is {target}, from {origin}"));
        Ok(())
    }

    /// Whether the settings disagree, so that another database may be meant.
    pub(crate) fn has_conflict(&self) -> Result<bool, Failure> {
        Ok(self.chosen()?.conflict.is_some())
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
        result.and_then(|done| Ok(closed.map(|()| done)?))
    }

    /// Warns if the server, the rows or the records contradict the time zone.
    async fn check_zone(&self, connection: &mut Connection) -> Result<(), Failure> {
        warn(connection.zone_mismatch().await);
        let has_edition = has_edition(&domain::target(self.common.domain.as_deref()));
        let caller = Caller { service: "", prefix: &self.prefix, tables: &[], has_edition };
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
