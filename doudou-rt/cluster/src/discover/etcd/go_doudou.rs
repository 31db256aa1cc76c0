//! The etcd records of go-doudou 2, which uses etcd's `naming/endpoints` package.

use serde_json::{Value as Json, json};

use super::super::base_url;
use super::fields::Value;
use crate::Endpoint;
use crate::hash::hash;

/// Returns the last part of an endpoint's key: `host:port`.
pub(super) fn node_name(endpoint: &Endpoint) -> Result<String, String> {
    let url = base_url::parse(&endpoint.base_url)?;
    Ok(format!("{}:{}", url.host, url.port.unwrap_or_else(|| url.default_port())))
}

pub(super) fn encode(value: &Value) -> String {
    // go-doudou's client panics without `weight` or `rootPath`, and ignores the other fields.
    let mut metadata = json!({
        "weight": value.weight,
        "rootPath": value.root_path,
        "https": value.https,
        "zone": value.zone,
        "draining": value.draining,
        "registered_at": value.registered_at,
    });
    if value.unready {
        metadata["unready"] = true.into();
    }
    let address = format!("{}:{}", value.host, value.port);
    json!({ "Op": 0, "Addr": address, "Metadata": metadata }).to_string()
}

/// Decodes a record. The caller validates the fields.
pub(super) fn decode(bytes: &[u8]) -> Result<Value, String> {
    let record: Json = serde_json::from_slice(bytes).map_err(|error| error.to_string())?;
    if record.get("Op").is_some_and(|op| op != 0) {
        return Err("`Op` isn't 0, which adds an endpoint".to_owned());
    }
    let (host, port) = host_and_port(&record).ok_or("`Addr` isn't `host:port`")?;
    let weight: u32 = match metadata(&record, "weight") {
        Some(text) => {
            text.parse().map_err(|_| "`weight` isn't a whole number from 0 to 4294967295")?
        }
        None => 1,
    };
    let is_true = |name: &str| metadata(&record, name).is_some_and(|text| text == "true");
    Ok(Value {
        host,
        port,
        https: is_true("https"),
        root_path: metadata(&record, "rootPath").unwrap_or_default(),
        weight,
        zone: metadata(&record, "zone").unwrap_or_default(),
        draining: is_true("draining"),
        unready: is_true("unready"),
        registered_at: registered_at(&record),
        callee: None,
    })
}

fn host_and_port(record: &Json) -> Option<(String, u16)> {
    let address = record.get("Addr")?.as_str()?;
    // go-doudou writes IPv6 addresses without brackets.
    let (host, port) = address.rsplit_once(':')?;
    Some((host.to_owned(), port.parse().ok()?))
}

/// Returns a field of `Metadata` as text, whatever its JSON type, because go-doudou turns the
/// values that a program sets into strings.
fn metadata(record: &Json, name: &str) -> Option<String> {
    match record.get("Metadata")?.get(name)? {
        Json::Null => None,
        Json::String(text) => Some(text.clone()),
        other => Some(other.to_string()),
    }
}

/// Returns a number that changes when the node restarts, or 0 if the record has no start time.
fn registered_at(record: &Json) -> u64 {
    if let Some(text) = metadata(record, "registered_at")
        && let Ok(unix_millis) = text.parse()
    {
        return unix_millis;
    }
    // go-doudou's `registerAt` is a local time. Its hash is enough to detect a restart.
    metadata(record, "registerAt").map_or(0, |time| hash(time.as_bytes()))
}

#[cfg(test)]
mod tests {
    use super::super::EtcdFormat::GoDoudou;
    use super::super::value::{read, write};
    use crate::{Endpoint, EndpointState};

    #[test]
    fn records_are_validated() {
        for (record, expected) in [
            (r#"{"Op":0,"Addr":"a:1","Metadata":null}"#, Some(("http://a:1", 1))),
            (r#"{"Addr":"fd00::1:80","Metadata":{"weight":"3"}}"#, Some(("http://[fd00::1]", 3))),
            (r#"{"Addr":"[::1]:1","Metadata":{"rootPath":"/"}}"#, Some(("http://[::1]:1", 1))),
            (r#"{"Op":1,"Addr":"a:1"}"#, None),
            (r#"{"Addr":"a"}"#, None),
            (r#"{"Addr":"a/b:1"}"#, None),
            (r#"{"Addr":"a:1","Metadata":{"weight":-1}}"#, None),
            (r#"{"Addr":"a:1","Metadata":{"rootPath":"@b"}}"#, None),
            ("[]", None),
        ] {
            let found = read(GoDoudou, "a", record.as_bytes()).ok();
            assert_eq!(
                found.as_ref().map(|endpoint| (&*endpoint.base_url, endpoint.weight)),
                expected,
                "{record}"
            );
        }
    }

    #[test]
    fn no_field_is_lost_between_doudou_nodes() {
        for state in [EndpointState::Draining, EndpointState::Unready] {
            let endpoint = Endpoint {
                id: "a#17".into(),
                weight: 3,
                zone: "eu-1".into(),
                state,
                ..Endpoint::new("https://[::1]:6060/api")
            };
            let record = write(GoDoudou, &endpoint, 17).unwrap();
            assert_eq!(read(GoDoudou, "a", record.as_bytes()), Ok(endpoint));
        }
    }
}
