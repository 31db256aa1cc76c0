//! Reduces the items of a file to plain data. This needs no other file, so it runs on any thread.
//!
//! syn's trees can't move between threads, but that data can.

use std::rc::Rc;

use doudou_build::syntax::{ItemId, ModuleId, hold, ident_text};
use proc_macro2::TokenTree;
use syn::spanned::Spanned;
use syn::{Attribute, Fields, Item, ItemStruct, Meta};

use super::field::{self, MemberSyntax};
use super::problem::{Problem, SourceSpan};
use super::settings::Settings;
use super::sqlx;
use super::syntax::{metas, split};
use super::types::{self, EnumType, TypeSyntax};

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
    let items = items.iter().enumerate();
    items.filter_map(|(at, item)| Some(((module, at), read(module, item)?))).collect()
}

pub(super) fn read(module: ModuleId, item: &Item) -> Option<Definition> {
    let plain = |ident, kind| Definition {
        ident: ident_text(ident),
        kind,
        table_derives: Vec::new(),
        body: None,
        problems: Vec::new(),
    };
    Some(match item {
        Item::Struct(item) => {
            let inner = types::transparent(item).map(|inner| TypeSyntax::read(module, inner));
            Definition {
                table_derives: table_derives(&item.attrs),
                body: Some(Box::new(body(module, item))),
                ..plain(&item.ident, Kind::Struct(inner))
            }
        }
        Item::Enum(item) => {
            let values = types::read_enum(item);
            let mut problems: Vec<_> = types::implicit_number(module, item).into_iter().collect();
            let renamed_labels = types::renamed_labels(module, item, &mut problems);
            let kind = Kind::Enum { values, reads_zero: types::reads_zero(item), renamed_labels };
            Definition { problems, ..plain(&item.ident, kind) }
        }
        Item::Type(item) if item.generics.params.is_empty() => {
            plain(&item.ident, Kind::Alias(TypeSyntax::read(module, &item.ty)))
        }
        Item::Type(item) => plain(&item.ident, Kind::GenericAlias),
        _ => return None,
    })
}

fn body(module: ModuleId, item: &ItemStruct) -> Body {
    let mut problems = Vec::new();
    let settings = Settings::read(module, item, &mut problems);
    let rule = sqlx::container(&item.attrs).rename_all;
    let fields = item.fields.iter().filter(|field| hold(&field.attrs));
    let members =
        fields.filter_map(|field| field::read(module, field, rule, &mut problems)).collect();
    let place = SourceSpan::new(module, item.ident.span());
    // A partition has the columns of its parent.
    let is_partition = settings.partition_of.is_some() && item.fields.is_empty();
    let refusal = refusal(module, item).filter(|_| !is_partition);
    Body { place, settings, members, problems, refusal }
}

fn table_derives(attributes: &[Attribute]) -> Vec<Vec<String>> {
    let derives = metas(attributes).into_iter().flat_map(|meta| match &*meta {
        Meta::List(list) if list.path.is_ident("derive") => split(list.tokens.clone()),
        _ => Vec::new(),
    });
    let paths = derives.map(|piece| piece.iter().filter_map(name_of).collect::<Vec<_>>());
    let common = ["Clone", "Debug", "Default", "Deserialize", "FromRow", "PartialEq", "Serialize"];
    paths.filter(|path| path.last().is_some_and(|last| !common.contains(&&**last))).collect()
}

fn name_of(token: &TokenTree) -> Option<String> {
    match token {
        TokenTree::Ident(name) => Some(ident_text(name)),
        _ => None,
    }
}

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
