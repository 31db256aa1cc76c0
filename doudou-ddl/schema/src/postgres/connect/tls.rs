//! The TLS keywords, reduced to one mode and its files.

use std::path::{Path, PathBuf};

use doudou_text::dotenv::Environment;

use super::keywords::Keywords;
use crate::network::invalid;
use crate::plan::Error;

/// libpq's `sslmode`, by ascending protection.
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
    // It tries the same two ways as `prefer`, in the other order.
    ("allow", Mode::Prefer),
    ("prefer", Mode::Prefer),
    ("require", Mode::Require),
    // The spelling of node-postgres.
    ("no-verify", Mode::Require),
    ("verify-ca", Mode::VerifyCa),
    ("verify-full", Mode::VerifyFull),
];

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Tls {
    pub(super) mode: Mode,
    /// The only trusted CAs. Without it, `VerifyFull` trusts the system's.
    pub(super) ca: Option<PathBuf>,
    pub(super) certificate: Option<PathBuf>,
    pub(super) key: Option<PathBuf>,
}

impl Tls {
    pub(super) fn read(
        keywords: &mut Keywords,
        variables: Environment<'_>,
        warnings: &mut Vec<String>,
    ) -> Result<Self, Error> {
        let default_file = |name: &str| {
            let file = Path::new(&variables("HOME")?).join(".postgresql").join(name);
            file.is_file().then_some(file)
        };
        let root = keywords.take("sslrootcert");
        let is_system = root.as_deref() == Some("system");
        let mut mode = read_mode(keywords, is_system, warnings)?;
        let mut ca = root.filter(|_| !is_system).map(PathBuf::from);
        if mode >= Mode::Require && !is_system {
            ca = ca.or_else(|| default_file("root.crt"));
        }
        let certificate = keywords.take("sslcert").map(PathBuf::from);
        let key = keywords.take("sslkey").map(PathBuf::from);
        match (mode, &ca) {
            (Mode::Disable, _) => {
                if ca.is_some() || certificate.is_some() {
                    warnings.push("TLS is disabled, so the certificate files are not used".into());
                }
                return Ok(Self { mode, ca: None, certificate: None, key: None });
            }
            (Mode::VerifyCa, None) => {
                return Err(invalid(
                    "`sslmode=verify-ca` without a CA file would accept any public certificate: \
                     set `sslrootcert=FILE`, or use `sslmode=verify-full`",
                ));
            }
            (_, Some(_)) => mode = mode.max(Mode::VerifyCa),
            (_, None) => {}
        }
        let certificate = certificate.or_else(|| default_file("postgresql.crt"));
        let key = key.or_else(|| certificate.as_ref().and(default_file("postgresql.key")));
        Ok(Self { mode, ca, certificate, key })
    }
}

/// Returns the strongest mode that any keyword asks for.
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
    // Both keep out a server in the middle, and hosted services put this keyword in their URLs.
    warnings.push(
        "channel binding is not available, so the server's certificate and name are verified \
         instead; replace `channel_binding=require` with `sslmode=verify-full`"
            .to_owned(),
    );
    Ok(Mode::VerifyFull)
}
