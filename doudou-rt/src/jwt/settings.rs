//! The `JWT_*` variables, and the rules for their combination.

use std::time::Duration;

use super::Source;
use super::keys::select_backend;
use super::own::{Own, Pair};
use super::provider::{Options, Provider};
use super::sign_in;
use crate::Settings;
use crate::client::discovery::Discovery;
use crate::config::{Secret, notice};

const NO_SECRET: &str = "JWT_SECRET is not set; set it to the output of `openssl rand -hex 32`, or \
    set JWT_KEY to a PEM key, or JWT_PROVIDER to the issuer URL of an OpenID Connect provider";

const WEAK_SECRET: &str = "JWT_SECRET must be at least 32 random characters, as from `openssl rand \
    -hex 32`; a comma separates several secrets, and a PEM key belongs in JWT_KEY";

const BAD_KEY: &str = "JWT_KEY must be PEM keys of the kinds Ed25519, P-256, P-384, or RSA with at \
    least 2048 bits; `openssl genpkey -algorithm ed25519` makes one, `openssl pkey -in FILE` \
    converts one, and JWT_KEY_FILE names a file";

const NO_AUDIENCE: &str = "JWT_AUDIENCE is not set; set it to the name that tokens for this service have in the claim `aud`";

/// Words that show that a secret was copied from an example.
const PLACEHOLDERS: [&str; 5] = ["secret", "change", "example", "password", "develop"];

#[derive(Settings)]
pub(super) struct JwtSettings {
    /// Secrets for the service's own tokens, separated by commas. The first signs, and all verify.
    jwt_secret: Option<Secret>,
    /// PEM keys for the service's own tokens. The first private key signs, and all verify.
    jwt_key: Option<Secret>,
    /// The issuer URL of an OpenID Connect provider.
    jwt_provider: Option<String>,
    /// The names of this service in the claim `aud`. For own tokens, the default is the name of the
    /// crate that defines the claims.
    jwt_audience: Vec<String>,
    /// The claim `iss`. The default is the provider, or else the first audience.
    jwt_issuer: Option<String>,
    /// Time for which an issued token is valid.
    #[default("1h")]
    jwt_lifetime: Duration,
    /// The names or paths of the claims that hold roles. The default is `roles` and
    /// `realm_access.roles`.
    jwt_roles_claim: Vec<String>,
    /// Interval at which the provider's keys are fetched.
    #[default("5m")]
    jwt_refresh: Duration,
    /// Accepts the provider's ID tokens, for providers that issue nothing else.
    #[default("off")]
    jwt_accept_id_tokens: bool,
    /// The id of a public client at the provider, with which the documentation page signs in.
    jwt_doc_client_id: Option<String>,
    /// Further parameters for that sign-in, as a query string.
    jwt_doc_query: Option<String>,
}

/// Messages that each name a variable and the cure.
type Mistakes = Vec<String>;

impl JwtSettings {
    pub(super) fn role_claims(&self) -> Vec<String> {
        if self.jwt_roles_claim.is_empty() {
            default_role_claims()
        } else {
            self.jwt_roles_claim.clone()
        }
    }

    /// Builds the source of keys. `claims` is the path of the claims' type.
    pub(super) fn source(&self, claims: &str) -> Result<Source, Mistakes> {
        select_backend();
        let times = [("JWT_LIFETIME", self.jwt_lifetime), ("JWT_REFRESH", self.jwt_refresh)];
        let too_short = times.iter().filter(|(_, time)| *time < Duration::from_secs(1));
        let mistakes = too_short.map(|(name, _)| format!("{name} must be at least 1s")).collect();
        match &self.jwt_provider {
            Some(url) => self.provider(url, mistakes),
            None => self.own(claims, mistakes),
        }
    }

    fn provider(&self, url: &str, mut mistakes: Mistakes) -> Result<Source, Mistakes> {
        // A secret that is left over from development must not be valid in production.
        for (name, value) in [("JWT_SECRET", &self.jwt_secret), ("JWT_KEY", &self.jwt_key)] {
            if value.is_some() {
                mistakes.push(format!("{name} and JWT_PROVIDER are both set; make one empty"));
            }
        }
        if self.jwt_audience.is_empty() {
            mistakes.push(NO_AUDIENCE.to_owned());
        }
        let discovery = Discovery::new(url)
            .inspect_err(|reason| mistakes.push(format!("JWT_PROVIDER {reason}")));
        let (Ok(discovery), true) = (discovery, mistakes.is_empty()) else { return Err(mistakes) };
        let options = Options {
            issuer: self.jwt_issuer.clone(),
            audiences: self.jwt_audience.clone(),
            refresh: self.jwt_refresh,
            accepts_id_tokens: self.jwt_accept_id_tokens,
        };
        let provider = Provider::new(discovery, options);
        if let Some(client) = &self.jwt_doc_client_id {
            sign_in::offer(&provider, client, self.jwt_doc_query.as_deref().unwrap_or_default());
        }
        Ok(Source::Provider(provider))
    }

    fn own(&self, claims: &str, mut mistakes: Mistakes) -> Result<Source, Mistakes> {
        let keys = self.jwt_key.as_ref().map(|pem| Pair::of_pem(pem.expose()).ok_or(BAD_KEY));
        let secrets =
            self.jwt_secret.as_ref().map(|it| read_secrets(it.expose()).ok_or(WEAK_SECRET));
        if keys.is_none() && secrets.is_none() {
            mistakes.push(NO_SECRET.to_owned());
        }
        let mut pairs = Vec::new();
        for read in keys.into_iter().chain(secrets) {
            match read {
                Ok(read) => pairs.extend(read),
                Err(mistake) => mistakes.push(mistake.to_owned()),
            }
        }
        if self.jwt_doc_client_id.is_some() {
            notice(format_args!("JWT_DOC_CLIENT_ID has no effect without JWT_PROVIDER"));
        }
        let mut audiences = self.jwt_audience.clone();
        if audiences.is_empty() {
            match own_crate(claims) {
                Some(name) => audiences.push(name.to_owned()),
                None => mistakes.push(NO_AUDIENCE.to_owned()),
            }
        }
        if !mistakes.is_empty() {
            return Err(mistakes);
        }
        let issuer = self.jwt_issuer.clone().unwrap_or_else(|| audiences[0].clone());
        Ok(Source::Own(Own::new(pairs, issuer, audiences, self.jwt_lifetime)))
    }
}

/// Returns the claims that hold roles by default. Keycloak uses the second.
pub(super) fn default_role_claims() -> Vec<String> {
    vec!["roles".to_owned(), "realm_access.roles".to_owned()]
}

/// Returns `None` if there is no secret, or if one is weak.
fn read_secrets(text: &str) -> Option<Vec<Pair>> {
    let secrets = text.split([',', '\n']).map(str::trim).filter(|secret| !secret.is_empty());
    let pairs: Vec<Pair> = secrets.map(Pair::of_secret).collect::<Option<_>>()?;
    if PLACEHOLDERS.iter().any(|word| text.to_ascii_lowercase().contains(word)) {
        notice(format_args!(
            "JWT_SECRET looks like an example; in production, use `openssl rand -hex 32`"
        ));
    }
    (!pairs.is_empty()).then_some(pairs)
}

/// Returns the crate of a type, unless many services would have the same.
fn own_crate(type_name: &str) -> Option<&str> {
    let (name, _) = type_name.split_once("::")?;
    (!["alloc", "core", "std", "serde_json"].contains(&name)).then_some(name)
}
