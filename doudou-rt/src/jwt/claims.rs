//! Reads the claims of a token, in the shapes of the usual providers.

use std::sync::OnceLock;

use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::Value;

use super::refusal::{Refusal, WRONG_CLAIMS};

pub(super) struct Claims {
    json: String,
    /// All claims. Most requests don't need them.
    parsed: OnceLock<Value>,
}

/// The use for which a provider has issued a token.
#[derive(Debug, PartialEq)]
pub(super) enum Use {
    Access,
    /// An ID token needs no claim of its own, so a token without any sign counts as one.
    Identity,
    /// For example, a logout or refresh token.
    Other,
}

/// The claims that tell an access token from an ID token.
#[derive(Deserialize)]
struct Marks {
    // Standard claims of access tokens, and the variant of Okta and Entra ID.
    scope: Option<IgnoredAny>,
    client_id: Option<IgnoredAny>,
    scp: Option<IgnoredAny>,
    // Tokens for client credentials may have no scope. Auth0 and Entra ID give them these.
    gty: Option<IgnoredAny>,
    appid: Option<IgnoredAny>,
    azpacr: Option<IgnoredAny>,
    /// Keycloak: `Bearer`, `ID` or `Refresh`.
    typ: Option<Value>,
    /// Cognito: `access` or `id`.
    token_use: Option<Value>,
    /// `refresh-token` is all that tells Casdoor's refresh tokens from its access tokens.
    #[serde(rename = "tokenType")]
    casdoor_type: Option<Value>,
    /// Django's Simple JWT: `access` or `refresh`.
    token_type: Option<Value>,
    /// The hash of an access token, which only an ID token has.
    at_hash: Option<IgnoredAny>,
    /// Every ID token has it, and Clerk's session tokens don't.
    aud: Option<IgnoredAny>,
    /// The content of a logout token.
    events: Option<Value>,
    // Supabase's access tokens have both.
    session_id: Option<IgnoredAny>,
    aal: Option<IgnoredAny>,
    #[serde(rename = "kubernetes.io")]
    service_account: Option<IgnoredAny>,
}

const LOGOUT_EVENT: &str = "http://schemas.openid.net/event/backchannel-logout";

impl Claims {
    pub(super) fn new(json: String) -> Self {
        Self { json, parsed: OnceLock::new() }
    }

    pub(super) fn parse<'a, C: Deserialize<'a>>(&'a self) -> Result<C, Refusal> {
        let parsed = serde_json::from_str(&self.json);
        parsed.map_err(|error| Refusal::new(WRONG_CLAIMS, std::any::type_name::<C>(), error))
    }

    /// Returns the claim with this name or path, or null.
    pub(super) fn get(&self, path: &str) -> &Value {
        let all = self.parsed.get_or_init(|| self.parse().unwrap_or_default());
        find(all, path).unwrap_or(&Value::Null)
    }

    /// Classifies a provider's token. `media_type` is the `typ` of its header.
    pub(super) fn usage(&self, media_type: Option<&str>) -> Use {
        let Ok(marks) = self.parse::<Marks>() else { return Use::Other };
        let kinds = [&marks.casdoor_type, &marks.token_type].into_iter().flatten();
        if kinds.filter_map(Value::as_str).any(|kind| kind.to_lowercase().starts_with("refresh")) {
            return Use::Other;
        }

        let media_type = media_type.unwrap_or("jwt").to_ascii_lowercase();
        match media_type.trim_start_matches("application/") {
            "jwt" | "jws" | "jose" => {}
            "at+jwt" => return Use::Access,
            "logout+jwt" | "secevent+jwt" | "token-introspection+jwt" => return Use::Other,
            _ => return Use::Identity,
        }

        // The header has a generic type, so the claims decide.
        if marks.events.as_ref().is_some_and(|events| events.get(LOGOUT_EVENT).is_some()) {
            return Use::Other;
        }
        let kind = marks.typ.as_ref().or(marks.token_use.as_ref()).and_then(Value::as_str);
        match kind.map(str::to_ascii_lowercase).as_deref() {
            Some("bearer" | "access") => return Use::Access,
            Some("refresh" | "offline" | "logout") => return Use::Other,
            Some(_) => return Use::Identity,
            None => {}
        }
        if self.has_sign_of_access(&marks) && marks.at_hash.is_none() {
            Use::Access
        } else {
            Use::Identity
        }
    }

    /// Whether the claims suggest an access token, for a token that doesn't state its type.
    fn has_sign_of_access(&self, marks: &Marks) -> bool {
        let has_scopes = marks.scope.is_some() || marks.scp.is_some();
        let is_for_client_credentials =
            marks.gty.is_some() || marks.appid.is_some() || marks.azpacr.is_some();
        let is_from_supabase = marks.session_id.is_some() && marks.aal.is_some();
        has_scopes
            || is_for_client_credentials
            || is_from_supabase
            || marks.service_account.is_some()
            || marks.aud.is_none()
            || (marks.client_id.is_some() && !self.reports_login_to_client())
    }

