//! Decides from two column definitions alone whether the second holds every value of the first.

use super::{Family, family};
use crate::mysql::model::{Column, ColumnType, Server, Size};

/// Whether the stored bytes stay as they are, so that the table needs no rebuild.
pub(super) fn is_unchanged(from: &Column, to: &Column, server: &Server) -> bool {
    use ColumnType as T;
    if from.charset != to.charset {
        return false;
    }
    match (&from.ty, &to.ty) {
        (T::Enum(old), T::Enum(new)) | (T::Set(old), T::Set(new)) => new.starts_with(old),
        (T::Integer { .. }, T::Integer { .. }) => whole_range(&from.ty) == whole_range(&to.ty),
        // Above 255 bytes, MySQL needs a second byte for the length.
        (T::Varchar(old), T::Varchar(new)) => {
            let is_long = |length: &u32| u64::from(*length) * width(to, server) > 255;
            old <= new && (server.is_mariadb() || is_long(old) == is_long(new))
        }
        (old, new) => old == new,
    }
}

/// Whether the type and the charset of `to` have room for every value of `from`.
pub(super) fn has_room(from: &Column, to: &Column, server: &Server) -> bool {
    type_has_room(from, to, server) && charset_has_room(from, to)
}

/// Whether the type of `to` has room for every value of `from`, if no character is missing.
pub(super) fn type_has_room(from: &Column, to: &Column, server: &Server) -> bool {
    use ColumnType as T;
    let old = &from.ty;
    match (old, &to.ty) {
        (old, new) if old == new => true,
        // The server converts an enum by its labels.
        (T::Enum(old), T::Enum(new)) => old.iter().all(|label| new.contains(label)),
        (T::Set(old), T::Set(new)) => new.starts_with(old),
        (T::Geometry(_), T::Geometry(_)) | (T::Date, T::DateTime(_)) => true,
        (_, T::Json) => family(old) == Family::Text,
        (T::Text(old), T::Text(new)) => old <= new,
        // A `CHAR` drops final spaces.
        (T::Varchar(_) | T::Text(_), T::Char(_)) => false,
        (_, T::Char(length) | T::Varchar(length)) => {
            characters(old).is_some_and(|most| most <= u64::from(*length))
        }
        (_, T::Text(size)) => characters(old).is_some_and(|most| {
            let width = if old.has_charset() { width(to, server) } else { 1 };
            *size == Size::Long || most.saturating_mul(width) <= size.max_bytes()
        }),
        (_, T::Varbinary(_) | T::Blob(_)) => {
            bytes(from, server).is_some_and(|most| Some(most) <= bytes(to, server))
        }
        (T::Time(old), T::Time(new))
        | (T::DateTime(old), T::DateTime(new))
        | (T::Timestamp(old), T::Timestamp(new) | T::DateTime(new @ 6)) => old <= new,
        (old, new) => number_has_room(old, new),
    }
}

/// Whether strict mode fails for every value that has no room. Other conversions round or respell it.
pub(crate) fn rejects_losses(from: &Column, to: &Column) -> bool {
    use ColumnType as T;
    match (&from.ty, &to.ty) {
        // The counter may be beyond every row.
        _ if to.auto_increment => false,
        (T::Decimal { scale: old, .. }, T::Decimal { scale: new, .. }) => old <= new,
        (T::Text(old), T::Text(new)) => old <= new,
        (T::Integer { .. }, T::Integer { .. } | T::Decimal { .. })
        | (T::Char(_), T::Char(_))
        | (T::Char(_) | T::Varchar(_) | T::Text(_), T::Varchar(_))
        | (T::Varbinary(_) | T::Blob(_), T::Varbinary(_))
        | (T::Enum(_), T::Enum(_)) => true,
        _ => false,
    }
}

/// Whether `new` is a numeric type that holds every value of `old`.
fn number_has_room(old: &ColumnType, new: &ColumnType) -> bool {
    use ColumnType as T;
    if is_unsigned(new) && !is_unsigned(old) {
        return false;
    }
    match (old, new) {
        (
            T::Decimal { precision: old_precision, scale: old_scale, .. },
            T::Decimal { precision, scale, .. },
        ) => {
            let old_whole_digits = old_precision.saturating_sub(*old_scale);
            old_scale <= scale && old_whole_digits <= precision.saturating_sub(*scale)
        }
        (
            T::Float { double: was_double, digits: old_digits, .. },
            T::Float { double, digits, .. },
        ) => match (old_digits, digits) {
            (_, None) => *double || !*was_double,
            (Some((old_precision, old_scale)), Some((precision, scale))) => {
                was_double == double && old_scale == scale && old_precision <= precision
            }
            (None, Some(_)) => false,
        },
        // A `DOUBLE` preserves any 15 decimal digits, and a `FLOAT` any 6.
        (T::Decimal { precision, .. }, T::Float { double, digits: None, .. }) => {
            let exact_digits = if *double { 15 } else { 6 };
            *precision <= exact_digits
        }
        // An integer is exact as long as it fits the mantissa.
        (_, T::Float { double, digits: None, .. }) => {
            let bits = if *double { f64::MANTISSA_DIGITS } else { f32::MANTISSA_DIGITS };
            let most = 1_i128 << bits;
            is_within(old, -most, most)
        }
        // The remaining types would lose a fraction, and a `YEAR` lacks the numbers from 1 to 1900.
        (T::Decimal { scale: 1.., .. }, _) | (_, T::Year) => false,
        _ => whole_range(new).is_some_and(|(least, most)| is_within(old, least, most)),
    }
}

