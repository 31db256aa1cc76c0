//! Changes tables without breaking the versions of a program that use them.
//!
//! Each version records the tables that it uses. A sync makes the changes that suit all running
//! versions, and postpones the others. `bridge` decides, `survey` gathers its inputs, and `passes`
//! runs the result. Where old and new need different forms, a `link` provides both.

mod backfill;
mod bridge;
mod compare;
mod difference;
mod link;
mod passes;
mod rule;
mod store;
mod survey;
mod tasks;
mod usage;
mod version;

use std::collections::BTreeSet;
use std::time::Duration;

pub use bridge::Role;
pub(crate) use bridge::choose_former_names;
pub use compare::compare;
pub use difference::{Difference, Verdict};
pub use passes::Pass;
pub use store::heartbeat_interval;
pub use survey::Survey;
pub use version::{DEVELOPMENT, Version};

use self::bridge::Obstacles;
use crate::Connection;
use crate::declared::Table;
use crate::plan::{Error, Options};

/// One sync of a version's tables.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Release {
    /// The names of the program's own steps. Until they have finished, no table gets stricter.
    pub steps: Vec<String>,
    /// Whether to act as if no other version used the tables.
    pub ignores_versions: bool,
    tables: Vec<Table>,
    options: Options,
    role: Role,
    version: Version,
    /// Whether any version may need the tables as they are, because versions can't be recorded.
    is_cautious: bool,
    has_changed: bool,
    obstacles: Obstacles,
    /// The tables and columns that this sync has filled.
    filled: BTreeSet<(String, String)>,
}

impl Release {
    /// Prepares a sync. `version` must have been created from `tables`.
    #[must_use]
    pub fn new(tables: Vec<Table>, options: Options, role: Role, version: Version) -> Self {
        Self {
            steps: Vec::new(),
            ignores_versions: false,
            tables,
            options,
            role,
            version,
            is_cautious: false,
            has_changed: false,
            obstacles: Obstacles::new(),
            filled: BTreeSet::new(),
        }
    }

    /// Returns the version that asks for the tables.
    #[must_use]
    pub fn version(&self) -> &Version {
        &self.version
    }

    /// Returns its tables.
    #[must_use]
    pub fn tables(&self) -> &[Table] {
        &self.tables
    }

    /// Forgets the results of earlier runs, because the rows may have changed since.
    pub fn restart(&mut self) {
        (self.has_changed, self.obstacles, self.filled) = Default::default();
    }

    fn window(&self) -> Duration {
        self.version.needed_for.unwrap_or_default()
    }

    /// Whether this version counts as running, so that no other sync takes away what it uses.
    ///
    /// # Errors
    /// A query fails.
    pub async fn is_protected(&self, connection: &mut Connection) -> Result<bool, Error> {
        let versions = store::read(connection).await?.versions;
        let margin = Some(heartbeat_interval(self.window()));
        Ok(versions.iter().any(|it| it.id == self.version.id && it.needed_for > margin))
    }

    /// Creates the tables for the records.
    ///
    /// # Errors
    /// The account can't create them or write to them. The sync then assumes that a version needs
    /// the tables as they are.
    pub async fn prepare_records(&mut self, connection: &mut Connection) -> Result<(), Error> {
        let prepared = store::prepare(connection, true).await;
        if prepared.is_err() && self.role == Role::Recorded {
            (self.role, self.is_cautious) = (Role::Unrecorded, true);
        }
        prepared
    }

    /// Records the version before its first change, so that no older one undoes that.
    ///
    /// # Errors
    /// A query fails.
    pub async fn record(&self, connection: &mut Connection, survey: &Survey) -> Result<(), Error> {
        let Survey { records, predecessor, .. } = survey;
        if let Some(predecessor) = predecessor.as_ref().filter(|_| !survey.differences().is_empty())
        {
            store::add_version(connection, predecessor, Some(self.window())).await?;
        }
        if self.ignores_versions {
            self.dismiss_versions(connection).await?;
        }
        let is_known = records.versions.iter().any(|it| it.id == self.version.id);
        if records.has_versions && (!is_known || self.role == Role::Command) {
            store::add_version(connection, &self.version, None).await?;
            store::forget_oldest(connection, records, &self.version.service).await?;
        }
        Ok(())
    }

    /// Ends the wait for the versions that postpone or refuse a change, until they are seen again.
    async fn dismiss_versions(&self, connection: &mut Connection) -> Result<(), Error> {
        let survey = Self { ignores_versions: false, ..self.clone() }.survey(connection).await?;
        let verdicts: String =
            survey.differences().iter().map(|it| it.verdict.to_string()).collect();
        for version in survey.versions().filter(|it| verdicts.contains(&it.label())) {
            store::mark_gone(connection, version).await?;
        }
        Ok(())
    }

    /// Records that the version is running.
    ///
    /// # Errors
    /// A query fails.
    pub async fn mark_running(&self, connection: &mut Connection) -> Result<(), Error> {
        store::mark_running(connection, &self.version.id, self.window()).await
    }

    /// Returns the statement of [`mark_running`](Self::mark_running), for a connection of the pool.
    #[must_use]
    pub fn heartbeat(&self, connection: &Connection) -> String {
        store::heartbeat(connection.dialect(), &self.version.id, self.window())
    }
}
