//! Edits one struct to match its table.

use std::collections::{BTreeMap, BTreeSet};

use doudou_schema::declared::{Column, Table, TableName};
use syn::{Attribute, ItemStruct};

use super::attributes::{self, Changes};
use super::enums::Wanted;
use super::fields;
use super::keys::{Differences, is_key};
use super::source::{Source, bytes, name_of};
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

/// Edits a struct. `embedded` pairs the fields that embed other structs with each of their columns.
pub(super) fn edit(
    source: &mut Source,
    task: &Task<'_>,
    embedded: &[(String, String)],
    naming: &mut Naming<'_>,
) {
    let Some(item) = source.enter(task.site) else { return };
    let Task { site, declared, actual, .. } = *task;
    let keys = Differences::new(declared, actual, site);
    let mut placed = place(&keys.missing, naming);

    let at = match &item.vis {
        syn::Visibility::Inherited => bytes(&item.struct_token).start,
        vis => bytes(vis).start,
    };
    let changes = Changes { apart: placed.of_table, lists_apart: true, ..Changes::default() };
    let object = format!("struct `{}`", item.ident);
    let is_wrong = |item: &_| keys.is_wrong(item, None, site);
    Attributes::new(
        (&table_items(declared, naming), &declared.comment),
        (table_items(actual, naming), &actual.comment),
    )
    .rewrite(source, (&item.attrs, at), &object, changes, is_wrong);

    // New fields are inserted first, so that a marker at the same offset stays with its field.
    let mut new = new_fields(&item, task, naming);
    let position = |column: &str| actual.columns.iter().position(|other| other.name == column);
    let mut columns: Vec<_> = (item.fields.iter())
        .filter_map(|field| Some((name_of(field), task.column_of(field)?.to_owned())))
        .chain(embedded.iter().cloned())
        .collect();
    new.retain_mut(|field| {
        field.add(placed.fields.remove(&field.column).unwrap_or_default());
        let marked =
            fields::unmark(source, &item, field).inspect(|old| restore(source, old, field));
        columns.push((marked.map_or(field.name.clone(), name_of), field.column.clone()));
        marked.is_none()
    });
    let positions =
        columns.into_iter().filter_map(|(field, column)| Some((field, position(&column)?)));
    source.current().positions = positions.collect();
    fields::add(source, &item, task, new);
    for field in &item.fields {
        let Some(column) = task.column_of(field) else { continue };
        let add = placed.fields.remove(column).unwrap_or_default();
        edit_field(source, (&item, field), task, add, &keys, naming);
    }
}

/// Edits a field of a struct, and adds the items `add` of its keys.
pub(super) fn edit_field(
    source: &mut Source,
    (item, field): (&ItemStruct, &syn::Field),
    task: &Task<'_>,
    add: Vec<Item>,
    keys: &Differences,
    naming: &mut Naming<'_>,
) {
    let Some(old) = task.column_of(field).and_then(|name| task.declared.column(name)) else {
        return;
    };
    let Some(new) = task.actual.column(&old.name) else {
        if old.is_tenant {
            // Without the field, every tenant would see all rows.
            return source.changes.push(format!(
                "! field `{}`: it is the tenant, and the table lacks it",
                name_of(field)
            ));
        }
        return fields::mark(source, field, item, &old.name);
    };
    fields::edit_type(source, field, task, (old, new), naming);
    let mut changed = of_columns(old, new);
    if naming.is_optional(task.actual, new) && (old.nullable || !fields::inner(&field.ty).1) {
        changed.words.insert("null".to_owned());
        changed.add.push(Item::plain("not_null"));
    }
    if old.fill.is_some() && (new.auto.is_some() || new.generated.is_some()) {
        changed.words.extend(["fill", "down"].map(str::to_owned));
    }
    let name = name_of(field);
    // Without the attribute, deleted rows would be back. So it stays, and the build fails.
    let marks_as_before = (&old.ty, old.nullable) == (&new.ty, new.nullable)
        && !(new.nullable && (new.has_default() || new.is_touched()));
    if !marks_as_before && attributes::find(source, &field.attrs, "dd", "deleted").is_some() {
        source.changes.push(format!("! field `{name}`: check that it can still mark deleted rows"));
    }
    changed.rewrite(
        source,
        (&field.attrs, fields::of_vis(field)),
        &format!("field `{name}`"),
        Changes { add, ..Changes::default() },
        |item| keys.is_wrong(item, Some(&old.name), task.site),
    );
}

/// Gives a marked field the attributes of its new column.
fn restore(source: &mut Source, field: &syn::Field, new: &describe::Field) {
    let states_comment = new.items.iter().any(|item| item.name() == "comment");
    let comment = (!states_comment).then(|| new.doc.clone().unwrap_or_default());
    Attributes { words: ["skip".to_owned()].into(), add: new.items.clone(), comment }.rewrite(
        source,
        (&field.attrs, fields::of_vis(field)),
        &format!("field `{}`", name_of(field)),
        Changes::default(),
        |item| {
            !matches!(
                item.name(),
                "name" | "deleted" | "live" | "local_time" | "set_on_delete" | "tenant"
            )
        },
    );
}

fn new_fields(item: &ItemStruct, task: &Task<'_>, naming: &mut Naming<'_>) -> Vec<describe::Field> {
    let mut taken = Names::default();
    for ident in item.fields.iter().filter_map(|field| field.ident.as_ref()) {
        taken.take(ident.to_string().trim_start_matches("r#"));
    }
    let columns =
        task.actual.columns.iter().filter(|column| task.declared.column(&column.name).is_none());
    describe::fields(task.actual, &columns.collect::<Vec<_>>(), &mut taken, naming)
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
