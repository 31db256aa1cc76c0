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
    /// [`ignores_versions`](crate::release::Settings::ignores_versions).
    #[must_use]
    pub fn overridden(&self, survey: &Survey) -> Vec<Difference> {
        if !self.settings.ignores_versions {
            return Vec::new();
        }

        let mut waiting_release = self.clone();
        waiting_release.settings.ignores_versions = false;
        let mut differences = waiting_release.decide(&survey.facts).differences;
        // Only a verdict that other versions have caused has their ids.
        differences.retain(|difference| !difference.verdict.ids().is_empty());
        differences
    }

    /// Whether this version has completed a startup on this database before.
    fn has_started(&self, records: &Records) -> bool {
        records.version(&self.version.id).is_some_and(|own| own.has_started)
    }

    /// Computes the tables to migrate to in this pass, the verdict on each difference, and the
    /// tasks. It runs no SQL.
    pub(crate) fn decide(&self, facts: &Facts) -> Bridge {
        let Facts { records, wanted, .. } = facts;
        if facts.is_shallow {
            return Bridge { tables: wanted.clone(), ..Bridge::default() };
        }

        let assumed = self.assumed_versions(facts);
        let mut running = Vec::new();
        let mut readers = Vec::new();
        for version in records.versions.iter().chain(&assumed) {
            let is_ignored = self.settings.ignores_versions && !version.is_reader();
            if version.id == self.version.id || is_ignored {
                continue;
            }
            if version.needed_for.is_some() {
                running.push(version);
            }
            if self.keeps_names_for(records, version) {
                readers.push(version);
            }
        }

        let last_seen = self.previous(records);
        let last_recorded = self.other_versions_of_service(records).last();
        let own = records.version(&self.version.id).unwrap_or(&self.version);
        let has_started = self.has_started(records);
        let restarted = if self.role == Role::Recorded && has_started { Some(own) } else { None };

        let mut bridge = bridge::bridge(&Situation {
            facts,
            role: self.role,
            prunes: self.drops_tables(),
            restarted,
            finishes_renames: self.finishes_renames(),
            running,
            readers,
            previous: last_seen.into_iter().chain(last_recorded).collect(),
            successors: wanted.iter().map(|table| self.successor(records, table)).collect(),
            has_ancestor: self
                .other_versions_of_service(records)
                .any(|version| own.follows(version)),
            has_steps: self.steps.iter().any(|step| !records.steps.contains_key(step)),
            saved_revision: self.options.saved_revision,
            tries_constraints: self.learned.tries_constraints,
            obstacles: &self.learned.obstacles,
            late: &self.learned.late,
            filled: &self.learned.filled,
            kept: &self.kept_columns,
            is_external: &|table| self.is_external(&facts.naming, table),
        });
        self.leave_external(facts, &mut bridge);

        // A version that has started before must be able to restart. So a refused change that it
        // doesn't need is left to an operator, and doesn't fail the startup.
        if has_started {
            for difference in &mut bridge.differences {
                if !difference.is_needed
                    && let Verdict::Refused(refusal) = &difference.verdict
                {
                    difference.verdict = Verdict::Left(refusal.to_string());
                }
            }
        }

        number_new_transitions(records, &mut bridge);
        bridge
    }

    /// Returns placeholders for the versions whose record is missing, or was written by a newer
    /// doudou. Each is assumed to need the tables exactly as they are.
    fn assumed_versions(&self, facts: &Facts) -> Vec<Version> {
        let mut assumed = Vec::new();
        for unreadable in &facts.records.unreadable {
            let Version { id, service, name, needed_for, .. } = unreadable;
            let window = needed_for.unwrap_or_default();
            let mut version = Version::with_naming(
                &facts.naming,
                service,
                name,
                facts.kind,
                &facts.actual,
                window,
            );
            version.id.clone_from(id);
            assumed.push(version);
        }
        if let Some(predecessor) = self.predecessor(facts) {
            assumed.push(predecessor);
        }
        assumed
    }

    /// Whether the tables and columns that `version` uses must keep their names. That is so if it
    /// is running, is an external reader, or is the most recently seen version of another service.
    fn keeps_names_for(&self, records: &Records, version: &Version) -> bool {
        if version.needed_for.is_some() || version.is_reader() {
            return true;
        }

        // Another service may be merely stopped, and start again with the version that it ran last.
        let respects_other_services = matches!(self.role, Role::Command | Role::Recorded);
        let is_other_service = version.service != self.version.service
            && version.has_started
            && !version.is_development();
        if !respects_other_services || !is_other_service {
            return false;
        }

        let is_replaced = records.versions.iter().any(|other| {
            other.service == version.service
                && other.has_started
                && !other.is_reader()
                && other.absent_for < version.absent_for
        });
        !is_replaced
    }

    /// Returns the other versions of this service that have started, in the order of their records.
    /// Only a service that records its version has any.
    fn other_versions_of_service<'a>(
        &self,
        records: &'a Records,
    ) -> impl Iterator<Item = &'a Version> {
        records.versions.iter().filter(|version| {
            let is_related =
                version.service == self.version.service && version.id != self.version.id;
            is_related && version.has_started && !version.is_reader() && self.role == Role::Recorded
        })
    }

    /// Returns the most recently seen version of this service, other than this version.
    pub(crate) fn previous<'a>(&self, records: &'a Records) -> Option<&'a Version> {
        self.other_versions_of_service(records).min_by_key(|version| version.absent_for)
    }

    /// Returns the versions of this service that this one replaces: that with the latest heartbeat,
    /// and that which was recorded last. A rollback or a hotfix doesn't replace a later version.
    pub(crate) fn replaced_versions<'a>(&self, records: &'a Records) -> Vec<&'a Version> {
        let own = records.version(&self.version.id).unwrap_or(&self.version);
        let mut others = records.versions.iter().filter(|version| {
            let is_related = version.service == own.service && version.id != own.id;
            is_related && version.has_started && !version.is_reader()
        });
        let last_seen = others.clone().min_by_key(|version| version.absent_for);

        let mut replaced: Vec<_> = last_seen.into_iter().chain(others.next_back()).collect();
        replaced.dedup_by(|one, other| one.id == other.id);
        replaced.retain(|version| !version.follows(own));
        replaced
    }

    /// Returns a placeholder version for an earlier program that didn't record itself. It uses the
    /// existing tables that no recorded version declares, or all of them if the records can't be
    /// written.
    pub(crate) fn predecessor(&self, facts: &Facts) -> Option<Version> {
        let is_declared = |table: &Table| {
            let versions = &facts.records.versions;
            versions.iter().any(|version| !version.is_reader() && version.table(table).is_some())
        };
        let tables: Vec<Table> = if self.recording == Recording::Denied {
            facts.actual.clone()
        } else if self.role == Role::Recorded {
            facts.actual.iter().filter(|table| !is_declared(table)).cloned().collect()
        } else {
            Vec::new()
        };

        if tables.is_empty() {
            return None;
        }
        let service = &self.version.service;
        Some(Version::with_naming(
            &facts.naming,
            service,
            UNRECORDED,
            facts.kind,
            &tables,
            self.window(),
        ))
    }

    /// Returns the newest recorded version that is later than this one, if it declares `table`
    /// differently. This version must then not migrate the table back.
    fn successor<'a>(&self, records: &'a Records, table: &Table) -> Option<&'a Version> {
        if self.role != Role::Recorded {
            return None;
        }
        let own = records.version(&self.version.id).unwrap_or(&self.version);
        let is_restart = self.has_started(records);

        let mut newest: Option<&'a Version> = None;
        for version in &records.versions {
            let is_related = if version.service.is_empty() {
                // A run of the command names no service, so it counts for the tables that it
                // declared.
                version.table(table).is_some()
            } else {
                // On a first startup, ignore later versions that never finished starting: this sync
                // holds the lock, so their startups must have failed.
                version.service == own.service && (version.has_started || is_restart)
            };
            let is_later =
                version.follows(own) && !version.is_development() && !version.is_reader();
            if is_related && is_later && newest.is_none_or(|newest| version.follows(newest)) {
                newest = Some(version);
            }
        }
        let newest = newest?;

        let declaration = |version: &Version| version.table(table).map(TableUse::form);
        if declaration(newest) == declaration(&self.version) {
            return None;
        }
        Some(newest)
    }
}

/// Gives each newly planned transition, whose number is still 0, one above all recorded numbers.
fn number_new_transitions(records: &Records, bridge: &mut Bridge) {
    let recorded = records.transitions.iter().map(|transition| transition.number);
    let mut highest = recorded.max().unwrap_or(0);
    for task in &mut bridge.tasks {
        if task.transition.number == 0 {
            highest += 1;
            task.transition.number = highest;
        }
    }
}
