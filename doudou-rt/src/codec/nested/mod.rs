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
use super::fields::slots::{GAP, NOT_A_LIST};
use super::fields::values::{boolean, is_list};
use super::place::{conflict, invalid};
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

/// A field on its way down into the nested value.
struct Entry<'a> {
    /// The part of its name that is still unread: `[age]` of `owner[age]`, within `owner`.
    path: &'a str,
    field: &'a Field,
}

/// The first step of a path, such as `owner` of `owner[pets][0]`.
struct Step<'a> {
    name: &'a str,
    /// The path after it, here `[pets][0]`.
    rest: &'a str,
}

/// The member of an object that a path starts with.
struct MemberPath<'a> {
    /// The declared name, or the sent one if the object declares none like it.
    name: &'a str,
    /// The sent name, if the member was found only by trying other spellings.
    alike: Option<&'a str>,
    /// The path within the member.
    rest: &'a str,
}

/// The key of the fields that together form one value of a member.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct GroupKey<'a> {
    member: &'a str,
    /// Set if the fields send the whole value under another name than the member's.
    spelling: Option<Spelling<'a>>,
}

/// Another name for a whole member, such as `Tags` or `tags[]` for `tags`.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Spelling<'a> {
    stem: &'a str,
    /// `[]`, or empty.
    suffix: &'a str,
}

/// The fields of an object. The groups of one member are adjacent.
type Groups<'a> = BTreeMap<GroupKey<'a>, Vec<Entry<'a>>>;

/// The value of one group.
struct GroupValue<'a> {
    member: &'a str,
    /// The name of the group's first field, for the error.
    sent: &'a str,
    /// `None` for a blank input.
    json: Option<String>,
}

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

/// Converts fields to the JSON of a type with this shape. The JSON is kept with the request, so
/// that its secrets can be removed from logged errors.
pub(super) fn to_json(fields: &[Field], shape: &'static Shape) -> Result<Bytes, Rejection> {
    // JSON that is labelled as a form arrives as the name of the first field.
    if let Some(first) = fields.first() {
        refuse_json(Place::Form, &first.name)?;
    }

    let entries: Vec<_> = fields.iter().map(|field| Entry { path: &field.name, field }).collect();
    let json = Bytes::from(object(&entries, &Choices::of([shape]), 0)?);
    input::keep_fields(Fields::Json, &json);
    Ok(json)
}

/// Whether a type has a place for the field `name`.
pub(super) fn takes(shape: &'static Shape, name: &str) -> bool {
    let members = Choices::of([shape]).members(|_| None);
    if members.is_open() {
        return true;
    }
    match resolve_member(name, &members, 0) {
        Ok(member) => members.declares(member.name),
        // The name is like several members, which the conversion reports.
        Err(_) => true,
    }
}

/// Whether a type has a field with exactly this name.
pub(super) fn declares(shape: &'static Shape, name: &str) -> bool {
    let members = Choices::of([shape]).members(|_| None);
    members.declares(first_step(name, Some(&members), 0).name)
}

/// Returns the member that a path starts with. Fails if its name is like those of several members.
fn resolve_member<'a>(
    path: &'a str,
    members: &Members,
    depth: usize,
) -> Result<MemberPath<'a>, String> {
    let exact = first_step(path, Some(members), depth);
    if !members.declares(exact.name) {
        // Either the first step is another spelling of a member, or the whole path is, because a
        // name may contain dots. axios marks a JSON part with `{}`.
        let first = first_step(path, None, depth);
        let whole = match path.strip_suffix("[]") {
            Some(stem) => Step { name: stem, rest: "[]" },
            None => Step { name: path.trim_end_matches("{}"), rest: "" },
        };
        for sent in [first, whole] {
            if let Some(name) = members.alike(sent.name)? {
                return Ok(MemberPath { name, alike: Some(sent.name), rest: sent.rest });
            }
        }
    }
    Ok(MemberPath { name: exact.name, alike: None, rest: exact.rest })
}

/// Splits the first step off a path. A name that `members` declares may contain dots and brackets.
///
/// `depth` is the number of steps before it. A later step is written `[name]` or `.name`.
fn first_step<'a>(mut path: &'a str, members: Option<&Members>, depth: usize) -> Step<'a> {
    if depth > 0 {
        if let Some(bracketed) = path.strip_prefix('[')
            && let Some((name, rest)) = bracketed.split_once(']')
        {
            return Step { name, rest };
        }
        path = path.strip_prefix('.').unwrap_or(path);
    }

    let end = path.find(['[', '.']).unwrap_or(path.len());
    let (name, rest) = path.split_at(end);
    if !rest.is_empty()
        && let Some(members) = members
    {
        // The whole path is one name if it is declared, as `v1.2` may be, or if nothing can be
        // nested under its start, as in a map of strings.
        let is_nested =
            !members.declares(path) && (members.declares(name) || members.others_nest());
        if !is_nested {
            return Step { name: path, rest: "" };
        }
    }
    Step { name, rest }
}

