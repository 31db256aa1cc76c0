//! Combines the lookup, update and insert of an upsert into one statement. `ON CONFLICT` isn't
//! used, because it would consume a sequence value even if the row exists.

use super::raw_sql::{NUMBERED, replace_marks};
use crate::sql::{Statement, tokens};

/// Implements `Dialect::merge`: builds one `WITH` statement that updates the row if it exists, and
/// inserts it otherwise.
pub(super) fn merge([find, update, insert]: [&Statement; 3]) -> Option<String> {
    let insert = renumbered(insert, find.values.len() + update.values.len());
    let update = renumbered(update, find.values.len());

    // The row of the insert becomes a `SELECT`, which can have a condition.
    let tokens = tokens::split(&insert, NUMBERED);
    let pairs = || tokens.array_windows::<2>();
    let [keyword, opening] =
        pairs().find(|[first, second]| first.is("VALUES") && second.is("("))?;
    let [closing, returning] =
        pairs().rfind(|[first, second]| first.is(")") && second.is("RETURNING"))?;

    // The scalar subquery on `doudou_old` makes the statement fail if several rows match, which can
    // happen if the table lacks its unique index.
    Some(format!(
        "WITH doudou_old AS ({find}), doudou_updated AS ({update}), \
         doudou_new AS ({into}SELECT {values} WHERE NOT EXISTS (TABLE doudou_old) {returning}) \
         SELECT stored.*, (SELECT true FROM doudou_old) AS doudou_existed \
         FROM (SELECT) AS one \
         LEFT JOIN (SELECT *, true AS doudou_stored FROM doudou_updated \
         UNION ALL SELECT *, true FROM doudou_new) AS stored ON true",
        find = find.text.as_str(),
        into = &insert[..keyword.start],
        values = &insert[opening.range().end..closing.start],
        returning = &insert[returning.start..],
    ))
}

/// Returns the text of a statement whose arguments follow `preceding` others.
fn renumbered(statement: &Statement, preceding: usize) -> String {
    replace_marks(statement.text.as_str(), NUMBERED, |_, at| format!("${}", preceding + at + 1))
}
