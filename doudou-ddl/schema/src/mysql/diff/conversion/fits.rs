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

fn number_has_room(old: &ColumnType, new: &ColumnType) -> bool {
    use ColumnType as T;
    let is_unsigned = |ty: &T| {
        matches!(ty, T::Float { unsigned: true, .. }) || matches!(whole_range(ty), Some((0, _)))
    };
    let is_within = |(least, most): (i128, i128)| {
        whole_range(old).is_some_and(|(low, high)| least <= low && high <= most)
    };
    match (old, new) {
        _ if is_unsigned(new) && !is_unsigned(old) => false,
        (T::Decimal { precision: had, scale: kept, .. }, T::Decimal { precision, scale, .. }) => {
            kept <= scale && had.saturating_sub(*kept) <= precision.saturating_sub(*scale)
        }
        (T::Float { double: was, digits: had, .. }, T::Float { double, digits, .. }) => {
            match (had, digits) {
                (_, None) => was <= double,
                (Some(had), Some(has)) => was == double && had.1 == has.1 && had.0 <= has.0,
                (None, Some(_)) => false,
            }
        }
        (T::Decimal { precision, .. }, T::Float { double, digits: None, .. }) => {
            *precision <= if *double { 15 } else { 6 }
        }
        (_, T::Float { double, digits: None, .. }) => {
            let most = 1 << if *double { f64::MANTISSA_DIGITS } else { f32::MANTISSA_DIGITS };
            is_within((-most, most))
        }
        (T::Decimal { scale: 1.., .. }, _) | (_, T::Year) => false,
        _ => whole_range(new).is_some_and(is_within),
    }
}

pub(super) fn charset_has_room(from: &Column, to: &Column) -> bool {
    let (Some(old), Some(new)) = (charset(from), charset(to)) else { return true };
    let has_emoji = |name| matches!(name, "utf8mb4" | "utf16" | "utf16le" | "utf32");
    old == new
        || old == "ascii"
        || has_emoji(new)
        || matches!(new, "utf8mb3" | "utf8") && !has_emoji(old) && old != "gb18030"
}

/// Whether every value that has [room](has_room) is also read as it was before.
pub(super) fn is_exact(from: &Column, to: &Column, server: &Server) -> bool {
    use ColumnType as T;
    let is_utf8 = |name: &str| name.starts_with("utf8");
    match (&from.ty, &to.ty) {
        (T::Float { double: old, .. }, T::Float { double: new, .. }) => old == new,
        (T::Timestamp(_), new) => matches!(new, T::Timestamp(_)),
        (_, T::Geometry(kind)) => kind == "geometry",
        (_, T::Json) => false,
        (_, T::Varbinary(_) | T::Blob(_)) => charset(from).is_none_or(is_utf8),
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
