//! Encodes arguments.

use std::net::IpAddr;

use chrono::NaiveTime;
use sea_query::Value;
use sqlx::encode::IsNull;
use sqlx::postgres::{PgArgumentBuffer, PgArguments, PgTypeInfo};
use sqlx::{Arguments as _, Encode, Postgres, Type};

use super::{EPOCH, MICROSECONDS_PER_DAY, Wire, array, numeric};
use crate::error::BoxError;
use crate::value::{from_hex, parse_date_time};

/// Encodes values for parameters of these types. The error has the positions of the values that
/// only the server can convert.
pub(in super::super) fn bind(
    values: &[Value],
    types: &[PgTypeInfo],
) -> Result<PgArguments, Vec<usize>> {
    let (mut arguments, mut misfits) = (PgArguments::default(), Vec::new());
    arguments.reserve(values.len(), values.len() * 16);
    for (at, (value, ty)) in values.iter().zip(types).enumerate() {
        if arguments.add(Argument { value, ty }).is_err() {
            misfits.push(at);
        }
    }
    if misfits.is_empty() { Ok(arguments) } else { Err(misfits) }
}

struct Argument<'a> {
    value: &'a Value,
    ty: &'a PgTypeInfo,
}

impl Type<Postgres> for Argument<'_> {
    fn type_info() -> PgTypeInfo {
        <str as Type<Postgres>>::type_info()
    }
}

impl Encode<'_, Postgres> for Argument<'_> {
    fn produces(&self) -> Option<PgTypeInfo> {
        Some(self.ty.clone())
    }

    fn encode_by_ref(&self, out: &mut PgArgumentBuffer) -> Result<IsNull, BoxError> {
        let wire = Wire::of(self.ty);
        let encoded = match self.value {
            Value::Bool(Some(flag)) => wire.and_then(|wire| integer((*flag).into(), wire, out)),
            Value::BigInt(Some(number)) => wire.and_then(|wire| integer(*number, wire, out)),
            Value::BigUnsigned(Some(number)) => (wire.zip(i64::try_from(*number).ok()))
                .and_then(|(wire, number)| integer(number, wire, out)),
            Value::Double(Some(number)) => wire.and_then(|wire| float(*number, wire, out)),
            Value::String(Some(own)) => wire.and_then(|wire| text(own, wire, out)),
            Value::Bytes(Some(bytes)) => {
                matches!(wire, Some(Wire::Bytea | Wire::Text)).then(|| out.extend_from_slice(bytes))
            }
            _ => return Ok(IsNull::Yes),
        };
        encoded.map(|()| IsNull::No).ok_or_else(|| "an argument does not fit its type".into())
    }
}

pub(super) fn integer(number: i64, wire: Wire<'_>, out: &mut Vec<u8>) -> Option<()> {
    match wire {
        Wire::Bool => out.push(u8::try_from(number).ok().filter(|flag| *flag <= 1)?),
        Wire::Int2 => out.extend(i16::try_from(number).ok()?.to_be_bytes()),
        Wire::Int4 => out.extend(i32::try_from(number).ok()?.to_be_bytes()),
        Wire::Oid => out.extend(u32::try_from(number).ok()?.to_be_bytes()),
        Wire::Time if !(0..=MICROSECONDS_PER_DAY).contains(&number) => return None,
        Wire::Int8 | Wire::Time => out.extend(number.to_be_bytes()),
        // The days and the months follow.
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

/// Encodes the texts that the data layer writes. The server reads many more.
pub(super) fn text(text: &str, wire: Wire<'_>, out: &mut Vec<u8>) -> Option<()> {
    match wire {
        Wire::Bytea if text.contains('\\') => out.extend(from_hex(text)?),
        Wire::Text | Wire::Padded | Wire::Json | Wire::Bytea => {
            out.extend_from_slice(text.as_bytes());
        }
        // The first byte is the version of the form.
        Wire::Jsonb => out.extend([1].iter().chain(text.as_bytes())),
        Wire::Bool | Wire::Int2 | Wire::Int4 | Wire::Int8 | Wire::Oid => {
            integer(text.parse().ok()?, wire, out)?;
        }
        Wire::Float4 | Wire::Float8 => {
            float(text.parse().ok().filter(|it: &f64| it.is_finite())?, wire, out)?;
        }
        Wire::Numeric => numeric::encode(text, out)?,
        Wire::Uuid => out.extend(text.parse::<uuid::Uuid>().ok()?.as_bytes()),
        Wire::Date => {
            let time = parse_date_time(text).ok().filter(|it| it.time() == NaiveTime::MIN)?;
            out.extend(i32::try_from((time - EPOCH).num_days()).ok()?.to_be_bytes());
        }
        Wire::Timestamp => {
            out.extend((parse_date_time(text).ok()? - EPOCH).num_microseconds()?.to_be_bytes());
        }
        Wire::Time | Wire::Interval => integer(microseconds(text)?, wire, out)?,
        // The family, the bits of the network, a flag for `cidr`, and the length come first.
        Wire::Inet => match text.parse().ok()? {
            IpAddr::V4(address) => out.extend([2, 32, 0, 4].into_iter().chain(address.octets())),
            IpAddr::V6(address) => out.extend([3, 128, 0, 16].into_iter().chain(address.octets())),
        },
        Wire::Array(element) => array::encode(text, element, out)?,
    }
    Some(())
}

/// Reads `[-]h:mm:ss.ffffff`.
fn microseconds(text: &str) -> Option<i64> {
    let unsigned = text.strip_prefix('-').unwrap_or(text);
    let (hours, rest) = unsigned.split_once(':').filter(|(_, rest)| rest.len() == 12)?;
    let rest = NaiveTime::parse_from_str(&format!("00:{rest}"), "%T%.6f").ok()? - NaiveTime::MIN;
    let micros = (i64::from(hours.parse::<u32>().ok()?).checked_mul(3_600_000_000)?)
        .checked_add(rest.num_microseconds()?)?;
    Some(if text.starts_with('-') { -micros } else { micros })
}
