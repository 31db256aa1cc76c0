//! The `JWT_*` variables, and the rules for their combination.

use std::path::PathBuf;
use std::time::Duration;

use super::kind::own_crate;
use super::own::{Own, Pair};
use super::provider::{Options, Provider};
use super::rules::Rules;
use super::sign_in;
use super::{Issuer, KeySource};
use crate::Settings;
use crate::client::discovery::Discovery;
use crate::config::{Secret, notice};
#[cfg(feature = "identity")]
use crate::identity::keys::{self, Keys};
use crate::signing::select_backend;

const NO_SECRET: &str = "JWT_SECRET is not set; set it to the output of `openssl rand -hex 32`, or \
    set JWT_KEY to a PEM key, or JWT_PROVIDER to the issuer URL of an OpenID Connect provider";

const WEAK_SECRET: &str = "JWT_SECRET must be at least 32 random characters, as from `openssl rand \
    -hex 32`; a comma separates several secrets, and a PEM key belongs in JWT_KEY";

const BAD_KEY: &str = "JWT_KEY must be PEM keys of the kinds Ed25519, P-256, P-384, or RSA with at \
    least 2048 bits; `openssl genpkey -algorithm ed25519` makes one, `openssl pkey -in FILE` \
    converts one, and JWT_KEY_FILE names a file";

const NO_AUDIENCE: &str = "JWT_AUDIENCE is not set; set it to the name that tokens for this service have in the claim `aud`";

const NOT_FOR_SEVERAL: &str = "JWT_ISSUER, JWT_KEYS_URL and JWT_PROVIDER_TOKEN_FILE need a single \
    JWT_PROVIDER; `Jwt::or` combines providers with different settings";

const BAD_KEYS_URL: &str = "JWT_KEYS_URL must be a URL, with https if JWT_PROVIDER has it";

/// Words that show that a secret was copied from an example.
const PLACEHOLDERS: [&str; 5] = ["secret", "change", "example", "password", "develop"];

#[derive(Settings)]
pub(super) struct JwtSettings {
    /// Secrets for the service's own tokens, separated by commas. The first signs, and all verify.
    jwt_secret: Option<Secret>,
    /// PEM keys for the service's own tokens. The first private key signs, and all verify.
    jwt_key: Option<Secret>,
    /// The issuer URLs of OpenID Connect providers.
    jwt_provider: Vec<String>,
    /// The URL of the provider's keys. The default is in its metadata.
    jwt_keys_url: Option<String>,
    /// A file with the bearer token that the provider requires for its metadata and keys.
    jwt_provider_token_file: Option<PathBuf>,
    /// The names of this service in the claim `aud`. For own tokens, the default is the name of the
    /// crate that defines the claims.
    jwt_audience: Vec<String>,
    /// The claim that is compared with the audiences, in place of `aud`.
    jwt_audience_claim: Option<String>,
    /// The claim `iss`. The default is the provider, or else the first audience. A provider may have
    /// several, separated by commas.
    jwt_issuer: Option<String>,
    /// Time for which an issued token is valid.
    #[default("1h")]
    jwt_lifetime: Duration,
    /// The names or paths of the claims that hold roles. The default is `roles` and
    /// `realm_access.roles`.
    jwt_roles_claim: Vec<String>,
    /// The names or paths of the claims that may hold scopes. The first present one counts.
    jwt_scopes_claim: Vec<String>,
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

/// Error messages, each of which names a variable and says how to correct it.
type Mistakes = Vec<String>;

impl JwtSettings {
    fn role_claims(&self) -> Vec<String> {
        if self.jwt_roles_claim.is_empty() {
            default_role_claims()
        } else {
            self.jwt_roles_claim.clone()
        }
    }

    /// Builds the accepted issuers. `claims` is the path of the claims' type.
    pub(super) fn issuers(&self, claims: &'static str) -> Result<Vec<Issuer>, Mistakes> {
        select_backend();
        let mistakes = self.duration_mistakes();
        let sources = if self.jwt_provider.is_empty() {
            vec![self.own(claims, mistakes)?]
        } else {
            self.providers(mistakes)?
        };
        Ok(sources.into_iter().map(|source| self.issuer(source)).collect())
    }

    /// Builds the issuer whose keys are those of a service.
    #[cfg(feature = "identity")]
    pub(super) fn service(
        &self,
        name: &str,
        keys: &Keys,
        claims: &'static str,
    ) -> Result<Issuer, Mistakes> {
        // Only the service itself has the private key.
        let mut pem = String::new();
        if let Some(private) = &keys.own
            && private.service == name
        {
            pem.push_str(&private.pem);
        }
        for public in keys.public_of(name) {
            pem.push_str(&public.pem);
        }
        let pairs = Pair::of_pem(&pem).ok_or_else(|| vec![keys::missing(name)])?;

        let mistakes = self.duration_mistakes();
        if !mistakes.is_empty() {
            return Err(mistakes);
        }
        let names = vec![name.to_owned()];
        let rules = Rules { issuers: names.clone(), audiences: names, audience_claim: None };
        let own = Own::new(pairs, rules, self.jwt_lifetime, claims);
        Ok(self.issuer(KeySource::Own(Box::new(own))))
    }

