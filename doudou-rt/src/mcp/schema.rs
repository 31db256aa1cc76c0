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

/// The most names that an error lists.
const LISTED: usize = 40;

/// Returns the arguments by their names in the method's request. Lists and objects that were sent as
/// JSON text are parsed, and integers such as `7.0` lose their fraction.
pub(super) fn check<'a>(
    schema: &Value,
    arguments: &Arguments<'a>,
) -> Result<BTreeMap<String, Cow<'a, RawValue>>, Rejection> {
    let mut checked = BTreeMap::new();
    for (name, &value) in arguments {
        let Some(own) = schema["properties"].get(name) else {
            return Err(Unknown::new(name, schema).refusal());
        };
        let Outcome { unknown, text, .. } = examine(own, value.get());
        if let Some(unknown) = unknown {
            return Err(unknown.within(name).refusal());
        }
        let value = match text {
            Some(text) => {
                Cow::Owned(RawValue::from_string(text).map_err(|error| Problem::internal(&error))?)
            }
            None => Cow::Borrowed(value),
        };
        // A query or a form takes a single value as a list of one.
        if own["type"] == "array"
            && let Ok(text) = serde_json::from_str::<String>(value.get())
            && (text.trim_start().starts_with('[') || text.contains(','))
        {
            return Err(refuse(name, r#"is a text; send a JSON list, such as ["a", "b"]"#));
        }
        if checked.insert(own["x-name"].as_str().unwrap_or(name).to_owned(), value).is_some() {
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
        let more = if names.len() > LISTED { ", …" } else { "" };
        let names = names.into_iter().take(LISTED).collect::<Vec<_>>().join(", ");
        let detail =
            format!("the argument `{path}{key:.64}` {advice} the {noun} are [{names}{more}]");
        Problem::new(400).with_detail(detail).into()
    }
}

fn list<'s>(schema: &'s Value, keyword: &str) -> &'s [Value] {
    schema[keyword].as_array().map_or(&[], Vec::as_slice)
}

/// Returns a schema and all those that it combines.
fn parts(schema: &Value) -> Vec<&Value> {
    let inner = ["allOf", "anyOf", "oneOf"].into_iter().flat_map(|word| list(schema, word));
    [schema].into_iter().chain(inner.flat_map(parts)).collect()
}

/// The distance of a value from a schema. If serde accepts no variant, the one with the least
/// applies, in this order.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Distance {
    tags: usize,
    /// Wrong types and formats, values out of range, and missing or denied keys.
    mismatches: usize,
    unknown_keys: usize,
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
        if schema.get("const").is_none() && schema.get("not").is_none() {
            distance.mismatches += std::mem::take(&mut distance.tags);
        }
        self.distance.add(distance);
        self.unknown = self.unknown.take().or_else(|| Some(unknown?.within(&step.to_string())));
        self.edits.extend(text.map(|text| (child.get(), text)));
    }
}

/// A JSON value with its unparsed members. The items of a list would take eight times its size.
struct Node<'j> {
    json: &'j str,
    members: Arguments<'j>,
}

/// Compares a whole value with its schema.
fn examine<'s>(schema: &'s Value, json: &str) -> Outcome<'s, 'static> {
    let mut node = Node { json, members: Arguments::new() };
    if kind(json) == "object" {
        node.members = serde_json::from_str(json).unwrap_or_default();
    }
    let Outcome { mut distance, mut unknown, mut text, edits, known } = apply(schema, &node, false);
    if distance > Distance::default()
        && let Ok(content) = serde_json::from_str::<String>(json)
        && let Ok(inner) = serde_json::from_str::<&RawValue>(&content).map(RawValue::get)
        && inner.starts_with(['[', '{'])
        && parts(schema).iter().any(|part| part["type"] == kind(inner))
    {
        let mut outcome = examine(schema, inner);
        outcome.distance.conversions += 1;
        outcome.text.get_or_insert_with(|| inner.to_owned());
        return outcome;
    }
    let is_unknown = |key: &&String| known.as_ref().is_some_and(|known| !known.contains(&***key));
    let mut keys = node.members.keys().filter(is_unknown).peekable();
    unknown = keys.peek().map(|key| Unknown::new(key, schema)).or(unknown);
    distance.unknown_keys += keys.count();
    if !edits.is_empty() {
        text = Some(splice(json, edits));
    }
    Outcome { distance, unknown, text, ..Outcome::default() }
}

