//! Edits one struct to match its table.

use std::collections::{BTreeMap, BTreeSet};

use doudou_schema::declared::{Column, Table, TableName};
use syn::{Attribute, Fields, ItemStruct};

use super::attributes::{self, Changes};
use super::enums::Wanted;
use super::fields;
use super::keys::{Differences, is_key};
use super::source::{Source, bytes};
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
    pub(super) module: &'a [String],
    /// The enums of all tables in the database.
    pub(super) enums: &'a BTreeMap<&'a TableName, Wanted<'a>>,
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

/// The attributes that differ in a struct or a field.
struct Attributes {
    /// The leading words of those that differ.
    words: BTreeSet<String>,
    /// The items that replace them.
    add: Vec<Item>,
    /// The new comment, if it differs.
    comment: Option<String>,
}

impl Attributes {
    /// Compares the items and the comment of a declared and an actual object.
    fn new(declared: (&[Item], &str), actual: (Vec<Item>, &str)) -> Self {
        let all = declared.0.iter().chain(&actual.0);
        let differing = all.filter(|item| declared.0.contains(item) != actual.0.contains(item));
        let mut words: BTreeSet<_> = differing.map(|item| item.name().to_owned()).collect();
        let add = actual.0.into_iter().filter(|item| words.contains(item.name())).collect();
        let comment = (declared.1 != actual.1).then(|| actual.1.to_owned());
        words.extend(comment.is_some().then(|| "comment".to_owned()));
        Self { words, add, comment }
    }

    /// Rewrites the attributes that precede byte `at`, and records the change of `object`.
    fn rewrite(
        self,
        source: &mut Source,
        (written, at): (&[Attribute], usize),
        object: &str,
        mut changes: Changes,
        is_wrong: impl Fn(&Item) -> bool,
    ) {
        changes.add.extend(self.add);
        if let Some(text) = &self.comment {
            changes.add.extend(comment(source, written, at, text));
        }
        let differs = |item: &Item| match item.name() {
            "not_null" => self.words.contains("null"),
            word => self.words.contains(word),
        };
        let items = attributes::read(source, written).into_iter().flat_map(|(_, items)| items);
        changes.remove = items.filter(|item| differs(item) || is_wrong(item)).collect();

        let items = changes.add.iter().chain(&changes.apart).chain(&changes.remove);
        let keys = items.filter(|item| is_key(item)).map(Item::name);
        let what: BTreeSet<&str> = self.words.iter().map(String::as_str).chain(keys).collect();
        if !what.is_empty() {
            let what = what.into_iter().collect::<Vec<_>>().join(", ");
            source.changes.push(format!("~ {object}: {what}"));
        }
        attributes::rewrite(source, written, at, changes);
    }
}

/// Edits a struct.
pub(super) fn edit(source: &mut Source, task: &Task<'_>, naming: &mut Naming<'_>) {
    let Some(item) = source.enter(task.site) else { return };
    let Task { site, declared, actual, .. } = *task;
    note_order(source, task);
    let keys = Differences::new(declared, actual, site);
    let mut placed = place(&keys.missing, naming);

    let at = match &item.vis {
        syn::Visibility::Inherited => bytes(&item.struct_token).start,
        vis => bytes(vis).start,
    };
    let changes = Changes { apart: placed.of_table, lists_apart: true, ..Changes::default() };
    let (object, is_wrong) =
        (format!("struct `{}`", item.ident), |it: &_| keys.is_wrong(it, None, site));
    Attributes::new(
        (&table_items(declared, naming), &declared.comment),
        (table_items(actual, naming), &actual.comment),
    )
    .rewrite(source, (&item.attrs, at), &object, changes, is_wrong);

    // New fields are inserted first, so that a marker at the same offset stays with its field.
    let mut new = new_fields(&item, task, naming);
    for field in &mut new {
        field.add(placed.fields.remove(&field.column).unwrap_or_default());
    }
    fields::add(source, &item, task, new);
    let Fields::Named(named) = &item.fields else { return };
    for field in &named.named {
        let Some(old) = task.column_of(field).and_then(|it| declared.column(it)) else { continue };
        let Some(new) = actual.column(&old.name) else {
            fields::mark(source, field, &item, &old.name);
            continue;
        };
        fields::edit_type(source, field, task, (old, new), naming);
        let add = placed.fields.remove(&old.name).unwrap_or_default();
        let name = field.ident.as_ref().map(ToString::to_string).unwrap_or_default();
        of_columns(old, new).rewrite(
            source,
            (&field.attrs, fields::of_vis(field)),
            &format!("field `{name}`"),
            Changes { add, ..Changes::default() },
            |item| keys.is_wrong(item, Some(&old.name), site),
        );
    }
    note_embedded(source, task);
}

