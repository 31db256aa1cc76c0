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
use crate::matching::{self, Rename};
use crate::naming::Case;
use crate::naming::Naming;
use crate::plan::{Conflict, Kept, Options, Refusal};
use crate::postgres::inspect::{Catalog, Scope, queries};
use crate::postgres::model::lower::{Custom, lower};
use crate::postgres::model::{Name, Oid, Table};
use crate::postgres::names;
use crate::postgres::session::{Fault, Session};

pub(crate) use family::inherited_name;

/// A wanted table and its existing one.
#[derive(Debug)]
pub(crate) struct Pair {
    pub(crate) new: Table,
    /// `None` if the table must be created.
    pub(crate) old: Option<Table>,
    /// The position of its declaration. `None` for a partition that no struct declares.
    pub(crate) declared: Option<usize>,
    /// The renames of its columns, in execution order.
    pub(crate) renames: Vec<Rename>,
}

/// The wanted and the existing tables, in a form in which they can be compared directly.
#[derive(Debug)]
pub(crate) struct Compared {
    /// The connection's namespace.
    pub(crate) home: String,
    pub(crate) naming: Naming,
    /// The server's major version.
    pub(crate) version: u32,
    /// The wanted tables, each after its parents.
    pub(crate) pairs: Vec<Pair>,
    /// The tables to prune.
    pub(crate) dropped: Vec<Table>,
    /// The catalogue, with only the tables that are neither wanted nor pruned.
    pub(crate) catalog: Catalog,
    /// The wanted enum types, with their labels.
    pub(crate) enums: BTreeMap<Name, Vec<String>>,
    /// The names of each declared table's keys, in the order of [`names::Key::all`].
    pub(crate) key_names: HashMap<Name, Vec<String>>,
    /// The pairing by name, with the pending renames of tables.
    pub(super) matched: matching::Tables,
    pub(crate) kept: Vec<Kept>,
    pub(crate) conflicts: Vec<Conflict>,
    /// The declared types and expressions that the server rejects.
    pub(super) refusals: Vec<Refusal>,
}

/// Returns the tables that a plan for `declared` looks at.
pub(crate) fn scope<'a>(
    declared: &'a [declared::Table],
    prefix: &'a str,
    home: &'a str,
) -> Scope<'a> {
    let declared_namespaces = declared.iter().filter_map(|table| table.namespace.as_deref());
    let namespaces = declared_namespaces.map(names::clip).chain([home]).collect();

    // A table that a struct names, also in `rename_from`, is read even if it lacks the prefix.
    let table_names =
        declared.iter().flat_map(|table| table.renamed_from.iter().chain([&table.name]));
    let without_prefix = table_names
        .map(|name| names::clip(name))
        .filter(|name| !name.starts_with(prefix))
        .collect();

    Scope { kind: queries::IS_TABLE, namespaces: Some(namespaces), prefix, names: without_prefix }
}

