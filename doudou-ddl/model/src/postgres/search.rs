//! Full-text indexes, which are GIN indexes on an expression.
//!
//! A query uses such an index only if it has the same expression, so that must never change.
//!
//! A `tsvector` holds 1 MB, and the index would reject a row with more. So a second column of the
//! index marks the long rows, which a search reads in full.

use super::expression;
use super::names::{identifier, string};
use super::types::column_type;
use crate::declared::words::{self, LETTERS, NGRAM, PIECE};
use crate::declared::{Index, IndexKey, IndexKind, IndexPart, Table};

/// The text search configuration that has no stems and no stop words.
const SIMPLE: &str = "simple";

/// The characters that become spaces. The server would drop `<b>` as a tag, and take `a/b` or
/// `node.js` for one word.
pub const SEPARATORS: &str = "<>/.-+@&~";

/// Returns the text search configuration of an index, as a literal.
#[must_use]
pub fn language(index: &Index) -> String {
    string(index.language.as_deref().unwrap_or(SIMPLE))
}

/// Whether an index has the keys of [`words`] instead of those of the server's parser.
#[must_use]
pub fn splits_words(index: &Index) -> bool {
    words::is_ngram(index.parser.as_deref()) && index.language.is_none()
}

/// Writes a code point in a regular expression.
#[must_use]
pub fn escape(code: u32) -> String {
    if code > 0xffff { format!(r"\U{code:08x}") } else { format!(r"\u{code:04x}") }
}

/// The expressions of an index.
#[derive(Debug)]
pub struct Keys {
    /// The `tsvector`.
    pub document: String,
    /// Whether a row may have more words than the `tsvector`. A stored `tsvector` has no such test.
    pub is_long: Option<String>,
}

/// Returns the expressions of an index, or `None` unless it has texts or a single `tsvector`.
/// `write` gives the SQL for a column.
pub fn keys(table: &Table, index: &Index, write: impl Fn(&str) -> String) -> Option<Keys> {
    let mut texts = Vec::new();
    for part in &index.parts {
        let IndexKey::Column(name) = &part.key else { return None };
        let ty = column_type(table, table.column(name)?).sql.to_lowercase();
        match ty.split(['(', ' ']).next().filter(|_| !ty.ends_with(']'))? {
            "tsvector" if index.parts.len() == 1 => {
                return Some(Keys { document: write(name), is_long: None });
            }
            "text" | "citext" | "char" | "character" | "varchar" => {
                texts.push(format!("coalesce({}, '')", write(name)));
            }
            _ => return None,
        }
    }
    let text = texts.join(" || ' ' || ");
    // Unlike the number of characters, this is known without reading a stored text.
    let bytes: Vec<_> = texts.iter().map(|text| format!("octet_length({text})")).collect();
    let bytes = bytes.join(" + 1 + ");
    let is_long = |limit: u32| Some(format!("{bytes} > {limit}"));
    if splits_words(index) {
        let word = string(&format!("[{}]{{1,{PIECE}}}|[^ ]", words::class(LETTERS, escape)));
        let text = format!("lower(({text}) COLLATE \"default\")");
        let spaced = format!("regexp_replace({text}, {word}, {}, 'g')", string(r"\& "));
        let list = format!("array_remove(string_to_array({spaced}, ' '), '')");
        let document =
            format!("CASE WHEN {bytes} <= 500000 THEN array_to_tsvector({list}) ELSE '' END");
        return Some(Keys { document, is_long: is_long(500_000) });
    }
    let document = parsed(index, &format!("\"left\"({text}, 100000)"));
    Some(Keys { document, is_long: is_long(100_000) })
}

/// Returns the `tsvector` that the server's parser makes of a text.
#[must_use]
pub fn parsed(index: &Index, text: &str) -> String {
    let spaces = " ".repeat(SEPARATORS.len());
    format!("to_tsvector({}, translate({text}, '{SEPARATORS}', '{spaces}'))", language(index))
}

fn expressions(table: &Table, index: &Index) -> Option<Vec<String>> {
    let Keys { document, is_long } = keys(table, index, identifier)?;
    Some([document].into_iter().chain(is_long.map(|test| format!("ARRAY[{test}]"))).collect())
}

/// Returns the plain index that a full-text index is made of.
pub fn lower(table: &Table, index: &Index) -> Option<Index> {
    let parts = expressions(table, index)?.into_iter().map(IndexKey::Expression);
    Some(Index {
        kind: IndexKind::Plain,
        method: Some("gin".to_owned()),
        parts: parts.map(IndexPart::new).collect(),
        include: Vec::new(),
        ..index.clone()
    })
}

/// Inverts [`lower`] for an index in the server's spelling. One of an earlier release has no second
/// column.
pub fn recognize(table: &Table, plain: &Index) -> Option<Index> {
    let IndexKey::Expression(sql) = &plain.parts.first()?.key else { return None };
    let mut columns = expression::columns(sql.rsplit("array_to_tsvector(").next()?);
    columns.retain(|name| table.column(name).is_some());
    let is_split = sql.contains("array_to_tsvector(");
    let language = sql.split('\'').nth(1).filter(|name| *name != SIMPLE && !is_split);
    let index = Index {
        kind: IndexKind::Fulltext,
        method: None,
        parts: columns.into_iter().map(|name| IndexPart::new(IndexKey::Column(name))).collect(),
        language: language.map(str::to_owned),
        parser: is_split.then(|| NGRAM.to_owned()),
        ..plain.clone()
    };
    let bare = |sql: &str| {
        let casts = "::regconfig|::tsvector|::text|::citext|::bpchar|::character varying";
        let added = casts.split('|').chain(["(", ")", "\"", "\n", " ", "e'", "'", "\\"]);
        added.fold(sql.to_lowercase(), |sql, part| sql.replace(part, ""))
    };
    let own = expressions(table, &index)?;
    let is_own = |(at, part): (usize, &IndexPart)| match (&part.key, own.get(at)) {
        (IndexKey::Expression(sql), Some(own)) => bare(sql) == bare(own),
        _ => false,
    };
    (plain.method.as_ref()? == "gin" && plain.parts.iter().enumerate().all(is_own)).then_some(index)
}
