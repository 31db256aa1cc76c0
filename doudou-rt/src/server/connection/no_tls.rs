//! Stand-in for builds without the feature `tls`. It rejects TLS settings.

use std::io;
use std::sync::Arc;

use http::Version;

use super::activity::Activity;
use crate::Config;
use crate::server::error::TlsError;

/// An uninhabited type with the interface of the real `Tls`.
pub(crate) enum Tls {}

impl Tls {
    pub(crate) fn new(config: &Config) -> Result<Option<Arc<Self>>, TlsError> {
        if TlsError::check_both(&config.tls_cert, &config.tls_key)? {
            return Err(TlsError::NotBuiltIn);
        }
        Ok(None)
    }

    pub(crate) fn reload(&self) -> Result<(), TlsError> {
        match *self {}
    }

    #[expect(clippy::unused_async, reason = "with TLS it waits")]
    pub(crate) async fn handshake<S>(
        &self,
        _: S,
        _: &Activity,
    ) -> io::Result<Option<(S, Version)>> {
        match *self {}
    }
}
