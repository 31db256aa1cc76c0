//! The work on one existing table.

use super::{Bridge, Role, Situation};
use crate::capacity::Capacity;
use crate::declared::{Column, Table};
use crate::release::difference::{Difference, Verdict};
use crate::release::link::{Action, Link, Task};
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
    pub(super) bridge: Bridge,
}

impl<'a> Pair<'a> {
    pub(super) fn new(situation: &'a Situation<'a>, own: &'a Table, actual: &'a Table) -> Self {
        let users = situation.running.iter().filter_map(|it| Some((*it, it.table(own)?)));
        let names = [own.full_name(), actual.full_name()].map(|name| name.to_string());
        let former = crate::release::usage::former_name(own).map(|name| name.to_string());
        let is_own = |link: &&Link| names.iter().chain(&former).any(|name| *name == link.table);
        Self {
            situation,
            own,
            actual,
            users: users.collect(),
            links: situation.links.iter().filter(is_own).collect(),
            table: Table { columns: Vec::new(), ..own.clone() },
            unfilled: Vec::new(),
            bridge: Bridge::default(),
        }
    }

    /// Returns the running versions whose use of a column, or lack of it, meets a test.
    pub(super) fn users(
        &self,
        column: &str,
        test: impl Fn(Option<&ColumnUse>) -> bool,
    ) -> Vec<&'a Version> {
        self.users.iter().filter(|(_, table)| test(table.column(column))).map(|it| it.0).collect()
    }

    /// Returns the link that gives a column its values.
    pub(super) fn link(&self, column: &str) -> Option<&'a Link> {
        self.links.iter().copied().find(|link| link.writes(column))
    }

    pub(super) fn capacity(&self, column: &Column) -> Capacity {
        self.situation.kind.capacity(self.own, column)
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

    /// Notes a difference without which the version fails.
    pub(super) fn need(&mut self, change: String, verdict: Verdict) -> &mut Difference {
        let difference = self.note(change, verdict);
        difference.is_needed = true;
        difference
    }

    pub(super) fn plan(&mut self, link: Link, action: Action) {
        self.bridge.tasks.push(Task { table: self.table.full_name(), link, action });
    }
}

/// Returns a column in which `NULL` marks the rows that haven't been given a value.
pub(super) fn blank(column: &Column) -> Column {
    Column { nullable: true, default: None, renamed_from: None, ..column.clone() }
}

/// Gives a column the type of another.
pub(super) fn retype(column: &mut Column, other: &Column) {
    (column.ty, column.sql_type) = (other.ty.clone(), other.sql_type.clone());
    (column.unsigned, column.zerofill) = (other.unsigned, other.zerofill);
}
