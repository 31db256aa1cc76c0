//! Tells which statements read or write all rows. A sync blocks all other writers meanwhile.

use crate::plan::{Change, Effect, Object, Sign, Statement, Work};

/// Returns the work of a statement. `ADD COLUMN` checks all rows of a `STRICT` table.
pub(crate) fn of(statement: &Statement) -> Work {
    let adds = statement.changes.iter().any(|change| change.sign() == Sign::Add);
    match statement.effect() {
        Effect::Alter if adds => Work::Scan,
        _ => beyond_new_columns(statement),
    }
}

/// Returns the work of a statement without that of `ADD COLUMN`.
pub(crate) fn beyond_new_columns(statement: &Statement) -> Work {
    let builds_index =
        |change: &Change| change.sign() == Sign::Add && matches!(change.object(), Object::Index(_));
    match statement.effect() {
        Effect::Rebuild => Work::Rewrite,
        Effect::Drop => Work::Scan,
        Effect::Alter if statement.changes.iter().any(builds_index) => Work::Scan,
        Effect::Alter | Effect::Create | Effect::Rename => Work::None,
    }
}
