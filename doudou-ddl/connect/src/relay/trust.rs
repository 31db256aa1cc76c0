//! Verifies a server's certificate against one source of trust.

use std::io;
use std::path::Path;
use std::sync::Arc;

use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use tokio_rustls::rustls::client::danger::{
    HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier,
};
use tokio_rustls::rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use tokio_rustls::rustls::crypto::{
    WebPkiSupportedAlgorithms, ring, verify_tls12_signature, verify_tls13_signature,
};
use tokio_rustls::rustls::pki_types::pem::PemObject as _;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use tokio_rustls::rustls::server::ParsedCertificate;
use tokio_rustls::rustls::{
    CertificateError, ClientConfig, DigitallySignedStruct, Error, RootCertStore, SignatureScheme,
};

use super::{Route, Stream};

/// The certificates that a server may present.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[cfg_attr(not(feature = "postgres"), allow(dead_code))]
pub(crate) enum Trust {
    /// Those from the route's CA file.
    File,
    /// Those from the system's CAs that name the host.
    System,
    /// Every certificate, without verification.
    Any,
}

/// Runs the TLS handshake with [`Trust::File`].
pub(crate) async fn encrypt<S: Stream>(stream: S, route: &Route) -> io::Result<TlsStream<S>> {
    encrypt_with(stream, route, Trust::File).await
}

/// Runs the TLS handshake. The files are read each time, so that they can be renewed.
pub(crate) async fn encrypt_with<S: Stream>(
    stream: S,
    route: &Route,
    trust: Trust,
) -> io::Result<TlsStream<S>> {
    let name = ServerName::try_from(route.host.clone())
        .map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))?;
    TlsConnector::from(Arc::new(configuration(route, trust)?)).connect(name, stream).await
}

fn configuration(route: &Route, trust: Trust) -> io::Result<ClientConfig> {
    #[allow(deprecated, reason = "the driver and the server use ring")]
    let provider = Arc::new(ring::default_provider());
    let verifier = Verifier::new(trust, &route.ca, route.checks_name)?;
    let builder = ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .map_err(io::Error::other)?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(verifier));

    let Some((chain_file, key_file)) = &route.identity else {
        return Ok(builder.with_no_client_auth());
    };
    let key = PrivateKeyDer::from_pem_file(key_file).map_err(|error| invalid(key_file, &error))?;
    let chain = certificates(chain_file)?;
    builder.with_client_auth_cert(chain, key).map_err(|error| invalid(key_file, &error))
}

fn certificates(file: &Path) -> io::Result<Vec<CertificateDer<'static>>> {
    let parsed = CertificateDer::pem_file_iter(file).and_then(Iterator::collect);
    parsed.map_err(|error| invalid(file, &error))
}

fn invalid(file: &Path, error: &dyn std::error::Error) -> io::Error {
    io::Error::other(format!("{} can't be used: {error}", file.display()))
}

/// Verifies a server's certificate, and its name only if that is asked for. rustls' own verifier
/// always checks the name, which the certificates that servers generate lack.
#[derive(Debug)]
struct Verifier {
    trust: Trust,
    /// The certificates of the CA file, and the same as trust anchors.
    trusted: Vec<CertificateDer<'static>>,
    roots: RootCertStore,
    algorithms: WebPkiSupportedAlgorithms,
    checks_name: bool,
}

impl Verifier {
    fn new(trust: Trust, ca: &Path, checks_name: bool) -> io::Result<Self> {
        let trusted = if trust == Trust::File { certificates(ca)? } else { Vec::new() };
        let mut roots = RootCertStore::empty();
        if trust == Trust::System {
            roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
        }
        for certificate in &trusted {
            roots.add(certificate.clone()).map_err(|error| invalid(ca, &error))?;
        }
        #[allow(deprecated, reason = "the driver and the server use ring")]
        let algorithms = ring::default_provider().signature_verification_algorithms;
        Ok(Self { trust, trusted, roots, algorithms, checks_name })
    }
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        if self.trust == Trust::Any {
            return Ok(ServerCertVerified::assertion());
        }
        let parsed = ParsedCertificate::try_from(certificate)?;
        let algorithms = self.algorithms.all;
        let chain = verify_server_cert_signed_by_trust_anchor(
            &parsed,
            &self.roots,
            intermediates,
            now,
            algorithms,
        );
        match chain {
            // `openssl req -x509` marks a self-signed certificate as a CA's, and rustls refuses
            // those from a server. It has checked the dates by then.
            Err(Error::InvalidCertificate(CertificateError::Other(_)))
                if self.trusted.contains(certificate) => {}
            chain => chain?,
        }
        if self.checks_name || self.trust == Trust::System {
            verify_server_name(&parsed, name)?;
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls12_signature(message, certificate, signature, &self.algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature(message, certificate, signature, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn a_self_signed_certificate_is_trusted_only_if_it_is_in_the_file_and_valid() {
        let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/fixtures/tls");
        let own = &certificates(&folder.join("authority.pem")).unwrap()[0];
        let accepts = |file: &str, checks_name, now| {
            let verifier = Verifier::new(Trust::File, &folder.join(file), checks_name).unwrap();
            verifier.verify_server_cert(own, &[], &"db".try_into().unwrap(), &[], now).is_ok()
        };
        let now = UnixTime::now();
        let never = UnixTime::since_unix_epoch(Duration::MAX);
        assert!(accepts("authority.pem", false, now));
        assert!(!accepts("authority.pem", false, never));
        assert!(!accepts("authority.pem", true, now));
        assert!(!accepts("first.cert.pem", false, now));
    }
}
