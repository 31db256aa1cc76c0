//! Checks the signature of a token against a list of keys.

use std::sync::atomic::{AtomicU64, Ordering};

use base64::Engine;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use jsonwebtoken::crypto;
use jsonwebtoken::jwk::{AlgorithmParameters, EllipticCurve, Jwk};
use jsonwebtoken::{Algorithm, AlgorithmFamily, DecodingKey};
use serde_json::{Value, json};

use super::claims::lists;
use super::refusal::{Refusal, UNKNOWN_KEY};
use super::rules::ANY_TENANT;
use super::token::{Token, algorithm};

/// The length in base64 of a modulus with 2048 bits, which RFC 7518 requires.
const SHORTEST_MODULUS: usize = 342;

/// A key that verifies signatures. The key decides the algorithm, never the token.
pub(super) struct Key {
    /// Unique in the process, and never 0. A provider may reuse an `id` for another key.
    serial: u64,
    id: Option<String>,
    /// The issuer for which Entra ID publishes the key.
    issuer: Option<String>,
    key: DecodingKey,
    algorithms: Vec<Algorithm>,
}

impl Key {
    fn new(key: DecodingKey, algorithms: Vec<Algorithm>) -> Self {
        static NEXT: AtomicU64 = AtomicU64::new(1);
        Self {
            serial: NEXT.fetch_add(1, Ordering::Relaxed),
            id: None,
            issuer: None,
            key,
            algorithms,
        }
    }

    pub(super) fn of_secret(key: DecodingKey) -> Self {
        Self::new(key, vec![Algorithm::HS256])
    }

    /// Converts a public key. Returns `None` if it is unsupported or weak.
    pub(super) fn of_jwk(jwk: &Jwk) -> Option<Self> {
        let possible: &[Algorithm] = match &jwk.algorithm {
            AlgorithmParameters::RSA(rsa) if rsa.n.len() >= SHORTEST_MODULUS => {
                AlgorithmFamily::Rsa.algorithms()
            }
            AlgorithmParameters::EllipticCurve(key) => match key.curve {
                EllipticCurve::P256 => &[Algorithm::ES256],
                EllipticCurve::P384 => &[Algorithm::ES384],
                _ => &[],
            },
            AlgorithmParameters::OctetKeyPair(key) if key.curve == EllipticCurve::Ed25519 => {
                &[Algorithm::EdDSA]
            }
            // A published symmetric key would let everyone sign.
            _ => &[],
        };
        let mut algorithms = possible.to_vec();
        if let Some(named) = jwk.common.key_algorithm {
            algorithms.retain(|algorithm| named == (*algorithm).into());
        }
        let key = DecodingKey::from_jwk(jwk).ok()?;
        if algorithms.is_empty() {
            return None;
        }
        Some(Self::new(key, algorithms))
    }

    /// Reads a member of a provider's key set. Returns `None` if it can't verify signatures.
    ///
    /// Only the needed members are read, and an empty one counts as absent.
    pub(super) fn of_published(published: &Value) -> Option<Self> {
        if !is_for_signatures(published) {
            return None;
        }
        let mut key = Self::of_jwk(&canonical_jwk(published)?)?;

        // `alg` restricts the key to one algorithm, unless it only repeats the key's type.
        if let Some(name) = text_member(published, "alg")
            && Some(name) != text_member(published, "kty")
        {
            let named = algorithm(name)?;
            if !key.algorithms.contains(&named) {
                return None;
            }
            key.algorithms = vec![named];
        }
        key.issuer = text_member(published, "issuer").map(str::to_ascii_lowercase);
        key.id = text_member(published, "kid").map(str::to_owned);
        Some(key)
    }

    /// Whether the key may sign for the token's tenant. One set of Entra ID serves all tenants.
    fn serves_tenant(&self, token: &Token) -> bool {
        let Some(issuer) = &self.issuer else { return true };
        let Some(tenant) = token.standard.tid.as_str() else { return true };
        issuer.split('/').any(|part| part == ANY_TENANT || part.eq_ignore_ascii_case(tenant))
    }
}

