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
        let known: Vec<_> = recorded.chain([declared.clone()]).collect();
        let words: Vec<_> = actual
            .partition_by
            .as_ref()?
            .split([' ', '\n', '(', ')', ',', '`'])
            .filter(|word| !word.is_empty())
            .collect();
        let names = words
            .windows(2)
            .filter(|pair| pair[0].eq_ignore_ascii_case("partition"))
            .map(|pair| pair[1]);
        let unknown: Vec<_> =
            names.filter(|name| !known.iter().any(|clause| mentions(clause, name))).collect();
        (!unknown.is_empty()).then(|| format!("`{}`", unknown.join("`, `")))
    }

    /// Returns the unfinished renames of tables, whose new names are views.
    pub(crate) fn table_renames(&self) -> impl Iterator<Item = &Transition> {
        self.transitions.iter().filter(|transition| transition.is_alias())
    }

    pub(crate) fn has_transition(&self, transition: &Transition) -> bool {
        self.transitions.iter().any(|stored| stored.number == transition.number)
    }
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
    if !exists(connection, table).await? {
        let (_, options) = connection.dialect().storage();
        let mut create = format!("CREATE TABLE IF NOT EXISTS {table} ({columns}){options}");
        // Only the record of a step commits with the program's rows.
        let register = connection.dialect().register(table).filter(|_| table == STEPS);
        create.extend(register.map(|sql| format!("; {sql}")));
        connection.query(&format!("creating the table `{table}`"), &create).await?;
    }
    Ok(())
}

pub(crate) async fn exists(connection: &mut Connection, name: &str) -> Result<bool, Error> {
    connection.exists(&TableName { namespace: None, name: name.to_owned() }).await
}

pub(crate) async fn read(connection: &mut Connection) -> Result<Records, Error> {
    let naming = connection.naming();
    let mut records = Records::default();
    if exists(connection, VERSIONS).await? {
        records.has_versions = true;
        let now = connection.dialect().now();
        let query = format!(
            "SELECT id, number, service, name, has_started, {now} - seen_at, needed_until - {now}, \
             definition FROM {VERSIONS} ORDER BY number"
        );
        for row in connection.query("reading the recorded versions", &query).await? {
            let text = |at: usize| row[at].clone().unwrap_or_default();
            let number = |at: usize| text(at).parse::<u64>().ok();
            let tables = serde_json::from_str::<Vec<TableUse>>(&text(7));
            let list = if tables.is_ok() { &mut records.versions } else { &mut records.unreadable };
            list.push(Version {
                id: text(0),
                position: number(1).unwrap_or_default(),
                service: text(2),
                name: text(3),
                has_started: number(4) == Some(1),
                absent_for: Duration::from_millis(number(5).unwrap_or_default()),
                needed_for: number(6).filter(|_| text(3) != READER).map(Duration::from_millis),
                tables: UsedTables::new(&naming, tables.into_iter().flatten()),
            });
        }
        records.unreadable.retain(|version| version.needed_for.is_some());
    }
    if exists(connection, STEPS).await? {
        records.has_steps_table = true;
        let query = format!("SELECT kind, name, state FROM {STEPS} ORDER BY name");
        for row in connection.query("reading the recorded steps", &query).await? {
            let [kind, name, state] = [0, 1, 2].map(|at| row[at].as_deref().unwrap_or_default());
            match kind {
                TRANSITION => {
                    records.transitions.push(serde_json::from_str(state).map_err(|error| {
                        Error::Unsupported(format!(
                            "a newer doudou has begun the change `{name}` in `{STEPS}` ({error}); \
                         update doudou, or let that version finish it"
                        ))
                    })?);
                }
                BASELINE => {
                    let tables = serde_json::from_str::<Vec<_>>(state).unwrap_or_default();
                    records.baselines.push(UsedTables::new(&naming, tables));
                }
                "done" => {
                    records.steps.insert(name.to_owned(), state.to_owned());
                }
                _ => {}
            }
        }
    }
    Ok(records)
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
    for (table, columns) in
        with_versions.then_some((VERSIONS, versions)).into_iter().chain([(STEPS, steps)])
    {
        create(connection, table, &columns).await?;
        let probe = format!(
            "UPDATE {table} SET name = name WHERE 1 = 0; DELETE FROM {table} WHERE 1 = 0; \
             INSERT INTO {table} SELECT * FROM {table} WHERE 1 = 0"
        );
        connection.query(&format!("writing to the table `{table}`"), &probe).await?;
    }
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
    sql.extend(window.map(|window| format!("; {}", heartbeat(dialect, &version.id, window))));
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
    let is_gone = |version: &&Version| {
        version.service == service && version.needed_for.is_none() && !version.is_reader()
    };
    for version in
        records.versions.iter().rev().filter(is_gone).skip(REMEMBERED).collect::<Vec<_>>()
    {
        remove_version(connection, &version.id).await?;
    }
    Ok(())
}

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
