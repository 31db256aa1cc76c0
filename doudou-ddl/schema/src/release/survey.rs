//! Reads the tables and the records, and decides what a sync does next.

use std::collections::BTreeSet;
use std::time::Duration;

use super::Release;
use super::bridge::{self, Bridge, Role, Situation, without_history};
use super::difference::{Difference, Unreadable, Verdict};
use super::link::Task;
use super::store::{self, Records};
use super::version::Version;
use crate::Connection;
use crate::capacity::Capacity;
use crate::declared::Table;
use crate::matching::{Fate, Name, Scope};
use crate::plan::Error;

/// The name of the version that used a table before any was recorded.
const UNRECORDED: &str = "unrecorded";

/// A prefix that no table has.
const NO_TABLES: &str = "\u{1}";

/// The state of a database, with the decisions for it.
#[derive(Debug, Default)]
pub struct Survey {
    pub(super) records: Records,
    pub(super) actual: Vec<Table>,
    pub(super) bridge: Bridge,
    /// The version that must have used the tables that no record names.
    pub(super) predecessor: Option<Version>,
    /// The other version of the same service that was seen last.
    pub(super) previous: Option<Version>,
    /// Whether this version has completed a start on this database.
    pub(super) has_started: bool,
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
        self.differences().iter().filter(|it| matches!(it.verdict, Verdict::Refused(_))).collect()
    }

    /// Describes the changes that are made now, and that leave a risk.
    pub fn cautions(&self) -> impl Iterator<Item = String> {
        let risky = self
            .differences()
            .iter()
            .filter(|it| it.verdict == Verdict::Now && it.caution.is_some());
        risky.map(Difference::to_string)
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
        self.records.has_versions || !self.records.links.is_empty()
    }

    /// Returns the recorded versions of programs, in the order of their first appearance.
    pub fn versions(&self) -> impl Iterator<Item = &Version> {
        self.records.versions.iter().filter(|it| it.has_started)
    }

    /// Whether the version has run here before, and needs none of the remaining changes.
    #[must_use]
    pub fn suits_restart(&self) -> bool {
        self.has_started && self.differences().iter().all(|it| !it.is_needed)
    }

    /// Whether a step of a program's own has finished.
    #[must_use]
    pub fn has_finished(&self, step: &str) -> bool {
        self.records.steps.iter().any(|name| name == step)
    }

    /// Returns the shortest time after which a postponed change may be due.
    #[must_use]
    pub fn next_due(&self) -> Option<Duration> {
        let times = self.differences().iter().filter_map(|it| match it.verdict {
            Verdict::Waits { time, .. } => time,
            _ => None,
        });
        times.min()
    }
}

impl Release {
    /// Compares the database with the structs and with the other versions. It counts no rows.
    ///
    /// # Errors
    /// A query fails.
    pub async fn survey(&self, connection: &mut Connection) -> Result<Survey, Error> {
        let (kind, records) = (connection.kind(), store::read(connection).await?);
        let mut wanted = self.tables.clone();
        let is_plain = !records.has_versions
            && records.links.is_empty()
            && !wanted.iter().any(bridge::has_history);
        if self.role == Role::Command && is_plain {
            let bridge = Bridge { tables: wanted, ..Bridge::default() };
            return Ok(Survey { records, bridge, ..Survey::default() });
        }
        bridge::recall_renames(&mut wanted, &records.links);
        if self.role == Role::Development {
            bridge::undo_renames(&mut wanted, &records.versions);
        }
        let actual = self.describe(connection, &wanted).await?;
        bridge::choose_former_names(&mut wanted, &actual);
        let own = records.versions.iter().find(|it| it.id == self.version.id);
        let has_started = own.is_some_and(|own| own.has_started);
        let predecessor = self.predecessor(connection, &records, &actual);
        let unknown = |it: &Version| Version {
            id: it.id.clone(),
            ..Version::new(&it.service, &it.name, kind, &actual, it.needed_for.unwrap_or_default())
        };
        let unknown: Vec<_> = records.unreadable.iter().map(unknown).collect();

        let others = || {
            let all = records.versions.iter().chain(&predecessor).chain(&unknown);
            all.filter(|it| it.id != self.version.id && !self.ignores_versions)
        };
        let is_latest = |version: &Version| {
            let mut later = records
                .versions
                .iter()
                .filter(|it| it.service == version.service && it.has_started);
            version.has_started
                && !version.is_development()
                && !later.any(|it| it.absent_for < version.absent_for)
        };
        let is_reader =
            |it: &&Version| it.needed_for.is_some() || self.role == Role::Command && is_latest(it);
        let earlier = records.versions.iter().filter(|it| {
            let is_own = it.service == self.version.service && it.id != self.version.id;
            is_own && it.has_started && self.role == Role::Recorded
        });
        let previous = earlier.clone().min_by_key(|it| it.absent_for).cloned();
        let successors = wanted.iter().map(|table| self.successor(&records, own, table)).collect();
        let mut bridge = bridge::bridge(&Situation {
            kind,
            role: self.role,
            wanted: &wanted,
            actual: &actual,
            prunes: self.drops_tables(),
            links: &records.links,
            running: others().filter(|it| it.needed_for.is_some()).collect(),
            readers: others().filter(is_reader).collect(),
            previous: previous.iter().chain(earlier.clone().next_back()).collect(),
            known: &records.versions,
            successors,
            has_steps: self.steps.iter().any(|step| !records.steps.contains(step)),
            obstacles: &self.obstacles,
            filled: &self.filled,
        });
        // A version that runs elsewhere must be able to restart.
        for difference in bridge.differences.iter_mut().filter(|it| has_started && !it.is_needed) {
            if let Verdict::Refused(reason) = &mut difference.verdict {
                difference.verdict = Verdict::Left(std::mem::take(reason));
            }
        }
        Ok(Survey { records, actual, bridge, predecessor, previous, has_started })
    }

