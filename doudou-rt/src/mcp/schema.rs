//! Checks the arguments of a call against the tool's input schema, and normalises them.
//!
//! serde ignores an unknown key, so a misspelled filter would widen the call. This check refuses
//! such keys at every depth. Wrong types and broken rules only select among the variants of a
//! schema here: the method's own decoder reports them, as it does on the route.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use doudou_text::{closest, is_alike};
use serde_json::Value;
use serde_json::value::RawValue;

use super::arguments::{Arguments, visit_items};
use super::formats::has_format;
use crate::Problem;
use crate::codec::arguments::refuse;
use crate::codec::{Rejection, exact_integer};

/// Maximum number of names that an error lists.
const MAX_LISTED_NAMES: usize = 40;

/// Returns the arguments by their names in the method's request. Lists and objects that were sent as
/// JSON text are parsed, and integers such as `7.0` lose their fraction.
pub(super) fn check<'a>(
    schema: &Value,
    arguments: &Arguments<'a>,
) -> Result<BTreeMap<String, Cow<'a, RawValue>>, Rejection> {
    let mut checked = BTreeMap::new();
    for (name, &value) in arguments {
        let Some(property) = schema["properties"].get(name) else {
            return Err(Unknown::new(name, schema).refusal());
        };
        let Outcome { unknown, text, .. } = examine(property, value.get());
        if let Some(unknown) = unknown {
            return Err(unknown.within(name).refusal());
        }
        let value = match text {
            Some(text) => {
                Cow::Owned(RawValue::from_string(text).map_err(|error| Problem::internal(&error))?)
            }
            None => Cow::Borrowed(value),
        };
        // A query or a form would take a text such as `a,b` as a list of one item.
        if property["type"] == "array"
            && let Ok(text) = serde_json::from_str::<String>(value.get())
            && (text.trim_start().starts_with('[') || text.contains(','))
        {
            return Err(refuse(name, r#"is a text; send a JSON list, such as ["a", "b"]"#));
        }
        let name_in_request = property["x-name"].as_str().unwrap_or(name);
        if checked.insert(name_in_request.to_owned(), value).is_some() {
            return Err(refuse(name, "is also given under another name; send only one"));
        }
    }
    Ok(checked)
}

/// A key that its object's schema has no place for.
struct Unknown<'s> {
    key: String,
    /// The keys and indexes that lead to the object, innermost first.
    path: Vec<String>,
    schema: &'s Value,
}

impl<'s> Unknown<'s> {
    fn new(key: &str, schema: &'s Value) -> Self {
        Self { key: key.to_owned(), path: Vec::new(), schema }
    }

    fn within(mut self, step: &str) -> Self {
        self.path.push(format!("{step:.64}"));
        self
    }

    fn refusal(self) -> Rejection {
        let Self { key, path, schema } = self;
        let members = parts(schema).into_iter().filter_map(|part| part["properties"].as_object());
        let names: BTreeSet<_> = members.flatten().map(|(name, _)| &**name).collect();
        let alike = names.iter().copied().find(|name| is_alike(name, &key));
        let advice = match alike.or_else(|| closest(&key, names.iter().copied())) {
            Some(name) if name == key => "belongs to another variant, or to a group of keys of \
                                          which one is missing or invalid;"
                .to_owned(),
            Some(name) => format!("is unknown; did you mean `{name}`? Here"),
            None => "is unknown;".to_owned(),
        };
        let noun = if path.is_empty() { "arguments" } else { "keys" };
        let path: String = path.iter().rev().flat_map(|step| [step, "."]).collect();
        let more = if names.len() > MAX_LISTED_NAMES { ", …" } else { "" };
        let names = names.into_iter().take(MAX_LISTED_NAMES).collect::<Vec<_>>().join(", ");
        let detail =
            format!("the argument `{path}{key:.64}` {advice} the {noun} are [{names}{more}]");
        Problem::new(400).with_detail(detail).into()
    }
}

/// Returns the items under a keyword of a schema, or none if the keyword is absent.
fn list<'s>(schema: &'s Value, keyword: &str) -> &'s [Value] {
    schema[keyword].as_array().map_or(&[], Vec::as_slice)
}

