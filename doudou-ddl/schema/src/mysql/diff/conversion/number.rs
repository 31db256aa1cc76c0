//! Conversions to numbers.

use super::fits::whole_range;
use super::strings::{differ, is_not_like, utf8};
use super::{Conversion, Family, SourceColumn, rounded};
use crate::mysql::model::ColumnType;

/// A number without an exponent that a `DECIMAL(65,30)` holds.
const NUMBER: &str = " *[-+]?([0-9]{1,35}|[0-9]{0,35}[.][0-9]{1,30}) *";
/// Such a number as the server writes it.
const PLAIN: &str = "0|-?[1-9][0-9]*([.][0-9]+)?|0[.][0-9]+|-0[.][0-9]*[1-9][0-9]*";

/// Returns the conversion to the numeric type `ty`, or `None` if it can't be predicted.
pub(super) fn convert(source: &SourceColumn<'_>, ty: &ColumnType) -> Option<Conversion> {
    let name = source.name;
    match (source.family, ty) {
        (Family::Exact, _) => from_exact_column(source, ty),
        (Family::Text, ColumnType::Year) => {
            let year = from_exact(&format!("CAST({name} AS DECIMAL(65,0))"), 0, ty)?;
            Some(year.invalid_if(is_not_like(name, "[0-9]{4}")))
        }
        (_, ColumnType::Bit(_) | ColumnType::Year) => None,
        (Family::Float, _) => from_float(source, ty),
        (Family::Text, _) => from_text(name, ty),
        // An enum would become the position of its member.
        _ => None,
    }
}

/// Converts an integer, a decimal, a `BIT` or a `YEAR`.
fn from_exact_column(source: &SourceColumn<'_>, ty: &ColumnType) -> Option<Conversion> {
    let name = source.name;
    let scale = if let ColumnType::Decimal { scale, .. } = source.column.ty { scale } else { 0 };
    let conversion = from_exact(&format!("CAST({name} + 0 AS DECIMAL(65,{scale}))"), scale, ty)?;
    Some(match source.column.ty {
        // The server takes the highest of 64 bits for a sign.
        ColumnType::Bit(64) => conversion.invalid_if(format!("{name} >> 63")),
        ColumnType::Decimal { .. } => within_signed(conversion, name, ty),
        _ => conversion,
    })
}

/// Rejects the upper half of 64 unsigned bits. The server converts through a signed integer.
fn within_signed(conversion: Conversion, number: &str, ty: &ColumnType) -> Conversion {
    match whole_range(ty) {
        Some((0, most)) if most == u64::MAX.into() => {
            conversion.invalid_if(format!("{number} > {}", i64::MAX))
        }
        _ => conversion,
    }
}

/// Converts a decimal number with `scale` digits after its point.
fn from_exact(number: &str, scale: u8, ty: &ColumnType) -> Option<Conversion> {
    let value = stored(number, ty)?;
    let changed = format!("{value} <> {number}");
    let conversion = Conversion::new(&value).named(format!("rows that don't fit {ty}"));
    Some(match ty {
        ColumnType::Bit(_) => conversion.invalid_if(changed),
        ColumnType::Year => {
            conversion.invalid_if(format!("{changed} OR {number} BETWEEN 1 AND 1900"))
        }
        ColumnType::Float { .. } => {
            let read = shortest(&value, ty);
            conversion.changes_if(format!(
                "{read} <> {number} OR CAST({read} AS DECIMAL(65,{scale})) <> {number}"
            ))
        }
        ColumnType::Integer { .. } if scale == 0 => {
            let (least, most) = whole_range(ty)?;
            conversion.changes_if(changed).named(format!("rows outside of {least} to {most}"))
        }
        _ => conversion.changes_if(changed),
    })
}

