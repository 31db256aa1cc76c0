//! Tells the statements that may change stored values from the others.

use crate::plan::{Allow, Change, Statement};

/// Whether an admitted statement changes values, or must prove that it doesn't.
pub(crate) fn is_lossy(statement: &Statement) -> bool {
    statement.changes.iter().any(|change| is_unasked(change) || loses_values(change))
}

fn loses_values(change: &Change) -> bool {
    let rows = change.at_stake.as_ref().and_then(|stake| stake.rows);
    change.allow == Some(Allow::DataLoss) && rows != Some(0)
}

/// Whether a conversion runs without the flag, because it has no value to lose.
pub(crate) fn is_unasked(change: &Change) -> bool {
    change.allow == Some(Allow::DataLoss) && change.is_permitted
}
