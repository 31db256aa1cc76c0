//! Describes what a sync does next: the verdict on each difference, and the pass that follows.

mod breakage;
mod decide;
mod external;
pub(crate) mod order;
mod pass;
mod statements;

use std::time::Duration;

pub use self::pass::Pass;
pub(crate) use self::statements::{TableStatements, describe};
use crate::declared::{Column, Table};
use crate::naming::{Naming, TableKey};
use crate::release::bridge::Bridge;
use crate::release::facts::Facts;
use crate::release::model::difference::{Difference, Verdict};
use crate::release::model::meaning::Aspect;
use crate::release::model::transition::Task;
use crate::release::model::version::{UNRECORDED, Version};
use crate::release::records::store::Records;
use crate::storage::Storage as _;

/// The state of a database, with the verdict on each difference from the structs.
#[derive(Debug)]
pub struct Survey {
    pub(crate) facts: Facts,
    pub(crate) bridge: Bridge,
    /// Whether this version has completed a startup on this database before.
    pub(crate) has_started: bool,
}

impl Survey {
    /// Returns the database's rules for the names of tables.
    #[must_use]
    pub fn naming(&self) -> &Naming {
        &self.facts.naming
    }

    /// Returns the definition that the table with this key gets in this pass.
    pub(crate) fn planned(&self, key: &TableKey) -> Option<&Table> {
        self.naming().find(&self.bridge.tables, key)
    }

    /// Returns the differences between one table and its struct.
    pub fn differences_in(&self, table: &TableKey) -> impl Iterator<Item = &Difference> + Clone {
        self.differences()
            .iter()
            .filter(move |difference| self.naming().parse(&difference.table) == *table)
    }

    /// Returns the present name of the table whose unfinished rename has this view.
    #[must_use]
    pub fn table_behind(&self, view: &TableKey) -> Option<&str> {
        let mut renames = self.facts.records.table_renames();
        renames.find(|rename| rename.view_key(self.naming()) == *view).map(|rename| &*rename.table)
    }

    /// Returns the differences between the structs and the tables.
    #[must_use]
    pub fn differences(&self) -> &[Difference] {
        &self.bridge.differences
    }

    /// Describes the work on triggers, views and backfills that follows the plan's statements.
    #[must_use]
    pub fn work(&self) -> Vec<String> {
        self.bridge.tasks.iter().filter_map(Task::describe).collect()
    }

    /// Whether the plan's statements are all there is to do, with no work on triggers, views or
    /// backfills.
    #[must_use]
    pub fn has_only_statements(&self) -> bool {
        self.bridge.tasks.is_empty()
    }

    /// Whether the database records versions, or has a record of a migration's trigger, view or
    /// backfill.
    #[must_use]
    pub fn has_records(&self) -> bool {
        !self.facts.records.is_empty()
    }

    /// Whether a trigger or view that doudou has created is missing or can't run.
    #[must_use]
    pub fn has_faults(&self) -> bool {
        !self.facts.faults.is_empty()
    }

    /// Returns the recorded versions that have completed a startup, in the order in which they
    /// first appeared.
    pub fn versions(&self) -> impl Iterator<Item = &Version> {
        self.facts.records.versions.iter().filter(|version| version.has_started)
    }

    /// Whether this version has started on this database before, and can work without the remaining
    /// changes.
    #[must_use]
    pub fn suits_restart(&self) -> bool {
        self.has_started && self.differences().iter().all(|change| !change.is_needed)
    }

    /// Whether this version has completed a startup on this database before.
    #[must_use]
    pub fn has_started(&self) -> bool {
        self.has_started
    }

    /// Returns, for each field of the struct at index `position`, whether its column already exists
    /// with the right name and type, and has no backfill or rename.
    ///
    /// Returns `None` if the table doesn't exist yet.
    #[must_use]
    pub fn ready_fields(&self, position: usize) -> Option<Vec<bool>> {
        let Facts { kind, wanted, .. } = &self.facts;
        let own = &wanted[position];
        let actual = self.facts.table_of(own)?;

        let is_ready = |field: &Column| {
            let is_renamed = !self.facts.is_same(own, actual) || field.renamed_from.is_some();
            if is_renamed || field.fill.is_some() {
                return false;
            }
            let Some(column) = actual.column(&field.name) else { return false };
            kind.capacity(own, column) == kind.capacity(own, field)
        };
        Some(own.columns.iter().map(is_ready).collect())
    }

    /// Whether the program's data migration step with this name is recorded as finished.
    #[must_use]
    pub fn has_finished(&self, step: &str) -> bool {
        self.facts.records.steps.contains_key(step)
    }

    /// Describes the service that has finished a step. Returns `None` if the step is unfinished, if
    /// that service may be `service` itself, or if none of its versions is recorded any more.
    #[must_use]
    pub fn other_runner(&self, step: &str, service: &str) -> Option<String> {
        let Records { steps, versions, .. } = &self.facts.records;
        let runner = steps.get(step)?;

        // Earlier versions of doudou didn't record which service ran a step.
        if runner.is_empty() {
            // A service that starts here for the first time can't have run it.
            let has_started_before = self
                .versions()
                .any(|version| version.name != UNRECORDED && version.service == service);
            let has_other_services = versions.iter().any(|version| version.service != service);
            if has_started_before || !has_other_services {
                return None;
            }
            return Some("another service".to_owned());
        }

        let is_still_recorded = versions.iter().any(|version| version.service == *runner);
        if runner == service || !is_still_recorded {
            return None;
        }
        Some(format!("the service `{runner}`"))
    }

    /// Returns the time until the first postponed change may become possible, if any has a
    /// deadline.
    #[must_use]
    pub fn next_due(&self) -> Option<Duration> {
        let times = self.differences().iter().filter_map(|change| match change.verdict {
            Verdict::Waits { time, .. } => time,
            _ => None,
        });
        times.min()
    }

    /// Returns the indexes of the fields, in the struct at index `position`, whose columns still
    /// have another version's default. The program must write these fields' defaults itself when it
    /// inserts.
    #[must_use]
    pub fn foreign_defaults(&self, position: usize) -> Vec<usize> {
        let own = &self.facts.wanted[position];

        // A default can be another version's only if there are records, and the table still differs
        // from its struct.
        if !self.has_records() || self.differences_in(&self.naming().of(own)).next().is_none() {
            return Vec::new();
        }
        let Some(actual) = self.facts.table_of(own) else { return Vec::new() };

        let mut indexes = Vec::new();
        for (index, field) in own.columns.iter().enumerate() {
            if let Some(column) = actual.column(&field.name)
                && Aspect::Default.of(column) != Aspect::Default.of(field)
            {
                indexes.push(index);
            }
        }
        indexes
    }
}
