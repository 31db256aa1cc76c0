//! Node metadata and its encoding.

use std::net::SocketAddr;

use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};

use super::wire::{Fields, FieldsWriter, number};
use crate::syntax::{is_host_name, is_root_path};

/// Metadata that a node publishes to the cluster. At most 64 KiB when encoded.
///
/// Records from peers are validated: strings are bounded and have no control characters, the host
/// and root path are well formed, and the data is JSON.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Record {
    /// The value of `GDD_REGISTER_AS` or `GDD_SERVICE_NAME`, or else the names of the services.
    pub service: String,
    /// Services offered by the node, in routing order.
    pub services: Vec<ServedService>,
    /// Whether the services use HTTPS.
    pub https: bool,
    /// Advertised host name. With `None`, callers use the IP address of the gossip socket.
    pub host: Option<String>,
    /// Port at which callers reach the services, or 0 for a node without any.
    pub port: u16,
    /// Port of `/go-doudou/`, or `None` if the management pages are disabled.
    pub manage_port: Option<u16>,
    /// Path prefix of the services (`GDD_ROUTE_ROOT_PATH`), such as `/api`. Empty if not set.
    pub root_path: String,
    /// Relative share of requests (`GDD_WEIGHT` or `GDD_MEM_WEIGHT`).
    pub weight: u32,
    /// Zone of the node (`GDD_MEM_ZONE`). Empty if not set.
    pub zone: String,
    /// Whether the node is shutting down and should get no new requests.
    pub draining: bool,
    /// Whether a readiness check of the node fails, or has yet to pass. Nodes before 0.1.10 never
    /// set it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unready: bool,
    /// Whether the node checks and removes the header that names a callee. One that doesn't could
    /// forward it to another service.
    #[doc(hidden)]
    #[serde(skip)]
    pub checks_callee: bool,
    /// Start time of the node, in Unix milliseconds.
    pub registered_at: u64,
    /// The version of the runtime.
    pub doudou_version: String,
    /// The version of the compiler.
    pub rust_version: String,
    /// User that built the program. Empty if not set.
    pub build_user: String,
    /// Build time. Empty if not set.
    pub build_time: String,
    /// Application data as JSON. Empty if not set.
    pub data: String,
}

/// A service that a node serves.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ServedService {
    /// Name of the service trait, unless `GDD_REGISTER_AS` replaces it.
    pub name: String,
    /// Version of the OpenAPI document. Empty if there is none.
    pub version: String,
}

impl Record {
    /// Returns the base URL of the services, without a trailing slash, for a node with the gossip
    /// address `address`. Returns `None` for a node without services.
    #[must_use]
    pub fn base_url(&self, address: SocketAddr) -> Option<String> {
        if self.port == 0 {
            return None;
        }
        Some(self.url(address, self.port))
    }

    /// Returns the base URL for `/go-doudou/`, or `None` if the management pages are disabled.
    #[must_use]
    pub fn manage_url(&self, address: SocketAddr) -> Option<String> {
        Some(self.url(address, self.manage_port?))
    }

    /// Returns whether the node offers the named service, ignoring ASCII case.
    #[must_use]
    pub fn serves(&self, service: &str) -> bool {
        self.names().any(|name| name.eq_ignore_ascii_case(service))
    }

    /// Returns the names under which clients find the node.
    pub(crate) fn names(&self) -> impl Iterator<Item = &str> {
        self.services.iter().map(|service| &*service.name).chain([&*self.service])
    }

    /// Maximum size of an encoded record, in bytes.
    pub(crate) const MAX_LEN: usize = 64 << 10;

