//! TLS: loading and reloading the certificate, and the handshake.

use std::fs;
use std::future::poll_fn;
use std::io;
use std::path::{Path, PathBuf};
use std::pin::Pin;
use std::sync::{Arc, PoisonError, RwLock};
use std::task::Poll;

use http::Version;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::crypto::ring;
use tokio_rustls::rustls::pki_types::pem::{Error as PemError, PemObject};
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio_rustls::rustls::{Error, InconsistentKeys, ServerConfig};
use tokio_rustls::server::TlsStream;

use super::activity::Activity;
use crate::Config;
use crate::server::error::TlsError;

const CERT: &str = "GDD_TLS_CERT";
const KEY: &str = "GDD_TLS_KEY";

/// The reloadable TLS configuration.
pub(crate) struct Tls {
    cert: PathBuf,
    key: PathBuf,
    config: RwLock<Arc<ServerConfig>>,
}

impl Tls {
    /// Loads the certificate and key; `None` if TLS is not configured.
    pub(crate) fn new(config: &Config) -> Result<Option<Arc<Self>>, TlsError> {
        let Config { tls_cert: cert, tls_key: key, .. } = config;
        if !TlsError::check_both(cert, key)? {
            return Ok(None);
        }
        let cert = cert.clone();
        let key = key.clone();
        let config = RwLock::new(Arc::new(load(&cert, &key)?));
        Ok(Some(Arc::new(Self { cert, key, config })))
    }

    /// Reloads the files for new connections. On error, the previous certificate stays in use.
    pub(crate) fn reload(&self) -> Result<(), TlsError> {
        let config = Arc::new(load(&self.cert, &self.key)?);
        *self.config.write().unwrap_or_else(PoisonError::into_inner) = config;
        Ok(())
    }

    /// Performs the handshake and returns the negotiated HTTP version; `None` if the server stops
    /// first.
    pub(crate) async fn handshake<S: AsyncRead + AsyncWrite + Unpin>(
        &self,
        socket: S,
        activity: &Activity,
    ) -> io::Result<Option<(TlsStream<S>, Version)>> {
        let config = self.config.read().unwrap_or_else(PoisonError::into_inner).clone();
        let mut handshake = TlsAcceptor::from(config).accept(socket);
        let stream = poll_fn(|context| match Pin::new(&mut handshake).poll(context) {
            Poll::Pending if activity.is_close_requested() => Poll::Ready(Ok(None)),
            poll => poll.map_ok(Some),
        });
        let Some(stream) = stream.await? else { return Ok(None) };
        activity.restart();
        let version = match stream.get_ref().1.alpn_protocol() {
            Some(b"h2") => Version::HTTP_2,
            _ => Version::HTTP_11,
        };
        Ok(Some((stream, version)))
    }
}

/// Loads a certificate chain and its private key.
fn load(cert: &Path, key: &Path) -> Result<ServerConfig, TlsError> {
    let chain = read_chain(cert)?;
    let private_key = read_private_key(key)?;

    // rustls 0.23.48 deprecates ring for its lack of post-quantum algorithms. The database and etcd
    // clients use ring too, and aws-lc would add a large C library to the build.
    #[allow(deprecated, reason = "the driver and the server use ring")]
    let provider = Arc::new(ring::default_provider());
    let mut config = ServerConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .map_err(|error| explain(&error, cert, key))?
        .with_no_client_auth()
        .with_single_cert(chain, private_key)
        .map_err(|error| explain(&error, cert, key))?;
    config.alpn_protocols =
        ["h2", "http/1.1", "http/1.0"].map(|protocol| protocol.as_bytes().to_vec()).to_vec();
    Ok(config)
}

/// Reads the certificates of a file. Fails if it has none.
fn read_chain(file: &Path) -> Result<Vec<CertificateDer<'static>>, TlsError> {
    let chain: Vec<CertificateDer<'static>> =
        read(CERT, file, |pem| CertificateDer::pem_slice_iter(pem).collect())?;
    if chain.is_empty() {
        let problem = "holds no certificate in PEM form (`-----BEGIN CERTIFICATE-----`)";
        return Err(malformed(CERT, file, problem.to_owned()));
    }
    Ok(chain)
}

/// Reads the first private key of a file.
fn read_private_key(file: &Path) -> Result<PrivateKeyDer<'static>, TlsError> {
    let keys: Vec<PrivateKeyDer<'static>> =
        read(KEY, file, |pem| PrivateKeyDer::pem_slice_iter(pem).collect())?;
    let Some(key) = keys.into_iter().next() else {
        let problem = "holds no private key in PEM form (`-----BEGIN PRIVATE KEY-----`) that isn't \
                       encrypted";
        return Err(malformed(KEY, file, problem.to_owned()));
    };
    Ok(key)
}

/// Reads the PEM sections of a file.
fn read<T>(
    variable: &'static str,
    file: &Path,
    parse: impl Fn(&[u8]) -> Result<Vec<T>, PemError>,
) -> Result<Vec<T>, TlsError> {
    let unreadable = |source| TlsError::Unreadable { variable, file: file.to_owned(), source };
    let pem = fs::read(file).map_err(unreadable)?;
    parse(&pem).map_err(|error| {
        // The parser's own messages quote lines of the file, which may hold the key.
        let reason = match error {
            PemError::MissingSectionEnd { .. } => "a section has no `-----END` line",
            PemError::IllegalSectionStart { .. } => "a `-----BEGIN` line is malformed",
            _ => "a section cannot be decoded",
        };
        malformed(variable, file, format!("isn't well-formed PEM ({reason})"))
    })
}

/// Converts an error of rustls to one that names the file at fault.
fn explain(error: &Error, cert: &Path, key: &Path) -> TlsError {
    match error {
        Error::InconsistentKeys(InconsistentKeys::KeyMismatch) => {
            TlsError::Mismatch { cert: cert.to_owned(), key: key.to_owned() }
        }
        Error::InvalidCertificate(error) => {
            malformed(CERT, cert, format!("holds a certificate that can't be read ({error:?})"))
        }
        _ => malformed(KEY, key, format!("holds a key that can't be used ({error})")),
    }
}

fn malformed(variable: &'static str, file: &Path, problem: String) -> TlsError {
    TlsError::Malformed { variable, file: file.to_owned(), problem }
}
