//! Counts the rows that would violate a key or a check.
//!
//! A constraint on a value that only the rebuild computes isn't counted. SQLite then rejects the
//! statement, and the run is rolled back.

use std::collections::HashMap;

use super::changes::guard;
use super::undeclared::{Comparison, title};
use crate::mysql::model::{ColumnType, ForeignKey, Index, IndexKey, Table};
use crate::plan::options::Revision;
use crate::plan::{AtStake, Change, Object};
use crate::sqlite::inspect::Catalog;
use crate::sqlite::inspect::definition::{Definition, Kind, Rule};
use crate::sqlite::tokens::identifier;

/// The tables that foreign keys may refer to.
pub(super) struct Parents<'a> {
    pub(crate) catalog: &'a Catalog,
    /// The declared tables, by lower-case name.
    pub(crate) declared: HashMap<String, &'a Table>,
}

/// The rows of a table as they will be after its change.
pub(super) struct Outlook<'a> {
    comparison: &'a Comparison<'a>,
    /// An expression over the old row for each column, by its quoted lower-case name.
    values: HashMap<String, String>,
}

impl<'a> Outlook<'a> {
    /// `result` is the new table with its kept rules. `copied` has the quoted name and the value of
    /// the columns that are filled from the old row.
    pub(crate) fn new(
        comparison: &'a Comparison<'a>,
        result: &Definition<'_>,
        copied: &[(String, String)],
    ) -> Self {
        let copied: HashMap<_, _> =
            copied.iter().map(|(name, value)| (name.to_ascii_lowercase(), value)).collect();
        let values = result.columns.iter().filter_map(|column| {
            let name = identifier(&column.key);
            let collation = result.rule(&column.key, Kind::Collation);
            let collation = collation.map_or("COLLATE BINARY", |rule| &rule.sql);
            let value = match copied.get(&name) {
                Some(value) => value,
                None => constant_default(comparison, result, &column.key)?,
            };
            let value = format!("CAST({value} AS {}) {collation}", column.type_name);
            Some((name, value))
        });
        Self { comparison, values: values.collect() }
    }

