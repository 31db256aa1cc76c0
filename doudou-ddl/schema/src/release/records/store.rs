//! Reads and writes the two tables that record versions, transitions and finished migration steps.
//!
//! Each version's record stores the time until which it counts as running, by the database's clock.
//! So `doudou ddl` needs no setting for the rollback window, and the hosts' clocks need not agree.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::Connection;
use crate::declared::names::{STEPS, VERSIONS};
use crate::declared::{Table, TableName};
use crate::dialect::Dialect;
use crate::plan::Error;
use crate::release::model::expression::mentions;
use crate::release::model::meaning;
use crate::release::model::transition::Transition;
use crate::release::model::usage::TableUse;
use crate::release::model::used_tables::UsedTables;
use crate::release::model::version::{READER, UNRECORDED, Version};

/// The number of records that are kept per service for versions that no longer run.
const REMEMBERED: usize = 50;

/// The maximum interval between two heartbeats of a running version.
const MAX_HEARTBEAT_INTERVAL: Duration = Duration::from_mins(1);

/// The value of the column `kind` that marks a row of [`STEPS`] as a transition record.
const TRANSITION: &str = "link";

/// The `kind` of a row with the structs of a `sync --records`. It is no version, because the first
/// service would then overlook an unrecorded predecessor.
const BASELINE: &str = "baseline";

/// Returns the time between the heartbeats of a version with this rollback window.
#[must_use]
pub fn heartbeat_interval(window: Duration) -> Duration {
    MAX_HEARTBEAT_INTERVAL.min(window / 3)
}

/// The migration state stored in a database: its versions, transitions and finished steps.
#[derive(Debug, Clone, Default)]
pub(crate) struct Records {
    /// Whether the table of versions exists in this database.
    pub(crate) has_versions: bool,
    /// Whether the table of transitions and steps exists.
    pub(crate) has_steps_table: bool,
    /// The recorded versions, in the order in which they first appeared.
    pub(crate) versions: Vec<Version>,
    /// The running versions whose records can't be parsed, because a newer doudou has written them.
    pub(crate) unreadable: Vec<Version>,
    pub(crate) transitions: Vec<Transition>,
    /// The names of the programs' own data migration steps that have finished, each with the
    /// service that ran it. Earlier versions of doudou left the service empty.
    pub(crate) steps: BTreeMap<String, String>,
    /// The tables that the structs declared at each `sync --records`.
    pub(crate) baselines: Vec<UsedTables>,
}

impl Records {
    pub(crate) fn is_empty(&self) -> bool {
        !self.has_versions && self.transitions.is_empty()
    }

    pub(crate) fn version(&self, id: &str) -> Option<&Version> {
        self.versions.iter().find(|version| version.id == id)
    }

    /// Returns each recorded version's declaration of `table`. External readers and the placeholder
    /// for unrecorded programs are left out, because they don't come from structs.
    pub(crate) fn declarations(&self, table: &Table) -> impl Iterator<Item = &TableUse> {
        let programs = self
            .versions
            .iter()
            .filter(|version| version.name != UNRECORDED && !version.is_reader());
        let all = programs.map(|version| &version.tables).chain(&self.baselines);
        all.filter_map(|tables| tables.of(table))
    }

    /// Lists the partitions of the existing table `actual` that neither the struct `own` nor any
    /// recorded version declares. Returns `None` if there are none, or if `own` isn't partitioned.
    pub(crate) fn unmanaged_partitions(&self, own: &Table, actual: &Table) -> Option<String> {
        let declared = own.partition_by.as_ref().filter(|clause| !clause.is_empty())?;
        let recorded =
            self.declarations(own).filter_map(|used| used.meanings.as_ref()?.get(meaning::TABLE));
        // A record has the clause as an escaped string in double quotes.
        let recorded = recorded.map(|text| text.replace("\\n", " ").replace('"', " "));
        let known_clauses: Vec<_> = recorded.chain([declared.clone()]).collect();

        let mut unmanaged = partition_names(actual.partition_by.as_ref()?);
        unmanaged.retain(|name| !known_clauses.iter().any(|clause| mentions(clause, name)));
        if unmanaged.is_empty() {
            return None;
        }
        Some(format!("`{}`", unmanaged.join("`, `")))
    }

