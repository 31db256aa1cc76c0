//! Decodes result values from PostgreSQL's binary format.

use std::net::IpAddr;

use chrono::TimeDelta;

use super::{EPOCH, MICROSECONDS_PER_DAY, Wire, array, numeric};
use crate::value::Content;

const MALFORMED: &str = "the server sent a malformed value";
const OUT_OF_RANGE: &str = "the time is infinite or out of range; read it as text";

pub(in super::super) enum Decoded<'a> {
    Content(Content<'a>),
    /// A string that was built while decoding, such as a decimal's digits, and so can't be borrowed
    /// from the received bytes.
    Text(String),
}

fn exactly<const N: usize>(bytes: &[u8]) -> Result<[u8; N], &'static str> {
    bytes.try_into().map_err(|_| MALFORMED)
}

#[inline]
pub(in super::super) fn decode<'a>(
    bytes: &'a [u8],
    wire: Wire<'_>,
) -> Result<Decoded<'a>, &'static str> {
    let since_epoch = |time| EPOCH.checked_add_signed(time).ok_or(OUT_OF_RANGE);
    Ok(Decoded::Content(match wire {
        Wire::Bool => Content::Signed((bytes != [0]).into()),
        Wire::Int2 => Content::Signed(i16::from_be_bytes(exactly(bytes)?).into()),
        Wire::Int4 => Content::Signed(i32::from_be_bytes(exactly(bytes)?).into()),
        Wire::Int8 | Wire::Time => Content::Signed(i64::from_be_bytes(exactly(bytes)?)),
        Wire::Oid => Content::Signed(u32::from_be_bytes(exactly(bytes)?).into()),
        Wire::Float4 => Content::Float(f32::from_be_bytes(exactly(bytes)?).into()),
        Wire::Float8 => Content::Float(f64::from_be_bytes(exactly(bytes)?)),
        Wire::Text | Wire::Json | Wire::Bytea => Content::Bytes(bytes),
        Wire::Padded => {
            let length = bytes.iter().rposition(|byte| *byte != b' ').map_or(0, |last| last + 1);
            Content::Bytes(&bytes[..length])
        }
        // The first byte is the version of the format.
        Wire::Jsonb => Content::Bytes(bytes.strip_prefix(&[1]).ok_or(MALFORMED)?),
        Wire::Uuid => Content::Uuid(bytes.try_into().map_err(|_| MALFORMED)?),
        Wire::Date => {
            let days = i32::from_be_bytes(exactly(bytes)?);
            Content::Date(since_epoch(TimeDelta::days(days.into()))?.date())
        }
        Wire::Timestamp { .. } => {
            let micros = i64::from_be_bytes(exactly(bytes)?);
            Content::DateTime(since_epoch(TimeDelta::microseconds(micros))?)
        }
        Wire::Interval => Content::Signed(interval(bytes)?),
        Wire::Numeric => return numeric::decode(bytes).map(Decoded::Text).ok_or(MALFORMED),
        Wire::Inet => return address(bytes).map(Decoded::Text),
        Wire::Array(element) => return array::decode(bytes, element).map(Decoded::Text),
    }))
}

/// Decodes an `interval` as microseconds, counting a day as 24 hours. Fails if it has months.
fn interval(bytes: &[u8]) -> Result<i64, &'static str> {
    let bytes = exactly::<16>(bytes)?;
    if bytes[12..] != [0; 4] {
        return Err("the interval has months, whose length varies; read it as text");
    }
    let micros = i64::from_be_bytes(exactly(&bytes[..8])?);
    let days = i64::from(i32::from_be_bytes(exactly(&bytes[8..12])?));
    days.checked_mul(MICROSECONDS_PER_DAY)
        .and_then(|day_micros| day_micros.checked_add(micros))
        .ok_or(OUT_OF_RANGE)
}

fn address(bytes: &[u8]) -> Result<String, &'static str> {
    let [_, bits, _, _, octets @ ..] = bytes else { return Err(MALFORMED) };
    let address = exactly::<4>(octets)
        .map(IpAddr::from)
        .or_else(|_| exactly::<16>(octets).map(Into::into))?;
    let is_host = usize::from(*bits) == octets.len() * 8;
    Ok(if is_host { address.to_string() } else { format!("{address}/{bits}") })
}
