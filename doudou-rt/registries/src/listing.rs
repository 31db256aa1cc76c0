//! Reads the entries of a list one by one, so that an unreadable one hides no other.

use doudou_rt::registry::discover::InvalidEndpoint;
use serde::de::DeserializeOwned;
use serde_json::Value;

/// The JSON pointers to the host and the port of an entry, by which a warning names it.
pub(crate) type AddressPointers = [&'static str; 2];

/// Returns `None` if the list has entries, but none can be read. It then isn't that of a registry.
pub(crate) fn read<T: DeserializeOwned>(
    values: &[Value],
    [host, port]: AddressPointers,
) -> Option<Vec<Result<T, InvalidEndpoint>>> {
    let unreadable = |value: &Value| {
        let host = value.pointer(host).and_then(Value::as_str).unwrap_or_default();
        let port = value.pointer(port).and_then(Value::as_i64).unwrap_or_default();
        InvalidEndpoint::new(host, as_port(port), "a field is missing or has another type")
    };
    let entries: Vec<_> =
        values.iter().map(|value| T::deserialize(value).map_err(|_| unreadable(value))).collect();
    if entries.is_empty() || entries.iter().any(Result::is_ok) { Some(entries) } else { None }
}

/// Both registries accept any number as a port. Returns 0 for one that is none.
pub(crate) fn as_port(number: i64) -> u16 {
    number.try_into().unwrap_or_default()
}
