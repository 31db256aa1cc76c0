//! Reads the claims of a verified token, in the shapes of the usual providers.

use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::Value;
use serde_json::value::RawValue;

use crate::{Error, Result};

/// The claims of a verified token, as JSON.
pub(super) struct Claims(Box<RawValue>);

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
    /// The hash of an access token, which only an ID token has.
    at_hash: Option<IgnoredAny>,
}

impl Claims {
    pub(super) fn new(json: Box<RawValue>) -> Self {
        Self(json)
    }

    pub(super) fn parse<'a, C: Deserialize<'a>>(&'a self) -> Result<C> {
        serde_json::from_str(self.0.get()).map_err(|error| {
            Error::unauthorized(format_args!("the token's claims don't fit this service: {error}"))
        })
    }

    /// Whether the token shows that it is an access token. `media_type` is the `typ` of its header.
    /// An ID token needs no claim of its own, so a token without any sign counts as one.
    pub(super) fn is_access_token(&self, media_type: Option<&str>) -> bool {
        let media_type = media_type.unwrap_or("jwt");
        let media_type = media_type.strip_prefix("application/").unwrap_or(media_type);
        if !media_type.eq_ignore_ascii_case("jwt") {
            return media_type.eq_ignore_ascii_case("at+jwt");
        }
        let Ok(marks) = self.parse::<Marks>() else { return false };
        let kind = marks.typ.as_ref().or(marks.token_use.as_ref()).and_then(Value::as_str);
        if let Some(kind) = kind {
            return ["bearer", "access"].iter().any(|it| kind.eq_ignore_ascii_case(it));
        }
        let Marks { scope, client_id, scp, gty, appid, azpacr, at_hash, .. } = marks;
        at_hash.is_none() && [scope, client_id, scp, gty, appid, azpacr].iter().any(Option::is_some)
    }

    pub(super) fn grants(&self) -> Result<Grants> {
        self.parse().map(Grants)
    }
}

/// All claims, parsed in order to find roles and scopes.
pub(super) struct Grants(Value);

impl Grants {
    /// Whether one of the claims at `paths` is the role, lists it, or has it as a key.
    pub(super) fn has_role(&self, paths: &[String], role: &str) -> bool {
        paths.iter().filter_map(|path| find(&self.0, path)).any(|roles| match roles {
            Value::Array(roles) => roles.iter().any(|it| it == role),
            Value::Object(roles) => roles.get(role).is_some_and(|it| it.is_object() || it == true),
            other => other == role,
        })
    }

    /// Whether `scope` or `scp` has the scope, in a list or separated by spaces.
    pub(super) fn has_scope(&self, scope: &str) -> bool {
        ["scope", "scp"].iter().any(|name| match &self.0[name] {
            Value::Array(scopes) => scopes.iter().any(|it| it == scope),
            Value::String(scopes) => scopes.split(' ').any(|it| it == scope),
            _ => false,
        })
    }
}

/// Follows a path such as `realm_access.roles`. Names may contain dots, as URLs do.
fn find<'a>(value: &'a Value, path: &str) -> Option<&'a Value> {
    value.get(path).or_else(|| {
        let mut dots = path.match_indices('.');
        dots.find_map(|(at, _)| find(value.get(&path[..at])?, &path[at + 1..]))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn claims(json: &Value) -> Claims {
        Claims(serde_json::value::to_raw_value(json).unwrap())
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
            let (grants, paths) = (claims(&json).grants().unwrap(), [path.to_owned()]);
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
                let grants = claims(&json!({ name: scopes })).grants().unwrap();
                assert!(grants.has_scope("books:read") && !grants.has_scope("books"));
            }
        }
    }

    #[test]
    fn an_access_token_needs_a_sign() {
        for (media_type, json, expected) in [
            (Some("at+jwt"), json!({}), true),
            (Some("application/at+JWT"), json!({}), true),
            (Some("JWT"), json!({ "scp": "read", "nonce": "n" }), true),
            (None, json!({ "gty": "client-credentials" }), true),
            (Some("JWT"), json!({ "typ": "Bearer" }), true),
            (None, json!({ "token_use": "access" }), true),
            (Some("JWT"), json!({ "sub": "ada", "roles": ["ADMIN"] }), false),
            (Some("JWT"), json!({ "typ": "Refresh", "scope": "read" }), false),
            (None, json!({ "token_use": "id" }), false),
            (None, json!({ "client_id": "shop", "at_hash": "h" }), false),
            (Some("logout+jwt"), json!({ "client_id": "shop" }), false),
        ] {
            assert_eq!(claims(&json).is_access_token(media_type), expected, "{json}");
        }
    }
}
