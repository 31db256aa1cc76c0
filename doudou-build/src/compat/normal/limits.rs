//! Ranges of numbers, lengths and counts.

use std::cmp::Ordering;
use std::fmt;

use serde_json::Value;

use super::types::Types;
use crate::compat::document::Node;

/// A JSON number. Integers are exact.
#[derive(Debug, Clone, Copy)]
pub(in crate::compat) enum Number {
    Whole(i128),
    Float(f64),
}

impl Number {
    /// Converts a JSON value. Returns `None` unless it is a number.
    pub(in crate::compat) fn of(value: &Value) -> Option<Self> {
        if let Some(signed) = value.as_i64() {
            return Some(Self::Whole(signed.into()));
        }
        if let Some(unsigned) = value.as_u64() {
            return Some(Self::Whole(unsigned.into()));
        }
        value.as_f64().map(Self::from_float)
    }

    /// Converts a float. `1.0` counts as an integer.
    fn from_float(float: f64) -> Self {
        /// 2^53. A float represents every integer up to this one exactly.
        const MAX_EXACT: f64 = 9_007_199_254_740_992.0;
        if float.fract() == 0.0 && float.abs() <= MAX_EXACT {
            return Self::Whole(float as i128);
        }
        Self::Float(float)
    }

    fn float(self) -> f64 {
        match self {
            Self::Whole(number) => number as f64,
            Self::Float(number) => number,
        }
    }

    /// Compares two integers exactly, and other numbers with a tolerance for rounding.
    fn order(self, other: Self) -> Ordering {
        match (self, other) {
            (Self::Whole(a), Self::Whole(b)) => a.cmp(&b),
            // JSON parsers may round the last digit of a float differently.
            (a, b) if (a.float() / b.float() - 1.0).abs() < 4.0 * f64::EPSILON => Ordering::Equal,
            (a, b) => a.float().total_cmp(&b.float()),
        }
    }

    /// Whether this number is a multiple of `other`.
    pub(in crate::compat) fn is_multiple_of(self, other: Self) -> bool {
        match (self, other) {
            (Self::Whole(a), Self::Whole(b)) => a.checked_rem(b) == Some(0),
            (a, b) => (a.float() / b.float()).fract() == 0.0,
        }
    }
}

impl PartialEq for Number {
    fn eq(&self, other: &Self) -> bool {
        self.order(*other) == Ordering::Equal
    }
}

impl fmt::Display for Number {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Whole(number) => number.fmt(f),
            Self::Float(number) => number.fmt(f),
        }
    }
}

/// A bound of a range.
#[derive(Debug, Clone, Copy)]
pub(in crate::compat) struct Limit {
    pub(in crate::compat) number: Number,
    /// Whether the bound itself is excluded.
    pub(in crate::compat) exclusive: bool,
}

/// One of the two ends of a range.
#[derive(Clone, Copy)]
enum End {
    Lower,
    Upper,
}

impl Limit {
    fn inclusive(number: Number) -> Self {
        Self { number, exclusive: false }
    }

    /// Orders two bounds at the same end by strictness: `Less` if `self` excludes more values.
    fn order(&self, other: &Self, end: End) -> Ordering {
        if self.excludes_same_floats(other, end) || other.excludes_same_floats(self, end) {
            return Ordering::Equal;
        }

        let by_number = match end {
            End::Lower => self.number.order(other.number).reverse(),
            End::Upper => self.number.order(other.number),
        };
        // At the same number, an exclusive bound is the stricter one.
        by_number.then(other.exclusive.cmp(&self.exclusive))
    }

    /// Whether this bound is exclusive, and `other` is an inclusive bound at the next float inside
    /// the range. No float lies between the two, so they allow the same values.
    fn excludes_same_floats(&self, other: &Self, end: End) -> bool {
        let nearest_allowed = match end {
            End::Lower => self.number.float().next_up(),
            End::Upper => self.number.float().next_down(),
        };
        self.exclusive && !other.exclusive && other.number.float() == nearest_allowed
    }
}

impl fmt::Display for Limit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.number, if self.exclusive { ", exclusive" } else { "" })
    }
}

/// The bounds of one quantity, such as the length of a string.
#[derive(Debug, Clone, Default)]
struct Range {
    min: Option<Limit>,
    max: Option<Limit>,
}

impl Range {
    fn get(&self, end: End) -> Option<&Limit> {
        match end {
            End::Lower => self.min.as_ref(),
            End::Upper => self.max.as_ref(),
        }
    }

