//! Selects the recorded versions that must keep working, and passes them to `bridge`.

use super::Survey;
use crate::Connection;
use crate::declared::Table;
use crate::plan::Error;
use crate::release::bridge::{self, Bridge, Situation};
use crate::release::facts::Facts;
use crate::release::model::difference::{Difference, Verdict};
use crate::release::model::usage::TableUse;
use crate::release::model::version::{UNRECORDED, Version};
use crate::release::records::store::Records;
use crate::release::{Recording, Release, Role};

impl Release {
    /// Compares the database with the structs and the other versions, and decides on each
    /// difference. It doesn't run the checks that count rows.
    ///
    /// # Errors
    /// A query fails.
    pub async fn survey(&self, connection: &mut Connection) -> Result<Survey, Error> {
        let facts = self.read(connection).await?;
        let bridge = self.decide(&facts);
        let has_started = self.has_started(&facts.records);
        Ok(Survey { facts, bridge, has_started })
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

    pub(crate) fn decide(&self, facts: &Facts) -> Bridge {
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
        let unknown: Vec<_> =
            records.unreadable.iter().map(as_they_are).chain(self.predecessor(facts)).collect();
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
            late: &self.learned.late,
            filled: &self.learned.filled,
            kept: &self.kept_columns,
            has_edition: self.has_edition,
            is_external: &|table| self.is_external(table),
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
    pub(crate) fn previous<'a>(&self, records: &'a Records) -> Option<&'a Version> {
        self.relatives(records).min_by_key(|version| version.absent_for)
    }

    /// Returns a placeholder version for an earlier program that didn't record itself. It uses the
    /// existing tables that no recorded version declares, or all of them if the records can't be
    /// written.
    pub(crate) fn predecessor(&self, facts: &Facts) -> Option<Version> {
        let is_unrecorded = |table: &&Table| {
            let mut programs = facts.records.versions.iter().filter(|version| !version.is_reader());
            self.recording == Recording::Denied
                || self.role == Role::Recorded
                    && programs.all(|version| version.table(table).is_none())
        };
        let tables: Vec<_> = facts.actual.iter().filter(is_unrecorded).cloned().collect();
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
