//! Adds the attributes with which the types of a table can be sent to callers.

use doudou_link::tooling::attributes::{arguments, find, string};
use quote::ToTokens;
use syn::spanned::Spanned;
use syn::{Attribute, Item, ItemEnum, ItemStruct};

use super::findings;
use super::resource::{Field, base64_attribute};
use crate::link::tokens::mentions;
use crate::output;

/// Texts to insert, each with its byte offset.
pub(super) type Insertions = Vec<(usize, String)>;

/// Returns the insertion of an attribute on a line of its own, above a field or a variant.
pub(super) fn above(start: &impl Spanned, attribute: &str) -> (usize, String) {
    let span = start.span();
    (span.byte_range().start, format!("{attribute}\n{}", " ".repeat(span.start().column)))
}

pub(super) fn is_skipped(attributes: &[Attribute]) -> bool {
    find(&arguments(attributes, "serde"), &["skip", "skip_serializing"]).is_some()
}

/// Derives the missing traits for a struct or an enum. `fields` are the columns that it may hold,
/// and `implements` tests for a handwritten implementation of a trait.
///
/// A struct gets `case` as its `rename_all`. A type that has one of serde's traits already
/// keeps its JSON form.
pub(super) fn serde(
    item: &Item,
    fields: &[Field],
    case: Option<&str>,
    implements: impl Fn(&str) -> bool,
) -> Insertions {
    let attributes = match item {
        Item::Struct(item) => &item.attrs,
        Item::Enum(item) => &item.attrs,
        _ => return Vec::new(),
    };
    let lacks = |path: &&str| {
        let name = path.trim_start_matches("serde::");
        !implements(name)
            && !attributes.iter().any(|attribute| mentions(attribute.to_token_stream(), name))
    };
    let traits = ["Debug", "serde::Serialize", "serde::Deserialize"];
    let missing: Vec<&str> = traits.into_iter().filter(lacks).collect();
    if missing.is_empty() {
        return Vec::new();
    }

    let derives = output::list(&missing);
    let mut insertions = match arguments(attributes, "derive").last() {
        Some(last) => vec![(last.span().byte_range().start, format!("{derives}, "))],
        None => vec![above(item, &format!("#[derive({derives})]"))],
    };
    let is_new_to_serde =
        missing.contains(&"serde::Serialize") && missing.contains(&"serde::Deserialize");
    if is_new_to_serde {
        match item {
            Item::Enum(item) => insertions.extend(enum_attributes(item)),
            Item::Struct(item) => insertions.extend(struct_attributes(item, fields, case)),
            _ => {}
        }
    }
    insertions
}

/// Renames the variants, so that callers see the labels of an enum as the database spells them.
fn enum_attributes(item: &ItemEnum) -> Insertions {
    let mut insertions = Vec::new();
    for variant in &item.variants {
        let options = arguments(&variant.attrs, "sqlx");
        if let Some(label) = find(&options, &["rename"]).and_then(string) {
            insertions.push(above(&variant.ident, &format!("#[serde(rename = {label:?})]")));
        }
    }
    insertions
}

/// Gives a struct `case` as its `rename_all`, skips its secret fields, and sends its binary fields
/// as base64.
fn struct_attributes(item: &ItemStruct, fields: &[Field], case: Option<&str>) -> Insertions {
    let mut insertions = Vec::new();
    if let Some(case) = case
        && matches!(item.fields, syn::Fields::Named(_))
    {
        let attribute = format!("#[serde(rename_all = {case:?})]");
        insertions.push(match item.vis {
            syn::Visibility::Inherited => above(&item.struct_token, &attribute),
            _ => above(&item.vis, &attribute),
        });
    }

    for written in &item.fields {
        let ident = written.ident.to_token_stream().to_string();
        let Some(field) = fields.iter().find(|field| field.ident == ident) else { continue };
        let start = match written.vis {
            syn::Visibility::Inherited => written.ident.span(),
            _ => written.vis.span(),
        };
        if field.is_secret {
            insertions.push(above(&start, "#[serde(skip)]"));
            findings::note(format!(
                "responses omit {}: if it is no secret, replace its \
                 `#[serde(skip)]` with `// doudou: keep all`. Only names were judged, so review the other \
                 columns",
                field.place
            ));
        } else if field.is_binary() {
            insertions.push(above(&start, &base64_attribute(field.column.nullable)));
        }
    }
    insertions
}
