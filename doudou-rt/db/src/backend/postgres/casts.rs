//! Exchanges values as text where [`super::wire`] has no binary form for them.
//!
//! Only the server's description of a statement shows these values: a declared type may be a domain
//! or come from an extension, and handwritten SQL declares nothing.

use std::collections::HashSet;

use doudou_schema::postgres::names::identifier;

use super::handwritten::{NUMBERED, replace_marks};
use super::types::{Column, Kind, Type};
use super::wire::Wire;
use crate::sql::tokens::{self, Token, is_at};

const STATEMENTS: &str = "SELECT VALUES TABLE INSERT UPDATE DELETE MERGE";

/// Returns the statement with texts in place of the arguments at the positions `misfits`, and of
/// the `columns` that have no known form. Returns `None` if that changes nothing.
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
            // A list is an array of texts only if its elements are the obstacle.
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

/// Returns a statement that applies a cast to each of the named columns of `sql`. Returns `None` if
/// all casts are empty, or if the statement cannot stand in a `WITH`.
pub(super) fn select(sql: &str, columns: &[(&str, &str)]) -> Option<String> {
    let tokens = tokens::split(sql, NUMBERED);
    let can_nest = is_at(&tokens, 0, STATEMENTS) || is_at(&tokens, 0, "WITH (");
    if !can_nest || columns.iter().all(|(_, cast)| cast.is_empty()) {
        return None;
    }
    // The columns are selected by name where that is unique, so that a changed `*` is an error.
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
    // A `WITH` that writes must stay at the top level.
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

/// Returns the offset of the statement that follows the queries of a `WITH`.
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

/// Returns the type below all domains. A cast to a domain would cut a value that is too long.
fn base(ty: &Type) -> &Type {
    match &ty.kind {
        Kind::Domain(inner) => base(inner),
        _ => ty,
    }
}

/// Returns a name that implies no length.
fn name(ty: &Type) -> String {
    match &ty.kind {
        Kind::Array(element) => name(base(element)) + "[]",
        _ => ty.name.clone(),
    }
}
