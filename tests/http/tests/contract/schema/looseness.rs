//! Known, unavoidable differences between the values that serde and the schemas accept.

use serde_json::Value;

use crate::documents::{Direction, Document};
use crate::schema::mutations::{Mutated, Place};
use crate::schema::types::{Described, Refusal};

/// serde buffers the input of tagged enums, untagged enums and flattened fields, which bypasses the
/// runtime's deserializer. In buffered input it accepts an array for a struct.
const ARRAY_IN_A_BUFFER: &str = "an array for a struct in a buffer";

/// In buffered input, serde rejects `1.0` as an integer.
const FLOAT_IN_A_BUFFER: &str = "a number with a point for an integer in a buffer";

/// A garde rule that calls a custom function or compares two fields appears only in the schema's
/// description.
const RULE_IN_WORDS: &str = "a rule in words";

/// In buffered input, serde accepts a number that overflows an `f32`.
const INFINITE_IN_A_BUFFER: &str = "a number that is infinite as an `f32` in a buffer";

/// garde validates a nested value only if the enclosing type is validated and opts in.
const UNCHECKED_WHOLE: &str = "a rule of a part whose whole is never checked";

/// In buffered input, serde accepts a variant's index as its tag.
const NUMBER_FOR_A_TAG: &str = "a number for a tag in a buffer";

/// The differences that occur only without the check of a generated server.
pub(crate) const IN_BUFFERS: &[&str] =
    &[ARRAY_IN_A_BUFFER, FLOAT_IN_A_BUFFER, INFINITE_IN_A_BUFFER, NUMBER_FOR_A_TAG];

/// OpenAPI 3.0 has no schema for map keys, so they appear only in the description.
const KEYS_IN_3_0: &str = "keys in OpenAPI 3.0";

/// A float from 2^53 on is never read as an integer. The numeric timestamp in the `external` case has
/// a hand-written schema without bounds.
const TOO_LARGE: &str = "a number that is larger than it seems";

/// Aliases appear only in the description, because a sender needs just one name.
const ALIAS: &str = "an alias";

/// A type's `TryFrom` conversion may reject a value that matches the source type's schema.
const TRY_FROM: &str = "a conversion that fails";

/// chrono and url accept surrounding spaces.
const SPACES: &str = "spaces around a value";

/// A decimal is documented as a string, because clients would round a number.
const NUMBER_FOR_A_DECIMAL: &str = "a number for a decimal";

/// The content of an adjacently tagged unit variant must be absent or `null`. The schema omits it.
const UNIT_CONTENT: &str = "content in a unit variant";

/// A type that only responses use requires the fields that serde always writes.
const ALWAYS_WRITTEN: &str = "a missing field that is always written";

/// Serde reads an invalid flattened `Option` as `None`, and the first of two untagged variants that
/// match. The schemas reject both values.
const IGNORED_MEMBER: &str = "a member that serde ignores";

/// Serde carries the excess nanoseconds of a `Duration` into its seconds. A server rejects them.
const CARRIED_NANOS: &str = "more than a second of nanoseconds";

/// An example of a known difference: a JSON value at a pointer within a type.
pub(crate) struct Example {
    pub(crate) excuse: &'static str,
    pub(crate) case: &'static str,
    pub(crate) schema: &'static str,
    pub(crate) pointer: &'static str,
    pub(crate) json: &'static str,
}

macro_rules! examples {
    ($($excuse:ident: $case:ident $schema:ident $pointer:literal $json:literal,)*) => {
        /// At least one example of every known difference.
        pub(crate) const EXAMPLES: &[Example] = &[$(Example {
            excuse: $excuse,
            case: stringify!($case),
            schema: stringify!($schema),
            pointer: $pointer,
            json: $json,
        }),*];
    };
}

examples! {
    ALIAS: serde_names Variants "" "\"eins\"",
    ARRAY_IN_A_BUFFER: enums Untagged "" "[1, 2]",
    FLOAT_IN_A_BUFFER: constraints Choice "/n" "1.0",
    INFINITE_IN_A_BUFFER: kitchen_sink Good "/length/0" "3.5e38",
    NUMBER_FOR_A_TAG: flatten All "/kind" "0",
    KEYS_IN_3_0: external All "/byNumber/one" "1",
    NUMBER_FOR_A_DECIMAL: external All "/price" "1",
    CARRIED_NANOS: external All "/duration/nanos" "1000000000",
    ALWAYS_WRITTEN: kitchen_sink SvcUser "" r#"{"name": "a"}"#,
    UNIT_CONTENT: enums Adjacent "/c" "1",
    IGNORED_MEMBER: flatten All "/page" "true",
    RULE_IN_WORDS: constraints All "/even" "1",
    SPACES: external All "/url" r#""https://example.com/ ""#,
    TOO_LARGE: external All "/seconds" "3.4e38",
    TOO_LARGE: types All "/big" "3.4e38",
    TRY_FROM: external Celsius "" "-300",
    UNCHECKED_WHOLE: kitchen_sink PriceChange "/new/amount" "-1",
}