/// Returns the JSON object of the fields whose paths start with its members.
fn object(entries: &[Entry<'_>], choices: &Choices, depth: usize) -> Result<String, Rejection> {
    let members = choices.members(|tag| tag_text(entries, tag, depth));
    let groups = group_by_member(entries, &members, depth)?;
    if depth == 0 && !members.is_open() && !groups.keys().any(|key| members.declares(key.member)) {
        refuse_wrapped_body(entries, &members)?;
    }

    // A form can't send an empty list, so a required list that is absent is empty.
    let mut json = Vec::with_capacity(128);
    for name in choices.required_lists() {
        if groups.keys().all(|key| key.member != name) {
            push_member(&mut json, name, "[]");
        }
    }

    // The first group of a member is written. Its other spellings must have the same value.
    let mut previous: Option<GroupValue<'_>> = None;
    for (key, group) in &groups {
        let current = GroupValue {
            member: key.member,
            sent: &group[0].field.name,
            json: value(group, &members.choices(key.member), depth + 1)?,
        };
        if let Some(earlier) = &previous
            && earlier.member == current.member
        {
            if earlier.json != current.json {
                return Err(conflict(Place::Form, current.sent, earlier.sent));
            }
        } else if let Some(text) = &current.json {
            push_member(&mut json, current.member, text);
        }
        previous = Some(current);
    }

    json.extend_from_slice(if json.is_empty() { b"{}" } else { b"}" });
    Ok(String::from_utf8(json).unwrap_or_default())
}

/// Returns the text of the field `tag`, which selects the variant of an enum. The exact name beats
/// another spelling, and a later field beats an earlier one.
fn tag_text<'a>(entries: &[Entry<'a>], tag: &str, depth: usize) -> Option<&'a str> {
    let exact = entries.iter().rfind(|entry| {
        let step = first_step(entry.path, None, depth);
        step.name == tag && step.rest.is_empty()
    });
    let alike = || entries.iter().rfind(|entry| is_alike(entry.path.trim_start_matches('.'), tag));
    let field = exact.or_else(alike)?.field;
    Some(&field.text)
}

/// Groups the fields of an object by their members, and removes the member from each path.
fn group_by_member<'a>(
    entries: &[Entry<'a>],
    members: &Members,
    depth: usize,
) -> Result<Groups<'a>, Rejection> {
    let mut groups = Groups::new();
    for &Entry { path, field } in entries {
        let MemberPath { name, alike, rest } = resolve_member(path, members, depth)
            .map_err(|detail| invalid(Place::Form, &field.name, &detail))?;

        // Each spelling of a whole value gets its own group, so that their values can be compared.
        // The nested fields of all spellings form one value.
        let has_list_suffix = rest == "[]" && members.declares(name);
        let is_respelled = rest.is_empty() && alike.is_some();
        let spelling = if has_list_suffix || is_respelled {
            Some(Spelling { stem: alike.unwrap_or(name), suffix: rest })
        } else {
            None
        };
        let key = GroupKey { member: name, spelling };
        groups.entry(key).or_default().push(Entry { path: rest, field });
    }
    Ok(groups)
}

