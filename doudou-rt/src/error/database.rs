//! The responses for failures that a request's data causes in the database.

use doudou_db::Error as DbError;
use serde::Serialize;

use super::Problem;
use crate::context::sent_field::SentField;

/// Returns the response for an error of the ORM, unless it is hidden from the caller.
pub(super) fn of_database(error: &DbError) -> Option<Problem> {
    let problem =
        |status, code, detail: String| Problem::new(status).with_code(code).with_detail(detail);
    Some(match error {
        DbError::NotFound { table, .. } => {
            problem(404, "NotFound", format!("there is no such {}", row_of(table)))
                .with("table", table)
        }
        DbError::Duplicate(index) => {
            let fields = doudou_db::__private::fields_of_index(*index);
            let row = row_of(index.table);
            let detail = if fields.is_empty() || index.name == "PRIMARY" {
                format!("this {row} exists already")
            } else {
                format!("another {row} has the same {}", fields.join(" and ").replace('_', " "))
            };
            let problem = problem(409, "Duplicate", detail.clone());
            let problem = problem.with("table", index.table).with("index", index.name);
            with_fields(problem, fields.into_iter().filter_map(SentField::find), &detail)
        }
        DbError::ForeignKey { field: Some(field), .. } => {
            let sent = SentField::find(field);
            let name = sent.as_ref().map_or(*field, |sent| &sent.name);
            let detail = format!("`{name}` refers to something that doesn't exist");
            let reason = "it refers to something that doesn't exist";
            with_fields(problem(409, "ForeignKey", detail), sent, reason)
        }
        DbError::ForeignKey { .. } => {
            let detail = "the request refers to something that doesn't exist, or removes something \
                          that is in use";
            problem(409, "ForeignKey", detail.to_owned())
        }
        DbError::Invalid { misfit: Some(misfit), .. } => {
            let sent = misfit.field.and_then(SentField::find);
            let name = sent.as_ref().map(|sent| &*sent.name).or(misfit.field);
            let place = name.map_or_default(|name| format!(" for `{name}`"));
            let cause = without_value(&misfit.reason);
            let reason = format!("invalid value{place}: {cause}");
            with_fields(
                problem(422, "Invalid", reason.clone()).with("reason", reason),
                sent,
                &cause,
            )
        }
        DbError::Invalid { message, .. } => {
            let reason = without_value(message);
            problem(422, "Invalid", reason.clone()).with("reason", reason)
        }
        DbError::Denied { .. } => {
            problem(403, "Denied", "a policy of the database forbids this change".to_owned())
        }
        DbError::Connection(_)
        | DbError::PoolTimeout
        | DbError::ReadOnly
        | DbError::LockTimeout
        | DbError::Timeout
        | DbError::Unconfirmed => {
            crate::context::blame::dependency(crate::context::blame::Dependency::Database);
            return None;
        }
        _ => return None,
    })
}

/// Adds the member `errors`, as a failed validation has it, unless there are no `fields`.
fn with_fields(
    problem: Problem,
    fields: impl IntoIterator<Item = SentField>,
    detail: &str,
) -> Problem {
    #[derive(Serialize)]
    struct Item<'a> {
        #[serde(flatten)]
        field: SentField,
        detail: &'a str,
    }

    let items: Vec<_> = fields.into_iter().map(|field| Item { field, detail }).collect();
    if items.is_empty() { problem } else { problem.with("errors", items) }
}

/// Returns the words for one row of a table, such as `home address` or `entry in owners`.
fn row_of(table: &str) -> String {
    let words = table.replace('_', " ");
    // Names like `address`, `status` and `analysis` are singular.
    let is_plural = table.strip_suffix('s').is_some_and(|stem| !stem.ends_with(['s', 'u', 'i']));
    // A plural has no reliable singular: compare `movies` with `cities`.
    if is_plural { format!("entry in {words}") } else { words }
}

/// Hides the value that a database quotes in a message. It may be a stored one, of another user.
fn without_value(message: &str) -> String {
    // Other quotes enclose names, as in `column 'name'`.
    let opens_value =
        |at: usize| message[..at].ends_with(": ") || message[..at].ends_with("value ");
    let Some((start, quote)) = message.match_indices(['"', '\'']).find(|&(at, _)| opens_value(at))
    else {
        return message.to_owned();
    };

    // The value may contain quotes itself, so it extends to the last one.
    let rest = &message[start + quote.len()..];
    let after = rest.rsplit_once(quote).map_or("", |(_, after)| after);
    format!("{}***{after}", &message[..start])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_plural_table_name_is_not_used_as_a_singular() {
        for (table, row) in [("owners", "entry in owners"), ("home_address", "home address")] {
            let error = DbError::Duplicate(doudou_db::Index { table, name: "PRIMARY" });
            let detail = of_database(&error).unwrap().detail.unwrap();
            assert_eq!(detail, format!("this {row} exists already"));
        }
    }

    #[test]
    fn a_value_in_the_message_of_a_database_is_not_sent() {
        for (message, shown) in [
            (
                r#"invalid input syntax for type bigint: "a"b""#,
                "invalid input syntax for type bigint: ***",
            ),
            (
                r#"value "99999" is out of range for type smallint"#,
                "value *** is out of range for type smallint",
            ),
            ("Truncated incorrect DOUBLE value: 'ada's'", "Truncated incorrect DOUBLE value: ***"),
            (
                "Data too long for column 'name' at row 1",
                "Data too long for column 'name' at row 1",
            ),
        ] {
            let problem = of_database(&doudou_db::__private::invalid(message.to_owned())).unwrap();
            assert_eq!(problem.detail.as_deref(), Some(shown));
        }
    }
}