/// Returns a schema and all those that it combines.
fn parts(schema: &Value) -> Vec<&Value> {
    let inner = ["allOf", "anyOf", "oneOf"].into_iter().flat_map(|word| list(schema, word));
    [schema].into_iter().chain(inner.flat_map(parts)).collect()
}

/// The distance of a value from a schema. If serde accepts no variant, the nearest one applies.
/// Distances are compared field by field, in this order.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Distance {
    /// Differences that rule a variant out: a wrong tag or enum value, or a wrong type of the value
    /// itself.
    tags: usize,
    /// Wrong types and formats, values out of range, and missing or denied keys.
    mismatches: usize,
    unknown_keys: usize,
    /// Values that need normalising, such as `7.0` for an integer, or JSON text for an object.
    conversions: usize,
}

impl Distance {
    /// Whether serde decodes the converted value. It ignores unknown keys.
    fn is_accepted(self) -> bool {
        self.tags == 0 && self.mismatches == 0
    }

    fn add(&mut self, other: Self) {
        self.tags += other.tags;
        self.mismatches += other.mismatches;
        self.unknown_keys += other.unknown_keys;
        self.conversions += other.conversions;
    }
}

/// The result of comparing a value with a schema.
#[derive(Default)]
struct Outcome<'s, 'j> {
    distance: Distance,
    /// The first unknown key.
    unknown: Option<Unknown<'s>>,
    /// The normalised value, if that differs.
    text: Option<String>,
    /// The children that differ, each with its normalised form.
    edits: Vec<(&'j str, String)>,
    /// The keys that the schema has a place for; `None` if it doesn't describe any members.
    known: Option<BTreeSet<&'j str>>,
}

impl<'s, 'j> Outcome<'s, 'j> {
    /// Adds the outcome of another schema for the same value.
    fn merge(&mut self, other: Self) {
        self.distance.add(other.distance);
        self.unknown = self.unknown.take().or(other.unknown);
        self.text = self.text.take().or(other.text);
        self.edits.extend(other.edits);
        if let Some(known) = other.known {
            self.known.get_or_insert_default().extend(known);
        }
    }

    /// Examines an item or a member.
    fn descend(&mut self, schema: &'s Value, step: &impl ToString, child: &'j RawValue) {
        let Outcome { mut distance, unknown, text, .. } = examine(schema, child.get());
        // Only an object's own tag rules its variant out.
        let is_tag = schema.get("const").is_some() || schema.get("not").is_some();
        if !is_tag {
            distance.mismatches += std::mem::take(&mut distance.tags);
        }
        self.distance.add(distance);
        if self.unknown.is_none()
            && let Some(unknown) = unknown
        {
            self.unknown = Some(unknown.within(&step.to_string()));
        }
        if let Some(text) = text {
            self.edits.push((child.get(), text));
        }
    }
}

/// A JSON value with its unparsed members. The items of a list aren't stored, because they would
/// take eight times its size.
struct Node<'j> {
    json: &'j str,
    /// The value, if it is a number.
    number: Option<f64>,
    members: Arguments<'j>,
}

impl<'j> Node<'j> {
    fn new(json: &'j str) -> Self {
        let members = if kind(json) == "object" {
            serde_json::from_str(json).unwrap_or_default()
        } else {
            Arguments::new()
        };
        Self { json, number: json.parse().ok(), members }
    }

    /// Compares the value with a string or a number of a schema.
    fn equals(&self, constant: &Value) -> bool {
        match constant.as_str() {
            Some(expected) => {
                serde_json::from_str::<String>(self.json).is_ok_and(|text| text == expected)
            }
            None => constant.as_f64() == self.number,
        }
    }

    /// Whether the schema's `const`, `enum` or `not` excludes the value.
    fn is_excluded_by(&self, schema: &Value) -> bool {
        if let Some(tag) = schema.get("const")
            && !self.equals(tag)
        {
            return true;
        }
        if let Some(allowed) = schema["enum"].as_array()
            && !allowed.iter().any(|constant| self.equals(constant))
        {
            return true;
        }
        let denied = list(&schema["not"], "enum");
        denied.iter().any(|constant| self.equals(constant))
    }

