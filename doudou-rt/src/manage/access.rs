//! Access control for the management pages.

use std::net::IpAddr;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use http::Version;
use http::header::{AUTHORIZATION, HOST, HeaderValue, WWW_AUTHENTICATE};
use http::request::Parts;
use subtle::ConstantTimeEq;

use crate::service::auth::after_scheme;
use crate::{Config, Problem, Response};

/// The Basic challenge. No service uses this realm, because a browser reuses a password for every
/// challenge of a realm (RFC 7617, section 2.2).
const CHALLENGE: HeaderValue =
    HeaderValue::from_static("Basic realm=\"doudou management\", charset=\"UTF-8\"");

/// The callers that may see the pages.
#[derive(PartialEq)]
pub(crate) enum Access {
    /// No caller. A proxy on this machine can make every visitor look local.
    Closed,
    /// Loopback peers that show no sign of a proxy.
    Loopback,
    /// The text `user:password`. With an empty user, any name is accepted.
    Basic(String),
}

impl Access {
    /// `has_own_port` says that the pages aren't on the port of the API, which a proxy publishes.
    pub(super) fn new(config: &Config, has_own_port: bool) -> Self {
        let password = config.manage_pass.expose();
        if !password.is_empty() {
            Self::Basic(format!("{}:{password}", config.manage_user))
        } else if has_own_port || config.is_development() {
            Self::Loopback
        } else {
            Self::Closed
        }
    }

    /// Returns the 401 or 403 response, or `None` if access is granted.
    pub(super) fn refuse(&self, head: &Parts, peer: IpAddr) -> Option<Response> {
        match self {
            Self::Closed => Some(Problem::new(403).with_detail(CLOSED).into_response()),
            Self::Loopback => {
                let is_local = peer.to_canonical().is_loopback()
                    && !is_proxied(head)
                    && names_this_machine(head);
                if is_local {
                    return None;
                }
                Some(Problem::new(403).with_detail(ONLY_HERE).into_response())
            }
            Self::Basic(expected) => {
                let header = head.headers.get(AUTHORIZATION);
                let given = header.and_then(|header| after_scheme(header, "basic"));
                let mut given =
                    BASE64_STANDARD.decode(given.unwrap_or_default()).unwrap_or_default();
                if expected.starts_with(':') {
                    given.drain(..given.iter().position(|byte| *byte == b':').unwrap_or(0));
                }
                if equal(&given, expected.as_bytes()) { None } else { Some(challenge()) }
            }
        }
    }
}

/// The reason for [`Access::Closed`], and its cure.
pub(crate) const CLOSED: &str = "outside development, the management pages need a password: set \
    GDD_MANAGE_PASS, or move them and the health checks to a GDD_MANAGE_PORT, \
    where only this machine sees them";

const ONLY_HERE: &str = "without GDD_MANAGE_PASS these pages are served only \
    to this machine: by its address or as localhost, over HTTP/1.1 or HTTP/2, without a proxy";

/// Prefixes of the header names that proxies, load balancers and tunnels add.
const PROXY_HEADERS: &[&str] = &[
    "cdn-loop",
    "cf-",
    "client-ip",
    "fastly-",
    "fly-",
    "forwarded",
    "front-end-https",
    "l5d-",
    "proxy-",
    "tailscale-",
    "true-client-ip",
    "via",
    "x-amzn-trace-id",
    "x-azure-",
    "x-client-ip",
    "x-cluster-client-ip",
    "x-envoy-",
    "x-forwarded",
    "x-host",
    "x-nginx-",
    "x-origin",
    "x-proxy",
    "x-real-",
    "x-remote-",
    "x-rewrite-url",
    "x-scheme",
    "x-url-scheme",
    "x-varnish",
];

/// Whether the request shows a sign of a proxy. nginx adds no header by default. Before 1.29.7 it
/// sends HTTP/1.0, which browsers and curl do not.
fn is_proxied(head: &Parts) -> bool {
    let is_proxy_header = |name: &str| PROXY_HEADERS.iter().any(|prefix| name.starts_with(prefix));
    head.version < Version::HTTP_11
        || head.headers.keys().any(|name| is_proxy_header(name.as_str()))
}

/// Checks every host that the request names: in `Host`, in `:authority` and in an absolute URL.
fn names_this_machine(head: &Parts) -> bool {
    head.uri.host().is_none_or(is_local_host)
        && head.headers.get_all(HOST).iter().all(|host| host.to_str().is_ok_and(is_local_host))
}

/// Whether `host` is an address or a name outside the public DNS. This prevents DNS rebinding.
fn is_local_host(host: &str) -> bool {
    // An IPv6 address is in brackets, so its colons are not taken for the port's.
    let name = match host.rsplit_once(':') {
        Some((name, port)) if port.bytes().all(|byte| byte.is_ascii_digit()) => name,
        _ => host,
    };
    let is_local = |name: &str| !name.contains('.') || name.ends_with(".localhost");
    let bare = name.strip_prefix('[').and_then(|name| name.strip_suffix(']')).unwrap_or(name);
    bare.parse::<IpAddr>().is_ok() || is_local(&name.to_ascii_lowercase())
}

