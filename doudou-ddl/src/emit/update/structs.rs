//! Edits one struct to match its table.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use doudou_schema::declared::{Column, Table, TableName};
use syn::{Attribute, ItemStruct};

use super::attributes::{self, Changes};
use super::enums::Wanted;
use super::fields;
use super::keys::{Differences, is_key};
use super::source::{SourceFile, bytes, name_of};
use crate::emit::attribute::Item;
use crate::emit::describe::{self, column_items, doc_or_attribute, table_items};
use crate::emit::keys::place;
use crate::emit::names::Names;
use crate::emit::naming::Naming;
use crate::emit::types::can_stay;
use crate::parse::Site;

/// A struct to update, with its declared and actual table.
pub(super) struct Task<'a> {
    pub(super) site: &'a Site,
    /// The path of the file's module, from the root of the domain.
    pub(super) module: Vec<String>,
    /// The enums of all tables in the database.
    pub(super) enums: &'a BTreeMap<&'a TableName, Wanted<'a>>,
    /// The table that the struct declares.
    pub(super) declared: &'a Table,
    /// The table in the database.
    pub(super) actual: &'a Table,
}

impl<'a> Task<'a> {
    /// Returns the column name of a field that is not embedded.
    pub(super) fn column_of(&self, field: &syn::Field) -> Option<&'a str> {
        let ident = field.ident.as_ref()?.to_string();
        let ident = ident.trim_start_matches("r#");
        self.site.fields.iter().find(|(name, _)| name == ident).map(|(_, column)| &**column)
    }
}

/// A column that a struct has through an embedded struct.
pub(super) struct EmbeddedColumn {
    /// The name of the embedding field in the table's own struct.
    pub(super) field: String,
    pub(super) column: String,
}

/// A struct or a field, as the owner of attributes.
struct Owner<'a> {
    attributes: &'a [Attribute],
    /// The byte offset after the attributes, where new ones are inserted.
    start: usize,
    /// The name in the list of changes, such as ``field `id` ``.
    description: String,
}

impl<'a> Owner<'a> {
    fn of_struct(item: &'a ItemStruct) -> Self {
        let start = match &item.vis {
            syn::Visibility::Inherited => bytes(&item.struct_token).start,
            vis => bytes(vis).start,
        };
        Self { attributes: &item.attrs, start, description: format!("struct `{}`", item.ident) }
    }

    fn of_field(field: &'a syn::Field) -> Self {
        Self {
            attributes: &field.attrs,
            start: fields::of_vis(field),
            description: format!("field `{}`", name_of(field)),
        }
    }
}

/// The `#[dd(…)]` items and the comment in which a struct or a field differs from the database.
struct AttributeDiff {
    /// The names of the items that differ, such as `type` or `default`.
    names: BTreeSet<String>,
    /// The items that replace them.
    add: Vec<Item>,
    /// The new comment, if it differs.
    comment: Option<String>,
}

impl AttributeDiff {
    /// Compares the attributes and the comments of two tables, without their keys and columns.
    fn of_tables(declared: &Table, actual: &Table, naming: &Naming<'_>) -> Self {
        let mut diff = Self::of_items(&table_items(declared, naming), table_items(actual, naming));
        diff.compare_comments(&declared.comment, &actual.comment);
        diff
    }

    /// Compares the attributes, the comments and the types of two columns.
    fn of_columns(declared: &Column, actual: &Column) -> Self {
        let actual_items = column_items(actual);
        let type_item = actual_items.iter().find(|item| item.name() == "type").cloned();
        let mut diff = Self::of_items(&column_items(declared), actual_items);
        diff.compare_comments(&declared.comment, &actual.comment);

        // A new Rust type counts as a change of `type`, even if that item is the same or absent.
        if !can_stay(&declared.ty, &actual.ty) && !diff.names.contains("type") {
            diff.names.insert("type".to_owned());
            diff.add.extend(type_item);
        }
        if declared.nullable != actual.nullable {
            diff.names.insert("null".to_owned());
        }
        diff
    }

    /// Compares two lists of items. If one item differs, all items of its name are replaced.
    fn of_items(declared: &[Item], actual: Vec<Item>) -> Self {
        let mut names = BTreeSet::new();
        for item in declared.iter().chain(&actual) {
            if declared.contains(item) != actual.contains(item) {
                names.insert(item.name().to_owned());
            }
        }
        let add = actual.into_iter().filter(|item| names.contains(item.name())).collect();
        Self { names, add, comment: None }
    }

    /// Records the actual comment if it differs from the declared one.
    fn compare_comments(&mut self, declared: &str, actual: &str) {
        if declared != actual {
            self.names.insert("comment".to_owned());
            self.comment = Some(actual.to_owned());
        }
    }