    /// Returns the unfinished renames of tables, whose new names are views.
    pub(crate) fn table_renames(&self) -> impl Iterator<Item = &Transition> {
        self.transitions.iter().filter(|transition| transition.is_alias())
    }

    pub(crate) fn has_transition(&self, transition: &Transition) -> bool {
        self.transitions.iter().any(|stored| stored.number == transition.number)
    }
}

/// Returns the names of the partitions in a partitioning clause: the word after each `PARTITION`.
fn partition_names(clause: &str) -> Vec<&str> {
    let words: Vec<_> =
        clause.split([' ', '\n', '(', ')', ',', '`']).filter(|word| !word.is_empty()).collect();
    words
        .windows(2)
        .filter(|pair| pair[0].eq_ignore_ascii_case("partition"))
        .map(|pair| pair[1])
        .collect()
}

pub(crate) async fn has_version(connection: &mut Connection, id: &str) -> Result<bool, Error> {
    let query = format!("SELECT 1 FROM {VERSIONS} WHERE id = {}", connection.dialect().string(id));
    Ok(exists(connection, VERSIONS).await?
        && !connection.query("reading the recorded versions", &query).await?.is_empty())
}

/// Creates one of doudou's own bookkeeping tables, unless it exists.
pub(crate) async fn create(
    connection: &mut Connection,
    table: &str,
    columns: &str,
) -> Result<(), Error> {
    if exists(connection, table).await? {
        return Ok(());
    }

    let (_, options) = connection.dialect().storage();
    let mut sql = format!("CREATE TABLE IF NOT EXISTS {table} ({columns}){options}");
    // The record of a step commits together with the program's rows, which may be on other servers
    // of a cluster. The other tables are written alone.
    if table == STEPS
        && let Some(register) = connection.dialect().register(table)
    {
        sql += &format!("; {register}");
    }
    connection.query(&format!("creating the table `{table}`"), &sql).await?;
    Ok(())
}

pub(crate) async fn exists(connection: &mut Connection, name: &str) -> Result<bool, Error> {
    connection.exists(&TableName { namespace: None, name: name.to_owned() }).await
}

/// Reads all records. A table that doesn't exist counts as empty.
pub(crate) async fn read(connection: &mut Connection) -> Result<Records, Error> {
    let mut records = Records::default();
    if exists(connection, VERSIONS).await? {
        records.has_versions = true;
        read_versions(connection, &mut records).await?;
    }
    if exists(connection, STEPS).await? {
        records.has_steps_table = true;
        read_steps(connection, &mut records).await?;
    }
    Ok(records)
}

/// Adds the rows of [`VERSIONS`] to `records`.
async fn read_versions(connection: &mut Connection, records: &mut Records) -> Result<(), Error> {
    let naming = connection.naming();
    let now = connection.dialect().now();
    let query = format!(
        "SELECT id, number, service, name, has_started, {now} - seen_at, needed_until - {now}, \
         definition FROM {VERSIONS} ORDER BY number"
    );

    for row in connection.query("reading the recorded versions", &query).await? {
        let [id, number, service, name, has_started, absent_millis, needed_millis, definition]: [String; 8] =
            std::array::from_fn(|at| row[at].clone().unwrap_or_default());

        // After a version's deadline, the time left is negative, and so doesn't parse. An external
        // reader has no deadline.
        let needed_for = match needed_millis.parse::<u64>() {
            Ok(millis) if name != READER => Some(Duration::from_millis(millis)),
            _ => None,
        };
        let tables = serde_json::from_str::<Vec<TableUse>>(&definition);
        let is_readable = tables.is_ok();
        let version = Version {
            id,
            position: number.parse().unwrap_or_default(),
            service,
            name,
            has_started: has_started.parse::<u64>() == Ok(1),
            absent_for: Duration::from_millis(absent_millis.parse().unwrap_or_default()),
            needed_for,
            tables: UsedTables::new(&naming, tables.unwrap_or_default()),
        };

        if is_readable {
            records.versions.push(version);
        } else if needed_for.is_some() {
            records.unreadable.push(version);
        }
    }
    Ok(())
}

