//! serde `with` modules that write times, ids and decimals as Java's Jackson does.
//!
//! ```
//! use serde::{Deserialize, Serialize};
//!
//! #[derive(Debug, PartialEq, Serialize, Deserialize)]
//! struct Order {
//!     #[serde(with = "doudou_rt::jackson::long_as_string")]
//!     id: i64,
//!     #[serde(default, with = "doudou_rt::jackson::long_as_string")]
//!     items: Option<Vec<i64>>,
//! }
//!
//! let order = Order { id: 9_007_199_254_740_993, items: Some(vec![1]) };
//! let json = serde_json::to_string(&order).unwrap();
//! assert_eq!(json, r#"{"id":"9007199254740993","items":["1"]}"#);
//! assert_eq!(serde_json::from_str::<Order>(&json).unwrap(), order);
//! ```
//!
//! Each module also takes an `Option`, a [`Maybe`](crate::Maybe) or a `Vec` of its types. An optional
//! field needs `default`. The generator knows the modules, so a field needs no `#[schema]`.
//!
//! A time is chrono's `NaiveDateTime` or `DateTime`. A time without an offset is in the zone that the
//! service's database declares, or else in UTC. All three modules read every time that `#[lenient]`
//! reads, except for arrays.

mod read;
mod write;

/// The spelling of a value in JSON.
#[derive(Clone, Copy, PartialEq)]
enum Format {
    DateTime,
    IsoUtc,
    Timestamp,
    LongAsString,
    Decimal,
}

macro_rules! modules {
    ($($(#[$docs:meta])* $name:ident = $format:ident;)*) => {$(
        $(#[$docs])*
        pub mod $name {
            use serde::de::DeserializeOwned;
            use serde::{Deserializer, Serialize, Serializer};

            /// Writes a value in this format.
            ///
            /// # Errors
            /// The value has another type, or is a time outside of the years 0 to 9999.
            pub fn serialize<T: Serialize, S: Serializer>(
                value: &T,
                serializer: S,
            ) -> Result<S::Ok, S::Error> {
                super::write::serialize(super::Format::$format, value, serializer)
            }

            /// Reads a value in this format, or in the usual one of its type.
            ///
            /// # Errors
            /// The input is neither.
            pub fn deserialize<'de, T: DeserializeOwned, D: Deserializer<'de>>(
                deserializer: D,
            ) -> Result<T, D::Error> {
                super::read::deserialize(super::Format::$format, deserializer)
            }
        }
    )*};
}

modules! {
    /// A local time in whole seconds, as the pattern `yyyy-MM-dd HH:mm:ss` writes it.
    datetime = DateTime;
    /// A time in UTC with milliseconds, such as `2026-01-31T02:00:00.000+00:00`. This is Spring
    /// Boot's default for a `java.util.Date`.
    iso_utc = IsoUtc;
    /// A time as a number: the milliseconds since 1970.
    timestamp = Timestamp;
    /// An integer as a string, because JavaScript rounds numbers above 2^53. It reads numbers too.
    long_as_string = LongAsString;
    /// A `Decimal` or `BigDecimal` as a JSON number with all its digits, such as `19.90`.
    decimal = Decimal;
}
