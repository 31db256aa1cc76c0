//! The values that a column can hold, in terms of no database.

use serde::{Deserialize, Serialize};

/// The values of a column's type. It is stored in the records of versions.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Capacity {
    /// Whole numbers: the minimum and the maximum.
    Integer(i64, u64),
    /// Exact numbers: the digits before and after the point.
    Decimal(u32, u32),
    /// Texts up to this length.
    Text(u64),
    /// One of these texts.
    Labels(Vec<String>),
    /// A family of types in which a larger size holds the smaller ones: bytes, floats and times.
    Sized(String, u64),
    /// A type that holds only itself, as SQL.
    Other(String),
}

impl Capacity {
    /// Whether it has every value of `other`, in a form that the same code can read and write.
    pub(crate) fn holds(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Integer(min, max), Self::Integer(other_min, other_max)) => {
                min <= other_min && other_max <= max
            }
            (Self::Decimal(whole, fraction), Self::Decimal(other_whole, other_fraction)) => {
                other_whole <= whole && other_fraction <= fraction
            }
            (Self::Text(length), Self::Text(other_length)) => other_length <= length,
            (Self::Text(length), Self::Labels(labels)) => {
                labels.iter().all(|label| label.len() as u64 <= *length)
            }
            (Self::Labels(labels), Self::Labels(other_labels)) => {
                other_labels.iter().all(|label| labels.contains(label))
            }
            (Self::Sized(family, size), Self::Sized(other_family, other_size)) => {
                family == other_family && other_size <= size
            }
            _ => self == other,
        }
    }

    /// Whether it is known to hold the value of a literal.
    pub(crate) fn holds_literal(&self, literal: &str) -> bool {
        match self {
            Self::Integer(min, max) => {
                let range = i128::from(*min)..=i128::from(*max);
                literal.parse::<i128>().is_ok_and(|number| range.contains(&number))
            }
            Self::Text(length) => literal.chars().count() as u64 <= *length,
            Self::Labels(labels) => labels.iter().any(|label| label == literal),
            Self::Decimal(..) | Self::Sized(..) | Self::Other(_) => false,
        }
    }

    /// Whether a field of this type can't read the values that only a wider column holds.
    pub(crate) fn limits_reading(&self) -> bool {
        matches!(self, Self::Integer(..) | Self::Labels(_))
    }
}
