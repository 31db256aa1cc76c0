//! Conversions to text, and to the types that the server makes from text: bytes, enums, sets, JSON,
//! and MariaDB's UUIDs and addresses.

use super::strings::{bytes, differ, is_not_like, utf8};
use super::{Conversion, Family, SourceColumn, collated, fits, number, rounded};
use crate::mysql::model::{Column, ColumnType};
use crate::mysql::sql::string;

pub(super) fn list(members: &[String]) -> String {
    members.iter().map(|member| string(member)).collect::<Vec<_>>().join(", ")
}

pub(super) fn convert(source: &SourceColumn<'_>, to: &Column) -> Option<Conversion> {
    use ColumnType as T;
    let name = source.name;
    let is_text = matches!(source.family, Family::Text | Family::Members);
    let mut conversion = match (&source.column.ty, &to.ty) {
        // The servers disagree whether these are a number or bytes.
        (T::Bit(_), _) => return None,
        (_, T::Char(_) | T::Varchar(_) | T::Text(_)) => to_text(source, to),
        (T::Other(kind), T::Binary(16)) | (T::Binary(16), T::Other(kind)) if kind != "inet4" => {
            // A `Uuid` reads both forms, but an `IpAddr` only the text.
            Conversion::new(format!("CAST({name} AS {})", to.ty))
                .changes_if((kind != "uuid").to_string())
        }
        (T::Other(_), _) => return None,
        (_, T::Binary(_) | T::Varbinary(_) | T::Blob(_)) => to_bytes(source, to)?,
        // A number would become the member at that position.
        _ if !is_text => return None,
        (_, T::Enum(members) | T::Set(members)) => to_members(source, to, members),
        (_, T::Json) if source.family == Family::Text => to_json(source),
        (_, T::Other(kind)) if source.family == Family::Text => {
            let value = format!("CAST({name} AS {kind})");
            Conversion::new(&value)
                .changes_if(differ(&value, name))
                .invalid_if(format!("{value} IS NULL"))
        }
        _ => return None,
    };
    // The start of a number is another number.
    if source.family == Family::Exact {
        let is_cut = format!("CHAR_LENGTH({}) < CHAR_LENGTH({name})", conversion.value);
        conversion = conversion.invalid_if(is_cut);
    }
    if source.family == Family::Float {
        let read = number::shortest(name, &source.column.ty);
        // Where there is no room, the server chooses another notation.
        let is_cut = differ(&conversion.value, name);
        conversion = Conversion::new(conversion.value)
            .invalid_if(is_cut)
            .changes_if(format!("CONCAT({name}) + 0e0 <> {read}"));
    }
    if let (Some(old), Some(new)) = (fits::charset(source.column), fits::charset(to))
        && old != new
        && !old.starts_with("utf8")
    {
        let back = format!("CONVERT({} USING {old})", utf8(name));
        conversion.invalid.insert(0, format!("NOT ({} <=> {})", bytes(&back), bytes(name)));
    }
    Some(conversion)
}

fn to_text(source: &SourceColumn<'_>, to: &Column) -> Conversion {
    let name = source.name;
    let charset = fits::charset(to).unwrap_or("utf8mb4");
    let whole = format!("CONVERT({name} USING {charset})");
    let mut conversion = match to.ty {
        ColumnType::Char(length) => Conversion::new(format!("RTRIM(LEFT({whole}, {length}))"))
            .named(format!("rows that end in a space or are longer than {length} characters")),
        ColumnType::Varchar(length) => Conversion::new(format!("LEFT({whole}, {length})"))
            .named(format!("rows longer than {length} characters")),
        _ => uncut(&whole, to, source),
    };
    if source.family == Family::Bytes {
        conversion =
            Conversion { invalid: conversion.invalid, ..Conversion::new(conversion.value) }
                .invalid_if(format!("NOT ({} <=> {name})", bytes(&whole)));
    } else if !fits::charset_has_room(source.column, to) {
        let lacking = format!("with characters that {charset} doesn't have");
        let has_room = fits::type_has_room(source.column, to, source.server);
        conversion.what = if has_room || conversion.may_reject() {
            format!("rows {lacking}")
        } else {
            format!("{}, or {lacking}", conversion.what)
        };
    }
    let changed = differ(&conversion.value, name);
    conversion.changes_if(changed)
}