    /// Whether an existing item is among those that differ.
    fn replaces(&self, item: &Item) -> bool {
        match item.name() {
            // A change of nullability is listed as `null`, and concerns both flags.
            "not_null" => self.names.contains("null"),
            name => self.names.contains(name),
        }
    }

    /// Rewrites the attributes of `owner`, and lists what changes for the user.
    ///
    /// `changes` has the items of the keys and checks to add. The items that `is_obsolete` selects
    /// are removed, in addition to those that differ.
    fn apply(
        mut self,
        source: &mut SourceFile,
        owner: &Owner<'_>,
        mut changes: Changes,
        is_obsolete: impl Fn(&Item) -> bool,
    ) {
        changes.add.append(&mut self.add);
        if let Some(text) = &self.comment
            && let Some(item) = edit_comment(source, owner, text)
        {
            changes.add.push(item);
        }

        let existing =
            attributes::read(source, owner.attributes).into_iter().flat_map(|(_, items)| items);
        changes.remove = existing.filter(|item| self.replaces(item) || is_obsolete(item)).collect();

        let mut changed: BTreeSet<&str> = self.names.iter().map(String::as_str).collect();
        for item in changes.add.iter().chain(&changes.apart).chain(&changes.remove) {
            if is_key(item) {
                changed.insert(item.name());
            }
        }
        if !changed.is_empty() {
            let list = changed.into_iter().collect::<Vec<_>>().join(", ");
            source.changes.push(format!("~ {}: {list}", owner.description));
        }

        attributes::rewrite(source, owner.attributes, owner.start, changes);
    }
}

/// Edits a struct's attributes, adds the fields of new columns, and edits its other fields.
/// `embedded` has the columns of the structs that it embeds.
pub(super) fn edit(
    source: &mut SourceFile,
    task: &Task<'_>,
    embedded: &[EmbeddedColumn],
    naming: &mut Naming<'_>,
) {
    let Some(item) = source.enter(task.site) else { return };
    let Task { site, declared, actual, .. } = *task;
    let keys = Differences::new(declared, actual, site);
    let mut key_items = place(&keys.missing, naming);

    let changes = Changes { apart: key_items.of_table, lists_apart: true, ..Changes::default() };
    let diff = AttributeDiff::of_tables(declared, actual, naming);
    diff.apply(source, &Owner::of_struct(&item), changes, |item| keys.is_wrong(item, None, site));

    // The name of each field with that of its column. An embedding field may occur several times.
    let mut field_columns: Vec<(String, String)> = Vec::new();
    for field in &item.fields {
        if let Some(column) = task.column_of(field) {
            field_columns.push((name_of(field), column.to_owned()));
        }
    }
    for EmbeddedColumn { field, column } in embedded {
        field_columns.push((field.clone(), column.clone()));
    }

    let mut to_insert = Vec::new();
    for mut new in new_fields(&item, task, naming) {
        new.add(key_items.fields.remove(&new.column).unwrap_or_default());
        // If the column was dropped earlier, its field may still be there, marked with `skip`.
        if let Some(marked) = fields::unmark(source, &item, &new) {
            restore(source, marked, &new);
            field_columns.push((name_of(marked), new.column));
        } else {
            field_columns.push((new.name.clone(), new.column.clone()));
            to_insert.push(new);
        }
    }
    source.current().positions = column_positions(field_columns, actual);

    // New fields are inserted first, so that a marker at the same offset stays with its field.
    fields::add(source, &item, task, to_insert);
    for field in &item.fields {
        let Some(column) = task.column_of(field) else { continue };
        let new_keys = key_items.fields.remove(column).unwrap_or_default();
        edit_field(source, &item, field, task, new_keys, &keys, naming);
    }
}

/// Maps the name of each field to the position of its column in `table`, by which a later pass
/// sorts the fields. A field whose column the table lacks is left out.
fn column_positions(field_columns: Vec<(String, String)>, table: &Table) -> HashMap<String, usize> {
    let mut positions = HashMap::new();
    for (field, column) in field_columns {
        if let Some(position) = table.columns.iter().position(|other| other.name == column) {
            positions.insert(field, position);
        }
    }
    positions
}

