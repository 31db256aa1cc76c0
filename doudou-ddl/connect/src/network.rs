//! The parts of connecting that all database servers share: URLs, TLS files and I/O errors.

use std::borrow::Cow;
use std::io;
use std::net::IpAddr;
use std::path::Path;
use std::time::Duration;

use percent_encoding::percent_decode_str;

use crate::Error;

pub(crate) const ESCAPING: &str = "in a password, `/ ? # @` are written `%2F %3F %23 %40`";

/// Percent-decodes the part of a URL that `what` names.
pub(crate) fn decode<'a>(text: &'a str, what: &str) -> Result<Cow<'a, str>, Error> {
    percent_decode_str(text)
        .decode_utf8()
        .map_err(|_| invalid(&format!("its {what} is not UTF-8 after percent-decoding")))
}

/// Creates a URL error. It omits the URL, which contains the password.
pub(crate) fn invalid(why: &str) -> Error {
    Error::Options(format!("invalid database URL: {why}"))
}

/// Whether a connection to the host never leaves this machine.
pub(crate) fn is_loopback(host: &str) -> bool {
    host.eq_ignore_ascii_case("localhost")
        || host.parse().is_ok_and(|address: IpAddr| address.is_loopback())
}

/// Checks that the files of the CAs, the client's certificate and its key can be used.
pub(crate) fn check_tls_files(
    ca: Option<&Path>,
    certificate: Option<&Path>,
    key: Option<&Path>,
) -> Result<(), Error> {
    if certificate.is_some() != key.is_some() {
        return Err(Error::Options(
            "the client certificate and its key must be given together".to_owned(),
        ));
    }

    for (file, label) in [(ca, "CERTIFICATE"), (certificate, "CERTIFICATE"), (key, "PRIVATE KEY")] {
        if let Some(file) = file {
            check_pem_file(file, label)?;
        }
    }
    Ok(())
}

/// Fails unless a file can be read, and has a PEM block whose label ends with `label`. Only the end
/// is compared, because a key may also be an `RSA PRIVATE KEY` or an `EC PRIVATE KEY`.
fn check_pem_file(file: &Path, label: &str) -> Result<(), Error> {
    let unusable = |problem| Error::Options(format!("{} {problem}", file.display()));
    let pem = std::fs::read(file).map_err(|error| unusable(format!("can't be read: {error}")))?;
    if !String::from_utf8_lossy(&pem).contains(&format!("{label}-----")) {
        return Err(unusable(format!("holds no {} in PEM format", label.to_lowercase())));
    }
    Ok(())
}

/// Whether TLS couldn't be set up. rustls reports its errors as I/O errors with `InvalidData`.
pub(crate) fn is_failed_handshake(error: &sqlx::Error) -> bool {
    match error {
        sqlx::Error::Tls(_) => true,
        sqlx::Error::Io(error) => error.kind() == io::ErrorKind::InvalidData,
        _ => false,
    }
}

pub(crate) fn no_answer(limit: Duration) -> String {
    format!("no answer within {} s; check the host, the port and firewalls", limit.as_secs())
}

/// Describes an error that didn't come from the server, and suggests a fix.
pub(crate) fn describe(error: &sqlx::Error) -> String {
    match error {
        sqlx::Error::Io(error) => describe_io_error(error),
        sqlx::Error::Tls(error) => format!("the TLS handshake failed: {error}"),
        sqlx::Error::Configuration(error) => error.to_string(),
        error => error.to_string(),
    }
}

fn describe_io_error(error: &io::Error) -> String {
    use io::ErrorKind as Kind;
    match error.kind() {
        Kind::ConnectionRefused => {
            "nothing listens there; check the host, the port and the server".to_owned()
        }
        Kind::NotFound => "there is no such socket; check the path and the server".to_owned(),
        Kind::PermissionDenied => "permission denied".to_owned(),
        Kind::TimedOut => "no answer; check the host, the port and firewalls".to_owned(),
        Kind::HostUnreachable | Kind::NetworkUnreachable => "the host can't be reached".to_owned(),
        Kind::UnexpectedEof
        | Kind::BrokenPipe
        | Kind::ConnectionReset
        | Kind::ConnectionAborted => "the connection was lost; run again".to_owned(),
        Kind::InvalidData if error.to_string().contains("invalid peer certificate") => format!(
            "the TLS handshake failed: {error}; the server needs a valid X.509 version 3 \
             certificate from a trusted CA"
        ),
        Kind::InvalidData if error.to_string().contains("HandshakeFailure") => format!(
            "the TLS handshake failed: {error}; the server needs TLS 1.2 or 1.3, and a key of the \
             type RSA, P-256, P-384 or Ed25519"
        ),
        Kind::InvalidData => format!("the TLS handshake failed: {error}"),
        _ if error.to_string().contains("lookup") => {
            format!("the host's name can't be resolved: {error}")
        }
        _ => error.to_string(),
    }
}