/// Fields whose rules appear only in the description.
const IN_WORDS: &[&str] = &["even", "name_again"];

/// The aliases of each case.
const ALIASES: &[(&str, &[&str])] = &[
    ("enums", &["initial"]),
    ("kitchen_sink", &["weight"]),
    ("names", &["remark"]),
    ("serde_names", &["eins", "label", "one", "title"]),
];

/// Types that contain `Money` without validating it.
const UNCHECKED: &[&str] = &["Good", "PageGood", "PriceChange", "ShopEvent"];

fn is_map(name: &str) -> bool {
    ["byUuid", "byNumber", "byChar", "numbered"].contains(&name)
}

/// Structs whose schemas inline their flattened fields.
const FLATTENED: &[(&str, &str)] = &[("flatten", "All"), ("kitchen_sink", "Good")];

/// Returns the known difference that explains why serde and the schema disagree on a value.
pub(crate) fn excuse(
    described: &Described,
    document: &Document,
    mutated: &Mutated,
    answer: &Result<(), Refusal>,
) -> Option<&'static str> {
    if let Err(Refusal::Rules(paths)) = answer {
        return paths.iter().all(|path| IN_WORDS.contains(&&**path)).then_some(RULE_IN_WORDS);
    }
    if let Err(Refusal::NotRead(reason)) = answer
        && reason.contains("too cold")
    {
        return Some(TRY_FROM);
    }
    if answer.is_ok() && lacks_response_field(described, document, mutated) {
        return Some(ALWAYS_WRITTEN);
    }
    if let Some(excuse) = simplification(described, mutated, answer) {
        return Some(excuse);
    }
    let Place { pointer, now: Some(now) } = mutated.at.as_ref()? else { return None };
    let is_buffered = || is_buffered(described, document, pointer);
    let stands_at =
        |names: &[&str]| names.contains(&pointer.rsplit('/').next().unwrap_or_default());
    let aliases =
        ALIASES.iter().find(|(case, _)| *case == described.case).map_or(&[][..], |entry| entry.1);
    match (answer, now) {
        (Ok(()), Value::String(text)) if aliases.contains(&&**text) => Some(ALIAS),
        (Ok(()), _) if stands_at(aliases) => Some(ALIAS),
        (Err(_), _) if document.is_3_0() && pointer.rsplit('/').nth(1).is_some_and(is_map) => {
            Some(KEYS_IN_3_0)
        }
        (Err(_), Value::Number(_)) if stands_at(&["seconds", "big"]) => Some(TOO_LARGE),
        (Err(_), Value::Number(number)) => {
            let is_whole = number.is_f64() && number.as_f64()?.fract() == 0.0;
            if is_whole && (2_f64.powi(53)..=2_f64.powi(64)).contains(&number.as_f64()?.abs()) {
                return Some(TOO_LARGE);
            }
            (is_whole && is_buffered()).then_some(FLOAT_IN_A_BUFFER)
        }
        (Ok(()), Value::Array(_)) => is_buffered().then_some(ARRAY_IN_A_BUFFER),
        (Ok(()), Value::Number(number)) => {
            let number = number.as_f64()?;
            if pointer.ends_with("/amount") && number < 0.0 {
                return UNCHECKED.contains(&described.schema).then_some(UNCHECKED_WHOLE);
            }
            let is_infinite = number.abs() > f32::MAX.into() && pointer.contains("/length/");
            let is_tag = now.is_u64() && stands_at(&["kind", "type", "event"]);
            if !is_buffered() {
                None
            } else if is_infinite {
                Some(INFINITE_IN_A_BUFFER)
            } else if is_tag {
                Some(NUMBER_FOR_A_TAG)
            } else {
                None
            }
        }
        (Ok(()), Value::String(text)) => {
            let trimmed = text.trim_end();
            let is_known = trimmed.parse::<chrono::DateTime<chrono::Utc>>().is_ok()
                || trimmed.parse::<chrono::NaiveDate>().is_ok()
                || trimmed.parse::<chrono::NaiveTime>().is_ok()
                || trimmed.parse::<chrono::NaiveDateTime>().is_ok()
                || trimmed.parse::<url::Url>().is_ok();
            (trimmed != text && is_known).then_some(SPACES)
        }
        _ => None,
    }
}

