//! Records who uses the tables: the versions of programs, and readers from outside.

use std::collections::BTreeSet;
use std::time::Duration;

use super::bridge::unsettled;
use super::version::{READER, Version};
use super::{Mode, Recording, Release, Role, Survey, history, store};
use crate::Connection;
use crate::plan::{ApplyOptions, Error};

/// The window of a reader, for the programs that know only versions.
const CENTURY: Duration = Duration::from_hours(100 * 365 * 24);

impl Release {
    /// Whether this version counts as running, so that no other sync takes away what it uses.
    pub(super) async fn is_protected(&self, connection: &mut Connection) -> Result<bool, Error> {
        let records = store::read(connection).await?;
        let margin = Some(store::heartbeat_interval(self.window()));
        Ok(records.version(&self.version.id).is_some_and(|own| own.needed_for > margin))
    }

    /// Keeps a development run from changing or recording anything in a database that a production
    /// version uses. Returns the label of that version.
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
            self.recording = Recording::Off;
            self.role = Role::Unrecorded;
            if self.mode == Mode::Apply {
                self.mode = Mode::Check;
            }
        }
        Ok(production.map(Version::label))
    }

    /// Records the version before its first change, so that no older one undoes that.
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
        if self.ignores_versions {
            // The wait ends for the versions that hold a change up, until they are seen again.
            let heeding = Self { ignores_versions: false, ..self.clone() }.decide(&survey.facts);
            let ids = heeding.differences.iter().flat_map(|difference| difference.verdict.ids());
            for id in BTreeSet::from_iter(ids) {
                store::mark_gone(connection, id).await?;
            }
        }
        if records.version(&self.version.id).is_none() || self.role == Role::Command {
            store::add_version(connection, &self.version, None).await?;
            store::forget_oldest(connection, records, &self.version.service).await?;
        }
        Ok(())
    }

    /// Records which parts of the tables have had this version's form, at the end of a sync.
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

    /// Records that the version is running. Its record is written again if a restore has lost it.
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

    /// Returns the statement that renews the version's record, for a connection of the pool. It
    /// changes no row if the record is missing or outdated, as after a restore.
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

/// Creates the tables of the records, for a service whose account may not.
///
/// # Errors
/// The account can't create them either.
pub async fn create(connection: &mut Connection) -> Result<(), Error> {
    store::prepare(connection, true).await?;
    history::prepare(connection).await
}

/// Returns the versions of programs that have started, and the readers.
///
/// # Errors
/// A query fails.
pub async fn list(connection: &mut Connection) -> Result<Vec<Version>, Error> {
    let mut versions = store::read(connection).await?.versions;
    versions.retain(|version| version.has_started);
    Ok(versions)
}

/// Records a reader from outside, in place of an earlier one of that name. Each of `uses` is
/// `table.column`, or a table for all its columns.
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

/// Removes the records of a reader or a service, or the one with this short id. Returns their
/// labels. A version that still runs records itself again.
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
