//! Lets a client say which service is calling.

use super::Client;
#[cfg(feature = "identity")]
use {crate::identity::signer::Signer, std::sync::Arc};

#[cfg(feature = "identity")]
impl Client {
    /// Adds this service's token for a trait to all requests. For generated code.
    #[doc(hidden)]
    #[must_use]
    pub fn calling(self, callee: &'static str) -> Self {
        let played = self.identity.signer.as_ref().and_then(|signer| signer.played.clone());
        self.signed_by(Signer::new(Some(callee), played))
    }

    /// Replaces this service's name and key by those of a test.
    pub(crate) fn playing(self, service: &str) -> Self {
        let callee = self.identity.signer.as_ref().and_then(|signer| signer.callee);
        self.signed_by(Signer::new(callee, Some(service.to_owned())))
    }

    fn signed_by(mut self, signer: Signer) -> Self {
        Arc::make_mut(&mut self.identity).signer = Some(Arc::new(signer));
        self
    }
}

#[cfg(not(feature = "identity"))]
impl Client {
    /// Changes nothing, so that a copy of a client can call the unrestricted methods.
    #[doc(hidden)]
    #[must_use]
    pub fn calling(self, _: &'static str) -> Self {
        self
    }
}
