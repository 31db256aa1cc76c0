//! Adapts the texts of browsers and other clients to the declared types.

use std::borrow::Cow;

use crate::body::shape::{Shape, find_member};

pub(in crate::codec) fn is_list(shape: &Shape) -> bool {
    matches!(shape, Shape::List(_) | Shape::Tuple(_))
}

/// Whether an empty text is left to the type's decoder. Otherwise it is an input without a value.
pub(in crate::codec) fn keeps_blank(shape: &Shape) -> bool {
    match shape {
        Shape::External(variants) => find_member(variants, b"").is_some(),
        Shape::List(item) => keeps_blank(item),
        _ => matches!(shape, Shape::Any | Shape::Text | Shape::Scalar | Shape::Required(_)),
    }
}

/// Returns the text to decode, or `None` for a blank input.
#[inline]
pub(in crate::codec) fn adapt<'a>(text: Cow<'a, str>, shape: &Shape) -> Option<Cow<'a, str>> {
    if text.is_empty() {
        return if keeps_blank(shape) { Some(text) } else { None };
    }
    match layout(shape) {
        Some(layout) => Some(time(text, layout)),
        None => Some(text),
    }
}

/// Returns the layout of a local time.
#[inline]
pub(super) fn layout(shape: &Shape) -> Option<&'static str> {
    match shape {
        Shape::Time(layout)
        | Shape::Required(Shape::Time(layout))
        | Shape::List(Shape::Time(layout)) => Some(layout),
        _ => None,
    }
}

/// Gives a local time the separator and the seconds of `layout`. Browsers omit zero seconds, and
/// Python puts a space after the date.
fn time<'a>(mut text: Cow<'a, str>, layout: &str) -> Cow<'a, str> {
    const DATE: usize = "2026-01-31".len();
    if let Some(sent @ ("T" | " ")) = text.get(DATE..=DATE)
        && let Some(wanted) = layout.get(DATE..=DATE)
        && sent != wanted
    {
        text.to_mut().replace_range(DATE..=DATE, wanted);
    }
    // A text that ends with minutes or seconds gets the zeros that the layout has after them.
    if let Some(rest @ (":00" | ":00.0" | ".0")) = layout.get(text.len()..)
        && text.bytes().nth_back(2) == Some(b':')
    {
        text.to_mut().push_str(rest);
    }
    text
}

/// Reads a boolean. A checkbox sends `on`, and Python `True`.
#[inline]
pub(in crate::codec) fn boolean(text: &str) -> Option<bool> {
    if let Ok(flag) = text.parse::<bool>() {
        return Some(flag);
    }
    let words = [("true", true), ("false", false), ("on", true), ("off", false)];
    let (_, flag) = words.into_iter().find(|(word, _)| word.eq_ignore_ascii_case(text))?;
    Some(flag)
}
