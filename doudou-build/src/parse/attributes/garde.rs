//! Parser for `#[garde(…)]`, following the syntax of garde 0.23.

use proc_macro2::TokenStream;
use syn::ext::IdentExt;
use syn::parse::ParseStream;
use syn::{Attribute, Expr, Ident, Token};

use crate::model::GardeOptions;

/// A rule with unparsed arguments.
pub(crate) struct RuleSyntax {
    pub(crate) name: Ident,
    pub(crate) arguments: TokenStream,
}

/// Parses arguments such as `chars, min = 1` into names with optional values.
pub(crate) fn parse_bounds(input: ParseStream<'_>) -> syn::Result<Vec<(String, Option<Expr>)>> {
    let mut bounds = Vec::new();
    while !input.is_empty() {
        let name = Ident::parse_any(input)?.to_string();
        let value = match input.parse::<Option<Token![=]>>()? {
            Some(_) => Some(input.parse()?),
            None => None,
        };
        bounds.push((name, value));
        if input.parse::<Option<Token![,]>>()?.is_none() && !input.is_empty() {
            return Err(input.error("a comma is missing"));
        }
    }
    Ok(bounds)
}

/// Parses a list of rules such as `ascii, length(min = 1)`.
pub(crate) fn parse_rules(input: ParseStream<'_>) -> syn::Result<Vec<RuleSyntax>> {
    let mut rules = Vec::new();
    while !input.is_empty() {
        let name = Ident::parse_any(input)?;
        let arguments = if input.peek(syn::token::Paren) {
            let content;
            syn::parenthesized!(content in input);
            content.parse()?
        } else {
            TokenStream::new()
        };
        // Skip `cond = …`, which appears among the rules inside `if`.
        if input.parse::<Option<Token![=]>>()?.is_some() {
            input.parse::<Expr>()?;
        }
        rules.push(RuleSyntax { name, arguments });
        if input.parse::<Option<Token![,]>>()?.is_none() && !input.is_empty() {
            return Err(input.error("a comma is missing"));
        }
    }
    Ok(rules)
}

/// Parses the `#[garde(…)]` attributes of an item. Garde reports syntax errors itself.
fn written_options(attributes: &[Attribute]) -> Vec<RuleSyntax> {
    let attributes = attributes.iter().filter(|attribute| attribute.path().is_ident("garde"));
    attributes.flat_map(|attribute| attribute.parse_args_with(parse_rules)).flatten().collect()
}

/// Returns the type in `#[garde(context(Type))]` or `#[garde(context(Type as name))]`.
pub(crate) fn context(attributes: &[Attribute]) -> Option<syn::Path> {
    let option = written_options(attributes).into_iter().find(|option| option.name == "context")?;
    let type_tokens = option.arguments.into_iter().take_while(|token| token.to_string() != "as");
    syn::parse2(type_tokens.collect()).ok()
}

/// Returns the effect of the `#[garde(…)]` attributes of a struct or enum.
pub(crate) fn options(attributes: &[Attribute]) -> GardeOptions {
    let options = written_options(attributes);
    let has = |name: &str| options.iter().any(|option| option.name == name);
    GardeOptions {
        transparent: has("transparent"),
        has_rules: has("custom"),
        ..GardeOptions::default()
    }
}

/// Whether garde applies a field's rules as they are written, under its name and with the context
/// of its type.
pub(crate) fn is_plain(attributes: &[Attribute]) -> bool {
    written_options(attributes).iter().all(|rule| match &*rule.name.to_string() {
        "adapt" | "rename" | "skip" => false,
        "dive" => rule.arguments.is_empty(),
        _ => true,
    })
}