    fn duration_mistakes(&self) -> Mistakes {
        let times = [("JWT_LIFETIME", self.jwt_lifetime), ("JWT_REFRESH", self.jwt_refresh)];
        let too_short = times.iter().filter(|(_, time)| *time < Duration::from_secs(1));
        too_short.map(|(name, _)| format!("{name} must be at least 1s")).collect()
    }

    fn issuer(&self, source: KeySource) -> Issuer {
        Issuer {
            source,
            role_claims: self.role_claims(),
            scope_claims: self.jwt_scopes_claim.clone(),
        }
    }

    fn rules(&self, issuers: Vec<String>) -> Rules {
        let audience_claim = self.jwt_audience_claim.clone();
        Rules { issuers, audiences: self.jwt_audience.clone(), audience_claim }
    }

    /// Starts the providers. Fails with the earlier `mistakes` and its own, if there are any.
    fn providers(&self, mut mistakes: Mistakes) -> Result<Vec<KeySource>, Mistakes> {
        // A secret that is left over from development must not be valid in production.
        for (name, value) in [("JWT_SECRET", &self.jwt_secret), ("JWT_KEY", &self.jwt_key)] {
            if value.is_some() {
                mistakes.push(format!("{name} and JWT_PROVIDER are both set; make one empty"));
            }
        }
        if self.jwt_audience.is_empty() {
            mistakes.push(NO_AUDIENCE.to_owned());
        }
        let needs_single_provider = self.jwt_issuer.is_some()
            || self.jwt_keys_url.is_some()
            || self.jwt_provider_token_file.is_some();
        if needs_single_provider && self.jwt_provider.len() > 1 {
            mistakes.push(NOT_FOR_SEVERAL.to_owned());
        }
        let mut configured = Vec::new();
        for url in &self.jwt_provider {
            match self.provider(url) {
                Ok(provider) => configured.push(provider),
                Err(mistake) => mistakes.push(mistake),
            }
        }
        if !mistakes.is_empty() {
            return Err(mistakes);
        }

        let providers: Vec<_> = configured
            .into_iter()
            .map(|(discovery, options)| Provider::new(discovery, options))
            .collect();
        #[cfg(feature = "mcp")]
        super::resource::register(&providers);
        if let Some(client) = &self.jwt_doc_client_id {
            let query = self.jwt_doc_query.as_deref().unwrap_or_default();
            sign_in::offer(&providers[0], client, query);
        }
        Ok(providers.into_iter().map(KeySource::Provider).collect())
    }

    fn provider(&self, url: &str) -> Result<(Discovery, Options), String> {
        let mut discovery =
            Discovery::new(url).map_err(|reason| format!("JWT_PROVIDER {reason}"))?;
        discovery.token_file.clone_from(&self.jwt_provider_token_file);

        let keys_url = match self.jwt_keys_url.as_deref() {
            // The name of the endpoint appears only in the error, which is replaced.
            Some(url) => Some(discovery.endpoint("", Some(url)).or(Err(BAD_KEYS_URL))?),
            None => None,
        };
        let names = self.jwt_issuer.as_deref().unwrap_or_default().split(',').map(str::trim);
        let issuers = names.filter(|name| !name.is_empty()).map(str::to_owned).collect();
        let options = Options {
            rules: self.rules(issuers),
            keys_url,
            refresh: self.jwt_refresh,
            accepts_id_tokens: self.jwt_accept_id_tokens,
        };
        Ok((discovery, options))
    }

    /// Reads the service's own keys and secrets. Fails with the earlier `mistakes` and its own, if
    /// there are any.
    fn own(&self, claims: &'static str, mut mistakes: Mistakes) -> Result<KeySource, Mistakes> {
        if self.jwt_key.is_none() && self.jwt_secret.is_none() {
            mistakes.push(NO_SECRET.to_owned());
        }
        // The first pair that can sign does so. A private key therefore wins over a secret.
        let mut pairs = Vec::new();
        if let Some(pem) = &self.jwt_key {
            match Pair::of_pem(pem.expose()) {
                Some(keys) => pairs.extend(keys),
                None => mistakes.push(BAD_KEY.to_owned()),
            }
        }
        if let Some(secret) = &self.jwt_secret {
            match read_secrets(secret.expose()) {
                Some(secrets) => pairs.extend(secrets),
                None => mistakes.push(WEAK_SECRET.to_owned()),
            }
        }

        for (name, is_set) in [
            ("JWT_DOC_CLIENT_ID", self.jwt_doc_client_id.is_some()),
            ("JWT_KEYS_URL", self.jwt_keys_url.is_some()),
            ("JWT_PROVIDER_TOKEN_FILE", self.jwt_provider_token_file.is_some()),
        ] {
            if is_set {
                notice(format_args!("{name} has no effect without JWT_PROVIDER"));
            }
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
        let rules = Rules { audiences, ..self.rules(vec![issuer]) };
        Ok(KeySource::Own(Box::new(Own::new(pairs, rules, self.jwt_lifetime, claims))))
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
    if pairs.is_empty() { None } else { Some(pairs) }
}
