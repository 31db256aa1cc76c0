//! Parser for `#[example(…)]`, a JSON value written as Rust tokens.

use proc_macro2::{Delimiter, TokenStream, TokenTree};
use serde_json::{Map, Number, Value};
use syn::{Attribute, Lit, Meta};

use crate::parse::finding::Finding;

/// Parses the value of `#[example(…)]`, or else that of utoipa's `#[schema(example = …)]`.
pub(crate) fn read(attributes: &[Attribute]) -> Result<Option<Value>, Finding> {
    let Some(attribute) = attributes.iter().find(|attribute| attribute.path().is_ident("example"))
    else {
        let schemas = attributes.iter().filter(|attribute| attribute.path().is_ident("schema"));
        return Ok(schemas.flat_map(options).find_map(|option| of_option(&option)));
    };
    let read = match &attribute.meta {
        Meta::List(list) => json(list.tokens.clone()),
        _ => None,
    };
    read.map(Some).ok_or_else(|| {
        Finding::over(attribute, "this isn't a JSON value", "").with_help(
            "write a string, a number, `true`, `false`, `null`, `[1, 2]` or `{\"key\": \"value\"}`: `#[example(\"jack\")]`",
        )
    })
}

/// Returns the comma-separated options of an attribute. Each has at least one token.
pub(crate) fn options(attribute: &Attribute) -> Vec<Vec<TokenTree>> {
    let tokens: Vec<_> =
        attribute.meta.require_list().into_iter().flat_map(|list| list.tokens.clone()).collect();
    let mut options = Vec::new();
    let mut current: Vec<TokenTree> = Vec::new();
    // The commas between type arguments, as in `value_type = BTreeMap<String, u8>`, end no option.
    let mut open_brackets = 0_usize;
    for token in tokens {
        let key = current.first();
        let is_type =
            matches!(key, Some(TokenTree::Ident(key)) if key == "value_type" || key == "as");
        match &token {
            TokenTree::Punct(punct) if punct.as_char() == '<' && is_type => open_brackets += 1,
            TokenTree::Punct(punct) if punct.as_char() == '>' => {
                open_brackets = open_brackets.saturating_sub(1);
            }
            TokenTree::Punct(punct) if punct.as_char() == ',' && open_brackets == 0 => {
                options.push(std::mem::take(&mut current));
                continue;
            }
            _ => {}
        }
        current.push(token);
    }
    options.push(current);
    options.retain(|option| !option.is_empty());
    options
}

/// Returns the value of utoipa's option `example = 7` or `example = json!([7])`.
pub(crate) fn of_option(option: &[TokenTree]) -> Option<Value> {
    match option {
        [TokenTree::Ident(key), ..] if key != "example" => None,
        [.., TokenTree::Ident(name), _, TokenTree::Group(group)] if name == "json" => {
            json(group.stream())
        }
        // Skip the key and the `=`.
        _ => value(option.get(2..)?),
    }
}

/// Parses tokens as JSON.
pub(crate) fn json(tokens: TokenStream) -> Option<Value> {
    let tokens: Vec<TokenTree> = tokens.into_iter().collect();
    value(&tokens)
}

fn value(tokens: &[TokenTree]) -> Option<Value> {
    match tokens {
        [TokenTree::Punct(minus), rest @ TokenTree::Literal(_)] if minus.as_char() == '-' => {
            match value(std::slice::from_ref(rest))? {
                Value::Number(number) => negative(&number),
                _ => None,
            }
        }
        [TokenTree::Ident(word)] => match &*word.to_string() {
            "true" => Some(Value::Bool(true)),
            "false" => Some(Value::Bool(false)),
            "null" => Some(Value::Null),
            _ => None,
        },
        [TokenTree::Literal(literal)] => literal_value(&Lit::new(literal.clone())),
        [TokenTree::Group(group)] => {
            let inner: Vec<TokenTree> = group.stream().into_iter().collect();
            match group.delimiter() {
                Delimiter::Bracket => {
                    parts(&inner).map(value).collect::<Option<Vec<_>>>().map(Value::Array)
                }
                Delimiter::Brace => object(&inner),
                // An invisible group from a macro expansion.
                Delimiter::None => value(&inner),
                Delimiter::Parenthesis => None,
            }
        }
        _ => None,
    }
}

/// Parses the tokens between the braces of an object.
fn object(tokens: &[TokenTree]) -> Option<Value> {
    let mut members = Map::new();
    for member in parts(tokens) {
        let [TokenTree::Literal(key), TokenTree::Punct(colon), rest @ ..] = member else {
            return None;
        };
        if colon.as_char() != ':' {
            return None;
        }
        let Value::String(key) = literal_value(&Lit::new(key.clone()))? else { return None };
        members.insert(key, value(rest)?);
    }
    Some(Value::Object(members))
}

/// Splits tokens at commas, allowing a trailing comma.
fn parts(tokens: &[TokenTree]) -> impl Iterator<Item = &[TokenTree]> {
    let is_comma =
        |token: &TokenTree| matches!(token, TokenTree::Punct(punct) if punct.as_char() == ',');
    // `split` yields one empty part for an empty slice, but an empty list has no parts.
    let count = if tokens.is_empty() { 0 } else { usize::MAX };
    let ends_with_comma = tokens.last().is_some_and(is_comma);
    let tokens = if ends_with_comma { &tokens[..tokens.len() - 1] } else { tokens };
    tokens.split(is_comma).take(count)
}

/// Converts a Rust literal to JSON.
pub(crate) fn literal_value(literal: &Lit) -> Option<Value> {
    match literal {
        Lit::Str(text) => Some(Value::String(text.value())),
        Lit::Char(char) => Some(Value::String(char.value().to_string())),
        Lit::Bool(bool) => Some(Value::Bool(bool.value)),
        Lit::Int(number) => number.base10_parse::<u64>().ok().map(Value::from),
        Lit::Float(number) => {
            number.base10_parse().ok().and_then(Number::from_f64).map(Value::Number)
        }
        _ => None,
    }
}

/// Negates a number. Returns `None` on overflow.
pub(crate) fn negative(number: &Number) -> Option<Value> {
    if let Some(whole) = number.as_u64() {
        return 0_i64.checked_sub_unsigned(whole).map(Value::from);
    }
    Number::from_f64(-number.as_f64()?).map(Value::Number)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Option<Value> {
        text.parse().ok().and_then(json)
    }

    #[test]
    fn every_value_of_json_can_be_written() {
        for text in [
            "\"text\"",
            "1",
            "-1",
            "1.5",
            "-0.5",
            "true",
            "null",
            "[]",
            "[1, [2], {\"a\": null}]",
            "{}",
            "{\"k\": -9223372036854775808, \"l\": 18446744073709551615}",
        ] {
            assert_eq!(read(text), serde_json::from_str(text).ok(), "{text}");
        }
        assert_eq!(read("[1, 2,]"), Some(Value::from(vec![1, 2])));
        assert_eq!(read("'c'"), Some(Value::from("c")));
    }

    #[test]
    fn invalid_json_is_rejected() {
        for text in ["", "x", "(1)", "[,]", "{1: 2}", "{\"a\" 1}", "--1", "-true", "1 2", "b\"x\""]
        {
            assert_eq!(read(text), None, "{text}");
        }
    }
}
