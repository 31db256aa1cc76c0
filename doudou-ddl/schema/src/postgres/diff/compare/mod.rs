//! Pairs the wanted tables with the existing ones, and lets the server read their SQL.
//!
//! Afterwards the existing tables have the names that the plan gives them, and equal definitions
//! compare equal. Nothing here writes to the database.

mod family;
mod meanings;
mod renames;
mod types;

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use crate::declared;
use crate::matching::{self, Case, Rename};
use crate::plan::{Conflict, Kept, Options, Refusal};
use crate::postgres::inspect::{Catalog, Scope, queries};
use crate::postgres::model::lower::{Custom, lower};
use crate::postgres::model::{Name, Table};
use crate::postgres::names;
use crate::postgres::session::{Fault, Session};

pub(crate) use family::inherited_name;

/// A wanted table and its existing one.
#[derive(Debug)]
pub(crate) struct Pair {
    pub(crate) new: Table,
    pub(crate) old: Option<Table>,
    /// The position of its declaration. `None` for a partition that no struct declares.
    pub(crate) declared: Option<usize>,
    /// The renames of its columns, in execution order.
    pub(crate) renames: Vec<Rename>,
}

#[derive(Debug)]
pub(crate) struct Compared {
    /// The connection's namespace.
    pub(crate) home: String,
    /// The server's major version.
    pub(crate) version: u32,
    /// The wanted tables, each after its parents.
    pub(crate) pairs: Vec<Pair>,
    /// The tables to prune.
    pub(crate) dropped: Vec<Table>,
    /// The catalogue, with only the tables that are neither wanted nor pruned.
    pub(crate) catalog: Catalog,
    pub(crate) enums: BTreeMap<Name, Vec<String>>,
    /// The names of each declared table's keys, in the order of [`names::Key::all`].
    pub(crate) key_names: HashMap<Name, Vec<String>>,
    pub(super) matched: matching::Tables,
    pub(crate) kept: Vec<Kept>,
    pub(crate) conflicts: Vec<Conflict>,
    pub(super) refusals: Vec<Refusal>,
}

/// Returns the tables that a plan for `declared` looks at.
pub(crate) fn scope<'a>(
    declared: &'a [declared::Table],
    prefix: &'a str,
    home: &'a str,
) -> Scope<'a> {
    let namespaces = declared.iter().filter_map(|table| table.namespace.as_deref());
    let tables = declared.iter().flat_map(|table| table.renamed_from.iter().chain([&table.name]));
    Scope {
        kind: queries::IS_TABLE,
        namespaces: Some(namespaces.map(names::clip).chain([home]).collect()),
        prefix,
        names: tables
            .map(|name| names::clip(name))
            .filter(|name| !name.starts_with(prefix))
            .collect(),
    }
}

pub(crate) async fn compare(
    session: &mut Session,
    mut catalog: Catalog,
    declared: &[declared::Table],
    options: &Options,
    home: String,
) -> Result<Compared, Fault> {
    let mut kept = Vec::new();
    let mut conflicts = Vec::new();
    let matched = pair_tables(declared, &catalog.tables, &home);
    let is_managed = managed(declared, &catalog.tables, &matched, options, &home);
    let dropped = matched.prune(is_managed, options, &mut kept, &mut conflicts);

    let mut existing: Vec<_> = std::mem::take(&mut catalog.tables).into_iter().map(Some).collect();
    let olds: Vec<_> = matched.sources.iter().map(|at| existing[(*at)?].take()).collect();
    let dropped: Vec<_> = dropped.into_iter().filter_map(|at| existing[at].take()).collect();
    catalog.tables = existing.into_iter().flatten().collect();
    conflicts.extend(kept_children(&catalog.tables, &dropped, options, &home));

    let own: HashSet<_> = olds.iter().flatten().chain(&dropped).map(|table| table.oid).collect();
    let others = catalog.relations.iter().filter(|(_, owner)| !own.contains(owner));
    let others = others.map(|(name, _)| (&*name.namespace, &*name.name));
    let key_names = names::of_keys_beside(declared, Some(&home), others);
    let custom = Custom::read(session, declared).await?;
    let mut wanted = lower(declared, &key_names, &home, session.version, &custom);
    catalog.cluster.adapt(declared, &olds, &mut wanted.tables);
    let key_names = wanted.tables.iter().map(|table| table.name.clone()).zip(key_names).collect();
    kept.extend(wanted.kept);
    conflicts.extend(wanted.conflicts);
    let created =
        wanted.tables.iter().zip(&olds).filter_map(|(new, old)| old.is_none().then_some(&new.name));
    conflicts.extend(
        created
            .filter(|name| catalog.views.contains(name))
            .map(|name| Conflict::view(name.label(&home))),
    );

    let pairs = wanted.tables.into_iter().zip(olds).enumerate();
    let pairs =
        pairs.map(|(at, (new, old))| Pair { new, old, declared: Some(at), renames: vec![] });
    let mut compared = Compared {
        home,
        version: session.version,
        pairs: pairs.collect(),
        dropped,
        catalog,
        enums: wanted.enums,
        key_names,
        matched,
        kept,
        conflicts,
        refusals: Vec::new(),
    };
    compared.resolve_types(session).await?;
    compared.rename_tables();
    compared.add_undeclared_partitions();
    compared.sort_by_depth();
    compared.rename_columns();
    compared.inherit(declared, options.prune);
    compared.resolve_meanings(session).await?;
    compared.merge_inherited_keys();
    Ok(compared)
}

