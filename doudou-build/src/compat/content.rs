//! Compares the content types of bodies and their schemas.

use std::collections::BTreeMap;

use super::document::{Document, Node};
use super::normal::{Types, common_constraints, unwrap};
use super::pair::Medium;
use super::{ChangeKind, Comparison, Direction, Impact, style};

/// Compares the content of two bodies. `owner` names the new body in messages.
pub(super) fn compare<'a>(
    comparison: &mut Comparison<'a>,
    old: &Node<'a>,
    new: &Node<'a>,
    direction: Direction,
    owner: &str,
) {
    let old_types = types(old);
    let new_types = types(new);
    if !comparison.spend_product(old_types.len(), new_types.len()) {
        return;
    }
    for (name, content) in &old_types {
        match counterpart(&comparison.old, name, content, &new_types, direction) {
            Some((other_name, other)) => {
                let name = if name.contains('*') { other_name } else { name };
                compare_schemas(comparison, name, [content, other], direction, owner);
            }
            None => {
                let message = format!("{owner} can no longer be `{name}`");
                let at = (&content.at, &new.at);
                comparison.push(ChangeKind::ContentRemoved, Impact::Breaking, at, name, message);
            }
        }
    }
    for (name, content) in &new_types {
        if !ranges(name).iter().any(|range| old_types.contains_key(range)) {
            let message = format!("{owner} can now be `{name}`");
            let at = (&old.at, &content.at);
            comparison.push(ChangeKind::ContentAdded, Impact::Compatible, at, name, message);
        }
    }
}

/// Returns the entry of `new_types` that takes the place of the old content type `name`.
fn counterpart<'t, 'a>(
    old_document: &Document<'a>,
    name: &str,
    old_content: &Node<'a>,
    new_types: &'t BTreeMap<String, Node<'a>>,
    direction: Direction,
) -> Option<(&'t String, &'t Node<'a>)> {
    let covering = ranges(name).iter().find_map(|range| new_types.get_key_value(range));
    if covering.is_some() {
        return covering;
    }

    // A range stands for any of its types, unless clients upload files of their choice.
    let is_upload = direction == Direction::Request && is_bytes(old_document, old_content);
    if is_upload {
        return None;
    }
    // Among the types in the range, JSON is preferred.
    let is_in_range = |media_type: &str| ranges(media_type).into_iter().any(|range| range == name);
    let in_range = new_types.iter().filter(|(media_type, _)| is_in_range(media_type));
    in_range.min_by_key(|(media_type, _)| *media_type != "application/json")
}

/// Queues the schemas of an old and a new content, in the encoding that their media type implies.
fn compare_schemas<'a>(
    comparison: &mut Comparison<'a>,
    media_type: &str,
    [old, new]: [&Node<'a>; 2],
    direction: Direction,
    owner: &str,
) {
    let (Some(was), Some(is)) = (old.get("schema"), new.get("schema")) else { return };
    if media_type == "text/event-stream" {
        // As for other formats, raw bytes can be anything that the other side describes.
        if !is_bytes(&comparison.old, old) && !is_bytes(&comparison.new, new) {
            let data = [event_data(&comparison.old, was), event_data(&comparison.new, is)];
            comparison.enqueue(data, direction, Medium::Json);
        }
    } else if media_type.ends_with("form-urlencoded") || media_type.starts_with("multipart/") {
        style::compare_form(comparison, [old, new], owner);
        comparison.enqueue([was, is], direction, Medium::Form);
    } else if media_type.ends_with("/json") || media_type.ends_with("+json") {
        comparison.enqueue([was, is], direction, Medium::Json);
    } else if !is_bytes(&comparison.old, old) && !is_bytes(&comparison.new, new) {
        comparison.enqueue([was, is], direction, Medium::Text);
    }
}

/// The content types of a body, without their parameters.
fn types<'a>(body: &Node<'a>) -> BTreeMap<String, Node<'a>> {
    let content = body.members_of("content");
    content
        .map(|(name, node)| {
            let bare = name.split_once(';').map_or(name, |(bare, _)| bare);
            (bare.trim().to_lowercase(), node)
        })
        .collect()
}

/// Returns a media type and the ranges that include it, the narrowest first.
fn ranges(name: &str) -> [String; 3] {
    [name.to_owned(), format!("{}/*", name.split('/').next().unwrap_or(name)), "*/*".to_owned()]
}

/// Returns the schema of an event's data. A document describes either that or the whole event.
fn event_data<'a>(document: &Document<'a>, schema: Node<'a>) -> Node<'a> {
    if let Some(fields) = unwrap(document, &schema).node.get("properties")
        && let Some(data) = fields.get("data")
        && let Some(content) = data.get("contentSchema").or(data.get("x-contentSchema"))
    {
        return content;
    }
    schema
}

/// Whether content is described as raw bytes, or not at all.
fn is_bytes<'a>(document: &Document<'a>, content: &Node<'a>) -> bool {
    let Some(schema) = content.get("schema") else { return true };
    let alternative = common_constraints(document, std::slice::from_ref(&schema));
    alternative.formats.contains("binary")
        || schema.get("contentMediaType").is_some()
        || style::types(document, &[schema]) == Types::ALL
}