/// Returns the difference where a schema is simpler than what serde reads.
fn simplification(
    described: &Described,
    mutated: &Mutated,
    answer: &Result<(), Refusal>,
) -> Option<&'static str> {
    let Place { pointer, now } = mutated.at.as_ref()?;
    match (answer, now, pointer.rsplit('/').next()?) {
        (Err(Refusal::NotRead(reason)), ..)
            if reason.contains("expected unit variant")
                || reason.contains("/c`: expected `null`") =>
        {
            Some(UNIT_CONTENT)
        }
        (Ok(()), Some(Value::Number(_)), "nanos") => Some(CARRIED_NANOS),
        (Ok(()), Some(Value::Number(_)), "price" | "discount") => Some(NUMBER_FOR_A_DECIMAL),
        (Ok(()), Some(_), "radius" | "page")
            if ["enums", "flatten", "kitchen_sink"].contains(&described.case) =>
        {
            Some(IGNORED_MEMBER)
        }
        _ => None,
    }
}

/// Whether a value only lacks required members, and no request uses its type.
fn lacks_response_field(described: &Described, document: &Document, mutated: &Mutated) -> bool {
    let differences =
        document.differences(&described.pointer(), &mutated.value, Direction::Request);
    let paths = document.root["paths"].as_object().unwrap().values();
    let operations = paths.flat_map(|path| path.as_object().unwrap().values());
    let mut pending: Vec<&Value> = operations.map(|operation| &operation["requestBody"]).collect();
    let mut in_requests = std::collections::BTreeSet::new();
    while let Some(value) = pending.pop() {
        pending.extend(value.as_array().into_iter().flatten());
        pending.extend(value.as_object().into_iter().flat_map(|members| members.values()));
        if let Some(reference) = value["$ref"].as_str()
            && in_requests.insert(&reference[1..])
        {
            pending.extend(document.root.pointer(&reference[1..]));
        }
    }
    differences.iter().all(|difference| difference.ends_with("is a required property"))
        && !in_requests.contains(&*described.pointer())
}

/// Whether serde buffers the value at `pointer` or one of its ancestors.
fn is_buffered(described: &Described, document: &Document, pointer: &str) -> bool {
    let mut schema = &document.root["components"]["schemas"][described.schema];
    let mut name = described.schema;
    let mut keys = pointer.split('/').skip(1);
    loop {
        let inside = ["/$ref", "/allOf/0/$ref", "/anyOf/0/$ref"];
        // Follow a plain or nullable reference.
        let alone = |word: &str| schema[word].as_array().is_none_or(|parts| parts.len() == 1);
        let nullable = |parts: &Value| parts[1]["type"] == "null" || !parts[1]["enum"].is_null();
        if alone("allOf")
            && (alone("anyOf") || nullable(&schema["anyOf"]))
            && alone("oneOf")
            && let Some(reference) = inside.iter().find_map(|at| schema.pointer(at)?.as_str())
        {
            name = reference.rsplit('/').next().unwrap();
            schema = &document.root["components"]["schemas"][name];
            continue;
        }
        let is_tagged = schema["oneOf"].as_array().is_some_and(|all| !all[0]["$ref"].is_null());
        let is_among_others =
            !schema["properties"].is_null() && schema["additionalProperties"].is_object();
        if is_tagged
            || is_among_others
            || !schema["not"]["not"]["anyOf"].is_null()
            || !schema["anyOf"].is_null() && !nullable(&schema["anyOf"])
            || FLATTENED.contains(&(described.case, name))
        {
            return true;
        }
        let Some(key) = keys.next() else { return false };
        let variants = schema["oneOf"].as_array().into_iter().flatten();
        let variants = variants.chain([schema]);
        let parts = ["properties", "items", "additionalProperties"];
        let next = variants.flat_map(|variant| parts.map(|part| &variant[part])).find_map(|part| {
            match &part[key] {
                Value::Null => {
                    (part["type"].is_string() || !part["$ref"].is_null()).then_some(part)
                }
                property => Some(property),
            }
        });
        match next {
            Some(next) => schema = next,
            None => return false,
        }
    }
}
