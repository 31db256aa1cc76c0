//! Determines the effect of a type or charset change on the values of a column.

use crate::mysql::model::{Column, ColumnType, Server, Size};
use crate::mysql::sql::string;

/// The effect of a change on stored values.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Effect {
    /// Every value stays as it is stored.
    Unchanged,
    /// Every value fits, and the table may have to be rebuilt.
    Fits,
    /// The server rejects the change if any of the selected rows exist.
    Fails(Rows),
    /// The selected rows lose data.
    Loses(Rows),
    /// No value can be converted, so the column is recreated.
    Inconvertible(Rows),
}

/// A subset of a table's rows, selected by a condition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Rows {
    /// The SQL condition that selects the rows.
    pub(super) condition: String,
    /// A description of the rows.
    pub(super) what: String,
}

fn rows(condition: String, what: impl Into<String>) -> Rows {
    Rows { condition, what: what.into() }
}

fn loses(condition: String, what: impl Into<String>) -> Effect {
    Effect::Loses(rows(condition, what))
}

/// Returns a loss that affects every non-NULL value.
fn any_value(c: &str, what: impl Into<String>) -> Effect {
    loses(format!("{c} IS NOT NULL"), what)
}

/// Whether no value of `old` can be converted to `new`.
pub(super) fn are_inconvertible(old: &ColumnType, new: &ColumnType) -> bool {
    use ColumnType as T;
    let is_vector = |ty: &T| matches!(ty, T::Other(name) if name.starts_with("vector"));
    match (old, new) {
        (T::Geometry(old), T::Geometry(new)) => old != "geometry" && new != "geometry",
        (T::Geometry(_), _) | (_, T::Geometry(_)) => true,
        (T::Other(_), other) | (other, T::Other(_)) if is_number(other) || is_time(other) => true,
        _ => is_vector(old) || is_vector(new),
    }
}

/// Returns `Fits` if `fits` is true, otherwise the result of `or`.
fn fits_if(fits: bool, or: impl FnOnce() -> Effect) -> Effect {
    if fits { Effect::Fits } else { or() }
}

/// Returns the effect of a type change. `c` is the quoted column name.
pub(super) fn of_type(from: &Column, to: &Column, c: &str, server: &Server) -> Effect {
    use ColumnType as T;
    let (old, new) = (&from.ty, &to.ty);
    if old == new {
        return Effect::Unchanged;
    }
    if are_inconvertible(old, new) {
        return Effect::Inconvertible(rows(format!("{c} IS NOT NULL"), "rows that hold a value"));
    }
    match (old, new) {
        (T::Enum(before), T::Enum(after)) => of_members(before, after, c, false),
        (T::Set(before), T::Set(after)) => of_members(before, after, c, true),
        (T::Json, _) if is_text(new) => of_text(u64::from(u32::MAX), to, c, server),
        (_, T::Json) if is_text(old) => {
            Effect::Fails(rows(format!("NOT JSON_VALID({c})"), "rows with invalid JSON"))
        }
        (T::Enum(members) | T::Set(members), _) if is_text(new) => {
            of_text(longest(old, members), to, c, server)
        }
        (_, T::Enum(members)) if is_text(old) => {
            loses(format!("{c} NOT IN ({})", list(members)), "rows whose value is not a member")
        }
        _ if is_text(old) && is_text(new) => {
            let trims = matches!(new, T::Char(_)) && !matches!(old, T::Char(_));
            match of_text(characters(old), to, c, server) {
                Effect::Fits if trims => {
                    loses(format!("{c} LIKE '% '"), "rows that end in a space")
                }
                Effect::Fits if grows_in_place(from, to, server) => Effect::Unchanged,
                effect => effect,
            }
        }
        _ if is_binary(old) && is_binary(new) => of_bytes(old, new, c),
        _ if is_text(old) && is_binary(new) => {
            let bytes = match old {
                T::Text(size) => size.max_bytes(),
                _ => characters(old).saturating_mul(width(from, server)),
            };
            match new {
                T::Binary(n) => loses(format!("LENGTH({c}) <> {n}"), "rows that are padded"),
                _ => fits_if(bytes <= capacity(new), || longer_than(c, capacity(new))),
            }
        }
        _ if is_time(old) && is_time(new) => of_time(old, new, c),
        _ => of_number(old, new, c),
    }
}

