//! The work on one existing table.

use super::{Bridge, Role, Situation};
use crate::Kind;
use crate::capacity::Capacity;
use crate::declared::{Column, Table};
use crate::dialect::Health;
use crate::release::difference::{Difference, Verdict, cost};
use crate::release::link::{Action, Link, Stage, Task};
use crate::release::usage::{ColumnUse, TableUse};
use crate::release::version::Version;

/// Compares one struct with its table. The other modules add the methods for each kind of change.
pub(super) struct Pair<'a> {
    pub(super) situation: &'a Situation<'a>,
    pub(super) own: &'a Table,
    pub(super) actual: &'a Table,
    /// The running versions that use the table.
    pub(super) users: Vec<(&'a Version, &'a TableUse)>,
    pub(super) links: Vec<&'a Link>,
    /// The form that the table gets now.
    pub(super) table: Table,
    /// The columns that get their values only after this plan.
    pub(super) unfilled: Vec<&'a str>,
    /// Whether a later version has declared the table.
    pub(super) is_superseded: bool,
    pub(super) bridge: Bridge,
}

impl<'a> Pair<'a> {
    pub(super) fn new(situation: &'a Situation<'a>, own: &'a Table, actual: &'a Table) -> Self {
        let users =
            situation.running.iter().filter_map(|version| Some((*version, version.table(own)?)));
        Self {
            situation,
            own,
            actual,
            users: users.collect(),
            links: situation.facts.links_of(own, actual),
            table: Table { columns: Vec::new(), ..own.clone() },
            unfilled: Vec::new(),
            is_superseded: false,
            bridge: Bridge::default(),
        }
    }

