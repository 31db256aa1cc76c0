//! Creates the client of a registry, with a private CA and a client certificate if they are set.

use std::fs;
use std::path::{Path, PathBuf};

use doudou_rt::ConfigError;
use doudou_rt::client::{AddressError, Client};

use crate::source::wrong_value;

/// A variable that may name a PEM file.
pub(crate) struct PemFile {
    pub(crate) variable: &'static str,
    pub(crate) path: Option<PathBuf>,
}

/// The kind of section that a PEM file must have.
#[derive(Clone, Copy)]
enum Section {
    Certificate,
    PrivateKey,
}

/// The files for HTTPS connections to a registry.
pub(crate) struct Tls {
    pub(crate) authority: PemFile,
    pub(crate) certificate: PemFile,
    pub(crate) key: PemFile,
}

impl Tls {
    /// Returns a client for a URL of the variable `name`. It doesn't connect yet.
    pub(crate) fn client(&self, name: &'static str, url: &str) -> Result<Client, ConfigError> {
        let authority = self.authority.read(Section::Certificate)?;
        let identity = self.identity()?;
        let has_certificate = authority.is_some() || identity.is_some();
        // Otherwise the token would travel in the clear, although the settings ask for TLS.
        if has_certificate && !url.starts_with("https:") {
            return Err(wrong_value(name, url, "a URL with https, because a certificate is set"));
        }

        let client = if has_certificate {
            Client::with_certificates(url, authority.as_deref(), identity.as_deref())
        } else {
            Client::new(url)
        };
        client.map_err(|error| match error {
            AddressError::System(_) if has_certificate => self.unusable(url, authority.as_deref()),
            AddressError::System(_) => {
                self.authority.wrong("the file of a CA, because the system has no CA certificates")
            }
            // The URL is well-formed, so only its scheme can be refused.
            _ => wrong_value(
                name,
                url,
                "a URL with http, unless doudou-rt has the feature `client-tls`",
            ),
        })
    }

    /// Returns the client certificate, followed by its key.
    fn identity(&self) -> Result<Option<Vec<u8>>, ConfigError> {
        let certificate = self.certificate.read(Section::Certificate)?;
        let key = self.key.read(Section::PrivateKey)?;
        match (certificate, key) {
            (Some(certificate), Some(key)) => Ok(Some([certificate, key].join(&b'\n'))),
            (Some(_), None) => Err(self.key.wrong("the file with the client certificate's key")),
            (None, Some(_)) => Err(self.certificate.wrong("the file with the key's certificate")),
            (None, None) => Ok(None),
        }
    }

    /// Finds out which file TLS has refused, by trying the CA alone.
    fn unusable(&self, url: &str, authority: Option<&[u8]>) -> ConfigError {
        if Client::with_certificates(url, authority, None).is_err() {
            self.authority.wrong("a PEM file with the valid certificate of a CA")
        } else {
            self.certificate.wrong("a PEM file with an X.509 v3 certificate that matches its key")
        }
    }
}

impl PemFile {
    /// Returns the file from its first section on, or `None` if the variable is unset.
    fn read(&self, required: Section) -> Result<Option<Vec<u8>>, ConfigError> {
        let Some(path) = &self.path else { return Ok(None) };
        if path.to_string_lossy().contains("-----BEGIN") {
            return Err(wrong_value(self.variable, "…", "the name of a PEM file, not its content"));
        }
        let bytes = fs::read(path).map_err(|_| self.wrong("a file that this process can read"))?;
        let text = String::from_utf8_lossy(&bytes);
        if text.contains("ENCRYPTED") {
            return Err(self.wrong("a PEM file without a passphrase"));
        }

        // Only the end of the label is compared, so `RSA PRIVATE KEY` matches too.
        let (label_end, accepts) = match required {
            Section::Certificate => ("CERTIFICATE-----", "a PEM file with a certificate"),
            Section::PrivateKey => ("PRIVATE KEY-----", "a PEM file with a private key"),
        };
        match text.find("-----BEGIN") {
            Some(start) if text.contains(label_end) => Ok(Some(text[start..].into())),
            _ => Err(self.wrong(accepts)),
        }
    }

    fn wrong(&self, accepts: &'static str) -> ConfigError {
        let path = self.path.as_deref().unwrap_or(Path::new("")).to_string_lossy();
        // A long text without an extension may be a key in base64.
        let is_path = path.contains('.') || path.len() < 64;
        wrong_value(self.variable, if is_path { &path } else { "…" }, accepts)
    }
}