/// Returns the effect of a charset change.
pub(super) fn of_charset(from: &Column, to: &Column, c: &str, server: &Server) -> Effect {
    let (Some(old), Some(new)) = (from.charset.as_deref(), to.charset.as_deref()) else {
        return Effect::Unchanged;
    };
    if old == new {
        return Effect::Unchanged;
    }
    let wide = |name: &str| matches!(name, "utf8mb4" | "utf8mb3" | "utf8");
    let holds_all = old == "ascii"
        || matches!(new, "utf8mb4" | "utf16" | "utf16le" | "utf32")
        || (wide(new) && !wide(old) && !matches!(old, "utf16" | "utf16le" | "utf32" | "gb18030"));
    if !holds_all {
        let there_and_back = format!("CONVERT(CONVERT({c} USING {new}) USING {old})");
        let condition = format!("CAST({there_and_back} AS BINARY) <> CAST({c} AS BINARY)");
        return loses(condition, format!("rows with characters that {new} doesn't have"));
    }
    match &to.ty {
        ColumnType::Text(size) if width(to, server) > width(from, server) => {
            let (max, bytes) = (size.max_bytes(), format!("LENGTH(CONVERT({c} USING {new}))"));
            Effect::Fails(rows(format!("{bytes} > {max}"), format!("rows longer than {max} bytes")))
        }
        _ => Effect::Fits,
    }
}

fn is_number(ty: &ColumnType) -> bool {
    use ColumnType::{Bit, Decimal, Float, Integer, Year};
    matches!(ty, Integer { .. } | Decimal { .. } | Float { .. } | Bit(_) | Year)
}

fn is_text(ty: &ColumnType) -> bool {
    matches!(ty, ColumnType::Char(_) | ColumnType::Varchar(_) | ColumnType::Text(_))
}

fn is_binary(ty: &ColumnType) -> bool {
    matches!(ty, ColumnType::Binary(_) | ColumnType::Varbinary(_) | ColumnType::Blob(_))
}

fn is_time(ty: &ColumnType) -> bool {
    use ColumnType as T;
    matches!(ty, T::Date | T::Time(_) | T::DateTime(_) | T::Timestamp(_))
}

/// Returns the maximum length of a text type, in characters.
fn characters(ty: &ColumnType) -> u64 {
    match ty {
        ColumnType::Char(n) | ColumnType::Varchar(n) => u64::from(*n),
        ColumnType::Text(size) => size.max_bytes(),
        _ => 0,
    }
}

/// Returns the maximum length of a binary type, in bytes.
fn capacity(ty: &ColumnType) -> u64 {
    match ty {
        ColumnType::Binary(n) | ColumnType::Varbinary(n) => u64::from(*n),
        ColumnType::Blob(size) => size.max_bytes(),
        _ => 0,
    }
}

/// Returns the maximum bytes per character of the column's charset.
fn width(column: &Column, server: &Server) -> u64 {
    let known = column.charset.as_ref().and_then(|charset| server.charsets.widths.get(charset));
    known.map_or(4, |width| u64::from(*width))
}

fn longer_than(c: &str, bytes: u64) -> Effect {
    loses(format!("LENGTH({c}) > {bytes}"), format!("rows longer than {bytes} bytes"))
}

fn longer_than_characters(c: &str, n: u64) -> Effect {
    loses(format!("CHAR_LENGTH({c}) > {n}"), format!("rows longer than {n} characters"))
}

/// Returns the effect of storing text of up to `most` characters in `to`.
fn of_text(most: u64, to: &Column, c: &str, server: &Server) -> Effect {
    match &to.ty {
        ColumnType::Text(size) => {
            let max = size.max_bytes();
            let same = most == max || *size == Size::Long;
            fits_if(same || most.saturating_mul(width(to, server)) <= max, || longer_than(c, max))
        }
        ty => {
            let max = characters(ty);
            fits_if(most <= max, || longer_than_characters(c, max))
        }
    }
}

/// Whether a `VARCHAR` grows without needing a second length byte.
fn grows_in_place(from: &Column, to: &Column, server: &Server) -> bool {
    let (ColumnType::Varchar(old), ColumnType::Varchar(new)) = (&from.ty, &to.ty) else {
        return false;
    };
    let long = |n: &u32| u64::from(*n) * width(to, server) > 255;
    old <= new && (server.is_mariadb() || long(old) == long(new))
}

fn of_bytes(old: &ColumnType, new: &ColumnType, c: &str) -> Effect {
    match (old, new) {
        (ColumnType::Binary(_), _) => {
            any_value(c, "rows whose padding with zero bytes becomes part of the value")
        }
        (_, ColumnType::Binary(n)) => {
            loses(format!("LENGTH({c}) <> {n}"), "rows that are cut or padded with zero bytes")
        }
        _ => fits_if(capacity(old) <= capacity(new), || longer_than(c, capacity(new))),
    }
}

