//! Small questions about syn's trees.

use syn::spanned::Spanned;
use syn::{Attribute, GenericArgument, Item, Meta, PathArguments};

use crate::model::ident_text;

/// Returns the text of the doc comments, with their common indentation removed.
pub fn docs<'a>(attributes: impl IntoIterator<Item = &'a Attribute>) -> String {
    let mut lines = Vec::new();
    for attribute in attributes {
        let Meta::NameValue(pair) = &attribute.meta else { continue };
        let syn::Expr::Lit(syn::ExprLit { lit: syn::Lit::Str(text), .. }) = &pair.value else {
            continue;
        };
        if pair.path.is_ident("doc") {
            lines.extend(text.value().split('\n').map(str::to_owned));
        }
    }
    let indent = |line: &String| line.len() - line.trim_start().len();
    let shared = lines.iter().filter(|line| !line.trim().is_empty()).map(indent).min().unwrap_or(0);
    let lines = lines.iter().map(|line| line.get(shared..).unwrap_or_default().trim_end());
    lines.collect::<Vec<_>>().join("\n").trim().to_owned()
}

/// Whether `#[deprecated]` is among the attributes.
pub(crate) fn is_deprecated(attributes: &[Attribute]) -> bool {
    attributes.iter().any(|attribute| attribute.path().is_ident("deprecated"))
}

/// Returns the names of the derived traits, without their paths.
pub(super) fn derives(attrs: &[Attribute]) -> impl Iterator<Item = String> {
    let mut names = Vec::new();
    for attribute in attrs.iter().filter(|attribute| attribute.path().is_ident("derive")) {
        // Rustc reports syntax errors itself.
        let _ = attribute.parse_nested_meta(|meta| {
            names.extend(meta.path.segments.last().map(|last| ident_text(&last.ident)));
            Ok(())
        });
    }
    names.into_iter()
}

/// Returns the last segment of a path.
pub(super) fn last_name(path: &syn::Path) -> String {
    path.segments.last().map(|segment| ident_text(&segment.ident)).unwrap_or_default()
}

/// Returns the type arguments of a path's last segment.
pub(super) fn types_of(path: &syn::Path) -> Vec<&syn::Type> {
    let Some(PathArguments::AngleBracketed(arguments)) =
        path.segments.last().map(|last| &last.arguments)
    else {
        return Vec::new();
    };
    let types = arguments.args.iter().filter_map(|argument| match argument {
        GenericArgument::Type(ty) => Some(ty),
        _ => None,
    });
    types.collect()
}

/// Whether an attribute has this name.
pub(super) fn has(attrs: &[Attribute], name: &str) -> bool {
    attrs.iter().any(|attribute| attribute.path().is_ident(name))
}

/// Whether a type describes whole responses rather than a JSON value.
pub(super) fn is_reply(item: &Item) -> bool {
    match item {
        Item::Struct(item) => item.fields.iter().any(|field| {
            has(&field.attrs, "header") || item.fields.len() == 1 && has(&field.attrs, "body")
        }),
        // An error enum has `#[status]` too, and may also be used as a JSON value.
        Item::Enum(item) => {
            let has_derive = |name| derives(&item.attrs).any(|derive| derive == name);
            item.variants.iter().any(|variant| has(&variant.attrs, "status"))
                && !has_derive("Problem")
                && (has_derive("Schema") || !has_derive("Serialize") && !has_derive("Deserialize"))
        }
        _ => false,
    }
}

/// Whether an attribute makes the field a header, the body or the status.
pub(super) fn is_marked(field: &syn::Field) -> bool {
    ["header", "body", "status"].iter().any(|name| has(&field.attrs, name))
}

/// Returns the span of a field's name, or of its type if it has none.
pub(super) fn name_span(field: &syn::Field) -> proc_macro2::Span {
    field.ident.as_ref().map_or_else(|| field.ty.span(), syn::Ident::span)
}
