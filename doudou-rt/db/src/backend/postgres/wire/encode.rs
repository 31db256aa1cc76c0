//! Encodes statement arguments in PostgreSQL's binary format.

use std::net::IpAddr;

use chrono::{NaiveDateTime, NaiveTime, TimeDelta};
use sea_query::Value;

use super::{EPOCH, MICROSECONDS_PER_DAY, Type, Wire, array, numeric};
use crate::value::{from_hex, parse_date_time};

/// Encodes the arguments of a `Bind` message for the given parameter types.
///
/// The error lists the indexes of the values that can't be encoded here, which must be sent as text
/// for the server to convert.
pub(in super::super) fn bind(values: &[Value], types: &[Type]) -> Result<Vec<u8>, Vec<usize>> {
    let mut out = Vec::with_capacity(2 + values.len() * 16);
    out.extend((values.len().min(types.len()) as u16).to_be_bytes());
    let mut misfits = Vec::new();
    for (at, (value, ty)) in values.iter().zip(types).enumerate() {
        if argument(value, Wire::of(ty), &mut out).is_none() {
            misfits.push(at);
        }
    }
    if misfits.is_empty() { Ok(out) } else { Err(misfits) }
}

/// Appends one argument, prefixed with its length, which is -1 for `NULL`. Returns `None` if it
/// can't be encoded for the type.
fn argument(value: &Value, wire: Option<Wire<'_>>, out: &mut Vec<u8>) -> Option<()> {
    out.extend((-1_i32).to_be_bytes());
    let start = out.len();
    match value {
        Value::Bool(Some(flag)) => integer((*flag).into(), wire?, out),
        Value::BigInt(Some(number)) => integer(*number, wire?, out),
        Value::BigUnsigned(Some(number)) => integer(i64::try_from(*number).ok()?, wire?, out),
        Value::Double(Some(number)) => float(*number, wire?, out),
        Value::String(Some(string)) => text(string, wire?, out),
        Value::Bytes(Some(bytes)) => match wire? {
            Wire::Bytea | Wire::Text => {
                out.extend_from_slice(bytes);
                Some(())
            }
            _ => None,
        },
        _ => return Some(()),
    }?;
    let length = i32::try_from(out.len() - start).ok()?;
    out[start - 4..start].copy_from_slice(&length.to_be_bytes());
    Some(())
}

pub(super) fn integer(number: i64, wire: Wire<'_>, out: &mut Vec<u8>) -> Option<()> {
    match wire {
        Wire::Bool => out.push(u8::try_from(number).ok().filter(|flag| *flag <= 1)?),
        Wire::Int2 => out.extend(i16::try_from(number).ok()?.to_be_bytes()),
        Wire::Int4 => out.extend(i32::try_from(number).ok()?.to_be_bytes()),
        Wire::Oid => out.extend(u32::try_from(number).ok()?.to_be_bytes()),
        Wire::Time if !(0..=MICROSECONDS_PER_DAY).contains(&number) => return None,
        Wire::Int8 | Wire::Time => out.extend(number.to_be_bytes()),
        // An `interval` is microseconds, days and months. The last two are zero here.
        Wire::Interval => out.extend([number.to_be_bytes(), [0; 8]].as_flattened()),
        _ => return text(&number.to_string(), wire, out),
    }
    Some(())
}

fn float(number: f64, wire: Wire<'_>, out: &mut Vec<u8>) -> Option<()> {
    match wire {
        Wire::Float4 if (number as f32).is_finite() => out.extend((number as f32).to_be_bytes()),
        Wire::Float4 => return None,
        Wire::Float8 => out.extend(number.to_be_bytes()),
        _ => return text(&number.to_string(), wire, out),
    }
    Some(())
}

/// Parses a string and appends it in the type's binary format. Only the notations that the ORM
/// itself writes are understood. For others this returns `None`, although the server may accept
/// them.
pub(super) fn text(text: &str, wire: Wire<'_>, out: &mut Vec<u8>) -> Option<()> {
    match wire {
        Wire::Bytea if text.contains('\\') => out.extend(from_hex(text)?),
        Wire::Text | Wire::Padded | Wire::Json | Wire::Bytea => {
            out.extend_from_slice(text.as_bytes());
        }
        // Binary `jsonb` is the format version, 1, followed by the JSON text.
        Wire::Jsonb => out.extend([1].iter().chain(text.as_bytes())),
        Wire::Bool | Wire::Int2 | Wire::Int4 | Wire::Int8 | Wire::Oid => {
            integer(text.parse().ok()?, wire, out)?;
        }
        Wire::Float4 | Wire::Float8 => {
            float(text.parse().ok().filter(|number: &f64| number.is_finite())?, wire, out)?;
        }
        Wire::Numeric => numeric::encode(text, out)?,
        Wire::Uuid => out.extend(text.parse::<uuid::Uuid>().ok()?.as_bytes()),
        Wire::Date => {
            let time = parse_date_time(text).ok().filter(|time| time.time() == NaiveTime::MIN)?;
            out.extend(i32::try_from((time - EPOCH).num_days()).ok()?.to_be_bytes());
        }
        Wire::Timestamp { has_zone } => {
            let time = match with_offset(text) {
                Some((local, offset)) if has_zone => local.checked_sub_signed(offset)?,
                Some((local, _)) => local,
                None => parse_date_time(text).ok()?,
            };
            out.extend((time - EPOCH).num_microseconds()?.to_be_bytes());
        }
        Wire::Time | Wire::Interval => integer(microseconds(text)?, wire, out)?,
        // Binary `inet` starts with four bytes: the address family, the prefix length, a flag for
        // `cidr`, and the address length.
        Wire::Inet => match text.parse().ok()? {
            IpAddr::V4(address) => out.extend([2, 32, 0, 4].into_iter().chain(address.octets())),
            IpAddr::V6(address) => out.extend([3, 128, 0, 16].into_iter().chain(address.octets())),
        },
        Wire::Array(element) => array::encode(text, element, out)?,
    }
    Some(())
}

/// Parses a local time that ends with an offset of the form `+hh:mm:ss`.
fn with_offset(text: &str) -> Option<(NaiveDateTime, TimeDelta)> {
    let (local, offset) = text.split_at_checked(text.len().checked_sub("+00:00:00".len())?)?;
    let length = offset.strip_prefix(['+', '-'])?.parse::<NaiveTime>().ok()? - NaiveTime::MIN;
    let local = NaiveDateTime::parse_from_str(local, "%F %T%.f").ok()?;
    Some((local, if offset.starts_with('-') { -length } else { length }))
}

/// Parses a duration of the form `[-]h:mm:ss.ffffff` into microseconds.
fn microseconds(text: &str) -> Option<i64> {
    let unsigned = text.strip_prefix('-').unwrap_or(text);
    let (hours, rest) = unsigned.split_once(':')?;
    if rest.len() != "mm:ss.ffffff".len() {
        return None;
    }

    // The hours are parsed apart, because a duration can have more than 23.
    let within_hour =
        NaiveTime::parse_from_str(&format!("00:{rest}"), "%T%.6f").ok()? - NaiveTime::MIN;
    let hours = i64::from(hours.parse::<u32>().ok()?);
    let micros = hours.checked_mul(3_600_000_000)?.checked_add(within_hour.num_microseconds()?)?;
    Some(if text.starts_with('-') { -micros } else { micros })
}