/// Compares in a time that depends only on the length of `given`. `expected` must not be empty.
fn equal(given: &[u8], expected: &[u8]) -> bool {
    let same_length = given.len().ct_eq(&expected.len());
    let pairs = given.iter().zip(expected.iter().cycle());
    bool::from(pairs.fold(same_length, |equal, (given, expected)| equal & given.ct_eq(expected)))
}

fn challenge() -> Response {
    let detail = "the user or the password is wrong";
    let mut response = Problem::new(401).with_detail(detail).into_response();
    response.headers_mut().insert(WWW_AUTHENTICATE, CHALLENGE);
    response
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use http::HeaderMap;

    use super::*;
    use crate::Scheme;

    const FAR: IpAddr = IpAddr::V4(Ipv4Addr::new(10, 0, 0, 1));

    fn head(headers: HeaderMap) -> Parts {
        let mut head = http::Request::new(()).into_parts().0;
        head.headers = headers;
        head
    }

    fn access_with(user: &str, password: &str) -> Access {
        let manage_user = user.to_owned();
        Access::new(
            &Config { manage_user, manage_pass: password.into(), ..Config::default() },
            true,
        )
    }

    fn status(access: &Access, header: Option<&str>, peer: IpAddr) -> u16 {
        let mut headers = HeaderMap::new();
        if let Some(header) = header {
            headers.insert(AUTHORIZATION, HeaderValue::from_str(header).unwrap());
        }
        access.refuse(&head(headers), peer).map_or(200, |refusal| refusal.status().as_u16())
    }

    #[test]
    fn without_a_password_only_loopback_peers_are_allowed() {
        let access = access_with("", "");
        for (peer, expected) in [
            ("127.0.0.1", 200),
            ("127.8.9.1", 200),
            ("::1", 200),
            ("::ffff:127.0.0.1", 200),
            ("10.0.0.1", 403),
            ("::ffff:10.0.0.1", 403),
            ("2001:db8::1", 403),
        ] {
            assert_eq!(status(&access, None, peer.parse().unwrap()), expected, "{peer}");
        }
    }

    #[test]
    fn with_a_password_every_peer_needs_valid_credentials() {
        let basic = |text: &str| format!("Basic {}", BASE64_STANDARD.encode(text));
        let access = access_with("admin", "secret");
        assert_eq!(status(&access, Some(&basic("admin:secret")), FAR), 200);
        let lower = basic("admin:secret").replacen("Basic", "basic", 1);
        assert_eq!(status(&access, Some(&lower), FAR), 200);
        for wrong in ["admin:wrong", "root:secret", "admin:", ":", "", "admin:secret2"] {
            assert_eq!(status(&access, Some(&basic(wrong)), FAR), 401, "{wrong}");
        }
        let here = IpAddr::V4(Ipv4Addr::LOCALHOST);
        assert_eq!(status(&access, None, here), 401);
        assert_eq!(status(&access, Some("Bearer x"), here), 401);
        assert_eq!(status(&access, Some("B"), here), 401);
        assert_eq!(status(&access_with("", "secret"), Some(&basic(":secret")), FAR), 200);
        assert_eq!(status(&access_with("", "a:b"), Some(&basic("anyone:a:b")), FAR), 200);
        assert_eq!(status(&access_with("", "b"), Some(&basic("anyone:a:b")), FAR), 401);
        assert_eq!(status(&access_with("admin", ""), Some(&basic("admin:")), FAR), 403);
    }

    #[test]
    fn without_a_password_proxied_requests_and_foreign_hosts_are_rejected() {
        let access = access_with("", "");
        let here = IpAddr::V4(Ipv4Addr::LOCALHOST);
        let is_refused = |name: &'static str, value: &'static str| {
            let headers = [(name.parse().unwrap(), HeaderValue::from_static(value))];
            access.refuse(&head(headers.into_iter().collect()), here).is_some()
        };
        for name in ["forwarded", "via", "x-forwarded-for", "x-real-ip"] {
            assert!(is_refused(name, "10.0.0.1"), "{name}");
        }
        for host in [
            "localhost",
            "LOCALHOST:6060",
            "127.0.0.1:6060",
            "127.0.0.1",
            "[::1]:6060",
            "[::1]",
            "10.0.0.1",
            "a.localhost",
            "buildbox:80",
        ] {
            assert!(!is_refused("host", host), "{host}");
        }
        for host in [
            "evil.example",
            "evil.example:6060",
            "localhost.evil.example",
            "localhost.",
            "127.0.0.1.evil.example:80",
            "[::1].evil.example",
        ] {
            assert!(is_refused("host", host), "{host}");
        }
    }

    #[test]
    fn services_and_management_use_different_auth_realms() {
        let realm = |challenge: &HeaderValue| {
            challenge.to_str().unwrap().split('"').nth(1).unwrap().to_owned()
        };
        for scheme in [Scheme::Basic, Scheme::Bearer] {
            assert_ne!(realm(&scheme.challenge()), realm(&CHALLENGE));
        }
    }

    #[test]
    fn equal_compares_the_length_and_every_byte() {
        for (given, expected, is_equal) in [
            ("ab", "ab", true),
            ("abab", "ab", false),
            ("a", "ab", false),
            ("", "ab", false),
            ("ac", "ab", false),
        ] {
            assert_eq!(equal(given.as_bytes(), expected.as_bytes()), is_equal, "{given}");
        }
    }
}
