//! Parsers for the values of variables. Each returns `None` for an invalid value.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::num::NonZeroU16;
use std::str::FromStr;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use doudou_cluster::syntax::{is_host_name, is_root_path};
pub(crate) use doudou_text::{parse_duration as duration, parse_size as size};
use tracing::Level;

use super::{LogFormat, MemProfile, Mode, Network};
use doudou_cluster::{EtcdFormat, OnConflict, Plaintext, Seed};

/// Parses a switch, or `auto` as `Some(None)`.
pub(super) fn switch_or_auto(text: &str) -> Option<Option<bool>> {
    if text.eq_ignore_ascii_case("auto") { Some(None) } else { switch(text).map(Some) }
}

pub(super) fn record_limit(text: &str) -> Option<u64> {
    size(text).filter(|bytes| *bytes >= 1 << 20)
}

pub(super) fn switch(text: &str) -> Option<bool> {
    match text.to_ascii_lowercase().as_str() {
        "true" | "t" | "on" | "1" | "yes" => Some(true),
        "false" | "f" | "off" | "0" | "no" => Some(false),
        _ => None,
    }
}

/// Whether a log level turns the log off.
pub(super) fn is_disabled(text: &str) -> bool {
    doudou_text::log::level(text) == Some("off")
}

/// Parses a log level. [`Level`] can't express `off`, which gives `error`.
pub(super) fn level(text: &str) -> Option<Level> {
    Some(doudou_text::log::level(text)?.parse().unwrap_or(Level::ERROR))
}

pub(super) fn log_format(text: &str) -> Option<LogFormat> {
    match text.to_ascii_lowercase().as_str() {
        "text" => Some(LogFormat::Text),
        "json" => Some(LogFormat::Json),
        _ => None,
    }
}

pub(super) fn message_size(text: &str) -> Option<u64> {
    size(text).filter(|&bytes| bytes >= 1024)
}

/// Parses an HTTP URL without credentials, a query or a fragment, which can be quoted in a header.
pub(super) fn public_url(text: &str) -> Option<http::Uri> {
    let url: http::Uri = text.parse().ok()?;
    let is_plain = text.is_ascii() && !text.contains(['@', '?', '#', '"', '\\']);
    let is_http = matches!(url.scheme_str(), Some("http" | "https"));
    if is_plain && is_http { Some(url) } else { None }
}

/// Parses a path that every client sends as it is. A trailing slash stays, because a probe sends it.
/// An empty text stands for no path.
pub(super) fn probe_path(text: &str) -> Option<String> {
    let without_slash = text.strip_suffix('/').unwrap_or(text);
    let is_valid = text.is_empty() || (!without_slash.is_empty() && is_root_path(without_slash));
    if is_valid { Some(text.to_owned()) } else { None }
}

pub(super) fn etcd_format(text: &str) -> Option<EtcdFormat> {
    match text.to_ascii_lowercase().as_str() {
        "doudou" => Some(EtcdFormat::Doudou),
        "go-doudou" => Some(EtcdFormat::GoDoudou),
        _ => None,
    }
}

pub(super) fn mode(text: &str) -> Option<Mode> {
    match text.to_ascii_lowercase().as_str() {
        "mono" => Some(Mode::Mono),
        "micro" => Some(Mode::Micro),
        _ => None,
    }
}

/// Reads the name of a profile, which becomes a part of file names.
pub(super) fn profile(text: &str) -> Option<String> {
    if doudou_text::dotenv::is_profile(text) { Some(text.to_owned()) } else { None }
}

/// Parses comma-separated names and converts them to lower case.
pub(super) fn names(text: &str) -> Option<Vec<String>> {
    list(text, |name| if name.is_empty() { None } else { Some(name.to_ascii_lowercase()) })
}

pub(super) fn networks(text: &str) -> Option<Vec<Network>> {
    list(text, |network| Network::from_str(network).ok())
}

pub(super) fn mem_profile(text: &str) -> Option<MemProfile> {
    match text.to_ascii_lowercase().as_str() {
        "lan" => Some(MemProfile::Lan),
        "wan" => Some(MemProfile::Wan),
        _ => None,
    }
}

pub(super) fn on_conflict(text: &str) -> Option<OnConflict> {
    match text.to_ascii_lowercase().as_str() {
        "fail" => Some(OnConflict::Fail),
        "suffix" => Some(OnConflict::Suffix),
        _ => None,
    }
}

/// Parses comma-separated seed addresses, such as `node-1,node-2:56199,[::1]:56199`.
pub(super) fn seeds(text: &str) -> Option<Vec<String>> {
    list(text, |seed| {
        let is_valid = Seed::from_str(seed).is_ok();
        if is_valid { Some(seed.to_ascii_lowercase()) } else { None }
    })
}

