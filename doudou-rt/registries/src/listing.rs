//! Reads the entries of a list one by one, so that an unreadable one hides no other.

use doudou_rt::registry::discover::InvalidEndpoint;
use serde::de::DeserializeOwned;
use serde_json::Value;

/// The JSON pointers to the host and the port of an entry, by which a warning names it.
pub(crate) struct AddressPointers {
    pub(crate) host: &'static str,
    pub(crate) port: &'static str,
}

/// Returns `None` if the list has entries, but none can be read. Such a list doesn't come from a
/// registry.
pub(crate) fn read<T: DeserializeOwned>(
    values: &[Value],
    pointers: &AddressPointers,
) -> Option<Vec<Result<T, InvalidEndpoint>>> {
    let entries: Vec<_> = values
        .iter()
        .map(|value| T::deserialize(value).map_err(|_| unreadable(value, pointers)))
        .collect();
    if entries.is_empty() || entries.iter().any(Result::is_ok) { Some(entries) } else { None }
}

/// Describes an entry that can't be deserialized, with as much of its address as it has.
fn unreadable(entry: &Value, pointers: &AddressPointers) -> InvalidEndpoint {
    let host = entry.pointer(pointers.host).and_then(Value::as_str).unwrap_or_default();
    let port = entry.pointer(pointers.port).and_then(Value::as_i64).unwrap_or_default();
    InvalidEndpoint::new(host, as_port(port), "a field is missing or has another type")
}

/// Returns 0 for a number that is out of range. Both registries accept any number as a port.
pub(crate) fn as_port(number: i64) -> u16 {
    number.try_into().unwrap_or_default()
}
