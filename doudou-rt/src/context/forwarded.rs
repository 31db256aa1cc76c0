//! Determines the client address from the headers of trusted proxies.

use std::net::{IpAddr, SocketAddr};

use http::header::{FORWARDED, HeaderMap, HeaderName};

use crate::config::Network;

const X_FORWARDED_FOR: HeaderName = HeaderName::from_static("x-forwarded-for");
const X_FORWARDED_PROTO: HeaderName = HeaderName::from_static("x-forwarded-proto");
const X_FORWARDED_HOST: HeaderName = HeaderName::from_static("x-forwarded-host");

/// The original scheme and host of a proxied request. It is a request extension if a proxy in
/// `GDD_TRUSTED_PROXIES` reports either.
///
/// The values come from `Forwarded` (RFC 7239), or from `X-Forwarded-Proto` and `X-Forwarded-Host`
/// together with `X-Forwarded-For`. The proxy must set or remove these headers; otherwise clients
/// can forge them.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Forwarded {
    /// The scheme that the client used, in lower case: `https`.
    pub proto: Option<String>,
    /// The requested host, with the port unless it is the scheme's default.
    pub host: Option<String>,
}

/// The origin of a forwarded request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Origin {
    /// The client, or the last known proxy. The port is 0 if it was not reported.
    pub(crate) peer: SocketAddr,
    /// Whether `peer` is a proxy and the real client is unknown.
    pub(crate) is_hidden: bool,
    pub(crate) forwarded: Forwarded,
}

impl Origin {
    /// Determines the origin of a request from `peer`; `None` if it was not forwarded.
    ///
    /// If `peer` is not trusted, its forwarding headers are removed and the client counts as
    /// unknown.
    pub(crate) fn find(
        headers: &mut HeaderMap,
        peer: SocketAddr,
        trusted: &[Network],
    ) -> Option<Self> {
        let is_trusted = |address: IpAddr| trusted.iter().any(|network| network.contains(address));
        if !is_trusted(peer.ip()) {
            let names = [FORWARDED, X_FORWARDED_FOR, X_FORWARDED_PROTO, X_FORWARDED_HOST];
            let removed = names.map(|name| headers.remove(name).is_some());
            return if removed.contains(&true) { Some(Self::hidden_behind(peer)) } else { None };
        }

        let chain = match (parse_forwarded(headers), parse_x_forwarded(headers)) {
            (None, None) => return None,
            (Some(chain), None) | (None, Some(chain)) => chain,
            (Some(forwarded), Some(x_forwarded)) => {
                // A proxy that sets one header passes the other on unchecked. If they disagree,
                // both are ignored.
                let agree = forwarded.client_ip(is_trusted) == x_forwarded.client_ip(is_trusted);
                if agree { forwarded } else { Chain::default() }
            }
        };

        let Some((client, hop)) = chain.client(is_trusted) else {
            let proxy = chain.last_known(is_trusted).unwrap_or(peer);
            return Some(Self::hidden_behind(proxy));
        };
        Some(Self { peer: client, is_hidden: false, forwarded: hop.forwarded.clone() })
    }

    /// Creates the origin of a request whose client is unknown.
    fn hidden_behind(proxy: SocketAddr) -> Self {
        Self { peer: proxy, is_hidden: true, forwarded: Forwarded::default() }
    }

    /// Returns the address to use for access control.
    pub(crate) fn address(&self) -> IpAddr {
        // An unknown client must not inherit the proxy's access.
        if self.is_hidden { IpAddr::V6(std::net::Ipv6Addr::UNSPECIFIED) } else { self.peer.ip() }
    }
}

/// The hops of a request, starting at the client.
#[derive(Debug, Default, PartialEq, Eq)]
struct Chain(Vec<Hop>);

#[derive(Debug, Default, PartialEq, Eq)]
struct Hop {
    /// The sender of this hop; `None` if the header gives no IP address.
    from: Option<SocketAddr>,
    forwarded: Forwarded,
}

