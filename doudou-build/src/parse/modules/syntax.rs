//! Helpers that parse a file, and that read single pieces of syntax.

use syn::spanned::Spanned;
use syn::{Attribute, ImplItem, Item};

use crate::diagnostics::{Diagnostic, Reporter};
use crate::model::ident_text;
use crate::parse::finding::Finding;
use crate::source::Span;

/// The number of leading path segments that a module must share with the declaring module in
/// order to see a name: 0 for `pub`, 1 for `pub(crate)`, all of them for a private name.
pub(super) type Visibility = usize;

/// Reads a visibility that is written in a module whose path has `depth` segments.
pub(super) fn visibility(written: &syn::Visibility, depth: usize) -> Visibility {
    match written {
        syn::Visibility::Public(_) => 0,
        syn::Visibility::Inherited => depth,
        syn::Visibility::Restricted(scope) => {
            segments_of(&scope.path).iter().fold(depth, |depth, segment| match &**segment {
                "crate" => 1,
                "self" => depth,
                "super" => depth.saturating_sub(1),
                _ => depth + 1,
            })
        }
    }
}

/// Returns the name and the visibility of an item that paths can refer to.
pub(super) fn declaration(item: &Item) -> Option<(String, &syn::Visibility)> {
    let (ident, visibility) = match item {
        Item::Struct(item) => (&item.ident, &item.vis),
        Item::Enum(item) => (&item.ident, &item.vis),
        Item::Type(item) => (&item.ident, &item.vis),
        Item::Union(item) => (&item.ident, &item.vis),
        Item::Trait(item) => (&item.ident, &item.vis),
        Item::Mod(item) => (&item.ident, &item.vis),
        Item::Const(item) => (&item.ident, &item.vis),
        Item::Static(item) => (&item.ident, &item.vis),
        Item::Fn(item) => (&item.sig.ident, &item.vis),
        _ => return None,
    };
    Some((ident_text(ident), visibility))
}

pub(super) fn to_diagnostic(file: usize, finding: Finding, reporter: Reporter) -> Diagnostic {
    let mut span = Span::new(file, finding.tokens.span().byte_range());
    if let Some(within) = finding.within {
        // Skips the opening quote of the literal.
        span = span.part(within.start + 1..within.end + 1);
    }
    let mut diagnostic = Diagnostic::error(finding.message, span, finding.label).by(reporter);
    diagnostic.severity = finding.severity;
    diagnostic.help = finding.help;
    diagnostic
}

/// Parses the text of the source file with the index `file`.
pub(crate) fn parse_file(text: &str, file: usize) -> Result<syn::File, Box<Diagnostic>> {
    if let Some(at) = too_deep(text) {
        let error =
            Diagnostic::error("the code is nested too deeply", Span::new(file, at..at + 1), "");
        return Err(Box::new(error.with_help("move an inner part into an item of its own")));
    }
    crate::source::parse_rust(text).map_err(|error| {
        let cause = match error.to_string() {
            cause if cause.contains("token stream") => "unbalanced bracket or quote".to_owned(),
            cause => cause,
        };
        let message = format!("this file can't be parsed: {cause}");
        let span = Span::new(file, error.span().byte_range());
        Box::new(Diagnostic::error(message, span, "").by(Reporter::Rustc))
    })
}

