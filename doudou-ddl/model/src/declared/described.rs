//! Existing tables as declarations, from which structs are written.

use super::{DefaultValue, Index, IndexKey, IndexPart, Table};
use crate::Program;

/// The tables of a database as declarations.
///
/// If an existing struct declares a property in an equivalent way, the description keeps that
/// spelling. So a struct differs from its description only where it needs an edit. All other
/// properties are described with the fewest attributes.
#[derive(Debug, Clone, Default)]
pub struct Described {
    /// The tables.
    pub tables: Vec<Table>,
    /// The tables that no struct can declare, each with the reason.
    pub omitted: Vec<Kept>,
    /// The names of the tables whose structs fit their rows, but would create other tables.
    pub approximate: Vec<String>,
}

/// A difference that is reported but left unchanged.
#[derive(Debug, Clone, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize))]
pub struct Kept {
    /// The table.
    pub table: String,
    /// The part that is left unchanged, and the reason.
    pub reason: String,
}

impl Kept {
    /// Describes a table of an installation under another prefix.
    #[doc(hidden)]
    #[must_use]
    pub fn foreign(table: String, prefix: &str) -> Self {
        let reason = format!(
            "the structs seem to be installed as `{prefix}` too; add \"{prefix}*\" to \
             `ignore-tables`, or drop the table with `--drop-table`"
        );
        Self { table, reason }
    }

    #[doc(hidden)]
    pub fn undeclared(kind: &str, name: &str) -> String {
        format!("no struct declares the {kind} `{name}`; `{Program} sync` would drop it")
    }
}

impl Table {
    /// Returns the SQL of defaults, generated columns, indexes, checks and exclusions.
    pub fn expressions_mut(&mut self) -> impl Iterator<Item = &mut String> {
        let of_columns = self.columns.iter_mut().filter_map(|column| match &mut column.default {
            Some(DefaultValue::Sql(sql)) => Some(sql),
            _ => column.generated.as_mut().map(|generated| &mut generated.expression),
        });
        let of_indexes = self.indexes.iter_mut().flat_map(|index| {
            let parts = index.parts.iter_mut().filter_map(|part| match &mut part.key {
                IndexKey::Expression(sql) => Some(sql),
                IndexKey::Column(_) => None,
            });
            parts.chain(&mut index.condition)
        });
        (of_columns.chain(of_indexes))
            .chain(self.checks.iter_mut().map(|check| &mut check.expression))
            .chain(self.exclusions.iter_mut().map(|exclusion| &mut exclusion.definition))
    }

    /// Returns the position from which on the indexes keep their order when they are declared on
    /// fields. The indexes of the struct come first, then those of the fields in order.
    #[must_use]
    pub fn first_index_on_field(&self) -> usize {
        // Go backwards for as long as the indexes are in the order of their fields.
        let mut first = self.indexes.len();
        let mut later_field = usize::MAX;
        for index in self.indexes.iter().rev() {
            let Some(field) = self.field_that_can_declare(index) else { break };
            if field > later_field {
                break;
            }
            later_field = field;
            first -= 1;
        }
        first
    }

    /// Returns the position of the field on which one of the table's indexes can be declared.
    fn field_that_can_declare(&self, index: &Index) -> Option<usize> {
        let [IndexPart { key: IndexKey::Column(name), .. }] = &*index.parts else { return None };

        // The attributes of one field would merge unless both have names. An unnamed index is like
        // itself, which doesn't count.
        let alike = self.indexes.iter().filter(|other| other.is_like(index)).count();
        let itself = usize::from(!index.is_named);
        if alike > itself {
            return None;
        }
        self.columns.iter().position(|column| column.name == *name)
    }
}

impl Index {
    /// Whether the attributes of two indexes can't be told apart by their names and columns.
    #[must_use]
    pub fn is_like(&self, other: &Self) -> bool {
        !(self.is_named && other.is_named)
            && self.kind == other.kind
            && self.columns().eq(other.columns())
    }
}
