//! The primitives of protobuf's wire format: varints, keys (the field number with the wire type),
//! and the extent of each value (protobuf.dev/programming-guides/encoding).
//!
//! prost has these too, but in a hidden module that any patch release may change.

use super::error::{Error, Result};

/// The maximum nesting depth of protobuf groups while skipping an unknown field.
const MAX_GROUP_DEPTH: usize = 100;

/// A protobuf wire type, which says how a value is encoded. It is stored in the lowest three bits
/// of the field's key.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum WireType {
    Varint = 0,
    SixtyFourBit = 1,
    LengthDelimited = 2,
    StartGroup = 3,
    EndGroup = 4,
    ThirtyTwoBit = 5,
}

#[inline]
pub(super) fn varint(out: &mut Vec<u8>, number: u64) {
    if number < 0x80 { out.push(number as u8) } else { long_varint(out, number) }
}

#[inline(never)]
fn long_varint(out: &mut Vec<u8>, mut number: u64) {
    while number >= 0x80 {
        out.push(number as u8 | 0x80);
        number >>= 7;
    }
    out.push(number as u8);
}

#[inline]
pub(super) fn key(out: &mut Vec<u8>, number: u32, wire_type: WireType) {
    varint(out, u64::from(number) << 3 | wire_type as u64);
}

/// Returns the number of bytes that [`key`] writes for a field number.
pub(super) fn key_length(number: u32) -> usize {
    // The 1 stands in for the wire type, and keeps `ilog2` from panicking on zero.
    let highest_bit = (u64::from(number) << 3 | 1).ilog2() as usize;
    highest_bit / 7 + 1
}

/// Reads a varint and advances the input past it. Fails if it is truncated or exceeds 64 bits.
#[inline]
pub(super) fn decode_varint(input: &mut &[u8]) -> Result<u64> {
    let mut number = 0;
    for (index, &byte) in input.iter().take(10).enumerate() {
        number |= u64::from(byte & 0x7f) << (7 * index);
        // A varint's tenth byte holds only the 64th bit, so a value above 1 there would overflow.
        if byte < 0x80 && (index < 9 || byte < 2) {
            *input = &input[index + 1..];
            return Ok(number);
        }
    }
    Err(Error::new("the message has an invalid varint"))
}

/// Reads a field's key and advances the input past it. Returns the field number and the wire type.
#[inline]
pub(super) fn decode_key(input: &mut &[u8]) -> Result<(u32, WireType)> {
    // A key below 8 would have the field number 0, which protobuf doesn't allow.
    let Ok(key @ 8..) = u32::try_from(decode_varint(input)?) else {
        return Err(Error::new("the message has an invalid field number"));
    };
    let wire_type = match key & 7 {
        0 => WireType::Varint,
        1 => WireType::SixtyFourBit,
        2 => WireType::LengthDelimited,
        3 => WireType::StartGroup,
        4 => WireType::EndGroup,
        5 => WireType::ThirtyTwoBit,
        _ => return Err(Error::new("the message has an invalid wire type")),
    };
    Ok((key >> 3, wire_type))
}

/// Reads one field value and advances the input past it. Returns its bytes, without any length
/// prefix.
#[inline]
pub(super) fn take<'a>(wire_type: WireType, input: &mut &'a [u8]) -> Result<&'a [u8]> {
    // `usize::MAX` exceeds any input, so it causes the error below.
    let length = match wire_type {
        WireType::Varint => {
            input.iter().position(|byte| *byte < 0x80).map_or(usize::MAX, |last| last + 1)
        }
        WireType::ThirtyTwoBit => 4,
        WireType::SixtyFourBit => 8,
        _ => decode_varint(input)?.try_into().unwrap_or(usize::MAX),
    };
    input.split_off(..length).ok_or_else(|| Error::new("the message ends within a value"))
}

/// Advances the input past the value of an unknown field, whose key has already been read.
pub(super) fn skip_field(
    mut wire_type: WireType,
    mut number: u32,
    input: &mut &[u8],
) -> Result<()> {
    let mut open_groups = Vec::new();
    loop {
        match wire_type {
            WireType::StartGroup if open_groups.len() == MAX_GROUP_DEPTH => {
                return Err(Error::new("recursion limit exceeded"));
            }
            WireType::StartGroup => open_groups.push(number),
            WireType::EndGroup if open_groups.last() == Some(&number) => _ = open_groups.pop(),
            WireType::EndGroup => {
                return Err(Error::new("the message ends a group that isn't open"));
            }
            WireType::Varint => _ = decode_varint(input)?,
            _ => _ = take(wire_type, input)?,
        }
        if open_groups.is_empty() {
            return Ok(());
        }
        (number, wire_type) = decode_key(input)?;
    }
}

#[cfg(test)]
mod tests {
    use prost::Message as _;

    use super::*;

    fn skip_all(mut input: &[u8]) -> Result<()> {
        while !input.is_empty() {
            let (number, wire_type) = decode_key(&mut input)?;
            skip_field(wire_type, number, &mut input)?;
        }
        Ok(())
    }

    #[test]
    fn varints_and_keys_of_every_length_agree_with_prost() {
        for number in (0..64).flat_map(|bits| [1 << bits, u64::MAX >> bits]) {
            let mut out = Vec::new();
            key(&mut out, 1, WireType::Varint);
            varint(&mut out, number);
            assert_eq!(out, number.encode_to_vec());
            assert_eq!(decode_varint(&mut &out[1..]).unwrap(), number);

            out.clear();
            key(&mut out, number as u32, WireType::ThirtyTwoBit);
            assert_eq!(out.len(), key_length(number as u32));
        }
    }

    #[test]
    fn unknown_fields_are_accepted_if_and_only_if_prost_accepts_them() {
        let overflow = [[0xff; 9].as_slice(), &[2]].concat();
        let single = [0, 1, 8, 9, 10, 11, 12, 13, 14, 19, 20, 0x80].map(|byte| vec![byte]);
        let deep = [100, 101].map(|depth| [vec![11; depth], vec![12; depth]].concat());
        let pieces = [&single[..], &[vec![], vec![1; 4], vec![0xff; 9], overflow]].concat();
        let combinations = (0..1_usize << 16)
            .map(|choice| [0, 4, 8, 12].map(|shift| &*pieces[choice >> shift & 15]).concat());
        for message in combinations.chain(deep) {
            assert_eq!(skip_all(&message).is_ok(), <()>::decode(&*message).is_ok(), "{message:?}");
        }
    }
}
