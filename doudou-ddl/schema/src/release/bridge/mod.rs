//! Computes the intermediate schema that this version and all other running versions can use.
//!
//! The inputs (`Situation`) are the structs, the existing tables and the recorded versions. This
//! module runs no SQL. Its result (`Bridge`) has three main parts:
//!
//! - `tables`: the structs, edited so that they break no running version. The database's ordinary
//!   planner then migrates to these tables, and needs to know nothing about versions.
//! - `differences`: each difference between a struct and its table, with a `Verdict`: now, later in
//!   this sync, after other versions are gone, left to an operator, or refused.
//! - `tasks`: the work on triggers, views and rows that follows the planner's statements.
//!
//! The result depends only on the inputs. A sync calls `bridge` again after each pass until nothing
//! is left to do, and so can be killed and restarted at any time.
//!
//! # Example
//!
//! Version 1 is running. Version 2 removes the field `note`, and adds the required field `stock`.
//!
//! ```text
//! existing table   item(id, note text NOT NULL)
//! struct of v2     item(id, stock int NOT NULL)
//!
//! tables           item(id, note text NOT NULL DEFAULT '', stock int NOT NULL DEFAULT 0)
//!
//! differences      add the column `stock`            now
//!                  remove the default of `stock`     waits for v1, whose inserts omit it
//!                  drop the column `note`            waits for v1, which uses it
//!                  accept inserts without `note`     now, because v2's inserts omit it
//! ```
//!
//! Once version 1 is gone, the same struct gives a table without the default of `stock`. The column
//! `note` stays until `doudou ddl sync --allow-drop` runs.
//!
//! # Terms
//!
//! The parent module defines *transition*, *twins*, *rule* and *running version*. In addition:
//!
//! - `own` is a struct or field of the version that runs the sync, and `actual` is what exists.
//! - *Users* of a table are the other running versions that declare it.
//! - *Readers* are the running versions, the external readers, and the most recently seen version
//!   of each other service. No table or column that a reader uses is dropped or renamed in place.
//! - A *needed* change is one without which this version fails.
//! - A *hold* is a reason why a trigger, a view or an old column must stay.
//! - A *blank* column is nullable and has no default, so `NULL` marks rows that await a backfill.
//! - An *heir* is the column or field that replaces an old column.
//! - A table is *superseded* if a later version has declared it differently.
//! - A column or rule is *settled* once it has matched this version's struct.
//!
//! Start reading at `tables`. It creates a `TableDiff` for each existing table, and the other files
//! add the methods for one kind of change each.

mod additions;
mod aliases;
mod changes;
mod constraints;
mod creation;
mod drops;
mod fills;
mod order;
mod others;
mod renames;
mod repairs;
mod replaced_checks;
mod rules;
mod settled;
mod state;
mod succession;
mod superseded;
mod tables;
mod tenants;
mod types;

use std::collections::{BTreeMap, BTreeSet};

use super::Role;
use crate::declared::{ForeignKey, Table, TableName};
use crate::naming::{Naming, TableKey};
use crate::plan::options::{ReplacedKey, Revision};
use crate::release::facts::Facts;
use crate::release::model::difference::{Difference, Verdict, sentence};
use crate::release::model::meaning::effect;
use crate::release::model::rule_text::RuleText;
use crate::release::model::transition::{Action, Task};
use crate::release::model::version::Version;

pub(crate) use constraints::NewConstraint;
pub(crate) use order::Late;
use order::Unready;
pub(crate) use settled::unsettled;
pub(crate) use tables::bridge;
pub(crate) use tenants::{adds_tenant, table_of_tenants};

/// The inputs of [`bridge`].
pub(crate) struct Situation<'a> {
    pub(crate) facts: &'a Facts,
    pub(crate) role: Role,
    /// This version's own record, if it has completed a startup on this database before.
    pub(crate) restarted: Option<&'a Version>,
    /// Whether the existing tables without a struct are to be dropped.
    pub(crate) prunes: bool,
    /// Whether this sync may remove the old name of a renamed table or column once nothing needs
    /// it.
    pub(crate) finishes_renames: bool,
    /// The other versions that are running, or that a rollback may start again.
    pub(crate) running: Vec<&'a Version>,
    /// The running versions, the most recently seen version of each other service, and the external
    /// readers. Tables and columns that any of them uses keep their names.
    pub(crate) readers: Vec<&'a Version>,
    /// The previous versions of this service, however old: the one with the latest heartbeat, and
    /// the one that was recorded last.
    pub(crate) previous: Vec<&'a Version>,
    /// For each of this version's tables, a later version that declares it differently, if there is
    /// one.
    pub(crate) successors: Vec<Option<&'a Version>>,
    /// Whether a version of this service that is older than this one has started here. If so, and a
    /// later version exists too, this version may be a hotfix.
    pub(crate) has_ancestor: bool,
    /// Whether the program has unfinished data migration steps, which must run before any table
    /// gets a stricter definition.
    pub(crate) has_steps: bool,
    /// The revision of the saved plan that this sync applies, if it applies one.
    pub(crate) saved_revision: Option<Revision>,
    /// Whether the constraints that would wait are planned too, only to count their violations.
    pub(crate) tries_constraints: bool,
    pub(crate) obstacles: &'a Obstacles,
    pub(crate) late: &'a Late,
    /// The columns that this sync has already backfilled, as pairs of table and column name.
    pub(crate) filled: &'a BTreeSet<(TableKey, String)>,
    /// The columns that have no field, and stay as they are, in the same form.
    pub(crate) kept: &'a BTreeSet<(TableKey, String)>,
    /// Tells whether another program owns the table with this key.
    pub(crate) is_external: &'a (dyn Fn(&TableKey) -> bool + Sync),
}