/// Parses comma-separated, non-empty strings.
pub(super) fn items(text: &str) -> Option<Vec<String>> {
    list(text, |item| if item.is_empty() { None } else { Some(item.to_owned()) })
}

/// Parses a node name of at most 63 bytes.
pub(super) fn node_name(text: &str) -> Option<String> {
    label(text).filter(|name| name.len() <= 63)
}

/// Reads a text of at most 255 bytes on one line.
pub(super) fn label(text: &str) -> Option<String> {
    let fits = text.len() <= 255 && !text.chars().any(char::is_control);
    if fits { Some(text.to_owned()) } else { None }
}

/// Parses an IP address, a host name, or a domain suffix that starts with a dot.
pub(super) fn host(text: &str) -> Option<String> {
    let bare = text.trim_start_matches('[').trim_end_matches(']');
    if bare.parse::<IpAddr>().is_ok() {
        return Some(bare.to_owned());
    }
    let name = text.strip_prefix('.').unwrap_or(text);
    if text.is_empty() || is_host_name(name) { Some(text.to_ascii_lowercase()) } else { None }
}

/// The value of `GDD_MEM_SECRET_KEY`.
pub(crate) struct GossipKeys {
    pub(crate) keys: Vec<[u8; 32]>,
    pub(crate) plaintext: Plaintext,
}

/// Parses comma-separated 32-byte keys in base64. A list that has a key may also have `none`, which
/// stands for no encryption. The node sends with the first item, and accepts all of them.
pub(crate) fn secret_keys(text: &str) -> Option<GossipKeys> {
    let mut keys = Vec::new();
    let mut plaintext = Plaintext::Rejected;
    for (position, item) in items(text)?.iter().enumerate() {
        if !item.eq_ignore_ascii_case("none") {
            let bytes = STANDARD.decode(item).ok()?;
            let key: [u8; 32] = bytes.try_into().ok()?;
            keys.push(key);
        } else if position == 0 {
            plaintext = Plaintext::Sent;
        } else if plaintext == Plaintext::Rejected {
            plaintext = Plaintext::Accepted;
        }
    }
    // A template that lacks its secret may yield `None`, which must not turn encryption off.
    if keys.is_empty() && plaintext != Plaintext::Rejected {
        return None;
    }
    Some(GossipKeys { keys, plaintext })
}

/// Parses `8081:6060,7001:7946/udp`, and returns the published port for each listening one.
pub(super) fn published_ports(text: &str) -> Option<BTreeMap<u16, u16>> {
    let port = |text: &str| text.trim().parse().ok().map(NonZeroU16::get);
    let mut ports = BTreeMap::new();
    for pair in items(text)? {
        // Docker needs a pair for each protocol, but gossip has one port for both.
        let pair = pair.strip_suffix("/tcp").or_else(|| pair.strip_suffix("/udp")).unwrap_or(&pair);
        let (published, listening) = pair.split_once(':')?;
        let published = port(published)?;
        let listening = port(listening)?;
        // A pair may be repeated, but a listening port can't have two published ones.
        let previous = ports.insert(listening, published);
        if previous.is_some_and(|previous| previous != published) {
            return None;
        }
    }

    // Nor can two listening ports share a published one.
    let published_count = ports.values().collect::<BTreeSet<_>>().len();
    if published_count == ports.len() { Some(ports) } else { None }
}

/// Parses a name under which clients look a service up. It also becomes a part of a key in etcd.
pub(super) fn registered_name(text: &str) -> Option<String> {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte);
    label(text).filter(|name| name.bytes().all(is_allowed))
}

/// Reads a number above 0.
pub(super) fn count(text: &str) -> Option<u32> {
    text.parse().ok().filter(|count| *count > 0)
}

/// Parses a UDP payload size.
pub(super) fn datagram_size(text: &str) -> Option<u64> {
    size(text).filter(|bytes| (1200..=65_507).contains(bytes))
}

/// Parses an optional value. An empty string gives `Some(None)`.
#[expect(clippy::option_option, reason = "distinguishes an empty value from an invalid one")]
pub(super) fn optional<T>(text: &str, read: impl Fn(&str) -> Option<T>) -> Option<Option<T>> {
    if text.is_empty() { Some(None) } else { read(text).map(Some) }
}

/// Parses positive, strictly increasing histogram bounds.
pub(super) fn buckets(text: &str) -> Option<Vec<f64>> {
    let bounds: Vec<f64> = list(text, |bound| bound.parse().ok())?;
    let are_increasing = bounds.windows(2).all(|pair| pair[0] < pair[1]);
    let are_positive = bounds.iter().all(|bound| bound.is_finite() && *bound > 0.0);
    if !bounds.is_empty() && are_increasing && are_positive { Some(bounds) } else { None }
}

