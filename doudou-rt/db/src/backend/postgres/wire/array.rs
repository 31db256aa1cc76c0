//! Converts between PostgreSQL's binary array format and JSON, in which the ORM holds a `Vec`.
//!
//! The binary format starts with the number of dimensions, a flag for `NULL` elements, and the
//! element type's OID. Then come the length and the lower bound of each dimension, and then each
//! element, prefixed with its length.

use serde_json::Value as Json;

use super::{Decoded, Type, Wire, encode};
use crate::value::{Cell, Content, to_hex};

const MALFORMED: &str = "the server sent a malformed array";

/// Appends the JSON array `text` to `out` in the binary array format. Returns `None` if it is no
/// JSON array, or doesn't fit the element type.
pub(super) fn encode(text: &str, element: &Type, out: &mut Vec<u8>) -> Option<()> {
    let wire = Wire::of(element)?;
    let mut items: Vec<Json> = serde_json::from_str(text).ok()?;

    // Each level of nested arrays is a dimension, unless the elements are JSON themselves.
    let mut lengths = vec![items.len()];
    while !is_json(wire)
        && let Some(length) = items.first().and_then(Json::as_array).map(Vec::len)
    {
        items = flatten(items, length)?;
        lengths.push(length);
    }

    let dimensions = word(lengths.len())?;
    let has_nulls = word(0)?;
    out.extend([dimensions, has_nulls, element.oid.to_be_bytes()].as_flattened());
    let lower_bound = word(1)?;
    for length in lengths {
        out.extend([word(length)?, lower_bound].as_flattened());
    }
    for item in items {
        encode_element(item, wire, out)?;
    }
    Some(())
}

fn is_json(wire: Wire<'_>) -> bool {
    matches!(wire, Wire::Json | Wire::Jsonb)
}

/// Encodes a number as the four bytes of an `i32`, if it fits.
fn word(number: usize) -> Option<[u8; 4]> {
    i32::try_from(number).ok().map(i32::to_be_bytes)
}

/// Joins rows into one list. Returns `None` unless each is a non-empty array with this length.
fn flatten(rows: Vec<Json>, length: usize) -> Option<Vec<Json>> {
    let mut items = Vec::new();
    for row in rows {
        match row {
            Json::Array(row) if row.len() == length && length > 0 => items.extend(row),
            _ => return None,
        }
    }
    Some(items)
}

/// Appends one element, prefixed with its length, which is -1 for `NULL`.
fn encode_element(item: Json, wire: Wire<'_>, out: &mut Vec<u8>) -> Option<()> {
    let start = out.len();
    out.extend((-1_i32).to_be_bytes());
    match item {
        Json::Null => return Some(()),
        _ if is_json(wire) => encode::text(&item.to_string(), wire, out),
        Json::Bool(flag) => encode::integer(flag.into(), wire, out),
        Json::Number(number) => match number.as_i64() {
            Some(number) => encode::integer(number, wire, out),
            None => encode::text(&number.to_string(), wire, out),
        },
        Json::String(text) => encode::text(&text, wire, out),
        Json::Array(_) | Json::Object(_) => None,
    }?;
    let length = word(out.len() - start - 4)?;
    out[start..start + 4].copy_from_slice(&length);
    Some(())
}

pub(super) fn decode(mut bytes: &[u8], element: &Type) -> Result<String, &'static str> {
    let wire = Wire::of(element).ok_or(MALFORMED)?;
    let [dimensions, _, _] = words(&mut bytes)?;
    let lengths = (0..dimensions).map(|_| words(&mut bytes).map(|[length, _]| length));
    let lengths = lengths.collect::<Result<Vec<_>, _>>()?;

    // An empty array has no dimensions.
    let mut text = String::new();
    write_rows(&mut bytes, if lengths.is_empty() { &[0] } else { &lengths }, wire, &mut text)?;
    Ok(text)
}

fn words<const N: usize>(bytes: &mut &[u8]) -> Result<[i32; N], &'static str> {
    let words = bytes.split_off(..N * 4).ok_or(MALFORMED)?.as_chunks().0;
    Ok(std::array::from_fn(|at| i32::from_be_bytes(words[at])))
}

/// Appends the JSON of an array with these lengths of its dimensions. Without any, that is a single
/// element.
fn write_rows(
    bytes: &mut &[u8],
    lengths: &[i32],
    wire: Wire<'_>,
    text: &mut String,
) -> Result<(), &'static str> {
    let Some((length, inner)) = lengths.split_first() else {
        let [length] = words(bytes)?;
        *text += &match usize::try_from(length) {
            Ok(length) => to_json(bytes.split_off(..length).ok_or(MALFORMED)?, wire)?,
            Err(_) => "null".to_owned(),
        };
        return Ok(());
    };
    text.push('[');
    for at in 0..*length {
        if at > 0 {
            text.push(',');
        }
        write_rows(bytes, inner, wire, text)?;
    }
    text.push(']');
    Ok(())
}

fn to_json(bytes: &[u8], wire: Wire<'_>) -> Result<String, &'static str> {
    let content = match (super::decode(bytes, wire)?, wire) {
        (Decoded::Text(rows), Wire::Array(_)) => return Ok(rows),
        (Decoded::Text(text), _) => return Ok(Json::from(text).to_string()),
        (_, Wire::Bytea) => return Ok(Json::from(to_hex(bytes)).to_string()),
        (Decoded::Content(content), _) => content,
    };
    let text = || Cell::new(content).string().map_err(|_| MALFORMED);
    Ok(match (content, wire) {
        (_, Wire::Json | Wire::Jsonb) => return Ok(text()?.into_owned()),
        (Content::Signed(flag), Wire::Bool) => Json::from(flag != 0),
        (Content::Signed(number), _) => number.into(),
        (Content::Float(number), _) if number.is_finite() => number.into(),
        (Content::DateTime(time), _) => format!("{time:?}").into(),
        _ => text()?.into(),
    }
    .to_string())
}
