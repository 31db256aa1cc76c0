//! Makes the tokens of a client.

use std::sync::{Mutex, OnceLock, PoisonError};

use http::HeaderValue;
use jsonwebtoken::{Algorithm, DecodingKey, EncodingKey, Header};

use super::keys::Keys;
use super::{Claims, audience};
use crate::signing::test_secret;

/// Seconds for which a token is valid. Most of that is room for retries and for unequal clocks.
const LIFETIME: u64 = 600;

/// Seconds for which a token is reused before a new one is signed.
const REUSE: u64 = 60;

/// It is set only in a process that has called `testing::as_service`.
static TEST_VERIFIER: OnceLock<Option<DecodingKey>> = OnceLock::new();

pub(super) fn test_verifier() -> Option<&'static DecodingKey> {
    TEST_VERIFIER.get()?.as_ref()
}

/// The source of the tokens for one callee. Clones of a client share it.
pub(crate) struct Signer {
    /// The called package and trait, as in `stock/Stock`.
    pub(crate) callee: Option<&'static str>,
    /// The service as which a test calls, with `testing::as_service`.
    pub(crate) played: Option<String>,
    /// The last token, and when it was made.
    last: Mutex<Option<(HeaderValue, u64)>>,
}

impl Signer {
    pub(crate) fn new(callee: Option<&'static str>, played: Option<String>) -> Self {
        Self { callee, played, last: Mutex::default() }
    }

    /// Returns a valid token, or `None` if the process has no key.
    pub(crate) fn token(&self) -> Result<Option<HeaderValue>, String> {
        let Some(callee) = self.callee else { return Ok(None) };
        let now = jsonwebtoken::get_current_timestamp();
        let mut last = self.last.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((token, signed_at)) = &*last
            && now.abs_diff(*signed_at) < REUSE
        {
            return Ok(Some(token.clone()));
        }
        let signed = self
            .sign(callee, now + LIFETIME)
            .map_err(|error| format!("can't sign as this service: {error}"))?;
        *last = signed.clone().map(|token| (token, now));
        Ok(signed)
    }

    fn sign(&self, callee: &str, exp: u64) -> Result<Option<HeaderValue>, crate::BoxError> {
        let (service, algorithm, key) = if let Some(service) = &self.played {
            TEST_VERIFIER.get_or_init(|| DecodingKey::from_secret(test_secret()).ok());
            (service, Algorithm::HS256, EncodingKey::from_secret(test_secret())?)
        } else {
            let Some(own) = &Keys::of_process()?.own else { return Ok(None) };
            (&own.service, Algorithm::EdDSA, own.signer.clone())
        };
        let claims = Claims { iss: service.clone(), aud: audience(callee), exp };
        let token = jsonwebtoken::encode(&Header::new(algorithm), &claims, &key)?;
        let mut token = HeaderValue::try_from(token)?;
        token.set_sensitive(true);
        Ok(Some(token))
    }
}

#[cfg(test)]
mod tests {
    use http::HeaderMap;

    use super::super::{X_SERVICE_TOKEN, verify};
    use super::*;

    #[test]
    fn an_old_token_is_refused_and_replaced() {
        let signer = Signer::new(Some("Stock"), Some("orders".into()));
        let check = |token| verify("Stock", &HeaderMap::from_iter([(X_SERVICE_TOKEN, token)]));
        let made = jsonwebtoken::get_current_timestamp() - 2 * LIFETIME;
        let old = signer.sign("Stock", made + LIFETIME).unwrap().unwrap();
        assert!(check(old.clone()).unwrap_err().contains("has expired"));
        *signer.last.lock().unwrap() = Some((old, made));
        assert_eq!(check(signer.token().unwrap().unwrap()).unwrap(), "orders");
    }
}