/// Compares a value with one of the schemas that describe it together. A schema without members
/// allows any key, unless it `is_part` of an object, as an absent flattened `Option` is.
fn apply<'s, 'j>(schema: &'s Value, node: &'j Node<'j>, is_part: bool) -> Outcome<'s, 'j> {
    let mut outcome = Outcome { known: is_part.then(BTreeSet::new), ..Outcome::default() };
    if is_part && schema.as_object().is_some_and(serde_json::Map::is_empty) {
        // A flattened `Value` takes all keys.
        outcome.known = Some(node.members.keys().map(String::as_str).collect());
    }
    let wanted = schema["type"].as_str();
    let found = kind(node.json);
    let number = node.json.parse::<f64>().ok();
    if wanted == Some("integer") && found == "number" {
        if node.json.contains(['.', 'e', 'E']) || node.json == "-0" {
            outcome.text = number.and_then(exact_integer).map(|integer| integer.to_string());
            outcome.distance.conversions = 1;
            outcome.distance.mismatches = outcome.text.is_none().into();
        }
    } else if wanted.is_some_and(|wanted| wanted != found) {
        outcome.distance = Distance { tags: 1, mismatches: 1, ..Distance::default() };
        return outcome;
    }
    let is_value = |value: &Value| match value.as_str() {
        Some(text) => serde_json::from_str::<String>(node.json).is_ok_and(|own| own == text),
        None => value.as_f64() == number,
    };
    let is_listed = |schema: &Value| Some(schema["enum"].as_array()?.iter().any(is_value));
    let is_other = schema.get("const").is_some_and(|tag| !is_value(tag))
        || is_listed(schema) == Some(false)
        || is_listed(&schema["not"]) == Some(true);
    outcome.distance.tags += usize::from(is_other);
    let beyond = |bound: &str| Some(number? - schema[bound].as_f64()?);
    let is_outside = beyond("minimum").is_some_and(|excess| excess < 0.0)
        || beyond("maximum").is_some_and(|excess| excess > 0.0);
    // The schema omits the bounds of 64-bit integers.
    let is_unsigned = schema["minimum"].as_f64().is_some_and(|minimum| minimum >= 0.0);
    let overflows = wanted == Some("integer")
        && outcome.distance.conversions == 0
        && node.json.parse::<i64>().is_err()
        && !(is_unsigned && node.json.parse::<u64>().is_ok());
    let is_char = schema["minLength"] == 1 && schema["maxLength"] == 1;
    let format = schema["format"].as_str().or(is_char.then_some("char"));
    let is_malformed = format.is_some_and(|format| {
        serde_json::from_str::<String>(node.json).is_ok_and(|text| !has_format(&text, format))
    });
    outcome.distance.mismatches += usize::from(is_outside || overflows || is_malformed);

    if let Some(rest) = schema.get("items") {
        let mut index = 0;
        visit_items(node.json, |item| {
            outcome.descend(list(schema, "prefixItems").get(index).unwrap_or(rest), &index, item);
            index += 1;
            true
        });
    }
    for part in list(schema, "allOf") {
        outcome.merge(apply(part, node, true));
    }
    outcome.merge(apply_variant(schema, node, is_part).unwrap_or_default());
    if found == "object" {
        apply_members(schema, node, &mut outcome);
        if !is_part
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
    is_part: bool,
) -> Option<Outcome<'s, 'j>> {
    let mut nearest: Option<(Distance, Outcome<'s, 'j>)> = None;
    for variant in list(schema, "anyOf").iter().chain(list(schema, "oneOf")) {
        let outcome = apply(variant, node, is_part);
        let mut distance = outcome.distance;
        let known = outcome.known.as_ref();
        distance.unknown_keys += known.map_or(0, |known| node.members.len() - known.len());
        // An earlier variant that only needs conversions stays, unless this one fits exactly.
        let is_nearer = nearest.as_ref().is_none_or(|(least, _)| {
            if least.is_accepted() { distance == Distance::default() } else { distance < *least }
        });
        if is_nearer {
            nearest = Some((distance, outcome));
        }
        if distance.is_accepted() && distance.conversions == 0 {
            break;
        }
    }
    nearest.map(|(_, outcome)| outcome)
}

fn apply_members<'s, 'j>(schema: &'s Value, node: &'j Node<'j>, outcome: &mut Outcome<'s, 'j>) {
    let required = list(schema, "required").iter().filter_map(Value::as_str);
    outcome.distance.mismatches += required.filter(|key| !node.members.contains_key(*key)).count();
    let rest = schema.get("additionalProperties");
    if rest.is_none() && schema.get("properties").is_none() {
        return;
    }
    let mut known = outcome.known.take().unwrap_or_default();
    for (key, member) in &node.members {
        let rest = || rest.filter(|rest| **rest != false && !known.contains(&**key));
        if let Some(own) = schema["properties"].get(key).or_else(rest) {
            outcome.descend(own, key, member);
            known.insert(key);
        }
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
        let start = old.as_ptr().addr() - json.as_ptr().addr();
        text.extend([&json[copied..start], &new]);
        copied = start + old.len();
    }
    text + &json[copied..]
}
