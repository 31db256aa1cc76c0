//! The time zone of other sessions, and the expressions whose result depends on it.

use crate::mysql::model::{Column, ColumnType, Table};
use crate::mysql::sql::{self, identifier};
use crate::plan::Options;

/// Returns the time zone of other programs' sessions, as SQL.
pub(crate) fn sessions_zone(options: &Options) -> String {
    let zone = options.time_zone.as_deref().or(options.declared_zone.as_deref());
    zone.map_or("@@global.time_zone".to_owned(), sql::string)
}

/// Whether a column of `table` is generated, and may get another value in another time zone.
pub(crate) fn is_local(table: &Table, column: &Column) -> bool {
    column.generated.as_ref().is_some_and(|generated| {
        matches!(column.ty, ColumnType::Timestamp(_)) || follows_zone(table, &generated.expression)
    })
}

/// Whether a canonical expression of `table` may have another result in another time zone: it
/// converts Unix times or reads a `TIMESTAMP`, directly or through generated columns.
pub(crate) fn follows_zone(table: &Table, expression: &str) -> bool {
    let mut pending = vec![expression];
    // Each column is followed only once, so a circular definition ends too.
    let mut unseen: Vec<_> = table.columns.iter().collect();
    while let Some(expression) = pending.pop() {
        let expression = expression.to_lowercase();
        if expression.contains("from_unixtime(") || expression.contains("unix_timestamp(") {
            return true;
        }
        for column in unseen.extract_if(.., |column| reads_value(&expression, &column.name)) {
            if matches!(column.ty, ColumnType::Timestamp(_)) {
                return true;
            }
            if let Some(generated) = &column.generated {
                pending.push(&generated.expression);
            }
        }
    }
    false
}

/// Whether an expression in lower case uses a column for more than a test for `NULL`, which has the
/// same result in every zone.
fn reads_value(expression: &str, column: &str) -> bool {
    let name = identifier(&column.to_lowercase());
    let mut after_each_use = expression.split(&name).skip(1);
    after_each_use.any(|rest| !rest.starts_with(" is null") && !rest.starts_with(" is not null"))
}
