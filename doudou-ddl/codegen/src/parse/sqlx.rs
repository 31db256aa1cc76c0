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
    for Argument { name, value, .. } in arguments(attributes, "sqlx") {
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
    for Argument { name, value, span } in arguments(attributes, "sqlx") {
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

/// One argument of an attribute, such as `skip` or `rename = "a"`.
pub(super) struct Argument {
    pub(super) name: String,
    /// The value, if it is a string literal.
    pub(super) value: Option<String>,
    /// The span of that value, or else of the name.
    span: Span,
}

/// Returns the arguments of all attributes with the name `attribute`.
pub(super) fn arguments(attributes: &[Attribute], attribute: &str) -> Vec<Argument> {
    let mut arguments = Vec::new();
    for meta in metas(attributes) {
        let Meta::List(list) = &*meta else { continue };
        if !list.path.is_ident(attribute) {
            continue;
        }
        for piece in split(list.tokens.clone()) {
            let Some(TokenTree::Ident(name)) = piece.first() else { continue };
            let mut argument = Argument { name: name.to_string(), value: None, span: name.span() };
            if let Some(TokenTree::Literal(literal)) = piece.last()
                && let Lit::Str(text) = Lit::new(literal.clone())
            {
                argument.value = Some(text.value());
                argument.span = literal.span();
            }
            arguments.push(argument);
        }
    }
    arguments
}
