//! Records in the database which program versions and external readers use the tables.

use std::collections::{BTreeSet, HashMap};
use std::time::Duration;

use super::bridge::unsettled;
use super::version::{READER, Version};
use super::{Mode, Recording, Release, Role, Survey, history, store};
use crate::Connection;
use crate::declared::Table;
use crate::declared::names::{HISTORY, STEPS, VERSIONS, same_name};
use crate::plan::{ApplyOptions, Error};

/// The rollback window stored for an external reader. It is so long that programs which treat the
/// reader as an ordinary version never see it expire.
const CENTURY: Duration = Duration::from_hours(100 * 365 * 24);

impl Release {
    /// Whether a record counts as running for longer than one heartbeat interval. If so, no other
    /// sync will remove a table or column that it uses.
    pub(super) fn is_protected(&self, version: &Version) -> bool {
        version.needed_for > Some(store::heartbeat_interval(self.window()))
    }

    /// Protects a production database from a development run: if a production version counts as
    /// running there, this sync changes and records nothing. Returns the label of that version, if
    /// there is one.
    ///
    /// # Errors
    /// A query fails.
    pub async fn yield_to_production(
        &mut self,
        connection: &mut Connection,
    ) -> Result<Option<String>, Error> {
        if self.role != Role::Development {
            return Ok(None);
        }
        let records = store::read(connection).await?;
        let mut versions = records.versions.iter().chain(&records.unreadable);
        let production = versions.find(|version| version.needed_for.is_some());
        if production.is_some() {
            self.stand_back();
        }
        Ok(production.map(Version::label))
    }

    /// Makes a service's sync change no table. A development run then records nothing either.
    pub fn stand_back(&mut self) {
        if self.role == Role::Development {
            self.recording = Recording::Off;
            self.role = Role::Unrecorded;
        }
        if self.mode == Mode::Apply {
            self.mode = Mode::Check;
        }
    }

    /// Records this version before it changes the schema, so that an older version doesn't undo the
    /// change.
    pub(super) async fn record(
        &self,
        connection: &mut Connection,
        survey: &Survey,
    ) -> Result<(), Error> {
        let records = &survey.facts.records;
        if !self.is_recorded() || !records.has_versions {
            return Ok(());
        }
        if let Some(predecessor) =
            self.predecessor(&survey.facts).filter(|_| !survey.differences().is_empty())
        {
            store::add_version(connection, &predecessor, Some(self.window())).await?;
        }
        // With `ignores_versions`, mark the versions that block a change as gone. They count as
        // running again after their next heartbeat.
        let overridden = self.overridden(survey);
        for id in BTreeSet::from_iter(overridden.iter().flat_map(|change| change.verdict.ids())) {
            store::mark_gone(connection, id).await?;
        }
        if records.version(&self.version.id).is_none() || self.role == Role::Command {
            // Instances that start without the lock may add their version at the same time.
            if let Err(error) = store::add_version(connection, &self.version, None).await
                && (self.role == Role::Command
                    || !store::has_version(connection, &self.version.id).await?)
            {
                return Err(error);
            }
            store::forget_oldest(connection, records, &self.version.service).await?;
        }
        Ok(())
    }

    /// Returns the statements that undo the command's [`record`](Self::record). Call it before that.
    pub(super) async fn undo_of_record(
        &self,
        connection: &mut Connection,
        survey: &Survey,
    ) -> Result<Vec<String>, Error> {
        if self.role != Role::Command || !survey.facts.records.has_versions {
            return Ok(Vec::new());
        }
        let dialect = connection.dialect();
        let own = dialect.string(&self.version.id);
        let query = format!("SELECT id, number, seen_at, needed_until, definition FROM {VERSIONS}");
        let mut undo = vec![format!("DELETE FROM {VERSIONS} WHERE id = {own}")];
        for row in connection.query("reading the recorded versions", &query).await? {
            let [id, number, seen_at, until, tables] =
                std::array::from_fn(|at| row[at].as_deref().unwrap_or_default());
            if id == self.version.id {
                undo[0] = format!(
                    "UPDATE {VERSIONS} SET number = {number}, seen_at = {seen_at}, definition = {} \
                     WHERE id = {own}",
                    dialect.string(tables)
                );
            } else if self.ignores_versions {
                undo.push(format!(
                    "UPDATE {VERSIONS} SET needed_until = {until} WHERE id = {} AND needed_until = 0",
                    dialect.string(id)
                ));
            }
        }
        Ok(undo)
    }

