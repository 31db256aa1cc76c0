//! Error messages for dates and other formatted strings.

use super::decimal;
use super::mismatch::mismatch;
use serde::de::{Error, Visitor};
use std::any::type_name;
use std::fmt;

/// Formats by the name of their visitor. The parsers of these types name neither the value nor
/// the format. The runtime doesn't depend on their crates, so it can match only names.
const FORMATS: [(&str, &str); 9] = [
    ("chrono::datetime::", "a date and time like `2026-01-01T00:00:00Z`"),
    ("chrono::naive::datetime::", "a local date and time like `2026-01-01T00:00:00`"),
    ("chrono::naive::date::", "a date like `2026-01-31`"),
    ("chrono::naive::time::", "a time like `23:59:00`"),
    ("uuid::external::", "a UUID like `67e55044-10b1-426f-9247-bb680e5fe0c8`"),
    ("<url::Url ", "a URL like `https://example.org/`"),
    ("ip_addr::IpAddr>", "an IP address like `192.0.2.1` or `2001:db8::1`"),
    ("ip_addr::Ipv4Addr>", "an IPv4 address like `192.0.2.1`"),
    ("ip_addr::Ipv6Addr>", "an IPv6 address like `2001:db8::1`"),
];

/// A string visitor whose errors show the value and an example, if the format is known.
pub(super) struct WithExample<V>(pub(super) V);

impl<'de, V: Visitor<'de>> Visitor<'de> for WithExample<V> {
    type Value = V::Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.expecting(f)
    }

    #[inline]
    fn visit_str<E: Error>(self, text: &str) -> Result<V::Value, E> {
        decimal::check_for::<V, E>(text)?;
        self.0.visit_str(text).map_err(|error| explain(type_name::<V>(), text, error))
    }

    #[inline]
    fn visit_borrowed_str<E: Error>(self, text: &'de str) -> Result<V::Value, E> {
        decimal::check_for::<V, E>(text)?;
        self.0.visit_borrowed_str(text).map_err(|error| explain(type_name::<V>(), text, error))
    }
}

/// Replaces `error` by one with an example, if the visitor with this type name is in [`FORMATS`].
#[cold]
fn explain<E: Error>(visitor: &str, text: &str, error: E) -> E {
    // A user's visitor may have one of these types as a parameter, but read another format.
    let matches = |name: &str| {
        visitor.starts_with(name) || (visitor.starts_with("serde") && visitor.ends_with(name))
    };
    match FORMATS.iter().find(|(name, _)| matches(name)) {
        Some((_, wanted)) => E::custom(mismatch(text, wanted)),
        None => error,
    }
}
