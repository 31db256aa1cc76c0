//! The service's own secrets and keys.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use jsonwebtoken::jwk::{AlgorithmParameters, Jwk};
use jsonwebtoken::{Algorithm, DecodingKey, EncodingKey, Header};
use serde::Serialize;
use serde_json::{Map, Value, json};

use super::keys::{self, Key};
use super::kind::Kind;
use super::refusal::Refusal;
use super::rules::Rules;
use super::token::Token;
use crate::signing::test_secret;

/// RFC 7518 requires a secret that is as long as the hash.
const SHORTEST_SECRET: usize = 32;

/// A secret with fewer different characters isn't random.
const FEWEST_CHARACTERS: usize = 8;

/// The start of each key in a PEM text.
const PEM_BEGIN: &str = "-----BEGIN";

/// The purpose of tokens that name none.
pub(super) const LOGIN: &str = "login";

/// A secret or key. A public key has no signer.
pub(super) struct Pair {
    key: Key,
    signer: Option<(Algorithm, EncodingKey)>,
}

impl Pair {
    /// Returns `None` for a weak secret, and for a key in PEM, which may be public.
    pub(super) fn of_secret(secret: &str) -> Option<Self> {
        let is_strong = secret.len() >= SHORTEST_SECRET
            && secret.chars().collect::<BTreeSet<_>>().len() >= FEWEST_CHARACTERS;
        if !is_strong || secret.contains(PEM_BEGIN) {
            return None;
        }
        Self::of_bytes(secret.as_bytes())
    }

    fn of_bytes(secret: &[u8]) -> Option<Self> {
        let key = Key::of_secret(DecodingKey::from_secret(secret).ok()?);
        Some(Self { key, signer: Some((Algorithm::HS256, EncodingKey::from_secret(secret).ok()?)) })
    }

    /// Reads all keys of a PEM text. Returns `None` if there is none, or if one is unusable.
    pub(super) fn of_pem(text: &str) -> Option<Vec<Self>> {
        // Some tools can't put a line break into a variable.
        let text = text.replace("\\n", "\n");
        let mut pairs = Vec::new();
        for (start, _) in text.match_indices(PEM_BEGIN) {
            let pem = &text[start..];
            let is_private = pem.lines().next()?.contains("PRIVATE");
            let pair = if is_private {
                Self::of_private(pem.as_bytes())?
            } else {
                Self::of_public(pem.as_bytes())?
            };
            pairs.push(pair);
        }
        if pairs.is_empty() { None } else { Some(pairs) }
    }

    fn of_private(pem: &[u8]) -> Option<Self> {
        let candidates = [
            (Algorithm::RS256, EncodingKey::from_rsa_pem(pem)),
            (Algorithm::ES256, EncodingKey::from_ec_pem(pem)),
            (Algorithm::ES384, EncodingKey::from_ec_pem(pem)),
            (Algorithm::EdDSA, EncodingKey::from_ed_pem(pem)),
        ];
        candidates.into_iter().find_map(|(algorithm, private)| {
            let private = private.ok()?;
            let key = Key::of_jwk(&Jwk::from_encoding_key(&private, algorithm).ok()?)?;
            Some(Self { key, signer: Some((algorithm, private)) })
        })
    }

    fn of_public(pem: &[u8]) -> Option<Self> {
        let public = DecodingKey::from_rsa_pem(pem)
            .or_else(|_| DecodingKey::from_ec_pem(pem))
            .or_else(|_| DecodingKey::from_ed_pem(pem));
        let mut jwk = Jwk::from_decoding_key(&public.ok()?, None).ok()?;
        if let AlgorithmParameters::RSA(_) = jwk.algorithm {
            jwk.common.key_algorithm = Some(Algorithm::RS256.into());
        }
        Some(Self { key: Key::of_jwk(&jwk)?, signer: None })
    }
}

/// An error from [`Jwt::issue`](crate::Jwt::issue). It is a mistake of the settings or the program.
#[derive(Debug, thiserror::Error)]
#[error(transparent)]
pub struct IssueError(pub(super) Failure);

