//! Evaluates values and conditions without a database.

use std::cmp::Ordering;

use bigdecimal::BigDecimal;
use chrono::NaiveDateTime;
use doudou_db::{Bound, Condition};
use rand::RngExt as _;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;

use super::fields::Class;
use super::table::{Any, Pair, Row, column};

/// A value in a form that Rust compares. `NULL` sorts first.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Key {
    Null,
    Number(BigDecimal),
    Time(NaiveDateTime),
    Bytes(Vec<u8>),
}

pub(super) fn number(value: &Bound) -> Option<BigDecimal> {
    match value {
        Bound::Integer(number) => Some((*number).into()),
        Bound::Time(micros) => Some((*micros).into()),
        Bound::Float(number) => (*number).try_into().ok(),
        Bound::Decimal(text) => text.parse().ok(),
        _ => None,
    }
}

impl Pair {
    pub(super) fn key(&self, value: &Bound) -> Key {
        match value {
            Bound::Text(text) if self.field.class == Class::Member => {
                let position = self.field.samples.iter().position(|member| member == value);
                Key::Number(BigDecimal::from(position.unwrap_or_else(|| panic!("{text}")) as u64))
            }
            Bound::Text(text) => Key::Bytes(text.clone().into()),
            Bound::Bytes(bytes) => Key::Bytes(bytes.clone()),
            Bound::Uuid(uuid) => Key::Bytes(uuid.as_bytes().into()),
            Bound::Date(date) => Key::Time((*date).into()),
            Bound::DateTime(time) | Bound::Timestamp(time) => Key::Time(*time),
            _ => number(value).map_or(Key::Null, Key::Number),
        }
    }

    /// Whether the rows sort as their keys do.
    pub(super) fn has_order(&self) -> bool {
        match self.field.class {
            Class::Json => false,
            Class::Text => self.is_on("char varchar text binary varbinary blob set json"),
            _ => true,
        }
    }

    /// Returns whether a value that was read is the given one, reduced to the column's precision.
    pub(super) fn keeps(&self, given: &Bound, stored: &Bound) -> bool {
        let digits =
            self.ty.split(['(', ',', ')']).rev().nth(1).and_then(|digits| digits.parse().ok());
        match (self.key(given), self.key(stored)) {
            (given, stored) if given == stored => true,
            (Key::Time(given), Key::Time(stored)) => {
                let unit = if self.is_on("date") { 86_400 } else { 1 } * 1_000_000_000_i64;
                let digits = if self.ty.contains("time") || self.is_on("date") {
                    digits.unwrap_or(0)
                } else {
                    6
                };
                (0..unit / 10_i64.pow(digits))
                    .contains(&(given - stored).num_nanoseconds().unwrap())
            }
            (Key::Number(given), Key::Number(stored)) => {
                let limit: BigDecimal = match self.ty {
                    "time(0)" => 999_999.into(),
                    "float" | "double" => given.abs() / 10_000_000,
                    _ if self.is_on("decimal") => {
                        BigDecimal::new(5.into(), i64::from(digits.unwrap()) + 1)
                            + given.abs() / 10_000_000
                    }
                    _ if self.ty.contains("int") || self.is_on("bit year") => {
                        BigDecimal::new(5.into(), 1)
                    }
                    _ => 0.into(),
                };
                (given - stored).abs() <= limit
            }
            // The column's type spells the text anew.
            _ => self.field.class == Class::Text && !self.has_order(),
        }
    }
}

