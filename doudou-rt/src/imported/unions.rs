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

/// How well a candidate fits a value. The fields are compared in this order, and greater is better.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Score {
    /// The number of values that it keeps, by [`Counting::Kept`].
    kept: usize,
    /// Whether it was read without making up an empty list or map.
    is_complete: bool,
    /// The number of values that it keeps, by [`Counting::Typed`].
    typed: usize,
}

thread_local! {
    static CHOOSING: Cell<bool> = const { Cell::new(false) };
    /// Whether the current candidate made up an empty list or map.
    static MADE_UP: Cell<bool> = const { Cell::new(false) };
    static COUNTING: Cell<Option<Counting>> = const { Cell::new(None) };
}

/// Restores a thread-local value when it is dropped.
struct Restore<T: Copy + 'static> {
    key: &'static LocalKey<Cell<T>>,
    previous: T,
}

impl<T: Copy> Restore<T> {
    fn set(key: &'static LocalKey<Cell<T>>, value: T) -> Self {
        Self { key, previous: key.replace(value) }
    }
}

impl<T: Copy> Drop for Restore<T> {
    fn drop(&mut self) {
        self.key.set(self.previous);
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
    let total = kept(value, value);
    let made_up_before = MADE_UP.get();

    let mut best: Option<(Score, T)> = None;
    for read in variants {
        MADE_UP.set(false);
        let Some(candidate) = read(value) else { continue };
        let is_complete = !MADE_UP.get();
        let typed = kept_by(&candidate, value, Counting::Typed);
        if is_complete && typed == total {
            best = Some((Score { kept: total, is_complete, typed }, candidate));
            break;
        }

        let score = Score { kept: kept_by(&candidate, value, Counting::Kept), is_complete, typed };
        // The value itself counts as one.
        let keeps_anything = score.kept > 1 || score.kept == total;
        if keeps_anything && best.as_ref().is_none_or(|(best_score, _)| score > *best_score) {
            best = Some((score, candidate));
        }
    }

    // For an enclosing union, only the chosen candidate counts.
    let best_made_up = best.as_ref().is_some_and(|(score, _)| !score.is_complete);
    MADE_UP.set(made_up_before || best_made_up);
    best.map(|(_, candidate)| candidate)
}

/// Counts the values in `value` that `candidate` writes again. It is 0 if writing fails.
fn kept_by<T: Serialize>(candidate: &T, value: &Value, counting: Counting) -> usize {
    let _counting = Restore::set(&COUNTING, Some(counting));
    serde_json::to_value(candidate).map_or(0, |written| kept(value, &written))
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
            // Large integers that differ may be equal as floats, so both forms are compared.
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
