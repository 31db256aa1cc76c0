//! The canonical form of default values, by column type.

use std::net::Ipv6Addr;

use super::{number, temporal};
use crate::mysql::model::{ColumnType, DefaultValue, Server};
use crate::mysql::sql::{canonical_expression, default_value};

/// Returns the default as the server stores it, or `None` for `NULL`. Unrecognised values are
/// returned unchanged.
pub(super) fn normalise(
    value: DefaultValue,
    ty: &ColumnType,
    server: &Server,
) -> Option<DefaultValue> {
    let DefaultValue::Expression(text) = value else { return Some(literal(value, ty, server)) };
    // MariaDB shows `('x')` as a plain literal.
    match default_value(&text) {
        Ok(None) => None,
        Ok(Some(DefaultValue::Expression(_))) | Err(_) => {
            Some(DefaultValue::Expression(canonical_expression(&text)))
        }
        Ok(Some(value)) => Some(literal(value, ty, server)),
    }
}

fn literal(value: DefaultValue, ty: &ColumnType, server: &Server) -> DefaultValue {
    match value {
        DefaultValue::CurrentTimestamp(digits) => {
            DefaultValue::CurrentTimestamp(clock(digits, ty, server))
        }
        value => by_type(&value, ty, server).unwrap_or(value),
    }
}

/// Returns the effective precision of `CURRENT_TIMESTAMP`. MariaDB uses the column's.
pub(super) fn clock(digits: u8, ty: &ColumnType, server: &Server) -> u8 {
    match ty {
        ColumnType::DateTime(own) | ColumnType::Timestamp(own) if server.is_mariadb() => *own,
        _ => digits,
    }
}

/// Converts a literal to the form of the column's type. Returns `None` if that isn't possible.
fn by_type(value: &DefaultValue, ty: &ColumnType, server: &Server) -> Option<DefaultValue> {
    Some(match ty {
        ColumnType::Bit(_) => DefaultValue::Bits(bits(value)?),
        ColumnType::Binary(length) => DefaultValue::Bytes(padded(bytes(value)?, *length)),
        ColumnType::Varbinary(_) | ColumnType::Blob(_) => DefaultValue::Bytes(bytes(value)?),
        ColumnType::Char(_)
        | ColumnType::Varchar(_)
        | ColumnType::Text(_)
        | ColumnType::Enum(_)
        | ColumnType::Set(_)
        | ColumnType::Json => DefaultValue::Literal(stored_text(&text(value)?, ty)),
        _ => DefaultValue::Literal(stored_number_or_time(value, ty, server)?),
    })
}

fn stored_text(text: &str, ty: &ColumnType) -> String {
    match ty {
        ColumnType::Char(_) => text.trim_end_matches(' ').to_owned(),
        ColumnType::Enum(members) => member(text, members).unwrap_or(text).to_owned(),
        ColumnType::Set(members) => set(text, members).unwrap_or_else(|| text.to_owned()),
        _ => text.to_owned(),
    }
}

fn stored_number_or_time(value: &DefaultValue, ty: &ColumnType, server: &Server) -> Option<String> {
    let text = match value {
        DefaultValue::Literal(text) => text.trim(),
        value => return stored_number_or_time(&plain_number(value)?, ty, server),
    };
    match ty {
        ColumnType::Integer { .. } => number::decimal(text, 0),
        ColumnType::Decimal { scale, .. } => number::decimal(text, *scale),
        ColumnType::Float { double, digits, .. } => number::float(text, *double, *digits),
        ColumnType::Year => temporal::year(text),
        ColumnType::Date => temporal::date(text),
        ColumnType::Time(digits) => temporal::time(text, *digits, server),
        ColumnType::DateTime(digits) | ColumnType::Timestamp(digits) => {
            temporal::datetime(text, *digits, server)
        }
        ColumnType::Other(name) if name == "uuid" => Some(text.to_ascii_lowercase()),
        ColumnType::Other(name) if name == "inet6" => {
            text.parse::<Ipv6Addr>().ok().map(|address| address.to_string())
        }
        _ => None,
    }
}

/// Converts `b'101'` or `0x05` to a decimal literal.
fn plain_number(value: &DefaultValue) -> Option<DefaultValue> {
    bits(value).map(|bits| DefaultValue::Literal(bits.to_string()))
}

fn bits(value: &DefaultValue) -> Option<u64> {
    match value {
        DefaultValue::Bits(bits) => Some(*bits),
        DefaultValue::Bytes(bytes) => big_endian(bytes),
        DefaultValue::Literal(text) => {
            text.trim().parse().ok().or_else(|| big_endian(text.as_bytes()))
        }
        _ => None,
    }
}

fn big_endian(bytes: &[u8]) -> Option<u64> {
    if bytes.len() > 8 {
        return None;
    }
    Some(bytes.iter().fold(0, |number, &byte| number << 8 | u64::from(byte)))
}

fn bytes(value: &DefaultValue) -> Option<Vec<u8>> {
    match value {
        DefaultValue::Literal(text) => Some(text.clone().into_bytes()),
        DefaultValue::Bytes(bytes) => Some(bytes.clone()),
        DefaultValue::Bits(bits) => {
            // Drop the leading zero bytes, but keep one byte for the number 0.
            let zeros = bits.leading_zeros().min(56) as usize / 8;
            Some(bits.to_be_bytes().into_iter().skip(zeros).collect())
        }
        _ => None,
    }
}

fn text(value: &DefaultValue) -> Option<String> {
    String::from_utf8(bytes(value)?).ok()
}

fn padded(mut bytes: Vec<u8>, length: u32) -> Vec<u8> {
    let length = length as usize;
    if bytes.len() < length {
        bytes.resize(length, 0);
    }
    bytes
}

/// Finds an enum member, falling back to a case-insensitive match as most collations do.
fn member<'a>(text: &str, members: &'a [String]) -> Option<&'a str> {
    let text = text.trim_end_matches(' ');
    let exact = members.iter().find(|member| *member == text);
    let member = exact
        .or_else(|| members.iter().find(|member| member.to_lowercase() == text.to_lowercase()));
    member.map(String::as_str)
}

/// Sorts the members of a set value into definition order.
fn set(text: &str, members: &[String]) -> Option<String> {
    if text.is_empty() {
        return None;
    }
    let named: Vec<&str> =
        text.split(',').map(|part| member(part, members)).collect::<Option<_>>()?;
    let ordered = members.iter().map(String::as_str).filter(|member| named.contains(member));
    Some(ordered.collect::<Vec<_>>().join(","))
}
