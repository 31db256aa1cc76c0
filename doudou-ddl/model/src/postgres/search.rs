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

/// The most bytes of a row's texts that are indexed if the index [splits words](splits_words).
const MAX_SPLIT_BYTES: u32 = 500_000;

/// The most characters of a row's texts that the server's parser gets.
const MAX_PARSED_CHARACTERS: u32 = 100_000;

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
        let is_array = ty.ends_with(']');
        if is_array {
            return None;
        }
        match ty.split(['(', ' ']).next()? {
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

    if splits_words(index) {
        let list = word_list(&text);
        let document = format!(
            "CASE WHEN {bytes} <= {MAX_SPLIT_BYTES} THEN array_to_tsvector({list}) ELSE '' END"
        );
        return Some(Keys { document, is_long: Some(format!("{bytes} > {MAX_SPLIT_BYTES}")) });
    }
    let document = parsed(index, &format!("\"left\"({text}, {MAX_PARSED_CHARACTERS})"));
    Some(Keys { document, is_long: Some(format!("{bytes} > {MAX_PARSED_CHARACTERS}")) })
}

/// Returns the SQL for an array of a text's keys in lower case. A key is up to [`PIECE`] letters, or
/// one other character that is no space.
fn word_list(text: &str) -> String {
    let word = string(&format!("[{}]{{1,{PIECE}}}|[^ ]", words::class(LETTERS, escape)));
    let text = format!("lower(({text}) COLLATE \"default\")");
    // Put a space after each key, and split at the spaces.
    let spaced = format!("regexp_replace({text}, {word}, {}, 'g')", string(r"\& "));
    format!("array_remove(string_to_array({spaced}, ' '), '')")
}

/// Returns the `tsvector` that the server's parser makes of a text.
#[must_use]
pub fn parsed(index: &Index, text: &str) -> String {
    let spaces = " ".repeat(SEPARATORS.len());
    format!("to_tsvector({}, translate({text}, '{SEPARATORS}', '{spaces}'))", language(index))
}

/// Returns the columns of the GIN index: the `tsvector`, and the mark of long rows if it has one.
fn expressions(table: &Table, index: &Index) -> Option<Vec<String>> {
    let Keys { document, is_long } = keys(table, index, identifier)?;
    let mut expressions = vec![document];
    if let Some(test) = is_long {
        expressions.push(format!("ARRAY[{test}]"));
    }
    Some(expressions)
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

/// Inverts [`lower`] for an index in the server's spelling. Returns `None` for any other index.
pub fn recognize(table: &Table, plain: &Index) -> Option<Index> {
    // Guess the full-text index, and then check that it gives the same expressions.
    let index = guess_fulltext(table, plain)?;
    let expected = expressions(table, &index)?;
    if plain.method.as_deref() != Some("gin") {
        return None;
    }

    // The index may have fewer parts than expected: an earlier release made no second column.
    for (at, part) in plain.parts.iter().enumerate() {
        let IndexKey::Expression(sql) = &part.key else { return None };
        if comparable(sql) != comparable(expected.get(at)?) {
            return None;
        }
    }
    Some(index)
}

/// Returns the full-text index with the columns, language and parser that the first expression of
/// `plain` suggests.
fn guess_fulltext(table: &Table, plain: &Index) -> Option<Index> {
    let IndexKey::Expression(sql) = &plain.parts.first()?.key else { return None };
    let is_split = sql.contains("array_to_tsvector(");
    // The test of the size before that call lists the columns too, so skip it.
    let mut columns = expression::columns(sql.rsplit("array_to_tsvector(").next()?);
    columns.retain(|name| table.column(name).is_some());
    // With the server's parser, the first string is the language.
    let first_string = sql.split('\'').nth(1);
    let language = first_string.filter(|name| *name != SIMPLE && !is_split);

    Some(Index {
        kind: IndexKind::Fulltext,
        method: None,
        parts: columns.into_iter().map(|name| IndexPart::new(IndexKey::Column(name))).collect(),
        language: language.map(str::to_owned),
        parser: is_split.then(|| NGRAM.to_owned()),
        ..plain.clone()
    })
}

/// Removes the casts, brackets, quotes and spaces in which the server's spelling of an expression
/// may differ from ours. The result serves only for comparisons.
fn comparable(sql: &str) -> String {
    let casts =
        ["::regconfig", "::tsvector", "::text", "::citext", "::bpchar", "::character varying"];
    let punctuation = ["(", ")", "\"", "\n", " ", "e'", "'", "\\"];
    let mut sql = sql.to_lowercase();
    for removed in casts.into_iter().chain(punctuation) {
        sql = sql.replace(removed, "");
    }
    sql
}