/// Returns a member of a published key, if it is a text that isn't empty.
fn text_member<'a>(published: &'a Value, name: &str) -> Option<&'a str> {
    published[name].as_str().filter(|text| !text.is_empty())
}

/// Whether the members `key_ops` and `use` of a published key allow signatures. Absent ones do.
fn is_for_signatures(published: &Value) -> bool {
    let operations = &published["key_ops"];
    let is_unrestricted = operations.as_array().is_none_or(Vec::is_empty);
    if !(is_unrestricted || lists(operations, "verify") || lists(operations, "sign")) {
        return false;
    }
    text_member(published, "use").is_none_or(|usage| usage.eq_ignore_ascii_case("sig"))
}

/// Builds a JWK that has only the type, the curve and the numbers of a published key.
fn canonical_jwk(published: &Value) -> Option<Jwk> {
    let key_type = text_member(published, "kty")?;
    let curve = text_member(published, "crv");
    // The members that hold numbers, and the minimum length of each number in bytes.
    let (names, width): (&[&str], _) = match (key_type, curve) {
        ("RSA", _) => (&["n", "e"], 0),
        ("EC", Some("P-384")) => (&["x", "y"], 48),
        ("EC", _) => (&["x", "y"], 32),
        _ => (&["x"], 32),
    };
    let mut jwk = json!({ "kty": key_type, "crv": curve });
    for &name in names {
        jwk[name] = canonical_number(text_member(published, name)?, width)?.into();
    }
    serde_json::from_value(jwk).ok()
}

/// Encodes a number as RFC 7518 requires, with at least `width` bytes. Providers also publish
/// standard or padded Base64, and too many or too few leading zeros.
fn canonical_number(text: &str, width: usize) -> Option<String> {
    let text = text.replace('+', "-").replace('/', "_").replace(['=', '\r', '\n', ' '], "");
    let bytes = BASE64_URL_SAFE_NO_PAD.decode(text).ok()?;
    let leading_zeros = bytes.iter().position(|byte| *byte != 0)?;
    let digits = &bytes[leading_zeros..];
    let zeros = vec![0; width.saturating_sub(digits.len())];
    Some(BASE64_URL_SAFE_NO_PAD.encode([&zeros, digits].concat()))
}

/// Tries each key that has the token's key id. If either has no id, the key is tried too.
///
/// A token that one of these keys has verified before is not verified again.
pub(super) fn verify(keys: &[Key], token: &Token) -> Result<(), Refusal> {
    let Token { algorithm, header, verified_by, .. } = token;
    let verifier = verified_by.load(Ordering::Relaxed);
    if keys.iter().any(|key| key.serial == verifier) {
        return Ok(());
    }

    let (message, signature) = token.parts();
    let mut reason = UNKNOWN_KEY;
    for key in keys.iter().filter(|key| key.serves_tenant(token)) {
        let both_have_ids = key.id.is_some() && header.kid.is_some();
        if both_have_ids && key.id != header.kid {
            continue;
        }
        let has_algorithm = key.algorithms.contains(algorithm);
        if has_algorithm
            && crypto::verify(signature, message.as_bytes(), &key.key, *algorithm).unwrap_or(false)
        {
            verified_by.store(key.serial, Ordering::Relaxed);
            return Ok(());
        }
        // Without matching ids, the token may just be signed with another key.
        if both_have_ids {
            reason = if has_algorithm {
                "the token's signature is wrong"
            } else {
                "the token's algorithm isn't that of its key"
            };
        }
    }

    let known = keys.iter().map(|key| json!({ "kid": key.id, "alg": key.algorithms }));
    let received = json!({ "kid": header.kid, "alg": algorithm });
    Err(Refusal::new(reason, known.collect::<Value>(), received))
}
