//! Parses the columns and expressions of a key.

use doudou_build::syntax::{ModuleId, ident_text};
use doudou_model::declared::{IndexKey, IndexPart, Nulls};
use proc_macro2::{Delimiter, TokenTree};

use super::problem::{Declared, Problem, SourceSpan};
use super::spans::Spans;
use super::syntax::{Item, extent, item, text};

/// A part of an index. Its column may be named by its field.
#[derive(Debug, Clone)]
pub(super) struct PartSyntax {
    pub(super) part: IndexPart,
    pub(super) spans: Spans,
}

/// The words that may follow the column or expression.
const WORDS: [&str; 6] = ["asc", "desc", "collation", "ops", "nulls_first", "nulls_last"];

impl PartSyntax {
    pub(super) fn read_option(&mut self, option: &Item, problems: &mut Vec<Problem>) {
        let part = &mut self.part;
        match &*option.name {
            "prefix" => {
                part.prefix = option.number(problems);
                self.spans.whole = option.value_place();
            }
            "collation" => part.collation = option.string(problems),
            "ops" => part.ops = option.string(problems),
            "nulls_first" => part.nulls = option.flag(problems).then_some(Nulls::First),
            "nulls_last" => part.nulls = option.flag(problems).then_some(Nulls::Last),
            // Callers pass only known options, so this is `asc` or `desc`.
            direction => part.descending = option.flag(problems) && direction == "desc",
        }
    }
}

/// Reads `a`, `b(10)`, `c desc`, `"group by"(5)` or `expr = "lower(a)" ops = "text_pattern_ops"`.
pub(super) fn read(
    module: ModuleId,
    piece: &[TokenTree],
    problems: &mut Vec<Problem>,
) -> Option<PartSyntax> {
    let place = extent(module, piece, SourceSpan::new(module, proc_macro2::Span::call_site()));
    let mut spans = Spans::new(place);
    let Some((key, mut rest)) = split_key(module, piece, &mut spans) else {
        problems.push(unexpected(place));
        return None;
    };
    let mut syntax = PartSyntax { part: IndexPart::new(key), spans };

    // The length of a prefix directly follows the key, as in `b(10)`.
    if let [TokenTree::Group(group), others @ ..] = rest
        && group.delimiter() == Delimiter::Parenthesis
    {
        syntax.part.prefix = group.stream().to_string().parse().ok();
        rest = others;
        if syntax.part.prefix.is_none() {
            problems.push(unexpected(SourceSpan::new(module, group.span())));
        }
    }

    // No commas separate the options. Each is one word, or the three tokens `name = value`.
    while !rest.is_empty() {
        let length = if rest.get(1).is_some_and(is_equals) { rest.len().min(3) } else { 1 };
        match item(module, rest[..length].to_vec()) {
            Ok(option) if WORDS.contains(&&*option.name) => syntax.read_option(&option, problems),
            _ => {
                problems.push(unexpected(extent(module, rest, place)));
                break;
            }
        }
        rest = &rest[length..];
    }
    Some(syntax)
}

/// Reads the column or the expression that a key part begins with, and also returns the remaining
/// tokens. The span of an expression is added to `spans`.
fn split_key<'a>(
    module: ModuleId,
    piece: &'a [TokenTree],
    spans: &mut Spans,
) -> Option<(IndexKey, &'a [TokenTree])> {
    match piece {
        [TokenTree::Ident(name), equals, value @ ..] if name == "expr" && is_equals(equals) => {
            let (literal, rest) = value.split_at_checked(1)?;
            let sql = text(module, literal)?;
            spans.set("expr", sql.place);
            Some((IndexKey::Expression(sql.value), rest))
        }
        [TokenTree::Ident(name), rest @ ..] => Some((IndexKey::Column(ident_text(name)), rest)),
        [_, rest @ ..] => {
            let quoted_name = text(module, &piece[..1])?;
            Some((IndexKey::Column(quoted_name.value), rest))
        }
        [] => None,
    }
}

fn is_equals(token: &TokenTree) -> bool {
    matches!(token, TokenTree::Punct(punct) if punct.as_char() == '=')
}

fn unexpected(place: SourceSpan) -> Problem {
    Problem::error(place, "expected a column or an expression of the index")
        .help("write `a`, `a(10)`, `a desc`, `\"group by\"` or `expr = \"lower(a)\"`")
}

/// Reads the plain column names of `option(a, "b c")`.
pub(super) fn names(option: &Item, problems: &mut Vec<Problem>) -> Vec<Declared<String>> {
    names_of(option.place.module, option.list("a, b", problems), problems)
}

/// Reads a column name from each piece. An expression, or a name with options, is reported.
pub(super) fn names_of(
    module: ModuleId,
    pieces: Vec<Vec<TokenTree>>,
    problems: &mut Vec<Problem>,
) -> Vec<Declared<String>> {
    let mut names = Vec::new();
    for piece in pieces {
        let Some(PartSyntax { part, spans }) = read(module, &piece, problems) else { continue };
        match &part.key {
            IndexKey::Column(name) if part == IndexPart::new(part.key.clone()) => {
                names.push(Declared { value: name.clone(), place: spans.whole });
            }
            _ => problems.push(Problem::error(spans.whole, "expected a plain column name")),
        }
    }
    names
}