pub(super) fn list(members: &[String]) -> String {
    members.iter().map(|member| string(member)).collect::<Vec<_>>().join(", ")
}

/// Returns the length of the longest enum or set value, in characters.
fn longest(ty: &ColumnType, members: &[String]) -> u64 {
    let lengths = members.iter().map(|member| member.chars().count() as u64);
    match ty {
        ColumnType::Set(_) => lengths.sum::<u64>() + members.len().saturating_sub(1) as u64,
        _ => lengths.max().unwrap_or(0),
    }
}

fn of_members(before: &[String], after: &[String], c: &str, set: bool) -> Effect {
    if after.starts_with(before) {
        return Effect::Unchanged;
    }
    let gone: Vec<_> = before.iter().filter(|member| !after.contains(member)).cloned().collect();
    if gone.is_empty() {
        let stay = "rows that keep their value but may get another member number";
        return any_value(c, stay);
    }
    let condition = match set {
        true => {
            let held =
                gone.iter().map(|member| format!("FIND_IN_SET({}, {c}) > 0", string(member)));
            held.collect::<Vec<_>>().join(" OR ")
        }
        false => format!("{c} IN ({})", list(&gone)),
    };
    loses(condition, format!("rows that hold {}", list(&gone)))
}

/// Returns the fractional seconds precision.
fn fraction(ty: &ColumnType) -> u8 {
    match ty {
        ColumnType::Time(n) | ColumnType::DateTime(n) | ColumnType::Timestamp(n) => *n,
        _ => 0,
    }
}

fn of_time(old: &ColumnType, new: &ColumnType, c: &str) -> Effect {
    use ColumnType as T;
    match (old, new) {
        // `datetime(6)` is the wide type of an instant. Sessions are in UTC, so no value changes.
        (T::Date, T::DateTime(_)) | (T::Timestamp(_), T::DateTime(6)) => Effect::Fits,
        (T::Time(_), T::Time(_))
        | (T::DateTime(_), T::DateTime(_))
        | (T::Timestamp(_), T::Timestamp(_)) => {
            let (before, after) = (fraction(old), fraction(new));
            fits_if(before <= after, || {
                let unit = 10_u32.pow(6 - u32::from(after.min(6)));
                let condition = format!("MICROSECOND({c}) % {unit} <> 0");
                loses(condition, format!("rows with more than {after} fractional digits"))
            })
        }
        (T::DateTime(_) | T::Timestamp(_), T::Date) => {
            loses(format!("TIME({c}) <> '00:00:00'"), "rows with a time of day")
        }
        (T::DateTime(_), T::Timestamp(_)) | (T::Timestamp(_), T::DateTime(_)) => {
            any_value(c, "rows whose time is interpreted as UTC")
        }
        _ => any_value(c, "rows that hold a value"),
    }
}

/// Returns the smallest and largest integer that a type can store.
fn whole_range(ty: &ColumnType) -> Option<(i128, i128)> {
    match ty {
        ColumnType::Integer { kind, unsigned, .. } => Some(kind.range(*unsigned)),
        ColumnType::Bit(bits) => Some((0, (1_i128 << (*bits).min(64)) - 1)),
        ColumnType::Decimal { precision, scale, unsigned, .. } => {
            // 38 digits fit an i128 and exceed the range of every integer type.
            let most = 10_i128.pow(u32::from(precision.saturating_sub(*scale)).min(38)) - 1;
            Some((if *unsigned { 0 } else { -most }, most))
        }
        ColumnType::Year => Some((0, 2155)),
        _ => None,
    }
}

fn within(inner: (i128, i128), outer: (i128, i128)) -> bool {
    outer.0 <= inner.0 && inner.1 <= outer.1
}

fn outside(c: &str, (least, most): (i128, i128)) -> Rows {
    rows(format!("{c} < {least} OR {c} > {most}"), format!("rows outside of {least} to {most}"))
}

