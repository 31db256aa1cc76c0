//! A JSON tree that knows the size of each subtree. Unlike `serde_json::Value`, it keeps the order
//! of keys and their duplicates, as serde's buffer does.

use serde::de::{Deserialize, Deserializer, MapAccess, SeqAccess, Visitor};
use std::fmt;
use std::rc::Rc;

/// Size of one value in serde's buffer, in bytes.
const VALUE_SIZE: u64 = 32;

/// A JSON value. Clones share their children.
#[derive(Clone)]
pub(super) struct Node<'j> {
    /// Number of values and keys in the subtree. A string adds one per [`VALUE_SIZE`] bytes.
    pub(super) size: u64,
    pub(super) value: Value<'j>,
}

#[derive(Clone)]
pub(super) enum Value<'j> {
    /// A number, a boolean or null.
    Scalar,
    Text(&'j str),
    /// A string that contained escapes.
    Unescaped(Rc<str>),
    Array(Rc<[Node<'j>]>),
    Object(Rc<[Entry<'j>]>),
}

/// A key and its value.
pub(super) type Entry<'j> = (Node<'j>, Node<'j>);

impl<'j> Node<'j> {
    pub(super) fn new(value: Value<'j>) -> Self {
        let inner = match &value {
            Value::Scalar => 0,
            Value::Text(text) => text.len() as u64 / VALUE_SIZE,
            Value::Unescaped(text) => text.len() as u64 / VALUE_SIZE,
            Value::Array(items) => items.iter().map(|item| item.size).sum(),
            Value::Object(entries) => {
                entries.iter().map(|(key, value)| key.size + value.size).sum()
            }
        };
        Self { size: 1 + inner, value }
    }

    pub(super) fn text(&self) -> Option<&str> {
        match &self.value {
            Value::Text(text) => Some(text),
            Value::Unescaped(text) => Some(text),
            _ => None,
        }
    }

    /// Returns the elements of an array, or nothing for any other value.
    pub(super) fn items(&self) -> &[Self] {
        if let Value::Array(items) = &self.value { items } else { &[] }
    }

    /// Returns the entries of an object, or nothing for any other value.
    pub(super) fn entries(&self) -> &[Entry<'j>] {
        if let Value::Object(entries) = &self.value { entries } else { &[] }
    }

    /// Returns a field by its key in an object, or by its position in an array.
    pub(super) fn field(&self, name: &str, position: usize) -> Option<&Self> {
        let entry = self.entries().iter().find(|(key, _)| key.text() == Some(name));
        entry.map(|(_, value)| value).or_else(|| self.items().get(position))
    }

    /// Returns an object without the keys that satisfy `is_removed`.
    pub(super) fn without(&self, is_removed: impl Fn(&Self) -> bool) -> Self {
        let kept = self.entries().iter().filter(|(key, _)| !is_removed(key));
        Self::new(Value::Object(kept.cloned().collect()))
    }
}

impl<'j> Deserialize<'j> for Node<'j> {
    fn deserialize<D: Deserializer<'j>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(ValueVisitor).map(Self::new)
    }
}

struct ValueVisitor;

macro_rules! scalars {
    ($($method:ident($($type:ty)?))*) => {$(
        fn $method<E>(self $(, _: $type)?) -> Result<Self::Value, E> {
            Ok(Value::Scalar)
        }
    )*};
}

impl<'j> Visitor<'j> for ValueVisitor {
    type Value = Value<'j>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a JSON value")
    }

    scalars! { visit_unit() visit_bool(bool) visit_i64(i64) visit_u64(u64) visit_f64(f64) }

    fn visit_borrowed_str<E>(self, text: &'j str) -> Result<Value<'j>, E> {
        Ok(Value::Text(text))
    }

    fn visit_str<E>(self, text: &str) -> Result<Value<'j>, E> {
        Ok(Value::Unescaped(text.into()))
    }

    fn visit_seq<A: SeqAccess<'j>>(self, mut items: A) -> Result<Value<'j>, A::Error> {
        let items = std::iter::from_fn(|| items.next_element().transpose());
        items.collect::<Result<_, _>>().map(Value::Array)
    }

    fn visit_map<A: MapAccess<'j>>(self, mut entries: A) -> Result<Value<'j>, A::Error> {
        let entries = std::iter::from_fn(|| entries.next_entry().transpose());
        entries.collect::<Result<_, _>>().map(Value::Object)
    }
}
