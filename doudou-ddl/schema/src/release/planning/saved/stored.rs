//! The stored form of a saved plan, and the comparisons of its parts with those of a new plan.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use serde::{Deserialize, Serialize};

use crate::Connection;
use crate::declared::Table;
use crate::naming::{Naming, TableKey};
use crate::plan::options::Revision;
use crate::plan::{Allow, Change, Edit, Object, Statement, TableLock, Work};
use crate::release::planning::edit_text::edit_text;
use crate::release::records::history::Event;
use crate::release::{Forecast, Pass, fingerprint};

/// The definitions of tables by their names, with a line for each column, index and constraint.
pub type Snapshot = BTreeMap<String, Vec<String>>;

/// A reviewed plan, with the state that it was made for.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct SavedPlan {
    #[serde(default)]
    pub(super) revision: Revision,
    pub(super) statements: Vec<SavedStatement>,
    /// The forecast statements.
    pub(super) later: Vec<String>,
    /// The changes of all passes, by the affected table.
    pub(super) changes: BTreeMap<String, Vec<SavedChange>>,

    /// The structs. That of an unaffected table is only a hash.
    pub(super) structs: Snapshot,
    /// The affected tables.
    pub(super) tables: Snapshot,
    /// Whether an earlier run of this plan has stopped.
    #[serde(skip)]
    pub(super) is_begun: bool,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct SavedStatement {
    pub(super) sql: String,
    blocks_writes: bool,
    is_wrapped: bool,
    /// How often the history shows that it has run, if it is destructive.
    runs: Option<usize>,
    /// `None` in the plans of earlier releases.
    #[serde(default)]
    pub(super) details: Option<Details>,
}

impl SavedStatement {
    /// Describes a statement of the connection's latest plan. `events` is the migration history, if
    /// it could be read.
    pub(super) fn of(
        connection: &Connection,
        statement: &Statement,
        events: Option<&[Event]>,
    ) -> Self {
        let needs_permission = statement.changes.iter().any(|change| change.allow.is_some());
        let runs = match events {
            Some(events) if needs_permission => {
                let finished = events.iter().filter(|event| event.outcome == "done");
                Some(finished.filter(|event| event.statements.contains(&statement.sql)).count())
            }
            _ => None,
        };

        let cost = connection.cost(statement);
        let details = Details {
            table: statement.table.clone(),
            scans: cost.is_some_and(|cost| cost.work >= Work::Scan),
            copies: cost.is_some_and(|cost| cost.work == Work::Rewrite),
            blocks_reads: cost.is_some_and(|cost| cost.lock == Some(TableLock::AccessExclusive)),
            is_estimate: cost.is_some_and(|cost| cost.is_estimate),
        };
        Self {
            sql: statement.sql.clone(),
            blocks_writes: cost.is_some_and(|cost| cost.blocks_writes()),
            is_wrapped: cost.is_some_and(|cost| cost.is_wrapped),
            runs,
            details: Some(details),
        }
    }

    /// Names a way in which this statement would run otherwise than the `reviewed` one, which has
    /// the same SQL. [`Details::excess`] compares their details.
    pub(super) fn deviation(&self, reviewed: &Self) -> Option<&'static str> {
        if reviewed.runs.is_some() && self.runs > reviewed.runs {
            // A plan that has been applied must not destroy data a second time.
            Some("has run already")
        } else if reviewed.is_wrapped && !self.is_wrapped {
            Some("without --alter-wrapper")
        } else if self.is_wrapped && !reviewed.is_wrapped {
            Some("through --alter-wrapper")
        } else if self.blocks_writes && !reviewed.blocks_writes {
            Some("blocks writes")
        } else {
            None
        }
    }
}

/// The table and the cost of a statement.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Details {
    pub(super) table: String,
    scans: bool,
    copies: bool,
    blocks_reads: bool,
    pub(super) is_estimate: bool,
}

impl Details {
    /// Names the cost that the `reviewed` statement didn't have. A cost that is only estimated now
    /// doesn't count.
    pub(super) fn excess(&self, reviewed: &Self) -> Option<&'static str> {
        if self.is_estimate {
            None
        } else if self.copies && !reviewed.copies {
            Some("copies the table")
        } else if self.scans && !reviewed.scans {
            Some("scans the table")
        } else if self.blocks_reads && !reviewed.blocks_reads {
            Some("blocks reads")
        } else {
            None
        }
    }
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct SavedChange {
    pub(super) object: String,
    /// A hash of the edit, or `None` for a new object.
    edit: Option<String>,
    is_destructive: bool,
    /// The rows that lose values, if the change needs a permission.
    lost_rows: Option<u64>,
}

