//! Random values of `Everything`. This states the mapping a second time, without the product.

use std::collections::BTreeMap;
use std::fmt::Display;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use rand::RngExt as _;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;
use serde_json::json;

/// One value as the route's JSON, and in protobuf's JSON form. An empty text is an absent field.
#[derive(Default, Clone)]
pub struct Sample {
    pub route: String,
    pub proto: String,
}

pub type Make = fn(&mut StdRng) -> Sample;

pub fn both(route: impl Display, proto: impl Display) -> Sample {
    Sample { route: route.to_string(), proto: proto.to_string() }
}

pub fn same(json: impl Display) -> Sample {
    both(&json, &json)
}

pub fn digits(number: impl Display) -> Sample {
    both(&number, format!("\"{number}\""))
}

impl Sample {
    /// Puts each form in the place of a `$`.
    pub fn within(self, route: &str, proto: &str) -> Self {
        both(route.replace('$', &self.route), proto.replace('$', &self.proto))
    }

    /// Adds the message that protobuf needs around a nested list, map or option.
    pub fn wrapped(self, field: &str) -> Self {
        both(&self.route, object(&[(field, self.clone())]).proto)
    }
}

pub fn object(fields: &[(&str, Sample)]) -> Sample {
    let join = |form: fn(&Sample) -> &String| {
        let present = fields.iter().filter(|(_, value)| !form(value).is_empty());
        let members = present.map(|(name, value)| format!("{}:{}", json!(name), form(value)));
        members.collect::<Vec<_>>().join(",")
    };
    both(join(|value| &value.route), join(|value| &value.proto)).within("{$}", "{$}")
}

pub fn list(rng: &mut StdRng, item: Make) -> Sample {
    let items = (0..rng.random_range(0..4)).map(|_| item(rng));
    let (route, proto): (Vec<_>, Vec<_>) = items.map(|item| (item.route, item.proto)).unzip();
    both(route.join(","), proto.join(",")).within("[$]", "[$]")
}

pub fn map(rng: &mut StdRng, keys: &[&str], value: Make) -> Sample {
    let entries = (0..rng.random_range(0..4)).map(|_| (pick(rng, keys), value(rng)));
    object(&entries.collect::<BTreeMap<_, _>>().into_iter().collect::<Vec<_>>())
}

pub fn option(rng: &mut StdRng, value: Make) -> Sample {
    if rng.random() { value(rng) } else { both("null", "") }
}

pub fn pick<T: Clone>(rng: &mut StdRng, values: &[T]) -> T {
    values.choose(rng).unwrap().clone()
}

/// Returns a signed number of any length up to `width` bits, and often an extreme.
pub fn bits(rng: &mut StdRng, width: u32) -> i128 {
    let any = rng.random::<i128>() >> rng.random_range(0..width);
    pick(rng, &[0, -1, i128::MIN, i128::MAX, any, any, any]) >> (128 - width)
}

fn int(rng: &mut StdRng) -> Sample {
    same(bits(rng, 32))
}

pub fn uint(rng: &mut StdRng) -> Sample {
    same(bits(rng, 32) as u32)
}

/// prost takes a negative zero for the default, and drops it.
pub fn float(rng: &mut StdRng) -> Sample {
    let number = f32::from_bits(bits(rng, 32) as u32);
    same(format!("{:?}", if number.is_finite() { number + 0.0 } else { 0.1 }))
}

pub fn double(rng: &mut StdRng) -> Sample {
    let number = f64::from_bits(bits(rng, 64) as u64);
    same(format!("{:?}", if number.is_finite() { number + 0.0 } else { f64::MAX }))
}

/// The lengths are around those at which a length needs another byte.
pub fn text(rng: &mut StdRng) -> Sample {
    let edge = if rng.random_ratio(1, 20) { 1 << 14 } else { 1 << 7 };
    let long = "x".repeat(edge - rng.random_range(0..8));
    same(json!(pick(rng, &["", "null", "7", "\"\\\n\0", "é豆🦀", &long])))
}

pub fn point(rng: &mut StdRng) -> Sample {
    object(&[("x", int(rng)), ("y", int(rng))])
}

pub fn scalars(rng: &mut StdRng) -> Sample {
    let bytes: Vec<_> = (0..pick(rng, &[0, 1, 2, 127, 128])).map(|_| rng.random::<u8>()).collect();
    let base64 = json!(BASE64_STANDARD.encode(&bytes));
    let id = bits(rng, 16) as u16;
    object(&[
        ("flag", same(rng.random::<bool>())),
        ("tiny", same(bits(rng, 8))),
        ("int", int(rng)),
        ("long", digits(bits(rng, 64))),
        ("uint", uint(rng)),
        ("ulong", digits(bits(rng, 64) as u64)),
        ("single", float(rng)),
        ("double", double(rng)),
        ("text", text(rng)),
        ("octets", both(json!(bytes), &base64)),
        ("blob", same(&base64)),
        ("ID", both(id, "")),
        ("id", both("", id)),
    ])
}