/// Rejects the values that are too long for a `TEXT` or `BLOB`. The servers don't cut those at the
/// limit: they may keep only the remainder of the length.
fn uncut(value: &str, to: &Column, source: &SourceColumn<'_>) -> Conversion {
    let most = fits::bytes(to, source.server).unwrap_or_default();
    Conversion { why: format!("rows longer than {most} bytes").into(), ..Conversion::new(value) }
        .invalid_if(format!("LENGTH({value}) > {most}"))
}

fn to_bytes(source: &SourceColumn<'_>, to: &Column) -> Option<Conversion> {
    let name = source.name;
    let whole = bytes(name);
    let mut conversion = match to.ty {
        ColumnType::Binary(_) => Conversion::new(rounded(&whole, &to.ty))
            .named("rows that are cut or padded with zero bytes"),
        ColumnType::Varbinary(length) => Conversion::new(format!("LEFT({whole}, {length})"))
            .named(format!("rows longer than {length} bytes")),
        ColumnType::Blob(_) => uncut(&whole, to, source),
        _ => return None,
    };
    // A field got UTF-8 from the text, and gets the stored bytes from now on.
    let mut read = whole;
    if fits::charset(source.column).is_some_and(|charset| !charset.starts_with("utf8")) {
        read = bytes(&utf8(name));
        conversion.what += ", or whose bytes are not UTF-8";
    }
    let changed = format!("{} <> {read}", conversion.value);
    Some(conversion.changes_if(changed))
}

fn to_members(source: &SourceColumn<'_>, to: &Column, members: &[String]) -> Conversion {
    let name = source.name;
    let text = collated(name, to);
    let all = list(members);
    let conversion = if matches!(to.ty, ColumnType::Enum(_)) {
        // Any other value would become the empty text, which is no variant.
        let position = format!("FIELD(RTRIM({text}), {all})");
        let why = "rows whose value is not a member".into();
        Conversion { why, ..Conversion::new(format!("ELT({position}, {all})")) }
            .invalid_if(format!("{position} = 0"))
    } else {
        let held = members.iter().map(|member| string(member));
        let held = held
            .map(|member| format!(", IF(FIND_IN_SET({member}, RTRIM({text})), {member}, NULL)"));
        let value = format!("CONCAT_WS(','{})", held.collect::<String>());
        // Digits that are no member would be taken for a mask of positions.
        Conversion::new(&value)
            .invalid_if(format!("{value} = '' AND NOT ({})", is_not_like(name, " *[-+]?[0-9]+ *")))
    };
    let changed = differ(&conversion.value, name);
    conversion.changes_if(changed)
}

fn to_json(source: &SourceColumn<'_>) -> Conversion {
    let text = utf8(source.name);
    let conversion = Conversion { why: "rows with invalid JSON".into(), ..Conversion::new(&text) }
        .invalid_if(format!("NOT JSON_VALID({text})"));
    if source.server.is_mariadb() {
        return conversion;
    }
    // MySQL sorts keys, keeps one of two equal ones, and rounds numbers. Only spacing is no change.
    let value = format!("CAST({text} AS JSON)");
    let compact = |json: String| {
        [" ", "\t", "\r", "\n"]
            .iter()
            .fold(json, |json, gap| format!("REPLACE({json}, {}, '')", string(gap)))
    };
    let changed = differ(&compact(utf8(&value)), &compact(text));
    Conversion { value, ..conversion }.changes_if(changed).named("rows whose JSON is rewritten")
}
