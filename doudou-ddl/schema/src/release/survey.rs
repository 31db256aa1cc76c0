//! Decides what a sync does next: selects the recorded versions that must keep working, and passes
//! them to `bridge`.

use std::time::Duration;

use super::bridge::{self, Bridge, Role, Situation};
use super::difference::{Difference, Verdict};
use super::facts::Facts;
use super::meaning::Aspect;
use super::store::Records;
use super::transition::Task;
use super::usage::TableUse;
use super::version::{UNRECORDED, Version};
use super::{Recording, Release};
use crate::Connection;
use crate::declared::{Column, Table};
use crate::plan::Error;
use crate::storage::Storage as _;

/// The state of a database, with the verdict on each difference from the structs.
#[derive(Debug)]
pub struct Survey {
    pub(super) facts: Facts,
    pub(super) bridge: Bridge,
    /// Whether this version has completed a startup on this database before.
    pub(super) has_started: bool,
    /// Warnings that don't belong to a particular schema change.
    pub(super) notes: Vec<String>,
    /// A line for each column in which the pass gives existing rows a value that no struct states.
    pub(super) invented: Vec<String>,
}

impl Survey {
    pub(super) fn new(facts: Facts, bridge: Bridge, has_started: bool) -> Self {
        Self { facts, bridge, has_started, notes: Vec::new(), invented: Vec::new() }
    }

    /// Returns the differences between the structs and the tables.
    #[must_use]
    pub fn differences(&self) -> &[Difference] {
        &self.bridge.differences
    }

    /// Returns the refused changes. The sync can't run while there are any.
    #[must_use]
    pub fn refusals(&self) -> Vec<&Difference> {
        self.differences()
            .iter()
            .filter(|change| matches!(change.verdict, Verdict::Refused(_)))
            .collect()
    }

    /// Returns the warnings for this pass: the changes that are made now but carry a risk, and
    /// general notes.
    pub fn cautions(&self) -> impl Iterator<Item = String> {
        let is_risky =
            |change: &&Difference| change.verdict == Verdict::Now && change.caution.is_some();
        self.differences()
            .iter()
            .filter(is_risky)
            .map(Difference::to_string)
            .chain(self.notes.clone())
    }

    /// Returns a line for each column in which existing rows get a value that no struct states.
    #[must_use]
    pub fn invented_values(&self) -> &[String] {
        &self.invented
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
            let column = actual.column(&field.name).filter(|_| {
                actual.name == own.name && field.fill.is_none() && field.renamed_from.is_none()
            });
            column.is_some_and(|column| kind.capacity(own, column) == kind.capacity(own, field))
        };
        Some(own.columns.iter().map(is_ready).collect())
    }

    /// Whether the program's data migration step with this name is recorded as finished.
    #[must_use]
    pub fn has_finished(&self, step: &str) -> bool {
        self.facts.records.steps.contains_key(step)
    }

    /// Describes the service that has finished a step, unless that is `service` or is forgotten.
    #[must_use]
    pub fn other_runner(&self, step: &str, service: &str) -> Option<String> {
        let Records { steps, versions, .. } = &self.facts.records;
        let runner = steps.get(step)?;
        if runner.is_empty() {
            // A service that starts here for the first time can't have run it.
            let mut programs = self.versions().filter(|version| version.name != UNRECORDED);
            let is_new = programs.all(|version| version.service != service);
            let has_others = versions.iter().any(|version| version.service != service);
            return (is_new && has_others).then(|| "another service".to_owned());
        }
        let is_other =
            runner != service && versions.iter().any(|version| version.service == *runner);
        is_other.then(|| format!("the service `{runner}`"))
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
        let name = own.full_name().to_string();
        let is_shared =
            self.has_records() && self.differences().iter().any(|change| change.table == name);
        let Some(actual) = self.facts.table_of(own).filter(|_| is_shared) else {
            return Vec::new();
        };
        let differs = |at: &usize| {
            let field = &own.columns[*at];
            actual
                .column(&field.name)
                .is_some_and(|column| Aspect::Default.of(column) != Aspect::Default.of(field))
        };
        (0..own.columns.len()).filter(differs).collect()
    }
}

impl Release {
    /// Compares the database with the structs and the other versions, and decides on each
    /// difference. It doesn't run the checks that count rows.
    ///
    /// # Errors
    /// A query fails.
    pub async fn survey(&self, connection: &mut Connection) -> Result<Survey, Error> {
        let facts = self.read(connection).await?;
        let (bridge, has_started) = (self.decide(&facts), self.has_started(&facts.records));
        Ok(Survey::new(facts, bridge, has_started))
    }

    /// Returns the changes that would wait for a version or be refused, were it not for
    /// [`ignores_versions`](Self::ignores_versions).
    #[must_use]
    pub fn overridden(&self, survey: &Survey) -> Vec<Difference> {
        if !self.ignores_versions {
            return Vec::new();
        }
        let mut heeding = Self { ignores_versions: false, ..self.clone() }.decide(&survey.facts);
        heeding.differences.retain(|difference| !difference.verdict.ids().is_empty());
        heeding.differences
    }

    fn has_started(&self, records: &Records) -> bool {
        records.version(&self.version.id).is_some_and(|own| own.has_started)
    }