    /// Sets the bound at one end, unless the current one is at least as strict.
    fn tighten(&mut self, end: End, limit: Limit) {
        let current = match end {
            End::Lower => &mut self.min,
            End::Upper => &mut self.max,
        };
        if current.as_ref().is_none_or(|current| limit.order(current, end).is_lt()) {
            *current = Some(limit);
        }
    }

    /// Merges a schema's bound of a number. `keyword` is `minimum` or `maximum`, and
    /// `exclusive_keyword` its exclusive form.
    fn add_number_bound(
        &mut self,
        end: End,
        node: &Node<'_>,
        keyword: &str,
        exclusive_keyword: &str,
    ) {
        // Exclusiveness is a flag in OpenAPI 3.0, and a separate number in 3.1.
        if let Some(number) = number_at(node, keyword) {
            self.tighten(end, Limit { number, exclusive: node.flag(exclusive_keyword) });
        }
        if let Some(number) = number_at(node, exclusive_keyword) {
            self.tighten(end, Limit { number, exclusive: true });
        }
    }

    /// Merges a schema's bounds of a length or a count, which the two keywords hold.
    fn add_count_bounds(&mut self, node: &Node<'_>, min_keyword: &str, max_keyword: &str) {
        // A minimum of 0 excludes nothing, so it must equal an absent one.
        if let Some(min) = number_at(node, min_keyword)
            && min != Number::Whole(0)
        {
            self.tighten(End::Lower, Limit::inclusive(min));
        }
        if let Some(max) = number_at(node, max_keyword) {
            self.tighten(End::Upper, Limit::inclusive(max));
        }
    }

    fn contains(&self, number: Number) -> bool {
        // A number is allowed if, as a bound, it would be at least as strict as the real one.
        let as_limit = Limit::inclusive(number);
        let satisfies =
            |end: End| self.get(end).is_none_or(|limit| as_limit.order(limit, end).is_le());
        satisfies(End::Lower) && satisfies(End::Upper)
    }
}

/// Returns the value of a schema's keyword, if that is a number.
fn number_at(node: &Node<'_>, keyword: &str) -> Option<Number> {
    Number::of(node.value.get(keyword)?)
}

/// All bounds of a value.
#[derive(Debug, Clone, Default)]
pub(in crate::compat) struct Limits {
    /// The value of a number.
    number: Range,
    /// The length of a string.
    length: Range,
    /// The number of an array's items.
    items: Range,
    /// The number of an object's fields.
    fields: Range,
}

/// A bound that differs between an old and a new schema.
pub(in crate::compat) struct LimitChange<'l> {
    /// The name of the bound in messages, such as "the maximum length".
    pub(in crate::compat) name: &'static str,
    pub(in crate::compat) old: Option<&'l Limit>,
    pub(in crate::compat) new: Option<&'l Limit>,
    /// `Less` if the new bound excludes more values, and `Greater` if it excludes fewer.
    pub(in crate::compat) strictness: Ordering,
}

impl Limits {
    /// Merges the bounds of a schema.
    pub(in crate::compat) fn add(&mut self, node: &Node<'_>) {
        self.number.add_number_bound(End::Lower, node, "minimum", "exclusiveMinimum");
        self.number.add_number_bound(End::Upper, node, "maximum", "exclusiveMaximum");
        self.length.add_count_bounds(node, "minLength", "maxLength");
        self.items.add_count_bounds(node, "minItems", "maxItems");
        self.fields.add_count_bounds(node, "minProperties", "maxProperties");
    }

    /// Narrows the bounds to the range of an integer format such as `int32`. Returns `false` for
    /// any other format.
    pub(in crate::compat) fn add_format(&mut self, format: &str) -> bool {
        let Some((min, max)) = range_of_format(format) else { return false };
        self.number.tighten(End::Lower, Limit::inclusive(min));
        self.number.tighten(End::Upper, Limit::inclusive(max));
        true
    }

    /// Makes the bounds of an integer inclusive and whole: `> 0` and `>= 0.5` both become `>= 1`.
    pub(in crate::compat) fn settle_whole(&mut self) {
        if let Some(min) = &mut self.number.min {
            *min = Limit::inclusive(match min.number {
                Number::Whole(whole) if min.exclusive => Number::Whole(whole + 1),
                Number::Whole(whole) => Number::Whole(whole),
                Number::Float(float) => Number::from_float(float.ceil()),
            });
        }
        if let Some(max) = &mut self.number.max {
            *max = Limit::inclusive(match max.number {
                Number::Whole(whole) if max.exclusive => Number::Whole(whole - 1),
                Number::Whole(whole) => Number::Whole(whole),
                Number::Float(float) => Number::from_float(float.floor()),
            });
        }
    }

