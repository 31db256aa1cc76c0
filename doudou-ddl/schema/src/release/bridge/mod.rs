//! Decides which form the tables can have now, so that every version that runs can use them.
//!
//! The result is a list of declared tables, which the usual planners then create. It depends only on
//! the present state, so a sync repeats it until nothing is left to do, and can be killed at any time.

mod additions;
mod aliases;
mod changes;
mod drops;
mod fills;
mod former;
mod others;
mod renames;
mod repairs;
mod rules;
mod settled;
mod state;
mod succession;
mod superseded;
mod tables;
mod tenants;
mod types;

use std::collections::{BTreeMap, BTreeSet};

use super::difference::{Difference, Verdict, sentence};
use super::facts::Facts;
use super::link::{Action, Task};
use super::meaning::effect;
use super::version::Version;
use crate::declared::{ForeignKey, Table, TableName};
use crate::plan::options::ReplacedKey;

pub(crate) use former::choose_former_names;
pub(super) use former::{has_history, recall_renames, undo_renames, without_history};
pub(super) use settled::unsettled;
pub(super) use tables::bridge;
pub(super) use tenants::{adds_tenant, table_of_tenants};

/// The kind of program that runs a sync.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Role {
    /// A program that records its version.
    Recorded,
    /// A program that doesn't, and so can't tell whether the tables are older or newer than itself.
    Unrecorded,
    /// A program in development, whose tables follow the checked-out branch.
    Development,
    /// The command, whose user means every change.
    Command,
}

/// The inputs of [`bridge`].
pub(super) struct Situation<'a> {
    pub(super) facts: &'a Facts,
    pub(super) role: Role,
    /// The version's own record, if it has started on this database before.
    pub(super) restarted: Option<&'a Version>,
    /// Whether the existing tables without a struct are to be dropped.
    pub(super) prunes: bool,
    /// Whether an old name may go once nothing needs it.
    pub(super) finishes_renames: bool,
    /// The other versions that run, or that a rollback may start.
    pub(super) running: Vec<&'a Version>,
    /// Those, the idle services and the readers from outside. No name goes that one of them uses.
    pub(super) readers: Vec<&'a Version>,
    /// The other versions of the same service that were seen last and recorded last, however long ago.
    pub(super) previous: Vec<&'a Version>,
    /// For each wanted table: the later version that has declared it in another way.
    pub(super) successors: Vec<Option<&'a Version>>,
    /// Whether an earlier version of the service has started, so that an older one may be a hotfix.
    pub(super) has_ancestor: bool,
    /// Whether steps of the program's own must run before the tables get stricter.
    pub(super) has_steps: bool,
    pub(super) obstacles: &'a Obstacles,
    /// The tables and columns that this sync has filled.
    pub(super) filled: &'a BTreeSet<(String, String)>,
}

impl Situation<'_> {
    /// Returns the risk that a new foreign key has for the running versions that use its parent.
    fn parent_caution(&self, key: &ForeignKey) -> Option<String> {
        let parent = self.facts.wanted.iter().find(|table| table.full_name() == key.parent)?;
        let mut users = self.running.clone();
        users.retain(|version| effect(key.on_delete).is_none() && version.table(parent).is_some());
        sentence(&users, &format!("fails to delete a row of `{}` that it refers to", key.parent))
    }
}

/// The reasons why plans were refused, by table and column. The key without a column is for the
/// table's indexes and constraints.
pub(super) type Obstacles = BTreeMap<(String, Option<String>), String>;

/// The result of [`bridge`].
#[derive(Debug, Default)]
pub(super) struct Bridge {
    /// The tables to plan for.
    pub(super) tables: Vec<Table>,
    pub(super) differences: Vec<Difference>,
    /// The work that follows the plan.
    pub(super) tasks: Vec<Task>,
    /// The tables and old columns of finished renames. Dropping those loses nothing.
    pub(super) stale: BTreeSet<(String, String)>,
    /// The tables that get a unique index which a running version doesn't know. If rows forbid it,
    /// the sync goes on without it.
    pub(super) early_constraints: BTreeSet<String>,
    /// Whether indexes and constraints without a declaration must stay.
    pub(super) keeps_undeclared: bool,
    /// Whether tables without a struct must stay.
    pub(super) keeps_tables: bool,
    /// The keys that go in any case, because their successors include the tenant column.
    pub(super) replaced_keys: Vec<ReplacedKey>,
}

impl Bridge {
    fn append(&mut self, mut part: Self) {
        self.tables.append(&mut part.tables);
        self.differences.append(&mut part.differences);
        self.tasks.append(&mut part.tasks);
        self.stale.append(&mut part.stale);
        self.early_constraints.append(&mut part.early_constraints);
        self.keeps_undeclared |= part.keeps_undeclared;
        self.keeps_tables |= part.keeps_tables;
    }

    pub(super) fn table(&self, name: &TableName) -> Option<&Table> {
        self.tables.iter().find(|table| table.full_name() == *name)
    }

    /// Returns the tasks of this pass with their tables. The rename of a table ends the pass,
    /// because the tasks after it have the old name.
    pub(super) fn due_tasks(&self) -> Vec<(&Task, &Table)> {
        let mut parts =
            self.tasks.split_inclusive(|task| matches!(task.action, Action::ReplaceAlias));
        parts
            .next()
            .unwrap_or_default()
            .iter()
            .filter_map(|task| Some((task, self.table(&task.table)?)))
            .collect()
    }

    /// Notes a difference that the version doesn't need, and returns it for further details.
    pub(super) fn note(
        &mut self,
        table: &Table,
        change: String,
        verdict: Verdict,
    ) -> &mut Difference {
        self.differences.push_mut(Difference {
            table: table.full_name().to_string(),
            change,
            verdict,
            caution: None,
            cost: None,
            is_needed: false,
            is_repair: false,
            unreadable: None,
        })
    }
}