/// Adds the transitions, baselines and finished steps in [`STEPS`] to `records`.
async fn read_steps(connection: &mut Connection, records: &mut Records) -> Result<(), Error> {
    let naming = connection.naming();
    let query = format!("SELECT kind, name, state FROM {STEPS} ORDER BY name");

    for row in connection.query("reading the recorded steps", &query).await? {
        let [kind, name, state] = [0, 1, 2].map(|at| row[at].as_deref().unwrap_or_default());
        match kind {
            TRANSITION => records.transitions.push(parse_transition(name, state)?),
            BASELINE => {
                let tables = serde_json::from_str::<Vec<_>>(state).unwrap_or_default();
                records.baselines.push(UsedTables::new(&naming, tables));
            }
            "done" => {
                records.steps.insert(name.to_owned(), state.to_owned());
            }
            // The table has other rows too, such as time zones and the heartbeat of a backfill.
            _ => {}
        }
    }
    Ok(())
}

fn parse_transition(name: &str, state: &str) -> Result<Transition, Error> {
    serde_json::from_str(state).map_err(|error| {
        Error::Unsupported(format!(
            "a newer doudou has begun the change `{name}` in `{STEPS}` ({error}); \
             update doudou, or let that version finish it"
        ))
    })
}

/// Creates the table of transitions and steps and, if `with_versions` is set, the table of versions.
/// Fails if the database account can't write to them.
pub(crate) async fn prepare(connection: &mut Connection, with_versions: bool) -> Result<(), Error> {
    let (text, _) = connection.dialect().storage();
    let steps = format!(
        "name varchar(190) NOT NULL PRIMARY KEY, kind varchar(16) NOT NULL, state {text} NOT NULL"
    );
    let versions = format!(
        "id varchar(16) NOT NULL PRIMARY KEY, number bigint NOT NULL, service {text} NOT NULL, \
         name {text} NOT NULL, has_started integer NOT NULL, seen_at bigint NOT NULL, \
         needed_until bigint NOT NULL, definition {text} NOT NULL"
    );

    if with_versions {
        create_writable(connection, VERSIONS, &versions).await?;
    }
    create_writable(connection, STEPS, &steps).await
}

/// Like [`create`], and fails unless the account may update, delete and insert the table's rows.
async fn create_writable(
    connection: &mut Connection,
    table: &str,
    columns: &str,
) -> Result<(), Error> {
    create(connection, table, columns).await?;

    // These statements match no row, so they only test the privileges.
    let probe = format!(
        "UPDATE {table} SET name = name WHERE 1 = 0; DELETE FROM {table} WHERE 1 = 0; \
         INSERT INTO {table} SELECT * FROM {table} WHERE 1 = 0"
    );
    connection.query(&format!("writing to the table `{table}`"), &probe).await?;
    Ok(())
}

/// Drops the table of transitions and steps if nothing uses it. Needs the migration lock.
pub(crate) async fn drop_unused(connection: &mut Connection) -> Result<(), Error> {
    let any = format!("SELECT 1 FROM {STEPS} LIMIT 1");
    if !exists(connection, VERSIONS).await?
        && connection.query("reading the recorded steps", &any).await?.is_empty()
    {
        write(connection, format!("DROP TABLE {STEPS}")).await?;
    }
    Ok(())
}

pub(crate) async fn write(connection: &mut Connection, sql: String) -> Result<(), Error> {
    connection.query("recording the progress", &sql).await.map(drop)
}

/// Records a version as the newest one. If a rollback `window` is given, the version is also marked
/// as running.
pub(crate) async fn add_version(
    connection: &mut Connection,
    version: &Version,
    window: Option<Duration>,
) -> Result<(), Error> {
    let dialect = connection.dialect();
    let texts = [&version.id, &version.service, &version.name, &version.json()];
    let [id, service, name, tables] = texts.map(|text| dialect.string(text));
    let now = dialect.now();
    let mut sql = format!(
        "DELETE FROM {VERSIONS} WHERE id = {id}; \
         INSERT INTO {VERSIONS} (id, number, service, name, has_started, seen_at, needed_until, definition) \
         SELECT {id}, coalesce(max(number), 0) + 1, {service}, {name}, 0, {now}, 0, {tables} FROM {VERSIONS}"
    );
    if let Some(window) = window {
        sql += &format!("; {}", heartbeat(dialect, &version.id, window));
    }
    write(connection, sql).await
}

