//! The checks of issuer, audience and time.

use std::time::{Duration, SystemTime};

use serde_json::{Value, json};

use super::claims::lists;
use super::refusal::Refusal;
use super::token::{Standard, Token};

/// Seconds by which the issuer's clock may be ahead, for the claim `nbf`.
const CLOCK_SKEW: u64 = 60;

/// Stands for the claim `tid` in an issuer of Entra ID.
pub(super) const ANY_TENANT: &str = "{tenantid}";

#[derive(Clone)]
pub(super) struct Rules {
    pub(super) issuers: Vec<String>,
    pub(super) audiences: Vec<String>,
    /// The claim that is compared with the audiences, if it isn't `aud`.
    pub(super) audience_claim: Option<String>,
}

impl Rules {
    pub(super) fn has_issuer(&self, token: &Token) -> bool {
        let Standard { iss, tid, .. } = &token.standard;
        self.issuers.iter().any(|issuer| {
            if issuer.contains(ANY_TENANT) {
                tenant(tid).is_some_and(|tenant| *iss == issuer.replace(ANY_TENANT, tenant))
            } else {
                iss == issuer
            }
        })
    }

    /// Checks the time and the audience of a token whose signature is right.
    pub(super) fn check(&self, token: &Token) -> Result<(), Refusal> {
        check_time(&token.standard)?;
        self.check_audience(token)
    }

    fn check_audience(&self, token: &Token) -> Result<(), Refusal> {
        let aud = &token.standard.aud;
        let claims = &token.claims;
        let received = match &self.audience_claim {
            Some(name) => claims.get(name),
            // Cognito's access tokens name only their client.
            None if aud.is_null() && claims.get("token_use") == "access" => claims.get("client_id"),
            None => aud,
        };
        if self.audiences.iter().any(|audience| lists(received, audience)) {
            return Ok(());
        }
        let reason = if received.is_null() && self.audience_claim.is_none() {
            "the token has no valid claim `aud`"
        } else {
            "the token is for another audience"
        };
        Err(Refusal::new(reason, json!(self.audiences), received))
    }
}

/// Checks the claim `exp`, which is required, and the claim `nbf`, which is optional.
fn check_time(standard: &Standard) -> Result<(), Refusal> {
    let Standard { exp, nbf, .. } = standard;
    let now = jsonwebtoken::get_current_timestamp();
    let refuse = |reason, relation, received: &Value| {
        Err(Refusal::new(reason, format_args!("a time {relation} {now}"), received))
    };
    let Some(end) = seconds(exp) else {
        return refuse("the token has no valid claim `exp`", "after", exp);
    };
    if end < now {
        return refuse("the token has expired", "after", exp);
    }
    if !nbf.is_null() && seconds(nbf).is_none_or(|start| start > now + CLOCK_SKEW) {
        return refuse("the token isn't valid yet", "before", nbf);
    }
    Ok(())
}

/// Returns the refusal of a token whose issuer is none of `expected`.
pub(super) fn wrong_issuer(token: &Token, expected: &[String]) -> Refusal {
    let reason = if token.standard.iss.is_string() {
        "the token is from another issuer"
    } else {
        "the token has no valid claim `iss`"
    };
    Refusal::new(reason, json!(expected), &token.standard.iss)
}

/// Returns the first moment at which a token is refused: the end of the second in `exp`.
pub(super) fn expiry(token: &Token) -> Option<SystemTime> {
    let end = seconds(&token.standard.exp)?.checked_add(1)?;
    SystemTime::UNIX_EPOCH.checked_add(Duration::from_secs(end))
}

fn seconds(claim: &Value) -> Option<u64> {
    claim.as_f64().map(|seconds| seconds.round() as u64)
}

/// Returns the claim `tid` if it is a GUID.
fn tenant(claim: &Value) -> Option<&str> {
    let is_digit = |byte: u8| byte.is_ascii_hexdigit() || byte == b'-';
    claim.as_str().filter(|id| id.len() == 36 && id.bytes().all(is_digit))
}