pub fn formats(rng: &mut StdRng) -> Sample {
    let nanos = pick(rng, &[0, 1, 120_000_000, 999_999_999]);
    let any = rng.random_range(-62_135_596_800..253_402_300_799);
    let seconds = pick(rng, &[-62_135_596_800, -1, 0, 253_402_300_799, any, any]);
    let time = chrono::DateTime::from_timestamp(seconds, nanos).unwrap();
    let secs = seconds.abs();
    object(&[
        ("letter", same(json!(rng.random::<char>()))),
        ("huge", digits(bits(rng, 128))),
        ("uhuge", digits(bits(rng, 128) as u128)),
        ("uuid", same(json!(uuid::Uuid::from_u128(rng.random())))),
        ("price", same(json!(format!("{}.50", bits(rng, 64))))),
        ("address", same(json!(pick(rng, &["::1", "192.0.2.1"])))),
        ("day", same(json!(time.date_naive()))),
        ("time", same(json!(time))),
        ("span", both(json!({"secs": secs, "nanos": nanos}), format!("\"{secs}.{nanos:09}s\""))),
    ])
}

pub fn absent(rng: &mut StdRng) -> Sample {
    let mut fields = vec![
        ("number", option(rng, int)),
        ("list", option(rng, |rng| list(rng, text).wrapped("items"))),
        ("seven", uint(rng)),
    ];
    for (name, null, value) in
        [("note", "note_null", text(rng)), ("place", "place_null", point(rng))]
    {
        match rng.random_range(0..3) {
            0 => fields.push((name, value)),
            1 => fields.extend([(name, both("null", "")), (null, both("", "null"))]),
            _ => {}
        }
    }
    object(&fields)
}

pub fn collections(rng: &mut StdRng) -> Sample {
    let colour: Make = |rng| {
        pick(rng, &[both("red", "RED"), both("dark-blue", "DARK_BLUE")])
            .within("\"$\"", "\"COLOUR_$\"")
    };
    let words: Make = |rng| list(rng, text).wrapped("items");
    let ratios: Make = |rng| map(rng, &["false", "true"], double).wrapped("entries");
    let page: Make = |rng| object(&[("rows", list(rng, point)), ("x", int(rng)), ("y", int(rng))]);
    object(&[
        ("numbers", list(rng, |rng| digits(bits(rng, 64)))),
        ("ratios", list(rng, float)),
        ("colours", list(rng, colour)),
        ("set", same(pick(rng, &["[]", r#"["", "a"]"#]))),
        ("grid", list(rng, |rng| list(rng, int).wrapped("items"))),
        ("gaps", list(rng, |rng| option(rng, uint).wrapped("value"))),
        ("points", map(rng, &["", "1", "true", "\"é"], point)),
        ("lists", map(rng, &["0", "300", "-9223372036854775808"], words)),
        ("maps", map(rng, &["red", "dark-blue"], ratios)),
        ("corner", option(rng, |rng| uint(rng).within("[$,0]", "[$,0]").wrapped("items"))),
        ("pair", option(rng, |rng| text(rng).within("[3,$]", r#"{"item0":3,"item1":$}"#))),
        ("page", option(rng, page)),
    ])
}

pub fn choices(rng: &mut StdRng) -> Sample {
    const NOTHING: &str = r#"{"nothing":{}}"#;
    const NAMED: &str = r#"{"named":{"name":$}}"#;
    let external: Make = |rng| match rng.random_range(0..3) {
        0 => both(r#""Nothing""#, NOTHING),
        1 => uint(rng).within(r#"{"Count":$}"#, r#"{"count":$}"#),
        _ => text(rng).within(r#"{"Named":{"name":$}}"#, NAMED),
    };
    let internal: Make = |rng| match rng.random_range(0..3) {
        0 => both(r#"{"type":"Nothing"}"#, NOTHING),
        1 => int(rng).within(r#"{"type":"At","x":0,"y":$}"#, r#"{"at":{"y":$}}"#),
        _ => text(rng).within(r#"{"type":"Named","name":$}"#, NAMED),
    };
    let adjacent: Make = |rng| match rng.random_range(0..3) {
        0 => both(r#"{"t":"Nothing"}"#, NOTHING),
        1 => list(rng, text).within(r#"{"t":"Words","c":$}"#, r#"{"words":{"items":$}}"#),
        _ => text(rng).within(r#"{"t":"Named","c":{"name":$}}"#, NAMED),
    };
    object(&[
        ("level", pick(rng, &[both(-1, r#""LEVEL_LOW""#), both(0, r#""LEVEL_EVEN""#)])),
        ("external", list(rng, external)),
        ("internal", list(rng, internal)),
        ("adjacent", list(rng, adjacent)),
    ])
}

fn tree(rng: &mut StdRng) -> Sample {
    if rng.random_ratio(3, 4) {
        return same(r#"{"children":[]}"#);
    }
    object(&[("next", option(rng, tree)), ("children", list(rng, tree))])
}

/// Returns the body of the route, and the request of the call.
pub fn everything(rng: &mut StdRng) -> Sample {
    let value = object(&[
        ("scalars", option(rng, scalars)),
        ("formats", option(rng, formats)),
        ("absent", option(rng, absent)),
        ("collections", option(rng, collections)),
        ("choices", option(rng, choices)),
        ("tree", option(rng, tree)),
    ]);
    value.wrapped("value")
}
