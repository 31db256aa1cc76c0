//! Finds the paths in a piece of syntax. Tokens are searched, so macro arguments are included.

use std::ops::Range;

use doudou_build::syntax::ident_text;
use proc_macro2::{Spacing, TokenStream, TokenTree};

/// Identifiers joined by `::`.
#[derive(Debug)]
pub struct WrittenPath {
    /// The identifiers, without `r#`.
    pub segments: Vec<String>,
    /// The path's byte range in the source file, including a leading `::`.
    pub range: Range<usize>,
}

/// Returns the paths in source order. Lifetimes are skipped.
pub fn find(tokens: TokenStream) -> Vec<WrittenPath> {
    use TokenTree::{Group, Ident, Punct};
    let tokens: Vec<TokenTree> = tokens.into_iter().collect();
    let mut paths: Vec<WrittenPath> = Vec::new();
    for (index, token) in tokens.iter().enumerate() {
        match (&tokens[..index], token) {
            (_, Group(group)) => paths.extend(find(group.stream())),
            ([.., Punct(quote)], _) if quote.as_char() == '\'' => {}
            (before, Ident(ident)) => {
                let mut segments = Vec::new();
                let mut range = token.span().byte_range();
                if let [rest @ .., Punct(first), Punct(second)] = before
                    && is_path_separator(first, second)
                {
                    // In `impl ::a::B for ::c::D`, the `::` after each keyword starts a new path.
                    let continues_path =
                        matches!(rest.last(), Some(Ident(word)) if word != "impl" && word != "for");
                    if continues_path && let Some(head) = paths.pop() {
                        segments = head.segments;
                        range.start = head.range.start;
                    } else {
                        range.start = first.span().byte_range().start;
                    }
                }
                segments.push(ident_text(ident));
                paths.push(WrittenPath { segments, range });
            }
            _ => {}
        }
    }
    paths
}

/// Whether two adjacent tokens form `::`.
fn is_path_separator(first: &proc_macro2::Punct, second: &proc_macro2::Punct) -> bool {
    first.as_char() == ':' && first.spacing() == Spacing::Joint && second.as_char() == ':'
}

/// Splits `a::r#b` into `a` and `b`.
pub fn split(path: &str) -> Vec<String> {
    path.split("::")
        .filter(|segment| !segment.is_empty())
        .map(|segment| ident_text(&segment))
        .collect()
}
