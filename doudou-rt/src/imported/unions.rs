//! Chooses the variant of an untagged enum that keeps the most of a value.
//!
//! serde takes the first variant that can be read, which drops the properties of a later one. Here
//! each candidate is written again and compared with the value. serde's traits pass no context, so
//! the nested types learn of this through thread-local state.

use std::cell::Cell;
use std::thread::LocalKey;

use serde::{Serialize, Serializer};
use serde_json::Value;

/// The parts of a candidate that are written while it is compared with the value.
#[derive(Clone, Copy, PartialEq)]
enum Counting {
    /// The parts that the document describes.
    Typed,
    /// Also unknown properties in `extra`, and unknown values of enums.
    Kept,
}

thread_local! {
    static CHOOSING: Cell<bool> = const { Cell::new(false) };
    /// Whether the current candidate made up an empty list or map.
    static MADE_UP: Cell<bool> = const { Cell::new(false) };
    static COUNTING: Cell<Option<Counting>> = const { Cell::new(None) };
}

/// Restores a thread-local value when it is dropped.
struct Restore<T: Copy + 'static>(&'static LocalKey<Cell<T>>, T);

impl<T: Copy> Restore<T> {
    fn set(key: &'static LocalKey<Cell<T>>, value: T) -> Self {
        Self(key, key.replace(value))
    }
}

impl<T: Copy> Drop for Restore<T> {
    fn drop(&mut self) {
        self.0.set(self.1);
    }
}

/// Returns an empty list or map in place of a missing one. A variant that needs none is preferred.
pub fn absent<T: Default>() -> T {
    MADE_UP.set(true);
    T::default()
}

pub(super) fn is_choosing() -> bool {
    CHOOSING.get()
}

/// Whether a part that the document doesn't describe must be left out. For `skip_serializing_if`.
pub fn is_counting_typed<T>(_: &T) -> bool {
    COUNTING.get() == Some(Counting::Typed)
}

/// Writes a value that fits no variant of a union. It doesn't count for an enclosing union.
///
/// # Errors
/// The serializer fails.
pub fn write_unknown<S: Serializer>(value: &Value, to: S) -> Result<S::Ok, S::Error> {
    if COUNTING.get().is_some() { to.serialize_unit() } else { value.serialize(to) }
}

/// Returns the first variant that describes all of `value`, or else the one that keeps the most.
/// Returns `None` if no variant keeps anything.
pub fn choose<T: Serialize>(value: &Value, variants: &[fn(&Value) -> Option<T>]) -> Option<T> {
    let _choosing = Restore::set(&CHOOSING, true);
    let all = kept(value, value);
    let count = |candidate: &T, counting| {
        let _counting = Restore::set(&COUNTING, Some(counting));
        serde_json::to_value(candidate).map_or(0, |written| kept(value, &written))
    };
    let mut best = None;
    let made_up_before = MADE_UP.get();
    for read in variants {
        MADE_UP.set(false);
        let Some(candidate) = read(value) else { continue };
        let is_complete = !MADE_UP.get();
        let typed = count(&candidate, Counting::Typed);
        if is_complete && typed == all {
            best = Some(((all, true, all), candidate));
            break;
        }
        let score = (count(&candidate, Counting::Kept), is_complete, typed);
        // The value itself counts as one.
        if (score.0 > 1 || score.0 == all) && best.as_ref().is_none_or(|(best, _)| score > *best) {
            best = Some((score, candidate));
        }
    }
    MADE_UP.set(made_up_before || best.as_ref().is_some_and(|(score, _)| !score.1));
    best.map(|(_, candidate)| candidate)
}

/// Counts the values in `read`, including itself, that `written` still has. `null` doesn't count,
/// because an `Option` may write no member for it.
fn kept(read: &Value, written: &Value) -> usize {
    match (read, written) {
        (Value::Object(read), Value::Object(_)) => {
            let member = |(key, value): (&String, &Value)| kept(value, &written[key]);
            1 + read.iter().map(member).sum::<usize>()
        }
        (Value::Array(read), Value::Array(written)) => {
            1 + read.iter().zip(written).map(|(read, written)| kept(read, written)).sum::<usize>()
        }
        (Value::Number(read), Value::Number(written)) => {
            let integer = |number: &serde_json::Number| {
                number.as_i128().or(number.as_f64().map(|float| float as i128))
            };
            usize::from(read.as_f64() == written.as_f64() && integer(read) == integer(written))
        }
        // A formatted string may have another spelling.
        (Value::String(_), Value::String(_)) | (Value::Bool(_), Value::Bool(_)) => 1,
        _ => 0,
    }
}
