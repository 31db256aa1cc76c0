//! Reads and checks `#[dd(deleted)]`.

use doudou_model::declared::{Column, DefaultValue, Type};

use crate::parse::syntax::{self, Item, Value};

/// Returns the variant of the ORM's `Mark` that the attribute states, as code. The error is the
/// advice for a column that doesn't fit the attribute.
pub(super) fn mark(item: &Item, column: &Column) -> Result<Option<String>, &'static str> {
    const VALUES: &str = "write `deleted` alone, with a number above 0, or with one of \"seconds\", \
                          \"millis\", \"nanos\" and \"time\"";
    let is_stated =
        |word| column.sql_type.as_ref().is_some_and(|it| it.to_lowercase().contains(word));
    let is_time = matches!(column.ty, Type::DateTime | Type::Instant)
        || is_stated("datetime")
        || is_stated("timestamp");
    let starts_null = column.nullable && !column.has_default() && column.on_update.is_none();
    let tokens = match &item.value {
        Value::Nothing => {
            let is_flag = column.ty == Type::Bool || is_stated("bool") || is_stated("tinyint(1)");
            return (is_time && starts_null || is_flag && !column.nullable).then_some(None).ok_or(
                "use a `bool`, or an `Option<DateTime<Utc>>` without `default` and `on_update`; \
                 for an integer that is 0 in live rows, write `deleted = 1`",
            );
        }
        Value::Assigned(tokens) => tokens,
        _ => return Err(VALUES),
    };
    let word = syntax::text(item.place.module, tokens).map(|text| text.value);
    let (variant, needed_bits) = match (word.as_deref(), item.number(&mut Vec::new())) {
        (Some("time"), _) if starts_null && (is_time || column.ty == Type::Text) => {
            return Ok(Some("Now".to_owned()));
        }
        (Some("time"), _) => return Err("use an `Option<String>` without `default`"),
        (Some("seconds"), _) => ("UnixTime(1_000_000_000)".to_owned(), 31),
        (Some("millis"), _) => ("UnixTime(1_000_000)".to_owned(), 63),
        (Some("nanos"), _) => ("UnixTime(1)".to_owned(), 63),
        (_, Some(number @ 1..)) => (format!("Number({number})"), number.ilog2() + 1),
        _ => return Err(VALUES),
    };
    let bits = match column.ty {
        Type::Bool => 1,
        Type::Int { bits, unsigned } => bits - u8::from(!unsigned),
        Type::Char | Type::Text => 4,
        _ => 0,
    };
    (u32::from(bits) >= needed_bits && starts_at_zero(column))
        .then_some(Some(variant))
        .ok_or("use an integer that can hold this value, with no other default than 0")
}

/// Whether a column's default is 0, if it has one.
#[must_use]
pub fn starts_at_zero(column: &Column) -> bool {
    // A default may be a string of bits, or have a cast.
    let is_zero = |sql: &str| matches!(sql.split("::").next(), Some("b'0'" | "'0'" | "false"));
    !column.has_default()
        || column.literal_default().is_some_and(|value| value == "0")
        || matches!(&column.default, Some(DefaultValue::Sql(sql)) if is_zero(sql))
}
