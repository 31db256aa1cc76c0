//! Decides what a sync does next: finds the versions that count, and asks `bridge`.

use std::time::Duration;

use super::bridge::{self, Bridge, Role, Situation};
use super::difference::{Difference, Verdict};
use super::facts::Facts;
use super::link::Task;
use super::meaning::Aspect;
use super::store::Records;
use super::usage::TableUse;
use super::version::{UNRECORDED, Version};
use super::{Recording, Release};
use crate::Connection;
use crate::declared::{Column, Table};
use crate::plan::Error;

/// The state of a database, with the decisions for it.
#[derive(Debug)]
pub struct Survey {
    pub(super) facts: Facts,
    pub(super) bridge: Bridge,
    /// Whether this version has completed a start on this database.
    pub(super) has_started: bool,
    /// The cautions that belong to no difference.
    pub(super) notes: Vec<String>,
}

impl Survey {
    /// Returns the differences between the structs and the tables.
    #[must_use]
    pub fn differences(&self) -> &[Difference] {
        &self.bridge.differences
    }

    /// Returns the differences that keep a sync from running.
    #[must_use]
    pub fn refusals(&self) -> Vec<&Difference> {
        self.differences()
            .iter()
            .filter(|change| matches!(change.verdict, Verdict::Refused(_)))
            .collect()
    }

    /// Describes the changes that are made now, and that leave a risk.
    pub fn cautions(&self) -> impl Iterator<Item = String> {
        let is_risky =
            |change: &&Difference| change.verdict == Verdict::Now && change.caution.is_some();
        self.differences()
            .iter()
            .filter(is_risky)
            .map(Difference::to_string)
            .chain(self.notes.clone())
    }

    /// Describes the work that follows the plan's statements.
    #[must_use]
    pub fn work(&self) -> Vec<String> {
        self.bridge.tasks.iter().filter_map(Task::describe).collect()
    }

    /// Whether there is no work beside the plan's statements.
    #[must_use]
    pub fn has_only_statements(&self) -> bool {
        self.bridge.tasks.is_empty()
    }

    /// Whether the database records versions or links.
    #[must_use]
    pub fn has_records(&self) -> bool {
        !self.facts.records.is_empty()
    }

    /// Whether a trigger or a view of ours is lost, or can't run.
    #[must_use]
    pub fn has_faults(&self) -> bool {
        !self.facts.faults.is_empty()
    }

    /// Returns the recorded versions of programs, in the order of their first appearance.
    pub fn versions(&self) -> impl Iterator<Item = &Version> {
        self.facts.records.versions.iter().filter(|version| version.has_started)
    }

    /// Whether the version has run here before, and needs none of the remaining changes.
    #[must_use]
    pub fn suits_restart(&self) -> bool {
        self.has_started && self.differences().iter().all(|change| !change.is_needed)
    }

    /// Whether the version has completed a start on this database.
    #[must_use]
    pub fn has_started(&self) -> bool {
        self.has_started
    }

    /// Returns for each field of the struct at `position` whether its column has its name, its type
    /// and its values. `None` if the table is new.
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

    /// Whether a step of a program's own has finished.
    #[must_use]
    pub fn has_finished(&self, step: &str) -> bool {
        self.facts.records.steps.iter().any(|name| name == step)
    }

    /// Returns the shortest time after which a postponed change may be due.
    #[must_use]
    pub fn next_due(&self) -> Option<Duration> {
        let times = self.differences().iter().filter_map(|change| match change.verdict {
            Verdict::Waits { time, .. } => time,
            _ => None,
        });
        times.min()
    }

    /// Returns the positions of the fields of the struct at `position` whose columns have the
    /// default of another version. The program must write their defaults itself.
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
    /// Compares the database with the structs and with the other versions. It counts no rows.
    ///
    /// # Errors
    /// A query fails.
    pub async fn survey(&self, connection: &mut Connection) -> Result<Survey, Error> {
        let facts = self.read(connection).await?;
        Ok(Survey {
            bridge: self.decide(&facts),
            notes: Vec::new(),
            has_started: self.has_started(&facts.records),
            facts,
        })
    }

    fn has_started(&self, records: &Records) -> bool {
        records.version(&self.version.id).is_some_and(|own| own.has_started)
    }

    pub(super) fn decide(&self, facts: &Facts) -> Bridge {
        let Facts { kind, records, wanted, actual, .. } = facts;
        if facts.is_shallow {
            return Bridge { tables: wanted.clone(), ..Bridge::default() };
        }
        // A version whose record is missing or in a later format needs the tables as they are.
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
            has_steps: self.steps.iter().any(|step| !records.steps.contains(step)),
            obstacles: &self.learned.obstacles,
            filled: &self.learned.filled,
        });
        // A version that runs elsewhere must be able to restart.
        let has_started = self.has_started(records);
        for change in
            bridge.differences.iter_mut().filter(|change| has_started && !change.is_needed)
        {
            if let Verdict::Refused(refusal) = &change.verdict {
                change.verdict = Verdict::Left(refusal.to_string());
            }
        }
        let numbers = records.links.iter().map(|link| link.number).max().unwrap_or(0) + 1..;
        for (task, number) in
            bridge.tasks.iter_mut().filter(|task| task.link.number == 0).zip(numbers)
        {
            task.link.number = number;
        }
        bridge
    }

    /// Whether a version runs, is a reader, or is the last one that was seen of another service.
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

    /// Returns the other version of this service that was seen last.
    pub(super) fn previous<'a>(&self, records: &'a Records) -> Option<&'a Version> {
        self.relatives(records).min_by_key(|version| version.absent_for)
    }

    /// Returns a stand-in for the program that used the existing tables without recording itself.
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

    /// Returns the latest version that declares a table, if that is a later one and differs.
    fn successor<'a>(&self, records: &'a Records, table: &Table) -> Option<&'a Version> {
        if self.role != Role::Recorded {
            return None;
        }
        let own = records.version(&self.version.id).unwrap_or(&self.version);
        // A first start holds the lock, so a version that hasn't started by then has failed.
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
