//! Describes the existing tables as declared ones, with the fewest attributes.

mod casts;
mod column;
mod keys;
mod renames;
pub(super) mod rows;

use std::collections::{BTreeMap, HashMap};

use super::diff::compare::{self, Compared};
use super::inspect::{Catalog, Scope, list, queries};
use super::model::{Name, Oid, Parameters, Table, write};
use super::session::{Fault, Session};
use crate::declared::{self, Described};
use crate::plan::{Kept, Options};

/// The description of one table.
struct Describe<'a> {
    table: &'a Table,
    /// Its struct, and what that asks for.
    stated: Option<(&'a declared::Table, &'a Table)>,
    /// The table's parents, without those that weren't read.
    parents: Vec<&'a Table>,
    compared: &'a Compared,
    home: &'a str,
    prefix: &'a str,
}

/// An existing table, with its struct if it has one.
#[derive(Clone, Copy)]
struct Existing<'a> {
    table: &'a Table,
    /// Its struct, and what that asks for.
    stated: Option<(&'a declared::Table, &'a Table)>,
}

/// Describes the relations of `kind` that have the prefix or a struct in `declared`.
///
/// Adds the parts of described tables that no struct can declare to `warnings`.
pub(super) async fn describe(
    session: &mut Session,
    declared: &[declared::Table],
    prefix: &str,
    kind: &str,
    home: String,
    warnings: &mut Vec<String>,
) -> Result<Described, Fault> {
    // The comparison shows which parts of each struct are still right, and can keep their spelling.
    let scope = Scope { kind, namespaces: None, ..compare::scope(declared, prefix, &home) };
    let catalog = Catalog::read(session, &scope).await?;
    let mut compared =
        compare::compare(session, catalog, declared, &Options::default(), home).await?;
    compared.pairs.iter_mut().for_each(renames::rename_keys);
    let home = &*compared.home;

    let existing = existing_tables(&compared, declared);
    let mut tables = Vec::new();
    let mut omitted = Vec::new();
    let mut labels = HashMap::new();
    for &Existing { table, stated } in existing.values() {
        if stated.is_none() && !table.name.name.starts_with(prefix) {
            continue;
        }

        let label = table.name.label(home);
        let parents: Vec<&Table> =
            table.parents.iter().filter_map(|parent| Some(existing.get(parent)?.table)).collect();
        if stated.is_none()
            && let Some(problem) = reason_to_omit(table, &parents, home)
        {
            omitted.push(Kept { table: label, reason: format!("left out: {problem}") });
            continue;
        }

        // A view is never created, so nothing of it is left out.
        if kind == queries::IS_TABLE {
            labels.insert(table.oid, label);
        }
        tables.push(Describe { table, stated, parents, compared: &compared, home, prefix }.table());
    }

    warnings.extend(warnings_of_undeclarable(session, &labels).await?);
    Ok(Described { tables, omitted, approximate: Vec::new() })
}

/// Returns all tables that were read, by name.
fn existing_tables<'a>(
    compared: &'a Compared,
    declared: &'a [declared::Table],
) -> BTreeMap<&'a Name, Existing<'a>> {
    let mut existing = BTreeMap::new();
    for pair in &compared.pairs {
        if let Some(table) = &pair.old {
            let stated = pair.declared.map(|at| (&declared[at], &pair.new));
            existing.insert(&table.name, Existing { table, stated });
        }
    }
    for table in &compared.catalog.tables {
        existing.insert(&table.name, Existing { table, stated: None });
    }
    existing
}

/// Returns the reason why a table that has no struct gets none. `parents` are those that were read.
fn reason_to_omit(table: &Table, parents: &[&Table], home: &str) -> Option<&'static str> {
    if !table.is_owned && table.name.namespace != home {
        Some("another role owns it")
    } else if parents.len() < table.parents.len() {
        Some("its parent lacks the prefix")
    } else if table.columns.is_empty() {
        Some("it has no columns")
    } else {
        None
    }
}

/// Returns a warning for each table in `labels` that has objects which no struct can declare, such
/// as triggers.
async fn warnings_of_undeclarable(
    session: &mut Session,
    labels: &HashMap<Oid, String>,
) -> Result<Vec<String>, Fault> {
    let query = queries::left_out(&list(labels.keys()), session.version);
    let rows = session.query(&query).await?;

    let mut warnings = Vec::new();
    for of_table in rows.chunk_by(|a, b| a.text("owner") == b.text("owner")) {
        let oid: Oid = of_table[0].number("owner");
        let table = &labels[&oid];
        let objects = of_table.iter().map(|row| row.text("what")).collect::<Vec<_>>().join(", ");
        warnings.push(format!(
            "`{table}`: `sync` keeps {objects}, but doesn't create them in another database"
        ));
    }
    Ok(warnings)
}

fn sorted(parameters: &Parameters) -> Parameters {
    let mut sorted = parameters.clone();
    sorted.sort();
    sorted
}

impl Describe<'_> {
    fn table(&self) -> declared::Table {
        let Self { table, home, .. } = *self;
        let mut described = declared::Table {
            name: table.name.name.clone(),
            namespace: table.name.declared(home).namespace,
            comment: table.comment.clone(),
            columns: self.columns(),
            partition_by: table.partition_key.as_ref().map(write::partition_key),
            is_unlogged: table.is_unlogged,
            ..declared::Table::default()
        };
        if !table.parameters.is_empty() {
            described.options = Some(write::parameters(&table.parameters));
        }

        // A table with a bound is a partition. Any other inherits from its parents.
        let mut parents = table.parents.iter().map(|parent| parent.declared(home));
        match &table.bound {
            Some(bound) => {
                described.partition_of = parents.next().map(|parent| (parent, bound.text.clone()));
            }
            None => described.inherits = parents.collect(),
        }

        let mut described = self.with_stated_attributes(described);
        self.keys(&mut described);
        self.omit_casts(&mut described);
        described
    }

    /// Copies attributes from the table's struct, if it has one: those that the catalogue doesn't
    /// hold, and those that mean the same as the described ones.
    fn with_stated_attributes(&self, described: declared::Table) -> declared::Table {
        let table = self.table;
        let Some((declared, wanted)) = self.stated else { return described };
        let mut described = declared::Table {
            name: declared.name.clone(),
            namespace: declared.namespace.clone(),
            renamed_from: declared.renamed_from.clone(),
            earlier_names: declared.earlier_names.clone(),
            engine: declared.engine.clone(),
            charset: declared.charset.clone(),
            collation: declared.collation.clone(),
            row_format: declared.row_format.clone(),
            wide_columns: declared.wide_columns,
            distributes_tenants: declared.distributes_tenants,
            ..described
        };

        if wanted.partition_key == table.partition_key {
            described.partition_by.clone_from(&declared.partition_by);
        }
        if wanted.parents == table.parents && wanted.bound == table.bound {
            described.partition_of.clone_from(&declared.partition_of);
        }
        if sorted(&wanted.parameters) == sorted(&table.parameters) {
            described.options.clone_from(&declared.options);
        }
        described
    }
}
