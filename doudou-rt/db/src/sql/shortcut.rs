//! Encodes the most common values, which every database stores without a conversion or a check.

use sea_query::Value;

use super::dialect::Form;
use crate::table::{Column, Type};
use crate::value::Bound;

/// The values that a column stores as they are.
#[derive(Clone, Copy)]
pub(super) enum Shortcut {
    None,
    Flag,
    Integer,
    Float,
    Text { max_bytes: usize },
}

impl Shortcut {
    pub(super) fn of(column: &Column, form: &Form) -> Self {
        match form.stored {
            _ if !column.is_always_readable => Self::None,
            Type::Bool => Self::Flag,
            Type::Integer { .. } => Self::Integer,
            Type::Float { .. } => Self::Float,
            Type::Text { length, is_fixed: false } => {
                Self::Text { max_bytes: length.map_or(usize::MAX, |length| length as usize) }
            }
            _ => Self::None,
        }
    }

    /// Encodes a value, and moves its text out. For `None`, the value is unchanged.
    #[inline]
    pub(super) fn take(self, value: &mut Bound) -> Option<Value> {
        Some(match (self, value) {
            (Self::Flag, Bound::Integer(flag @ (0 | 1))) => Value::Bool(Some(*flag == 1)),
            (Self::Integer, Bound::Integer(number)) => {
                Value::BigInt(Some(i64::try_from(*number).ok()?))
            }
            // Adding zero turns -0 into 0, as `coerce` does.
            (Self::Float, Bound::Float(number)) if (*number as f32).is_finite() => {
                Value::Double(Some(*number + 0.0))
            }
            (Self::Text { max_bytes }, Bound::Text(text)) if text.len() <= max_bytes => {
                Value::String(Some(std::mem::take(text)))
            }
            (_, Bound::Null) => Value::String(None),
            _ => return None,
        })
    }
}
