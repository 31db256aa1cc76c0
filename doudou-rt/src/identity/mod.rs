//! The identity of a service: the token that its calls carry, and the check of `#[callers]`.
//!
//! Each service signs with a private key, so a callee can't pose as its caller. A token names the
//! called package and trait, so a callee can't use it elsewhere. It has a header of its own, which
//! leaves `Authorization` to the user's token.
//!
//! Without the feature `identity`, a client sends no token, and no server with `#[callers]` compiles.

pub(crate) mod keys;
pub(crate) mod signer;

use http::header::{HeaderMap, HeaderName, WWW_AUTHENTICATE};
use http::request::Parts;
use jsonwebtoken::errors::ErrorKind;
use jsonwebtoken::{Algorithm, Validation};
use serde::{Deserialize, Serialize};

use self::keys::{Keys, PUBLIC_KEYS};
use crate::codec::Rejection;
use crate::context::CallingService;
use crate::{KeyPlace, Problem, Route, Scheme};

/// Its name ends like a secret's, so logs and recordings hide it.
pub(crate) const X_SERVICE_TOKEN: HeaderName = HeaderName::from_static("x-service-token");

const NO_TOKEN: &str = "only other services may call this, and the request has no `X-Service-Token`. \
    The caller needs the feature `identity` and JWT_SERVICE_KEY, which `doudou run` and `doudou \
    deploy` set; a test needs `testing::as_service`";

#[derive(Serialize, Deserialize)]
struct Claims {
    iss: String,
    aud: String,
    exp: u64,
}

/// Returns the audience of calls. No service has a colon in its name, so no login has this audience.
fn audience(callee: &str) -> String {
    format!("call:{callee}")
}

/// Checks the `#[callers]` of a route of `callee`, and notes the caller in the request.
///
/// # Errors
///
/// 401 without a valid token; 403 if the service isn't listed.
pub fn admit(callee: &str, route: &'static Route, parts: &mut Parts) -> Result<(), Rejection> {
    if route.callers().next().is_none() {
        return Ok(());
    }
    let caller = verify(callee, &parts.headers).map_err(|reason| unauthorized(&reason))?;
    let listed = route.callers().find(|name| *name == caller).ok_or_else(|| {
        Problem::new(403)
            .with_detail(format!("`{caller}` isn't in the `#[callers]` of this method"))
    })?;
    parts.extensions.insert(CallingService(listed));
    Ok(())
}

/// Returns a 401 whose challenge asks for a service token.
fn unauthorized(reason: &str) -> Rejection {
    let challenge = Scheme::ApiKey { place: KeyPlace::Header, name: "X-Service-Token" }.challenge();
    let headers = HeaderMap::from_iter([(WWW_AUTHENTICATE, challenge)]);
    Rejection::with_headers(Problem::new(401).with_detail(reason), headers)
}

/// Returns the name of the service that has signed the request's token, or why there is none.
fn verify(callee: &str, headers: &HeaderMap) -> Result<String, String> {
    let token = headers.get(X_SERVICE_TOKEN).ok_or(NO_TOKEN)?.as_bytes();

    // The unverified issuer only selects the keys to try.
    let unverified = jsonwebtoken::dangerous::insecure_decode::<Claims>(token);
    let caller = unverified.or(Err("the service's token is malformed"))?.claims.iss;
    let caller_keys = Keys::of_process()
        .into_iter()
        .flat_map(|keys| keys.public_of(&caller))
        .map(|key| (Algorithm::EdDSA, &key.verifier));
    let test_key = signer::test_verifier().map(|key| (Algorithm::HS256, key));

    for (algorithm, key) in caller_keys.chain(test_key) {
        let mut validation = Validation::new(algorithm);
        validation.set_audience(&[audience(callee)]);
        let result = jsonwebtoken::decode::<Claims>(token, key, &validation);
        let reason = match result.map_err(jsonwebtoken::errors::Error::into_kind) {
            Ok(verified) => return Ok(verified.claims.iss),
            Err(ErrorKind::ExpiredSignature) => "has expired; compare the clocks of both machines",
            Err(ErrorKind::InvalidAudience) => "is for another service",
            // The token may be signed with another of the caller's keys.
            Err(_) => continue,
        };
        return Err(format!("the service's token {reason}"));
    }
    Err(format!("the caller's key isn't in {PUBLIC_KEYS}; deploy the called service again"))
}