    /// Encodes the record. Fails if peers would reject it.
    pub(crate) fn encode(&self) -> Result<Vec<u8>, RecordError> {
        self.check()?;
        let mut fields = FieldsWriter::default();
        fields.text(tag::SERVICE, &self.service);
        for service in &self.services {
            let mut inner = FieldsWriter::default();
            inner.text(tag::NAME, &service.name);
            inner.text(tag::VERSION, &service.version);
            fields.bytes(tag::SERVICES, &inner.finish());
        }
        fields.number(tag::HTTPS, self.https.into());
        fields.text(tag::HOST, self.host.as_deref().unwrap_or_default());
        fields.number(tag::PORT, self.port.into());
        fields.number(tag::MANAGE_PORT, self.manage_port.unwrap_or_default().into());
        fields.text(tag::ROOT_PATH, &self.root_path);
        fields.number(tag::WEIGHT, self.weight.into());
        fields.text(tag::ZONE, &self.zone);
        fields.number(tag::DRAINING, self.draining.into());
        fields.number(tag::REGISTERED_AT, self.registered_at);
        fields.text(tag::DOUDOU_VERSION, &self.doudou_version);
        fields.text(tag::RUST_VERSION, &self.rust_version);
        fields.text(tag::BUILD_USER, &self.build_user);
        fields.text(tag::BUILD_TIME, &self.build_time);
        fields.text(tag::DATA, &self.data);
        fields.number(tag::UNREADY, self.unready.into());
        fields.number(tag::CHECKS_CALLEE, self.checks_callee.into());
        let bytes = fields.finish();
        if bytes.len() > Self::MAX_LEN {
            return Err(RecordError::TooLarge { bytes: bytes.len() });
        }
        Ok(bytes)
    }

    /// Decodes and validates a record. Unknown fields are ignored.
    pub(crate) fn decode(bytes: &[u8]) -> Result<Self, RecordError> {
        if bytes.len() > Self::MAX_LEN {
            return Err(RecordError::TooLarge { bytes: bytes.len() });
        }
        let mut record = Self::default();
        for field in Fields(bytes) {
            let (tag, value) = field.ok_or(RecordError::Malformed)?;
            match tag {
                tag::SERVICE => record.service = text(value)?,
                tag::SERVICES if record.services.len() < MAX_SERVICES => {
                    record.services.push(ServedService::decode(value)?);
                }
                tag::SERVICES => return Err(RecordError::Malformed),
                tag::HTTPS => record.https = numeral::<u8>(value)? != 0,
                tag::HOST => record.host = Some(text(value)?),
                tag::PORT => record.port = numeral(value)?,
                tag::MANAGE_PORT => record.manage_port = Some(numeral(value)?),
                tag::ROOT_PATH => record.root_path = text(value)?,
                tag::WEIGHT => record.weight = numeral(value)?,
                tag::ZONE => record.zone = text(value)?,
                tag::DRAINING => record.draining = numeral::<u8>(value)? != 0,
                tag::REGISTERED_AT => record.registered_at = numeral(value)?,
                tag::DOUDOU_VERSION => record.doudou_version = text(value)?,
                tag::RUST_VERSION => record.rust_version = text(value)?,
                tag::BUILD_USER => record.build_user = text(value)?,
                tag::BUILD_TIME => record.build_time = text(value)?,
                tag::DATA => record.data = text(value)?,
                tag::UNREADY => record.unready = numeral::<u8>(value)? != 0,
                tag::CHECKS_CALLEE => record.checks_callee = numeral::<u8>(value)? != 0,
                _ => {}
            }
        }
        record.check()?;
        Ok(record)
    }

    /// Validates the fields.
    pub(crate) fn check(&self) -> Result<(), RecordError> {
        check_text("the service name (GDD_SERVICE_NAME)", &self.service)?;
        check_text("GDD_MEM_ZONE", &self.zone)?;
        check_text("the version of the runtime", &self.doudou_version)?;
        check_text("the version of the compiler", &self.rust_version)?;
        check_text("the build user", &self.build_user)?;
        check_text("the time of the build", &self.build_time)?;
        for service in &self.services {
            check_text("the name of a service", &service.name)?;
            check_text("the version of a service", &service.version)?;
        }

        if self.services.len() > MAX_SERVICES {
            return Err(invalid("the node", "has more than 256 services"));
        }
        if self.host.as_deref().is_some_and(|host| !is_host_name(host)) {
            return Err(invalid("GDD_MEM_HOST", "is not a valid host name"));
        }
        if self.port == 0 && !self.services.is_empty() {
            return Err(invalid("the service port", "is 0"));
        }
        if self.manage_port == Some(0) {
            return Err(invalid("the management port", "is 0"));
        }
        if self.root_path.len() > MAX_ROOT_PATH_LEN {
            return Err(invalid("GDD_ROUTE_ROOT_PATH", "is longer than 1024 bytes"));
        }
        if !is_root_path(&self.root_path) {
            return Err(invalid("GDD_ROUTE_ROOT_PATH", "is not a path like `/api`"));
        }
        if !self.data.is_empty() && serde_json::from_str::<IgnoredAny>(&self.data).is_err() {
            return Err(invalid("the node's data", "is not JSON"));
        }
        Ok(())
    }