/// Returns the offset at which nesting is deep enough to overflow the parser's stack. Brackets in
/// strings and comments count too, which is harmless at this depth.
fn too_deep(text: &str) -> Option<usize> {
    const MAX_NESTING: usize = 100;
    // Comments often contain long rows of `-` or `*`.
    const MAX_PREFIX_OPERATORS: usize = 10 * MAX_NESTING;
    const MAX_TERMS: usize = 50 * MAX_NESTING;

    let mut brackets = 0_usize;
    // A `<` may be a comparison that is never closed, so other brackets and `;` reset this count.
    let mut angle_brackets = 0_usize;
    // Each operator in a row such as `&&&x` nests the expression one level deeper.
    let mut prefix_operators = 0_usize;
    // So does each term of `a + b + c`.
    let mut terms = 0_usize;
    let mut previous = 0;
    for (at, byte) in text.bytes().enumerate() {
        let is_prefix_operator = matches!(byte, b'&' | b'*' | b'!' | b'-');
        prefix_operators = if is_prefix_operator { prefix_operators + 1 } else { 0 };
        terms = match byte {
            b'+' | b'-' | b'*' | b'/' | b'|' | b'&'
                if previous == b' ' && text.as_bytes().get(at + 1) == Some(&b' ') =>
            {
                terms + 1
            }
            b',' | b';' | b'{' | b'"' | b'.' => 0,
            _ => terms,
        };
        match byte {
            b'(' | b'[' | b'{' => {
                brackets += 1;
                angle_brackets = 0;
            }
            b')' | b']' | b'}' => {
                brackets = brackets.saturating_sub(1);
                angle_brackets = 0;
            }
            b'<' => angle_brackets += 1,
            // `->` and `=>` close nothing.
            b'>' if previous != b'-' && previous != b'=' => {
                angle_brackets = angle_brackets.saturating_sub(1);
            }
            b';' => angle_brackets = 0,
            _ => {}
        }

        if brackets > MAX_NESTING
            || angle_brackets > MAX_NESTING
            || terms > MAX_TERMS
            || prefix_operators > MAX_PREFIX_OPERATORS
        {
            return Some(at);
        }
        previous = byte;
    }
    None
}

/// Returns the segments of a path, without generic arguments and without `r#`.
pub fn segments_of(path: &syn::Path) -> Vec<String> {
    path.segments.iter().map(|segment| ident_text(&segment.ident)).collect()
}

/// Creates the error for a file that isn't UTF-8.
pub fn encoding(span: Span) -> Diagnostic {
    Diagnostic::error("this file isn't UTF-8", span, "the first invalid byte")
        .with_help("save the file as UTF-8")
        .by(Reporter::Rustc)
}

/// Lists the lints in `#![forbid(…)]` attributes.
pub(super) fn forbidden_lints(attributes: &[Attribute]) -> Vec<String> {
    let mut lints = Vec::new();
    for attribute in attributes.iter().filter(|attribute| attribute.path().is_ident("forbid")) {
        // rustc reports a malformed attribute.
        let _ = attribute.parse_nested_meta(|meta| {
            lints.push(segments_of(&meta.path).join("::"));
            Ok(())
        });
    }
    lints
}

/// Returns the name of the type if this is an `impl` of `Serialize` or `Deserialize`.
pub(super) fn implements_serde(item: &syn::ItemImpl) -> Option<String> {
    let (trait_path, _) = item.trait_.as_ref()?;
    let trait_name = &trait_path.segments.last()?.ident;
    if trait_name != "Serialize" && trait_name != "Deserialize" {
        return None;
    }
    self_type_name(item)
}

/// Returns the type's name and context if this is an `impl` of garde's `Validate`, under any name.
pub(super) fn implements_validate(item: &syn::ItemImpl) -> Option<(String, Option<syn::Path>)> {
    // The trait may be imported under another name, so it is recognised by its method.
    let is_validate_into = |member: &ImplItem| match member {
        ImplItem::Fn(method) => method.sig.ident == "validate_into",
        _ => false,
    };
    if item.trait_.is_none() || !item.items.iter().any(is_validate_into) {
        return None;
    }

    let type_name = self_type_name(item)?;
    // `Context` is the trait's only associated type. `()` is no path, and so gives `None`.
    let context = item.items.iter().find_map(|member| match member {
        ImplItem::Type(syn::ImplItemType { ty: syn::Type::Path(ty), .. }) => Some(ty.path.clone()),
        _ => None,
    });
    Some((type_name, context))
}

/// Returns the name of the type that an `impl` block is for, if that type is a path.
fn self_type_name(item: &syn::ItemImpl) -> Option<String> {
    let syn::Type::Path(ty) = &*item.self_ty else { return None };
    Some(ident_text(&ty.path.segments.last()?.ident))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sum_that_would_overflow_the_stack_is_refused() {
        let sum = |terms| format!("const A: i32 = {}1;", "1 + ".repeat(terms));
        assert_eq!(too_deep(&sum(1_000).repeat(100)), None);
        assert!(parse_file(&sum(100_000), 0).is_err());
    }
}
