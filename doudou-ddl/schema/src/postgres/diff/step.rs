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
    /// `CREATE SCHEMA`.
    Namespaces,
    /// New and replaced enum types.
    Types,
    /// Renames of tables and columns.
    Renames,
    DropForeignKeys,
    /// Partitions and child tables leave their parents.
    Detach,
    DropTables,
    /// Drops of indexes and checks, before the columns change.
    DropKeys,
    /// Renames that free a name.
    MoveAway,
    /// Renames of indexes, constraints and sequences to their wanted names.
    RenameKeys,
    /// New sequences of serial columns.
    Sequences,
    /// `CREATE TABLE`, and the changes of columns, checks and options.
    Tables,
    /// Indexes that are built under the transaction's lock.
    Indexes,
    /// Partitions and child tables join their parents.
    Attach,
    /// The distribution over Citus, of tables that have no foreign keys at that time.
    Place,
    ForeignKeys,
    /// Drops of replaced enum types.
    DropTypes,
    /// `CREATE INDEX CONCURRENTLY`.
    Build,
    /// Validations of checks that were added as `NOT VALID`.
    ValidateChecks,
    /// `SET NOT NULL`, after a validated check has proved it. The second transaction begins here.
    Require,
    /// Drops of foreign keys that had to hold until their successors can be added.
    LateDropForeignKeys,
    /// Drops of unique and partitioned indexes, after their successors are built.
    LateDropKeys,
    /// Constraints and partitioned indexes that take over the concurrently built indexes.
    LateIndexes,
    /// Foreign keys that had to wait for the unique indexes of the referenced table.
    LateForeignKeys,
    /// Foreign keys that Citus rejects in the transaction that has copied rows to the workers.
    RestoreForeignKeys,
    /// Validations of foreign keys that were added as `NOT VALID`.
    ValidateForeignKeys,
    /// `DROP INDEX CONCURRENTLY`.
    Sweep,
}

impl Slot {
    /// Whether the server refuses to run the statement in a transaction.
    fn is_concurrent(self) -> bool {
        matches!(self, Self::Build | Self::Sweep)
    }

    /// Whether the statement must not share its transaction with those of other slots.
    fn is_alone(self) -> bool {
        matches!(
            self,
            Self::Labels
                | Self::ValidateChecks
                | Self::RestoreForeignKeys
                | Self::ValidateForeignKeys
        )
    }

    /// Whether a statement of this slot may continue the transaction of the statement before it.
    fn can_join(self, previous: Self) -> bool {
        // All statements of such a slot share a transaction, while each validation has its own.
        if self == previous && matches!(self, Self::Labels | Self::RestoreForeignKeys) {
            return true;
        }
        !previous.is_concurrent() && !previous.is_alone() && !self.is_alone()
    }
}

/// A statement of a plan, with what is needed to order and run it.
#[derive(Debug, Clone)]
pub(crate) struct Step {
    pub(crate) slot: Slot,
    /// Orders the steps of one slot, lowest first. Equal ranks keep the order of their addition.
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
        // The table's name is set when the step is added to the plan.
        let statement = Statement { sql, changes: changes.into(), ..Statement::default() };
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

    /// States that the statement takes this lock on its table.
    pub(super) fn lock(mut self, lock: TableLock) -> Self {
        self.cost.lock = Some(lock);
        self
    }

    /// States that the statement locks no table.
    pub(super) fn unlocked(mut self) -> Self {
        self.cost.lock = None;
        self
    }

    /// States that the statement does this work on the rows.
    pub(super) fn work(mut self, work: Work) -> Self {
        self.cost.work = work;
        self
    }
}

/// Sorts the steps, and numbers their transactions from 1.
///
/// A transaction holds a lock for each object that it creates. `max_statements` is the number of
/// statements that the server surely has locks for; a longer plan is split if it only adds objects.
pub(super) fn arrange(steps: &mut [Step], max_statements: usize) {
    steps.sort_by_key(|step| (step.slot, step.rank));

    let mut changes = steps.iter().flat_map(|step| &step.statement.changes);
    let only_adds = changes.all(|change| change.sign() == Sign::Add);
    let max_length = if only_adds { max_statements } else { usize::MAX };

    let mut transaction = 0;
    let mut length = 0;
    let mut previous_slot: Option<Slot> = None;
    for step in steps {
        let can_join = previous_slot.is_some_and(|previous| step.slot.can_join(previous));
        previous_slot = Some(step.slot);
        if step.slot.is_concurrent() {
            continue;
        }

        if !can_join || length >= max_length {
            transaction += 1;
            length = 0;
        }
        length += 1;
        step.cost.transaction = Some(transaction);
    }
}