    /// Whether the value is a number outside the schema's `minimum` and `maximum`.
    fn is_out_of_range(&self, schema: &Value) -> bool {
        let Some(number) = self.number else { return false };
        schema["minimum"].as_f64().is_some_and(|minimum| number < minimum)
            || schema["maximum"].as_f64().is_some_and(|maximum| number > maximum)
    }

    /// Whether the value is an `i64`, or a `u64` if the schema allows no negative number.
    fn fits_64_bits(&self, schema: &Value) -> bool {
        let is_unsigned = schema["minimum"].as_f64().is_some_and(|minimum| minimum >= 0.0);
        self.json.parse::<i64>().is_ok() || (is_unsigned && self.json.parse::<u64>().is_ok())
    }

    /// Whether the value is a string that lacks the schema's format.
    fn is_malformed(&self, schema: &Value) -> bool {
        let format = match schema["format"].as_str() {
            Some(format) => format,
            None if schema["minLength"] == 1 && schema["maxLength"] == 1 => "char",
            None => return false,
        };
        serde_json::from_str::<String>(self.json).is_ok_and(|text| !has_format(&text, format))
    }
}

/// How much of a value a schema describes.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Extent {
    /// The whole value. If the schema has no members, it allows any key.
    Whole,
    /// One part of an object, under `allOf`. If the schema has no members, it has a place for no
    /// key, like an absent flattened `Option`.
    Part,
}

/// Compares a whole value with its schema.
fn examine<'s>(schema: &'s Value, json: &str) -> Outcome<'s, 'static> {
    let node = Node::new(json);
    let Outcome { mut distance, mut unknown, mut text, edits, known } =
        apply(schema, &node, Extent::Whole);
    if distance > Distance::default()
        && let Some(outcome) = examine_embedded_json(schema, json)
    {
        return outcome;
    }

    if let Some(known) = &known {
        let mut unknown_keys = node.members.keys().filter(|key| !known.contains(key.as_str()));
        // An unknown key of this object is reported before those of its children.
        if let Some(first) = unknown_keys.next() {
            unknown = Some(Unknown::new(first, schema));
            distance.unknown_keys += 1 + unknown_keys.count();
        }
    }
    if !edits.is_empty() {
        text = Some(splice(json, edits));
    }
    Outcome { distance, unknown, text, ..Outcome::default() }
}

/// Examines a list or an object that was sent as JSON text in a string. Returns `None` if `json` is
/// no such string, or if the schema doesn't allow the type of its content.
fn examine_embedded_json<'s>(schema: &'s Value, json: &str) -> Option<Outcome<'s, 'static>> {
    let content = serde_json::from_str::<String>(json).ok()?;
    let embedded = serde_json::from_str::<&RawValue>(&content).ok()?.get();
    let is_expected = embedded.starts_with(['[', '{'])
        && parts(schema).iter().any(|part| part["type"] == kind(embedded));
    if !is_expected {
        return None;
    }

    let mut outcome = examine(schema, embedded);
    outcome.distance.conversions += 1;
    outcome.text.get_or_insert_with(|| embedded.to_owned());
    Some(outcome)
}

/// Compares a value with one of the schemas that describe it together.
fn apply<'s, 'j>(schema: &'s Value, node: &'j Node<'j>, extent: Extent) -> Outcome<'s, 'j> {
    let known = match extent {
        Extent::Whole => None,
        // A flattened `Value` takes all keys.
        Extent::Part if schema.as_object().is_some_and(serde_json::Map::is_empty) => {
            Some(node.members.keys().map(String::as_str).collect())
        }
        Extent::Part => Some(BTreeSet::new()),
    };
    let mut outcome = Outcome { known, ..Outcome::default() };

    let expected_type = schema["type"].as_str();
    let actual_type = kind(node.json);
    if expected_type == Some("integer") && actual_type == "number" {
        if node.json.contains(['.', 'e', 'E']) || node.json == "-0" {
            outcome.distance.conversions = 1;
            match node.number.and_then(exact_integer) {
                Some(integer) => outcome.text = Some(integer.to_string()),
                None => outcome.distance.mismatches = 1,
            }
        }
    } else if expected_type.is_some_and(|expected| expected != actual_type) {
        outcome.distance = Distance { tags: 1, mismatches: 1, ..Distance::default() };
        return outcome;
    }

    if node.is_excluded_by(schema) {
        outcome.distance.tags += 1;
    }
    // The schema omits the bounds of 64-bit integers.
    let overflows = expected_type == Some("integer")
        && outcome.distance.conversions == 0
        && !node.fits_64_bits(schema);
    if overflows || node.is_out_of_range(schema) || node.is_malformed(schema) {
        outcome.distance.mismatches += 1;
    }

    if let Some(rest) = schema.get("items") {
        let mut index = 0;
        visit_items(node.json, |item| {
            let item_schema = list(schema, "prefixItems").get(index).unwrap_or(rest);
            outcome.descend(item_schema, &index, item);
            index += 1;
            true
        });
    }
    for part in list(schema, "allOf") {
        outcome.merge(apply(part, node, Extent::Part));
    }
    if let Some(variant) = apply_variant(schema, node, extent) {
        outcome.merge(variant);
    }
    if actual_type == "object" {
        apply_members(schema, node, &mut outcome);
        if extent == Extent::Whole
            && let Some(known) = &outcome.known
            && schema["additionalProperties"] == false
        {
            outcome.distance.mismatches += node.members.len() - known.len();
        }
    }
    outcome
}

