//! Reduces the TLS keywords of a connection string to one mode and the certificate files.

use std::path::{Path, PathBuf};

use doudou_text::dotenv::Environment;

use super::keywords::Keywords;
use crate::Error;
use crate::network::invalid;

/// The values of libpq's `sslmode`, ordered from the weakest to the strongest.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Mode {
    Disable,
    Prefer,
    Require,
    VerifyCa,
    VerifyFull,
}

const MODES: [(&str, Mode); 7] = [
    ("disable", Mode::Disable),
    // libpq's `allow` tries plain text first and then TLS. It is treated as `prefer`, which tries
    // the same two in the opposite order.
    ("allow", Mode::Prefer),
    ("prefer", Mode::Prefer),
    ("require", Mode::Require),
    // `no-verify` is node-postgres's name for TLS without certificate verification.
    ("no-verify", Mode::Require),
    ("verify-ca", Mode::VerifyCa),
    ("verify-full", Mode::VerifyFull),
];

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Tls {
    pub(super) mode: Mode,
    /// A file with the only CAs to trust. If it is `None`, `VerifyFull` trusts the system's CAs.
    pub(super) ca: Option<PathBuf>,
    pub(super) certificate: Option<PathBuf>,
    pub(super) key: Option<PathBuf>,
}

impl Tls {
    /// Consumes the TLS keywords. As in libpq, a file that they don't name may come from the user's
    /// default folder.
    pub(super) fn read(
        keywords: &mut Keywords,
        variables: Environment<'_>,
        warnings: &mut Vec<String>,
    ) -> Result<Self, Error> {
        let folders = default_folders(variables, std::env::consts::OS);
        let default_file =
            |name: &str| folders.iter().map(|folder| folder.join(name)).find(|file| file.is_file());

        // `sslrootcert=system` stands for the system's CAs, and is no file.
        let root = keywords.take("sslrootcert");
        let trusts_system = root.as_deref() == Some("system");
        let mode = read_mode(keywords, trusts_system, warnings)?;
        let ca = match root {
            Some(_) if trusts_system => None,
            Some(file) => Some(PathBuf::from(file)),
            None if mode >= Mode::Require => default_file("root.crt"),
            None => None,
        };
        let certificate = keywords.take("sslcert").map(PathBuf::from);
        let mut key = keywords.take("sslkey").map(PathBuf::from);

        if mode == Mode::Disable {
            if ca.is_some() || certificate.is_some() {
                warnings.push("TLS is disabled, so the certificate files are not used".into());
            }
            return Ok(Self { mode, ca: None, certificate: None, key: None });
        }
        if mode == Mode::VerifyCa && ca.is_none() {
            return Err(invalid(
                "`sslmode=verify-ca` without a CA file would accept any public certificate: \
                 set `sslrootcert=FILE`, or use `sslmode=verify-full`",
            ));
        }
        // A CA file turns verification on, also for `prefer` and `require`.
        let mode = if ca.is_some() { mode.max(Mode::VerifyCa) } else { mode };

        let certificate = certificate.or_else(|| default_file("postgresql.crt"));
        // A key without a certificate would be refused, so the default key isn't taken alone.
        if certificate.is_some() && key.is_none() {
            key = default_file("postgresql.key");
        }
        Ok(Self { mode, ca, certificate, key })
    }
}

/// Returns the folders of the default certificates on an operating system, with libpq's first.
fn default_folders(variables: Environment<'_>, system: &str) -> Vec<PathBuf> {
    let below = |variable: &str, name: &str| Some(Path::new(&variables(variable)?).join(name));
    let windows = if system == "windows" { below("APPDATA", "postgresql") } else { None };
    windows.into_iter().chain(below("HOME", ".postgresql")).collect()
}

/// Returns the strongest TLS mode that any of the TLS keywords asks for.
fn read_mode(
    keywords: &mut Keywords,
    trusts_system: bool,
    warnings: &mut Vec<String>,
) -> Result<Mode, Error> {
    let switch = [
        ("true", Mode::Require),
        ("1", Mode::Require),
        ("false", Mode::Disable),
        ("0", Mode::Disable),
    ];
    let prisma = [("strict", Mode::VerifyFull), ("accept_invalid_certs", Mode::Prefer)];
    let asked = [
        keywords.choose("sslmode", &MODES)?,
        keywords.choose("ssl", &switch)?,
        keywords.choose("requiressl", &[("1", Mode::Require), ("0", Mode::Prefer)])?,
        keywords.choose("sslaccept", &prisma)?,
    ];
    let default = if trusts_system { Mode::VerifyFull } else { Mode::Prefer };
    let mode = asked.into_iter().flatten().max().unwrap_or(default);
    if trusts_system && mode != Mode::VerifyFull {
        return Err(invalid("`sslrootcert=system` needs `sslmode=verify-full`"));
    }

    let binding = [("disable", false), ("prefer", false), ("require", true)];
    if keywords.choose("channel_binding", &binding)? != Some(true) {
        return Ok(mode);
    }
    if mode == Mode::Disable {
        return Err(invalid("`channel_binding=require` needs TLS: use `sslmode=verify-full`"));
    }
    // Use `verify-full` instead of failing: it prevents a man-in-the-middle attack as channel
    // binding does, and hosting providers put `channel_binding=require` into their URLs.
    warnings.push(
        "channel binding is not available, so the server's certificate and name are verified \
         instead; replace `channel_binding=require` with `sslmode=verify-full`"
            .to_owned(),
    );
    Ok(Mode::VerifyFull)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn windows_keeps_its_certificates_with_the_application_data() {
        let variables = |name: &str| Some(name.to_owned());
        let expected = ["APPDATA/postgresql", "HOME/.postgresql"].map(PathBuf::from);
        assert_eq!(default_folders(&variables, "windows"), expected);
        assert_eq!(default_folders(&variables, "macos"), expected[1..]);
    }
}
