//! Records the version of a sync, and keeps it recorded.

use std::collections::BTreeSet;

use crate::Connection;
use crate::declared::names::VERSIONS;
use crate::plan::Error;
use crate::release::bridge::unsettled;
use crate::release::model::version::Version;
use crate::release::records::store;
use crate::release::{Recording, Release, Role, Survey};

impl Release {
    /// Whether a record counts as running for longer than one heartbeat interval. If so, no other
    /// sync will remove a table or column that it uses.
    pub(crate) fn is_protected(&self, version: &Version) -> bool {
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
        self.only_check();
    }

    /// Records this version before it changes the schema, so that an older version doesn't undo the
    /// change.
    pub(crate) async fn record(
        &self,
        connection: &mut Connection,
        survey: &Survey,
    ) -> Result<(), Error> {
        let records = &survey.facts.records;
        if !self.is_recorded() || !records.has_versions {
            return Ok(());
        }

        // An earlier program that didn't record itself gets a record, so that later syncs also keep
        // the tables that it needs.
        if !survey.differences().is_empty()
            && let Some(predecessor) = self.predecessor(&survey.facts)
        {
            store::add_version(connection, &predecessor, Some(self.window())).await?;
        }

        // With `ignores_versions`, mark the versions that block a change as gone. They count as
        // running again after their next heartbeat.
        let overridden = self.overridden(survey);
        let blocking_ids: BTreeSet<_> =
            overridden.iter().flat_map(|change| change.verdict.ids()).collect();
        for id in blocking_ids {
            store::mark_gone(connection, id).await?;
        }

        // A service writes its record once, and the command on each run.
        let is_command = self.role == Role::Command;
        if !is_command && records.version(&self.version.id).is_some() {
            return Ok(());
        }
        if let Err(error) = store::add_version(connection, &self.version, None).await {
            // Instances that start without the lock may add their version at the same time.
            let is_added_by_other =
                !is_command && store::has_version(connection, &self.version.id).await?;
            if !is_added_by_other {
                return Err(error);
            }
        }
        store::forget_oldest(connection, records, &self.version.service).await?;
        Ok(())
    }

    /// Returns the statements that undo the command's [`record`](Self::record). Call it before that.
    pub(crate) async fn undo_of_record(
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

        // The first statement deletes this version's record, or restores it if it exists already.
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
            } else if self.settings.ignores_versions {
                // Give a version its deadline back, if `record` has marked it as gone.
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
    pub(crate) async fn settle(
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
            if let Some(used) = version.tables.of_mut(own)
                && let Some(now) = unsettled(facts, own)
            {
                // A part that has matched once never counts as unsettled again.
                used.unsettled = Some(match &used.unsettled {
                    Some(before) => before.intersection(&now).cloned().collect(),
                    None => now,
                });
            }
        }

        if version.tables.all() == stored.tables.all() {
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
            let heartbeat = store::heartbeat(connection.dialect(), &self.version.id, self.window());
            return store::write(connection, heartbeat).await;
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
