//! Parsers for the option after a parameter's name: `#[query("ids", separator = ",")]` and
//! `#[form("title", multipart)]`.

use proc_macro2::TokenTree;
use syn::{Attribute, Meta};

use super::example;
use crate::parse::finding::Finding;

/// Removes `separator = "…"` from the end of an attribute's arguments, and returns its value.
pub(crate) fn take(attribute: &mut Attribute) -> Result<Option<char>, Finding> {
    let Meta::List(list) = &attribute.meta else { return Ok(None) };
    let mut tokens: Vec<TokenTree> = list.tokens.clone().into_iter().collect();
    let Some(at) = tokens.iter().position(|token| is(token, "separator")) else { return Ok(None) };
    tokens.pop_if(|last| is(last, ","));
    let value = match &tokens.split_off(at)[..] {
        [_, equals, value] if is(equals, "=") => example::json(value.clone().into()),
        _ => None,
    };
    let Some(separator @ ("," | " " | "|")) = value.as_ref().and_then(|value| value.as_str())
    else {
        let message = "`separator` is the last argument and takes \",\", \" \" or \"|\"";
        let help = "write `#[query(\"ids\", separator = \",\")]`; OpenAPI has no other separators";
        return Err(Finding::over(attribute, message, "").with_help(help));
    };
    attribute.meta = with_arguments(list, tokens);
    Ok(separator.chars().next())
}

/// Removes `multipart` from the end of an attribute's arguments. Returns whether it was there.
pub(crate) fn take_multipart(attribute: &mut Attribute) -> bool {
    let Meta::List(list) = &attribute.meta else { return false };
    let mut tokens: Vec<TokenTree> = list.tokens.clone().into_iter().collect();
    tokens.pop_if(|last| is(last, ","));
    let is_found = tokens.pop_if(|last| is(last, "multipart")).is_some();
    if is_found {
        attribute.meta = with_arguments(list, tokens);
    }
    is_found
}

fn is(token: &TokenTree, text: &str) -> bool {
    token.to_string() == text
}

/// Returns the attribute `list` with other arguments. Without any, it loses its parentheses.
fn with_arguments(list: &syn::MetaList, mut tokens: Vec<TokenTree>) -> Meta {
    tokens.pop_if(|last| is(last, ","));
    if tokens.is_empty() {
        Meta::Path(list.path.clone())
    } else {
        Meta::List(syn::MetaList { tokens: tokens.into_iter().collect(), ..list.clone() })
    }
}