impl Situation<'_> {
    /// Returns a warning if a new foreign key can make running versions fail when they delete a row
    /// of the referenced table.
    fn parent_caution(&self, key: &ForeignKey) -> Option<String> {
        // An action such as `CASCADE` changes the referencing rows, and lets the deletion succeed.
        if effect(key.on_delete).is_some() {
            return None;
        }

        let parent = self.facts.parent_of(key)?;
        let mut users = self.running.clone();
        users.retain(|version| version.table(parent).is_some());
        sentence(&users, &format!("fails to delete a row of `{}` that it refers to", key.parent))
    }
}

/// The reasons why changes were refused in earlier plans of this sync.
pub(crate) type Obstacles = BTreeMap<ObstacleKey, String>;

/// The part of a table whose change was refused.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum ObstacleKey {
    /// A column. Its name is in lower case, because a plan may spell it so.
    Column(TableKey, String),
    /// The primary key and the full-text indexes.
    Keys(TableKey),
    /// Any other constraint that is to be added.
    Constraint(TableKey, RuleText),
}

impl ObstacleKey {
    /// Returns the key of a column or, without one, [`Self::Keys`].
    pub(crate) fn new(table: TableKey, column: Option<&str>) -> Self {
        match column {
            Some(name) => Self::Column(table, name.to_lowercase()),
            None => Self::Keys(table),
        }
    }
}

/// The result of [`bridge`].
#[derive(Debug, Default)]
pub(crate) struct Bridge {
    /// The table definitions to migrate to in this pass, which all running versions can use.
    pub(crate) tables: Vec<Table>,
    pub(crate) differences: Vec<Difference>,
    /// The work on triggers, views and backfills that runs after the pass's schema changes.
    pub(crate) tasks: Vec<Task>,
    /// The old columns of finished renames, as pairs of table and column name, the latter in lower
    /// case. Dropping them loses no data.
    pub(crate) stale: BTreeSet<(TableKey, String)>,
    /// The constraints that this pass adds to existing tables.
    pub(crate) new_constraints: Vec<NewConstraint>,
    /// Whether a new constraint waits, although the stored rows can be tested for it now.
    pub(crate) has_untried_constraints: bool,
    /// Whether the plan must keep the existing indexes and constraints that `tables` doesn't
    /// declare.
    pub(crate) keeps_undeclared: bool,
    /// Whether the plan must keep the existing tables that have no struct.
    pub(crate) keeps_tables: bool,
    /// The indexes and foreign keys to drop even if undeclared ones are kept, because an equivalent
    /// with the tenant column has replaced them.
    pub(crate) replaced_keys: Vec<ReplacedKey>,

    /// The keys and columns that a new foreign key can't refer to yet.
    pub(crate) unready: Vec<Unready>,
    /// The existing tables, or columns of them, that this sync drops in any pass.
    pub(crate) drops: Vec<(TableName, Option<String>)>,
}

impl Bridge {
    /// Adds the result for one table. `replaced_keys` isn't copied, because it is decided for all
    /// tables together.
    fn append(&mut self, mut part: Self) {
        self.tables.append(&mut part.tables);
        self.differences.append(&mut part.differences);
        self.tasks.append(&mut part.tasks);
        self.unready.append(&mut part.unready);
        self.drops.append(&mut part.drops);
        self.stale.append(&mut part.stale);
        self.new_constraints.append(&mut part.new_constraints);
        self.keeps_undeclared |= part.keeps_undeclared;
        self.has_untried_constraints |= part.has_untried_constraints;
        self.keeps_tables |= part.keeps_tables;
    }

    /// Whether `column` is the old column of a finished rename in `table`.
    pub(crate) fn is_stale(&self, table: &TableKey, column: &str) -> bool {
        self.stale.contains(&(table.clone(), column.to_lowercase()))
    }

    /// Returns the tasks to run in this pass, each with its table. The list ends after the first
    /// task that renames a table, because later tasks still refer to the old name.
    pub(crate) fn due_tasks(&self, naming: &Naming) -> Vec<(&Task, &Table)> {
        let mut due = Vec::new();
        for task in &self.tasks {
            if let Some(table) = naming.find(&self.tables, &task.key) {
                due.push((task, table));
            }
            if matches!(task.action, Action::ReplaceAlias) {
                break;
            }
        }
        due
    }

    /// Adds a change to `differences`, marked as one that this version can work without. Returns
    /// it, so that the caller can add details.
    pub(crate) fn note(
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
            is_external: false,
            fact: None,
            is_repair: false,
            unreadable: None,
        })
    }
}
