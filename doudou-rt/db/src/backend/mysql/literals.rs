//! Writes the arguments of a statement into its text, for a server that can't prepare it.
//!
//! Texts and bytes are written in hexadecimal. So no value can end its literal, whatever the
//! session's charset and `sql_mode` are.

use std::fmt::Write as _;

use sea_query::Value;

use super::raw_sql::SYNTAX;
use crate::sql::tokens::{self, Kind, Syntax, Token, is_at};
use crate::value::Bound;

/// The tokens after which a value is only compared or stored.
const COMPARISONS: &str = "= <> != < <= > >= <=> LIKE BETWEEN";
/// The words whose parentheses only compare, store or convert their items, or take them as texts.
const LISTS: &str = "IN VALUES VALUE ROW CAST CONVERT CONCAT LOWER UPPER AGAINST";
/// The tokens that make the value before them an operand.
const OPERATORS: &str = "+ - * / % DIV MOD ^ & | << >>";

/// Returns whether literals are known to mean the same as the arguments of a user's SQL.
///
/// MySQL converts a text argument to the type that its place suggests, but a literal stays a text.
/// So `price + ?` is exact, while `price + '0.1'` is computed with floats. Dates and decimals are
/// bound as texts too. An integer differs only as a sort key: `ORDER BY 2` names a column.
pub(super) fn can_replace(tokens: &[Token<'_>], arguments: &[Bound]) -> bool {
    let places = places(tokens);
    places.len() == arguments.len()
        && arguments.iter().zip(places).all(|(argument, place)| match argument {
            Bound::Null | Bound::Float(_) => true,
            Bound::Integer(_) | Bound::Bool(_) => place != Place::MaybeSortKey,
            // Even `IN` and `BETWEEN` would compare it as a float.
            Bound::Decimal(_) => false,
            _ => place == Place::PlainValue,
        })
}

/// The role of a placeholder in its statement.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Place {
    /// It is compared, stored or converted as it is.
    PlainValue,
    MaybeSortKey,
    Other,
}

/// Returns the place of each placeholder, in order.
fn places(tokens: &[Token<'_>]) -> Vec<Place> {
    let follows = |at: usize, distance: usize, list: &str| {
        at.checked_sub(distance).is_some_and(|before| is_at(tokens, before, list))
    };
    let mut places = Vec::new();
    // For each open parenthesis, whether it belongs to one of the `LISTS`.
    let mut open_lists = Vec::new();
    let mut has_closed_list = false;
    let mut has_sort = false;
    for (at, token) in tokens.iter().enumerate() {
        match token.text {
            "(" => {
                let is_next_row = has_closed_list && follows(at, 2, ")") && follows(at, 1, ",");
                let is_nested_row = follows(at, 2, "IN") && follows(at, 1, "(");
                let is_call = follows(at, 2, "CALL");
                open_lists.push(follows(at, 1, LISTS) || is_next_row || is_nested_row || is_call);
            }
            ")" => has_closed_list = open_lists.pop() == Some(true),
            _ if token.kind == Kind::Mark => {
                let is_item = follows(at, 1, "( ,");
                let is_plain = follows(at, 1, COMPARISONS)
                    || follows(at, 3, "BETWEEN") && follows(at, 1, "AND")
                    || follows(at, 3, "LIMIT") && follows(at, 1, ",")
                    || is_item && open_lists.last() == Some(&true);
                places.push(if is_plain && !is_at(tokens, at + 1, OPERATORS) {
                    Place::PlainValue
                } else if has_sort && follows(at, 1, "BY ( , +") {
                    Place::MaybeSortKey
                } else {
                    Place::Other
                });
            }
            word => has_sort |= word.eq_ignore_ascii_case("BY"),
        }
    }
    places
}

/// Replaces each `?` with its value. Returns `None` unless the SQL is certain to be one statement
/// with a `?` for each value. Only preparing it would let the server check that.
pub(super) fn interpolate(sql: &str, values: &[Value]) -> Option<String> {
    // The session's `sql_mode` can turn escapes off.
    let readings = [SYNTAX, Syntax { backslash_escapes: false, ..SYNTAX }]
        .map(|syntax| tokens::split(sql, syntax));
    if readings.iter().flatten().any(|token| token.is(";")) {
        return None;
    }
    let marks: Vec<_> = readings
        .iter()
        .map(|tokens| tokens.iter().filter(|token| token.kind == Kind::Mark).collect())
        .find(|marks: &Vec<_>| marks.len() == values.len())?;

    let mut text = String::with_capacity(sql.len());
    let mut copied = 0;
    for (mark, value) in marks.into_iter().zip(values) {
        text += &sql[copied..mark.start];
        // `LIMIT?` needs a space, but in `1--?` one would begin a comment.
        if !text.ends_with('-') {
            text.push(' ');
        }
        write_literal(&mut text, value).ok()?;
        text.push(' ');
        copied = mark.range().end;
    }
    Some(text + &sql[copied..])
}

fn write_literal(text: &mut String, value: &Value) -> std::fmt::Result {
    match value {
        Value::BigInt(Some(number)) => write!(text, "{number}"),
        Value::BigUnsigned(Some(number)) => write!(text, "{number}"),
        // Without an exponent, it would be a decimal.
        Value::Double(Some(number)) => write!(text, "{number:e}"),
        Value::String(Some(string)) => write_string(text, "utf8mb4", string.as_bytes()),
        Value::Bytes(Some(bytes)) => write_string(text, "binary", bytes),
        _ => text.write_str("NULL"),
    }
}

fn write_string(text: &mut String, charset: &str, bytes: &[u8]) -> std::fmt::Result {
    if bytes.is_empty() {
        return write!(text, "_{charset} X''");
    }
    write!(text, "_{charset} 0x")?;
    bytes.iter().try_for_each(|byte| write!(text, "{byte:02x}"))
}