    /// Returns a subquery with these columns, unless the value of one is unknown.
    fn rows<'n>(&self, columns: impl IntoIterator<Item = &'n str>) -> Option<String> {
        // The constant keeps the list valid without columns.
        self.select(vec!["1".to_owned()], columns)
    }

    /// Returns a subquery with the values of `list`, and then these columns.
    fn select<'n>(
        &self,
        mut list: Vec<String>,
        columns: impl IntoIterator<Item = &'n str>,
    ) -> Option<String> {
        for name in columns.into_iter().map(|name| identifier(&name.to_ascii_lowercase())) {
            list.push(format!("{} AS {name}", self.values.get(&name)?));
        }
        Some(format!(
            "(SELECT {} FROM {})",
            list.join(", "),
            identifier(&self.comparison.table.name)
        ))
    }

    /// Like [`rows`](Self::rows), and with the primary key, so that a person can tell the rows apart.
    fn rows_with_key<'n>(&'n self, columns: impl IntoIterator<Item = &'n str>) -> Option<String> {
        let key = self.comparison.table.primary_key.iter().flat_map(Index::columns);
        let mut names: Vec<_> = key.filter(|name| self.rows([*name]).is_some()).collect();
        for name in columns {
            if !names.iter().any(|other| other.eq_ignore_ascii_case(name)) {
                names.push(name);
            }
        }
        if names.is_empty() { self.rows(names) } else { self.select(Vec::new(), names) }
    }

    /// Whether one of these columns gets a new definition.
    pub(super) fn converts<'n>(&self, mut columns: impl Iterator<Item = &'n str>) -> bool {
        let converted = self.comparison.converted;
        columns.any(|name| converted.iter().any(|column| column.old.key.eq_ignore_ascii_case(name)))
    }

    /// Counts the rows that a unique index would reject.
    pub(super) fn duplicates(&self, index: &Index) -> Option<AtStake> {
        let parts = index.parts.iter().map(|part| match (&part.key, part.prefix) {
            (IndexKey::Column(name), None) => Some(identifier(name)),
            (IndexKey::Column(name), Some(n)) => {
                Some(super::write::prefix(self.comparison.table, name, n))
            }
            (IndexKey::Expression(_), _) => None,
        });
        let parts: Vec<String> = parts.collect::<Option<_>>()?;
        let keys = parts.join(", ");
        let groups = format!(
            "FROM {} WHERE {} NOT NULL GROUP BY {keys}",
            self.rows(index.columns())?,
            parts.join(" NOT NULL AND "),
        );
        let query = format!("SELECT coalesce(sum(n - 1), 0) FROM (SELECT count(*) AS n {groups})");
        let finder = format!("SELECT {keys}, count(*) {groups} HAVING count(*) > 1");
        Some(AtStake::new(query, "duplicate rows").found_by(finder))
    }

    /// Returns guards for the declared primary key, checks and foreign keys that rows may violate.
    pub(crate) fn guards(&self, parents: &Parents<'_>) -> Vec<Change> {
        let Comparison { table, new, .. } = self.comparison;
        let mut guards = Vec::new();
        if let Some(key) = &table.primary_key {
            guards.extend(self.primary_key_guard(key));
        }
        for rule in &new.rules {
            if rule.kind == Kind::Check && rule.inline.is_none() {
                guards.extend(self.check_guard(rule));
            }
        }
        for key in &table.foreign_keys {
            guards.extend(self.foreign_key_guard(key, parents));
        }
        guards
    }

    /// Returns a guard for a primary key that is new, or has a converted column.
    fn primary_key_guard(&self, key: &Index) -> Option<Change> {
        let columns: Vec<_> = key.columns().map(str::to_ascii_lowercase).collect();
        let mut old_rules = self.comparison.old.rules.iter();
        let exists = old_rules.any(|rule| rule.kind == Kind::PrimaryKey && rule.columns == columns);
        if exists && !self.converts(key.columns()) {
            return None;
        }

        // The key ignores prefixes.
        let whole = Index::new("", key.kind, key.columns());
        let at_stake = self.duplicates(&whole)?;
        Some(guard(Object::PrimaryKey, &format!("({})", columns.join(", ")), Some(at_stake)))
    }

    /// Returns a guard for a check that is new, or reads a converted column.
    fn check_guard(&self, check: &Rule<'_>) -> Option<Change> {
        let columns = || check.columns.iter().map(String::as_str);
        let exists = self.comparison.old.rules.iter().any(|rule| rule.body == check.body);
        if exists && !self.converts(columns()) {
            return None;
        }

        let rows = self.rows(columns())?;
        let condition = &check.sql["CHECK".len()..];
        let query = format!("SELECT count(*) FROM {rows} WHERE NOT {condition}");
        let finder =
            format!("SELECT * FROM {} WHERE NOT {condition}", self.rows_with_key(columns())?);
        let at_stake = AtStake::new(query, "rows that violate it").found_by(finder);
        let (kind, name) = title(check);
        Some(guard(Object::Attached(&format!("{kind} {name}")), "", Some(at_stake)))
    }

    /// Returns a guard for a new foreign key. The orphans of an existing key don't stop a run.
    fn foreign_key_guard(&self, key: &ForeignKey, parents: &Parents<'_>) -> Option<Change> {
        let columns: Vec<_> = key.columns.iter().map(|name| name.to_ascii_lowercase()).collect();
        let parent = Some(key.table.to_ascii_lowercase());
        let mut old_rules = self.comparison.old.rules.iter();
        if old_rules.any(|rule| rule.columns == columns && rule.parent() == parent) {
            return None;
        }

        let at_stake = self.orphans(key, parents)?;
        let reason = format!("to `{}`", key.table);
        Some(guard(Object::ForeignKey(&*key.name), &reason, Some(at_stake)))
    }

    /// Counts the rows without a parent, unless the referenced columns change too.
    fn orphans(&self, key: &ForeignKey, parents: &Parents<'_>) -> Option<AtStake> {
        let name = key.table.to_ascii_lowercase();
        let children: Vec<_> =
            key.columns.iter().map(|column| format!("child.{}", identifier(column))).collect();
        let mut conditions: Vec<_> =
            children.iter().map(|child| format!("{child} NOT NULL")).collect();

        // If the parent doesn't exist yet, each row with a complete key is an orphan.
        if let Some(parent) = parents.catalog.get(&name) {
            let stored = Definition::of(parent);
            let declared = parents.declared.get(&name);
            let mut joins = Vec::new();
            for (column, child) in key.references.iter().zip(&children) {
                let recorded = stored.column(column)?.recorded.as_ref();
                if declared.is_some_and(|table| may_change(table, column, recorded)) {
                    return None;
                }
                let collation = stored.rule(&column.to_ascii_lowercase(), Kind::Collation);
                let collation = collation.map_or("COLLATE BINARY", |rule| &rule.sql);
                // The `+` removes the child's affinity, so that the parent's decides.
                joins.push(format!("parent.{} {collation} = +{child}", identifier(column)));
            }
            let parent = identifier(&parent.name);
            let joins = joins.join(" AND ");
            conditions.push(format!("NOT EXISTS (SELECT 1 FROM {parent} parent WHERE {joins})"));
        }

        let columns = || key.columns.iter().map(String::as_str);
        let condition = conditions.join(" AND ");
        let query =
            format!("SELECT count(*) FROM {} child WHERE {condition}", self.rows(columns())?);
        let finder =
            format!("SELECT * FROM {} child WHERE {condition}", self.rows_with_key(columns())?);
        let cause = format!("rows that refer to no row of `{}`", key.table);
        Some(AtStake::new(query, cause).found_by(finder))
    }
}

/// Returns the value that the stored rows get in a new column, if that is a constant.
fn constant_default<'a>(
    comparison: &Comparison<'_>,
    result: &'a Definition<'_>,
    column: &str,
) -> Option<&'a str> {
    if comparison.options.saved_revision.is_some_and(Revision::postpones_constraints) {
        return None;
    }
    let default = result.rule(column, Kind::Default).filter(|rule| !rule.body.contains(&"("))?;
    default.sql.get("DEFAULT".len()..)
}

/// Whether the sync may change how the values in a column of a declared table compare. `recorded`
/// is the column's present type.
fn may_change(table: &Table, column: &str, recorded: Option<&ColumnType>) -> bool {
    let Some(declared) = table.column(column) else { return true };
    recorded != Some(&declared.ty)
        || declared.collation.is_some()
        || table.options.collation.is_some()
}