impl Chain {
    /// Returns the last untrusted hop, or the first hop if all are trusted. `None` if a hop on the
    /// way has no address.
    fn client(&self, is_trusted: impl Fn(IpAddr) -> bool) -> Option<(SocketAddr, &Hop)> {
        let mut client = None;
        for hop in self.0.iter().rev() {
            let from = hop.from?;
            client = Some((from, hop));
            if !is_trusted(from.ip()) {
                break;
            }
        }
        client
    }

    fn client_ip(&self, is_trusted: impl Fn(IpAddr) -> bool) -> Option<IpAddr> {
        let (client, _) = self.client(is_trusted)?;
        Some(client.ip())
    }

    /// Returns the trusted proxy nearest to an unknown hop.
    fn last_known(&self, is_trusted: impl Fn(IpAddr) -> bool) -> Option<SocketAddr> {
        let known = self.0.iter().rev().map_while(|hop| hop.from);
        known.take_while(|from| is_trusted(from.ip())).last()
    }
}

/// Parses `Forwarded`; `None` without that header. A malformed header gives an empty chain.
fn parse_forwarded(headers: &HeaderMap) -> Option<Chain> {
    if !headers.contains_key(FORWARDED) {
        return None;
    }
    let mut hops = Vec::new();
    for line in headers.get_all(FORWARDED) {
        let Some(line_hops) = line.to_str().ok().and_then(elements) else {
            return Some(Chain::default());
        };
        hops.extend(line_hops);
    }
    Some(Chain(hops))
}

/// Parses the comma-separated elements of one header line, such as `for=a;proto=http, for=b`.
fn elements(line: &str) -> Option<Vec<Hop>> {
    let mut rest = line;
    let mut hops = Vec::new();
    // The current element, once it has a parameter.
    let mut element: Option<Hop> = None;
    loop {
        rest = rest.trim_start_matches([' ', '\t']);
        let has_parameter = !rest.is_empty() && !rest.starts_with([';', ',']);
        if has_parameter {
            let (name, after) = rest.split_once('=').filter(|(name, _)| is_token(name))?;
            let (value, after) = value(after)?;
            element.get_or_insert_default().set(name, &value)?;
            rest = after.trim_start_matches([' ', '\t']);
        }
        if let Some(after) = rest.strip_prefix(';') {
            rest = after;
            continue;
        }

        // The element ends here. An empty one is ignored (RFC 9110, section 5.6.1).
        if let Some(hop) = element.take() {
            hops.push(hop);
        }
        if rest.is_empty() {
            return Some(hops);
        }
        rest = rest.strip_prefix(',')?;
    }
}

impl Hop {
    /// Stores a parameter, unless it is unknown. Returns `None` if it already had a valid value.
    fn set(&mut self, name: &str, value: &str) -> Option<()> {
        let is_duplicate = if name.eq_ignore_ascii_case("for") {
            std::mem::replace(&mut self.from, address(value)).is_some()
        } else if name.eq_ignore_ascii_case("proto") {
            std::mem::replace(&mut self.forwarded.proto, proto(value)).is_some()
        } else if name.eq_ignore_ascii_case("host") {
            std::mem::replace(&mut self.forwarded.host, host(value)).is_some()
        } else {
            false
        };
        if is_duplicate { None } else { Some(()) }
    }
}

/// Parses a token or a quoted string, and returns it with the remaining input.
fn value(text: &str) -> Option<(String, &str)> {
    let Some(quoted) = text.strip_prefix('"') else {
        let end = text.find([' ', '\t', ';', ',']).unwrap_or(text.len());
        let (token, rest) = text.split_at(end);
        return if is_token(token) { Some((token.to_owned(), rest)) } else { None };
    };
    let mut value = String::new();
    let mut chars = quoted.char_indices();
    while let Some((at, c)) = chars.next() {
        match c {
            '"' => return Some((value, &quoted[at + 1..])),
            '\\' => value.push(chars.next()?.1),
            c => value.push(c),
        }
    }
    None
}

