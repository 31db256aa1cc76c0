//! Conversions to text, and to the types that the server makes from text: bytes, enums, sets, JSON,
//! and MariaDB's UUIDs and addresses.

use super::strings::{bytes, differ, is_not_like, utf8};
use super::{Conversion, Family, SourceColumn, collated, fits, number, rounded};
use crate::mysql::model::{Column, ColumnType};
use crate::mysql::sql::string;

/// Returns the members as a list of SQL literals.
pub(super) fn list(members: &[String]) -> String {
    members.iter().map(|member| string(member)).collect::<Vec<_>>().join(", ")
}

/// Returns the conversion to the type of `to`, or `None` if it can't be predicted.
pub(super) fn convert(source: &SourceColumn<'_>, to: &Column) -> Option<Conversion> {
    let name = source.name;
    let mut conversion = by_target_type(source, to)?;

    // The start of a number is another number, so a number that would be cut is invalid.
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

    // Other charsets than UTF-8 accept bytes that stand for no character. Those don't survive the
    // way to UTF-8 and back.
    if let (Some(old), Some(new)) = (fits::charset(source.column), fits::charset(to))
        && old != new
        && !old.starts_with("utf8")
    {
        let back = format!("CONVERT({} USING {old})", utf8(name));
        conversion.invalid.insert(0, format!("NOT ({} <=> {})", bytes(&back), bytes(name)));
    }
    Some(conversion)
}

/// Returns the conversion for the type of `to`. [`convert`] adds the rules for some kinds of sources.
fn by_target_type(source: &SourceColumn<'_>, to: &Column) -> Option<Conversion> {
    use ColumnType as T;
    let name = source.name;
    let is_text = matches!(source.family, Family::Text | Family::Members);
    Some(match (&source.column.ty, &to.ty) {
        // The servers disagree whether these are a number or bytes.
        (T::Bit(_), _) => return None,
        (_, T::Char(_) | T::Varchar(_) | T::Text(_)) => to_text(source, to),
        (T::Other(kind), T::Binary(16)) | (T::Binary(16), T::Other(kind)) if kind != "inet4" => {
            // A `Uuid` reads both forms, but an `IpAddr` only the text.
            let changed = if kind == "uuid" { "false" } else { "true" };
            Conversion::new(format!("CAST({name} AS {})", to.ty)).changes_if(changed)
        }
        (T::Other(_), _) => return None,
        (_, T::Binary(_) | T::Varbinary(_) | T::Blob(_)) => to_bytes(source, to)?,
        // A number would become the member at that position.
        _ if !is_text => return None,
        (_, T::Enum(members)) => to_enum(name, to, members),
        (_, T::Set(members)) => to_set(name, to, members),
        (_, T::Json) if source.family == Family::Text => to_json(source),
        (_, T::Other(kind)) if source.family == Family::Text => {
            let value = format!("CAST({name} AS {kind})");
            Conversion::new(&value)
                .changes_if(differ(&value, name))
                .invalid_if(format!("{value} IS NULL"))
        }
        _ => return None,
    })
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
        // Bytes that are no text in the charset are invalid. Both descriptions become the general
        // ones, because the length is no longer the only cause.
        conversion =
            Conversion { invalid: conversion.invalid, ..Conversion::new(conversion.value) }
                .invalid_if(format!("NOT ({} <=> {name})", bytes(&whole)));
    } else if !fits::charset_has_room(source.column, to) {
        // The length is named as a second cause only if values can be cut.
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

fn to_enum(name: &str, to: &Column, members: &[String]) -> Conversion {
    let text = collated(name, to);
    let labels = list(members);
    let position = format!("FIELD(RTRIM({text}), {labels})");
    let value = format!("ELT({position}, {labels})");
    let changed = differ(&value, name);

    // Any other value would become the empty text, which is no variant.
    let why = "rows whose value is not a member".into();
    Conversion { why, ..Conversion::new(value) }
        .invalid_if(format!("{position} = 0"))
        .changes_if(changed)
}

fn to_set(name: &str, to: &Column, members: &[String]) -> Conversion {
    // The new value lists the members that the text has, in the order of their declaration.
    let text = collated(name, to);
    let mut arguments = String::new();
    for member in members {
        let member = string(member);
        arguments += &format!(", IF(FIND_IN_SET({member}, RTRIM({text})), {member}, NULL)");
    }
    let value = format!("CONCAT_WS(','{arguments})");

    // Digits that are no member would be taken for a mask of positions.
    let is_mask = format!("{value} = '' AND NOT ({})", is_not_like(name, " *[-+]?[0-9]+ *"));
    Conversion::new(&value).invalid_if(is_mask).changes_if(differ(&value, name))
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
    let changed = differ(&without_spacing(utf8(&value)), &without_spacing(text));
    Conversion { value, ..conversion }.changes_if(changed).named("rows whose JSON is rewritten")
}

/// Returns SQL for a text without its spaces, tabs and line breaks.
fn without_spacing(mut text: String) -> String {
    for space in [" ", "\t", "\r", "\n"] {
        text = format!("REPLACE({text}, {}, '')", string(space));
    }
    text
}
