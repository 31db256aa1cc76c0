//! The `--tls` flags of doudou-ddl, which override the URL.

use std::path::PathBuf;

use super::Target;
use crate::Error;
use crate::mysql::{ConnectOptions, Tls};

/// The TLS flags of a command line. `None` keeps the URL's value.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TlsFlags {
    /// `--tls`.
    pub mode: Option<Tls>,
    /// `--tls-ca`, which also turns verification on.
    pub ca: Option<PathBuf>,
    /// `--tls-cert`.
    pub certificate: Option<PathBuf>,
    /// `--tls-key`.
    pub key: Option<PathBuf>,
}

impl TlsFlags {
    /// Changes the target as the flags say.
    ///
    /// # Errors
    /// Fails if they contradict each other, or if the server would not be protected as they ask.
    pub fn apply(self, target: &mut Target) -> Result<(), Error> {
        match target {
            Target::MySql(options) => self.override_options(options),
            #[cfg(feature = "postgres")]
            Target::Postgres(_) if self == Self::default() => Ok(()),
            #[cfg(feature = "postgres")]
            Target::Postgres(_) => Err(Error::Options(
                "the --tls flags are for MySQL; for PostgreSQL, add `sslmode`, `sslrootcert`, \
                 `sslcert` and `sslkey` to the URL"
                    .to_owned(),
            )),
            #[cfg(feature = "sqlite")]
            Target::Sqlite(_) => Ok(()),
        }
    }

    /// Replaces each TLS setting of the URL for which there is a flag.
    fn override_options(self, options: &mut ConnectOptions) -> Result<(), Error> {
        let mode = self.mode.unwrap_or(options.tls);
        options.tls = if self.ca.is_some() { with_verification(mode)? } else { mode };

        if let Some(ca) = self.ca {
            options.tls_ca = Some(ca);
        }
        if let Some(certificate) = self.certificate {
            options.tls_cert = Some(certificate);
        }
        if let Some(key) = self.key {
            options.tls_key = Some(key);
        }
        Ok(())
    }
}

/// Raises a mode to one that verifies the server's certificate, as `--tls-ca` asks. Fails if TLS is
/// disabled.
fn with_verification(mode: Tls) -> Result<Tls, Error> {
    match mode {
        Tls::Disabled => Err(Error::Options(
            "--tls-ca needs TLS, which is disabled: use --tls verify_ca".to_owned(),
        )),
        Tls::VerifyIdentity => Ok(Tls::VerifyIdentity),
        _ => Ok(Tls::VerifyCa),
    }
}
