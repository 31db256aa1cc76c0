//! A common view of indexes and constraints (rules), for comparing them between versions.

use crate::declared::names::same_name;
use crate::declared::{Check, Exclusion, ForeignKey, Index, IndexKey, IndexKind, Table};
use crate::lexer::{self, Syntax};

/// An index or a constraint.
#[derive(Debug, Clone, Copy)]
pub(super) enum Rule<'a> {
    Index(&'a Index),
    Foreign(&'a ForeignKey),
    Check(&'a Check),
    Exclusion(&'a Exclusion),
}

impl<'a> Rule<'a> {
    pub(super) fn all(table: &'a Table) -> impl Iterator<Item = Self> {
        (table.keys().map(Self::Index))
            .chain(table.foreign_keys.iter().map(Self::Foreign))
            .chain(table.checks.iter().map(Self::Check))
            .chain(table.exclusions.iter().map(Self::Exclusion))
    }

    /// Returns the text that identifies this index or constraint, such as `unique index (email)`.
    /// It omits the name and tuning options. Version records store it, so its format must never
    /// change.
    pub(super) fn text(self) -> String {
        self.text_with(&|column| column.to_owned(), &|table| table.to_owned())
    }

    /// Returns the [text](Self::text) with names replaced: `column` maps the table's own columns,
    /// and `table` maps the table that a foreign key references.
    pub(super) fn text_with(
        self,
        column: &dyn Fn(&str) -> String,
        table: &dyn Fn(&str) -> String,
    ) -> String {
        match self {
            Self::Index(index) => {
                let kind = match index.kind {
                    IndexKind::Primary => "primary key",
                    IndexKind::Unique => "unique index",
                    IndexKind::Plain => "index",
                    IndexKind::Fulltext => "full-text index",
                    IndexKind::Spatial => "spatial index",
                };
                let parts = index.parts.iter().map(|part| match &part.key {
                    IndexKey::Column(name) => column(name),
                    IndexKey::Expression(sql) => sql.clone(),
                });
                let condition = index.condition.iter().map(|sql| format!(" where {sql}"));
                format!(
                    "{kind} ({}){}",
                    Vec::from_iter(parts).join(", "),
                    String::from_iter(condition)
                )
            }
            Self::Foreign(key) => {
                let columns: Vec<_> = key.columns.iter().map(|name| column(name)).collect();
                format!(
                    "foreign key ({}) to {}",
                    columns.join(", "),
                    table(&key.parent.to_string())
                )
            }
            Self::Check(check) => format!("check ({})", check.expression),
            Self::Exclusion(exclusion) => format!("exclusion ({})", exclusion.definition),
        }
    }

    /// Whether this index or constraint can reject a write. Only non-unique indexes can't.
    pub(super) fn restricts(self) -> bool {
        !matches!(self, Self::Index(index) if index.kind > IndexKind::Unique)
    }

    /// Whether this index or constraint is known to accept every row that has `NULL` in one of its
    /// columns.
    pub(super) fn accepts_null(self) -> bool {
        match self {
            Self::Index(index) => {
                !index.nulls_not_distinct && index.columns().count() == index.parts.len()
            }
            Self::Foreign(key) => !key.match_full,
            Self::Check(check) => {
                let words = ["null", "coalesce", "ifnull", "and", "case"];
                !words.iter().any(|word| mentions(&check.expression, word))
            }
            Self::Exclusion(_) => false,
        }
    }

    pub(super) fn uses(self, column: &str) -> bool {
        match self {
            Self::Index(index) => {
                let mut parts = index.parts.iter().map(|part| &part.key);
                parts.any(|key| match key {
                    IndexKey::Column(name) => name == column,
                    IndexKey::Expression(sql) => mentions(sql, column),
                }) || index.condition.iter().any(|sql| mentions(sql, column))
                    || index.include.iter().any(|name| name == column)
            }
            Self::Foreign(key) => key.columns.iter().any(|name| name == column),
            Self::Check(check) => mentions(&check.expression, column),
            Self::Exclusion(exclusion) => mentions(&exclusion.definition, column),
        }
    }

    /// Returns the name of the index or constraint, as given by the database or the struct.
    pub(super) fn name(self) -> Option<&'a str> {
        match self {
            Self::Index(Index { name, .. })
            | Self::Foreign(ForeignKey { name, .. })
            | Self::Exclusion(Exclusion { name, .. }) => Some(name),
            Self::Check(check) => check.name.as_deref(),
        }
    }

    /// Whether the definition contains SQL expressions. The server reformats those, so the stored
    /// text may differ from the declared one.
    pub(super) fn has_expressions(self) -> bool {
        match self {
            Self::Index(index) => index.columns().count() < index.parts.len(),
            Self::Foreign(_) => false,
            Self::Check(_) | Self::Exclusion(_) => true,
        }
    }

    pub(super) fn add_to(self, table: &mut Table) {
        match self {
            Self::Index(index) if index.kind == IndexKind::Primary => {
                table.primary_key = Some(index.clone());
            }
            Self::Index(index) => table.indexes.push(index.clone()),
            Self::Foreign(key) => table.foreign_keys.push(key.clone()),
            Self::Check(check) => table.checks.push(check.clone()),
            Self::Exclusion(exclusion) => table.exclusions.push(exclusion.clone()),
        }
    }

    /// Removes this index or constraint from `table`, which is a copy of the table that it came
    /// from.
    pub(super) fn remove_from(self, table: &mut Table) {
        match self {
            Self::Index(index) => table.indexes.retain(|other| other != index),
            Self::Foreign(key) => table.foreign_keys.retain(|other| other != key),
            Self::Check(check) => table.checks.retain(|other| other != check),
            Self::Exclusion(exclusion) => table.exclusions.retain(|other| other != exclusion),
        }
    }
}

/// Whether the text of an existing index or constraint may describe the same one as a recorded
/// text. The `WHERE` conditions of partial indexes aren't compared, because the server reformats
/// them.
pub(super) fn may_be(existing: &str, recorded: &str) -> bool {
    match [existing, recorded].map(|text| text.split_once(") where ")) {
        [Some((one, _)), Some((other, _))] => one == other,
        _ => existing == recorded,
    }
}

/// Removes a column from a table definition, together with the indexes and constraints that use it.
pub(super) fn remove_column(table: &mut Table, column: &str) {
    table.columns.retain(|other| other.name != column);
    let before = table.clone();
    Rule::all(&before).filter(|rule| rule.uses(column)).for_each(|rule| rule.remove_from(table));
}

/// Whether SQL contains `name` as an identifier, quoted or not. String literals are skipped.
pub(super) fn mentions(sql: &str, name: &str) -> bool {
    // The text of a rule has such a name without quotes.
    if name.contains(|letter: char| !letter.is_alphanumeric() && letter != '_') {
        return sql.contains(name);
    }
    lexer::code(sql, Syntax::COMMON)
        .filter_map(|token| token.name())
        .any(|word| same_name(&word, name))
}

/// Whether a `fill` expression is a constant, such as a literal or a cast of one: it has no
/// subquery, no call without arguments and no column of `table`.
pub(super) fn is_constant(sql: &str, table: &Table) -> bool {
    !mentions(sql, "select")
        && !sql.contains("()")
        && !table.columns.iter().any(|column| mentions(sql, &column.name))
}

/// Removes other tables' columns, such as `t.id`, from SQL that has a subquery. A column belongs to
/// another table if its qualifier isn't one of the names in `own`.
pub(super) fn without_other_tables(sql: &str, own: [&str; 2]) -> String {
    let is_part = |letter: char| letter.is_alphanumeric() || "_.\"`".contains(letter);
    let pieces = sql.split_inclusive(|letter| !is_part(letter)).map(|piece| {
        let qualifier = piece.rsplit('.').nth(1).map(|name| name.trim_matches(['"', '`']));
        let is_other = qualifier.is_some_and(|name| {
            !name.is_empty() && !own.iter().any(|table| same_name(table, name))
        });
        if is_other { piece.trim_start_matches(is_part) } else { piece }
    });
    if mentions(sql, "select") { pieces.collect() } else { sql.to_owned() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_is_found_outside_literals() {
        for sql in ["length(Body)", "t.\"body\" || 'it''s'", "`body`+1"] {
            assert!(mentions(sql, "body"), "{sql}");
        }
        for sql in ["'body'", "somebody", "body_text", "'a''body'"] {
            assert!(!mentions(sql, "body"), "{sql}");
        }
        assert!(mentions("\"full name\" || ''", "full name"));
    }
}
