//! Reads `#[sqlx(…)]` attributes, so that columns get the names that sqlx expects.
//!
//! Invalid attributes are ignored here because sqlx reports them.

use proc_macro2::{Span, TokenTree};
use syn::{Attribute, Lit, Meta};

use super::names::RenameRule;
use super::syntax::{metas, split};

/// The sqlx attributes of a struct or an enum.
#[derive(Debug, Default)]
pub(super) struct Container {
    pub(super) rename_all: Option<RenameRule>,
    pub(super) transparent: bool,
    pub(super) type_name: Option<String>,
}

/// The sqlx attributes of a field or a variant.
#[derive(Default)]
pub(super) struct Child {
    pub(super) rename: Option<(String, Span)>,
    pub(super) flatten: bool,
    pub(super) skip: bool,
    pub(super) json: bool,
    /// The type that is read from the row instead of the field's.
    pub(super) try_from: Option<syn::Type>,
}

pub(super) fn container(attributes: &[Attribute]) -> Container {
    let mut container = Container::default();
    for (name, value, _) in declared(attributes) {
        match &*name {
            "rename_all" => {
                let rule =
                    RenameRule::ALL.into_iter().find(|(text, _)| Some(*text) == value.as_deref());
                container.rename_all = rule.map(|(_, rule)| rule);
            }
            "type_name" => container.type_name = value,
            "transparent" => container.transparent = true,
            _ => {}
        }
    }
    container
}

pub(super) fn child(attributes: &[Attribute]) -> Child {
    let mut child = Child::default();
    for (name, value, span) in declared(attributes) {
        match &*name {
            "rename" => child.rename = value.map(|name| (name, span)),
            "flatten" => child.flatten = true,
            "skip" => child.skip = true,
            "json" => child.json = true,
            "try_from" => child.try_from = value.and_then(|ty| syn::parse_str(&ty).ok()),
            _ => {}
        }
    }
    child
}

/// Returns the name, string value and value span of each item in `#[sqlx(…)]`.
fn declared(attributes: &[Attribute]) -> Vec<(String, Option<String>, Span)> {
    arguments(attributes, "sqlx")
}

/// Like [`declared`], for any attribute.
pub(super) fn arguments(
    attributes: &[Attribute],
    attribute: &str,
) -> Vec<(String, Option<String>, Span)> {
    let mut declared = Vec::new();
    for meta in metas(attributes) {
        let Meta::List(list) = &*meta else { continue };
        if !list.path.is_ident(attribute) {
            continue;
        }
        for piece in split(list.tokens.clone()) {
            let Some(TokenTree::Ident(name)) = piece.first() else { continue };
            let value = match piece.last() {
                Some(TokenTree::Literal(literal)) => match Lit::new(literal.clone()) {
                    Lit::Str(text) => Some((text.value(), literal.span())),
                    _ => None,
                },
                _ => None,
            };
            let (value, span) =
                value.map_or((None, name.span()), |(text, span)| (Some(text), span));
            declared.push((name.to_string(), value, span));
        }
    }
    declared
}
