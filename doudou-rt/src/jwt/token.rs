//! The parts of a token. Parsing verifies nothing.

use std::sync::OnceLock;
use std::sync::atomic::AtomicU64;

use base64::Engine;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use jsonwebtoken::Algorithm;
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::Value;

use super::claims::{Claims, Use};
use super::refusal::Refusal;

pub(super) struct Token {
    pub(super) text: Box<str>,
    /// The length of the text that is signed.
    signed: usize,
    /// The serial number of the key that has verified the signature, or 0.
    pub(super) verified_by: AtomicU64,
    usage: OnceLock<Use>,
    pub(super) algorithm: Algorithm,
    pub(super) header: Header,
    pub(super) standard: Standard,
    pub(super) claims: Claims,
}

#[derive(Deserialize)]
pub(super) struct Header {
    alg: String,
    crit: Option<IgnoredAny>,
    pub(super) kid: Option<String>,
    pub(super) typ: Option<String>,
    /// Identifies the type of the claims of an own token.
    pub(super) doudou: Option<String>,
}

/// The claims that every token is checked for. An absent one is null.
#[derive(Deserialize, Default)]
#[serde(default)]
pub(super) struct Standard {
    pub(super) iss: Value,
    pub(super) aud: Value,
    pub(super) exp: Value,
    pub(super) nbf: Value,
    /// The tenant at Entra ID.
    pub(super) tid: Value,
}

impl Token {
    pub(super) fn new(text: &str) -> Result<Self, Refusal> {
        Self::parse(text).ok_or_else(|| {
            // Log only the shape of the text, because it may be a secret of another kind.
            let received = format!("{} bytes in {} parts", text.len(), text.split('.').count());
            let reason = "the token is no JWT that is signed with a supported algorithm";
            Refusal::new(reason, "a signed JWT", received)
        })
    }

    fn parse(text: &str) -> Option<Self> {
        let (message, _signature) = text.rsplit_once('.')?;
        let (header, claims) = message.split_once('.')?;
        let header: Header = serde_json::from_str(&decode_object(header)?).ok()?;
        let algorithm = algorithm(&header.alg)?;
        // No extension is supported, so none may be critical (RFC 7515, section 4.1.11).
        if header.crit.is_some() {
            return None;
        }
        let claims = Claims::new(decode_object(claims)?);
        let standard = claims.parse().ok()?;
        Some(Self {
            text: text.into(),
            signed: message.len(),
            verified_by: AtomicU64::new(0),
            usage: OnceLock::new(),
            algorithm,
            header,
            standard,
            claims,
        })
    }

    /// Returns the text that is signed, and the signature.
    pub(super) fn parts(&self) -> (&str, &str) {
        (&self.text[..self.signed], &self.text[self.signed + 1..])
    }

    pub(super) fn usage(&self) -> &Use {
        self.usage.get_or_init(|| self.claims.usage(self.header.typ.as_deref()))
    }
}

/// Decodes a part of a token from Base64. Returns `None` unless it begins like a JSON object.
fn decode_object(part: &str) -> Option<String> {
    let bytes = BASE64_URL_SAFE_NO_PAD.decode(part).ok()?;
    let json = String::from_utf8(bytes).ok()?;
    if json.trim_start().starts_with('{') { Some(json) } else { None }
}

/// Parses the name of an algorithm for signatures.
pub(super) fn algorithm(name: &str) -> Option<Algorithm> {
    if name == "Ed25519" { Some(Algorithm::EdDSA) } else { name.parse().ok() }
}