/// Refuses a form that has the whole body under one more name, as `pet={"age":2}` or `pet[age]=2`
/// for `age=2`. Call it only if no field is declared; they would all be ignored.
fn refuse_wrapped_body(entries: &[Entry<'_>], members: &Members) -> Result<(), Rejection> {
    let starts_with_wrapper = |path: &str| {
        let outer = first_step(path, None, 0);
        let inner = first_step(outer.rest, None, 1);
        matches!(members.alike(inner.name), Ok(Some(_)))
    };
    for entry in entries {
        if entry.field.text.starts_with("{\"") || starts_with_wrapper(entry.path) {
            let detail = "send each field of the body under its own name";
            return Err(invalid(Place::Form, entry.path, detail));
        }
    }
    Ok(())
}

/// Appends a member to the text of an unfinished object. The first one also opens the object.
fn push_member(json: &mut Vec<u8>, name: &str, value: &str) {
    let separator = if json.is_empty() { b'{' } else { b',' };
    json.push(separator);
    // Writing a string to memory can't fail.
    let _ = serde_json::to_writer(&mut *json, name);
    json.push(b':');
    json.extend_from_slice(value.as_bytes());
}

/// Returns the JSON of the fields whose paths have the same start, or `None` for a blank input.
///
/// Either all paths end here, and the fields hold the whole value, or all go on to its parts.
fn value(
    entries: &[Entry<'_>],
    choices: &Choices,
    depth: usize,
) -> Result<Option<String>, Rejection> {
    let Some(&Entry { field: last, .. }) = entries.last() else { return Ok(None) };
    let refuse = |detail: &str| invalid(Place::Form, &last.name, detail);
    let ending_here = entries.iter().filter(|entry| matches!(entry.path, "" | "[]")).count();

    if ending_here > 1 && !may_be_list(choices) {
        if entries[0].path == "[]" {
            return Err(refuse(NOT_A_LIST));
        }
        // Differently written paths, such as `owner[age]` and `owner.age`, must agree.
        for Entry { field, .. } in entries {
            if field.name != last.name && field.text != last.text {
                return Err(conflict(Place::Form, &last.name, &field.name));
            }
        }
    }

    if ending_here == entries.len() {
        return whole_value(entries, last, choices);
    }
    if ending_here > 0 {
        return Err(refuse("its value is sent both as a whole and in parts"));
    }
    if depth >= MAX_DEPTH {
        return Err(refuse("it is nested too deeply; send JSON"));
    }
    nested_value(entries, last, choices, depth).map(Some)
}

/// Returns the JSON of a value that is sent in parts: a list if the shape allows one and all next
/// steps are numbers, and otherwise an object. Errors name the field `last`.
fn nested_value(
    entries: &[Entry<'_>],
    last: &Field,
    choices: &Choices,
    depth: usize,
) -> Result<String, Rejection> {
    let takes_list = may_be_list(choices);
    let mut numbered: BTreeMap<u32, Vec<Entry<'_>>> = BTreeMap::new();
    for &Entry { path, field } in entries {
        let step = first_step(path, None, depth);
        // `items[][name]` doesn't say which fields belong to one item.
        if step.name.is_empty() && must_be_list(choices) {
            let detail = "number the items, as in `items[0][name]`";
            return Err(invalid(Place::Form, &last.name, detail));
        }
        match step.name.parse::<u32>() {
            Ok(number) if takes_list => {
                numbered.entry(number).or_default().push(Entry { path: step.rest, field });
            }
            _ => return object(entries, choices, depth),
        }
    }

    // The numbers only order the items, so they may have gaps.
    let mut items = Vec::with_capacity(numbered.len());
    for (index, item_entries) in numbered.values().enumerate() {
        items.push(value(item_entries, &choices.item(index), depth + 1)?);
    }
    array(items, last)
}

/// Whether one of the choices takes a list.
fn may_be_list(choices: &Choices) -> bool {
    choices.has(|shape| is_list(shape) || matches!(shape, Shape::Any))
}

/// Whether all choices are lists or tuples.
fn must_be_list(choices: &Choices) -> bool {
    !choices.has(|shape| !is_list(shape))
}

/// Joins the items of a list, without the blank ones at its end. Any other blank item is an error
/// of the field `last`, because the later items would change their positions without it.
fn array(mut items: Vec<Option<String>>, last: &Field) -> Result<String, Rejection> {
    while matches!(items.last(), Some(None)) {
        items.pop();
    }

    let filled: Option<Vec<String>> = items.into_iter().collect();
    let Some(filled) = filled else { return Err(invalid(Place::Form, &last.name, GAP)) };
    Ok(["[", &filled.join(","), "]"].concat())
}

/// Returns a text without its outer spaces if it is JSON.
fn as_json(text: &str) -> Option<&str> {
    serde_json::from_str(text).ok().map(RawValue::get)
}

/// Returns the JSON of the fields with one name: a list of all, or the `last` one.
fn whole_value(
    entries: &[Entry<'_>],
    last: &Field,
    choices: &Choices,
) -> Result<Option<String>, Rejection> {
    if !may_be_list(choices) {
        check_repeats(entries, last, choices)?;
        return Ok(scalar(last, choices));
    }

    let is_single = entries.len() == 1 && entries[0].path != "[]";
    if is_single && !must_be_list(choices) {
        return Ok(scalar(last, choices));
    }

    // One field may hold the whole list, or `null`, as JSON. But in a list of strings, text that
    // looks like a list is an item.
    let has_strings = choices.has(|shape| matches!(shape, Shape::List(_)))
        && choices.item(0).has(|shape| is_text(shape) && !matches!(shape, Shape::Any));
    if is_single
        && (last.is_json || !has_strings)
        && let Some(json) = as_json(&last.text)
        && json.starts_with(['[', 'n'])
    {
        return Ok(Some(json.to_owned()));
    }

    let mut items = Vec::with_capacity(entries.len());
    if takes_separated_numbers(choices) {
        let number = choices.item(0);
        for text in entries.iter().flat_map(|entry| entry.field.text.split(',')) {
            let item = Field { name: String::new(), text: text.to_owned(), is_json: false };
            items.push(scalar(&item, &number));
        }
    } else {
        for (index, entry) in entries.iter().enumerate() {
            items.push(scalar(entry.field, &choices.item(index)));
        }
    }
    array(items, last).map(Some)
}

/// Refuses a single value that was sent several times with other texts than the `last`.
fn check_repeats(entries: &[Entry<'_>], last: &Field, choices: &Choices) -> Result<(), Rejection> {
    // A checkbox overrides a hidden input with the same name.
    if entries.len() == 1 || choices.has(|shape| matches!(shape, Shape::Bool)) {
        return Ok(());
    }

    for Entry { field, .. } in entries {
        // A blank input has no value to lose.
        let is_blank = choices.adapt(&field.text).is_none();
        if !is_blank && field.text != last.text {
            return warnings::repeated(Place::Form, &last.name);
        }
    }
    Ok(())
}

/// Whether the value is a list of numbers in a `#[lenient]` service, so that commas may separate
/// its items.
fn takes_separated_numbers(choices: &Choices) -> bool {
    let is_lenient = Decoder::current().is_some_and(|decoder| decoder.is_lenient);
    if !is_lenient || choices.has(|shape| !matches!(shape, Shape::List(_))) {
        return false;
    }
    let has_other_items = choices.item(0).has(|item| !is_number(item));
    !has_other_items
}

/// Returns the JSON of one field, or `None` for a blank input. Text that fits no choice becomes a
/// string, for the decoder to report.
fn scalar(field: &Field, choices: &Choices) -> Option<String> {
    let text = choices.adapt(&field.text)?;
    let json = if !choices.has(is_text) {
        non_string_json(&text, choices)
    } else if choices.has(|shape| prefers_json(shape, &text, field)) {
        as_json(&text).map(str::to_owned)
    } else {
        None
    };
    json.or_else(|| serde_json::to_string(&text).ok())
}

/// Returns the JSON of a text whose value can't be a string, or `None` if it has no such reading.
fn non_string_json(text: &str, choices: &Choices) -> Option<String> {
    if let Some(json) = as_json(text) {
        return Some(json.to_owned());
    }
    if let Some(flag) = boolean(text)
        && choices.has(|shape| matches!(shape, Shape::Bool))
    {
        return Some(flag.to_string());
    }

    // A number input may send `007` or `.5`, which JSON forbids.
    if let Ok(integer) = text.parse::<i128>() {
        return Some(integer.to_string());
    }
    let float = text.parse::<f64>().ok()?;
    Some(serde_json::Number::from_f64(float)?.to_string())
}

/// Whether `shape` takes the `text` of a field as JSON, although the value might also be a string.
fn prefers_json(shape: &Shape, text: &str, field: &Field) -> bool {
    let first_byte = text.trim_ascii_start().bytes().next().unwrap_or_default();
    if matches!(first_byte, b'[' | b'{') {
        return is_container(shape);
    }

    // A part that is labelled as JSON may also hold `null` or a quoted string, and chooses the type
    // for a shape that takes several.
    let is_null_or_string = matches!(first_byte, b'n' | b'"');
    let takes_several_types = matches!(shape, Shape::Any | Shape::Scalar | Shape::Decimal(_));
    if field.is_json && (is_null_or_string || takes_several_types) {
        return true;
    }

    match shape {
        Shape::Bool | Shape::Scalar => matches!(first_byte, b't' | b'f'),
        Shape::Float | Shape::Double => matches!(first_byte, b'-' | b'0'..=b'9'),
        Shape::Integer(..) | Shape::Numbers(_) => {
            text.parse::<serde_json::Number>().is_ok_and(|number| !number.is_f64())
        }
        _ => false,
    }
}

#[cfg(test)]
mod tests;
