//! Reads the defaults and expressions that this crate wrote.

use doudou_model::sqlite::expression::UUID;

use super::super::tokens::{tokens, unquote};
use crate::mysql::model::{ColumnType, DefaultValue, Table};
use crate::mysql::sql::{identifier, string};
use crate::sqlite::diff::write::computed;

/// Returns the text between the first `(` and the last `)`.
pub(super) fn between(sql: &str) -> &str {
    let inner = sql.split_once('(').and_then(|(_, rest)| rest.rsplit_once(')'));
    inner.map_or(sql, |(inner, _)| inner)
}

/// Inverts [`computed`]: returns the expression that `sql` brings into the stored form of a type, or
/// `sql` itself if it has another shape.
pub(super) fn operand<'a>(sql: &'a str, ty: &ColumnType) -> &'a str {
    // A placeholder shows where the expression starts, and how often it occurs. That gives its length.
    let frame = computed(ty, "\0");
    let start = frame.find('\0').unwrap_or(0);
    let uses = frame.matches('\0').count().max(1);
    let length = (sql.len() + uses).saturating_sub(frame.len()) / uses;
    sql.get(start..start + length).filter(|inner| computed(ty, inner) == sql).unwrap_or(sql)
}

/// Reads the SQL after `DEFAULT`.
pub(super) fn default(sql: &str, ty: &ColumnType, table: &Table) -> DefaultValue {
    // A text with NUL is written as a concatenation in parentheses.
    let with_nul = between(sql).replace("' || char(0) || '", "\0");
    match tokens(sql)[..] {
        [text] if text.starts_with('\'') => DefaultValue::Literal(literal(&unquote(text), ty)),
        ["(", ..] if with_nul.contains('\0') && tokens(&with_nul).len() == 1 => {
            DefaultValue::Literal(unquote(&with_nul))
        }
        ["x", digits] => String::from_utf8(bytes(&unquote(digits)))
            .map_or_else(|error| DefaultValue::Bytes(error.into_bytes()), DefaultValue::Literal),
        ["(", "CAST", "(", "x", digits, "AS", _, ")", ")"] => {
            DefaultValue::Bytes(bytes(&unquote(digits)))
        }
        [number] if number.starts_with("0x0") => DefaultValue::Bytes(bytes(&number["0x0".len()..])),
        ["(", ..] => match (operand(between(sql), ty), ty) {
            ("'now'", ColumnType::DateTime(digits) | ColumnType::Timestamp(digits)) => {
                DefaultValue::CurrentTimestamp(*digits)
            }
            (sql, _) => DefaultValue::Expression(expression(sql, table)),
        },
        _ => number(sql, ty),
    }
}

fn bytes(hex: &str) -> Vec<u8> {
    let byte = |at| u8::from_str_radix(hex.get(at..at + 2)?, 16).ok();
    (0..hex.len()).step_by(2).filter_map(byte).collect()
}

/// Converts a stored text to MySQL's form.
fn literal(text: &str, ty: &ColumnType) -> String {
    match ty {
        ColumnType::DateTime(_) | ColumnType::Timestamp(_) => {
            text.trim_end_matches('Z').replace('T', " ")
        }
        _ => text.to_owned(),
    }
}

fn number(sql: &str, ty: &ColumnType) -> DefaultValue {
    let text = match (ty, sql.parse::<i64>()) {
        (ColumnType::Bit(_), _) if let Ok(bits) = sql.parse() => return DefaultValue::Bits(bits),
        (ColumnType::Time(_), Ok(micros)) => time(micros),
        (ColumnType::Float { double: false, .. }, _) => {
            sql.parse::<f32>().map_or_else(|_| sql.to_owned(), |number| number.to_string())
        }
        _ => sql.to_owned(),
    };
    DefaultValue::Literal(text)
}

/// Writes microseconds as `-838:59:59.5`.
fn time(micros: i64) -> String {
    let sign = if micros < 0 { "-" } else { "" };
    let seconds = micros.unsigned_abs() / 1_000_000;
    let fraction = micros.unsigned_abs() % 1_000_000;
    let hours = seconds / 3600;
    let minutes = seconds / 60 % 60;
    let seconds = seconds % 60;
    let fraction = format!(".{fraction:06}");
    format!("{sign}{hours:02}:{minutes:02}:{seconds:02}{}", fraction.trim_end_matches(['0', '.']))
}

/// Translates an expression back to MySQL's quoting, operators and functions.
pub(super) fn expression(sql: &str, table: &Table) -> String {
    match sql {
        UUID => return "uuid()".to_owned(),
        "current_date" => return "curdate()".to_owned(),
        _ => {}
    }
    let is_decimal = |name: &str| {
        table
            .column(&unquote(name))
            .is_some_and(|column| matches!(column.ty, ColumnType::Decimal { .. }))
    };
    let all = tokens(sql);
    let mut text = String::new();
    let mut rest = &all[..];
    let mut previous_end = None;
    while let [first, ..] = rest {
        // The number of tokens that are consumed, and their translation.
        let (length, word) = match *rest {
            ["CAST", "(", name, "AS", "NUMERIC", ")", ..] if is_decimal(name) => {
                (6, identifier(&unquote(name)))
            }
            ["*", "1", ".", "0", "/", ..] => (5, "/".to_owned()),
            ["datetime", "(", ")", ..] => (1, "now".to_owned()),
            ["length", "(", ..] => (1, "char_length".to_owned()),
            ["octet_length", "(", ..] => (1, "length".to_owned()),
            ["max", "(", ..] => (1, "greatest".to_owned()),
            ["min", "(", ..] => (1, "least".to_owned()),
            ["iif", "(", ..] => (1, "if".to_owned()),
            _ if first.starts_with('\'') => (1, string(&unquote(first))),
            _ if first.starts_with('"') => (1, identifier(&unquote(first))),
            _ => (1, (*first).to_owned()),
        };
        // Tokens are slices of `sql`, so their addresses show whether they were adjacent.
        if previous_end.is_some_and(|end| end != first.as_ptr()) {
            text.push(' ');
        }
        text += &word;
        previous_end = Some(rest[length - 1].as_bytes().as_ptr_range().end);
        rest = &rest[length..];
    }
    text
}
