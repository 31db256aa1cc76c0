//! Edits the structs that tables embed, where all these tables agree.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::path::{Path, PathBuf};

use doudou_schema::declared::{Table, TableName};
use syn::{Item, ItemStruct};

use super::keys::{Differences, is_key, text};
use super::source::{SourceFile, bytes, name_of};
use super::structs::{self, EmbeddedColumn, Task};
use super::types::{self, Place, Sources, Types};
use super::{attributes, root};
use crate::emit::naming::Naming;
use crate::parse::Site;

/// The fields of embedded structs, and the tables that have a column for them.
#[derive(Default)]
pub(super) struct Embedded {
    /// For each embedded struct, the use of its fields by their position.
    fields: BTreeMap<Place, BTreeMap<usize, FieldUse>>,
    /// For each table, the columns that come from embedded structs.
    pub(super) columns: BTreeMap<TableName, Vec<EmbeddedColumn>>,
}

/// The column of a field of an embedded struct, and the tables that have it.
struct FieldUse {
    column: String,
    tables: Vec<TableName>,
}

impl Embedded {
    /// Finds the embedded fields of all `structs`, which are the declared tables with their sites.
    pub(super) fn new(sources: &Sources, structs: &BTreeMap<TableName, (&Table, &Site)>) -> Self {
        let types = Types::new(sources);
        let mut embedded = Self::default();
        for (table, site) in structs.values() {
            // A site lists only the struct's own fields, so any further column is embedded.
            if table.columns.len() > site.fields.len() {
                embedded.add_table(table, site, sources, &types);
            }
        }
        embedded
    }

    /// Visits the struct of a table and those that it embeds at any depth, and records each
    /// embedded field that is a column of the table.
    fn add_table(&mut self, table: &Table, site: &Site, sources: &Sources, types: &Types) {
        let Some(own_source) = sources.get(&site.file) else { return };
        let Some(address) = own_source.index.structure(site.at) else { return };

        // Each struct comes with the field of the table's own struct that leads to it.
        let mut to_visit: Vec<(Place, Option<String>)> =
            vec![((site.file.clone(), address.clone()), None)];
        // A field of an outer struct overrides an embedded field of the same column.
        let mut taken: BTreeSet<&String> = site.fields.iter().map(|(_, column)| column).collect();

        while let Some((place, embedding_field)) = to_visit.pop() {
            let Some(Item::Struct(item)) = types::item(sources, &place) else { continue };
            let (file, _) = &place;
            let source = &sources[file];
            for (position, field) in item.fields.iter().enumerate() {
                if is_skipped(source, field) {
                    continue;
                }
                if is_embedding(source, field) {
                    let Some((type_name, _)) = types::split(&field.ty) else { continue };
                    let Some(inner) = types.find(&type_name, file) else { continue };
                    if *inner != place {
                        let outermost = embedding_field.clone().unwrap_or_else(|| name_of(field));
                        to_visit.push((inner.clone(), Some(outermost)));
                    }
                } else if let Some(embedding_field) = &embedding_field
                    && let Some(column) = column_of(source, field, table)
                    && taken.insert(column)
                {
                    let fields = self.fields.entry(place.clone()).or_default();
                    let field_use = fields
                        .entry(position)
                        .or_insert_with(|| FieldUse { column: column.clone(), tables: Vec::new() });
                    field_use.tables.push(table.full_name());

                    let columns = self.columns.entry(table.full_name()).or_default();
                    columns.push(EmbeddedColumn {
                        field: embedding_field.clone(),
                        column: column.clone(),
                    });
                }
            }
        }
    }

    /// Edits the embedded fields whose columns have changed in the same way in all tables, and adds a
    /// note for the other changes.
    pub(super) fn edit(
        &self,
        sources: &mut Sources,
        domain: &Path,
        tasks: &BTreeMap<TableName, Task<'_>>,
        naming: &mut Naming<'_>,
    ) {
        let tasks_by_site: HashMap<(&PathBuf, usize), &Task<'_>> =
            tasks.values().map(|task| ((&task.site.file, task.site.at), task)).collect();

        for (place, fields) in &self.fields {
            let (file, _) = place;
            let Some(Item::Struct(item)) = types::item(sources, place).cloned() else { continue };
            let Some(source) = sources.get_mut(file) else { continue };
            // An embedded struct may also be a table itself.
            let own_task = tasks_by_site.get(&(file, bytes(&item.ident).start)).copied();

            for (position, field) in item.fields.iter().enumerate() {
                let Some(FieldUse { column, tables }) = fields.get(&position) else { continue };
                let users: Vec<&Task<'_>> =
                    tables.iter().filter_map(|name| tasks.get(name)).chain(own_task).collect();
                let Some(&first) = users.first() else { continue };

                if let Some(other) = find_disagreement(source, field, column, &users) {
                    source.changes.push(format!(
                        "! struct `{}`: the column `{column}` differs between `{}` and `{}`: make it \
                         the same, or move its field into their structs",
                        item.ident, first.actual.name, other.actual.name
                    ));
                    continue;
                }
                // A struct with a table of its own has been edited for that.
                if own_task.is_some() {
                    continue;
                }

                // The tables agree, so any of them can be the model. But if the rows of one need an
                // `Option`, the field must become one.
                let needing_option =
                    users.iter().copied().find(|task| needs_option(task, column, naming));
                let model = needing_option.unwrap_or(first);

                let site = site_of_field(file, &item, field, column);
                let task = Task { site: &site, module: root::module_path(domain, file), ..*model };
                let keys = Differences::new(model.declared, model.actual, model.site);
                source.enter(&site);
                structs::edit_field(source, &item, field, &task, Vec::new(), &keys, naming);
            }
        }
    }
}

