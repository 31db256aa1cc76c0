//! The garde rule for lists without duplicates.

use std::collections::HashSet;

use serde::Serialize;
use serde_json::Value;

/// Checks that the items of a list differ as JSON. Write `#[garde(custom(doudou_rt::unique))]` on
/// a list or an optional list; the document then has `uniqueItems`.
///
/// ```
/// assert!(doudou_rt::unique(&[1.5, 2.5], &()).is_ok());
/// assert!(doudou_rt::unique(&Some(["a", "b", "a"]), &()).is_err());
/// ```
///
/// # Errors
/// An item equals an earlier one.
pub fn unique<T: Serialize + ?Sized, C>(list: &T, _context: &C) -> garde::Result {
    let Ok(Value::Array(items)) = serde_json::to_value(list) else { return Ok(()) };
    let mut seen = HashSet::new();
    match items.iter().position(|item| !seen.insert(item)) {
        Some(index) => Err(garde::Error::new(format!("the item at index {index} is a duplicate"))),
        None => Ok(()),
    }
}
