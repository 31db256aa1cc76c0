//! Ranges of numbers, lengths and counts.

use std::cmp::Ordering;
use std::fmt;

use serde_json::Value;

use super::alternative::Types;
use crate::compat::document::Node;

/// A JSON number. Integers are exact.
#[derive(Debug, Clone, Copy)]
pub(in crate::compat) enum Number {
    Whole(i128),
    Float(f64),
}

impl Number {
    pub(in crate::compat) fn of(value: &Value) -> Option<Self> {
        let whole = value.as_i64().map(i128::from).or_else(|| value.as_u64().map(i128::from));
        whole.map(Self::Whole).or_else(|| value.as_f64().map(Self::from_float))
    }

    /// Converts a float. `1.0` counts as an integer.
    fn from_float(float: f64) -> Self {
        const EXACT: f64 = 9_007_199_254_740_992.0; // 2^53
        if float.fract() == 0.0 && float.abs() <= EXACT {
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

impl Limit {
    /// Orders bounds by strictness: `Less` if `self` excludes more values.
    fn order(&self, other: &Self, upper: bool) -> Ordering {
        // No float lies between an exclusive bound and its neighbour.
        let is_neighbour = |open: &Self, closed: &Self| {
            let bound = open.number.float();
            let closed = closed.number.float();
            open.exclusive && closed == if upper { bound.next_down() } else { bound.next_up() }
        };
        if self.exclusive != other.exclusive
            && (is_neighbour(self, other) || is_neighbour(other, self))
        {
            return Ordering::Equal;
        }
        let order = self.number.order(other.number);
        let order = if upper { order } else { order.reverse() };
        order.then(other.exclusive.cmp(&self.exclusive))
    }
}

impl fmt::Display for Limit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.number, if self.exclusive { ", exclusive" } else { "" })
    }
}

/// The bounds that a schema can set: keyword, name in messages, and whether it is an upper bound.
pub(in crate::compat) const LIMITS: [(&str, &str, bool); 8] = [
    ("minimum", "the minimum", false),
    ("maximum", "the maximum", true),
    ("minLength", "the minimum length", false),
    ("maxLength", "the maximum length", true),
    ("minItems", "the minimum number of items", false),
    ("maxItems", "the maximum number of items", true),
    ("minProperties", "the minimum number of fields", false),
    ("maxProperties", "the maximum number of fields", true),
];

/// Number of entries at the start of `LIMITS` that bound a number. The others bound a length or a
/// count.
const OF_NUMBERS: usize = 2;

/// All bounds of a value, in the order of [`LIMITS`].
#[derive(Debug, Clone, Default)]
pub(in crate::compat) struct Limits([Option<Limit>; LIMITS.len()]);

impl Limits {
    /// Merges the bounds of a schema.
    pub(in crate::compat) fn add(&mut self, node: &Node<'_>) {
        for (index, (keyword, _, upper)) in LIMITS.into_iter().enumerate() {
            let number = node.value.get(keyword).and_then(Number::of);
            if index >= OF_NUMBERS {
                let number = number.filter(|number| upper || *number != Number::Whole(0));
                self.tighten(index, number, false);
                continue;
            }
            let exclusive = if upper { "exclusiveMaximum" } else { "exclusiveMinimum" };
            // Exclusiveness is a flag in OpenAPI 3.0, and a separate number in 3.1.
            self.tighten(index, number, node.flag(exclusive));
            let own = node.value.get(exclusive).and_then(Number::of);
            self.tighten(index, own, true);
        }
    }

    /// Narrows the bounds to the range of an integer format such as `int32`. Returns `false` for
    /// any other format.
    pub(in crate::compat) fn add_format(&mut self, format: &str) -> bool {
        let unsigned = format.strip_prefix("uint").or_else(|| format.strip_prefix("u-int"));
        let Some(bits) = unsigned.or_else(|| format.strip_prefix("int")) else { return false };
        let signed = unsigned.is_none();
        if bits == "128" {
            // Documents state these bounds as floats.
            let [least, most] =
                if signed { [i128::MIN as f64, i128::MAX as f64] } else { [0.0, u128::MAX as f64] };
            self.tighten(0, Some(Number::from_float(least)), false);
            self.tighten(1, Some(Number::from_float(most)), false);
            return true;
        }
        let (least, most) = match (bits, signed) {
            ("8", true) => (i8::MIN.into(), i8::MAX.into()),
            ("16", true) => (i16::MIN.into(), i16::MAX.into()),
            ("32", true) => (i32::MIN.into(), i32::MAX.into()),
            ("64", true) => (i64::MIN.into(), i128::from(i64::MAX)),
            ("8", false) => (0, u8::MAX.into()),
            ("16", false) => (0, u16::MAX.into()),
            ("32", false) => (0, u32::MAX.into()),
            ("64" | "", false) => (0, u64::MAX.into()),
            _ => return false,
        };
        self.tighten(0, Some(Number::Whole(least)), false);
        self.tighten(1, Some(Number::Whole(most)), false);
        true
    }

