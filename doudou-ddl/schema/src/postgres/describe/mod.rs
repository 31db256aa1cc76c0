//! Describes the existing tables as declared ones, with the fewest attributes.

mod casts;
mod column;
mod keys;
mod renames;
pub(super) mod rows;

use std::collections::{BTreeMap, HashMap};

use super::diff::compare::{self, Compared};
use super::inspect::{Catalog, Scope, list, queries};
use super::model::{Name, Table, write};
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

/// Adds the parts of described tables that no struct can declare to `warnings`.
pub(super) async fn describe(
    session: &mut Session,
    declared: &[declared::Table],
    prefix: &str,
    kind: &str,
    home: String,
    warnings: &mut Vec<String>,
) -> Result<Described, Fault> {
    let scope = Scope { kind, namespaces: None, ..compare::scope(declared, prefix, &home) };
    let catalog = Catalog::read(session, &scope).await?;
    let mut compared =
        compare::compare(session, catalog, declared, &Options::default(), home).await?;
    compared.pairs.iter_mut().for_each(renames::rename_keys);
    let home = &*compared.home;

    let paired = compared.pairs.iter().filter_map(|pair| {
        Some((pair.old.as_ref()?, pair.declared.map(|at| (&declared[at], &pair.new))))
    });
    let all = paired.chain(compared.catalog.tables.iter().map(|table| (table, None)));
    let all: BTreeMap<&Name, _> =
        all.map(|(table, stated)| (&table.name, (table, stated))).collect();
    let mut tables = Vec::new();
    let mut kept = Vec::new();
    let mut labels = HashMap::new();
    for (name, (table, stated)) in &all {
        if stated.is_none() && !name.name.starts_with(prefix) {
            continue;
        }
        let parents: Vec<_> =
            table.parents.iter().filter_map(|parent| Some(all.get(parent)?.0)).collect();
        let problem = match stated {
            None if !table.is_owned && name.namespace != home => Some("another role owns it"),
            None if parents.len() < table.parents.len() => Some("its parent lacks the prefix"),
            None if table.columns.is_empty() => Some("it has no columns"),
            _ => None,
        };
        if let Some(problem) = problem {
            kept.push(Kept { table: name.label(home), reason: format!("left out: {problem}") });
            continue;
        }
        labels.insert(table.oid, name.label(home));
        let stated = *stated;
        tables.push(Describe { table, stated, parents, compared: &compared, home, prefix }.table());
    }
    // A view is never created, so nothing of it is left out.
    labels.retain(|_, _| kind == queries::IS_TABLE);
    let others = session.query(&queries::left_out(&list(labels.keys()), session.version)).await?;
    warnings.extend(others.chunk_by(|a, b| a.text("owner") == b.text("owner")).map(|rows| {
        let objects: Vec<_> = rows.iter().map(|row| row.text("what")).collect();
        let table = &labels[&rows[0].number("owner")];
        let objects = objects.join(", ");
        format!("`{table}`: `sync` keeps {objects}, but doesn't create them in another database")
    }));
    Ok(Described { tables, omitted: kept, approximate: Vec::new() })
}

impl Describe<'_> {
    fn table(&self) -> declared::Table {
        let Self { table, home, .. } = *self;
        let parents = || table.parents.iter().map(|parent| parent.declared(home));
        let mut described = declared::Table {
            name: table.name.name.clone(),
            namespace: table.name.declared(home).namespace,
            comment: table.comment.clone(),
            columns: self.columns(),
            partition_by: table.partition_key.as_ref().map(write::partition_key),
            partition_of: parents()
                .next()
                .zip(table.bound.as_ref().map(|bound| bound.text.clone())),
            inherits: parents().filter(|_| table.bound.is_none()).collect(),
            is_unlogged: table.is_unlogged,
            options: (!table.parameters.is_empty()).then(|| write::parameters(&table.parameters)),
            ..declared::Table::default()
        };
        if let Some((declared, wanted)) = self.stated {
            described = declared::Table {
                name: declared.name.clone(),
                namespace: declared.namespace.clone(),
                renamed_from: declared.renamed_from.clone(),
                earlier_names: declared.earlier_names.clone(),
                engine: declared.engine.clone(),
                charset: declared.charset.clone(),
                collation: declared.collation.clone(),
                row_format: declared.row_format.clone(),
                has_wide_columns: declared.has_wide_columns,
                distributes_tenants: declared.distributes_tenants,
                ..described
            };
            if wanted.partition_key == table.partition_key {
                described.partition_by.clone_from(&declared.partition_by);
            }
            if (&wanted.parents, &wanted.bound) == (&table.parents, &table.bound) {
                described.partition_of.clone_from(&declared.partition_of);
            }
            let [mut stated, mut existing] = [wanted, table].map(|table| table.parameters.clone());
            [&mut stated, &mut existing].into_iter().for_each(|parameters| parameters.sort());
            if stated == existing {
                described.options.clone_from(&declared.options);
            }
        }
        self.keys(&mut described);
        self.omit_casts(&mut described);
        described
    }
}
