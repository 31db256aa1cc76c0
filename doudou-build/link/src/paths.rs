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
        let mut range = token.span().byte_range();
        match (&tokens[..index], token) {
            (_, Group(group)) => paths.extend(find(group.stream())),
            ([.., Punct(quote)], _) if quote.as_char() == '\'' => {}
            (before, Ident(ident)) => {
                let mut segments = Vec::new();
                if let [rest @ .., Punct(first), Punct(second)] = before
                    && (first.as_char(), first.spacing(), second.as_char())
                        == (':', Spacing::Joint, ':')
                {
                    range.start = first.span().byte_range().start;
                    let continues =
                        matches!(rest.last(), Some(Ident(word)) if word != "impl" && word != "for");
                    if let Some(head) = paths.pop_if(|_| continues) {
                        segments = head.segments;
                        range.start = head.range.start;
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

/// Splits `a::r#b` into `a` and `b`.
pub fn split(path: &str) -> Vec<String> {
    path.split("::")
        .filter(|segment| !segment.is_empty())
        .map(|segment| ident_text(&segment))
        .collect()
}
