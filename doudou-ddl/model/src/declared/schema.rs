//! All that a domain declares.

use std::collections::{BTreeMap, BTreeSet};

use super::{Table, Type};

/// The tables that the structs of a domain declare, with the settings of their package that limit
/// a sync.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Schema {
    /// The tables that a sync creates and changes.
    pub tables: Vec<Table>,
    /// The structs with `#[dd(view)]`. A sync leaves their tables alone.
    pub views: Vec<Table>,
    /// The patterns of `ignore-tables`: tables without a struct that are neither reported nor dropped.
    pub ignored_tables: Vec<String>,
    /// The patterns of `external-tables`: tables that are compared, but never changed.
    pub external_tables: Vec<String>,
    /// Whether the structs have errors, so that tables or columns may be missing. A sync then fails.
    pub has_errors: bool,
    /// Whether a field can read its column's zero, by full table name and column name. Only fields
    /// whose Rust type decides that have an entry.
    #[doc(hidden)]
    pub reads_zero: BTreeMap<(String, String), bool>,
}

impl Schema {
    /// Returns the table with exactly this name, which includes the prefix.
    #[must_use]
    pub fn table(&self, name: &str) -> Option<&Table> {
        self.tables.iter().find(|table| table.name == name)
    }

    /// Returns the table's and the column's name for each field that is an enum with a `repr`.
    #[doc(hidden)]
    #[must_use]
    pub fn numbered_enums(&self) -> BTreeSet<(String, String)> {
        let mut found = BTreeSet::new();
        for table in &self.tables {
            for column in &table.columns {
                if !matches!(column.ty, Type::Int { .. }) {
                    continue;
                }
                // Among the integer columns, only those of enums have an entry in `reads_zero`.
                let key = (table.full_name().to_string(), column.name.clone());
                if self.reads_zero.contains_key(&key) {
                    found.insert(key);
                }
            }
        }
        found
    }
}
