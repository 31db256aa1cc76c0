//! Combines the lookup, update and insert of an upsert into one statement. `ON CONFLICT` isn't
//! used, because it would consume a sequence value even if the row exists.

use super::raw_sql::{NUMBERED, replace_marks};
use crate::sql::{Statement, tokens};

/// Implements `Dialect::merge`: builds one `WITH` statement that updates the row if it exists, and
/// inserts it otherwise. With soft delete, its last column is the result of `find`.
pub(super) fn merge([find, update, insert]: [&Statement; 3]) -> Option<String> {
    let shifted = |statement: &Statement, before: usize| {
        replace_marks(statement.text.as_str(), NUMBERED, |_, at| format!("${}", before + at + 1))
    };
    let insert = shifted(insert, find.values.len() + update.values.len());
    let update = shifted(update, find.values.len());
    let tokens = tokens::split(&insert, NUMBERED);
    let opening = tokens.windows(2).find(|pair| pair[0].is("VALUES") && pair[1].is("("))?;
    let closing = tokens.windows(2).rfind(|pair| pair[0].is(")") && pair[1].is("RETURNING"))?;
    let mark = find.shape.deleted.map_or("", |_| ", (TABLE doudou_old) AS doudou_mark");
    // The scalar subquery on `doudou_old` makes the statement fail if several rows match, which can
    // happen if the table lacks its unique index.
    Some(format!(
        "WITH doudou_old AS ({find}), doudou_updated AS ({update}), \
         doudou_new AS ({into}SELECT {values} WHERE NOT EXISTS (TABLE doudou_old) {returning}) \
         SELECT stored.*, (SELECT true FROM doudou_old) AS doudou_existed{mark} \
         FROM (SELECT) AS one \
         LEFT JOIN (SELECT *, true AS doudou_stored FROM doudou_updated \
         UNION ALL SELECT *, true FROM doudou_new) AS stored ON true",
        find = find.text.as_str(),
        into = &insert[..opening[0].start],
        values = &insert[opening[1].range().end..closing[0].start],
        returning = &insert[closing[1].start..],
    ))
}