fn is_unsigned(ty: &ColumnType) -> bool {
    matches!(ty, ColumnType::Float { unsigned: true, .. })
        || matches!(whole_range(ty), Some((0, _)))
}

/// Whether a type has a range of integers, and that lies between `least` and `most`.
fn is_within(ty: &ColumnType, least: i128, most: i128) -> bool {
    whole_range(ty).is_some_and(|(low, high)| least <= low && high <= most)
}

/// Whether the charset of `to` has every character of the charset of `from`.
pub(super) fn charset_has_room(from: &Column, to: &Column) -> bool {
    let (Some(old), Some(new)) = (charset(from), charset(to)) else { return true };
    let has_emoji = |name| matches!(name, "utf8mb4" | "utf16" | "utf16le" | "utf32");
    old == new
        || old == "ascii"
        || has_emoji(new)
        || (matches!(new, "utf8mb3" | "utf8") && !has_emoji(old) && old != "gb18030")
}

/// Whether every value that has [room](has_room) is also read as it was before.
pub(super) fn is_exact(from: &Column, to: &Column, server: &Server) -> bool {
    use ColumnType as T;
    let is_utf8 = |name: &str| name.starts_with("utf8");
    match (&from.ty, &to.ty) {
        // As a `DOUBLE`, the `FLOAT` 19.99 is read as 19.989999771118164.
        (T::Float { double: old, .. }, T::Float { double: new, .. }) => old == new,
        // No other type follows the reader's time zone.
        (T::Timestamp(_), new) => matches!(new, T::Timestamp(_)),
        (_, T::Geometry(kind)) => kind == "geometry",
        // A text may be invalid JSON, or be rewritten.
        (_, T::Json) => false,
        // A field got UTF-8 from the text, and gets the stored bytes from now on.
        (_, T::Varbinary(_) | T::Blob(_)) => charset(from).is_none_or(is_utf8),
        // The limit of a `TEXT` is in bytes, so wider characters may exceed it.
        (T::Text(old), T::Text(new)) if old == new && width(to, server) > width(from, server) => {
            false
        }
        // Other charsets accept bytes that stand for no character.
        _ => charset(from)
            .is_none_or(|old| is_utf8(old) || old == "latin1" || charset(to) == Some(old)),
    }
}

/// Returns the charset of a column's values, if they are text.
pub(super) fn charset(column: &Column) -> Option<&str> {
    column.charset.as_deref().or((column.ty == ColumnType::Json).then_some("utf8mb4"))
}

/// Returns the maximum bytes per character of the column's charset.
fn width(column: &Column, server: &Server) -> u64 {
    let known = column.charset.as_ref().and_then(|charset| server.charsets.widths.get(charset));
    known.map_or(4, |width| u64::from(*width))
}

/// Returns the maximum length of text or binary values, in bytes.
pub(super) fn bytes(column: &Column, server: &Server) -> Option<u64> {
    use ColumnType as T;
    match &column.ty {
        T::Binary(length) | T::Varbinary(length) => Some(u64::from(*length)),
        T::Char(length) | T::Varchar(length) => Some(u64::from(*length) * width(column, server)),
        T::Text(size) | T::Blob(size) => Some(size.max_bytes()),
        _ => None,
    }
}

/// Returns the maximum length of a type's values in characters, if each has an exact text.
fn characters(ty: &ColumnType) -> Option<u64> {
    use ColumnType as T;
    let fraction = |digits: &u8| if *digits > 0 { 1 + u64::from(*digits) } else { 0 };
    let length = |text: &String| text.chars().count() as u64;
    Some(match ty {
        T::Char(length) | T::Varchar(length) => u64::from(*length),
        T::Text(size) => size.max_bytes(),
        T::Json => Size::Long.max_bytes(),
        T::Enum(members) => members.iter().map(length).max()?,
        T::Set(members) => length(&members.join(",")),
        T::Integer { kind, unsigned, width, zerofill } => {
            let (least, most) = kind.range(*unsigned);
            let padded = width.filter(|_| *zerofill).map_or(0, u64::from);
            length(&least.to_string()).max(length(&most.to_string())).max(padded)
        }
        // A sign, a point, and a zero before it.
        T::Decimal { precision, scale, .. } => {
            u64::from(*precision) + 2 + u64::from(precision == scale)
        }
        T::Year => 4,
        T::Date => 10,
        T::Time(digits) => 10 + fraction(digits),
        T::DateTime(digits) | T::Timestamp(digits) => 19 + fraction(digits),
        _ => return None,
    })
}

/// Returns the smallest and largest integer that a type can store.
pub(super) fn whole_range(ty: &ColumnType) -> Option<(i128, i128)> {
    match ty {
        ColumnType::Integer { kind, unsigned, .. } => Some(kind.range(*unsigned)),
        ColumnType::Bit(bits) => Some((0, (1_i128 << (*bits).min(64)) - 1)),
        ColumnType::Decimal { precision, scale, unsigned, .. } => {
            // 38 digits fit an i128 and exceed the range of every integer type.
            let most = 10_i128.pow(u32::from(precision.saturating_sub(*scale)).min(38)) - 1;
            Some((if *unsigned { 0 } else { -most.max(1) }, most))
        }
        ColumnType::Year => Some((0, 2155)),
        _ => None,
    }
}