fn is_token(text: &str) -> bool {
    let is_of_token = |c: u8| c.is_ascii_alphanumeric() || b"!#$%&'*+-.^_`|~".contains(&c);
    !text.is_empty() && text.bytes().all(is_of_token)
}

/// Parses the `X-Forwarded-*` headers; `None` without `X-Forwarded-For`.
fn parse_x_forwarded(headers: &HeaderMap) -> Option<Chain> {
    let addresses = list_items(headers, &X_FORWARDED_FOR);
    if addresses.is_empty() {
        return None;
    }
    let protos = list_items(headers, &X_FORWARDED_PROTO);
    let hosts = list_items(headers, &X_FORWARDED_HOST);

    let hop_count = addresses.len();
    let mut hops = Vec::with_capacity(hop_count);
    for (index, text) in addresses.iter().enumerate() {
        let forwarded = Forwarded {
            proto: item_for_hop(&protos, index, hop_count).and_then(proto),
            host: item_for_hop(&hosts, index, hop_count).and_then(host),
        };
        hops.push(Hop { from: address(text), forwarded });
    }
    Some(Chain(hops))
}

/// Returns the comma-separated items of all lines of a header. Each line has at least one item,
/// which may be empty.
fn list_items<'a>(headers: &'a HeaderMap, name: &HeaderName) -> Vec<&'a str> {
    let mut items = Vec::new();
    for line in headers.get_all(name) {
        let line = line.to_str().unwrap_or_default();
        items.extend(line.split(',').map(str::trim));
    }
    items
}

/// Returns the scheme or the host of the hop at `index`.
///
/// A list with one item per hop is matched by position. Otherwise the last item applies, which the
/// nearest proxy wrote.
fn item_for_hop<'a>(items: &[&'a str], index: usize, hop_count: usize) -> Option<&'a str> {
    if items.len() == hop_count { items.get(index).copied() } else { items.last().copied() }
}

/// An address, with a port or without: `10.0.0.1:80`, `[::1]:80`, `[::1]`, `::1`.
fn address(text: &str) -> Option<SocketAddr> {
    if let Ok(address) = text.parse() {
        return Some(address);
    }
    let ip = text.strip_prefix('[').and_then(|text| text.strip_suffix(']')).unwrap_or(text);
    Some(SocketAddr::new(ip.parse().ok()?, 0))
}

fn proto(text: &str) -> Option<String> {
    let is_scheme = text.starts_with(|c: char| c.is_ascii_alphabetic())
        && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"+-.".contains(&byte));
    if is_scheme { Some(text.to_ascii_lowercase()) } else { None }
}

fn host(text: &str) -> Option<String> {
    let authority: http::uri::Authority = text.parse().ok()?;
    let has_credentials = authority.as_str().contains('@');
    if has_credentials { None } else { Some(text.to_owned()) }
}

#[cfg(test)]
mod tests {
    use doudou_context::random;

    use super::*;

    const PROXY: &str = "10.0.0.1:5000";

    /// The origin of a request with these headers, which came from this address.
    fn from(peer: &str, lines: &[(&str, &str)]) -> (Option<Origin>, HeaderMap) {
        let mut headers = HeaderMap::new();
        for (name, value) in lines {
            headers.append(HeaderName::try_from(*name).unwrap(), value.parse().unwrap());
        }
        let trusted = ["10.0.0.0/8", "fd00::/8"].map(|network| network.parse().unwrap());
        (Origin::find(&mut headers, peer.parse().unwrap(), &trusted), headers)
    }

    fn client(lines: &[(&str, &str)]) -> String {
        let (origin, _) = from(PROXY, lines);
        origin.map_or("-".to_owned(), |origin| {
            format!("{}{}", origin.peer, if origin.is_hidden { " hidden" } else { "" })
        })
    }