    /// Returns the running versions whose use of a column, or lack of it, meets a test.
    pub(super) fn users(
        &self,
        column: &str,
        test: impl Fn(Option<&ColumnUse>) -> bool,
    ) -> Vec<&'a Version> {
        self.having(|used| test(used.column(column)))
    }

    /// Returns the running versions whose use of the table meets a test.
    pub(super) fn having(&self, test: impl Fn(&TableUse) -> bool) -> Vec<&'a Version> {
        self.users.iter().filter(|(_, used)| test(used)).map(|(version, _)| *version).collect()
    }

    /// Returns the versions and readers for which a column must keep its name.
    pub(super) fn readers(&self, column: &str) -> Vec<&'a Version> {
        let mut readers = self.situation.readers.clone();
        readers.retain(|version| {
            version.table(self.own).is_some_and(|used| used.column(column).is_some())
        });
        readers
    }

    /// Returns the running versions and the readers from outside that use a column.
    pub(super) fn users_and_outsiders(&self, column: &str) -> Vec<&'a Version> {
        let outsiders = self.readers(column).into_iter().filter(|version| version.is_reader());
        self.users(column, |used| used.is_some()).into_iter().chain(outsiders).collect()
    }

    /// Returns the versions that have ever used the table, with their use.
    pub(super) fn applied(&self) -> impl Iterator<Item = (&'a Version, &'a TableUse)> {
        let versions =
            self.situation.facts.records.versions.iter().filter(|version| version.was_applied());
        versions.filter_map(|version| Some((version, version.table(self.own)?)))
    }

    /// Whether a field has this name, or takes the column of this name.
    pub(super) fn is_declared(&self, name: &str) -> bool {
        self.own
            .columns
            .iter()
            .any(|field| field.name == name || field.renamed_from.as_deref() == Some(name))
    }

    pub(super) fn kind(&self) -> Kind {
        self.situation.facts.kind
    }

    /// Returns the cost of a new constraint, which all rows must meet.
    pub(super) fn validation_cost(&self) -> &'static str {
        if self.kind().alters_by_copy() { cost::COPIES } else { cost::SCANS }
    }

    /// Returns the stored links, and those that this pass begins.
    pub(super) fn all_links(&self) -> impl Iterator<Item = &Link> {
        self.links.iter().copied().chain(self.bridge.tasks.iter().map(|task| &task.link))
    }

    /// Returns the link that gives a column its values.
    pub(super) fn link(&self, column: &str) -> Option<&'a Link> {
        self.links.iter().copied().find(|link| link.writes(column))
    }

    /// Returns the name of a column, and its other name during a rename.
    pub(super) fn names(&self, column: &str) -> Vec<String> {
        let mut twins = self.links.iter().filter_map(|link| Some([link.twin()?, &*link.target]));
        let names = twins.find(|names| names.contains(&column)).map_or(vec![column], Vec::from);
        names.into_iter().map(str::to_owned).collect()
    }

    /// Returns a column, and the columns without a field that replace it for other versions. A
    /// trigger passes the values on in both directions.
    pub(super) fn with_heirs(&self, column: &str) -> Vec<String> {
        let is_source = |link: &&&Link| {
            (Stage::Filling..Stage::Closed).contains(&link.stage)
                && !self.is_declared(&link.target)
                && (link.twin() == Some(column) || link.down.iter().any(|old| old == column))
        };
        let heirs = self.links.iter().filter(is_source).map(|link| link.target.clone());
        [column.to_owned()].into_iter().chain(heirs).collect()
    }

    pub(super) fn capacity(&self, column: &Column) -> Capacity {
        self.kind().capacity(self.own, column)
    }

    /// Returns the reason why a column, or else the constraints, can't get stricter now.
    pub(super) fn delay(&self, needing: &[&Version], column: Option<&str>) -> Option<Verdict> {
        let Situation { has_steps, obstacles, .. } = self.situation;
        let key = (self.table.name.to_lowercase(), column.map(str::to_lowercase));
        (Verdict::waits(needing))
            .or_else(|| has_steps.then_some(Verdict::Next))
            .or_else(|| obstacles.get(&key).cloned().map(Verdict::Left))
    }

    /// Like [`delay`](Self::delay), for a change that may undo one of a newer version.
    pub(super) fn delay_undoing(&self, needing: &[&Version], column: &str) -> Option<Verdict> {
        self.delay(needing, Some(column)).or_else(|| {
            let reason = "a newer version may need the present form";
            (self.situation.role == Role::Unrecorded).then(|| Verdict::Left(reason.to_owned()))
        })
    }

    pub(super) fn note(&mut self, change: String, verdict: Verdict) -> &mut Difference {
        self.bridge.note(self.own, change, verdict)
    }

    /// Notes a change that waits, and whose absence this version notices.
    pub(super) fn postpone(&mut self, change: String, waits: Verdict) -> &mut Difference {
        let difference = self.note(change, waits);
        difference.caution =
            Some("until then, the present ones apply to this version too".to_owned());
        difference
    }

    /// Notes a difference without which the version fails.
    pub(super) fn need(&mut self, change: String, verdict: Verdict) -> &mut Difference {
        let difference = self.note(change, verdict);
        difference.is_needed = true;
        difference
    }

    pub(super) fn plan(&mut self, link: Link, action: Action) {
        let has_trigger = |other: &&&Link| {
            other.has_trigger
                && other.stage == Stage::Open
                && self.fault(other) != Some(Health::Lost)
        };
        let mut later = self.links.iter().filter(|other| {
            link.stage == Stage::Open && other.number > link.number && other.reads(&link.target)
        });
        let precedes = later.find(has_trigger).map(|other| other.name());
        self.bridge.tasks.push(Task { table: self.table.full_name(), link, action, precedes });
    }
}

/// Returns a column in which `NULL` marks the rows that haven't been given a value.
pub(super) fn blank(column: &Column) -> Column {
    Column { nullable: true, default: None, renamed_from: None, ..column.clone() }
}

/// Gives a column the type of another.
pub(super) fn retype(column: &mut Column, other: &Column) {
    column.ty.clone_from(&other.ty);
    column.sql_type.clone_from(&other.sql_type);
    column.unsigned = other.unsigned;
    column.zerofill = other.zerofill;
}
