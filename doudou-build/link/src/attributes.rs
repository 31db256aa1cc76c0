//! Reads the attributes of Rust items.

use syn::punctuated::Punctuated;
use syn::{Attribute, Expr, ExprLit, Lit, Meta, Token};

/// Returns the arguments of all attributes with a name: `a` and `b = 1` for `#[name(a, b = 1)]`.
pub fn arguments(attributes: &[Attribute], name: &str) -> Vec<Meta> {
    let named = attributes.iter().filter(|attribute| attribute.path().is_ident(name));
    let parser = Punctuated::<Meta, Token![,]>::parse_terminated;
    named.filter_map(|attribute| attribute.parse_args_with(parser).ok()).flatten().collect()
}

/// Finds the first argument that has one of the names.
pub fn find<'a>(arguments: &'a [Meta], names: &[&str]) -> Option<&'a Meta> {
    arguments.iter().find(|argument| ends_with(argument.path(), names))
}

/// Whether the last segment of a path is one of the names.
pub fn ends_with(path: &syn::Path, names: &[&str]) -> bool {
    path.segments.last().is_some_and(|last| names.iter().any(|name| last.ident == name))
}

/// Returns the string of `name = "string"`.
pub fn string(argument: &Meta) -> Option<String> {
    match &argument.require_name_value().ok()?.value {
        Expr::Lit(ExprLit { lit: Lit::Str(text), .. }) => Some(text.value()),
        _ => None,
    }
}