/// Whether a field is no column, because of `#[dd(skip)]` or `#[sqlx(skip)]`.
fn is_skipped(source: &SourceFile, field: &syn::Field) -> bool {
    attributes::find(source, &field.attrs, "dd", "skip").is_some()
        || attributes::find(source, &field.attrs, "sqlx", "skip").is_some()
}

/// Whether a field embeds a struct, by `#[dd(embed)]` or `#[sqlx(flatten)]`.
fn is_embedding(source: &SourceFile, field: &syn::Field) -> bool {
    attributes::find(source, &field.attrs, "dd", "embed").is_some()
        || attributes::find(source, &field.attrs, "sqlx", "flatten").is_some()
}

/// Returns the first of `users` that needs another edit of an embedded field than the first one
/// does: its `column` differs in the database, or it keeps other keys and checks of the field.
fn find_disagreement<'t, 'a>(
    source: &SourceFile,
    field: &syn::Field,
    column: &str,
    users: &[&'t Task<'a>],
) -> Option<&'t Task<'a>> {
    let items = attributes::read(source, &field.attrs).into_iter().flat_map(|(_, items)| items);
    let key_items: Vec<_> = items.filter(is_key).collect();
    // Says for each of these items whether a table has lost or changed its key or check.
    let wrong_keys = |task: &Task<'_>| -> Vec<bool> {
        let mut wrong = Vec::new();
        for item in &key_items {
            let keys = Differences::new(task.declared, task.actual, task.site);
            wrong.push(keys.is_wrong(item, Some(column), task.site));
        }
        wrong
    };

    let first = *users.first()?;
    users.iter().copied().find(|&other| {
        other.actual.column(column) != first.actual.column(column)
            || wrong_keys(other) != wrong_keys(first)
    })
}

/// Whether the field of `column` must be an `Option` for a table, although the column is required.
fn needs_option(task: &Task<'_>, column: &str, naming: &Naming<'_>) -> bool {
    task.actual.column(column).is_some_and(|actual| naming.is_optional(task.actual, actual))
}

/// Returns a site for an embedded struct, for editing one of its fields. The parser gives sites
/// only to the structs of tables.
fn site_of_field(file: &Path, item: &ItemStruct, field: &syn::Field, column: &str) -> Site {
    let field_name = name_of(field).trim_start_matches("r#").to_owned();
    Site {
        file: file.to_owned(),
        at: bytes(&item.ident).start,
        ident: item.ident.to_string(),
        fields: vec![(field_name, column.to_owned())],
        is_shared: false,
        has_soft_delete: false,
    }
}

/// Returns the name of the column in `table` that belongs to an embedded field.
fn column_of<'a>(source: &SourceFile, field: &syn::Field, table: &'a Table) -> Option<&'a String> {
    let stated = |attribute, word| {
        let item = attributes::find(source, &field.attrs, attribute, word)?;
        text(&item, word)
    };
    let name = stated("dd", "name")
        .or_else(|| stated("sqlx", "rename"))
        .unwrap_or_else(|| name_of(field).trim_start_matches("r#").to_owned());
    if let Some(column) = table.column(&name) {
        return Some(&column.name);
    }

    // The struct may have `rename_all`, which changes only case and separators.
    let letters = |name: &str| name.replace(['_', '-'], "").to_lowercase();
    let similar = table.columns.iter().find(|column| letters(&column.name) == letters(&name))?;
    Some(&similar.name)
}

/// Adds a note if the columns of an embedded struct are no longer adjacent and in its order.
pub(super) fn note_order(source: &mut SourceFile, task: &Task<'_>, embedded: &[EmbeddedColumn]) {
    // For each embedding field, the actual position of its latest column so far.
    let mut last_positions = HashMap::new();
    for declared in &task.declared.columns {
        let Some(EmbeddedColumn { field, .. }) =
            embedded.iter().find(|embedded| embedded.column == declared.name)
        else {
            continue;
        };
        let Some(position) =
            task.actual.columns.iter().position(|actual| actual.name == declared.name)
        else {
            continue;
        };

        let previous = last_positions.insert(field, position);
        if previous.is_some_and(|previous| previous + 1 != position) {
            let table = &task.actual.name;
            source.changes.push(format!(
                "! field `{field}`: its columns are in another order in `{table}`, so `sync` moves them"
            ));
            return;
        }
    }
}
