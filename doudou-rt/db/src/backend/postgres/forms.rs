//! Maps PostgreSQL's column types to the ORM's types, and encodes values for them. It also provides
//! the casts through which a column is compared if its type differs from its field's.

use chrono::NaiveDateTime;
use doudou_model::declared::{self, DefaultValue};
use doudou_model::postgres::types::{Spelling, column_type, rust_type};
use sea_query::Value;

use crate::sql::{Form, Purpose, clock_text, date_text};
use crate::table::{Column, Definition, Initial, Type};
use crate::value::{Bound, FieldKind};

/// Converts a declared column to the ORM's definition. Arrays and network addresses become
/// `Type::Native`, because the server validates and compares them in the same way as their Rust
/// types.
pub(super) fn definition(table: &declared::Table, column: &declared::Column) -> Definition {
    use declared::Type as Holds;
    let chosen = column_type(table, column);
    let Spelling { name, arguments, is_array, .. } = Spelling::of(&chosen.sql);
    let size = arguments.first().and_then(|argument| argument.parse::<u32>().ok());
    let digits = size.map_or(6, |digits| digits.min(6) as u8);
    let ty = match (rust_type(&chosen.sql), chosen.enumeration) {
        (_, Some((_, labels))) if !is_array => Type::Enum(labels),
        (Holds::Bool, _) => Type::Bool,
        (Holds::Int { bits, .. }, _) => {
            let limit = 1_i128 << (bits - 1);
            let min = chosen.least.map_or(-limit, Into::into);
            Type::Integer { min, max: chosen.greatest.map_or(limit - 1, Into::into) }
        }
        (Holds::Float, _) => Type::Float { is_single: true },
        (Holds::Double, _) => Type::DOUBLE,
        (Holds::Decimal | Holds::BigDecimal, _) => decimal_type(size, &arguments),
        (Holds::Text, _) => match &*name {
            "char" | "character" => Type::Text { length: size.or(Some(1)), is_fixed: true },
            _ => Type::Text { length: size, is_fixed: name == "bpchar" },
        },
        (Holds::Bytes, _) => Type::BYTES,
        (Holds::Uuid, _) => Type::Uuid,
        (Holds::Json, _) => Type::Json,
        (Holds::Date, _) => Type::Date,
        (Holds::Time | Holds::Duration, _) => Type::Time(digits),
        (Holds::DateTime, _) => Type::DateTime { digits, is_utc: false },
        (Holds::Instant, _) => Type::DateTime { digits, is_utc: true },
        _ => Type::Native,
    };
    let default = initial_value(column, &ty);
    Definition {
        ty,
        is_nullable: column.nullable,
        is_auto: column.auto.is_some() || chosen.is_serial,
        is_generated: column.generated.is_some(),
        is_touched: column.on_update.is_some(),
        is_bits: false,
        is_unchecked: false,
        default,
    }
}

/// Returns the type of `numeric(precision, scale)`. It has no limits unless both fit a `u8`.
fn decimal_type(precision: Option<u32>, arguments: &[String]) -> Type {
    let precision = precision.and_then(|precision| u8::try_from(precision).ok());
    let scale = match arguments.get(1) {
        Some(scale) => scale.parse::<u8>().ok(),
        None => Some(0),
    };
    match (precision, scale) {
        (Some(precision), Some(scale)) => Type::Decimal { precision, scale },
        _ => Type::Numeric,
    }
}

/// Returns the default of a column with the type `ty`, if it has one.
fn initial_value(column: &declared::Column, ty: &Type) -> Option<Initial> {
    if !column.has_default() {
        return None;
    }
    let is_text = ty.is_string() && *ty != Type::BYTES;
    Some(match &column.default {
        Some(DefaultValue::Number(number)) => Initial::Literal(number.clone()),
        Some(DefaultValue::Sql(sql)) if is_text => match unquote(sql) {
            Some(text) => Initial::Literal(text.to_owned()),
            None => Initial::Computed,
        },
        _ => Initial::Computed,
    })
}

/// Returns the content of a string literal, unless that has quotes itself.
fn unquote(sql: &str) -> Option<&str> {
    let text = sql.strip_prefix('\'')?.strip_suffix('\'')?;
    if text.contains('\'') { None } else { Some(text) }
}

/// Writes a time for a column: as a date if that loses nothing in a `date` column, and otherwise
/// with microseconds. Only a string column gets no `Z` at the end.
fn time_text(time: NaiveDateTime, ty: Option<&Type>) -> String {
    let (date, has_time_of_day) = date_text(time, 'T', &Type::Date);
    if ty == Some(&Type::Date) && !has_time_of_day {
        return date;
    }
    let (text, _) = date_text(time, 'T', &Type::MICROSECONDS);
    if ty.is_some_and(Type::is_string) { text } else { text + "Z" }
}

