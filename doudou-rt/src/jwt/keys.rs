//! Checks a token against a list of keys.

use jsonwebtoken::crypto::{CryptoProvider, aws_lc};
use jsonwebtoken::errors::ErrorKind;
use jsonwebtoken::jwk::{AlgorithmParameters, EllipticCurve, Jwk, PublicKeyUse};
use jsonwebtoken::{Algorithm, AlgorithmFamily, DecodingKey, Header, Validation};

use super::claims::Claims;
use crate::{Error, Result};

/// Seconds by which the issuer's clock may be ahead, for the claim `nbf`.
const CLOCK_SKEW: u64 = 60;

/// The length in base64 of a modulus with 2048 bits, which RFC 7518 requires.
const SHORTEST_MODULUS: usize = 342;

/// Selects the cryptography. jsonwebtoken can't, if another crate enables its second backend.
pub(super) fn select_backend() {
    if CryptoProvider::try_get_default().is_none() {
        let _ = aws_lc::DEFAULT_PROVIDER.install_default();
    }
}

/// A token that isn't verified yet.
pub(super) struct Token<'a> {
    text: &'a str,
    pub(super) header: Header,
}

impl<'a> Token<'a> {
    pub(super) fn new(text: &'a str) -> Result<Self> {
        let header = jsonwebtoken::decode_header(text).map_err(|_| {
            Error::unauthorized("the token is no JWT that is signed with a supported algorithm")
        })?;
        Ok(Self { text, header })
    }
}

/// A key that verifies signatures. The key decides the algorithm, never the token.
pub(super) struct Key {
    id: Option<String>,
    key: DecodingKey,
    algorithms: Vec<Algorithm>,
}

impl Key {
    pub(super) fn of_secret(key: DecodingKey) -> Self {
        Self { id: None, key, algorithms: vec![Algorithm::HS256] }
    }

    /// Converts a public key. Returns `None` if it is unsupported, weak or not for signatures.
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
        let common = &jwk.common;
        let is_named =
            |it: &Algorithm| common.key_algorithm.is_none_or(|name| name == (*it).into());
        let algorithms: Vec<_> = possible.iter().copied().filter(is_named).collect();
        let signs = common.public_key_use.as_ref().is_none_or(|it| *it == PublicKeyUse::Signature);
        let key = DecodingKey::from_jwk(jwk).ok().filter(|_| signs && !algorithms.is_empty())?;
        Some(Self { id: common.key_id.clone(), key, algorithms })
    }
}

/// Keys, each with the rules for its tokens.
#[derive(Default)]
pub(super) struct Keys(Vec<(Key, Validation)>);

/// The reason for refusing a token.
pub(super) enum Refusal {
    /// The token may be signed with a key that isn't in the list.
    UnknownKey,
    /// Other keys would make no difference.
    Invalid(Error),
}

impl From<Refusal> for Error {
    fn from(refusal: Refusal) -> Self {
        match refusal {
            Refusal::UnknownKey => Self::unauthorized("the token isn't signed with a known key"),
            Refusal::Invalid(error) => error,
        }
    }
}

impl Keys {
    /// Accepts tokens of `issuer` for any of `audiences`.
    pub(super) fn new(keys: Vec<Key>, issuer: &str, audiences: &[String]) -> Self {
        let mut rules = Validation::default();
        rules.set_required_spec_claims(&["exp", "iss", "aud"]);
        rules.set_issuer(&[issuer]);
        rules.set_audience(audiences);
        rules.validate_nbf = true;
        // These two cancel out for `exp`, which is therefore exact.
        rules.leeway = CLOCK_SKEW;
        rules.reject_tokens_expiring_in_less_than = CLOCK_SKEW;
        let with_rules = |key: Key| {
            let algorithms = key.algorithms.clone();
            (key, Validation { algorithms, ..rules.clone() })
        };
        Self(keys.into_iter().map(with_rules).collect())
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Tries each key that has the token's key id. If either has no id, the key is tried too.
    pub(super) fn verify(&self, token: &Token<'_>) -> Result<Claims, Refusal> {
        let mut refusal = Refusal::UnknownKey;
        for (key, rules) in &self.0 {
            let is_named = key.id.as_ref().zip(token.header.kid.as_ref()).map(|(a, b)| a == b);
            if is_named == Some(false) {
                continue;
            }
            let error = match jsonwebtoken::decode(token.text, &key.key, rules) {
                Ok(data) => return Ok(Claims::new(data.claims)),
                Err(error) => error.into_kind(),
            };
            if !matches!(error, ErrorKind::InvalidAlgorithm | ErrorKind::InvalidSignature) {
                return Err(Refusal::Invalid(explain(&error)));
            }
            if is_named == Some(true) {
                refusal = Refusal::Invalid(explain(&error));
            }
        }
        Err(refusal)
    }
}

fn explain(error: &ErrorKind) -> Error {
    Error::unauthorized(match error {
        ErrorKind::InvalidAlgorithm => "the token's algorithm isn't that of its key",
        ErrorKind::InvalidSignature => "the token's signature is wrong",
        ErrorKind::ExpiredSignature => "the token has expired",
        ErrorKind::ImmatureSignature => "the token isn't valid yet",
        ErrorKind::InvalidIssuer => "the token is from another issuer",
        ErrorKind::InvalidAudience => "the token is for another audience",
        ErrorKind::MissingRequiredClaim(name) | ErrorKind::InvalidClaimFormat(name) => {
            return Error::unauthorized(format_args!("the token has no valid claim `{name}`"));
        }
        _ => "the token is malformed",
    })
}