    /// Records, at the end of a sync, which columns, indexes, constraints and options have not yet
    /// matched this version's structs.
    ///
    /// A restart can then tell its own postponed changes from changes made by hand.
    pub(super) async fn settle(
        &self,
        connection: &mut Connection,
        Survey { facts, .. }: &Survey,
    ) -> Result<(), Error> {
        if self.role != Role::Recorded || !self.is_recorded() || !facts.records.has_versions {
            return Ok(());
        }
        let stored = facts.records.version(&self.version.id).unwrap_or(&self.version);
        let mut version = stored.clone();
        for own in &facts.wanted {
            if let Some(used) = version.tables.get_mut(&own.full_name().to_string())
                && let Some(now) = unsettled(facts, own)
            {
                used.unsettled =
                    Some(used.unsettled.as_ref().map(|before| before & &now).unwrap_or(now));
            }
        }
        if version.tables == stored.tables {
            return Ok(());
        }
        store::update_version(connection, &version).await
    }

    /// Writes a heartbeat, which records that this version is running. If the version's record is
    /// missing, for example after a restore, it is created again.
    ///
    /// # Errors
    /// A query fails.
    pub async fn mark_running(&self, connection: &mut Connection) -> Result<(), Error> {
        if store::has_version(connection, &self.version.id).await? {
            return store::write(
                connection,
                store::heartbeat(connection.dialect(), &self.version.id, self.window()),
            )
            .await;
        }
        store::prepare(connection, true).await?;
        store::add_version(connection, &self.version, Some(self.window())).await
    }

    /// Returns the heartbeat statement that renews this version's record, to be run on a pooled
    /// connection. It updates no row if the record is missing or outdated, as after a restore.
    #[must_use]
    pub fn heartbeat(&self, connection: &Connection) -> String {
        let dialect = connection.dialect();
        format!(
            "{} AND has_started = 1 AND seen_at > {} - {}",
            store::heartbeat(dialect, &self.version.id, self.window()),
            dialect.now(),
            3 * store::heartbeat_interval(self.window()).as_millis()
        )
    }
}

/// Creates the tables for version records and the migration history, on behalf of a service whose
/// own database account may not create tables.
///
/// # Errors
/// The account can't create them either.
pub async fn create(connection: &mut Connection) -> Result<(), Error> {
    store::prepare(connection, true).await?;
    history::prepare(connection).await
}

/// Returns the names of the tables that [`create`] would create.
///
/// # Errors
/// A query fails.
pub async fn missing(connection: &mut Connection) -> Result<Vec<&'static str>, Error> {
    let mut missing = Vec::new();
    for name in [VERSIONS, STEPS, HISTORY] {
        missing.extend((!store::exists(connection, name).await?).then_some(name));
    }
    Ok(missing)
}

/// Like [`create`], and records what the structs of `version` declare, so that a later sync knows
/// those objects from unmanaged ones.
///
/// # Errors
/// As [`create`].
pub async fn begin(connection: &mut Connection, version: &Version) -> Result<(), Error> {
    create(connection).await?;
    store::add_baseline(connection, version).await
}

