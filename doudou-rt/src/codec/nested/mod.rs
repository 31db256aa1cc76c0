//! Converts the fields of a form to JSON, so that one type is read from either with the same checks.
//!
//! A form has only text. The type's [`Shape`] says which text is a number, a list or an object. A
//! nested value is either JSON text, or fields with a path: `owner[name]`, `owner.name`, `tags[0]`.

mod choices;

use std::collections::BTreeMap;

use bytes::Bytes;
use serde_json::{Map, Value};

use super::parameter::invalid;
use super::{Place, Rejection, Shape, form_fields};
use crate::Problem;
use crate::context::input::{self, Fields};
use choices::{Choices, Members, is_container, is_list, is_text};

/// Maximum number of fields in a urlencoded form.
const MOST_FIELDS: usize = 10_000;

/// Maximum number of steps in the path of a field.
const MAX_DEPTH: usize = 32;

/// A field of a urlencoded form, or a part that isn't a file.
pub(super) struct Field {
    pub(super) name: String,
    pub(super) text: String,
    /// Whether it is a part with the media type of JSON.
    pub(super) is_json: bool,
}

/// A field, after the rest of its path.
type Entry<'a> = (&'a str, &'a Field);

/// Converts a urlencoded form to the JSON of a type with this shape.
///
/// # Errors
///
/// 400 for a value that isn't UTF-8, more than 10,000 fields, or paths that contradict each other.
pub fn form_as_json(form: &[u8], shape: &'static Shape) -> Result<Bytes, Rejection> {
    let mut fields = Vec::new();
    for (name, value) in form_fields(form) {
        if fields.len() == MOST_FIELDS {
            let detail = format_args!("the form has more than {MOST_FIELDS} fields; send JSON");
            return Err(Problem::new(400).with_detail(detail).into());
        }
        let text = value.decode(&name)?.into_owned();
        fields.push(Field { name: name.into_owned(), text, is_json: false });
    }
    to_json(&fields, shape)
}

pub(super) fn to_json(fields: &[Field], shape: &'static Shape) -> Result<Bytes, Rejection> {
    let entries = Vec::from_iter(fields.iter().map(|field| (&*field.name, field)));
    let json = object(&entries, &Choices::of([shape]), 0)?.to_string().into();
    input::keep_fields(Fields::Json, &json);
    Ok(json)
}

/// Whether a type has a place for the field `name`.
pub(super) fn takes(shape: &'static Shape, name: &str) -> bool {
    let members = Choices::of([shape]).members(|_| None);
    members.is_open() || members.declares(step(name, Some(&members), 0).0)
}

/// Splits the first step off a path. A name that `members` declares may contain dots and brackets.
fn step<'a>(path: &'a str, members: Option<&Members>, depth: usize) -> (&'a str, &'a str) {
    if depth > 0
        && let Some(split) = path.strip_prefix('[').and_then(|it| it.split_once(']'))
    {
        return split;
    }
    let path = path.strip_prefix('.').filter(|_| depth > 0).unwrap_or(path);
    let (first, rest) = path.split_at(path.find(['[', '.']).unwrap_or(path.len()));
    let nests = |it: &Members| !it.declares(path) && (it.declares(first) || it.others_nest());
    if rest.is_empty() || members.is_none_or(nests) { (first, rest) } else { (path, "") }
}

fn object(entries: &[Entry<'_>], choices: &Choices, depth: usize) -> Result<Value, Rejection> {
    let members = choices.members(|tag| {
        entries.iter().rfind(|it| step(it.0, None, depth) == (tag, "")).map(|it| &*it.1.text)
    });
    let mut groups: BTreeMap<&str, Vec<Entry<'_>>> = BTreeMap::new();
    for (path, field) in entries {
        let (name, rest) = step(path, Some(&members), depth);
        groups.entry(name).or_default().push((rest, field));
    }
    let mut object = Map::new();
    for name in choices.required_lists() {
        object.insert(name.to_owned(), Value::Array(Vec::new()));
    }
    for (name, group) in groups {
        let member = value(&group, &members.choices(name), depth + 1)?;
        object.extend(member.map(|member| (name.to_owned(), member)));
    }
    Ok(object.into())
}

/// Returns the value of the fields whose paths have the same start, or `None` for an empty input.
fn value(
    entries: &[Entry<'_>],
    choices: &Choices,
    depth: usize,
) -> Result<Option<Value>, Rejection> {
    let Some((_, last)) = entries.last() else { return Ok(None) };
    let ends = entries.iter().filter(|(rest, _)| ["", "[]"].contains(rest)).count();
    let refuse = |detail| Err(invalid(Place::Form, &last.name, detail));
    match ends {
        _ if ends == entries.len() => return Ok(texts(entries, last, choices)),
        0 if depth < MAX_DEPTH => {}
        0 => return refuse("it is nested too deeply; send JSON"),
        _ => return refuse("its value is sent both as a whole and in parts"),
    }
    let takes_list = choices.has(|it| is_list(it) || matches!(it, Shape::Any));
    let mut items: BTreeMap<u32, Vec<Entry<'_>>> = BTreeMap::new();
    for (path, field) in entries {
        let (index, rest) = step(path, None, depth);
        let Some(index) = index.parse().ok().filter(|_| takes_list) else {
            return object(entries, choices, depth).map(Some);
        };
        items.entry(index).or_default().push((rest, field));
    }
    let items = items
        .values()
        .enumerate()
        .filter_map(|(index, entries)| value(entries, &choices.item(index), depth + 1).transpose());
    items.collect::<Result<_, _>>().map(Some)
}

/// Returns the value of the fields with one name: a list of all, or the last one.
fn texts(entries: &[Entry<'_>], last: &Field, choices: &Choices) -> Option<Value> {
    let is_repeated = entries.len() > 1 || entries[0].0 == "[]";
    let takes_list = choices.has(|it| is_list(it) || matches!(it, Shape::Any));
    if !takes_list || !is_repeated && choices.has(|it| !is_list(it)) {
        return scalar(last, choices);
    }
    let has_strings = choices.has(|it| matches!(it, Shape::List(_)))
        && choices.item(0).has(|it| is_text(it) && !matches!(it, Shape::Any));
    // In a list of strings, text that looks like a list is an item.
    if !is_repeated
        && (last.is_json || !has_strings)
        && let Ok(whole @ (Value::Array(_) | Value::Null)) = serde_json::from_str(&last.text)
    {
        return Some(whole);
    }
    let items = entries.iter().enumerate();
    Some(items.filter_map(|(index, (_, field))| scalar(field, &choices.item(index))).collect())
}

/// Returns the value of one field. Text that fits no choice stays text, for the decoder to report.
fn scalar(field: &Field, choices: &Choices) -> Option<Value> {
    if !choices.has(is_text) && field.text.is_empty() {
        return None;
    }
    let fits = |json: &Value| {
        choices.has(|shape| match (json, shape) {
            (Value::Array(_) | Value::Object(_), _) => is_container(shape),
            (Value::Null | Value::String(_), _) | (_, Shape::Any | Shape::Scalar)
                if field.is_json =>
            {
                true
            }
            (Value::Bool(_), Shape::Bool | Shape::Scalar)
            | (Value::Number(_), Shape::Float | Shape::Double) => true,
            (Value::Number(number), Shape::Integer(..) | Shape::Numbers(_)) => !number.is_f64(),
            _ => false,
        })
    };
    let json =
        serde_json::from_str(&field.text).ok().filter(|it| !choices.has(is_text) || fits(it));
    Some(json.unwrap_or_else(|| field.text.clone().into()))
}

#[cfg(test)]
mod tests;
