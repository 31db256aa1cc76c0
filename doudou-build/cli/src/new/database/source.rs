//! Reads the tables of a database.

use std::collections::BTreeSet;
use std::path::Path;

use doudou_connect::settings::{self, TIME_ZONE};
use doudou_connect::{Target, Variable, Zone, ZoneMismatch};
use doudou_ddl::model::Mapping;
use doudou_schema::Kind;
use doudou_schema::connection::{Connection, Waits};
use doudou_schema::declared::{Column, Described, Table, TableName};
use doudou_schema::reverse::{self, Reversed, Sampled};
use percent_encoding::{AsciiSet, CONTROLS, percent_decode_str, utf8_percent_encode};
use tokio::runtime::Runtime;

use super::findings;
use super::zone::{local_name, without_local};
use crate::outcome::{Context, Result, failure};
use crate::{files, output};

const UNREADABLE: &str = "can't read the database";

/// The characters that have a meaning in the path of a SQLite URL.
const SPECIAL: &AsciiSet = &CONTROLS.add(b'%').add(b'?');

/// A connection that only reads.
pub(super) struct ReadOnlyConnection {
    connection: Connection,
    runtime: Runtime,
    /// The declared time zone.
    pub(super) zone: Option<Zone>,
    /// Whether no zone is declared, and `DB_TIME_ZONE_CONFIRMED` names UTC.
    pub(super) confirms_utc: bool,
}

impl ReadOnlyConnection {
    pub(super) fn open(target: &Target) -> Result<Self> {
        let runtime = Runtime::new().context(UNREADABLE)?;
        let connection = runtime.block_on(Connection::open(target, Waits::default()));
        let zone = target.zone();
        let confirms_utc = zone.is_none()
            && target.declaration().is_some_and(|declaration| declaration.confirms(&Zone::UTC));
        Ok(Self { connection: connection.context(UNREADABLE)?, runtime, zone, confirms_utc })
    }

    pub(super) fn describe(&mut self, prefix: &str, mapping: Mapping) -> Result<Described> {
        let described = self.runtime.block_on(self.connection.describe(&[], prefix, mapping));
        self.connection.take_warnings().into_iter().for_each(findings::warning);
        described.context(UNREADABLE)
    }

    /// Returns a warning if the server or the rows of `tables` contradict the time zone.
    pub(super) fn zone_mismatch(&mut self, tables: &[&Table]) -> Option<ZoneMismatch> {
        let names: Vec<_> = tables.iter().map(|table| table.full_name()).collect();
        self.runtime.block_on(self.connection.zone_mismatch(Some(&names)))
    }

    pub(super) fn is_empty(&mut self) -> Result<bool> {
        let described = self.runtime.block_on(self.connection.describe(&[], "", Mapping::Wide));
        let Described { tables, omitted, .. } = described.context(UNREADABLE)?;
        Ok(tables.is_empty() && omitted.is_empty())
    }

    /// Counts some values of a column, and compares them with those of `key`.
    pub(super) fn sample(
        &mut self,
        table: &Table,
        column: &Column,
        key: Option<&Column>,
    ) -> Result<Vec<Sampled>> {
        self.runtime
            .block_on(reverse::sample(&mut self.connection, table, column, key))
            .context(UNREADABLE)
    }

    /// Gives the columns the types that `sync --reverse` would choose for their rows. Returns the
    /// `NOT NULL` columns that only an `Option` can read.
    pub(super) fn fit(
        &mut self,
        tables: &mut Vec<Table>,
        prefix: &str,
    ) -> Result<BTreeSet<(TableName, String)>> {
        let stored = Described { tables: std::mem::take(tables), ..Described::default() };
        let fitted =
            self.runtime.block_on(reverse::describe(&mut self.connection, &[], prefix, &stored));
        let Reversed { described, optional, warnings, .. } = fitted.context(UNREADABLE)?;
        warnings.into_iter().for_each(findings::warning);
        *tables = described.tables;
        Ok(optional)
    }

    pub(super) fn close(self) -> Result<()> {
        self.runtime.block_on(self.connection.close()).context(UNREADABLE)
    }

    /// Returns the features of doudou-rt for this database. `Db::test` uses SQLite, so that is among
    /// them if it can hold the tables.
    pub(super) fn features(&self, tables: &[Table]) -> Vec<&'static str> {
        let fits_sqlite = || Kind::Sqlite.check(tables).iter().all(|problem| problem.is_warning);
        match self.connection.kind() {
            Kind::MySql => vec!["db-mysql", "db-sqlite"],
            Kind::Postgres if fits_sqlite() => vec!["db-pipeline", "db-postgres", "db-sqlite"],
            Kind::Postgres => vec!["db-pipeline", "db-postgres"],
            Kind::Sqlite => vec!["db-sqlite"],
        }
    }
}