/// Returns the fields of the structs that lack a column in the `existing` tables, and that no record
/// shows to have had one, as `table.column`. They may be new, and await their first sync.
///
/// # Errors
/// A query fails.
pub async fn unsynced_fields(
    connection: &mut Connection,
    declared: &[Table],
    existing: &[Table],
) -> Result<Vec<String>, Error> {
    let existing = HashMap::<_, _>::from_iter(existing.iter().map(|it| (it.full_name(), it)));
    let mut missing = Vec::new();
    for own in declared {
        let Some(actual) = existing.get(&own.full_name()) else { continue };
        let exists = |name: &String| actual.columns.iter().any(|it| same_name(&it.name, name));
        let fields = own.columns.iter().filter(|field| {
            !field.is_tenant && !field.renamed_from.iter().chain([&field.name]).any(exists)
        });
        missing.extend(fields.map(|field| (own, field)));
    }
    if !missing.is_empty() {
        let mut records = store::read(connection).await?;
        records.versions.retain(Version::was_applied);
        missing.retain(|(own, field)| {
            records.declarations(own).all(|used| used.column(&field.name).is_none())
        });
    }
    Ok(missing.iter().map(|(own, field)| format!("{}.{}", own.full_name(), field.name)).collect())
}

/// Returns the recorded program versions that have completed a startup, and the external readers.
///
/// An external reader is a program without doudou, such as a reporting tool, whose columns were
/// registered with [`add_reader`]. It is returned as a [`Version`] too.
///
/// # Errors
/// A query fails.
pub async fn list(connection: &mut Connection) -> Result<Vec<Version>, Error> {
    let mut versions = store::read(connection).await?.versions;
    versions.retain(|version| version.has_started);
    Ok(versions)
}

/// Registers an external reader, so that migrations keep the columns that it uses.
///
/// An earlier reader with the same name is replaced. Each entry of `uses` is `table.column`, or
/// `table` for all its columns.
///
/// # Errors
/// A table or a column doesn't exist, or a query fails.
pub async fn add_reader(
    connection: &mut Connection,
    name: &str,
    uses: &[String],
) -> Result<(), Error> {
    let _guard = connection.lock(ApplyOptions::default().wait).await?;
    let mut tables = connection.describe_like(&[], "").await?.tables;
    connection.take_warnings();
    let mut unknown = BTreeSet::from_iter(uses);
    for table in &mut tables {
        let whole = table.full_name().to_string();
        table.columns.retain(|column| {
            let names = [whole.clone(), format!("{whole}.{}", column.name)];
            unknown.retain(|name| !names.contains(name));
            uses.iter().any(|name| names.contains(name))
        });
    }
    if let Some(name) = unknown.first() {
        return Err(Error::Options(format!(
            "the database has no `{name}`; write `table` or `table.column`, with the table's prefix"
        )));
    }
    tables.retain(|table| !table.columns.is_empty());
    create(connection).await?;
    let reader = Version::new(name, READER, connection.kind(), &tables, CENTURY);
    store::add_version(connection, &reader, Some(CENTURY)).await?;
    for earlier in list(connection).await? {
        if earlier.is_reader() && earlier.service == name && earlier.id != reader.id {
            store::remove_version(connection, &earlier.id).await?;
        }
    }
    history::note(connection, &format!("register the reader {name}: {}", uses.join(", "))).await
}

/// Deletes the records of the external reader or service called `name`, or of the version with that
/// short id. Returns their labels. A version that is still running will record itself again.
///
/// # Errors
/// No record has that name or id, or a query fails.
pub async fn forget(connection: &mut Connection, name: &str) -> Result<Vec<String>, Error> {
    let _guard = connection.lock(ApplyOptions::default().wait).await?;
    let mut labels = Vec::new();
    for version in store::read(connection).await?.versions {
        if !name.is_empty() && version.service == name || version.short_id() == name {
            store::remove_version(connection, &version.id).await?;
            labels.push(version.label());
        }
    }
    if labels.is_empty() {
        return Err(Error::Options(format!(
            "no reader, service or version is recorded as `{name}`; `doudou ddl versions` lists them"
        )));
    }
    history::note(connection, &format!("forget {}", labels.join(", "))).await.map(|()| labels)
}
