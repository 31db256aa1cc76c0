//! Compares two JSON bodies by value.

use std::collections::BTreeSet;

use doudou_text::secret::HIDDEN;
use serde_json::{Number, Value};

use super::{ABSENT, Difference, Ignored, Kind};
use crate::compare::secrets::may_be_secret;

pub(super) fn find(bodies: [Value; 2], ignored: &Ignored) -> Vec<Difference> {
    let [old, new] = bodies.map(|body| normal_form(&body, &mut Vec::new(), ignored));
    let mut differences = Vec::new();
    let body = Field { name: "body".into(), place: "body".into(), is_secret: false };
    compare([Some(&old), Some(&new)], &body, &mut differences);
    differences
}

/// Returns a value without its ignored fields, and with one spelling for equal numbers. `keys` lead
/// to it. `serde_json` limits the depth of the recursion.
fn normal_form<'a>(value: &'a Value, keys: &mut Vec<&'a str>, ignored: &Ignored) -> Value {
    match value {
        Value::Object(members) => {
            let mut kept = serde_json::Map::new();
            for (key, member) in members {
                keys.push(key);
                if !ignored.has_field(keys) {
                    kept.insert(key.clone(), normal_form(member, keys, ignored));
                }
                keys.pop();
            }
            kept.sort_keys();
            kept.into()
        }
        Value::Array(items) => items.iter().map(|item| normal_form(item, keys, ignored)).collect(),
        Value::Number(number) if number.is_f64() => {
            as_integer(number).unwrap_or(number.clone()).into()
        }
        _ => value.clone(),
    }
}

/// Returns `1` for `1.0`. From 2⁵³ on, a float may have lost the digits of an integer.
fn as_integer(number: &Number) -> Option<Number> {
    const EXACT: f64 = 9_007_199_254_740_992.0;
    let float = number.as_f64().filter(|float| float.fract() == 0.0 && float.abs() < EXACT)?;
    #[allow(clippy::cast_possible_truncation, reason = "it is a small whole number")]
    Some((float as i64).into())
}

/// The place of a value in a body.
struct Field {
    /// Its name in the report. The items of a list share one.
    name: String,
    /// Its name with the positions in lists, and the keys of maps.
    place: String,
    /// Whether it, or an object around it, has the name of a secret.
    is_secret: bool,
}

impl Field {
    fn member(&self, key: &str) -> Self {
        // The members of a map with ids as its keys share one name too.
        let is_id = !key.is_empty() && key.bytes().all(|byte| byte.is_ascii_digit());
        Self {
            name: format!("{}.{}", self.name, if is_id { "*" } else { key }),
            place: format!("{}.{key}", self.place),
            is_secret: self.is_secret || may_be_secret(key),
        }
    }

    fn item(&self, position: usize) -> Self {
        Self {
            name: format!("{}[]", self.name),
            place: format!("{}[{position}]", self.place),
            is_secret: self.is_secret,
        }
    }

    /// Returns a difference in its value, or in an `aspect` such as ` (order)`.
    fn difference(&self, aspect: &str, kind: Kind, shown: [String; 2]) -> Difference {
        let place = format!("{}{aspect}", self.place);
        Difference { place, ..Difference::new(format!("{}{aspect}", self.name), kind, shown) }
    }

    /// Describes a value. The parts of an object or a list are left out, because they may be secret.
    fn describe(&self, value: Option<&Value>) -> String {
        match value {
            None => ABSENT.to_owned(),
            Some(Value::Object(_)) => "an object".to_owned(),
            Some(Value::Array(items)) => format!("a list of {}", items.len()),
            Some(Value::String(_) | Value::Number(_)) if self.is_secret => HIDDEN.to_owned(),
            Some(scalar) => scalar.to_string(),
        }
    }
}

fn compare(values: [Option<&Value>; 2], field: &Field, differences: &mut Vec<Difference>) {
    let kind = match values {
        [old, new] if old == new => return,
        [Some(Value::Object(old)), Some(Value::Object(new))] => {
            for key in old.keys().chain(new.keys()).collect::<BTreeSet<_>>() {
                compare([old.get(key), new.get(key)], &field.member(key), differences);
            }
            return;
        }
        [Some(Value::Array(old)), Some(Value::Array(new))] => {
            return compare_lists([old, new], field, differences);
        }
        [Some(old), Some(new)] if std::mem::discriminant(old) == std::mem::discriminant(new) => {
            Kind::Value
        }
        _ => Kind::Shape,
    };
    differences.push(field.difference("", kind, values.map(|value| field.describe(value))));
}

fn compare_lists([old, new]: [&[Value]; 2], field: &Field, differences: &mut Vec<Difference>) {
    if old.len() != new.len() {
        // The items have shifted, so comparing them by position would report all their fields.
        let lengths = [old, new].map(|items| format!("a list of {}", items.len()));
        differences.push(field.difference(" (length)", Kind::Whole, lengths));
        return;
    }
    if sorted(old) == sorted(new) {
        // Only the order differs. The example is the first old item that has moved.
        let first = old.iter().zip(new).take_while(|(old, new)| old == new).count();
        let moved = new.iter().rposition(|item| *item == old[first]).unwrap_or_default();
        let places = [first, moved].map(|position| format!("the item at position {position}"));
        differences.push(field.difference(" (order)", Kind::Value, places));
        return;
    }
    for (position, (old, new)) in old.iter().zip(new).enumerate() {
        compare([Some(old), Some(new)], &field.item(position), differences);
    }
}

fn sorted(items: &[Value]) -> Vec<String> {
    let mut texts: Vec<_> = items.iter().map(Value::to_string).collect();
    texts.sort_unstable();
    texts
}