pub(crate) async fn update_version(
    connection: &mut Connection,
    version: &Version,
) -> Result<(), Error> {
    let [id, tables] = [&version.id, &version.json()].map(|text| connection.dialect().string(text));
    write(connection, format!("UPDATE {VERSIONS} SET definition = {tables} WHERE id = {id}")).await
}

/// Returns the heartbeat statement, which marks a version as running and extends its deadline.
pub(crate) fn heartbeat(dialect: &dyn Dialect, id: &str, window: Duration) -> String {
    // Add one heartbeat interval to the rollback window, because a process may keep running until
    // just before its next heartbeat.
    let time = (window + heartbeat_interval(window)).as_millis();
    let now = dialect.now();
    let until = if window.is_zero() { "0".to_owned() } else { format!("{now} + {time}") };
    format!(
        "UPDATE {VERSIONS} SET has_started = 1, seen_at = {now}, needed_until = {until} WHERE id = {}",
        dialect.string(id)
    )
}

pub(crate) async fn remove_version(connection: &mut Connection, id: &str) -> Result<(), Error> {
    let id = connection.dialect().string(id);
    write(connection, format!("DELETE FROM {VERSIONS} WHERE id = {id}")).await
}

/// Marks a version as no longer running, so that migrations stop waiting for it. Its next heartbeat
/// reverses that.
pub(crate) async fn mark_gone(connection: &mut Connection, id: &str) -> Result<(), Error> {
    let id = connection.dialect().string(id);
    write(connection, format!("UPDATE {VERSIONS} SET needed_until = 0 WHERE id = {id}")).await
}

/// Deletes the records of a service's versions that no longer run, except the newest `REMEMBERED`.
pub(crate) async fn forget_oldest(
    connection: &mut Connection,
    records: &Records,
    service: &str,
) -> Result<(), Error> {
    let mut gone = Vec::new();
    for version in &records.versions {
        if version.service == service && version.needed_for.is_none() && !version.is_reader() {
            gone.push(version);
        }
    }

    // The records are in the order of their age, with the oldest first.
    for version in gone.into_iter().rev().skip(REMEMBERED) {
        remove_version(connection, &version.id).await?;
    }
    Ok(())
}

/// Records the tables of `version` as a baseline, unless the version itself is recorded.
pub(crate) async fn add_baseline(
    connection: &mut Connection,
    version: &Version,
) -> Result<(), Error> {
    if has_version(connection, &version.id).await? {
        return Ok(());
    }
    let [name, tables] = [format!("doudou_{BASELINE}_{}", version.id), version.json()]
        .map(|text| connection.dialect().string(&text));
    let sql = format!(
        "DELETE FROM {STEPS} WHERE name = {name}; \
         INSERT INTO {STEPS} (name, kind, state) VALUES ({name}, '{BASELINE}', {tables})"
    );
    write(connection, sql).await
}

pub(crate) async fn add_transition(
    connection: &mut Connection,
    transition: &Transition,
) -> Result<(), Error> {
    let name = transition.name();
    let state = state(connection, transition);
    write(
        connection,
        format!(
            "INSERT INTO {STEPS} (name, kind, state) VALUES ('{name}', '{TRANSITION}', {state})"
        ),
    )
    .await
}

pub(crate) async fn update_transition(
    connection: &mut Connection,
    transition: &Transition,
) -> Result<(), Error> {
    let name = transition.name();
    let state = state(connection, transition);
    write(connection, format!("UPDATE {STEPS} SET state = {state} WHERE name = '{name}'")).await
}

pub(crate) async fn remove_transition(
    connection: &mut Connection,
    transition: &Transition,
) -> Result<(), Error> {
    write(connection, format!("DELETE FROM {STEPS} WHERE name = '{}'", transition.name())).await
}

fn state(connection: &Connection, transition: &Transition) -> String {
    connection.dialect().string(&serde_json::to_string(transition).unwrap_or_default())
}
