//! Formats SQL values and clauses for attributes.

use doudou_text::hex;

use crate::declared::{self, Type};
use crate::mysql::model::{ColumnType, DefaultValue};
use crate::mysql::sql;

/// Spells a default as a Rust literal if possible, otherwise as SQL.
pub(super) fn default(
    value: &DefaultValue,
    rust: &Type,
    ty: &ColumnType,
) -> declared::DefaultValue {
    let sql = match value {
        DefaultValue::Literal(text) if *rust == Type::Bool && (text == "0" || text == "1") => {
            return declared::DefaultValue::Bool(text == "1");
        }
        DefaultValue::Literal(text) if is_number(text) && is_numeric(ty) => {
            return declared::DefaultValue::Number(text.clone());
        }
        DefaultValue::Literal(text) => sql::string(text),
        DefaultValue::Bits(number) => format!("b'{number:b}'"),
        DefaultValue::Bytes(bytes) => format!("x'{}'", hex::encode(bytes)),
        // With wide columns, an omitted precision would mean that of the column.
        DefaultValue::CurrentTimestamp(0)
            if matches!(ty, ColumnType::DateTime(1..) | ColumnType::Timestamp(1..)) =>
        {
            "CURRENT_TIMESTAMP(0)".to_owned()
        }
        DefaultValue::CurrentTimestamp(digits) => current_timestamp(*digits),
        DefaultValue::Expression(expression) => format!("({expression})"),
    };
    declared::DefaultValue::Sql(sql)
}

/// Writes `CURRENT_TIMESTAMP` with its fractional seconds precision.
pub(super) fn current_timestamp(digits: u8) -> String {
    match digits {
        0 => "CURRENT_TIMESTAMP".to_owned(),
        _ => format!("CURRENT_TIMESTAMP({digits})"),
    }
}

/// Strips the leading `PARTITION BY` from a clause.
pub(super) fn partition_by(clause: &str) -> String {
    let text = sql::canonical_expression(clause);
    match text.get(.."PARTITION BY ".len()) {
        Some(start) if start.eq_ignore_ascii_case("PARTITION BY ") => {
            text.get(start.len()..).unwrap_or_default().to_owned()
        }
        _ => text,
    }
}

fn is_numeric(ty: &ColumnType) -> bool {
    matches!(ty, ColumnType::Integer { .. } | ColumnType::Decimal { .. } | ColumnType::Float { .. })
}

/// Whether the text is a Rust number literal of the same value.
fn is_number(text: &str) -> bool {
    let digits = text.strip_prefix('-').unwrap_or(text);
    let (whole, fraction) = digits.split_once('.').unwrap_or((digits, "0"));
    let is_digits = |text: &str| !text.is_empty() && text.bytes().all(|b| b.is_ascii_digit());
    let leads_with_zero = whole.len() > 1 && whole.starts_with('0');
    is_digits(whole) && is_digits(fraction) && !leads_with_zero && text.len() <= 20
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn plain_number_literals_are_recognised() {
        for number in ["0", "-1", "12.50", "18446744073709551615"] {
            assert!(is_number(number), "{number}");
        }
        for text in ["", "-", "007", "1e5", "1.", ".5", "a", "1_000"] {
            assert!(!is_number(text), "{text}");
        }
    }
}
