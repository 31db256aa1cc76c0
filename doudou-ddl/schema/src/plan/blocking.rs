//! The statements of a plan that would keep writers away from a large table.

use super::{Object, Risk, Sign, Statement, Work};

/// A statement that blocks writes while it scans or copies a large table.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Blocking {
    /// The table, as [`Statement::table`] names it.
    pub table: String,
    /// The changes and their work: ``changing `n` copies the table``.
    pub what: String,
}

impl Blocking {
    /// Describes a statement that blocks writes during `work`, if there is any.
    pub(crate) fn of(statement: &Statement, work: Work) -> Option<Self> {
        let verb = match work {
            Work::None => return None,
            Work::Scan => "scans",
            Work::Rewrite => "copies",
        };
        let what = format!("{} {verb} the table", causes(statement));
        Some(Self { table: statement.table.clone(), what })
    }
}

/// The operation that an error of [`row_beyond`] names.
pub(crate) const COUNTING: &str = "counting the rows";

/// Returns a query that has a result if the quoted `table` has more than `rows` rows.
pub(crate) fn row_beyond(table: &str, rows: u64) -> String {
    format!("SELECT 1 FROM {table} LIMIT 1 OFFSET {}", rows.min(i64::MAX.unsigned_abs() - 1))
}

/// Names the changes of a statement, without the safe ones if there are others.
fn causes(statement: &Statement) -> String {
    let least_risk = statement.risk().min(Risk::Rebuild);
    let mut causes = Vec::new();
    for change in statement.changes.iter().filter(|change| change.risk >= least_risk) {
        let verb = match change.sign() {
            Sign::Add => "adding",
            Sign::Change => "changing",
            Sign::Remove => "dropping",
        };
        match change.object() {
            // The copy of the rows is the work, and not its cause.
            Object::Rows => {}
            Object::Column(name) => causes.push(format!("{verb} `{name}`")),
            object => causes.push(format!("{verb} the {object}")),
        }
    }
    causes.dedup();
    causes.join(" and ")
}