    #[test]
    fn the_client_is_the_last_address_that_is_no_proxy() {
        for (line, expected) in [
            ("1.1.1.1", "1.1.1.1:0"),
            ("6.6.6.6, 1.1.1.1", "1.1.1.1:0"),
            ("6.6.6.6, 1.1.1.1 ,10.2.2.2", "1.1.1.1:0"),
            ("garbage, 1.1.1.1:99, 10.2.2.2", "1.1.1.1:99"),
            ("10.3.3.3, 10.2.2.2", "10.3.3.3:0"),
            ("2001:db8::1, fd00::1", "[2001:db8::1]:0"),
            ("[2001:db8::1]:7", "[2001:db8::1]:7"),
            // Hops before an unknown one cannot be trusted.
            ("1.1.1.1, unknown, 10.2.2.2", "10.2.2.2:0 hidden"),
            ("1.1.1.1, unknown", "10.0.0.1:5000 hidden"),
            ("", "10.0.0.1:5000 hidden"),
        ] {
            assert_eq!(client(&[("x-forwarded-for", line)]), expected, "{line}");
        }
        let lines = [("x-forwarded-for", "6.6.6.6"), ("x-forwarded-for", "1.1.1.1, 10.2.2.2")];
        assert_eq!(client(&lines), "1.1.1.1:0");
        assert_eq!(client(&[]), "-");
    }

    #[test]
    fn forwarded_is_read_as_its_rfc_has_it() {
        for (line, expected) in [
            ("for=1.1.1.1", "1.1.1.1:0"),
            ("For=\"1.1.1.1:47011\"; proto=http ;by=203.0.113.43", "1.1.1.1:47011"),
            ("for=6.6.6.6, for=1.1.1.1;by=x, for=10.2.2.2", "1.1.1.1:0"),
            ("for=\"[2001:db8:cafe::17]:4711\"", "[2001:db8:cafe::17]:4711"),
            ("for=\"\\1.1.1.1\"", "1.1.1.1:0"),
            (", for=1.1.1.1,,", "1.1.1.1:0"),
            ("secret=\"a,b;for=6.6.6.6\";for=1.1.1.1", "1.1.1.1:0"),
            ("for=1.1.1.1, for=_hidden", "10.0.0.1:5000 hidden"),
            ("for=1.1.1.1, for=unknown, for=10.2.2.2", "10.2.2.2:0 hidden"),
            ("for=1.1.1.1, proto=https", "10.0.0.1:5000 hidden"),
            ("for=6.6.6.6;for=1.1.1.1", "10.0.0.1:5000 hidden"),
            ("for=1.1.1.1, for", "10.0.0.1:5000 hidden"),
            ("for=\"1.1.1.1", "10.0.0.1:5000 hidden"),
            ("for=1.1.1.1 x", "10.0.0.1:5000 hidden"),
            ("for=[::1]", "10.0.0.1:5000 hidden"),
        ] {
            assert_eq!(client(&[("forwarded", line)]), expected, "{line}");
        }
    }

    #[test]
    fn conflicting_forwarding_headers_are_ignored() {
        let both = |standard, usual| client(&[("forwarded", standard), ("x-forwarded-for", usual)]);
        assert_eq!(both("for=1.1.1.1", "6.6.6.6, 1.1.1.1"), "1.1.1.1:0");
        assert_eq!(both("for=6.6.6.6", "1.1.1.1"), "10.0.0.1:5000 hidden");
        assert_eq!(both("nonsense", "1.1.1.1"), "10.0.0.1:5000 hidden");
        let (origin, _) =
            from(PROXY, &[("forwarded", "for=6.6.6.6"), ("x-forwarded-for", "1.1.1.1")]);
        assert!(origin.unwrap().address().is_unspecified());
    }

