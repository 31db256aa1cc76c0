//! Decides which form the tables can have now, so that every version that runs can use them.
//!
//! The result is a list of declared tables, which the usual planners then create. It depends only on
//! the present state, so a sync repeats it until nothing is left to do, and can be killed at any time.

mod additions;
mod changes;
mod drops;
mod renames;
mod rules;
mod state;
mod succession;
mod tables;

use std::collections::{BTreeMap, BTreeSet};

use super::difference::{Difference, Verdict};
use super::link::{Link, Task};
use super::version::Version;
use crate::Kind;
use crate::declared::Table;

pub(crate) use renames::choose_former_names;
pub(super) use renames::{has_history, recall_renames, undo_renames, without_history};
pub(super) use tables::bridge;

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
    pub(super) kind: Kind,
    pub(super) role: Role,
    pub(super) wanted: &'a [Table],
    /// The existing tables. Those without a struct are dropped if `prunes` is set.
    pub(super) actual: &'a [Table],
    pub(super) prunes: bool,
    pub(super) links: &'a [Link],
    /// The other versions that run, or that a rollback may start.
    pub(super) running: Vec<&'a Version>,
    /// Those and the versions without a successor yet. Nothing that one of them uses is dropped.
    pub(super) readers: Vec<&'a Version>,
    /// The other versions of the same service that were seen last and recorded last, however long ago.
    pub(super) previous: Vec<&'a Version>,
    /// All recorded versions.
    pub(super) known: &'a [Version],
    /// For each wanted table: the later version that has declared it in another way.
    pub(super) successors: Vec<Option<&'a Version>>,
    /// Whether steps of the program's own must run before the tables get stricter.
    pub(super) has_steps: bool,
    pub(super) obstacles: &'a Obstacles,
    /// The tables and columns that this sync has filled.
    pub(super) filled: &'a BTreeSet<(String, String)>,
}

/// The reasons why plans were refused, by table and column. No column stands for the constraints.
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
    /// Whether indexes and constraints without a declaration must stay.
    pub(super) keeps_undeclared: bool,
    /// Whether tables without a struct must stay.
    pub(super) keeps_tables: bool,
}

impl Bridge {
    /// Notes a difference that the version doesn't need, and returns it for further details.
    pub(super) fn note(
        &mut self,
        table: &Table,
        change: String,
        verdict: Verdict,
    ) -> &mut Difference {
        let (table, caution, unreadable) = (table.full_name().to_string(), None, None);
        self.differences.push_mut(Difference {
            table,
            change,
            verdict,
            caution,
            is_needed: false,
            unreadable,
        })
    }
}