    /// Recognises Zitadel's ID tokens, which have `client_id` too.
    fn reports_login_to_client(&self) -> bool {
        self.get("azp").as_str().is_some_and(|client| lists(self.get("aud"), client))
            && ["auth_time", "nonce", "amr"].iter().any(|name| !self.get(name).is_null())
    }

    /// Whether one of the claims at `paths` is the role, lists it, has it as a key, or is `true` and
    /// has its name.
    pub(super) fn has_role(&self, paths: &[String], role: &str) -> bool {
        paths.iter().any(|path| match self.get(path) {
            Value::Array(items) => items.iter().any(|item| item == role || item[role].is_object()),
            Value::Bool(true) => path.rsplit('.').next() == Some(role),
            claim => claim == role || claim[role].is_object() || claim[role] == true,
        })
    }

    /// Whether the first present claim of `paths` has the scope, in a list or separated by spaces.
    /// Without paths, both `scope` and `scp` count.
    pub(super) fn has_scope(&self, paths: &[String], scope: &str) -> bool {
        if paths.is_empty() {
            return lists_scope(self.get("scope"), scope) || lists_scope(self.get("scp"), scope);
        }
        let first_present = paths.iter().map(|path| self.get(path)).find(|claim| !claim.is_null());
        first_present.is_some_and(|claim| lists_scope(claim, scope))
    }
}

/// Whether a claim has this scope, in a list or separated by spaces.
fn lists_scope(claim: &Value, scope: &str) -> bool {
    match claim {
        Value::String(scopes) => scopes.split(' ').any(|word| word == scope),
        other => lists(other, scope),
    }
}

/// Follows a path such as `realm_access.roles`. Names may contain dots, as URLs do.
fn find<'a>(value: &'a Value, path: &str) -> Option<&'a Value> {
    if let Some(member) = value.get(path) {
        return Some(member);
    }
    // Any dot may be the end of the first name.
    path.match_indices('.').find_map(|(dot, _)| {
        let member = value.get(&path[..dot])?;
        find(member, &path[dot + 1..])
    })
}

/// Whether a claim is this text, or a list that has it.
pub(super) fn lists(claim: &Value, text: &str) -> bool {
    claim == text || claim.as_array().is_some_and(|items| items.iter().any(|item| item == text))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn claims(json: &Value) -> Claims {
        Claims::new(json.to_string())
    }

    #[test]
    fn roles_are_found_in_the_shapes_of_providers() {
        for (path, json) in [
            ("roles", json!({ "roles": ["USER", "ADMIN"] })),
            ("role", json!({ "role": "ADMIN" })),
            ("realm_access.roles", json!({ "realm_access": { "roles": ["ADMIN"] } })),
            ("access.shop.api.roles", json!({ "access": { "shop.api": { "roles": ["ADMIN"] } } })),
            ("https://example.com/roles", json!({ "https://example.com/roles": ["ADMIN"] })),
            ("urn:roles", json!({ "urn:roles": { "ADMIN": { "1": "org" }, "OWNER": false } })),
        ] {
            let grants = claims(&json);
            let paths = [path.to_owned()];
            assert!(grants.has_role(&paths, "ADMIN"), "{json}");
            for other in ["admin", "ADM", "OWNER"] {
                assert!(!grants.has_role(&paths, other), "{json}");
            }
            assert!(!grants.has_role(&["groups".to_owned()], "ADMIN"), "{json}");
        }
    }

    #[test]
    fn scopes_are_found_in_the_shapes_of_providers() {
        for name in ["scope", "scp"] {
            for scopes in [json!("openid books:read"), json!(["openid", "books:read"])] {
                let grants = claims(&json!({ name: scopes }));
                assert!(grants.has_scope(&[], "books:read") && !grants.has_scope(&[], "books"));
            }
        }
    }

    #[test]
    fn an_access_token_needs_a_sign() {
        for (media_type, mut json, expected) in [
            (Some("at+jwt"), json!({}), true),
            (Some("application/at+JWT"), json!({}), true),
            (Some("JWT"), json!({ "scp": "read", "nonce": "n" }), true),
            (None, json!({ "gty": "client-credentials" }), true),
            (Some("JWT"), json!({ "typ": "Bearer" }), true),
            (None, json!({ "token_use": "access" }), true),
            (Some("JWT"), json!({ "sub": "ada", "roles": ["ADMIN"] }), false),
            (Some("JWT"), json!({ "typ": "Refresh", "scope": "read" }), false),
            (None, json!({ "token_use": "id" }), false),
            (Some("JWT"), json!({ "tokenType": "access-token", "scope": "read" }), true),
            (Some("JWT"), json!({ "tokenType": "refresh-token", "scope": "read" }), false),
            (Some("at+jwt"), json!({ "token_type": "refresh" }), false),
            (None, json!({ "client_id": "shop", "at_hash": "h" }), false),
            (Some("logout+jwt"), json!({ "client_id": "shop" }), false),
        ] {
            json["aud"] = "shop".into();
            assert_eq!(claims(&json).usage(media_type) == Use::Access, expected, "{json}");
        }
    }
}
