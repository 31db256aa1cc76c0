//! Reads the parameters with which the URLs of other drivers ask for TLS.
//!
//! They can only make a connection stricter. A URL that says `useSSL=false` may work only because
//! TLS is preferred.

use doudou_text::is_slip;

use super::Tls;
use crate::Error;
use crate::network::invalid;

/// The parameters, without `-` and `_`, that require a mode if they are true.
const SWITCHES: [(&str, Tls); 7] = [
    ("ssl", Tls::Required),
    // Connector/J
    ("requiressl", Tls::Required),
    ("verifyservercertificate", Tls::VerifyCa),
    // The Python drivers and MariaDB's client
    ("sslverifycert", Tls::VerifyCa),
    ("sslverifyidentity", Tls::VerifyIdentity),
    ("sslverifyservercert", Tls::VerifyIdentity),
    // .NET
    ("encrypt", Tls::Required),
];

/// The parameters that concern TLS, but don't require it.
const HARMLESS: [&str; 7] = [
    "enabledsslprotocolsuites",
    "enabledtlsprotocols",
    "ssldisabled",
    "tlsciphersuites",
    "tlsversion",
    "tlsversions",
    "usessl",
];

/// The names whose misspellings are refused, besides those of [`SWITCHES`].
const MODES: [&str; 5] = ["tls", "tlsca", "tlsmode", "sslca", "sslmode"];

/// The demands of a URL's parameters.
#[derive(Default)]
pub(super) struct Demands {
    mode: Option<Tls>,
    /// Whether the URL has `useSSL=false`, beside which Connector/J ignores its other switches.
    is_waived: bool,
}

impl Demands {
    /// Reads a parameter that is none of doudou's own. Returns whether it has an effect.
    ///
    /// Fails if the parameter is unknown and resembles an option of TLS. The error calls it `shown`.
    pub(super) fn read(&mut self, name: &str, value: &str, shown: &str) -> Result<bool, Error> {
        let name = name.to_ascii_lowercase().replace(['-', '_'], "");
        let value = value.to_ascii_lowercase().replace(' ', "");
        let is_off = ["false", "0", "no", "off"].contains(&&*value);
        self.is_waived |= name == "usessl" && is_off;
        let switch = SWITCHES.iter().find(|(switch, _)| *switch == name);
        let mode = match (&*name, &*value, switch) {
            _ if is_off || HARMLESS.contains(&&*name) => return Ok(false),
            // Prisma has `sslaccept`, and Node's mysql2 has JSON.
            ("sslaccept", "accept_invalid_certs", _) => return Ok(false),
            ("sslaccept", "strict", _) | ("ssl", r#"{"rejectunauthorized":true}"# | "{}", _) => {
                Tls::VerifyIdentity
            }
            ("ssl", r#"{"rejectunauthorized":false}"#, _) => Tls::Required,
            (_, "true" | "1" | "yes" | "on" | "", Some((_, mode))) => *mode,
            _ if resembles_tls(&name) => {
                return Err(invalid(&format!(
                    "{shown} seems to ask for TLS in a way that isn't known; replace it with \
                     `tls=required` or `tls=verify_identity`, or remove it"
                )));
            }
            _ => return Ok(false),
        };
        self.mode = self.mode.max(Some(mode));
        Ok(true)
    }

    /// Returns the stricter of the demanded mode and the `stated` one.
    pub(super) fn applied_to(&self, stated: Tls) -> Tls {
        match self.mode {
            Some(mode) if !self.is_waived => mode.max(stated),
            _ => stated,
        }
    }
}

/// Whether a name without `-` and `_` starts or ends with `ssl` or `tls`, or is one typing error
/// away from an option.
fn resembles_tls(name: &str) -> bool {
    // Go's `sql_mode` is one letter away from `ssl_mode`.
    if name.starts_with("sql") || name.starts_with("ssh") {
        return false;
    }
    let mut options = SWITCHES.iter().map(|(switch, _)| *switch).chain(MODES);
    ["ssl", "tls"].iter().any(|word| name.starts_with(word) || name.ends_with(word))
        || options.any(|option| is_slip(name, option))
}

#[cfg(test)]
mod tests {
    use super::super::ConnectOptions;
    use super::*;

    fn read(query: &str) -> Result<Tls, String> {
        let options = format!("mysql://h/s?{query}").parse::<ConnectOptions>();
        options.map(|options| options.tls).map_err(|error| error.to_string())
    }

    #[test]
    fn the_demands_of_other_drivers_are_obeyed() {
        for (query, tls) in [
            ("ssl=true", Tls::Required),
            ("ssl=1&tls=disabled", Tls::Required),
            ("useSSL=true&requireSSL=true", Tls::Required),
            ("requireSSL=true&verifyServerCertificate=true", Tls::VerifyCa),
            ("tls=verify_identity&ssl=true", Tls::VerifyIdentity),
            ("sslaccept=strict", Tls::VerifyIdentity),
            ("ssl_verify_cert=True&ssl_verify_identity=True", Tls::VerifyIdentity),
            (r#"ssl={"rejectUnauthorized":true}"#, Tls::VerifyIdentity),
            ("ssl=%7B%22rejectUnauthorized%22%3A%20false%7D", Tls::Required),
        ] {
            assert_eq!(read(query), Ok(tls), "{query}");
        }
    }

    #[test]
    fn a_url_that_demands_nothing_prefers_tls() {
        for query in [
            "useSSL=true",
            "useSSL=false&verifyServerCertificate=true",
            "ssl=false&requireSSL=false&ssl_check_hostname=false",
            "sslaccept=accept_invalid_certs",
            "enabledTLSProtocols=TLSv1.2&allowPublicKeyRetrieval=true",
            "sql_mode=ANSI&ttl=1&parseTime=true&passwordless=true&pool=5",
        ] {
            assert_eq!(read(query), Ok(Tls::Preferred), "{query}");
        }
    }

    #[test]
    fn an_unknown_parameter_that_resembles_tls_is_refused() {
        for name in ["tsl", "sslmod", "slmode", "requireSLL", "forceTLS", "ssl_capath", "ssl"] {
            let error = read(&format!("{name}=required")).unwrap_err();
            assert!(error.contains(&format!("`{name}` seems to ask for TLS")), "{error}");
        }
        assert!(!read("password=a&sslhunter").unwrap_err().contains("hunter"));
    }
}