fn new_fields(item: &ItemStruct, task: &Task<'_>, naming: &mut Naming<'_>) -> Vec<describe::Field> {
    let mut taken = Names::default();
    for ident in item.fields.iter().filter_map(|field| field.ident.as_ref()) {
        taken.take(ident.to_string().trim_start_matches("r#"));
    }
    let columns = task.actual.columns.iter().filter(|it| task.declared.column(&it.name).is_none());
    describe::fields(&task.site.ident, &columns.collect::<Vec<_>>(), &mut taken, naming)
}

/// Compares the attributes and the types of two columns.
fn of_columns(declared: &Column, actual: &Column) -> Attributes {
    let items = column_items(actual);
    let stated = items.iter().find(|item| item.name() == "type").cloned();
    let mut attributes =
        Attributes::new((&column_items(declared), &declared.comment), (items, &actual.comment));
    if !can_stay(&declared.ty, &actual.ty) && attributes.words.insert("type".to_owned()) {
        attributes.add.extend(stated);
    }
    attributes.words.extend((declared.nullable != actual.nullable).then(|| "null".to_owned()));
    attributes
}

/// Rewrites the doc comment, or returns a `comment` attribute. Long doc comments are preserved.
fn comment(source: &mut Source, attributes: &[Attribute], at: usize, text: &str) -> Option<Item> {
    let docs: Vec<_> =
        attributes.iter().filter(|attribute| attribute.path().is_ident("doc")).collect();
    match (&docs[..], doc_or_attribute(text)) {
        ([], (Some(doc), _)) => {
            let first = attributes.first().map_or(at, |first| bytes(first).start);
            let indent = source.indent(first);
            source.insert(first, format!("/// {doc}\n{indent}"));
        }
        ([only], (Some(doc), _)) => source.replace(bytes(*only), format!("/// {doc}")),
        ([], (None, attribute)) => return attribute,
        _ => return Some(Item::text("comment", text)),
    }
    None
}

/// Adds a note if the common columns differ in order.
fn note_order(source: &mut Source, task: &Task<'_>) {
    fn shared<'a>(one: &'a Table, other: &Table) -> impl Iterator<Item = &'a String> {
        one.columns.iter().map(|column| &column.name).filter(|name| other.column(name).is_some())
    }
    if shared(task.declared, task.actual).ne(shared(task.actual, task.declared)) {
        source.changes.push(format!(
            "! struct `{}`: its fields are in a different order than the columns of `{}`, move \
             them by hand",
            task.site.ident, task.actual.name
        ));
    }
}

/// Adds a note for each changed or dropped column of an embedded struct. That struct isn't edited
/// because other tables may embed it.
fn note_embedded(source: &mut Source, task: &Task<'_>) {
    let is_own = |column: &Column| task.site.fields.iter().any(|(_, own)| *own == column.name);
    for column in task.declared.columns.iter().filter(|column| !is_own(column)) {
        let state = match task.actual.column(&column.name) {
            Some(actual) if of_columns(column, actual).words.is_empty() => continue,
            Some(_) => "differs",
            None => "is gone",
        };
        source.changes.push(format!(
            "! column `{}` {state}, but its field is embedded: edit the embedded struct",
            column.name
        ));
    }
}
