//! Conversions between Rust types and stored values.

mod bound;
mod cell;
mod row;
mod times;
mod traits;
mod types;

pub use bound::Bound;
pub use cell::Cell;
pub(crate) use row::Row;
pub use row::{Arguments, Cells, Read};
pub use traits::{Field, Number, Value};
pub use types::Json;