fn from_float(source: &SourceColumn<'_>, ty: &ColumnType) -> Option<Conversion> {
    let exact = format!("({} + 0e0)", source.name);
    let read = shortest(source.name, &source.column.ty);
    let value = match ty {
        // Unlike a cast, this rounds a half to the even neighbour, as the server does.
        ColumnType::Integer { .. } => stored(&format!("ROUND({exact})"), ty)?,
        _ => stored(&exact, ty)?,
    };
    let conversion =
        Conversion::new(&value).changes_if(format!("{} <> {read}", shortest(&value, ty)));
    Some(match ty {
        ColumnType::Decimal { scale, .. } => {
            conversion.changes_if(format!("CAST({read} AS DECIMAL(65,{scale})) <> {value}"))
        }
        // No cast shows the digits that such an integer gets.
        ColumnType::Integer { .. } => conversion.invalid_if(format!("ABS({exact}) > POW(2, 53)")),
        _ => conversion,
    })
}

fn from_text(name: &str, ty: &ColumnType) -> Option<Conversion> {
    let text = utf8(name);
    let number = format!("CAST({text} AS DECIMAL(65,30))");
    let mut conversion = within_signed(from_exact(&number, 30, ty)?, &number, ty);
    // One server rounds a fraction, and the other cuts it off.
    if matches!(ty, ColumnType::Integer { .. }) {
        conversion = conversion.invalid_if(format!("{number} % 1 <> 0"));
    }
    let mut malformed = is_not_like(name, NUMBER);
    // An empty text becomes zero, except in a decimal.
    if !matches!(ty, ColumnType::Decimal { .. }) {
        malformed += &format!(" AND {}", differ(name, "''"));
    }

    // A text changes even if its number fits, unless the server would write that number the same way.
    let conversion = conversion.named(super::CHANGED);
    Some(conversion.changes_if(is_not_like(name, PLAIN)).invalid_if(malformed))
}

/// Rounds a number, and limits it to the range of `ty`.
fn stored(number: &str, ty: &ColumnType) -> Option<String> {
    Some(match ty {
        ColumnType::Decimal { unsigned: true, .. } | ColumnType::Float { unsigned: true, .. } => {
            rounded(&format!("GREATEST({number}, 0)"), ty)
        }
        ColumnType::Decimal { .. } | ColumnType::Float { .. } => rounded(number, ty),
        _ => {
            let (least, most) = whole_range(ty)?;
            format!("LEAST(GREATEST(CAST({number} AS DECIMAL(65,0)), {least}), {most})")
        }
    })
}

/// Returns a number as a `FLOAT` or `DOUBLE` column stores it.
pub(super) fn float(number: &str, ty: &ColumnType) -> String {
    let mut value = format!("({number} + 0e0)");
    // `FLOAT(M,D)` rounds the fraction by itself, and limits the result to M digits.
    if let ColumnType::Float { digits: Some((precision, scale)), .. } = ty {
        let most = format!("(1e{} - 1e-{scale})", precision.saturating_sub(*scale));
        let fraction = format!("ROUND(({value} - FLOOR({value})) * 1e{scale}) / 1e{scale}");
        value = format!("LEAST(GREATEST({fraction} + FLOOR({value}), -{most}), {most})");
    }
    if matches!(ty, ColumnType::Float { double: false, .. }) { single(&value) } else { value }
}

/// Converts a double to a `FLOAT`, and limits it to that type's range.
fn single(double: &str) -> String {
    let most = f64::from(f32::MAX);
    format!("CAST(LEAST(GREATEST({double}, -{most:e}), {most:e}) AS FLOAT)")
}

/// Returns the number that a reader sees, as a double. For a `FLOAT`, that is the one with the
/// fewest digits that identifies it: 19.99, not 19.989999771118164.
pub(super) fn shortest(value: &str, ty: &ColumnType) -> String {
    let exact = format!("({value} + 0e0)");
    if !matches!(ty, ColumnType::Float { double: false, .. }) {
        return exact;
    }

    // Six, seven and eight digits are tried in turn. Nine identify every `FLOAT`.
    let with_digits =
        |digits: u8| format!("(ROUND({exact}, {} - FLOOR(LOG10(ABS({exact})))) + 0e0)", digits - 1);
    // The server writes six digits.
    let written = format!("(CONCAT(CAST({exact} AS FLOAT)) + 0e0)");
    let arms = [written, with_digits(7), with_digits(8)]
        .map(|short| format!("WHEN {} + 0e0 = {exact} THEN {short}", single(&short)));
    format!("CASE {} ELSE {} END", arms.join(" "), with_digits(9))
}
