//! The forms in which values are stored, and the views of columns that hold other forms.
//!
//! The stored forms match the checks, defaults and conversions of doudou-schema's `sqlite`.

use chrono::NaiveDateTime;
use sea_query::Value;

use super::catalogue::{Affinity, Stored};
use super::errors::{Fault, raise};
use crate::sql::{Equality, Form, Purpose, date_text};
use crate::table::{Column, Type};
use crate::value::{Bound, FieldKind};

pub(super) fn encode(value: Bound, ty: Option<&Type>, purpose: Purpose) -> Result<Value, String> {
    Ok(match (value, ty) {
        (Bound::Null | Bound::Invalid(_), _) => Value::String(None),
        (Bound::Bool(flag), _) => i64::from(flag).into(),
        (Bound::Integer(number), _) => match i64::try_from(number) {
            Ok(number) => number.into(),
            // As a float it is still beyond every stored integer.
            Err(_) if purpose == Purpose::Compare => (number as f64).into(),
            Err(_) => return Err("SQLite's largest integer is 9223372036854775807".into()),
        },
        (Bound::Float(number), _) => number.into(),
        (Bound::Decimal(text), Some(Type::Integer { .. })) => {
            text.parse::<f64>().map_err(|error| error.to_string())?.into()
        }
        // The column's check counts the characters only up to a NUL.
        (Bound::Text(text), Some(&Type::Text { length: Some(length), .. }))
            if purpose == Purpose::Store
                && text.contains('\0')
                && text.chars().count() > length as usize =>
        {
            return Err(format!("it is longer than {length} characters"));
        }
        (Bound::Text(text) | Bound::Decimal(text), _) => text.into(),
        (Bound::Bytes(bytes), _) => bytes.into(),
        (Bound::Uuid(uuid), _) => uuid.as_bytes().to_vec().into(),
        (Bound::Date(date), _) => encode_time(date.into(), ty.unwrap_or(&Type::Date)),
        (Bound::DateTime(at), _) => {
            let natural = Type::DateTime { digits: needed_digits(at), is_utc: false };
            encode_time(at, ty.unwrap_or(&natural))
        }
        (Bound::Timestamp(at), _) => {
            let natural = Type::DateTime { digits: needed_digits(at), is_utc: true };
            encode_time(at, ty.unwrap_or(&natural))
        }
        (Bound::Time(micros), _) => micros.into(),
    })
}

/// Writes a time in the form of a column with the type `ty`.
fn encode_time(time: NaiveDateTime, ty: &Type) -> Value {
    let (mut text, is_finer) = date_text(time, 'T', ty);
    if matches!(ty, Type::DateTime { is_utc: true, .. }) {
        text.push('Z');
    }
    // A longer text sorts between the cut value and the next one, and equals neither.
    if is_finer {
        text.push('+');
    }
    if matches!(ty, Type::Binary { .. }) { text.into_bytes().into() } else { Value::from(text) }
}

/// Returns the number of digits after the seconds for a time without a column: 0 or 6.
fn needed_digits(time: NaiveDateTime) -> u8 {
    let (_, has_fraction) = date_text(time, 'T', &Type::DateTime { digits: 0, is_utc: false });
    if has_fraction { 6 } else { 0 }
}

/// Returns the forms in which other tools write a UUID.
fn uuid_spellings(value: &Bound) -> Vec<Value> {
    let Bound::Uuid(uuid) = value else { return Vec::new() };
    let texts = [uuid.to_string(), uuid.simple().to_string()];
    let texts = texts.into_iter().flat_map(|text| [text.to_uppercase(), text]);
    texts.map(Value::from).chain([uuid.as_bytes().to_vec().into()]).collect()
}

/// The result of comparing a column's declaration with the catalogue.
struct Storage<'a> {
    /// The type in which values are written.
    ty: &'a Type,
    /// The column's affinity, unless it is certain to hold only doudou's form of `ty`.
    foreign: Option<Affinity>,
}

impl<'a> Storage<'a> {
    fn of(declared: &'a Type, stored: Option<&'a Stored>) -> Self {
        let known = |ty: &'a Type| Self { ty, foreign: None };
        let foreign = |affinity: Affinity| Self { ty: declared, foreign: Some(affinity) };
        let actual = match stored {
            Some(Stored::Own(actual)) => actual,
            Some(Stored::Foreign { affinity, .. }) => return foreign(*affinity),
            None => return foreign(Affinity::None),
        };
        match (actual, declared) {
            // A newer version of the service may have given the column more digits.
            (Type::DateTime { .. }, Type::DateTime { .. })
            | (Type::Decimal { .. }, Type::Decimal { .. }) => known(actual),
            (Type::Text { .. }, Type::Enum(_) | Type::Set(_)) => known(declared),
            _ if std::mem::discriminant(actual) == std::mem::discriminant(declared) => {
                known(declared)
            }
            (Type::Integer { .. } | Type::Float { .. } | Type::Time(_), _) => {
                foreign(Affinity::Number)
            }
            _ => foreign(Affinity::Text),
        }
    }
}