/// Converts the declared tables to PostgreSQL's model, and pairs them with those of `catalog`.
/// `home` is the connection's namespace.
///
/// It fails only if a query does. Problems with the declarations are listed in the result.
pub(crate) async fn compare(
    session: &mut Session,
    mut catalog: Catalog,
    declared: &[declared::Table],
    options: &Options,
    home: String,
) -> Result<Compared, Fault> {
    let mut kept = Vec::new();
    let mut conflicts = Vec::new();

    // Decide which existing tables belong to a struct, which are dropped, and which stay.
    let naming = Naming::in_namespace(&home, names::LONGEST);
    let matched = pair_tables(declared, &catalog.tables, &home);
    let is_managed = managed(declared, &catalog.tables, &matched, options, &home);
    // This only has to tell whether the options name a table, so it needs no lists of tables.
    let named = matching::Scope::new(&naming, options, [], []);
    let counts = |at: usize| {
        is_managed(at) || named.is_named_for_drop(&catalog.tables[at].name.label(&home))
    };
    let to_drop = matched.prune(counts, &naming, options, &mut kept, &mut conflicts);
    drop(is_managed);
    let own = OwnTables::take_from(&mut catalog, &matched, &to_drop);

    conflicts.extend(conflicts_with_kept_children(&catalog.tables, &own.dropped, &named, &home));

    // Convert the structs.
    let key_names = choose_key_names(declared, &catalog, &own, &home);
    let custom = Custom::read(session, declared).await?;
    let mut wanted = lower(declared, &key_names, &home, session.version, &custom);
    catalog.cluster.adapt(declared, &own.paired, &mut wanted.tables);
    let key_names_by_table =
        wanted.tables.iter().map(|table| table.name.clone()).zip(key_names).collect();
    kept.extend(wanted.kept);
    conflicts.extend(wanted.conflicts);

    let mut pairs = Vec::new();
    for (at, (new, old)) in wanted.tables.into_iter().zip(own.paired).enumerate() {
        // A table can't be created while a view has its name.
        if old.is_none() && catalog.views.contains(&new.name) {
            conflicts.push(Conflict::view(new.name.label(&home)));
        }
        pairs.push(Pair { new, old, declared: Some(at), renames: Vec::new() });
    }

    let mut compared = Compared {
        home,
        naming,
        version: session.version,
        pairs,
        dropped: own.dropped,
        catalog,
        enums: wanted.enums,
        key_names: key_names_by_table,
        matched,
        kept,
        conflicts,
        refusals: Vec::new(),
    };

    // Remove the differences that need no statement of their own: spellings, names that the plan
    // changes, and what a table inherits.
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

/// The existing tables that have a struct or are dropped.
struct OwnTables {
    /// For each declared table: its existing one, or `None` if it is new.
    paired: Vec<Option<Table>>,
    dropped: Vec<Table>,
}

impl OwnTables {
    /// Moves these tables out of the catalogue, which keeps all others. `matched` and `to_drop` give
    /// their positions in it.
    fn take_from(catalog: &mut Catalog, matched: &matching::Tables, to_drop: &[usize]) -> Self {
        // A taken table leaves `None` behind, so that the positions stay valid.
        let mut remaining: Vec<Option<Table>> =
            std::mem::take(&mut catalog.tables).into_iter().map(Some).collect();

        let mut paired = Vec::new();
        for source in &matched.sources {
            paired.push(source.and_then(|at| remaining[at].take()));
        }
        let dropped = to_drop.iter().filter_map(|&at| remaining[at].take()).collect();

        catalog.tables = remaining.into_iter().flatten().collect();
        Self { paired, dropped }
    }
}

/// Returns the names of each declared table's keys. A generated name avoids those of other tables,
/// views, indexes and sequences. The names within our own tables are free, since the plan can
/// rename or drop their objects.
fn choose_key_names(
    declared: &[declared::Table],
    catalog: &Catalog,
    own: &OwnTables,
    home: &str,
) -> Vec<Vec<String>> {
    let own_oids: HashSet<Oid> =
        own.paired.iter().flatten().chain(&own.dropped).map(|table| table.oid).collect();

    let mut taken_names = Vec::new();
    for (name, owner) in &catalog.relations {
        if !own_oids.contains(owner) {
            taken_names.push((name.namespace.as_str(), name.name.as_str()));
        }
    }
    names::of_keys_beside(declared, Some(home), taken_names)
}

/// Returns a conflict for each kept partition or child table that a dropped table would take with
/// it.
fn conflicts_with_kept_children(
    kept: &[Table],
    dropped: &[Table],
    scope: &matching::Scope<'_>,
    home: &str,
) -> Vec<Conflict> {
    let dropped_names: HashSet<_> = dropped.iter().map(|table| &table.name).collect();
    let parents: HashMap<_, _> = kept.iter().map(|table| (&table.name, &table.parents)).collect();

    let mut conflicts = Vec::new();
    for table in kept {
        let mut ancestors =
            std::iter::successors(table.parents.first(), |name| parents.get(name)?.first());
        let Some(ancestor) = ancestors.find(|name| dropped_names.contains(name)) else { continue };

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

/// Pairs the declared tables with the existing ones, by name and by `rename_from`. Names are
/// compared as [labels](Name::label), which tell the tables of different namespaces apart.
fn pair_tables(declared: &[declared::Table], existing: &[Table], home: &str) -> matching::Tables {
    let mut declared_labels = Vec::new();
    for table in declared {
        let name = Name::of(&table.full_name(), home);
        let renamed_from = table.renamed_from.as_ref().map(|old| name.beside(old).label(home));
        declared_labels.push((name.label(home), renamed_from));
    }
    let declared_names: Vec<_> = declared_labels
        .iter()
        .map(|(label, renamed_from)| matching::Name::new(label, renamed_from.as_ref()))
        .collect();

    let existing_labels: Vec<_> = existing.iter().map(|table| table.name.label(home)).collect();
    let existing_names: Vec<_> = existing_labels.iter().map(String::as_str).collect();

    matching::Tables::pair(&declared_names, &existing_names, Case::Sensitive)
}

/// Returns a test for whether the existing table at a position is expected to have a struct. Only
/// such a table is reported or pruned if it has none.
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
    let by_name: HashMap<_, _> = existing.iter().map(|table| (&table.name, table)).collect();
    let with_struct: HashSet<_> =
        matched.sources.iter().flatten().map(|at| &existing[*at].name).collect();

    let mut with_declared_children: HashSet<Name> = HashSet::new();
    for table in declared {
        if let Some((parent, _)) = &table.partition_of {
            with_declared_children.insert(Name::of(parent, home));
        }
        with_declared_children.extend(table.inherits.iter().map(|parent| Name::of(parent, home)));
    }

    move |at| {
        // The nearest ancestor with a struct decides. Without one, the topmost ancestor does.
        let mut table = &existing[at];
        while let Some(parent_name) = table.parents.first() {
            let Some(&parent) = by_name.get(parent_name) else { return false };
            if with_struct.contains(parent_name) {
                return with_declared_children.contains(parent_name);
            }
            table = parent;
        }
        namespaces.contains(&*table.name.namespace) && table.name.name.starts_with(&options.prefix)
    }
}

impl Compared {
    /// Returns the position of each wanted table.
    pub(crate) fn positions(&self) -> HashMap<Name, usize> {
        self.pairs.iter().map(|pair| pair.new.name.clone()).zip(0..).collect()
    }

    /// Returns all existing tables: those with a wanted table, the dropped ones and the others.
    fn existing_mut(&mut self) -> impl Iterator<Item = &mut Table> {
        let paired = self.pairs.iter_mut().filter_map(|pair| pair.old.as_mut());
        paired.chain(&mut self.dropped).chain(&mut self.catalog.tables)
    }
}