/// A random condition.
#[derive(Debug, Clone)]
pub(super) enum Test {
    /// The column compares with the value in one of these ways.
    Compare(usize, &'static [Ordering], Bound),
    In(usize, Vec<Bound>),
    IsNull(usize),
    Not(Box<Self>),
    And(Box<[Self; 2]>),
    Or(Box<[Self; 2]>),
}

const WAYS: [&[Ordering]; 6] = {
    use Ordering::{Equal, Greater, Less};
    [&[Equal], &[Less, Greater], &[Less], &[Less, Equal], &[Greater], &[Equal, Greater]]
};

impl Test {
    /// Returns comparisons of an integer column that differ only in their values: first a number that
    /// the column can't hold, and then each of its samples.
    pub(super) fn odd_then_good(at: usize, pair: &Pair, random: &mut StdRng) -> Vec<Self> {
        let huge = "9".repeat(70);
        let odd =
            ["7.2", "-0.5", "9.999", "15939852599694827531593", "-15939852599694827531593", &huge];
        let odd = Bound::Decimal((*odd.choose(random).unwrap()).to_owned());
        let ways = WAYS.choose(random);
        let is_list = random.random_bool(0.2);
        let test = |value| {
            if is_list {
                Self::In(at, vec![value])
            } else {
                Self::Compare(at, ways.unwrap(), value)
            }
        };
        [odd]
            .into_iter()
            .chain(pair.values.iter().map(|(_, read)| read.clone()))
            .map(test)
            .collect()
    }

    pub(super) fn random(pairs: &[Pair], random: &mut StdRng) -> Self {
        let at = random.random_range(0..pairs.len());
        let ways = *WAYS[..if pairs[at].has_order() { 6 } else { 2 }].choose(random).unwrap();
        let [one, other] = [(); 2].map(|()| pairs[at].values.choose(random).unwrap().1.clone());
        match random.random_range(0..10) {
            0 => Self::In(at, vec![one, other]),
            1 => Self::IsNull(at),
            2 => Self::Not(Box::new(Self::random(pairs, random))),
            3 => Self::And(Box::new([(); 2].map(|()| Self::random(pairs, random)))),
            4 => Self::Or(Box::new([(); 2].map(|()| Self::random(pairs, random)))),
            _ => Self::Compare(at, ways, one),
        }
    }

    /// Evaluates it as SQL does: `None` is unknown.
    pub(super) fn holds(&self, pairs: &[Pair], row: &Row) -> Option<bool> {
        let compare = |at: usize, value| {
            let own = Some(pairs[at].key(&row.values[at])).filter(|key| *key != Key::Null)?;
            Some(own.cmp(&pairs[at].key(value)))
        };
        let either = |tests: &[Self; 2], decisive: bool| {
            let results = tests.each_ref().map(|test| test.holds(pairs, row));
            if results.contains(&Some(decisive)) {
                Some(decisive)
            } else {
                results[0].and(results[1])
            }
        };
        match self {
            Self::Compare(at, ways, value) => Some(ways.contains(&compare(*at, value)?)),
            Self::In(at, values) => values
                .iter()
                .try_fold(false, |any, value| Some(compare(*at, value)?.is_eq() || any)),
            Self::IsNull(at) => Some(row.values[*at] == Bound::Null),
            Self::Not(test) => test.holds(pairs, row).map(|holds| !holds),
            Self::And(tests) => either(tests, false),
            Self::Or(tests) => either(tests, true),
        }
    }

    pub(super) fn condition(&self) -> Condition<Row> {
        use Ordering::{Equal, Greater, Less};
        match self {
            Self::Compare(at, ways, value) => {
                let column = column(*at);
                let value = Any(value.clone());
                match ways {
                    [Equal] => column.eq(value),
                    [Less, Greater] => column.ne(value),
                    [Less] => column.lt(value),
                    [Less, Equal] => column.le(value),
                    [Greater] => column.gt(value),
                    _ => column.ge(value),
                }
            }
            Self::In(at, values) => column(*at).is_in(values.iter().cloned().map(Any)),
            Self::IsNull(at) => column(*at).is_null(),
            Self::Not(test) => test.condition().not(),
            Self::And(tests) => tests[0].condition().and(tests[1].condition()),
            Self::Or(tests) => tests[0].condition().or(tests[1].condition()),
        }
    }
}
