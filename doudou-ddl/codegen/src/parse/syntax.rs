//! Parses the arguments of an attribute.
//!
//! Parsing continues after an error, so that all errors are reported at once.

use std::borrow::Cow;

use doudou_build::syntax::{ModuleId, ident_text};
use proc_macro2::{Delimiter, Group, Spacing, TokenStream, TokenTree};
use syn::{Attribute, Lit, Meta};

use super::problem::{Declared, Problem, SourceSpan};

/// One comma-separated argument: `pk`, `name = "x"`, `index(…)`.
#[derive(Debug)]
pub(super) struct Item {
    pub(super) name: String,
    /// The span of the name.
    pub(super) place: SourceSpan,
    pub(super) value: Value,
}

/// The tokens after an argument's name.
#[derive(Debug)]
pub(super) enum Value {
    /// No value: the argument is a flag.
    Nothing,
    /// The tokens after `=`.
    Assigned(Vec<TokenTree>),
    /// A list in parentheses.
    List(Group),
    /// Tokens that are neither an assignment nor a list.
    Other(Vec<TokenTree>),
}

/// Splits tokens at commas. Empty pieces are omitted.
pub(super) fn split(tokens: TokenStream) -> Vec<Vec<TokenTree>> {
    let mut pieces = vec![Vec::new()];
    for token in tokens {
        match (&token, pieces.last_mut()) {
            (TokenTree::Punct(punct), _) if punct.as_char() == ',' => pieces.push(Vec::new()),
            (_, Some(last)) => last.push(token),
            (_, None) => {}
        }
    }
    pieces.retain(|piece| !piece.is_empty());
    pieces
}

/// Parses a list of arguments. An argument without a name is reported.
pub(super) fn items(
    module: ModuleId,
    tokens: TokenStream,
    problems: &mut Vec<Problem>,
) -> Vec<Item> {
    items_of(module, split(tokens), problems)
}

/// Like [`items`], for tokens that are split already.
pub(super) fn items_of(
    module: ModuleId,
    pieces: Vec<Vec<TokenTree>>,
    problems: &mut Vec<Problem>,
) -> Vec<Item> {
    let mut items = Vec::new();
    for piece in pieces {
        match item(module, piece) {
            Ok(item) => items.push(item),
            Err(place) => problems.push(
                Problem::error(place, "a name is expected here")
                    .help("write `name`, `name = value` or `name(…)`, and a comma between two"),
            ),
        }
    }
    items
}

/// Parses one argument. The error is the span of the unexpected token.
pub(super) fn item(module: ModuleId, piece: Vec<TokenTree>) -> Result<Item, SourceSpan> {
    let mut tokens = piece.into_iter();
    let place = |token: &TokenTree| SourceSpan::new(module, token.span());
    let name = match tokens.next() {
        Some(TokenTree::Ident(name)) => name,
        Some(other) => return Err(place(&other)),
        None => return Err(SourceSpan::new(module, proc_macro2::Span::call_site())),
    };
    let mut rest: Vec<TokenTree> = tokens.collect();
    let value = match &rest[..] {
        [] => Value::Nothing,
        [TokenTree::Punct(equals), value @ ..]
            if equals.as_char() == '='
                && (equals.spacing() == Spacing::Alone || !value.is_empty()) =>
        {
            rest.remove(0);
            Value::Assigned(rest)
        }
        [TokenTree::Group(group)] if group.delimiter() == Delimiter::Parenthesis => {
            Value::List(group.clone())
        }
        _ => Value::Other(rest),
    };
    Ok(Item { place: SourceSpan::new(module, name.span()), name: ident_text(&name), value })
}

/// Returns the value of a string literal.
pub(super) fn text(module: ModuleId, tokens: &[TokenTree]) -> Option<Declared<String>> {
    match tokens {
        [TokenTree::Literal(literal)] => {
            let written = literal.to_string();
            let value = match written.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')) {
                // syn would decode the literal twice, one character at a time.
                Some(plain) if !plain.contains(['\\', '\r']) => plain.to_owned(),
                _ if let Lit::Str(text) = Lit::new(literal.clone()) => text.value(),
                _ => return None,
            };
            Some(Declared { value, place: SourceSpan::new(module, literal.span()) })
        }
        [TokenTree::Group(group)] if group.delimiter() == Delimiter::None => {
            text(module, &group.stream().into_iter().collect::<Vec<_>>())
        }
        _ => None,
    }
}

/// Returns the value of an integer literal.
fn number(tokens: &[TokenTree]) -> Option<u32> {
    match tokens {
        [TokenTree::Literal(literal)] => match Lit::new(literal.clone()) {
            Lit::Int(number) => number.base10_parse().ok(),
            _ => None,
        },
        _ => None,
    }
}