/// Refuses to drop a table that would take a kept partition or child table with it.
fn kept_children(
    kept: &[Table],
    dropped: &[Table],
    options: &Options,
    home: &str,
) -> Vec<Conflict> {
    let scope = matching::Scope::new(options, [], []);
    let dropped: HashSet<_> = dropped.iter().map(|table| &table.name).collect();
    let parents: HashMap<_, _> = kept.iter().map(|table| (&table.name, &table.parents)).collect();
    let mut conflicts = Vec::new();
    for table in kept {
        let mut ancestors =
            std::iter::successors(table.parents.first(), |name| parents.get(name)?.first());
        let Some(ancestor) = ancestors.find(|name| dropped.contains(name)) else { continue };
        let child = table.name.label(home);
        let message = match scope.fate(&child) {
            matching::Fate::Ignored => {
                format!("`{child}` belongs to it and is in `ignore-tables`; detach that first")
            }
            _ => format!(
                "`{child}` belongs to it and would be dropped too; detach that first, or drop it \
                 with `--drop-table` or `--prune`"
            ),
        };
        conflicts.push(Conflict { table: ancestor.label(home), message });
    }
    conflicts
}

fn pair_tables(declared: &[declared::Table], existing: &[Table], home: &str) -> matching::Tables {
    let labels = declared.iter().map(|table| {
        let name = Name::of(&table.full_name(), home);
        (name.label(home), table.renamed_from.as_ref().map(|old| name.beside(old).label(home)))
    });
    let labels: Vec<_> = labels.collect();
    let names: Vec<_> =
        labels.iter().map(|label| matching::Name::new(&label.0, label.1.as_ref())).collect();
    let existing: Vec<_> = existing.iter().map(|table| table.name.label(home)).collect();
    let existing: Vec<_> = existing.iter().map(String::as_str).collect();
    matching::Tables::pair(&names, &existing, Case::Sensitive)
}

/// Returns whether the existing table at a position is expected to have a struct.
///
/// Programs create partitions and child tables at run time. They count only if the structs declare
/// one of their siblings, or if their parent is pruned.
fn managed<'a>(
    declared: &'a [declared::Table],
    existing: &'a [Table],
    matched: &matching::Tables,
    options: &'a Options,
    home: &'a str,
) -> impl Fn(usize) -> bool + use<'a> {
    let namespaces: BTreeSet<_> = scope(declared, "", home).namespaces.unwrap_or_default();
    let paired: HashSet<_> =
        matched.sources.iter().flatten().map(|at| &existing[*at].name).collect();
    let parents = declared.iter().flat_map(|table| {
        table.partition_of.iter().map(|partition_of| &partition_of.0).chain(&table.inherits)
    });
    let parents: HashSet<_> = parents.map(|name| Name::of(name, home)).collect();
    let by_name: HashMap<_, _> = existing.iter().map(|table| (&table.name, table)).collect();
    move |at| {
        let mut table = &existing[at];
        while let Some(parent) = table.parents.first() {
            match by_name.get(parent) {
                Some(_) if paired.contains(parent) => return parents.contains(parent),
                Some(parent) => table = parent,
                None => return false,
            }
        }
        namespaces.contains(&*table.name.namespace) && table.name.name.starts_with(&options.prefix)
    }
}

impl Compared {
    /// Returns the position of each wanted table.
    pub(crate) fn positions(&self) -> HashMap<Name, usize> {
        self.pairs.iter().map(|pair| pair.new.name.clone()).zip(0..).collect()
    }

    fn existing_mut(&mut self) -> impl Iterator<Item = &mut Table> {
        let paired = self.pairs.iter_mut().filter_map(|pair| pair.old.as_mut());
        paired.chain(&mut self.dropped).chain(&mut self.catalog.tables)
    }
}
