//! Small questions about syn's trees.

use std::collections::BTreeSet;

use quote::ToTokens;
use syn::spanned::Spanned;
use syn::{Attribute, GenericArgument, Item, Meta, PathArguments};

use crate::model::ident_text;

/// Attributes that are known not to be macros with an unread effect on a type.
const READ_ATTRIBUTES: &str = "allow apply cfg cfg_attr cfg_eval dd deny deprecated doc example expect forbid garde \
                               must_use non_exhaustive repr schema skip skip_serializing_none sqlx warn";

/// Returns the text of the doc comments as rustdoc reads it: without the margin of a block comment,
/// and without their common indentation.
pub fn docs<'a>(attributes: impl IntoIterator<Item = &'a Attribute>) -> String {
    let mut lines = Vec::new();
    for attribute in attributes {
        let Meta::NameValue(pair) = &attribute.meta else { continue };
        let syn::Expr::Lit(syn::ExprLit { lit: syn::Lit::Str(text), .. }) = &pair.value else {
            continue;
        };
        if !pair.path.is_ident("doc") {
            continue;
        }
        // All tokens of a comment have its span. Unlike `#[doc]`, a comment starts with a space.
        let is_comment = attribute.pound_token.span.start() == text.span().start();
        match text.value() {
            text if !is_comment => lines.extend(text.split('\n').map(|line| format!(" {line}"))),
            text if text.contains('\n') => lines.extend(block_lines(&text)),
            text => lines.push(text),
        }
    }
    join_without_indentation(&lines)
}

/// Joins lines without their common indentation and without trailing white space.
fn join_without_indentation(lines: &[String]) -> String {
    let indent = |line: &String| line.len() - line.trim_start().len();
    let shared = lines.iter().filter(|line| !line.trim().is_empty()).map(indent).min().unwrap_or(0);
    let lines = lines.iter().map(|line| line.get(shared..).unwrap_or_default().trim_end());
    lines.collect::<Vec<_>>().join("\n").trim().to_owned()
}

/// Returns the lines of a block comment, without the stars that all of them have in one column.
fn block_lines(text: &str) -> Vec<String> {
    let mut lines: Vec<&str> = text.lines().collect();
    lines.pop_if(|last| last.trim().chars().all(|character| character == '*'));
    let margin = common_star_column(&lines);

    let lines = lines.into_iter().skip_while(|line| line.is_empty());
    lines.map(|line| without_margin(line, margin).to_owned()).collect()
}

/// Returns the column of the star with which each line of a block comment starts. Blank lines don't
/// count, nor does the first line, which follows the `/**`.
fn common_star_column(lines: &[&str]) -> Option<usize> {
    let mut lines = lines.iter().skip(1).filter(|line| !line.trim().is_empty());
    let column = star_column(lines.next()?)?;
    if lines.all(|line| star_column(line) == Some(column)) { Some(column) } else { None }
}

/// Returns the offset of a `*` that only white space precedes.
fn star_column(line: &str) -> Option<usize> {
    let column = line.find('*')?;
    if line[..column].trim().is_empty() { Some(column) } else { None }
}

/// Removes the indentation and the star of a line whose star is in the column `margin`. A star that
/// text follows directly, as in `*word*`, stays.
fn without_margin(line: &str, margin: Option<usize>) -> &str {
    let Some(column) = margin else { return line };
    if star_column(line) != Some(column) {
        return line;
    }
    let rest = &line[column + 1..];
    if rest.is_empty() || rest.starts_with([' ', '*']) { rest } else { line }
}

/// Lists the attribute macros that run before a type's derives, and so may change their input.
pub(super) fn attribute_macros(attributes: &[Attribute]) -> impl Iterator<Item = &Attribute> {
    let first_derive = attributes.iter().position(|attribute| attribute.path().is_ident("derive"));
    let before_derives = &attributes[..first_derive.unwrap_or(0)];
    before_derives.iter().filter(|attribute| {
        let name = last_name(attribute.path());
        !name.starts_with("serde") && READ_ATTRIBUTES.split(' ').all(|known| known != name)
    })
}

/// Returns the identifiers that occur in a piece of syntax.
pub(super) fn words(syntax: &impl ToTokens) -> BTreeSet<String> {
    let text = syntax.to_token_stream().to_string();
    text.split(|c: char| !c.is_alphanumeric() && c != '_').map(str::to_owned).collect()
}

/// Whether `#[deprecated]` is among the attributes.
pub(crate) fn is_deprecated(attributes: &[Attribute]) -> bool {
    attributes.iter().any(|attribute| attribute.path().is_ident("deprecated"))
}

/// Returns the names of the derived traits, without their paths.
pub(super) fn derives(attrs: &[Attribute]) -> impl Iterator<Item = String> {
    derive_paths(attrs).into_iter().map(|path| last_name(&path))
}

/// Returns the paths of the derived traits.
pub(super) fn derive_paths(attrs: &[Attribute]) -> Vec<syn::Path> {
    let mut paths = Vec::new();
    for attribute in attrs.iter().filter(|attribute| attribute.path().is_ident("derive")) {
        // Rustc reports syntax errors itself.
        let _ = attribute.parse_nested_meta(|meta| {
            paths.push(meta.path);
            Ok(())
        });
    }
    paths
}

/// Returns the last segment of a path.
pub(super) fn last_name(path: &syn::Path) -> String {
    path.segments.last().map_or_default(|segment| ident_text(&segment.ident))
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
            has(&field.attrs, "header") || (item.fields.len() == 1 && has(&field.attrs, "body"))
        }),
        Item::Enum(item) => {
            if !item.variants.iter().any(|variant| has(&variant.attrs, "status")) {
                return false;
            }
            // An error enum has `#[status]` too, and may also be used as a JSON value.
            let has_derive = |name| derives(&item.attrs).any(|derive| derive == name);
            if has_derive("Problem") {
                return false;
            }
            has_derive("Schema") || !(has_derive("Serialize") || has_derive("Deserialize"))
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

/// Whether the attributes of a struct or enum, or those of one of its fields, pass a test.
pub(super) fn any_attributes(item: &Item, test: fn(&[Attribute]) -> bool) -> bool {
    let in_fields = |fields: &syn::Fields| fields.iter().any(|field| test(&field.attrs));
    match item {
        Item::Struct(item) => test(&item.attrs) || in_fields(&item.fields),
        Item::Enum(item) => {
            test(&item.attrs) || item.variants.iter().any(|variant| in_fields(&variant.fields))
        }
        _ => false,
    }
}

/// Whether a type is `&'static str`.
pub(super) fn is_static_str(ty: &syn::Type) -> bool {
    let syn::Type::Reference(reference) = ty else { return false };
    reference.lifetime.as_ref().is_some_and(|lifetime| lifetime.ident == "static")
        && matches!(&*reference.elem, syn::Type::Path(text) if text.path.is_ident("str"))
}
