//! The statements of a plan, with their order and their cost.

use crate::plan::{Change, Cost, Sign, Statement, TableLock, Work};
use crate::postgres::model::Oid;

/// The place of a statement in a plan.
///
/// Everything up to [`DropTypes`](Self::DropTypes) is one transaction. Indexes and constraints of
/// tables with rows are then built and validated while the service runs, and a second short
/// transaction puts them in the place of the old ones.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Slot {
    /// New labels of enums, which can't be used before they are committed.
    Labels,
    Namespaces,
    Types,
    Renames,
    DropForeignKeys,
    Detach,
    DropTables,
    DropKeys,
    /// Renames that free a name.
    MoveAway,
    RenameKeys,
    Sequences,
    Tables,
    Indexes,
    Attach,
    /// The distribution over Citus, of tables that have no foreign keys at that time.
    Place,
    ForeignKeys,
    DropTypes,
    Build,
    ValidateChecks,
    Require,
    LateDropForeignKeys,
    LateDropKeys,
    LateIndexes,
    LateForeignKeys,
    /// Foreign keys that Citus rejects in the transaction that has copied rows to the workers.
    RestoreForeignKeys,
    ValidateForeignKeys,
    Sweep,
}

impl Slot {
    /// Whether the statement refuses a transaction.
    fn is_concurrent(self) -> bool {
        matches!(self, Self::Build | Self::Sweep)
    }

    /// Whether the statement must not share its transaction.
    fn is_alone(self) -> bool {
        matches!(
            self,
            Self::Labels
                | Self::ValidateChecks
                | Self::RestoreForeignKeys
                | Self::ValidateForeignKeys
        )
    }
}

#[derive(Debug, Clone)]
pub(crate) struct Step {
    pub(crate) slot: Slot,
    /// Orders the steps of one slot.
    pub(crate) rank: isize,
    pub(crate) statement: Statement,
    pub(crate) cost: Cost,
    /// The existing tables that the statement locks, with its own table last.
    pub(crate) tables: Vec<Oid>,
    /// A statement that removes what a failure leaves behind.
    pub(crate) cleanup: Option<String>,
}

impl Step {
    /// Creates a step that blocks reads and writes, and touches no rows.
    pub(super) fn new(slot: Slot, sql: String, changes: impl Into<Vec<Change>>) -> Self {
        let table = String::new();
        let changes = changes.into();
        let statement = Statement { table, sql, changes, ..Statement::default() };
        let cost = Cost {
            lock: Some(TableLock::AccessExclusive),
            work: Work::None,
            transaction: None,
            is_estimate: false,
            is_wrapped: false,
            blocks_cluster: false,
            is_detailed: true,
        };
        Self { slot, rank: 0, statement, cost, tables: Vec::new(), cleanup: None }
    }

    pub(super) fn lock(mut self, lock: TableLock) -> Self {
        self.cost.lock = Some(lock);
        self
    }

    pub(super) fn unlocked(mut self) -> Self {
        self.cost.lock = None;
        self
    }

    pub(super) fn work(mut self, work: Work) -> Self {
        self.cost.work = work;
        self
    }
}

/// Sorts the steps, and numbers their transactions from 1.
///
/// A transaction holds a lock for each object that it creates. `most` is the number of statements
/// that the server surely has locks for; a longer plan is split if it only adds objects.
pub(super) fn arrange(steps: &mut [Step], most: usize) {
    steps.sort_by_key(|step| (step.slot, step.rank));
    let mut changes = steps.iter().flat_map(|step| &step.statement.changes);
    let most = if changes.all(|change| change.sign() == Sign::Add) { most } else { usize::MAX };
    let mut number = 0;
    let mut length = 0;
    let mut previous = None::<Slot>;
    for step in steps {
        let joins = previous.is_some_and(|previous| match (previous, step.slot) {
            (Slot::Labels, Slot::Labels) | (Slot::RestoreForeignKeys, Slot::RestoreForeignKeys) => {
                true
            }
            (previous, slot) => {
                !(previous.is_concurrent() || previous.is_alone() || slot.is_alone())
            }
        });
        previous = Some(step.slot);
        if step.slot.is_concurrent() {
            continue;
        }
        if !joins || length >= most {
            number += 1;
            length = 0;
        }
        length += 1;
        step.cost.transaction = Some(number);
    }
}