    fn url(&self, address: SocketAddr, port: u16) -> String {
        let scheme = if self.https { "https" } else { "http" };
        let root = &self.root_path;
        match &self.host {
            Some(host) => format!("{scheme}://{host}:{port}{root}"),
            None => format!("{scheme}://{}{root}", SocketAddr::new(address.ip(), port)),
        }
    }
}

impl ServedService {
    /// Creates an entry from a service name and a document version.
    #[must_use]
    pub fn new(name: &str, version: &str) -> Self {
        Self { name: name.to_owned(), version: version.to_owned() }
    }

    fn decode(bytes: &[u8]) -> Result<Self, RecordError> {
        let mut service = Self::default();
        for field in Fields(bytes) {
            let (tag, value) = field.ok_or(RecordError::Malformed)?;
            match tag {
                tag::NAME => service.name = text(value)?,
                tag::VERSION => service.version = text(value)?,
                _ => {}
            }
        }
        Ok(service)
    }
}

/// The longest text, in bytes; `data` and the root path have limits of their own.
const MAX_TEXT_LEN: usize = 255;
const MAX_ROOT_PATH_LEN: usize = 1024;

/// Maximum number of services in a record.
const MAX_SERVICES: usize = 256;

/// Field tags on the wire. Never reuse a tag.
mod tag {
    pub(super) const SERVICE: u8 = 1;
    pub(super) const SERVICES: u8 = 2;
    pub(super) const HTTPS: u8 = 3;
    pub(super) const HOST: u8 = 4;
    pub(super) const PORT: u8 = 5;
    pub(super) const MANAGE_PORT: u8 = 6;
    pub(super) const ROOT_PATH: u8 = 7;
    pub(super) const WEIGHT: u8 = 8;
    pub(super) const ZONE: u8 = 9;
    pub(super) const DRAINING: u8 = 10;
    pub(super) const REGISTERED_AT: u8 = 11;
    pub(super) const DOUDOU_VERSION: u8 = 12;
    pub(super) const RUST_VERSION: u8 = 13;
    pub(super) const BUILD_USER: u8 = 14;
    pub(super) const BUILD_TIME: u8 = 15;
    pub(super) const DATA: u8 = 16;
    pub(super) const UNREADY: u8 = 17;
    pub(super) const CHECKS_CALLEE: u8 = 18;

    /// Tags inside a service entry start again at 1.
    pub(super) const NAME: u8 = 1;
    pub(super) const VERSION: u8 = 2;
}

/// The reason a record is rejected.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub(crate) enum RecordError {
    /// The encoding exceeds [`Record::MAX_LEN`].
    #[error("the node's record has {bytes} bytes, but the limit is 65536; shorten its data")]
    TooLarge { bytes: usize },
    /// A field is invalid.
    #[error("{what} {reason}")]
    Invalid { what: &'static str, reason: &'static str },
    /// The bytes cannot be decoded.
    #[error("malformed node record")]
    Malformed,
}

fn invalid(what: &'static str, reason: &'static str) -> RecordError {
    RecordError::Invalid { what, reason }
}

/// Fails if `text` is too long or has a control character. `what` names the field in the error.
fn check_text(what: &'static str, text: &str) -> Result<(), RecordError> {
    if text.len() > MAX_TEXT_LEN {
        return Err(invalid(what, "is longer than 255 bytes"));
    }
    if text.chars().any(char::is_control) {
        return Err(invalid(what, "contains a control character"));
    }
    Ok(())
}

fn text(bytes: &[u8]) -> Result<String, RecordError> {
    std::str::from_utf8(bytes).map(str::to_owned).map_err(|_| RecordError::Malformed)
}

/// Decodes an integer. Fails if it doesn't fit in `N`.
fn numeral<N: TryFrom<u64>>(bytes: &[u8]) -> Result<N, RecordError> {
    number(bytes).and_then(|number| number.try_into().ok()).ok_or(RecordError::Malformed)
}
