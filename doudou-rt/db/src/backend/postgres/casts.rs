//! Exchanges values as text where [`super::wire`] has no binary form for them.
//!
//! Only the server's description of a statement shows these values: a declared type may be a domain
//! or come from an extension, and handwritten SQL declares nothing.

use std::collections::HashSet;

use doudou_schema::postgres::names::identifier;
use sqlx::postgres::{PgColumn, PgTypeInfo, PgTypeKind};
use sqlx::{Column as _, TypeInfo as _};

use super::handwritten::{NUMBERED, replace_marks};
use super::wire::{Wire, kind};
use crate::sql::tokens::{self, is_at};

/// Returns the statement with texts in place of the arguments at the positions `misfits`, and of
/// the `columns` that have no known form. Returns `None` if that changes nothing.
pub(super) fn through_text(
    sql: &str,
    (parameters, misfits): (&[PgTypeInfo], &[usize]),
    columns: &[PgColumn],
) -> Option<String> {
    let is_opaque = |column: &PgColumn| Wire::of(column.type_info()).is_none();
    let casts_columns = columns.iter().any(is_opaque) && can_nest(sql, columns);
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
    let select = |column: &PgColumn| match (is_opaque(column), is_array(column.type_info())) {
        (false, _) => identifier(column.name()),
        (true, false) => identifier(column.name()) + "::text",
        (true, true) => identifier(column.name()) + "::text[]",
    };
    let list: Vec<_> = columns.iter().map(select).collect();
    Some(format!("WITH doudou_rows AS ({sql}\n) SELECT {} FROM doudou_rows", list.join(", ")))
}

/// Returns whether a statement can stand in a `WITH` whose columns are selected by name.
fn can_nest(sql: &str, columns: &[PgColumn]) -> bool {
    const WRITES: &str = "INSERT UPDATE DELETE";
    let (tokens, mut names) = (tokens::split(sql, NUMBERED), HashSet::new());
    let has_nested_write =
        (0..tokens.len()).any(|at| tokens[at].is("(") && is_at(&tokens, at + 1, WRITES));
    (is_at(&tokens, 0, "SELECT WITH VALUES TABLE (") || is_at(&tokens, 0, WRITES))
        && !has_nested_write
        && columns.iter().all(|column| names.insert(column.name()))
}

fn is_array(ty: &PgTypeInfo) -> bool {
    matches!(kind(ty), Some(PgTypeKind::Array(_)))
}

/// Returns the type below all domains. A cast to a domain would cut a value that is too long.
fn base(ty: &PgTypeInfo) -> &PgTypeInfo {
    match kind(ty) {
        Some(PgTypeKind::Domain(inner)) => base(inner),
        _ => ty,
    }
}

/// Returns a name that implies no length.
fn name(ty: &PgTypeInfo) -> String {
    match (kind(ty), ty.name()) {
        (Some(PgTypeKind::Array(element)), _) => name(base(element)) + "[]",
        (_, "BIT") => "varbit".to_owned(),
        (_, "CHAR") => "bpchar".to_owned(),
        (_, "\"CHAR\"") => "\"char\"".to_owned(),
        (_, name) => name.to_owned(),
    }
}