/// Compares a value with the variant that serde will read it as: the first that it accepts.
fn apply_variant<'s, 'j>(
    schema: &'s Value,
    node: &'j Node<'j>,
    extent: Extent,
) -> Option<Outcome<'s, 'j>> {
    let mut nearest: Option<(Distance, Outcome<'s, 'j>)> = None;
    for variant in list(schema, "anyOf").iter().chain(list(schema, "oneOf")) {
        let outcome = apply(variant, node, extent);
        let mut distance = outcome.distance;
        if let Some(known) = &outcome.known {
            distance.unknown_keys += node.members.len() - known.len();
        }
        let is_nearer = match &nearest {
            None => true,
            // An earlier variant that only needs conversions stays, unless this one fits exactly.
            Some((least, _)) if least.is_accepted() => distance == Distance::default(),
            Some((least, _)) => distance < *least,
        };
        if is_nearer {
            nearest = Some((distance, outcome));
        }
        if distance.is_accepted() && distance.conversions == 0 {
            break;
        }
    }
    nearest.map(|(_, outcome)| outcome)
}

/// Compares the members of an object with the schema's properties, and records the known keys.
fn apply_members<'s, 'j>(schema: &'s Value, node: &'j Node<'j>, outcome: &mut Outcome<'s, 'j>) {
    let required = list(schema, "required").iter().filter_map(Value::as_str);
    outcome.distance.mismatches += required.filter(|key| !node.members.contains_key(*key)).count();
    let additional = schema.get("additionalProperties");
    if additional.is_none() && schema.get("properties").is_none() {
        return;
    }
    let mut known = outcome.known.take().unwrap_or_default();
    for (key, member) in &node.members {
        let member_schema = if let Some(property) = schema["properties"].get(key) {
            property
        } else if let Some(additional) = additional
            && *additional != false
            && !known.contains(key.as_str())
        {
            additional
        } else {
            continue;
        };
        outcome.descend(member_schema, key, member);
        known.insert(key);
    }
    outcome.known = Some(known);
}

/// Returns the type of a JSON value, as a schema names it.
fn kind(json: &str) -> &'static str {
    match json.as_bytes().first() {
        Some(b'{') => "object",
        Some(b'[') => "array",
        Some(b'"') => "string",
        Some(b't' | b'f') => "boolean",
        Some(b'n') => "null",
        _ => "number",
    }
}

/// Replaces slices of a text. All else stays as it was written, so numbers keep their digits.
fn splice(json: &str, mut edits: Vec<(&str, String)>) -> String {
    edits.sort_by_key(|(old, _)| old.as_ptr());
    edits.dedup_by_key(|(old, _)| old.as_ptr());
    let mut text = String::with_capacity(json.len());
    let mut copied = 0;
    for (old, new) in edits {
        // `old` is a slice of `json`, so its address gives its offset.
        let start = old.as_ptr().addr() - json.as_ptr().addr();
        text.extend([&json[copied..start], &new]);
        copied = start + old.len();
    }
    text + &json[copied..]
}
