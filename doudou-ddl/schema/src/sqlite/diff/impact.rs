//! Finds the SQL whose meaning a column's conversion would change.

use super::changes::{guard, rows_where};
use super::conversion::Conversion;
use super::write::storage;
use crate::mysql::model::ColumnType;
use crate::plan::{Change, Object};
use crate::sqlite::inspect::definition::StoredColumn;
use crate::sqlite::tokens::{column_at, has, identifier, is_null_test};

/// A column that gets a new definition.
pub(crate) struct Converted<'a> {
    pub(crate) table: &'a str,
    pub(crate) old: &'a StoredColumn<'a>,
    pub(crate) ty: &'a ColumnType,
    pub(super) conversion: Conversion,
}

impl Converted<'_> {
    /// Whether SQL with these tokens would compare, compute or write the values differently.
    pub(super) fn affects(&self, tokens: &[&str]) -> bool {
        use ColumnType::{DateTime, Decimal, Time, Timestamp};
        match (&self.old.recorded, self.ty) {
            (Some(from), to) if from == to => false,
            (Some(Decimal { scale: from, .. }), Decimal { scale: to, .. }) => from != to,
            (Some(Time(_)), Time(_)) => false,
            // These types accept only one exact form.
            (_, Decimal { .. } | DateTime(_) | Timestamp(_) | Time(_)) => true,
            (_, to) => {
                affinity(&self.old.type_name).is_some_and(|class| class != storage(to))
                    || *to == ColumnType::BOOL && has(tokens, &["'t'", "'f'", "'true'", "'false'"])
            }
        }
    }

    /// Returns a change that is refused if values that `object` uses would be rewritten.
    ///
    /// A cut counts only if the object `copies` the values: others see what the user has allowed.
    pub(super) fn guard(&self, object: Object<&str>, copies: bool) -> Option<Change> {
        if self.old.recorded.as_ref() == Some(self.ty) {
            return None;
        }
        let Conversion { value, lossy, .. } = &self.conversion;
        let name = identifier(&self.old.key);
        let mut condition =
            format!("(typeof({value}) <> typeof({name}) OR {value} <> {name} COLLATE BINARY)");
        if !copies {
            condition += &format!(" AND NOT ({lossy})");
        }
        let reason =
            format!("it uses the stored form of `{}`; drop it for this sync", self.old.key);
        let at_stake = rows_where(self.table, &condition, "rows whose stored form would change");
        Some(guard(object, &reason, at_stake))
    }
}

/// Returns the storage class that SQLite prefers for a type name, unless the value decides.
fn affinity(type_name: &str) -> Option<&'static str> {
    let classes: [(&[&str], _); 3] = [
        (&["INT"], "INTEGER"),
        (&["CHAR", "CLOB", "TEXT"], "TEXT"),
        (&["REAL", "FLOA", "DOUB"], "REAL"),
    ];
    let found = classes.iter().find(|(words, _)| words.iter().any(|word| type_name.contains(word)));
    found.map(|(_, class)| *class)
}

/// Returns the guards that let an expression of the table stay, or the reason why it cannot.
pub(super) fn on_expression(
    converted: &[Converted<'_>],
    object: Object<&str>,
    tokens: &[&str],
) -> Result<Vec<Change>, String> {
    let read = (0..tokens.len()).filter(|at| !is_null_test(tokens, *at));
    let columns: Vec<_> = read.filter_map(|at| column_at(tokens, at)).collect();
    let used = converted.iter().filter(|column| columns.contains(&column.old.key));
    match used.clone().find(|column| column.affects(tokens)) {
        Some(Converted { old, ty, .. }) => {
            Err(format!("it would treat `{}` differently as {ty}", old.key))
        }
        None => Ok(used.filter_map(|column| column.guard(object, false)).collect()),
    }
}
