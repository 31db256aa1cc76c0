//! Parser for `separator` in `#[query("ids", separator = ",")]`.

use proc_macro2::TokenTree;
use syn::{Attribute, Meta};

use super::example;
use crate::parse::finding::Finding;

/// Removes `separator = "…"` from the end of an attribute's arguments, and returns its value.
pub(crate) fn take(attribute: &mut Attribute) -> Result<Option<char>, Finding> {
    let Meta::List(list) = &attribute.meta else { return Ok(None) };
    let is = |token: &TokenTree, text: &str| token.to_string() == text;
    let mut tokens: Vec<TokenTree> = list.tokens.clone().into_iter().collect();
    let Some(at) = tokens.iter().position(|token| is(token, "separator")) else { return Ok(None) };
    tokens.pop_if(|last| is(last, ","));
    let value = match &tokens.split_off(at)[..] {
        [_, equals, value] if is(equals, "=") => example::json(value.clone().into()),
        _ => None,
    };
    let Some(separator @ ("," | " " | "|")) = value.as_ref().and_then(|it| it.as_str()) else {
        let message = "`separator` is the last argument and takes \",\", \" \" or \"|\"";
        let help = "write `#[query(\"ids\", separator = \",\")]`; OpenAPI has no other separators";
        return Err(Finding::over(attribute, message, "").with_help(help));
    };
    tokens.pop_if(|last| is(last, ","));
    attribute.meta = match tokens.is_empty() {
        true => Meta::Path(list.path.clone()),
        false => Meta::List(syn::MetaList { tokens: tokens.into_iter().collect(), ..list.clone() }),
    };
    Ok(separator.chars().next())
}
