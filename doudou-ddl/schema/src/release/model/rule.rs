//! A common view of indexes and constraints (rules), for comparing them between versions.

use super::expression::mentions;
use super::rule_text::{RuleKind, RuleText};
use crate::declared::{Check, Exclusion, ForeignKey, Index, IndexKey, IndexKind, Table};

/// An index or a constraint.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Rule<'a> {
    Index(&'a Index),
    Foreign(&'a ForeignKey),
    Check(&'a Check),
    Exclusion(&'a Exclusion),
}

impl<'a> Rule<'a> {
    pub(crate) fn all(table: &'a Table) -> impl Iterator<Item = Self> {
        (table.keys().map(Self::Index))
            .chain(table.foreign_keys.iter().map(Self::Foreign))
            .chain(table.checks.iter().map(Self::Check))
            .chain(table.exclusions.iter().map(Self::Exclusion))
    }

    /// Returns the text that identifies this index or constraint.
    pub(crate) fn text(self) -> RuleText {
        self.text_with(&|column| column.to_owned(), &|table| table.to_owned())
    }

    /// Returns the [text](Self::text) with names replaced: `column` maps the table's own columns,
    /// and `table` maps the table that a foreign key references.
    pub(crate) fn text_with(
        self,
        column: &dyn Fn(&str) -> String,
        table: &dyn Fn(&str) -> String,
    ) -> RuleText {
        match self {
            Self::Index(index) => {
                let parts = index.parts.iter().map(|part| match &part.key {
                    IndexKey::Column(name) => column(name),
                    IndexKey::Expression(sql) => sql.clone(),
                });
                let parts = parts.collect::<Vec<_>>().join(", ");
                RuleText::new(RuleKind::Index(index.kind), &parts, index.condition.as_deref())
            }
            Self::Foreign(key) => {
                let columns: Vec<_> = key.columns.iter().map(|name| column(name)).collect();
                let parent = table(&key.parent.to_string());
                RuleText::new(RuleKind::Foreign, &columns.join(", "), Some(&parent))
            }
            Self::Check(check) => RuleText::new(RuleKind::Check, &check.expression, None),
            Self::Exclusion(rule) => RuleText::new(RuleKind::Exclusion, &rule.definition, None),
        }
    }

    /// Whether this index or constraint can reject a write. Only non-unique indexes can't.
    pub(crate) fn restricts(self) -> bool {
        !matches!(self, Self::Index(index) if index.kind > IndexKind::Unique)
    }

    /// Whether this index or constraint is known to accept every row that has `NULL` in one of its
    /// columns.
    pub(crate) fn accepts_null(self) -> bool {
        match self {
            Self::Index(index) => {
                !index.nulls_not_distinct && index.columns().count() == index.parts.len()
            }
            Self::Foreign(key) => !key.match_full,
            Self::Check(check) => {
                // A check accepts a row if its result is `NULL`. These words can turn a `NULL`
                // operand into `false`.
                let words = ["null", "coalesce", "ifnull", "and", "case"];
                !words.iter().any(|word| mentions(&check.expression, word))
            }
            Self::Exclusion(_) => false,
        }
    }

    pub(crate) fn uses(self, column: &str) -> bool {
        match self {
            Self::Index(index) => {
                let is_in_key = index.parts.iter().any(|part| match &part.key {
                    IndexKey::Column(name) => name == column,
                    IndexKey::Expression(sql) => mentions(sql, column),
                });
                is_in_key
                    || index.condition.as_ref().is_some_and(|sql| mentions(sql, column))
                    || index.include.iter().any(|name| name == column)
            }
            Self::Foreign(key) => key.columns.iter().any(|name| name == column),
            Self::Check(check) => mentions(&check.expression, column),
            Self::Exclusion(exclusion) => mentions(&exclusion.definition, column),
        }
    }

    /// Returns the name of the index or constraint, as given by the database or the struct.
    pub(crate) fn name(self) -> Option<&'a str> {
        match self {
            Self::Index(Index { name, .. })
            | Self::Foreign(ForeignKey { name, .. })
            | Self::Exclusion(Exclusion { name, .. }) => Some(name),
            Self::Check(check) => check.name.as_deref(),
        }
    }

    /// Whether the definition contains SQL expressions. The server reformats those, so the stored
    /// text may differ from the declared one.
    pub(crate) fn has_expressions(self) -> bool {
        match self {
            Self::Index(index) => index.columns().count() < index.parts.len(),
            Self::Foreign(_) => false,
            Self::Check(_) | Self::Exclusion(_) => true,
        }
    }

    pub(crate) fn add_to(self, table: &mut Table) {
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
    pub(crate) fn remove_from(self, table: &mut Table) {
        match self {
            Self::Index(index) => table.indexes.retain(|other| other != index),
            Self::Foreign(key) => table.foreign_keys.retain(|other| other != key),
            Self::Check(check) => table.checks.retain(|other| other != check),
            Self::Exclusion(exclusion) => table.exclusions.retain(|other| other != exclusion),
        }
    }
}

/// Removes a column from a table definition, together with the indexes and constraints that use it.
pub(crate) fn remove_column(table: &mut Table, column: &str) {
    table.columns.retain(|other| other.name != column);
    let before = table.clone();
    for rule in Rule::all(&before) {
        if rule.uses(column) {
            rule.remove_from(table);
        }
    }
}
