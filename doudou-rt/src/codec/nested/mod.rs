//! Converts the fields of a form to JSON, so that one type is read from either with the same checks.
//!
//! A form has only text. The type's [`Shape`] says which text is a number, a list or an object. A
//! nested value is either JSON text, or fields with a path: `owner[name]`, `owner.name`, `tags[0]`.
//! The JSON is built as text, because a `Value` would round its numbers.

mod choices;

use std::collections::BTreeMap;

use bytes::Bytes;
use doudou_text::is_alike;
use serde_json::value::RawValue;

use super::conform::is_number;
use super::fields::MOST_FIELDS;
use super::fields::names::refuse_json;
use super::fields::slots::{GAP, NOT_A_LIST, conflict};
use super::fields::values::{boolean, is_list};
use super::parameter::invalid;
use super::{Decoder, Place, Rejection, Shape, form_fields, warnings};
use crate::Problem;
use crate::context::input::{self, Fields};
use choices::{Choices, Members, is_container, is_text};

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
    fields.first().map_or(Ok(()), |field| refuse_json(Place::Form, &field.name))?;
    let entries: Vec<_> = fields.iter().map(|field| (&*field.name, field)).collect();
    let json = object(&entries, &Choices::of([shape]), 0)?.into();
    input::keep_fields(Fields::Json, &json);
    Ok(json)
}

/// Whether a type has a place for the field `name`.
pub(super) fn takes(shape: &'static Shape, name: &str) -> bool {
    let members = Choices::of([shape]).members(|_| None);
    members.is_open() || member(name, &members, 0).map_or(true, |(name, ..)| members.declares(name))
}

/// Whether a type has a field with exactly this name.
pub(super) fn declares(shape: &'static Shape, name: &str) -> bool {
    let members = Choices::of([shape]).members(|_| None);
    members.declares(step(name, Some(&members), 0).0)
}

/// Returns the member that a path starts with, its spelling there, and the rest of the path.
fn member<'a>(
    path: &'a str,
    members: &Members,
    depth: usize,
) -> Result<(&'a str, &'a str, &'a str), String> {
    let (name, rest) = step(path, Some(members), depth);
    if !members.declares(name) {
        let whole =
            path.strip_suffix("[]").map_or((path.trim_end_matches("{}"), ""), |stem| (stem, "[]"));
        for (sent, rest) in [step(path, None, depth), whole] {
            if let Some(name) = members.alike(sent)? {
                return Ok((name, sent, rest));
            }
        }
    }
    Ok((name, name, rest))
}

/// Splits the first step off a path. A name that `members` declares may contain dots and brackets.
fn step<'a>(path: &'a str, members: Option<&Members>, depth: usize) -> (&'a str, &'a str) {
    if depth > 0
        && let Some(split) = path.strip_prefix('[').and_then(|rest| rest.split_once(']'))
    {
        return split;
    }
    let path = path.strip_prefix('.').filter(|_| depth > 0).unwrap_or(path);
    let (first, rest) = path.split_at(path.find(['[', '.']).unwrap_or(path.len()));
    let nests = |members: &Members| {
        !members.declares(path) && (members.declares(first) || members.others_nest())
    };
    if rest.is_empty() || members.is_none_or(nests) { (first, rest) } else { (path, "") }
}