pub(super) fn encode(value: Bound, ty: Option<&Type>, purpose: Purpose) -> Result<Value, String> {
    Ok(match (value, ty) {
        (Bound::Null | Bound::Invalid(_), _) => Value::String(None),
        (Bound::Bool(flag), _) => i64::from(flag).into(),
        (Bound::Integer(flag @ (0 | 1)), Some(Type::Bool)) => (flag == 1).into(),
        (Bound::Integer(number), _) => match (i64::try_from(number), ty) {
            (Ok(number), _) => number.into(),
            (_, Some(Type::Integer { .. })) if purpose == Purpose::Store => {
                return Err("PostgreSQL's largest integer is 9223372036854775807".into());
            }
            _ => number.to_string().into(),
        },
        (Bound::Float(number), _) => number.into(),
        (Bound::Text(text), _) if text.contains('\0') => {
            return Err("PostgreSQL's text cannot hold a NUL character".into());
        }
        // Check the length here. The server would silently truncate excess trailing spaces, and its
        // error for other excess characters doesn't name the column.
        (Bound::Text(text), Some(&Type::Text { length: Some(length), is_fixed }))
            if purpose == Purpose::Store
                && text.trim_end_matches(|c| is_fixed && c == ' ').chars().count()
                    > length as usize =>
        {
            return Err(format!("it is longer than {length} characters"));
        }
        (Bound::Text(text), Some(Type::Text { is_fixed: true, .. })) => {
            text.trim_end_matches(' ').into()
        }
        (Bound::Text(text) | Bound::Decimal(text), _) => text.into(),
        (Bound::Bytes(bytes), _) => bytes.into(),
        (Bound::Uuid(uuid), _) => uuid.to_string().into(),
        (Bound::Date(date), _) => date_text(date.into(), 'T', &Type::Date).0.into(),
        (Bound::DateTime(at) | Bound::Timestamp(at), _) => time_text(at, ty).into(),
        (Bound::Time(micros), _) => clock_text(micros).into(),
    })
}

pub(super) fn form(column: &Column) -> Form {
    use FieldKind::{Bool, Bytes, Char, Date, DateTime, Decimal, Double, Integer, Other, Single};
    let ty = &column.ty;
    let plain = Form::plain(column.ty.clone());
    let text = match ty {
        Type::Binary { .. } => "convert_from(?, 'UTF8')",
        _ if ty.is_string() => "CAST(? AS text)",
        _ => "?",
    };
    let cast = |to| format!("CAST({text} AS {to})");
    let is_number = matches!(
        ty,
        Type::Integer { .. } | Type::Decimal { .. } | Type::Numeric | Type::Float { .. }
    );
    match column.field.kind {
        // A string field on a column of another type: the server converts between that type and
        // text.
        FieldKind::Text | Char if !ty.is_string() && !is_number => {
            Form { read: Some("CAST(? AS text)"), ..Form::plain(Type::Native) }
        }
        Bool if *ty == Type::Native => Form::plain(Type::Bool),
        _ if *ty == Type::Native => plain,
        kind if matches!(ty, Type::Time(_)) && !matches!(kind, FieldKind::Time | Other) => {
            Form { refusal: Some("a `time` needs a `NaiveTime` or a `TimeDelta`"), ..plain }
        }
        // Cast `json` to `jsonb` for comparisons. On a `jsonb` column the cast has no effect, and
        // indexes are still used.
        _ if column.is_json() && *ty == Type::Json => plain.viewed("CAST(? AS jsonb)", Type::TEXT),
        _ if column.is_json() && ty.is_string() => plain.viewed(cast("jsonb"), Type::TEXT),
        Bool if ty.is_string() => {
            plain.viewed(format!("({} <> 0)", cast("numeric")), Type::INTEGER)
        }
        Bool if is_number && !column.is_indexed => plain.flag(),
        Single if (is_number || ty.is_string()) && *ty != (Type::Float { is_single: true }) => {
            plain.viewed(cast("real"), Type::DOUBLE)
        }
        Double if ty.is_string() => plain.viewed(cast("float8"), Type::DOUBLE),
        Integer { .. } | Decimal(_) | FieldKind::Time if ty.is_string() => {
            plain.viewed(cast("numeric"), Type::DIGITS)
        }
        Date if ty.is_string() || matches!(ty, Type::DateTime { .. }) => {
            plain.viewed(cast("date"), Type::Date)
        }
        DateTime if ty.is_string() => plain.viewed(cast("timestamp"), Type::MICROSECONDS),
        // Compare an enum column as text. Comparing the enum itself with a string that isn't one of
        // its labels would be an error.
        FieldKind::Text | Char | Bytes | FieldKind::Uuid if matches!(ty, Type::Enum(_)) => {
            plain.viewed(EXACT_TEXT, Type::TEXT)
        }
        _ if *ty == Type::Json => plain.viewed(EXACT_TEXT, Type::TEXT),
        _ => plain,
    }
}

/// A SQL template that casts a value to text with the collation `C`, so that it sorts by its bytes.
pub(super) const EXACT_TEXT: &str = "(CAST(? AS text) COLLATE \"C\")";