/// Edits the type and the attributes of a field of `item` to match its column, or marks the field
/// if the column is gone. `new_keys` has the items of the keys and checks that the field gains.
pub(super) fn edit_field(
    source: &mut SourceFile,
    item: &ItemStruct,
    field: &syn::Field,
    task: &Task<'_>,
    new_keys: Vec<Item>,
    keys: &Differences,
    naming: &mut Naming<'_>,
) {
    let Some(declared) = task.column_of(field).and_then(|name| task.declared.column(name)) else {
        return;
    };
    let name = name_of(field);
    let Some(actual) = task.actual.column(&declared.name) else {
        if declared.is_tenant {
            // Without the field, every tenant would see all rows.
            source
                .changes
                .push(format!("! field `{name}`: it is the tenant, and the table lacks it"));
        } else {
            fields::mark(source, field, item, &declared.name);
        }
        return;
    };
    fields::edit_type(source, field, task, (declared, actual), naming);

    let mut diff = AttributeDiff::of_columns(declared, actual);
    // An `Option` for a required column needs `not_null`. A field that is such an `Option` has it.
    let (_, is_option) = fields::inner(&field.ty);
    let has_not_null = is_option && !declared.nullable;
    if naming.is_optional(task.actual, actual) && !has_not_null {
        diff.names.insert("null".to_owned());
        diff.add.push(Item::plain("not_null"));
    }
    // The parser rejects `fill` on a column that the database computes, and `down` without `fill`.
    if declared.fill.is_some() && (actual.auto.is_some() || actual.generated.is_some()) {
        diff.names.insert("fill".to_owned());
        diff.names.insert("down".to_owned());
    }

    // Without the attribute, deleted rows would be back. So it stays, and the build fails.
    if !can_still_mark_deleted(declared, actual)
        && attributes::find(source, &field.attrs, "dd", "deleted").is_some()
    {
        source.changes.push(format!("! field `{name}`: check that it can still mark deleted rows"));
    }

    let changes = Changes { add: new_keys, ..Changes::default() };
    diff.apply(source, &Owner::of_field(field), changes, |item| {
        keys.is_wrong(item, Some(&declared.name), task.site)
    });
}

/// Whether a column that marks deleted rows as `declared` can do so as `actual` too.
fn can_still_mark_deleted(declared: &Column, actual: &Column) -> bool {
    if declared.ty != actual.ty || declared.nullable != actual.nullable {
        return false;
    }
    // If the database writes a value by itself, `NULL` can't stand for live rows.
    let gets_value = actual.has_default() || actual.is_touched();
    !(actual.nullable && gets_value)
}

/// Replaces the `skip` and the other attributes of a marked field, whose column is back, with those
/// of `new`. The column's name and the attributes that the database doesn't show are kept.
fn restore(source: &mut SourceFile, field: &syn::Field, new: &describe::Field) {
    const KEPT: [&str; 6] = ["name", "deleted", "live", "local_time", "set_on_delete", "tenant"];

    let has_comment_item = new.items.iter().any(|item| item.name() == "comment");
    let comment = if has_comment_item { None } else { Some(new.doc.clone().unwrap_or_default()) };
    let diff = AttributeDiff { names: ["skip".to_owned()].into(), add: new.items.clone(), comment };
    diff.apply(source, &Owner::of_field(field), Changes::default(), |item| {
        !KEPT.contains(&item.name())
    });
}

/// Describes a field for each column that the struct doesn't declare. Their names differ from those
/// of its existing fields.
fn new_fields(item: &ItemStruct, task: &Task<'_>, naming: &mut Naming<'_>) -> Vec<describe::Field> {
    let mut taken = Names::default();
    for ident in item.fields.iter().filter_map(|field| field.ident.as_ref()) {
        taken.take(ident.to_string().trim_start_matches("r#"));
    }

    let new_columns: Vec<_> = task
        .actual
        .columns
        .iter()
        .filter(|column| task.declared.column(&column.name).is_none())
        .collect();
    describe::fields(task.actual, &new_columns, &mut taken, naming)
}

/// Makes `text` the SQL comment of `owner`. Writes it as a doc comment if possible, and otherwise
/// returns the `comment` item to add. A doc comment of several lines is preserved.
fn edit_comment(source: &mut SourceFile, owner: &Owner<'_>, text: &str) -> Option<Item> {
    let doc_lines: Vec<_> =
        owner.attributes.iter().filter(|attribute| attribute.path().is_ident("doc")).collect();
    let (new_doc, comment_item) = doc_or_attribute(text);
    match (&doc_lines[..], new_doc) {
        ([], Some(doc)) => {
            let at = owner.attributes.first().map_or(owner.start, |first| bytes(first).start);
            let indent = source.indent(at);
            source.insert(at, format!("/// {doc}\n{indent}"));
            None
        }
        ([only], Some(doc)) => {
            source.replace(bytes(*only), format!("/// {doc}"));
            None
        }
        ([], None) => comment_item,
        // The item overrides the doc comment, so it is needed even for an empty text.
        _ => Some(Item::text("comment", text)),
    }
}
