//! Edits the structs that tables embed, where all these tables agree.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use doudou_schema::declared::{Table, TableName};
use syn::Item;

use super::keys::{Differences, is_key, text};
use super::source::{Source, bytes, name_of};
use super::structs::{self, Task};
use super::types::{self, Place, Sources, Types};
use super::{attributes, root};
use crate::emit::naming::Naming;
use crate::parse::Site;

/// The fields of embedded structs, and the tables that have a column for them.
#[derive(Default)]
pub(super) struct Embedded {
    /// For each struct and the position of a field: the name of its column, and the tables.
    fields: BTreeMap<Place, BTreeMap<usize, (String, Vec<TableName>)>>,
    /// For each table: its embedding fields, paired with each of their columns.
    pub(super) columns: BTreeMap<TableName, Vec<(String, String)>>,
}

impl Embedded {
    pub(super) fn new(sources: &Sources, structs: &BTreeMap<TableName, (&Table, &Site)>) -> Self {
        let types = Types::new(sources);
        let mut found = Self::default();
        for (table, site) in
            structs.values().filter(|(table, site)| table.columns.len() > site.fields.len())
        {
            let address =
                sources.get(&site.file).and_then(|source| source.index.structure(site.at));
            let mut open: Vec<_> =
                address.map(|at| ((site.file.clone(), at.clone()), None)).into_iter().collect();
            let mut taken: BTreeSet<_> = site.fields.iter().map(|(_, column)| column).collect();
            while let Some((place, outer)) = open.pop() {
                let Some(Item::Struct(item)) = types::item(sources, &place) else { continue };
                let source = &sources[&place.0];
                for (at, field) in item.fields.iter().enumerate() {
                    let has =
                        |name, word| attributes::find(source, &field.attrs, name, word).is_some();
                    if has("dd", "skip") || has("sqlx", "skip") {
                        continue;
                    }
                    if has("dd", "embed") || has("sqlx", "flatten") {
                        let inner = types::split(&field.ty)
                            .and_then(|(name, _)| types.find(&name, &place.0));
                        let outer = outer.clone().or_else(|| Some(name_of(field)));
                        open.extend(
                            inner
                                .filter(|inner| **inner != place)
                                .map(|inner| (inner.clone(), outer)),
                        );
                    } else if let Some(outer) = &outer
                        && let Some(column) =
                            column_of(source, field, table).filter(|name| taken.insert(name))
                    {
                        let fields = found.fields.entry(place.clone()).or_default();
                        let (_, tables) = fields.entry(at).or_insert((column.clone(), Vec::new()));
                        tables.push(table.full_name());
                        let columns = found.columns.entry(table.full_name()).or_default();
                        columns.push((outer.clone(), column.clone()));
                    }
                }
            }
        }
        found
    }

    /// Edits the embedded fields whose columns have changed in the same way in all tables, and adds a
    /// note for the other changes.
    pub(super) fn edit(
        &self,
        sources: &mut Sources,
        domain: &std::path::Path,
        tasks: &BTreeMap<TableName, Task<'_>>,
        naming: &mut Naming<'_>,
    ) {
        let tables: HashMap<_, _> =
            tasks.values().map(|task| ((&task.site.file, task.site.at), task)).collect();
        for (place, fields) in &self.fields {
            let Some(Item::Struct(item)) = types::item(sources, place).cloned() else { continue };
            let Some(source) = sources.get_mut(&place.0) else { continue };
            let at = bytes(&item.ident).start;
            // A struct with a table of its own has been edited for that.
            let own = tables.get(&(&place.0, at)).copied();
            for (position, field) in item.fields.iter().enumerate() {
                let Some((column, users)) = fields.get(&position) else { continue };
                let users: Vec<_> =
                    users.iter().filter_map(|name| tasks.get(name)).chain(own).collect();
                let Some(first) = users.first() else { continue };
                let keys =
                    |task: &Task<'_>| Differences::new(task.declared, task.actual, task.site);
                let items =
                    attributes::read(source, &field.attrs).into_iter().flat_map(|(_, items)| items);
                let items: Vec<_> = items.filter(is_key).collect();
                let state = |task: &Task<'_>| {
                    let wrong =
                        items.iter().map(|item| keys(task).is_wrong(item, Some(column), task.site));
                    (task.actual.column(column).cloned(), wrong.collect::<Vec<_>>())
                };
                if let Some(other) = users.iter().find(|task| state(task) != state(first)) {
                    source.changes.push(format!(
                        "! struct `{}`: the column `{column}` differs between `{}` and `{}`: make it \
                         the same, or move its field into their structs",
                        item.ident, first.actual.name, other.actual.name
                    ));
                } else if own.is_none() {
                    let needs_option = |task: &&&Task<'_>| {
                        task.actual
                            .column(column)
                            .is_some_and(|actual| naming.is_optional(task.actual, actual))
                    };
                    let model = users.iter().find(needs_option).unwrap_or(first);
                    let fields =
                        vec![(name_of(field).trim_start_matches("r#").into(), column.clone())];
                    let site = &Site {
                        file: place.0.clone(),
                        at,
                        ident: item.ident.to_string(),
                        fields,
                        is_shared: false,
                        has_soft_delete: false,
                    };
                    let task =
                        Task { site, module: root::module_path(domain, &place.0), ..**model };
                    source.enter(site);
                    structs::edit_field(
                        source,
                        (&item, field),
                        &task,
                        Vec::new(),
                        &keys(model),
                        naming,
                    );
                }
            }
        }
    }
}

/// Returns the column of an embedded field. `rename_all` changes only case and separators.
fn column_of<'a>(source: &Source, field: &syn::Field, table: &'a Table) -> Option<&'a String> {
    let stated = |name, word| text(&attributes::find(source, &field.attrs, name, word)?, word);
    let name = stated("dd", "name").or_else(|| stated("sqlx", "rename"));
    let name = name.unwrap_or_else(|| name_of(field).trim_start_matches("r#").to_owned());
    let letters = |name: &str| name.replace(['_', '-'], "").to_lowercase();
    let similar = || table.columns.iter().find(|column| letters(&column.name) == letters(&name));
    Some(&table.column(&name).or_else(similar)?.name)
}

/// Adds a note if the columns of an embedded struct are no longer adjacent and in its order.
pub(super) fn note_order(source: &mut Source, task: &Task<'_>, embedded: &[(String, String)]) {
    let mut last = HashMap::new();
    for column in &task.declared.columns {
        let field = embedded.iter().find(|(_, name)| *name == column.name);
        let position = task.actual.columns.iter().position(|actual| actual.name == column.name);
        if let Some(((field, _), at)) = field.zip(position)
            && last.insert(field, at).is_some_and(|before| before + 1 != at)
        {
            let table = &task.actual.name;
            return source.changes.push(format!(
                "! field `{field}`: its columns are in another order in `{table}`, so `sync` moves them"
            ));
        }
    }
}