fn object(entries: &[Entry<'_>], choices: &Choices, depth: usize) -> Result<String, Rejection> {
    let members = choices.members(|tag| {
        let exact = entries.iter().rfind(|(path, _)| step(path, None, depth) == (tag, ""));
        let alike =
            || entries.iter().rfind(|(path, _)| is_alike(path.trim_start_matches('.'), tag));
        exact.or_else(alike).map(|(_, field)| &*field.text)
    });
    let mut groups: BTreeMap<_, Vec<Entry<'_>>> = BTreeMap::new();
    for (path, field) in entries {
        let (name, sent, rest) = member(path, &members, depth)
            .map_err(|detail| invalid(Place::Form, &field.name, &detail))?;
        // The nested fields of all spellings form one value.
        let is_own =
            rest == "[]" && members.declares(name) || rest.is_empty() && !std::ptr::eq(sent, name);
        groups.entry((name, is_own.then_some((sent, rest)))).or_default().push((rest, field));
    }
    if depth == 0 && !members.is_open() && !groups.keys().any(|(name, _)| members.declares(name)) {
        let wraps = |(path, field): &&Entry<'_>| {
            field.text.starts_with("{\"")
                || matches!(members.alike(step(step(path, None, 0).1, None, 1).0), Ok(Some(_)))
        };
        if let Some((name, _)) = entries.iter().find(wraps) {
            return Err(invalid(
                Place::Form,
                name,
                "send each field of the body under its own name",
            ));
        }
    }
    let mut json = Vec::with_capacity(128);
    let mut push = |name: &str, value: &str| {
        json.push(if json.is_empty() { b'{' } else { b',' });
        // Writing a string to memory can't fail.
        let _ = serde_json::to_writer(&mut json, name);
        json.push(b':');
        json.extend_from_slice(value.as_bytes());
    };
    for name in choices.required_lists().filter(|name| groups.keys().all(|(sent, _)| sent != name))
    {
        push(name, "[]");
    }
    let mut previous: Option<(&str, &str, Option<String>)> = None;
    for ((name, _), group) in &groups {
        let sent = &*group[0].1.name;
        let member = value(group, &members.choices(name), depth + 1)?;
        match previous.take().filter(|(earlier, ..)| earlier == name) {
            Some((_, other, value)) if value != member => {
                return Err(conflict(Place::Form, sent, other));
            }
            None if let Some(member) = &member => push(name, member),
            _ => {}
        }
        previous = Some((name, sent, member));
    }
    json.extend_from_slice(if json.is_empty() { b"{}" } else { b"}" });
    Ok(String::from_utf8(json).unwrap_or_default())
}