/// An open database, with the settings that lead a new project to it.
pub(super) struct Opened {
    pub(super) connection: ReadOnlyConnection,
    /// A value for `DATABASE_URL` that is valid in any folder.
    pub(super) project_url: String,
    /// The value for `DB_TIME_ZONE`, if the project needs one: the zone of the environment or the
    /// URL, or this machine's for `--local-time`.
    pub(super) zone_setting: Option<String>,
}

/// Opens a URL or the path of a SQLite file. The database is neither changed nor created.
pub(super) fn open(given: &str, wants_local_time: bool) -> Result<Opened> {
    let (url, options) = match file_of(given) {
        Some(path) => (url_of(path.as_ref())?, "?mode=ro"),
        None => (given.to_owned(), ""),
    };
    // `PGTZ` is a person's preference, which must not become the project's zone.
    let variables = |name: &str| if name == "PGTZ" { None } else { std::env::var(name).ok() };
    let parse = |url: &str| Target::parse_with(&format!("{url}{options}"), &variables);
    let (given_target, warnings) = parse(&url).context(UNREADABLE)?;
    warnings.into_iter().for_each(output::warning);

    // Connect with the URL and the zone that the project gets.
    let zone = project_zone(&given_target, wants_local_time)?;
    let url = without_local(&url, zone.is_some());
    let (mut target, _) = parse(&url).context(UNREADABLE)?;
    let declared = |name: &str| {
        let value = if name == TIME_ZONE.about.name { zone.clone() } else { exported(name) };
        Ok(value.map(Variable::exported))
    };
    target.read_zone(&declared).context(UNREADABLE)?;

    // Check that `DB_TIME_ZONE` alone gives the same times. For that, remove all that declares a
    // zone in the URL: its parameters, and `jdbc:`.
    let address = url.split('?').next().unwrap_or_default().trim_start_matches("jdbc:");
    if target.kind().computes_in_session_zone()
        && let Ok((mut plain, _)) = parse(address)
        && plain.read_zone(&declared).is_ok()
        && plain.zone_parameters() != target.zone_parameters()
    {
        output::warning(format_args!(
            "this URL means `{}`, which DB_TIME_ZONE can't express, so give the URL of every \
             environment the same time zone parameters",
            target.zone_parameters()
        ));
    }
    let connection = ReadOnlyConnection::open(&target)?;
    Ok(Opened { connection, project_url: url, zone_setting: zone })
}

fn exported(name: &str) -> Option<String> {
    std::env::var(name).ok().filter(|value| !value.is_empty())
}

/// Returns the value of `DB_TIME_ZONE` for a new project. The URL goes into a file that colleagues
/// and production don't have, and `Local` would mean another zone there.
fn project_zone(target: &Target, wants_local_time: bool) -> Result<Option<String>> {
    let Some(declaration) = target.declaration() else { return Ok(None) };
    match (exported(TIME_ZONE.about.name), target.zone()) {
        (Some(zone), _) if !settings::is_local(&zone) => Ok(Some(zone)),
        (None, Some(zone)) if !declaration.is_local() => {
            if zone.is_utc() {
                Ok(None)
            } else {
                Ok(Some(zone.to_string()))
            }
        }
        (None, None) if !wants_local_time => Ok(None),
        // The environment, the URL or `--local-time` asks for the zone of this machine.
        _ => {
            let name = local_name().ok_or_else(|| {
                failure!("the time zone of this machine has no name that the project could keep")
                    .help("name it in the environment variable DB_TIME_ZONE, such as Europe/Berlin")
            })?;
            output::note(format_args!(
                "the project gets {name}, the time zone of this machine; if the other program runs \
                 in another, change DB_TIME_ZONE in .env"
            ));
            Ok(Some(name))
        }
    }
}

/// Returns the path, if the argument names a file.
fn file_of(given: &str) -> Option<String> {
    match given.split_once(':') {
        Some((scheme, rest)) if ["sqlite", "file"].contains(&&*scheme.to_lowercase()) => {
            let path = rest.strip_prefix("//").unwrap_or(rest).split('?').next()?;
            Some(percent_decode_str(path).decode_utf8_lossy().into_owned())
        }
        _ if Path::new(given).is_file() || !given.contains([':', '=']) => Some(given.to_owned()),
        _ => None,
    }
}

fn url_of(path: &Path) -> Result<String> {
    let file = files::absolute(path)?;
    if !file.is_file() {
        return Err(failure!("there is no SQLite file {}", file.display())
            .help("--database reads existing tables; omit it to start with a new SQLite file"));
    }
    Ok(format!("sqlite://{}", utf8_percent_encode(&file.to_string_lossy(), SPECIAL)))
}