    #[test]
    fn forwarding_headers_from_untrusted_peers_are_removed() {
        let lines = [
            ("forwarded", "for=1.1.1.1"),
            ("x-forwarded-for", "1.1.1.1"),
            ("x-forwarded-proto", "https"),
            ("x-forwarded-host", "example.org"),
            ("accept", "*/*"),
        ];
        let (origin, headers) = from("11.0.0.1:5000", &lines);
        let origin = origin.unwrap();
        assert_eq!((origin.peer.to_string(), headers.len()), ("11.0.0.1:5000".to_owned(), 1));
        assert!(origin.is_hidden && origin.forwarded == Forwarded::default());
        assert_eq!(from("11.0.0.1:5000", &lines[4..]).0, None);
        let (origin, headers) = from("[::ffff:10.0.0.1]:5000", &lines);
        assert_eq!(
            (origin.unwrap().peer.ip().to_string(), headers.len()),
            ("1.1.1.1".to_owned(), 5)
        );
    }

    #[test]
    fn the_scheme_and_the_host_are_those_that_the_client_used() {
        let forwarded = |lines: &[(&str, &str)]| {
            let Forwarded { proto, host } = from(PROXY, lines).0.unwrap().forwarded;
            (proto.unwrap_or_default(), host.unwrap_or_default())
        };
        let pair = |proto: &str, host: &str| (proto.to_owned(), host.to_owned());
        let line = "for=6.6.6.6;proto=ftp, for=1.1.1.1;proto=HTTPS;host=\"a.org:8443\", for=10.2.2.2;proto=http";
        assert_eq!(forwarded(&[("forwarded", line)]), pair("https", "a.org:8443"));
        let three = ("x-forwarded-for", "6.6.6.6, 1.1.1.1, 10.2.2.2");
        let proto = |text| ("x-forwarded-proto", text);
        assert_eq!(forwarded(&[three, proto("ftp, https, http")]), pair("https", ""));
        assert_eq!(forwarded(&[three, proto("ftp, https")]), pair("https", ""));
        assert_eq!(forwarded(&[three, proto("a b")]), pair("", ""));
        assert_eq!(forwarded(&[three, ("x-forwarded-host", "me@a.org")]), pair("", ""));
        assert_eq!(forwarded(&[three, ("x-forwarded-host", "a.org")]), pair("", "a.org"));
    }

    #[test]
    fn random_headers_do_not_panic_and_trusted_hops_are_skipped() {
        let pieces = [
            "for=", "1.1.1.1", "10.2.2.2", "\"", "\\", ",", ";", " ", "=", "proto=", "https",
            "host=", "[::1]", "[", "]:", "unknown", "é", "_x", "\t", ":80",
        ];
        for _ in 0..20_000 {
            let mut bits = random();
            let mut line = String::new();
            for _ in 0..bits % 12 {
                bits = bits.rotate_left(13).wrapping_mul(0x9e37_79b9_7f4a_7c15);
                line += pieces[(bits >> 40) as usize % pieces.len()];
            }
            if let Some(hops) = elements(&line) {
                let is_ours = |address: IpAddr| address.to_string() == "10.2.2.2";
                let chain = Chain(hops);
                if let Some((client, _)) = chain.client(is_ours)
                    && is_ours(client.ip())
                {
                    assert!(
                        chain
                            .0
                            .iter()
                            .all(|hop| hop.from.is_some_and(|address| is_ours(address.ip()))),
                        "{line}"
                    );
                }
            }
            let mut headers = HeaderMap::new();
            let Ok(value) = http::HeaderValue::from_bytes(line.as_bytes()) else { continue };
            headers.insert(X_FORWARDED_FOR, value.clone());
            headers.insert(FORWARDED, value);
            let trusted = ["10.0.0.0/8".parse().unwrap()];
            let _ = Origin::find(&mut headers, PROXY.parse().unwrap(), &trusted);
        }
    }
}
