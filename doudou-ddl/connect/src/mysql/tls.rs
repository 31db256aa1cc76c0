//! Reads the parameters with which the URLs of other drivers ask for TLS.
//!
//! They can only make a connection stricter. A URL that says `useSSL=false` may work only because
//! TLS is preferred.

use doudou_text::is_slip;

use super::Tls;
use crate::Error;
use crate::network::invalid;

/// The parameters, without `-` and `_`, that require a mode if they are true.
const SWITCHES: [(&str, Tls); 10] = [
    ("ssl", Tls::Required),
    ("secure", Tls::Required),
    ("verifyca", Tls::VerifyCa),
    ("verifyidentity", Tls::VerifyIdentity),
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
const HARMLESS: [&str; 10] = [
    "enabledsslprotocolsuites",
    "enabledtlsprotocols",
    "sslcipher",
    "sslciphers",
    "sslciphersuites",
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
    /// The demand of Connector/J's switches, which it ignores if TLS is turned off.
    of_connector: Option<Tls>,
    /// Whether the URL has `useSSL=false`.
    is_waived: bool,
}

impl Demands {
    /// Reads a parameter that is none of doudou's own. Returns whether it has an effect.
    ///
    /// Fails if the parameter is unknown and resembles an option of TLS. The error calls it `shown`.
    pub(super) fn read(&mut self, name: &str, value: &str, shown: &str) -> Result<bool, Error> {
        let name = name.to_ascii_lowercase().replace(['-', '_'], "");
        let value = value.to_ascii_lowercase().replace([' ', '_'], "");
        let is_off = ["false", "0", "no", "off"].contains(&&*value);
        self.is_waived |= name == "usessl" && is_off;
        let switch = SWITCHES.iter().find(|(switch, _)| *switch == name);
        let mode = match (&*name, &*value, switch) {
            _ if is_off || HARMLESS.contains(&&*name) => return Ok(false),
            // Prisma has `sslaccept`, and Node's mysql2 has JSON.
            ("sslaccept", "acceptinvalidcerts", _)
            | ("ssl", r#"{"rejectunauthorized":false}"#, _) => Tls::Required,
            ("sslaccept", "strict", _) | ("ssl", r#"{"rejectunauthorized":true}"# | "{}", _) => {
                Tls::VerifyIdentity
            }
            (_, "true" | "1" | "yes" | "on" | "", Some((_, mode))) => *mode,
            _ if resembles_tls(&name) => {
                return Err(invalid(&format!(
                    "{shown} seems to ask for TLS in a way that isn't known; replace it with \
                     `tls=required` or `tls=verify_identity`, or remove it"
                )));
            }
            _ => return Ok(false),
        };
        let is_of_connector = matches!(&*name, "requiressl" | "verifyservercertificate");
        let demand = if is_of_connector { &mut self.of_connector } else { &mut self.mode };
        *demand = (*demand).max(Some(mode));
        Ok(true)
    }

    /// Returns the stricter of the demanded mode and the `stated` one.
    pub(super) fn applied_to(&self, stated: Tls) -> Tls {
        let is_off = self.is_waived || stated == Tls::Disabled;
        let of_connector = if is_off { None } else { self.of_connector };
        self.mode.max(of_connector).map_or(stated, |mode| mode.max(stated))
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
            ("sslaccept=accept_invalid_certs", Tls::Required),
            ("verify_ca=true", Tls::VerifyCa),
            ("sslmode=require", Tls::Required),
            ("SslMode=VerifyFull", Tls::VerifyIdentity),
            ("useSSL=false&ssl=true", Tls::Required),
            ("tls=required&ssl_cipher=AES128", Tls::Required),
            ("sslMode=DISABLED&requireSSL=true", Tls::Disabled),
            ("ssl_verify_cert=True&ssl_verify_identity=True", Tls::VerifyIdentity),
            (r#"ssl={"rejectUnauthorized":true}"#, Tls::VerifyIdentity),
            ("ssl=%7B%22rejectUnauthorized%22%3A%20false%7D", Tls::Required),
        ] {
            assert_eq!(read(query), Ok(tls), "{query}");
        }
    }

    #[test]
    fn the_ca_files_of_other_drivers_are_used() {
        for name in ["serverSslCert", "CACertificateFile", "sslrootcert", "ca"] {
            let options: ConnectOptions = format!("mysql://h/s?{name}=ca.pem").parse().unwrap();
            assert_eq!(options.tls_ca, Some("ca.pem".into()), "{name}");
        }
    }

    #[test]
    fn a_url_that_demands_nothing_prefers_tls() {
        for query in [
            "useSSL=true",
            "useSSL=false&verifyServerCertificate=true",
            "ssl=false&requireSSL=false&ssl_check_hostname=false",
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
