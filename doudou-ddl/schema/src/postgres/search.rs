//! Full-text indexes, which are GIN indexes on an expression.
//!
//! A query uses such an index only if it has the same expression, so that must never change.

use super::expression;
use super::names::{identifier, string};
use super::types::column_type;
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

/// Returns the `tsvector` of an index, or `None` unless it has texts or a single `tsvector`.
/// `write` gives the SQL for a column.
pub fn document(table: &Table, index: &Index, write: fn(&str) -> String) -> Option<String> {
    let mut texts = Vec::new();
    for part in &index.parts {
        let IndexKey::Column(name) = &part.key else { return None };
        let ty = column_type(table, table.column(name)?).sql.to_lowercase();
        match ty.split(['(', ' ']).next().filter(|_| !ty.ends_with(']'))? {
            "tsvector" if index.parts.len() == 1 => return Some(write(name)),
            "text" | "citext" | "char" | "character" | "varchar" => {
                texts.push(format!("coalesce({}, '')", write(name)));
            }
            _ => return None,
        }
    }
    // A `tsvector` holds 1 MB, and the index would reject a row with more.
    Some(format!(
        "to_tsvector({}, translate(\"left\"({}, 100000), '{SEPARATORS}', '{}'))",
        language(index),
        texts.join(" || ' ' || "),
        " ".repeat(SEPARATORS.len())
    ))
}

/// Returns the plain index that a full-text index is made of.
pub(super) fn lower(table: &Table, index: &Index) -> Option<Index> {
    Some(Index {
        kind: IndexKind::Plain,
        method: Some("gin".to_owned()),
        parts: vec![IndexPart::new(IndexKey::Expression(document(table, index, identifier)?))],
        include: Vec::new(),
        ..index.clone()
    })
}

/// Inverts [`lower`] for an index in the server's spelling.
pub(super) fn recognize(table: &Table, plain: &Index) -> Option<Index> {
    let [IndexPart { key: IndexKey::Expression(sql), .. }] = &*plain.parts else { return None };
    let columns = expression::columns(sql).into_iter().filter(|name| table.column(name).is_some());
    let index = Index {
        kind: IndexKind::Fulltext,
        method: None,
        parts: columns.map(|name| IndexPart::new(IndexKey::Column(name))).collect(),
        language: sql.split('\'').nth(1).filter(|name| *name != SIMPLE).map(str::to_owned),
        ..plain.clone()
    };
    let bare = |sql: &str| {
        let added = [
            "::regconfig",
            "::text",
            "::citext",
            "::bpchar",
            "::character varying",
            "(",
            ")",
            "\"",
        ];
        added.iter().fold(sql.to_lowercase(), |sql, part| sql.replace(part, ""))
    };
    (plain.method.as_ref()? == "gin" && bare(sql) == bare(&document(table, &index, identifier)?))
        .then_some(index)
}
