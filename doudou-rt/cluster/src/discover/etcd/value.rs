//! The JSON value stored for a node. Other programs may write it, so it is validated.

use super::super::base_url;
use super::fields::Value;
use super::{EtcdFormat, go_doudou};
use crate::{Endpoint, EndpointState};

/// The largest value that is read, in bytes.
const LARGEST: usize = 64 << 10;

/// The longest name or zone, in bytes.
const LONGEST: usize = 255;

/// Checks the name of a service or a node.
pub(super) fn check_name(name: &str) -> Result<(), &'static str> {
    let is_name = matches!(name.len(), 1..=LONGEST)
        && !name.contains('/')
        && !name.contains(char::is_control);
    if is_name {
        Ok(())
    } else {
        Err("must be 1 to 255 bytes without slashes and control characters")
    }
}

/// Encodes an endpoint and its start time, in Unix milliseconds.
pub(super) fn write(
    format: EtcdFormat,
    endpoint: &Endpoint,
    registered_at: u64,
) -> Result<String, String> {
    let url = base_url::parse(&endpoint.base_url)?;
    if url.user.is_some() {
        return Err("its base URL must not contain a user or password".to_owned());
    }
    let value = Value {
        port: url.port.unwrap_or_else(|| url.default_port()),
        host: url.host,
        https: url.https,
        root_path: url.root_path,
        weight: endpoint.weight,
        zone: endpoint.zone.to_string(),
        draining: endpoint.state == EndpointState::Draining,
        unready: endpoint.state == EndpointState::Unready,
        registered_at,
        callee: endpoint.callee,
    };
    let text = match format {
        EtcdFormat::Doudou => serde_json::to_string(&value).map_err(|error| error.to_string())?,
        EtcdFormat::GoDoudou => go_doudou::encode(&value),
    };
    // Reject values that readers would skip.
    read(format, "", text.as_bytes())?;
    Ok(text)
}

/// Reads the value of a node.
///
/// # Errors
///
/// Fails if the value is too large, is not JSON or has an invalid field.
pub(super) fn read(format: EtcdFormat, name: &str, value: &[u8]) -> Result<Endpoint, String> {
    if value.len() > LARGEST {
        return Err(format!("the value has {} bytes, but the limit is {LARGEST}", value.len()));
    }
    let value = match format {
        EtcdFormat::Doudou => serde_json::from_slice(value).map_err(|error| error.to_string())?,
        EtcdFormat::GoDoudou => go_doudou::decode(value)?,
    };
    let scheme = if value.https { "https" } else { "http" };
    let address = Endpoint::at(scheme, &value.host, value.port, &value.root_path);
    let mut endpoint = address.map_err(|error| error.reason)?;
    if value.zone.len() > LONGEST || value.zone.contains(char::is_control) {
        return Err("`zone` has more than 255 bytes, or control characters".to_owned());
    }
    endpoint.id = format!("{name}#{}", value.registered_at).into();
    endpoint.weight = value.weight;
    endpoint.zone = value.zone.into();
    endpoint.callee = value.callee;
    if value.draining {
        endpoint.state = EndpointState::Draining;
    } else if value.unready {
        endpoint.state = EndpointState::Unready;
    }
    Ok(endpoint)
}

#[cfg(test)]
mod tests {
    use super::EtcdFormat::Doudou;
    use super::*;

    #[test]
    fn the_released_format_is_read_and_written() {
        let released = concat!(
            r#"{"host":"10.0.0.7","port":6060,"https":true,"root_path":"/api","#,
            r#""weight":3,"zone":"eu-1","draining":true,"registered_at":17}"#
        );
        let endpoint = Endpoint {
            id: "a#17".into(),
            weight: 3,
            zone: "eu-1".into(),
            state: EndpointState::Draining,
            ..Endpoint::new("https://10.0.0.7:6060/api")
        };
        assert_eq!(write(Doudou, &endpoint, 17).unwrap(), released);
        assert_eq!(read(Doudou, "a", released.as_bytes()).unwrap(), endpoint);
    }

    #[test]
    fn endpoints_round_trip() {
        let endpoint = Endpoint {
            weight: 0,
            zone: "eu \"1\"".into(),
            state: EndpointState::Draining,
            ..Endpoint::new("https://[::1]:6060/api")
        };
        let text = write(Doudou, &endpoint, 17).unwrap();
        let read = read(Doudou, "a", text.as_bytes()).unwrap();
        assert_eq!(&*read.id, "a#17");
        assert_eq!(Endpoint { id: endpoint.id.clone(), ..read }, endpoint);
    }

    #[test]
    fn a_host_and_a_port_are_enough_and_what_is_unknown_is_ignored() {
        for (text, base_url) in [
            (r#"{"host":"A.svc","port":80}"#, "http://a.svc"),
            (r#"{"host":"::1","port":1,"more":[{}]}"#, "http://[::1]:1"),
            (r#"{"host":"[::1]","port":1}"#, "http://[::1]:1"),
            (r#"{"host":"10.0.0.7","port":6060,"root_path":"/api/"}"#, "http://10.0.0.7:6060/api"),
        ] {
            let endpoint = read(Doudou, "a", text.as_bytes()).unwrap();
            assert_eq!(endpoint, Endpoint { id: "a#0".into(), ..Endpoint::new(base_url) });
        }
    }

    #[test]
    fn malformed_values_are_rejected() {
        for junk in [
            "",
            "null",
            "[]",
            "\u{0}",
            r#"{"host":"a"}"#,
            r#"{"host":"a","port":0}"#,
            r#"{"host":"a","port":65536}"#,
            r#"{"host":"a","port":-1}"#,
            r#"{"host":"","port":1}"#,
            r#"{"host":"a/b","port":1}"#,
            r#"{"host":"a@b","port":1}"#,
            r#"{"host":"a:1","port":1}"#,
            r#"{"host":"a b","port":1}"#,
            r#"{"host":"a\r\nx: y","port":1}"#,
            r#"{"host":"[::1","port":1}"#,
            r#"{"host":"a","port":1,"root_path":"api"}"#,
            r#"{"host":"a","port":1,"root_path":"/a?b"}"#,
            r#"{"host":"a","port":1,"root_path":"/../x"}"#,
            r#"{"host":"a","port":1,"root_path":"//b"}"#,
            r#"{"host":"a","port":1,"root_path":"/go-doudou"}"#,
            r#"{"host":"a","port":1,"zone":"\u0007"}"#,
            r#"{"host":"a","port":1,"weight":-1}"#,
            r#"{"host":"a","port":1,"weight":4294967296}"#,
            r#"{"host":"a","port":1,"https":"yes"}"#,
        ] {
            assert!(read(Doudou, "a", junk.as_bytes()).is_err(), "{junk}");
        }
        let long = |name: &str, bytes| {
            let text = "z".repeat(bytes);
            format!(r#"{{"host":"a","port":1,"{name}":"/{text}"}}"#)
        };
        for junk in [long("zone", 255), long("root_path", 255), long("more", LARGEST)] {
            assert!(read(Doudou, "a", junk.as_bytes()).is_err());
        }
        assert!(read(Doudou, "a", long("zone", 254).as_bytes()).is_ok());
        assert!(read(Doudou, "a", &[0xff, 0xfe]).is_err());
        assert!(read(Doudou, "a", b"[".repeat(LARGEST).as_slice()).is_err());
    }
}
