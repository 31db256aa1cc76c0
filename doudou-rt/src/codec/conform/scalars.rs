//! The conversion of scalars in a `#[lenient]` service, for JSON, queries and forms.

use std::borrow::Cow;

use super::times;
use super::tokens::Tokens;
use super::walk::LONGEST_NUMBER;
use crate::body::shape::Shape;

/// Returns the values of a query parameter or form field in their strict spelling. A value of a
/// list of numbers may hold several, separated by commas.
pub fn lenient_texts<'a>(
    texts: impl IntoIterator<Item = Cow<'a, str>>,
    shape: &Shape,
) -> Vec<Cow<'a, str>> {
    let (scalar, is_list) = match unwrapped(shape) {
        Shape::List(item) => (unwrapped(item), true),
        scalar => (scalar, false),
    };
    let respelled = |text: Cow<'a, str>| strict_text(scalar, &text).map_or(text, Cow::Owned);
    let mut values = Vec::new();
    for text in texts {
        if is_list && is_number(scalar) && text.contains(',') {
            values.extend(text.split(',').map(|item| respelled(item.to_owned().into())));
        } else {
            values.push(respelled(text));
        }
    }
    values
}

/// Whether the values of a shape are numbers, which have no commas.
pub(in crate::codec) fn is_number(shape: &Shape) -> bool {
    use Shape::{Decimal, Double, Float, Integer, Numbers, WideInteger};
    matches!(shape, Decimal(_) | Double | Float | Integer(..) | Numbers(_) | WideInteger)
}

/// Removes the restrictions, `Option`s and newtypes around a shape.
fn unwrapped(shape: &Shape) -> &Shape {
    match shape.unrestricted() {
        Shape::Optional(inner) | Shape::Newtype(inner) => unwrapped(inner),
        shape => shape,
    }
}

/// Converts a text as if it had been sent in JSON. Returns `None` if it stays as it is.
fn strict_text(shape: &Shape, text: &str) -> Option<String> {
    let json = match shape {
        Shape::Bool if matches!(text, "0" | "1") => text.to_owned(),
        Shape::Text | Shape::Any => return None,
        // A detour through `f64` could round an `f32` twice.
        Shape::Float | Shape::Double if text.parse::<f64>().is_ok() => return None,
        _ => quoted(text),
    };
    let tokens = Tokens::scan(json.as_bytes())?;
    let strict = match shape {
        Shape::Time(layout) => times::respelled(&tokens, 0, layout)?.ok()?,
        _ => converted(shape, &tokens, 0)?,
    };
    Some(strict.trim_matches('"').to_owned())
}

pub(super) fn quoted(text: &str) -> String {
    serde_json::Value::from(text).to_string()
}

/// Returns the JSON of a scalar that was sent as another type, if that keeps its value.
pub(super) fn converted(shape: &Shape, tokens: &Tokens<'_>, at: usize) -> Option<String> {
    let raw = tokens.raw(at);
    if raw.len() > LONGEST_NUMBER {
        return None;
    }
    match (shape, raw) {
        (Shape::Text, [b'-' | b'0'..=b'9' | b't' | b'f', ..]) => {
            str::from_utf8(raw).ok().map(quoted)
        }
        (Shape::Bool, b"1" | br#""true""# | br#""True""# | br#""TRUE""#) => Some("true".into()),
        (Shape::Bool, b"0" | br#""false""# | br#""False""# | br#""FALSE""#) => Some("false".into()),
        (Shape::Integer(..) | Shape::Numbers(_) | Shape::WideInteger, _) => {
            integer_json(&tokens.text(at)?)
        }
        (Shape::Float | Shape::Double, _) => float_json(&tokens.text(at)?),
        _ => None,
    }
}

/// Returns the JSON number for the content of a string, if that is an integer.
fn integer_json(text: &[u8]) -> Option<String> {
    let text = str::from_utf8(text).ok()?.trim_ascii();
    if let Ok(signed) = text.parse::<i128>() {
        return Some(signed.to_string());
    }
    let unsigned: u128 = text.parse().ok()?;
    Some(unsigned.to_string())
}

/// Returns the JSON number for the content of a string, if that is a finite float.
fn float_json(text: &[u8]) -> Option<String> {
    let text = str::from_utf8(text).ok()?.trim_ascii();
    let float = serde_json::Number::from_f64(text.parse().ok()?)?;
    // The digits stay as they are, unless JSON forbids their spelling, such as `.5`.
    let is_json = text.parse::<serde_json::Number>().is_ok();
    Some(if is_json { text.to_owned() } else { float.to_string() })
}