    /// Removes the bounds that only repeat the range of a 32-bit float.
    pub(in crate::compat) fn remove_float_range(&mut self) {
        for limit in [&mut self.number.min, &mut self.number.max] {
            limit.take_if(|limit| limit.number.float().abs() >= f64::from(f32::MAX));
        }
    }

    /// Removes the bounds on the number of fields if both are 1. Returns whether they were.
    pub(in crate::compat) fn remove_exactly_one_field(&mut self) -> bool {
        let is_one =
            |limit: Option<Limit>| limit.is_some_and(|limit| limit.number == Number::Whole(1));
        let is_exactly_one = is_one(self.fields.min) && is_one(self.fields.max);
        if is_exactly_one {
            self.fields = Range::default();
        }
        is_exactly_one
    }

    /// Whether an array may have more than `count` items.
    pub(in crate::compat) fn allow_more_items(&self, count: usize) -> bool {
        self.items.max.is_none_or(|max| max.number.float() > count as f64)
    }

    /// Whether a number, or the length of a string, is within the bounds. Any other value is allowed.
    pub(in crate::compat) fn allow(&self, value: &Value) -> bool {
        if let Some(number) = Number::of(value) {
            return self.number.contains(number);
        }
        let Some(text) = value.as_str() else { return true };
        self.length.contains(Number::Whole(text.chars().count() as i128))
    }

    /// Lists the bounds that differ in `new`, among those that apply to one of `types`.
    pub(in crate::compat) fn differences<'l>(
        &'l self,
        new: &'l Self,
        types: Types,
    ) -> Vec<LimitChange<'l>> {
        let mut changes = Vec::new();
        let mut compare = |name: &'static str, old: &'l Range, new: &'l Range, end: End| {
            let old = old.get(end);
            let new = new.get(end);
            let strictness = strictness(old, new, end);
            if strictness.is_ne() {
                changes.push(LimitChange { name, old, new, strictness });
            }
        };

        if types.has(Types::NUMBER) {
            compare("the minimum", &self.number, &new.number, End::Lower);
            compare("the maximum", &self.number, &new.number, End::Upper);
        }
        if types.has(Types::STRING) {
            compare("the minimum length", &self.length, &new.length, End::Lower);
            compare("the maximum length", &self.length, &new.length, End::Upper);
        }
        if types.has(Types::ARRAY) {
            compare("the minimum number of items", &self.items, &new.items, End::Lower);
            compare("the maximum number of items", &self.items, &new.items, End::Upper);
        }
        if types.has(Types::OBJECT) {
            compare("the minimum number of fields", &self.fields, &new.fields, End::Lower);
            compare("the maximum number of fields", &self.fields, &new.fields, End::Upper);
        }
        changes
    }
}

/// Compares an old and a new bound, either of which may be absent: `Less` if the new one excludes
/// more values.
fn strictness(old: Option<&Limit>, new: Option<&Limit>, end: End) -> Ordering {
    // Programs store an integer without bounds in 64 bits, so these bounds equal an absent one.
    let implied = [i64::MIN.into(), i64::MAX.into(), u64::MAX.into()].map(Number::Whole);
    match (old, new) {
        (None, None) => Ordering::Equal,
        (None, Some(bound)) | (Some(bound), None) if implied.contains(&bound.number) => {
            Ordering::Equal
        }
        (None, Some(_)) => Ordering::Less,
        (Some(_), None) => Ordering::Greater,
        (Some(old), Some(new)) => new.order(old, end),
    }
}

/// Returns the least and the greatest value of an integer format, or `None` for any other format.
fn range_of_format(format: &str) -> Option<(Number, Number)> {
    let whole = |min: i128, max: i128| (Number::Whole(min), Number::Whole(max));
    let float = |min: f64, max: f64| (Number::from_float(min), Number::from_float(max));
    let range = match format {
        "int8" => whole(i8::MIN.into(), i8::MAX.into()),
        "int16" => whole(i16::MIN.into(), i16::MAX.into()),
        "int32" => whole(i32::MIN.into(), i32::MAX.into()),
        "int64" => whole(i64::MIN.into(), i64::MAX.into()),
        "uint8" | "u-int8" => whole(0, u8::MAX.into()),
        "uint16" | "u-int16" => whole(0, u16::MAX.into()),
        "uint32" | "u-int32" => whole(0, u32::MAX.into()),
        "uint64" | "u-int64" | "uint" | "u-int" => whole(0, u64::MAX.into()),
        // Documents state these bounds as floats.
        "int128" => float(i128::MIN as f64, i128::MAX as f64),
        "uint128" | "u-int128" => float(0.0, u128::MAX as f64),
        _ => return None,
    };
    Some(range)
}