impl SavedChange {
    pub(super) fn of(change: &Change) -> Self {
        let rows = change.at_stake.as_ref().and_then(|stake| stake.rows);
        let edit = match &change.edit {
            Edit::Add(_) => None,
            edit => Some(fingerprint(&[&edit_text(edit)])),
        };
        Self {
            object: change.object().to_string(),
            edit,
            is_destructive: change.is_destructive(),
            lost_rows: change.allow.map(|_| rows.unwrap_or(0)),
        }
    }

    /// Whether the review of this change extends to `change`. A drop is reviewed with all its rows,
    /// unless it had none. Any other loss is reviewed only with the rows that were counted.
    pub(super) fn covers(&self, change: &Change) -> bool {
        let now = Self::of(change);
        if self.object != now.object || now.is_destructive && !self.is_destructive {
            return false;
        }
        let may_grow = self.lost_rows > Some(0) && change.allow == Some(Allow::Drop);
        may_grow || now.lost_rows <= self.lost_rows
    }

    /// Whether `now` makes the same edit to the same object. Any edit of a new object counts.
    fn has_edit_of(&self, now: &Self) -> bool {
        self.object == now.object && (self.edit.is_none() || self.edit == now.edit)
    }
}

impl SavedPlan {
    /// Whether a forecast, whose first `tasks` statements are those of tasks, is the saved one.
    pub(super) fn has_forecast(&self, later: &[String], tasks: usize) -> bool {
        if !self.revision.has_first_renames() || later.is_empty() {
            return later == self.later;
        }
        // The later changes of such a plan may have the old name of a table.
        self.later.starts_with(&later[..tasks])
    }

    /// Returns the reviewed changes of a table.
    pub(super) fn changes_of(&self, names: &SavedNames, table: &str) -> &[SavedChange] {
        self.changes.get(&names.of(table)).map_or(&[][..], Vec::as_slice)
    }

    /// Returns a line for each edit of a column that this plan doesn't have. If the pass continues a
    /// stopped run, the forecast and the replaced or dropped indexes are compared too.
    pub(super) fn unreviewed_edits(
        &self,
        names: &SavedNames,
        pass: &Pass,
        forecast: &Forecast,
        is_continued: bool,
    ) -> Vec<String> {
        let mut changes: Vec<_> = pass.plan.changes_by_table().collect();
        if is_continued {
            changes.extend(forecast.whole.changes_by_table());
        }

        let mut lines = Vec::new();
        for (table, change) in changes {
            let is_column = matches!(change.object, Object::Column(_));
            let ends_index = matches!(change.edit, Edit::Index { from: Some(_), .. });
            let is_compared = is_column || is_continued && ends_index;
            let serves_other_change = matches!(change.edit, Edit::Step(_) | Edit::Verify(_));
            if !is_compared || serves_other_change {
                continue;
            }
            let now = SavedChange::of(change);
            if !self.changes_of(names, table).iter().any(|reviewed| reviewed.has_edit_of(&now)) {
                lines.push(difference(table, change));
            }
        }
        lines
    }

    /// Notes that an earlier run has stopped, and left these tables. `None` if it was killed.
    pub fn resume(&mut self, tables: Option<Snapshot>) {
        self.is_begun = true;
        self.tables = tables.unwrap_or_default();
    }
}

/// Returns the line of [`Error::Outdated`](crate::plan::Error::Outdated) for a change that wasn't reviewed.
pub(super) fn difference(table: &str, change: &Change) -> String {
    if let Some(stake) = &change.at_stake
        && let Some(rows) = stake.rows
    {
        return format!("+ {table}: {change}; {}: {rows}", stake.cause);
    }
    format!("+ {table}: {change}")
}

/// Finds the name under which a saved plan lists a table: that of its struct, also during a rename.
pub(super) struct SavedNames {
    naming: Naming,
    of_structs: HashMap<TableKey, String>,
    /// The names in an existing plan. An earlier release may have listed one table under two.
    listed: BTreeSet<String>,
}

impl SavedNames {
    pub(super) fn new(naming: &Naming, tables: &[Table], saved: Option<&SavedPlan>) -> Self {
        let mut of_structs = HashMap::new();
        for table in tables {
            let name = table.full_name().to_string();
            for former in naming.former(table) {
                of_structs.entry(former).or_insert_with(|| name.clone());
            }
            of_structs.insert(naming.of(table), name);
        }
        let listed = saved.into_iter().flat_map(|saved| saved.changes.keys().cloned()).collect();
        Self { naming: naming.clone(), of_structs, listed }
    }

    pub(super) fn of(&self, table: &str) -> String {
        match self.of_structs.get(&self.naming.parse(table)) {
            Some(name) if !self.listed.contains(table) => name.clone(),
            _ => table.to_owned(),
        }
    }
}