/// Returns a template that gives `value`, but makes the statement fail unless the stored value is
/// `NULL` or meets `condition`.
fn checked(column: &Column, condition: &str, value: &str) -> String {
    let failure = raise(Fault::Form, column);
    format!("(CASE WHEN ? IS NULL OR {condition} THEN {value} ELSE {failure} END)")
}

/// Returns the form of a column that is stored in this way. `None` stands for a column of a view.
pub(super) fn form(column: &Column, stored: Option<&Stored>) -> Form {
    use FieldKind::*;
    let Storage { ty, foreign } = Storage::of(&column.ty, stored);
    let is_foreign = foreign.is_some();
    let plain = Form { is_foreign, ..Form::plain(ty.clone()) };

    // Whether the column can hold a number or a time in any spelling.
    let is_loose = foreign.map_or(ty.is_string(), |affinity| affinity != Affinity::Number);
    let holds_text = foreign.map_or(ty.is_string(), |affinity| affinity == Affinity::Text);
    let time =
        || checked(column, "? GLOB '[0-9][0-9][0-9][0-9]-*' AND julianday(?) IS NOT NULL", "?");
    let number = || checked(column, "CAST(? AS NUMERIC) = ?", "CAST(? AS NUMERIC)");

    let kind = match (column.field.kind, ty) {
        (Other, Type::Date | Type::DateTime { .. }) => DateTime,
        (Other, Type::Decimal { .. }) => Decimal(u8::MAX),
        (kind, _) => kind,
    };
    let mut form = match kind {
        _ if column.is_json() => plain.viewed("(CAST(? AS TEXT) COLLATE doudou_json)", Type::TEXT),
        Bool if is_foreign || !matches!(ty, Type::Integer { .. }) => {
            let words = "WHEN ? IN ('t', 'true') THEN 1 WHEN ? IN ('f', 'false') THEN 0";
            plain.viewed(format!("(CASE {words} ELSE {} <> 0 END)", number()), Type::INTEGER)
        }
        Bool if !column.is_indexed => plain.flag(),
        Single if is_foreign || *ty != (Type::Float { is_single: true }) => {
            plain.viewed(to_single(&number()), Type::DOUBLE)
        }
        Decimal(_) if holds_text => {
            let digits =
                checked(column, "ltrim(?, '-') NOT GLOB '*[^0-9.]*' AND ? GLOB '*[0-9]*'", "?");
            plain.viewed(format!("({digits} COLLATE decimal)"), Type::DIGITS)
        }
        // An integer column of a view keeps its index.
        Integer { .. } if stored.is_none() => plain,
        Integer { .. } | Double | Decimal(_) | Time if is_loose => {
            plain.viewed(number(), Type::INTEGER)
        }
        Time if is_foreign => plain.viewed(number(), Type::INTEGER),
        Integer { .. } | Double | Decimal(_) if is_foreign => {
            Form { compared: Type::INTEGER, ..plain }
        }
        Date if is_foreign || *ty != Type::Date => {
            plain.viewed(format!("date({})", time()), Type::Date)
        }
        DateTime if is_foreign || is_loose => {
            plain.viewed(format!("({} COLLATE doudou_time)", time()), Type::MICROSECONDS)
        }
        Uuid if is_foreign => foreign_uuid(plain, ty, stored),
        Text if matches!(stored, Some(Stored::Foreign { affinity: Affinity::None, .. }))
            && !matches!(ty, Type::Binary { .. }) =>
        {
            plain.viewed("CAST(? AS TEXT)", Type::TEXT)
        }
        Bytes if foreign.is_some_and(|affinity| affinity != Affinity::None) => {
            plain.viewed("CAST(? AS BLOB)", Type::BYTES)
        }
        _ if is_text_decimal(&plain) => Form { order: Some("? COLLATE decimal"), ..plain },
        _ => plain,
    };

    if matches!(ty, Type::Binary { .. }) && !matches!(kind, Bytes | Uuid) {
        form.view = form.view.map(|view| view.replace('?', "CAST(? AS TEXT)"));
    }
    form
}

/// Returns the form of another tool's UUID column, which may hold bytes or text.
fn foreign_uuid(plain: Form, ty: &Type, stored: Option<&Stored>) -> Form {
    let digits = "lower(iif(length(?) = 16, hex(?), replace(?, '-', '')))";
    let compared = Type::Text { length: Some(32), is_fixed: false };
    // In another form than the tool's own, a unique index would miss a duplicate.
    let stored = match stored {
        Some(&Stored::Foreign { affinity, length: length @ (None | Some(32..)) })
            if affinity != Affinity::None && matches!(ty, Type::Binary { .. }) =>
        {
            Type::Text { length, is_fixed: false }
        }
        _ => ty.clone(),
    };
    Form { stored, equality: Equality::AnyOf(uuid_spellings), ..plain.viewed(digits, compared) }
}

/// Returns whether a column holds decimals as text with exactly the digits of its scale.
pub(super) fn is_text_decimal(form: &Form) -> bool {
    matches!(form.stored, Type::Decimal { .. }) && !form.is_foreign && form.view.is_none()
}

/// Rounds a number to an `f32`, by Veltkamp's splitting. SQLite has only doubles.
pub(super) fn to_single(number: &str) -> String {
    format!("({number} * 536870913.0 - ({number} * 536870913.0 - {number}))")
}