/// Returns the value of the fields whose paths have the same start, or `None` for an empty input.
fn value(
    entries: &[Entry<'_>],
    choices: &Choices,
    depth: usize,
) -> Result<Option<String>, Rejection> {
    let Some((_, last)) = entries.last() else { return Ok(None) };
    let ends = entries.iter().filter(|(rest, _)| ["", "[]"].contains(rest)).count();
    let refuse = |detail| Err(invalid(Place::Form, &last.name, detail));
    let takes_list = choices.has(|shape| is_list(shape) || matches!(shape, Shape::Any));
    match ends {
        2.. if !takes_list && entries[0].0 == "[]" => return refuse(NOT_A_LIST),
        2.. if !takes_list
            && let Some((_, other)) = entries
                .iter()
                .find(|(_, field)| field.name != last.name && field.text != last.text) =>
        {
            return Err(conflict(Place::Form, &last.name, &other.name));
        }
        _ if ends == entries.len() => return texts(entries, last, choices),
        0 if depth < MAX_DEPTH => {}
        0 => return refuse("it is nested too deeply; send JSON"),
        _ => return refuse("its value is sent both as a whole and in parts"),
    }
    let mut items: BTreeMap<u32, Vec<Entry<'_>>> = BTreeMap::new();
    for (path, field) in entries {
        let (index, rest) = step(path, None, depth);
        if index.is_empty() && !choices.has(|shape| !is_list(shape)) {
            return refuse("number the items, as in `items[0][name]`");
        }
        let Some(index) = index.parse().ok().filter(|_| takes_list) else {
            return object(entries, choices, depth).map(Some);
        };
        items.entry(index).or_default().push((rest, field));
    }
    let items = items
        .values()
        .enumerate()
        .map(|(index, entries)| value(entries, &choices.item(index), depth + 1));
    array(items.collect::<Result<_, _>>()?, last).map(Some)
}

/// Joins the items of a list, without the blank ones at its end.
fn array(mut items: Vec<Option<String>>, last: &Field) -> Result<String, Rejection> {
    while items.pop_if(|item| item.is_none()).is_some() {}
    let items: Option<Vec<_>> = items.into_iter().collect();
    Ok(["[", &items.ok_or_else(|| invalid(Place::Form, &last.name, GAP))?.join(","), "]"].concat())
}

/// Returns a text without its outer spaces if it is JSON.
fn as_json(text: &str) -> Option<&str> {
    serde_json::from_str(text).ok().map(RawValue::get)
}

/// Returns the value of the fields with one name: a list of all, or the last one.
fn texts(
    entries: &[Entry<'_>],
    last: &Field,
    choices: &Choices,
) -> Result<Option<String>, Rejection> {
    let is_repeated = entries.len() > 1 || entries[0].0 == "[]";
    let takes_list = choices.has(|shape| is_list(shape) || matches!(shape, Shape::Any));
    if entries.len() > 1 && !takes_list && !choices.has(|shape| matches!(shape, Shape::Bool)) {
        // A blank input has no value to lose.
        let mut sent = entries.iter().filter(|(_, field)| choices.adapt(&field.text).is_some());
        if sent.any(|(_, field)| field.text != last.text) {
            warnings::repeated(Place::Form, &last.name)?;
        }
    }
    if !takes_list || !is_repeated && choices.has(|shape| !is_list(shape)) {
        return Ok(scalar(last, choices));
    }
    let has_strings = choices.has(|shape| matches!(shape, Shape::List(_)))
        && choices.item(0).has(|shape| is_text(shape) && !matches!(shape, Shape::Any));
    // In a list of strings, text that looks like a list is an item.
    if !is_repeated
        && (last.is_json || !has_strings)
        && let Some(whole) = as_json(&last.text).filter(|json| json.starts_with(['[', 'n']))
    {
        return Ok(Some(whole.to_owned()));
    }
    if takes_separated_numbers(choices) {
        let number = choices.item(0);
        let item =
            |text: &str| Field { name: String::new(), text: text.to_owned(), is_json: false };
        let texts = entries.iter().flat_map(|(_, field)| field.text.split(','));
        return array(texts.map(|text| scalar(&item(text), &number)).collect(), last).map(Some);
    }
    let items = entries.iter().enumerate();
    let items = items.map(|(index, (_, field))| scalar(field, &choices.item(index)));
    array(items.collect(), last).map(Some)
}

/// Whether the value is a list of numbers in a `#[lenient]` service.
fn takes_separated_numbers(choices: &Choices) -> bool {
    Decoder::current().is_some_and(|decoder| decoder.is_lenient)
        && !choices.has(|shape| !matches!(shape, Shape::List(_)))
        && !choices.item(0).has(|item| !is_number(item))
}

/// Returns the value of one field. Text that fits no choice stays text, for the decoder to report.
fn scalar(field: &Field, choices: &Choices) -> Option<String> {
    let text = choices.adapt(&field.text)?;
    if !choices.has(is_text) {
        // A number input may send `007` or `.5`, which JSON forbids.
        let json = as_json(&text)
            .map(str::to_owned)
            .or_else(|| {
                Some(
                    boolean(&text)
                        .filter(|_| choices.has(|shape| matches!(shape, Shape::Bool)))?
                        .to_string(),
                )
            })
            .or_else(|| Some(text.parse::<i128>().ok()?.to_string()))
            .or_else(|| Some(serde_json::Number::from_f64(text.parse().ok()?)?.to_string()));
        return json.or_else(|| serde_json::to_string(&text).ok());
    }
    let fits =
        |shape: &Shape| match (text.trim_ascii_start().bytes().next().unwrap_or_default(), shape) {
            (b'[' | b'{', _) => is_container(shape),
            (b'n' | b'"', _) | (_, Shape::Any | Shape::Scalar | Shape::Decimal(_))
                if field.is_json =>
            {
                true
            }
            (b't' | b'f', Shape::Bool | Shape::Scalar)
            | (b'-' | b'0'..=b'9', Shape::Float | Shape::Double) => true,
            (_, Shape::Integer(..) | Shape::Numbers(_)) => {
                text.parse().is_ok_and(|number: serde_json::Number| !number.is_f64())
            }
            _ => false,
        };
    let json = choices.has(fits).then(|| as_json(&text)).flatten();
    json.map(str::to_owned).or_else(|| serde_json::to_string(&text).ok())
}

#[cfg(test)]
mod tests;