/// Reads a number from 0 to 1.
pub(super) fn share(text: &str) -> Option<f64> {
    text.parse().ok().filter(|share| (0.0..=1.0).contains(share))
}

/// Parses a comma-separated list, which may be empty.
pub(super) fn list<T>(text: &str, item: impl Fn(&str) -> Option<T>) -> Option<Vec<T>> {
    if text.is_empty() {
        Some(Vec::new())
    } else {
        text.split(',').map(|part| item(part.trim())).collect()
    }
}

/// Parses a port. An empty string gives 0, which picks a free port.
pub(super) fn port(text: &str) -> Option<u16> {
    if text.is_empty() { Some(0) } else { text.parse().ok() }
}

/// Reads a duration that isn't zero.
pub(super) fn positive_duration(text: &str) -> Option<Duration> {
    duration(text).filter(|duration| !duration.is_zero())
}

/// Parses a duration whose default unit is milliseconds, as in some go-doudou settings.
pub(super) fn millis(text: &str) -> Option<Duration> {
    match text.parse() {
        Ok(count) => Some(Duration::from_millis(count)),
        Err(_) => duration(text),
    }
}

/// Parses a non-zero duration whose default unit is milliseconds.
pub(super) fn positive_millis(text: &str) -> Option<Duration> {
    millis(text).filter(|duration| !duration.is_zero())
}

/// Parses a size in the range that hyper supports for request heads.
pub(super) fn header_size(text: &str) -> Option<u64> {
    size(text).filter(|bytes| (8 << 10..=u64::from(u32::MAX)).contains(bytes))
}

/// Parses the length of a job's lease.
pub(super) fn lease(text: &str) -> Option<Duration> {
    duration(text).filter(|time| (Duration::from_secs(1)..=Duration::from_hours(24)).contains(time))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn some_durations_must_not_be_zero() {
        assert_eq!(positive_duration("1ms"), Some(Duration::from_millis(1)));
        assert_eq!([positive_duration("0"), positive_duration("0s")], [None; 2]);
    }

    #[test]
    fn levels_of_go_doudou_are_known() {
        assert_eq!(level("PANIC"), Some(Level::ERROR));
        assert_eq!(level("fatal"), Some(Level::ERROR));
        assert_eq!(level("warning"), Some(Level::WARN));
        assert_eq!(level("loud"), None);
    }

    #[test]
    fn lists_have_commas() {
        assert_eq!(names(" Cookie, x-key"), Some(vec!["cookie".to_owned(), "x-key".to_owned()]));
        assert_eq!(names("a,,b"), None);
        assert_eq!(names(""), Some(Vec::new()));
        assert_eq!(networks("10.0.0.0/8, ::1").map(|networks| networks.len()), Some(2));
        assert_eq!(networks("10.0.0.0/33"), None);
        assert_eq!(buckets("0.1,1"), Some(vec![0.1, 1.0]));
        for wrong in ["", "1,0.5", "1,1", "-1,1", "1,inf", "1,x"] {
            assert_eq!(buckets(wrong), None, "{wrong}");
        }
    }

    #[test]
    fn shares_and_sizes_have_bounds() {
        assert_eq!(share("0.25"), Some(0.25));
        assert_eq!([share("1.1"), share("-0.1"), share("NaN")], [None; 3]);
        assert_eq!(header_size("8KiB"), Some(8192));
        assert_eq!([header_size("1KiB"), header_size("8GiB")], [None; 2]);
        assert_eq!(profile("prod-2"), Some("prod-2".to_owned()));
        assert_eq!(profile("../x"), None);
    }

    #[test]
    fn a_host_is_an_address_a_name_or_a_suffix() {
        assert_eq!(host("[::1]"), Some("::1".to_owned()));
        assert_eq!(host(".Svc.local"), Some(".svc.local".to_owned()));
        for right in ["", "10.0.0.1", "node_1", "a.b.c.", "::1"] {
            assert_eq!(host(right), Some(right.to_owned()));
        }
        for wrong in [".", "..", "a b", "a:1", "a/b", "a@b", "größe", &"x".repeat(64)] {
            assert_eq!(host(wrong), None, "{wrong}");
        }
    }

    #[test]
    fn an_empty_port_is_a_free_one() {
        assert_eq!(port(""), Some(0));
        assert_eq!(port("6060"), Some(6060));
        assert_eq!(port("65536"), None);
    }
}
