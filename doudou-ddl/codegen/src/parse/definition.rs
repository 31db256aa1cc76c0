//! Reduces the items of a file to plain data. This needs no other file, so it runs on any thread.
//!
//! syn's trees can't move between threads, but that data can.

use std::rc::Rc;

use doudou_build::syntax::{ItemId, ModuleId, hold, ident_text};
use proc_macro2::TokenTree;
use syn::spanned::Spanned;
use syn::{Attribute, Fields, Ident, Item, ItemEnum, ItemStruct, Meta};

use super::field::{self, MemberSyntax};
use super::problem::{Problem, SourceSpan};
use super::settings::Settings;
use super::sqlx;
use super::syntax::{metas, split};
use super::types::{self, EnumType, TypeSyntax};

/// The common derives that aren't `Table`, so that their paths need not be resolved.
const OTHER_DERIVES: [&str; 7] =
    ["Clone", "Debug", "Default", "Deserialize", "FromRow", "PartialEq", "Serialize"];

/// A struct, enum or type alias.
pub(super) struct Definition {
    pub(super) ident: String,
    pub(super) kind: Kind,
    /// The paths of the derives that may be `Table`, also under another name.
    pub(super) table_derives: Vec<Vec<String>>,
    /// The problems of an enum, until a column uses it.
    pub(super) problems: Vec<Problem>,
    /// The contents of a struct, until its names are resolved.
    pub(super) body: Option<Box<Body>>,
}

impl Definition {
    /// Creates a definition without derives, problems and a body.
    fn new(ident: &Ident, kind: Kind) -> Self {
        Self {
            ident: ident_text(ident),
            kind,
            table_derives: Vec::new(),
            problems: Vec::new(),
            body: None,
        }
    }
}

/// The kind of a definition, with the details that a column of this type needs.
#[derive(Clone)]
pub(super) enum Kind {
    /// A struct, with its inner type if it has `#[sqlx(transparent)]`.
    Struct(Option<TypeSyntax>),
    Enum {
        values: EnumType,
        reads_zero: Option<bool>,
        renamed_labels: Vec<(String, String)>,
    },
    Alias(TypeSyntax),
    GenericAlias,
}

/// The attributes and the fields of a struct.
pub(super) struct Body {
    pub(super) place: SourceSpan,
    pub(super) settings: Settings,
    pub(super) members: Vec<MemberSyntax>,
    /// The problems to report if the struct is a table or is embedded in one.
    pub(super) problems: Vec<Problem>,
    /// The reason why the struct can't be a table.
    pub(super) refusal: Option<Problem>,
}

/// Returns the definitions among the items of a module.
pub(super) fn read_all(module: ModuleId, items: &[Rc<Item>]) -> Vec<(ItemId, Definition)> {
    let mut definitions = Vec::new();
    for (index, item) in items.iter().enumerate() {
        if let Some(definition) = read(module, item) {
            definitions.push(((module, index), definition));
        }
    }
    definitions
}

/// Reads a struct, an enum or a type alias. Returns `None` for any other item.
pub(super) fn read(module: ModuleId, item: &Item) -> Option<Definition> {
    match item {
        Item::Struct(item) => Some(read_struct(module, item)),
        Item::Enum(item) => Some(read_enum(module, item)),
        Item::Type(item) if item.generics.params.is_empty() => {
            let target = TypeSyntax::read(module, &item.ty);
            Some(Definition::new(&item.ident, Kind::Alias(target)))
        }
        Item::Type(item) => Some(Definition::new(&item.ident, Kind::GenericAlias)),
        _ => None,
    }
}

fn read_struct(module: ModuleId, item: &ItemStruct) -> Definition {
    let inner = types::transparent(item).map(|inner| TypeSyntax::read(module, inner));
    Definition {
        table_derives: table_derives(&item.attrs),
        body: Some(Box::new(read_body(module, item))),
        ..Definition::new(&item.ident, Kind::Struct(inner))
    }
}

fn read_enum(module: ModuleId, item: &ItemEnum) -> Definition {
    let values = types::read_enum(item);

    let mut problems = Vec::from_iter(types::implicit_number(module, item));
    let renamed_labels = types::renamed_labels(module, item, &mut problems);

    let kind = Kind::Enum { values, reads_zero: types::reads_zero(item), renamed_labels };
    Definition { problems, ..Definition::new(&item.ident, kind) }
}

/// Parses a struct as if it were a table. Whether it is one, or is embedded in one, is known only
/// after names are resolved, so its problems are kept in the result.
fn read_body(module: ModuleId, item: &ItemStruct) -> Body {
    let mut problems = Vec::new();
    let settings = Settings::read(module, item, &mut problems);

    let rule = sqlx::container(&item.attrs).rename_all;
    let enabled_fields = item.fields.iter().filter(|field| hold(&field.attrs));
    let members = enabled_fields
        .filter_map(|field| field::read(module, field, rule, &mut problems))
        .collect();

    // A partition has the columns of its parent.
    let is_partition = settings.partition_of.is_some() && item.fields.is_empty();
    let refusal = if is_partition { None } else { refusal(module, item) };

    let place = SourceSpan::new(module, item.ident.span());
    Body { place, settings, members, problems, refusal }
}

/// Returns the path of each derive that may be `Table`. An import can rename it, so only the
/// [`OTHER_DERIVES`] are left out.
fn table_derives(attributes: &[Attribute]) -> Vec<Vec<String>> {
    let mut paths = Vec::new();
    for meta in metas(attributes) {
        let Meta::List(list) = &*meta else { continue };
        if !list.path.is_ident("derive") {
            continue;
        }
        for derive in split(list.tokens.clone()) {
            let path: Vec<String> = derive.iter().filter_map(name_of).collect();
            if path.last().is_some_and(|name| !OTHER_DERIVES.contains(&name.as_str())) {
                paths.push(path);
            }
        }
    }
    paths
}

/// Returns the text of an identifier, or `None` for another token, such as the `:` of a path.
fn name_of(token: &TokenTree) -> Option<String> {
    match token {
        TokenTree::Ident(name) => Some(ident_text(name)),
        _ => None,
    }
}

/// Returns the error for a struct that can't be a table, because it is generic or has no named
/// fields.
fn refusal(module: ModuleId, item: &ItemStruct) -> Option<Problem> {
    let name = &item.ident;
    let (place, message, help) = match &item.fields {
        Fields::Named(_) if item.generics.params.is_empty() => return None,
        Fields::Named(_) => (
            item.generics.span(),
            format!("`{name}` is generic and can't be a table"),
            "write a struct for each table, and embed what they share".to_owned(),
        ),
        Fields::Unnamed(fields) => (
            fields.span(),
            format!("the fields of `{name}` have no names, so it can't be a table"),
            format!("write `struct {name} {{ id: u64 }}`"),
        ),
        Fields::Unit => (
            name.span(),
            format!("`{name}` has no fields, so it can't be a table"),
            format!("write `struct {name} {{ id: u64 }}`"),
        ),
    };
    Some(Problem::error(SourceSpan::new(module, place), message).help(help))
}
