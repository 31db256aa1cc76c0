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
    (parameters, misfits): (&[Type], &[usize]),
    columns: &[Column],
) -> Option<String> {
    let is_opaque = |column: &Column| Wire::of(&column.ty).is_none();
    let casts_columns = columns.iter().any(is_opaque);
    if misfits.is_empty() && !casts_columns {
        return None;
    }
    let sql = replace_marks(sql, NUMBERED, |mark, at| match misfits.binary_search(&at) {
        Ok(_) => {
            let ty = base(&parameters[at]);
            // Send an array as `text[]` only if its element type has no binary format. Otherwise
            // send the whole value as one `text`.
            let text = if Wire::of(ty).is_none() && is_array(ty) { "text[]" } else { "text" };
            format!("({mark}::{text}::{})", name(ty))
        }
        Err(_) => mark.to_owned(),
    });
    if !casts_columns {
        return Some(sql);
    }
    let cast = |column: &Column| match (is_opaque(column), is_array(&column.ty)) {
        (false, _) => "",
        (true, false) => "::text",
        (true, true) => "::text[]",
    };
    let columns: Vec<_> = columns.iter().map(|column| (&*column.name, cast(column))).collect();
    Some(select(&sql, &columns).unwrap_or(sql))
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
    let aliases = if names.len() < columns.len() {
        format!("({})", aliases.join(", "))
    } else {
        String::new()
    };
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
    let pair = tokens.windows(2).find(|pair| {
        depth += i32::from(pair[0].is("(")) - i32::from(pair[0].is(")"));
        depth == 0 && pair[0].is(")") && (pair[1].is(STATEMENTS) || pair[1].is("("))
    });
    pair.map(|pair| pair[1].start)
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