fn of_number(old: &ColumnType, new: &ColumnType, c: &str) -> Effect {
    use ColumnType as T;
    let other = || any_value(c, "rows that hold a value");
    match (old, new) {
        (T::Integer { kind: a, unsigned: u, .. }, T::Integer { kind: b, unsigned: v, .. })
            if a == b && u == v =>
        {
            Effect::Unchanged
        }
        (
            T::Decimal { precision: p, scale: s, unsigned: u, .. },
            T::Decimal { precision, scale, unsigned, .. },
        ) if s <= scale
            && p.saturating_sub(*s) <= precision.saturating_sub(*scale)
            && u >= unsigned =>
        {
            Effect::Fits
        }
        (
            T::Float { double: d, digits: Some((p, s)), unsigned: u, .. },
            T::Float { double, digits: Some((precision, scale)), unsigned, .. },
        ) if d == double && s == scale && p <= precision && u >= unsigned => Effect::Fits,
        (_, T::Float { double, digits: None, unsigned, .. }) => match (old, whole_range(old)) {
            (T::Integer { .. } | T::Bit(_) | T::Year, Some(range)) => {
                let most = 1_i128 << if *double { 53 } else { 24 };
                let exact = (if *unsigned { 0 } else { -most }, most);
                fits_if(within(range, exact), || Effect::Loses(outside(c, exact)))
            }
            (T::Float { double: before, unsigned: bare, .. }, _) => {
                fits_if((*double || !before) && (!unsigned || *bare), other)
            }
            (T::Decimal { precision, unsigned: bare, .. }, _) => {
                let exact = if *double { 15 } else { 6 };
                fits_if(*precision <= exact && (!unsigned || *bare), other)
            }
            _ => other(),
        },
        (T::Decimal { .. } | T::Integer { .. } | T::Bit(_), T::Decimal { scale, .. }) => {
            let (Some(had), Some(has)) = (whole_range(old), whole_range(new)) else {
                return other();
            };
            if !matches!(old, T::Decimal { .. }) && within(had, has) {
                return Effect::Fits;
            }
            // The range covers integers; a value that exceeds it by a fraction still fits.
            let (least, most) = (if has.0 == 0 { 0 } else { has.0 - 1 }, has.1 + 1);
            let bound = if has.0 == 0 { "<" } else { "<=" };
            let condition =
                format!("{c} {bound} {least} OR {c} >= {most} OR ROUND({c}, {scale}) <> {c}");
            loses(condition, format!("rows that don't fit {new}"))
        }
        (T::Decimal { scale: 1.., .. }, T::Integer { .. } | T::Bit(_)) => match whole_range(new) {
            Some((least, most)) => {
                let condition = format!("{c} < {least} OR {c} > {most} OR ROUND({c}) <> {c}");
                loses(condition, format!("rows that don't fit {new}"))
            }
            None => other(),
        },
        (
            T::Integer { .. } | T::Bit(_) | T::Decimal { .. } | T::Year,
            T::Char(n) | T::Varchar(n),
        ) if !matches!(old, T::Bit(_)) => fits_if(display_width(old) <= u64::from(*n), || {
            loses(format!("CHAR_LENGTH({c}) > {n}"), format!("rows longer than {n} characters"))
        }),
        (T::Integer { .. } | T::Decimal { .. } | T::Year, T::Text(_)) => Effect::Fits,
        (T::Integer { .. } | T::Bit(_) | T::Decimal { .. }, T::Year) => {
            let outside = format!("{c} < 1901 OR {c} > 2155 OR ROUND({c}) <> {c}");
            let condition = format!("{c} <> 0 AND ({outside})");
            loses(condition, "rows outside of 1901 to 2155")
        }
        _ if is_time(old) && is_text(new) => {
            let digits = u64::from(fraction(old));
            let day = if matches!(old, T::DateTime(_) | T::Timestamp(_)) { 19 } else { 10 };
            let longest = day + if digits > 0 { 1 + digits } else { 0 };
            fits_if(matches!(new, T::Text(_)) || longest <= characters(new), || {
                longer_than_characters(c, characters(new))
            })
        }
        (T::Geometry(_), T::Geometry(any)) if any == "geometry" => Effect::Fits,
        (T::Geometry(_), T::Geometry(kind)) => {
            let kinds = match &**kind {
                "geometrycollection" => "'GEOMETRYCOLLECTION', 'GEOMCOLLECTION'".to_owned(),
                kind => string(&kind.to_uppercase()),
            };
            let condition = format!("ST_GeometryType({c}) NOT IN ({kinds})");
            Effect::Fails(rows(condition, format!("rows that are not a {kind}")))
        }
        _ => match (whole_range(old), whole_range(new)) {
            (Some(had), Some(has)) => fits_if(within(had, has), || Effect::Loses(outside(c, has))),
            _ => other(),
        },
    }
}

/// Returns the maximum length of a numeric type's values as text.
fn display_width(ty: &ColumnType) -> u64 {
    let digits = match (ty, whole_range(ty)) {
        (ColumnType::Decimal { precision, .. }, _) => u64::from(*precision) + 2,
        (_, Some((least, most))) => least.to_string().len().max(most.to_string().len()) as u64,
        _ => u64::MAX,
    };
    match ty {
        ColumnType::Integer { width: Some(width), zerofill: true, .. } => {
            digits.max(u64::from(*width))
        }
        _ => digits,
    }
}
