//! Finds expressions by their tokens, so that those in macro calls are found too.

use std::ops::Range;

use proc_macro2::{Delimiter, Group, TokenStream, TokenTree};

/// A place that creates a value of a struct.
pub(super) struct Literal {
    /// The struct's name.
    pub(super) name: Range<usize>,
    /// The fields in their braces; `None` for a unit struct.
    pub(super) fields: Option<Group>,
}

/// Calls `visit` with the tokens before and from each position, at any depth.
fn walk(tokens: TokenStream, visit: &mut impl FnMut(&[TokenTree], &[TokenTree])) {
    let tokens: Vec<TokenTree> = tokens.into_iter().collect();
    for (index, token) in tokens.iter().enumerate() {
        visit(&tokens[..index], &tokens[index..]);
        if let TokenTree::Group(group) = token {
            walk(group.stream(), visit);
        }
    }
}

/// Whether a token is this identifier or punctuation.
pub(super) fn is(token: &TokenTree, text: &str) -> bool {
    !matches!(token, TokenTree::Group(_)) && token.to_string() == text
}

/// Removes the `a::b::` of a path from the tokens before its last segment.
fn before_path(mut tokens: &[TokenTree]) -> &[TokenTree] {
    while let [rest @ .., TokenTree::Ident(_), one, other] = tokens
        && is(one, ":")
        && is(other, ":")
    {
        tokens = rest;
    }
    tokens
}

/// Finds `Name { … }` where it is an expression that lists all fields.
pub(super) fn literals(tokens: TokenStream, name: &str) -> Vec<Literal> {
    let mut found = Vec::new();
    walk(tokens, &mut |before, from| {
        let [ident, TokenTree::Group(fields), after @ ..] = from else { return };
        if !is(ident, name) || fields.delimiter() != Delimiter::Brace {
            return;
        }
        // The name may be a return type before a body, or be part of an item or a pattern.
        let is_other_syntax = match before_path(before) {
            [.., minus, arrow] if is(minus, "-") && is(arrow, ">") => true,
            [.., last] => ["struct", "impl", "for", "let"].iter().any(|keyword| is(last, keyword)),
            [] => false,
        };
        let is_pattern = after.first().is_some_and(|next| is(next, "=") || is(next, ":"));
        if is_other_syntax || is_pattern {
            return;
        }

        let parsed = syn::parse2::<syn::ExprStruct>(from[..2].iter().cloned().collect());
        let lists_all_fields = parsed.is_ok_and(|literal| literal.dot2_token.is_none());
        if lists_all_fields {
            found.push(Literal { name: ident.span().byte_range(), fields: Some(fields.clone()) });
        }
    });
    found
}

/// Finds a unit struct as the first argument of a function `new`, as in `ShopServer::new(App)`.
pub(super) fn unit_literals(tokens: TokenStream, name: &str) -> Vec<Literal> {
    let mut found = Vec::new();
    for arguments in calls(tokens, &["new"]) {
        let first_argument = arguments.stream().into_iter().take_while(|token| !is(token, ","));
        if let Some(last_token) = first_argument.last()
            && is(&last_token, name)
        {
            found.push(Literal { name: last_token.span().byte_range(), fields: None });
        }
    }
    found
}

/// Returns the arguments of each call that follows these tokens, such as `.` and `registry`.
pub(super) fn calls(tokens: TokenStream, callee: &[&str]) -> Vec<Group> {
    let mut found = Vec::new();
    walk(tokens, &mut |before, from| {
        if let [TokenTree::Group(arguments), ..] = from
            && arguments.delimiter() == Delimiter::Parenthesis
            && let Some(start) = before.len().checked_sub(callee.len())
            && before[start..].iter().zip(callee).all(|(token, text)| is(token, text))
        {
            found.push(arguments.clone());
        }
    });
    found
}

/// Whether the tokens have an identifier of this name that doesn't start a path.
pub(crate) fn mentions(tokens: TokenStream, name: &str) -> bool {
    let mut found = false;
    walk(tokens, &mut |_, from| {
        let starts_path = matches!(from, [_, one, other, ..] if is(one, ":") && is(other, ":"));
        found |= is(&from[0], name) && !starts_path;
    });
    found
}