    fn drops_tables(&self) -> bool {
        self.options.prune || !self.options.dropped_tables.is_empty()
    }

    /// Returns the existing tables that the structs name or that are to be dropped,
    /// in the structs' spelling where they agree.
    async fn describe(
        &self,
        connection: &mut Connection,
        wanted: &[Table],
    ) -> Result<Vec<Table>, Error> {
        let mut named: Vec<_> = wanted.iter().map(without_history).collect();
        for table in wanted {
            for name in table.renamed_from.iter().chain(&table.earlier_names) {
                if named.iter().all(|it| it.name != *name || it.namespace != table.namespace) {
                    named.push(Table { name: name.clone(), ..without_history(table) });
                }
            }
        }
        let prefix = if self.drops_tables() { &self.options.prefix } else { NO_TABLES };
        let mut tables = connection.describe_like(&named, prefix).await?.tables;
        if self.drops_tables() {
            let key = |table: &Table| table.full_name().to_string().to_lowercase();
            let names: BTreeSet<_> = named.iter().map(key).collect();
            let others = tables.iter().filter(|table| !names.contains(&key(table)));
            let own =
                wanted.iter().map(|table| Name::new(&table.name, table.renamed_from.as_ref()));
            let scope = Scope::new(&self.options, own, others.map(|table| &*table.name));
            let is_dropped =
                |table: &Table| scope.fate(&table.full_name().to_string()) == Fate::Dropped;
            tables.retain(|table| names.contains(&key(table)) || is_dropped(table));
        }
        // These are about structs that would be written from the tables.
        connection.take_warnings();
        Ok(tables)
    }

    /// Returns a stand-in for the program that used the existing tables without recording itself.
    fn predecessor(
        &self,
        connection: &Connection,
        records: &Records,
        actual: &[Table],
    ) -> Option<Version> {
        let is_recorded =
            |table: &Table| records.versions.iter().any(|it| it.table(table).is_some());
        let tables: Vec<_> = match self.role {
            _ if self.is_cautious => actual.to_vec(),
            Role::Recorded => actual.iter().filter(|table| !is_recorded(table)).cloned().collect(),
            _ => return None,
        };
        let version = Version::new(
            &self.version.service,
            UNRECORDED,
            connection.kind(),
            &tables,
            self.window(),
        );
        (!tables.is_empty()).then_some(version)
    }

    /// Returns the latest version that declares a table, if that is a later one and differs.
    fn successor<'a>(
        &self,
        records: &'a Records,
        own: Option<&Version>,
        table: &Table,
    ) -> Option<&'a Version> {
        if self.role != Role::Recorded {
            return None;
        }
        let own = own.unwrap_or(&self.version);
        let is_related = |it: &&Version| {
            it.service == own.service || it.service.is_empty() && it.table(table).is_some()
        };
        let later = records
            .versions
            .iter()
            .filter(is_related)
            .filter(|it| it.follows(own) && !it.is_development());
        let latest = later.reduce(|latest, it| if it.follows(latest) { it } else { latest })?;
        (latest.table(table) != self.version.table(table)).then_some(latest)
    }

    /// Refuses the postponed changes for which rows exist that this version can't read, unless it
    /// has started before.
    ///
    /// # Errors
    /// A query fails.
    pub(super) async fn refuse_unreadable(
        &self,
        connection: &mut Connection,
        survey: &mut Survey,
    ) -> Result<(), Error> {
        if survey.has_started || self.role == Role::Command {
            return Ok(());
        }
        let dialect = connection.dialect();
        for difference in survey.bridge.differences.iter_mut().filter(|it| it.is_pending()) {
            let Some(Unreadable { table, column, outside }) = &difference.unreadable else {
                continue;
            };
            let column = dialect.identifier(column);
            let (condition, cure) = match outside {
                Some(Capacity::Integer(min, max)) => {
                    (format!("{column} < {min} OR {column} > {max}"), "keep the wider type")
                }
                Some(Capacity::Labels(labels)) => {
                    let labels: Vec<_> = labels.iter().map(|label| dialect.string(label)).collect();
                    (
                        format!("{} NOT IN ({})", dialect.text(&column), labels.join(", ")),
                        "keep their variant",
                    )
                }
                _ => (
                    format!("{column} IS NULL"),
                    "say what NULL becomes with `#[dd(fill = \"…\")]`",
                ),
            };
            let query = format!("SELECT count(*) FROM {} WHERE {condition}", dialect.table(table));
            let rows = connection
                .query("counting rows", &query)
                .await?
                .into_iter()
                .flatten()
                .flatten()
                .next();
            if let Some(rows) = rows.filter(|rows| rows != "0") {
                difference.caution = None;
                difference.verdict = Verdict::Refused(format!(
                    "rows with a value that the field can't read: {rows}; run the version that \
                     wrote them, change those rows, or {cure}"
                ));
            }
        }
        Ok(())
    }
}
