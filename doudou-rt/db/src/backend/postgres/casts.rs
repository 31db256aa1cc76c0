//! Rewrites a statement to send and receive values as text if [`super::wire`] has no binary format
//! for their type.
//!
//! These values are found in the server's description of the statement. The table's declaration
//! isn't enough: a declared type may be a domain or come from an extension, and raw SQL declares no
//! types.

use std::collections::HashSet;

use doudou_model::postgres::names::identifier;

use super::raw_sql::{NUMBERED, replace_marks};
use super::types::{Column, Kind, Type};
use super::wire::Wire;
use crate::sql::tokens::{self, Token, is_at};

const STATEMENTS: &str = "SELECT VALUES TABLE INSERT UPDATE DELETE MERGE";

/// Rewrites `sql` so that the arguments at the indexes `misfits` are sent as text, and the
/// `columns` without a known binary format are returned as text.
///
/// Returns `None` if there are no such arguments or columns.
pub(super) fn through_text(
    sql: &str,
    parameters: &[Type],
    misfits: &[usize],
    columns: &[Column],
) -> Option<String> {
    let casts_columns = columns.iter().any(|column| Wire::of(&column.ty).is_none());
    if misfits.is_empty() && !casts_columns {
        return None;
    }

    let sql = replace_marks(sql, NUMBERED, |mark, at| match misfits.binary_search(&at) {
        Ok(_) => cast_argument(mark, &parameters[at]),
        Err(_) => mark.to_owned(),
    });
    if !casts_columns {
        return Some(sql);
    }

    let columns: Vec<_> =
        columns.iter().map(|column| (&*column.name, column_cast(&column.ty))).collect();
    Some(select(&sql, &columns).unwrap_or(sql))
}

/// Returns a placeholder that takes text, and converts it to the type of its parameter.
fn cast_argument(mark: &str, parameter: &Type) -> String {
    let ty = base(parameter);
    // Send an array as `text[]` only if its element type has no binary format. Otherwise send the
    // whole value as one `text`.
    let text = if Wire::of(ty).is_none() && is_array(ty) { "text[]" } else { "text" };
    format!("({mark}::{text}::{})", name(ty))
}

/// Returns the cast for a result column. It is empty if the type has a known binary format.
fn column_cast(ty: &Type) -> &'static str {
    if Wire::of(ty).is_some() {
        ""
    } else if is_array(ty) {
        "::text[]"
    } else {
        "::text"
    }
}

/// Wraps `sql` in a `WITH` query that applies a cast to each result column.
///
/// `columns` has pairs of a name and a cast. Returns `None` if all casts are empty, or if the
/// statement can't be nested in a `WITH`.
pub(super) fn select(sql: &str, columns: &[(&str, &str)]) -> Option<String> {
    let tokens = tokens::split(sql, NUMBERED);
    let can_nest = is_at(&tokens, 0, STATEMENTS) || is_at(&tokens, 0, "WITH (");
    if !can_nest || columns.iter().all(|(_, cast)| cast.is_empty()) {
        return None;
    }

    // Select columns by name, so that the statement fails instead of returning the wrong column if
    // the columns of a `SELECT *` change. If any name is a duplicate, all are matched by position.
    let mut names = HashSet::new();
    let mut aliases = Vec::new();
    let mut list = Vec::new();
    for (at, (name, cast)) in columns.iter().enumerate() {
        let alias = if names.insert(name) { identifier(name) } else { format!("doudou_{at}") };
        list.push(format!("{alias}{cast} AS {}", identifier(name)));
        aliases.push(alias);
    }
    let has_duplicates = names.len() < columns.len();
    let aliases = if has_duplicates { format!("({})", aliases.join(", ")) } else { String::new() };

    // PostgreSQL allows a data-modifying `WITH` only at the top level, so extend it instead of
    // nesting it.
    let (head, main) = if is_at(&tokens, 0, "WITH") && tokens::writes(&tokens) {
        let (head, main) = sql.split_at(main_statement(&tokens)?);
        (format!("{head},"), main)
    } else {
        ("WITH".to_owned(), sql)
    };
    Some(format!(
        "{head} doudou_rows{aliases} AS ({main}\n) SELECT {} FROM doudou_rows",
        list.join(", ")
    ))
}

/// Returns the byte offset of the main statement, which follows the common table expressions of a
/// `WITH`.
fn main_statement(tokens: &[Token<'_>]) -> Option<usize> {
    let mut depth = 0;
    for [token, next] in tokens.array_windows::<2>() {
        depth += i32::from(token.is("(")) - i32::from(token.is(")"));
        if depth == 0 && token.is(")") && (next.is(STATEMENTS) || next.is("(")) {
            return Some(next.start);
        }
    }
    None
}

fn is_array(ty: &Type) -> bool {
    matches!(ty.kind, Kind::Array(_))
}

/// Returns the base type of a domain, recursively. Casts use it, because a cast to the domain would
/// silently truncate a value that is too long.
fn base(ty: &Type) -> &Type {
    match &ty.kind {
        Kind::Domain(inner) => base(inner),
        _ => ty,
    }
}

/// Returns the type's name for a cast, without a length limit that could truncate the value.
fn name(ty: &Type) -> String {
    match &ty.kind {
        Kind::Array(element) => name(base(element)) + "[]",
        _ => ty.name.clone(),
    }
}
