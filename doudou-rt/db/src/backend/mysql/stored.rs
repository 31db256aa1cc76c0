//! Queries of the catalogue for functions, triggers and the types of columns.

use doudou_model::mysql::model::ColumnType;

use super::raw_sql;
use crate::driver::{Event, Search, StoredCode, remote};
use crate::sql::tokens;
use crate::value::Bound;

const FUNCTIONS: &str = "SELECT routine_name FROM information_schema.routines \
                         WHERE routine_type = 'FUNCTION' AND routine_name IN";

/// The characters that don't matter in an assignment such as ``SET NEW.`id` := 1``.
const IGNORED: [char; 7] = [' ', '\t', '\r', '\n', '`', '"', ':'];

pub(super) fn search(code: StoredCode<'_>) -> Option<Search> {
    match code {
        StoredCode::Functions(sql) => {
            remote::search_calls(FUNCTIONS, &tokens::split(sql, raw_sql::SYNTAX))
        }
        StoredCode::Triggers { .. } => None,
        StoredCode::Assignments { table, columns, event } => {
            Some(assignments(&table.name, columns, event))
        }
    }
}

/// A trigger that only compares a column, as in `IF NEW.id = 0`, counts as setting it. So does one
/// that may pass it to a procedure. MariaDB lists a hidden trigger without its body.
fn assignments(table: &str, columns: &[&str], event: Event) -> Search {
    let event = if event == Event::Insert { "INSERT" } else { "UPDATE" };
    let body = IGNORED.iter().fold("lower(action_statement)".to_owned(), |text, ignored| {
        format!("replace({text}, char({} USING ascii), '')", u32::from(*ignored))
    });
    let test = "locate(?, body) > 0 OR locate('call', body) > 0 AND locate(?, body) > 0";
    let tests = vec![test; columns.len()].join(" OR ");
    let query = format!(
        "SELECT CASE WHEN {tests} THEN 1 ELSE 0 END AS sets_key FROM (SELECT {body} AS body \
         FROM information_schema.triggers WHERE event_object_schema = DATABASE() \
         AND event_object_table = ? AND action_timing = 'BEFORE' \
         AND event_manipulation = '{event}') AS own WHERE body IS NOT NULL ORDER BY sets_key DESC"
    );
    let mut arguments = Vec::new();
    for name in columns {
        let mention = format!("new.{name}").to_lowercase().replace(IGNORED, "");
        arguments.extend([format!("{mention}="), mention].map(Bound::Text));
    }
    arguments.push(table.into());
    (query, arguments)
}

/// Returns a query for the names of those `columns` of a table that are stored with the given type.
/// Attributes such as `unsigned` aren't compared.
pub(super) fn columns_with_types(table: &str, columns: &[(&str, ColumnType)]) -> Search {
    let test = "column_name = ? AND substring_index(column_type, ' ', 1) = ?";
    let tests = vec![test; columns.len()].join(" OR ");
    let query = format!(
        "SELECT column_name FROM information_schema.columns WHERE table_schema = DATABASE() \
         AND table_name = ? AND ({tests}) ORDER BY ordinal_position"
    );
    let mut arguments = vec![Bound::from(table)];
    for (name, ty) in columns {
        let spelling = ty.to_string();
        let without_attributes = spelling.split(' ').next().unwrap_or_default();
        arguments.extend([*name, without_attributes].map(Bound::from));
    }
    (query, arguments)
}
