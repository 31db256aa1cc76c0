//! The column types of the Rust types whose mapping a package can choose.

use super::ColumnType;

/// The default column types of times and decimals.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mapping {
    /// `wide-columns = false`: whole seconds, instants from 1970 to 2038, and decimals up to 9999.99.
    Narrow,
    /// The default: microseconds, years up to 9999, and decimals with 18 digits.
    Wide,
}

impl Mapping {
    /// Returns the type of a decimal.
    pub fn decimal(self) -> ColumnType {
        let (precision, scale) = match self {
            Self::Narrow => (6, 2),
            // SQLite sums decimals as 64-bit integers, which hold 18 digits.
            Self::Wide => (18, 4),
        };
        ColumnType::Decimal { precision, scale, unsigned: false, zerofill: false }
    }

    /// Returns the type of a time of day or a duration.
    pub fn time(self) -> ColumnType {
        ColumnType::Time(self.fractional_digits())
    }

    /// Returns the type of a date and time without a zone.
    pub fn date_time(self) -> ColumnType {
        ColumnType::DateTime(self.fractional_digits())
    }

    /// Returns the type of a date and time with a zone. It is stored in UTC.
    pub fn instant(self) -> ColumnType {
        match self {
            Self::Narrow => ColumnType::Timestamp(0),
            Self::Wide => self.date_time(),
        }
    }

    fn fractional_digits(self) -> u8 {
        match self {
            Self::Narrow => 0,
            Self::Wide => 6,
        }
    }
}
