//! Writes the arguments of a statement into its text, for a server that can't prepare it.
//!
//! Texts and bytes are written in hexadecimal. So no value can end its literal, whatever the
//! session's charset and `sql_mode` are.

use std::fmt::Write as _;

use doudou_text::hex;
use sea_query::Value;

use super::raw_sql::SYNTAX;
use crate::sql::tokens::{self, Kind, Syntax};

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
    write!(text, "_{charset} 0x{}", hex::encode(bytes))
}