    /// Makes integer bounds inclusive: `> 0` becomes `>= 1`.
    pub(in crate::compat) fn settle_whole(&mut self) {
        for (limit, step) in self.0.iter_mut().take(OF_NUMBERS).zip([1, -1]) {
            let Some(Limit { number, exclusive }) = limit else { continue };
            *number = match *number {
                Number::Whole(whole) => Number::Whole(whole + if *exclusive { step } else { 0 }),
                Number::Float(float) if step > 0 => Number::from_float(float.ceil()),
                Number::Float(float) => Number::from_float(float.floor()),
            };
            *exclusive = false;
        }
    }

    /// Removes the bounds that only repeat the range of a 32-bit float.
    pub(in crate::compat) fn remove_float_range(&mut self) {
        for limit in &mut self.0[..OF_NUMBERS] {
            limit.take_if(|limit| limit.number.float().abs() >= f32::MAX.into());
        }
    }

    /// Removes the bounds on the number of fields if both are 1. Returns whether they were.
    pub(in crate::compat) fn remove_exactly_one_field(&mut self) -> bool {
        let [.., least, most] = &mut self.0;
        let found = [*least, *most].map(|bound| bound.map(|bound| bound.number))
            == [Some(Number::Whole(1)); 2];
        if found {
            *least = None;
            *most = None;
        }
        found
    }

    /// Whether an array may have more than `count` items.
    pub(in crate::compat) fn allow_more_items(&self, count: usize) -> bool {
        let [.., most, _, _] = &self.0;
        most.is_none_or(|most| most.number.float() > count as f64)
    }

    /// Whether a number, or the length of a string, is within the bounds.
    pub(in crate::compat) fn allow(&self, value: &Value) -> bool {
        let (first, number) = match (Number::of(value), value.as_str()) {
            (Some(number), _) => (0, number),
            (_, Some(text)) => (OF_NUMBERS, Number::Whole(text.chars().count() as i128)),
            _ => return true,
        };
        let value = Limit { number, exclusive: false };
        let mut ends = self.0[first..].iter().zip([false, true]);
        ends.all(|(limit, upper)| limit.is_none_or(|limit| value.order(&limit, upper).is_le()))
    }

    fn tighten(&mut self, index: usize, number: Option<Number>, exclusive: bool) {
        let Some(number) = number else { return };
        let limit = Limit { number, exclusive };
        let (_, _, upper) = LIMITS[index];
        if self.0[index].as_ref().is_none_or(|known| limit.order(known, upper).is_lt()) {
            self.0[index] = Some(limit);
        }
    }

    /// Lists the differing bounds of these types: the name, both values, and their strictness.
    pub(in crate::compat) fn differences<'l>(
        &'l self,
        new: &'l Self,
        types: Types,
    ) -> impl Iterator<Item = (&'static str, [Option<&'l Limit>; 2], Ordering)> {
        let pairs = self.0.iter().zip(&new.0).zip(LIMITS);
        let bounded = [Types::NUMBER, Types::STRING, Types::ARRAY, Types::OBJECT];
        let pairs = pairs.enumerate().filter(move |(index, _)| types.has(bounded[index / 2]));
        // Programs store an integer without bounds in 64 bits.
        let implied = [i64::MIN.into(), i64::MAX.into(), u64::MAX.into()].map(Number::Whole);
        pairs.filter_map(move |(_, ((old, new), (_, called, upper)))| {
            let order = match (old, new) {
                (None, None) => Ordering::Equal,
                (None, Some(bound)) | (Some(bound), None) if implied.contains(&bound.number) => {
                    Ordering::Equal
                }
                (None, Some(_)) => Ordering::Less,
                (Some(_), None) => Ordering::Greater,
                (Some(old), Some(new)) => new.order(old, upper),
            };
            order.is_ne().then_some((called, [old.as_ref(), new.as_ref()], order))
        })
    }
}
