//! The `--tls` flags of doudou-ddl, which override the URL.

use std::path::PathBuf;

use super::Target;
use crate::Error;
use crate::mysql::Tls;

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
        let refuse = |message: &str| Err(Error::Options(message.to_owned()));
        match target {
            Target::MySql(options) => {
                options.tls = match (self.mode.unwrap_or(options.tls), &self.ca) {
                    (mode, None) | (mode @ Tls::VerifyIdentity, _) => mode,
                    (Tls::Disabled, _) => {
                        return refuse(
                            "--tls-ca needs TLS, which is disabled: use --tls verify_ca",
                        );
                    }
                    _ => Tls::VerifyCa,
                };
                options.tls_ca = self.ca.or(options.tls_ca.take());
                options.tls_cert = self.certificate.or(options.tls_cert.take());
                options.tls_key = self.key.or(options.tls_key.take());
                Ok(())
            }
            #[cfg(feature = "postgres")]
            Target::Postgres(_) if self == Self::default() => Ok(()),
            #[cfg(feature = "postgres")]
            Target::Postgres(_) => refuse(
                "the --tls flags are for MySQL; for PostgreSQL, add `sslmode`, `sslrootcert`, \
                 `sslcert` and `sslkey` to the URL",
            ),
            #[cfg(feature = "sqlite")]
            Target::Sqlite(_) => Ok(()),
        }
    }
}