/// Returns the span of the tokens, or `otherwise` if there are none.
pub(super) fn extent(module: ModuleId, tokens: &[TokenTree], otherwise: SourceSpan) -> SourceSpan {
    match tokens {
        [] => otherwise,
        [first, .., last] => {
            let span = first.span().join(last.span()).unwrap_or_else(|| first.span());
            SourceSpan::new(module, span)
        }
        [only] => SourceSpan::new(module, only.span()),
    }
}

impl Item {
    /// Returns the span of the value.
    pub(super) fn value_place(&self) -> SourceSpan {
        match &self.value {
            Value::Nothing => self.place,
            Value::Assigned(tokens) | Value::Other(tokens) => {
                extent(self.place.module, tokens, self.place)
            }
            Value::List(group) => SourceSpan::new(self.place.module, group.span()),
        }
    }

    /// Expects the form `name = "text"`.
    pub(super) fn text(&self, problems: &mut Vec<Problem>) -> Option<Declared<String>> {
        let found = match &self.value {
            Value::Assigned(tokens) => text(self.place.module, tokens),
            _ => None,
        };
        if found.is_none() {
            self.refuse(
                "takes a string literal",
                &format!("write `{} = \"…\"`", self.name),
                problems,
            );
        }
        found
    }

    /// Expects `name = "a"` or `name = ["a", "b"]`. Returns the first text and the others.
    pub(super) fn first_and_rest(
        &self,
        problems: &mut Vec<Problem>,
    ) -> (Option<String>, Vec<String>) {
        if let Value::Assigned(tokens) = &self.value
            && let [TokenTree::Group(list)] = &tokens[..]
            && list.delimiter() == Delimiter::Bracket
        {
            let texts: Option<Vec<String>> = split(list.stream())
                .iter()
                .map(|piece| Some(text(self.place.module, piece)?.value))
                .collect();
            if let Some([first, rest @ ..]) = texts.as_deref() {
                return (Some(first.clone()), rest.to_vec());
            }
        }
        // This also reports a list that is empty or has other values than strings.
        (self.string(problems), Vec::new())
    }

    /// Like [`text`](Self::text), without the span.
    pub(super) fn string(&self, problems: &mut Vec<Problem>) -> Option<String> {
        self.text(problems).map(|declared| declared.value)
    }

    /// Expects the form `name(a, b)`, and returns the pieces between the commas.
    pub(super) fn list(&self, example: &str, problems: &mut Vec<Problem>) -> Vec<Vec<TokenTree>> {
        if let Value::List(group) = &self.value {
            return split(group.stream());
        }
        let help = format!("write `{}({example})`", self.name);
        self.refuse("takes names in brackets", &help, problems);
        Vec::new()
    }

    /// Expects the form `name = 8`.
    pub(super) fn number(&self, problems: &mut Vec<Problem>) -> Option<u32> {
        let found = match &self.value {
            Value::Assigned(tokens) => number(tokens),
            _ => None,
        };
        if found.is_none() {
            self.refuse("takes a whole number", &format!("write `{} = 1`", self.name), problems);
        }
        found
    }

    /// Expects a name without a value, and returns whether it is one.
    pub(super) fn flag(&self, problems: &mut Vec<Problem>) -> bool {
        let is_flag = matches!(self.value, Value::Nothing);
        if !is_flag {
            self.refuse("takes no value", &format!("write `{}` alone", self.name), problems);
        }
        is_flag
    }

    /// Reports a value of the wrong form.
    pub(super) fn refuse(&self, what: &str, help: &str, problems: &mut Vec<Problem>) {
        let message = format!("`{}` {what}", self.name);
        problems.push(Problem::error(self.value_place(), message).help(help));
    }
}

/// Returns the attributes. The module tree has evaluated each `cfg_attr`; in a file that is parsed
/// only for editing, its condition counts as true.
pub(super) fn metas(attributes: &[Attribute]) -> Vec<Cow<'_, Meta>> {
    let mut metas = Vec::with_capacity(attributes.len());
    for attribute in attributes {
        match &attribute.meta {
            Meta::List(list) if list.path.is_ident("cfg_attr") => {
                for piece in split(list.tokens.clone()).into_iter().skip(1) {
                    let tokens: TokenStream = piece.into_iter().collect();
                    metas.extend(syn::parse2::<Meta>(tokens).ok().map(Cow::Owned));
                }
            }
            meta => metas.push(Cow::Borrowed(meta)),
        }
    }
    metas
}
