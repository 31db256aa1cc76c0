//! Rewrites a message in the ways that protobuf.dev/programming-guides/encoding allows, or damages it.

use std::collections::BTreeMap;

use prost::encoding::{DecodeContext, WireType, decode_key, decode_varint, encode_key, skip_field};
use prost_reflect::{FieldDescriptor, Kind, MessageDescriptor};
use rand::RngExt as _;
use rand::rngs::StdRng;
use rand::seq::{IndexedRandom as _, IteratorRandom as _};

use crate::sink::field;

/// A field with its key.
type Record = Vec<u8>;

fn record(number: u32, wire_type: WireType, value: &[u8]) -> Record {
    if wire_type == WireType::LengthDelimited {
        return field(number, value);
    }
    let mut bytes = Vec::new();
    encode_key(number, wire_type, &mut bytes);
    bytes.extend(value);
    if wire_type == WireType::StartGroup {
        encode_key(number, WireType::EndGroup, &mut bytes);
    }
    bytes
}

/// Removes a value from the input, and returns it without its length.
fn take<'a>(wire_type: WireType, input: &mut &'a [u8]) -> &'a [u8] {
    let mut value = *input;
    skip_field(wire_type, 1, input, DecodeContext::default()).unwrap();
    if wire_type == WireType::LengthDelimited {
        decode_varint(&mut value).unwrap();
    }
    &value[..value.len() - input.len()]
}

/// Returns a record whose value must not reach the method.
fn decoy(number: u32, wire_type: WireType) -> Record {
    let value: &[u8] = match wire_type {
        WireType::Varint => &[0x81, 0],
        WireType::ThirtyTwoBit => &[1; 4],
        WireType::SixtyFourBit => &[1; 8],
        WireType::StartGroup => &[8, 1],
        _ => &[],
    };
    record(number, wire_type, value)
}

fn any_type(rng: &mut StdRng) -> WireType {
    WireType::try_from(*[0, 1, 2, 3, 5].choose(rng).unwrap()).unwrap()
}

/// Returns records with the same meaning: reordered, split, unpacked, overwritten and unknown ones.
pub fn scramble(rng: &mut StdRng, message: &MessageDescriptor, mut input: &[u8]) -> Vec<Record> {
    let unknown = decoy(rng.random_range(100..1 << 29), any_type(rng));
    let mut queues = BTreeMap::from([(0, vec![unknown])]);
    while !input.is_empty() {
        let (number, wire_type) = decode_key(&mut input).unwrap();
        let value = take(wire_type, &mut input);
        let records = respell(rng, &message.get_field(number).unwrap(), value);
        queues.entry(number).or_default().extend(records);
    }
    let mut records = Vec::new();
    while let Some(queue) = queues.values_mut().filter(|queue| !queue.is_empty()).choose(rng) {
        records.push(queue.remove(0));
    }
    records
}

fn respell(rng: &mut StdRng, own: &FieldDescriptor, mut value: &[u8]) -> Vec<Record> {
    let number = own.number();
    let wire_type = own.kind().wire_type();
    let rival = own.containing_oneof().and_then(|oneof| oneof.fields().choose(rng));
    let mut records: Vec<_> =
        rival.map(|rival| decoy(rival.number(), rival.kind().wire_type())).into_iter().collect();
    match own.kind() {
        Kind::Message(inner) if own.is_list() || own.is_map() => {
            if own.is_map() && rng.random() {
                records.push(field(number, value));
            }
            records.push(field(number, &scramble(rng, &inner, value).concat()));
        }
        Kind::Message(inner) => {
            let all = scramble(rng, &inner, value);
            let parts = all.chunks(rng.random_range(1..=all.len()));
            records.extend(parts.map(|part| field(number, &part.concat())));
        }
        _ if own.is_packed() => {
            records.push(field(number, &[]));
            while !value.is_empty() {
                let form = if rng.random() { wire_type } else { WireType::LengthDelimited };
                records.push(record(number, form, take(wire_type, &mut value)));
            }
        }
        _ if own.is_list() => records.push(field(number, value)),
        _ => records.extend([decoy(number, wire_type), record(number, wire_type, value)]),
    }
    records
}

/// Damages one value at any depth. The lengths around it stay right, so the decoder gets there.
pub fn damage(rng: &mut StdRng, message: &MessageDescriptor, mut input: &[u8]) -> Vec<u8> {
    let mut fields = Vec::new();
    while !input.is_empty() {
        let (number, wire_type) = decode_key(&mut input).unwrap();
        fields.push((number, wire_type, take(wire_type, &mut input).to_vec()));
    }
    if let Some((number, wire_type, value)) = fields.iter_mut().choose(rng) {
        let place = rng.random_range(0..=value.len());
        match (message.get_field(*number).unwrap().kind(), rng.random_range(0..7)) {
            (Kind::Message(inner), _) if rng.random_ratio(5, 6) => {
                *value = damage(rng, &inner, value);
            }
            (_, 0) => *number = rng.random_range(1..14),
            (_, 1) => *wire_type = any_type(rng),
            (_, 2) => value.truncate(place),
            (_, 3) => *value = [vec![0xff; rng.random_range(3..11)], vec![1]].concat(),
            (_, 4) => value.fill(*[0, b'9', b'.', 0xff].choose(rng).unwrap()),
            (_, 5) if place < value.len() => value[place] ^= 1 << rng.random_range(0..8),
            _ => value.insert(place, rng.random()),
        }
    }
    fields
        .iter()
        .flat_map(|(number, wire_type, value)| record(*number, *wire_type, value))
        .collect()
}
