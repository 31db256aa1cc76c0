//! Queries of the catalogue for functions and triggers.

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

/// Also finds a trigger that only compares a column, as in `IF NEW.id = 0`.
fn assignments(table: &str, columns: &[&str], event: Event) -> Search {
    let event = if event == Event::Insert { "INSERT" } else { "UPDATE" };
    let body = IGNORED.iter().fold("lower(action_statement)".to_owned(), |text, ignored| {
        format!("replace({text}, char({} USING ascii), '')", u32::from(*ignored))
    });
    let tests = vec![format!("locate(?, {body}) > 0"); columns.len()].join(" OR ");
    let query = format!(
        "SELECT trigger_name FROM information_schema.triggers \
         WHERE event_object_schema = DATABASE() AND event_object_table = ? \
         AND action_timing = 'BEFORE' AND event_manipulation = '{event}' AND ({tests})"
    );
    let starts =
        columns.iter().map(|name| format!("new.{name}=").to_lowercase().replace(IGNORED, ""));
    (query, [table.into()].into_iter().chain(starts.map(Bound::Text)).collect())
}