    pub(super) fn decide(&self, facts: &Facts) -> Bridge {
        let Facts { kind, records, wanted, actual, .. } = facts;
        if facts.is_shallow {
            return Bridge { tables: wanted.clone(), ..Bridge::default() };
        }
        // If a version's record is missing, or written by a newer doudou, assume that the version
        // needs the tables exactly as they are.
        let as_they_are = |version: &Version| Version {
            id: version.id.clone(),
            ..Version::new(
                &version.service,
                &version.name,
                *kind,
                actual,
                version.needed_for.unwrap_or_default(),
            )
        };
        let unknown = Vec::from_iter(
            records.unreadable.iter().map(as_they_are).chain(self.predecessor(facts)),
        );
        let others = records.versions.iter().chain(&unknown).filter(|version| {
            version.id != self.version.id && (!self.ignores_versions || version.is_reader())
        });
        let own = records.version(&self.version.id).unwrap_or(&self.version);
        let mut bridge = bridge::bridge(&Situation {
            facts,
            role: self.role,
            prunes: self.drops_tables(),
            restarted: (self.role == Role::Recorded && self.has_started(records)).then_some(own),
            finishes_renames: self.finishes_renames,
            running: others.clone().filter(|version| version.needed_for.is_some()).collect(),
            readers: others.filter(|version| self.may_return(records, version)).collect(),
            previous: self
                .previous(records)
                .into_iter()
                .chain(self.relatives(records).last())
                .collect(),
            successors: wanted.iter().map(|table| self.successor(records, table)).collect(),
            has_ancestor: self.relatives(records).any(|version| own.follows(version)),
            has_steps: self.steps.iter().any(|step| !records.steps.contains_key(step)),
            obstacles: &self.learned.obstacles,
            filled: &self.learned.filled,
            kept: &self.kept_columns,
            has_edition: self.has_edition,
            // `values::review` asks whether the table has rows.
            addition_refusal: &|_, _| None,
        });
        self.leave_external(facts, &mut bridge);
        // A version that has started before must be able to restart. So a refused change that it
        // doesn't need is left to an operator, and doesn't fail the startup.
        let has_started = self.has_started(records);
        for change in
            bridge.differences.iter_mut().filter(|change| has_started && !change.is_needed)
        {
            if let Verdict::Refused(refusal) = &change.verdict {
                change.verdict = Verdict::Left(refusal.to_string());
            }
        }
        let numbers =
            records.transitions.iter().map(|transition| transition.number).max().unwrap_or(0) + 1..;
        for (task, number) in
            bridge.tasks.iter_mut().filter(|task| task.transition.number == 0).zip(numbers)
        {
            task.transition.number = number;
        }
        bridge
    }

    /// Whether the tables and columns that `version` uses must keep their names. That is so if it
    /// is running, is an external reader, or is the most recently seen version of another service.
    fn may_return(&self, records: &Records, version: &Version) -> bool {
        let mut family = records.versions.iter().filter(|other| {
            other.service == version.service && other.has_started && !other.is_reader()
        });
        let is_idle = matches!(self.role, Role::Command | Role::Recorded)
            && version.service != self.version.service
            && version.has_started
            && !version.is_development()
            && !family.any(|other| other.absent_for < version.absent_for);
        version.needed_for.is_some() || version.is_reader() || is_idle
    }

    /// Returns the other versions of this service that have started, in the order of their records.
    fn relatives<'a>(&self, records: &'a Records) -> impl Iterator<Item = &'a Version> {
        records.versions.iter().filter(|version| {
            let is_related =
                version.service == self.version.service && version.id != self.version.id;
            is_related && version.has_started && !version.is_reader() && self.role == Role::Recorded
        })
    }

    /// Returns the most recently seen version of this service, other than this version.
    pub(super) fn previous<'a>(&self, records: &'a Records) -> Option<&'a Version> {
        self.relatives(records).min_by_key(|version| version.absent_for)
    }

    /// Returns a placeholder version for an earlier program that didn't record itself. It uses the
    /// existing tables that no recorded version declares, or all of them if the records can't be
    /// written.
    pub(super) fn predecessor(&self, facts: &Facts) -> Option<Version> {
        let is_unrecorded = |table: &&Table| {
            let mut programs = facts.records.versions.iter().filter(|version| !version.is_reader());
            self.recording == Recording::Denied
                || self.role == Role::Recorded
                    && programs.all(|version| version.table(table).is_none())
        };
        let tables = Vec::from_iter(facts.actual.iter().filter(is_unrecorded).cloned());
        (!tables.is_empty()).then(|| {
            Version::new(&self.version.service, UNRECORDED, facts.kind, &tables, self.window())
        })
    }

    /// Returns the newest recorded version that is later than this one, if it declares `table`
    /// differently. This version must then not migrate the table back.
    fn successor<'a>(&self, records: &'a Records, table: &Table) -> Option<&'a Version> {
        if self.role != Role::Recorded {
            return None;
        }
        let own = records.version(&self.version.id).unwrap_or(&self.version);
        // On a first startup, ignore later versions that never finished starting: this sync holds
        // the lock, so their startups must have failed.
        let is_restart = self.has_started(records);
        let is_related = |version: &&Version| match &*version.service {
            "" => version.table(table).is_some(),
            service => service == own.service && (version.has_started || is_restart),
        };
        let is_later = |version: &&Version| {
            version.follows(own) && !version.is_development() && !version.is_reader()
        };
        let later = records.versions.iter().filter(is_related).filter(is_later);
        let latest = later
            .reduce(|latest, version| if version.follows(latest) { version } else { latest })?;
        let form = |version: &Version| version.table(table).map(TableUse::form);
        (form(latest) != form(&self.version)).then_some(latest)
    }
}