#[derive(Debug, thiserror::Error)]
pub(super) enum Failure {
    #[error(
        "issuing a token needs JWT_SECRET, or a private key in JWT_KEY; with `issued_by`, only that service issues"
    )]
    NoKey,
    #[error("the claims of a token must be a struct or a map")]
    NoObject,
    #[error("couldn't serialize the claims of a token")]
    Claims(#[from] serde_json::Error),
    #[error("couldn't sign a token")]
    Signing(#[from] jsonwebtoken::errors::Error),
}

/// Issues and verifies the service's own tokens.
#[derive(Clone)]
pub(super) struct Own {
    keys: Arc<[Key]>,
    signer: Option<(Algorithm, EncodingKey)>,
    /// These rules have exactly one issuer.
    pub(super) rules: Rules,
    lifetime: Duration,
    kind: Option<Kind>,
    /// The end of each audience that names the purpose. It is empty for logins.
    suffix: String,
}

impl Own {
    /// The first pair that can sign does so, and all verify. `claims` is the path of their type.
    pub(super) fn new(
        mut pairs: Vec<Pair>,
        rules: Rules,
        lifetime: Duration,
        claims: &'static str,
    ) -> Self {
        let signer = pairs.iter_mut().find_map(|pair| pair.signer.take());
        let keys = pairs.into_iter().map(|pair| pair.key).collect();
        let kind = Kind::register(claims, &rules.audiences);
        Self { keys, signer, rules, lifetime, kind, suffix: String::new() }
    }

    /// Puts a purpose into the audiences, so that every other verifier refuses the tokens.
    pub(super) fn set_purpose(&mut self, purpose: &str) {
        let suffix = if purpose == LOGIN { String::new() } else { format!("#{purpose}") };
        for audience in &mut self.rules.audiences {
            let old_suffix_start = audience.len() - self.suffix.len();
            audience.replace_range(old_suffix_start.., &suffix);
        }
        self.suffix = suffix;
    }

    /// Whether the tokens have another purpose than logins.
    fn has_purpose(&self) -> bool {
        !self.suffix.is_empty()
    }

    pub(super) fn test(claims: &'static str) -> Self {
        let pairs = Pair::of_bytes(test_secret()).into_iter().collect();
        let names = vec!["test".to_owned()];
        let rules = Rules { issuers: names.clone(), audiences: names, audience_claim: None };
        Self::new(pairs, rules, Duration::from_secs(3600), claims)
    }

    pub(super) fn verify(&self, token: &Token) -> Result<(), Refusal> {
        keys::verify(&self.keys, token)?;
        self.rules.check(token)?;
        // A purpose is part of the audience, which has just been checked.
        match &self.kind {
            Some(kind) if !self.has_purpose() => kind.check(token),
            _ => Ok(()),
        }
    }

    pub(super) fn issue(&self, claims: &impl Serialize) -> Result<String, Failure> {
        let (algorithm, key) = self.signer.as_ref().ok_or(Failure::NoKey)?;
        let Value::Object(mut claims) = serde_json::to_value(claims)? else {
            return Err(Failure::NoObject);
        };
        self.add_standard_claims(&mut claims);
        let mut header = Header::new(*algorithm);
        if let Some(kind) = &self.kind {
            header.extras.insert("doudou", &kind.id);
        }
        Ok(jsonwebtoken::encode(&header, &claims, key)?)
    }

    /// Sets the issuer, the audience and the times, where `claims` has no value for them.
    fn add_standard_claims(&self, claims: &mut Map<String, Value>) {
        let now = jsonwebtoken::get_current_timestamp();
        let audience = match &self.rules.audiences[..] {
            [one] => json!(one),
            several => json!(several),
        };
        let audience_claim = self.rules.audience_claim.as_deref().unwrap_or("aud");
        for (name, value) in [
            ("iss", json!(self.rules.issuers[0])),
            ("aud", audience.clone()),
            (audience_claim, audience),
            ("iat", json!(now)),
            ("exp", json!(now.saturating_add(self.lifetime.as_secs()))),
        ] {
            let claim = claims.entry(name).or_insert(Value::Null);
            // The audience carries the purpose, so it replaces a value of the caller.
            let carries_purpose = self.has_purpose() && (name == "aud" || name == audience_claim);
            if claim.is_null() || carries_purpose {
                *claim = value;
            }
        }
    }
}
