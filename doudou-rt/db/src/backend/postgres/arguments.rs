//! Casts integer and boolean arguments to their own type where the server would infer `text`.
//!
//! The server infers `text` for a parameter in two cases. In `greatest($1, $2)`, nothing determines
//! the type, and a cast is needed. In a comparison with a text column, `text` is right, and a cast
//! would be an error. The only way to tell the cases apart is to try preparing the statement with
//! the cast.

use std::borrow::Cow;

use sea_query::Value;
use sqlx::{AssertSqlSafe, SqlSafeStr as _, SqlStr};

use super::physical::PostgresPhysical;
use super::raw_sql::{NUMBERED, replace_marks};
use super::types::Type;
use super::wire::Wire;

/// The OID of the type `text`.
const TEXT: u32 = 25;
/// The maximum number of casts that are tried one at a time, each by preparing the statement.
///
/// More candidates than this are usually a long list that is compared with a text column, and needs
/// no casts.
const MAX_TRIALS: usize = 32;

/// The cast of one argument.
#[derive(Clone, Copy)]
pub(super) struct Cast {
    /// The zero-based index of the argument.
    argument: usize,
    /// The SQL type to cast it to.
    ty: &'static str,
}

/// Encodes a boolean argument of raw SQL, marked as `TinyUnsigned`. For a text parameter it becomes
/// `true` or `false`, whereas the boolean of a table's field becomes `1` or `0`.
pub(super) fn flag(is_set: bool) -> Value {
    Value::TinyUnsigned(Some(is_set.into()))
}

pub(super) fn as_flag(value: &Value) -> Option<bool> {
    if let Value::TinyUnsigned(Some(number)) = value { Some(*number != 0) } else { None }
}

/// Converts each boolean argument of raw SQL (see [`flag`]) for its parameter: to the string `true`
/// or `false` for a text or JSON type, and to a plain boolean otherwise.
pub(super) fn spell_flags<'a>(values: &'a [Value], types: &[Type]) -> Cow<'a, [Value]> {
    let mut spelled = Cow::Borrowed(values);
    for (at, (value, ty)) in values.iter().zip(types).enumerate() {
        if let Some(flag) = as_flag(value) {
            let is_text = matches!(Wire::of(ty), Some(Wire::Text | Wire::Json | Wire::Jsonb));
            spelled.to_mut()[at] = if is_text { flag.to_string().into() } else { flag.into() };
        }
    }
    spelled
}

/// Returns a candidate cast for each integer or boolean argument whose parameter the server has
/// inferred as `text`.
pub(super) fn mistyped(values: &[Value], types: &[Type]) -> Vec<Cast> {
    let mut casts = Vec::new();
    for (argument, (value, parameter)) in values.iter().zip(types).enumerate() {
        if parameter.oid == TEXT
            && let Some(ty) = natural_type(value)
        {
            casts.push(Cast { argument, ty });
        }
    }
    casts
}

/// Returns the SQL type of an integer or a boolean argument.
fn natural_type(value: &Value) -> Option<&'static str> {
    match value {
        Value::BigInt(Some(number)) if i32::try_from(*number).is_ok() => Some("int4"),
        Value::BigInt(Some(_)) => Some("int8"),
        _ if as_flag(value).is_some() => Some("bool"),
        _ => None,
    }
}

/// Adds casts to the placeholders. They must be in the order of their arguments.
fn with_casts(sql: &str, casts: &[Cast]) -> SqlStr {
    let cast = |mark: &str, at| match casts.binary_search_by_key(&at, |cast| cast.argument) {
        Ok(found) => format!("({mark}::{})", casts[found].ty),
        Err(_) => mark.to_owned(),
    };
    AssertSqlSafe(replace_marks(sql, NUMBERED, cast)).into_sql_str()
}

impl PostgresPhysical {
    /// Returns `sql` with as many of `casts` as the server accepts. It tries all together, then one
    /// at a time, and caches the result.
    pub(super) async fn retyped(&mut self, sql: &str, casts: &[Cast]) -> sqlx::Result<SqlStr> {
        let with_all = with_casts(sql, casts);
        if let Some(known) = self.memory.retyped.get(with_all.as_str()) {
            return Ok(known.clone());
        }

        let mut accepted = Vec::new();
        if self.accepts(with_all.clone(), casts.len()).await? {
            accepted.extend(casts);
        } else if casts.len() > 1 {
            // Try only the first and last candidates. Those in the middle are probably a long list,
            // and the other arguments come before or after it.
            let is_near_end = |at: &usize| Ord::min(*at, casts.len() - 1 - at) < MAX_TRIALS / 2;
            for at in (0..casts.len()).filter(is_near_end) {
                accepted.push(casts[at]);
                if !self.accepts(with_casts(sql, &accepted), casts.len()).await? {
                    accepted.pop();
                }
            }
        }

        let text = with_casts(sql, &accepted);
        self.memory.make_room(sql);
        self.memory.retyped.insert(with_all.as_str().to_owned(), text.clone());
        Ok(text)
    }

    /// Returns whether the server can prepare the statement. Inside a transaction, the attempt runs
    /// in a savepoint, so that a rejection doesn't abort the transaction.
    async fn accepts(&mut self, text: SqlStr, arguments: usize) -> sqlx::Result<bool> {
        let needs_savepoint = self.is_wrapping || self.is_in_transaction();
        if needs_savepoint {
            self.defer("SAVEPOINT doudou_trial");
        }
        let is_accepted = match self.describe(&text, arguments).await {
            // The class 22 has the errors in data, and 42 those in syntax and types.
            Err(sqlx::Error::Database(error))
                if !self.trip.has_failed_early()
                    && error.code().is_some_and(|code| ["22", "42"].contains(&&code[..2])) =>
            {
                false
            }
            result => result.map(|_| true)?,
        };
        if needs_savepoint {
            self.defer("ROLLBACK TO doudou_trial");
            self.defer("RELEASE doudou_trial");
        }
        Ok(is_accepted)
    }
}
