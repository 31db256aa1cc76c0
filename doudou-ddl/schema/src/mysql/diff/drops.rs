//! Orders the removal of tables that reference each other.

use std::collections::{BTreeSet, HashMap};

use super::statements::{drop_keys_to, drop_table};
use crate::mysql::model::Table;
use crate::plan::Statement;

/// The tables to drop.
pub(super) struct Dropped<'a> {
    tables: Vec<&'a Table>,
    positions: HashMap<&'a str, usize>,
    /// For each referenced name, the positions of the other tables that reference it.
    children: HashMap<&'a str, BTreeSet<usize>>,
}

impl<'a> Dropped<'a> {
    pub(super) fn new(tables: Vec<&'a Table>) -> Self {
        let mut positions = HashMap::new();
        let mut children = HashMap::<_, BTreeSet<_>>::new();
        for (at, table) in tables.iter().enumerate() {
            positions.insert(&*table.name, at);
            for key in table.foreign_keys.iter().filter(|key| key.table != table.name) {
                children.entry(&*key.table).or_default().insert(at);
            }
        }
        Self { tables, positions, children }
    }

    pub(super) fn contains(&self, name: &str) -> bool {
        self.positions.contains_key(name)
    }

    /// Drops the foreign keys of these tables that reference `parent`.
    pub(super) fn drop_keys_to(&self, parent: &str) -> impl Iterator<Item = Statement> {
        let children = self.children.get(parent).into_iter().flatten();
        children.filter_map(move |at| drop_keys_to(self.tables[*at], parent))
    }

    /// Drops the tables, referencing tables first.
    pub(super) fn into_statements(mut self) -> Vec<Statement> {
        let mut statements = Vec::new();
        let mut left: BTreeSet<usize> = (0..self.tables.len()).collect();
        // A table is ready once no other remaining table references it.
        let mut ready = left.clone();
        ready.retain(|at| !self.children.contains_key(&*self.tables[*at].name));

        while let Some(at) = ready.pop_first().or_else(|| left.first().copied()) {
            let table = self.tables[at];
            // Keys remain only if no table was ready. Dropping them breaks the cycle.
            statements.extend(self.drop_keys_to(&table.name));
            statements.push(drop_table(table));

            // Its keys are gone with it, which may make its parents ready.
            left.remove(&at);
            self.children.remove(&*table.name);
            for key in &table.foreign_keys {
                if let Some(children) = self.children.get_mut(&*key.table)
                    && children.remove(&at)
                    && children.is_empty()
                {
                    ready.extend(self.positions.get(&*key.table));
                }
            }
        }
        statements
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::mysql::sql::read_table;

    /// Covers every graph of references among three tables, and a reference to a fourth.
    #[test]
    fn each_table_is_dropped_once_and_only_without_references_to_it() {
        for graph in 0..1 << 12 {
            let edges: BTreeSet<(usize, usize)> =
                (0..12).filter(|bit| graph >> bit & 1 == 1).map(|bit| (bit / 4, bit % 4)).collect();
            let tables = [0, 1, 2].map(|child| {
                let keys = edges.range((child, 0)..(child + 1, 0)).map(|(_, parent)| {
                    format!(
                        ", CONSTRAINT `k{parent}` FOREIGN KEY (`a`) REFERENCES `{parent}` (`a`)"
                    )
                });
                let keys: String = keys.collect();
                read_table(&format!("CREATE TABLE `{child}` (`a` int{keys})")).unwrap()
            });
            let mut edges = edges;
            let mut left = BTreeSet::from([0, 1, 2]);
            for statement in Dropped::new(tables.iter().collect()).into_statements() {
                let table: usize = statement.table.parse().unwrap();
                let is_referenced =
                    |parent: usize| edges.iter().any(|&(a, b)| b == parent && a != parent);
                if statement.sql.starts_with("DROP TABLE") {
                    assert!(left.remove(&table) && !is_referenced(table), "{graph:b}");
                    edges.retain(|(child, _)| *child != table);
                } else {
                    let (_, parent) = statement.sql.trim_end_matches('`').rsplit_once('k').unwrap();
                    assert!(edges.remove(&(table, parent.parse().unwrap())), "{graph:b}");
                }
            }
            assert!(left.is_empty(), "{graph:b}");
        }
    }
}
