//! Conversions between Rust types and stored values.

mod bound;
mod cell;
mod field;
mod finite;
mod json;
mod list;
mod names;
mod rounding;
mod row;
mod times;
mod traits;
mod types;

pub use bound::Bound;
pub(crate) use bound::iso_text;
pub use cell::Cell;
pub(crate) use cell::{Content, parse_date_time};
pub use field::{FieldKind, FieldType, kind_of};
pub use json::{Document, Json};
pub(crate) use list::{from_hex, to_hex};
pub use row::{Arguments, Cells, Read};
pub(crate) use row::{Fetched, ResultRows, UnexpectedNull, argument};
pub use traits::{Field, Number, Value};
