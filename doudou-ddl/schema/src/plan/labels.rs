//! Maps between declared tables and their labels, the names that a plan gives them.
//!
//! A label is `users` in the connection's own namespace, whether or not the struct states it, and
//! `auth.users` elsewhere. So it is neither a table's `name` nor its `full_name`.

use std::collections::HashMap;

use super::Plan;
use crate::declared::{Table, TableName};

impl Plan {
    /// Returns the name that this plan gives a table.
    pub(crate) fn label(&self, table: &TableName) -> String {
        if table.namespace == self.home {
            return table.name.clone();
        }
        table.to_string()
    }

    /// Returns the name with the connection's own namespace, unless it states another.
    #[cfg(feature = "connect")]
    pub(crate) fn qualify(&self, table: TableName) -> TableName {
        TableName { namespace: table.namespace.or_else(|| self.home.clone()), ..table }
    }

    /// Indexes tables by their labels in this plan.
    pub(crate) fn by_label<'a>(&self, tables: &'a [Table]) -> TablesByLabel<'a> {
        let mut index = TablesByLabel::default();
        for table in tables {
            let label = self.label(&table.full_name());
            // A database with namespaces keeps the letter case. Any other may change it.
            if self.home.is_none() {
                index.lower_case.insert(label.to_lowercase(), table);
            }
            index.exact.insert(label, table);
        }
        index
    }
}

/// The result of [`Plan::by_label`].
#[derive(Default)]
pub(crate) struct TablesByLabel<'a> {
    exact: HashMap<String, &'a Table>,
    lower_case: HashMap<String, &'a Table>,
}

impl<'a> TablesByLabel<'a> {
    /// Returns the table that the plan means by `label`.
    pub(crate) fn get(&self, label: &str) -> Option<&'a Table> {
        self.exact.get(label).or_else(|| self.lower_case.get(&label.to_lowercase())).copied()
    }
}
