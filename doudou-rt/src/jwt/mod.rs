//! Authentication with JSON Web Tokens (JWT): an implementation of [`Authenticate`] that uses the
//! service's own keys or those of an OpenID Connect (OIDC) provider.
//!
//! Roles and scopes are read from the token, so the user's claims need no fields for them. They are
//! recorded during authentication, because `has_role` sees only the principal.

mod cache;
mod claims;
mod keys;
mod kind;
mod own;
mod provider;
mod refusal;
#[cfg(feature = "mcp")]
pub(crate) mod resource;
mod rules;
mod settings;
pub(crate) mod sign_in;
mod token;

use std::any::type_name;
use std::fmt;
use std::marker::PhantomData;
use std::sync::Arc;

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use crate::service::BoxFuture;
use crate::service::admission::Admission;
use crate::service::auth::check_scopes;
use crate::service::csrf::Trusted;
use crate::{Authenticate, Caller, ConfigError, Credentials, Error, Result, Route, Settings};
use cache::Cache;
pub use own::IssueError;
use own::{Failure, Own};
use provider::Provider;
use refusal::{Log, Refusal, UNKNOWN_KEY};
use settings::JwtSettings;
use token::Token;

/// Verifies and issues JSON Web Tokens. `C` is a struct with the claims that the service needs; it
/// is the principal of each request.
///
/// The signature, algorithm, issuer, audience and expiry of a token are always checked, so `C` needs
/// no fields for them. `#[roles]` and `#[scopes]` are checked against the token, too.
///
/// ```
/// use doudou_rt::Jwt;
///
/// #[derive(serde::Serialize, serde::Deserialize)]
/// struct Claims {
///     user: u64,
/// }
///
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> doudou_rt::Result<()> {
/// let tokens = Jwt::<Claims>::test(); // in `main`: `Jwt::<Claims>::from_env()?`
/// let token = tokens.issue(&Claims { user: 7 })?;
/// assert_eq!(tokens.verify(&token).await?.user, 7);
/// # Ok(())
/// # }
/// ```
///
/// Clones are cheap, and share their keys and their cache.
///
/// # Cache of verified tokens
///
/// A signature costs far more than the rest of a small request, so it is computed once per token
/// and key. The cache keeps the last 10,000 accepted tokens, up to a total length of 4 MiB. A token
/// above 16 KiB isn't kept. A rejected token is never added, so it can't evict valid ones.
///
/// All other checks, roles, scopes and hooks run for each request. After each fetch of a provider's
/// keys, the signature is verified again. A withdrawn key therefore stops working as soon as it
/// would without the cache. In the repository, `tests/benches/README.md` explains how to measure
/// the cost of verification per request.
///
/// # The keys of a provider
///
/// If the key set's URL in the provider's metadata begins with the issuer URL, the keys are first
/// fetched from the same path under `JWT_PROVIDER`. That helps if the service can't reach the
/// public address in `jwks_uri`. The numbers in a key may have padding, standard Base64 and leading
/// zeros. Encryption keys, symmetric keys and keys of unsupported types (P-521, Ed448) are skipped.
/// Redirects aren't followed. A provider without `https` causes a warning, unless it is on
/// loopback.
///
/// # ID tokens
///
/// An ID token tells a front end who has signed in, and is not meant to give access to an API. It
/// can have the same audience as an access token. If your provider's tokens aren't recognised as
/// access tokens, set `JWT_ACCEPT_ID_TOKENS=on`. Logout tokens and refresh tokens are rejected even
/// then.
///
/// Unless `JWT_ACCEPT_ID_TOKENS` is on, a provider's token must be recognisable as an access token.
/// The first of these rules that applies decides:
///
/// - If the claim `tokenType` or `token_type` begins with `refresh`, it is a refresh token.
/// - If the header's `typ` is other than `JWT`, `JWS` or `JOSE`, it must be `at+jwt` (RFC 9068).
/// - If the token has the claim `typ` or `token_use`, that claim must be `Bearer` or `access`.
/// - Otherwise it must have no `at_hash`. It must also have one of the claims `scope`, `scp`,
///   `client_id`, `gty`, `appid`, `azpacr` and `kubernetes.io`; or both `session_id` and `aal`; or
///   no `aud`. `client_id` doesn't count if `azp` is among the audiences and the token has
///   `auth_time`, `nonce` or `amr`, because some ID tokens look like that.
///
#[doc = include_str!("jwt.md")]
#[doc(alias("OIDC", "OpenID Connect", "OAuth", "JWKS", "bearer token"))]
pub struct Jwt<C> {
    shared: Arc<Shared>,
    /// The other origins whose pages may use a cookie.
    origins: Arc<[String]>,
    claims: PhantomData<fn() -> C>,
}

struct Shared {
    issuers: Vec<Issuer>,
    cache: Cache,
    log: Log,
}

#[derive(Clone)]
struct Issuer {
    source: KeySource,
    /// The names or paths of the claims that hold roles.
    role_claims: Vec<String>,
    /// The same for scopes. It is empty by default.
    scope_claims: Vec<String>,
}

/// The origin of the keys.
#[derive(Clone)]
enum KeySource {
    Own(Box<Own>),
    Provider(Arc<Provider>),
}

impl<C> Jwt<C> {
    /// Reads the `JWT_*` variables from the environment and the `.env` files. Set one of these:
    ///
    /// - `JWT_SECRET`: at least 32 random characters.
    /// - `JWT_KEY`: a private or public key in PEM.
    /// - `JWT_PROVIDER` and `JWT_AUDIENCE`: the issuer URL of an OpenID Connect provider, and this
    ///   service's name there. Its keys are fetched in the background.
    ///
    /// Setting a provider together with a secret or key is an error, so that a secret left over
    /// from development can't be valid in production. To read the secret or key from a file, put
    /// its path into `JWT_SECRET_FILE` or `JWT_KEY_FILE`.
    ///
    /// | Variable | Default | Meaning |
    /// |---|---|---|
    /// | `JWT_SECRET` | none | One or more secrets for HS256, separated by commas or line breaks. Each must have at least 32 bytes, and at least 8 different characters. |
    /// | `JWT_KEY` | none | One or more private or public keys in PEM format, one after another. Supported are Ed25519, P-256, P-384, and RSA with at least 2048 bits (RS256). |
    /// | `JWT_PROVIDER` | none | The issuer URLs of OpenID Connect providers, separated by commas. A trailing slash is optional. If a URL has a query string, it is sent with the request for the provider's metadata (its discovery document). An `https` URL needs the feature `client-tls`. |
    /// | `JWT_KEYS_URL` | the `jwks_uri` in the provider's metadata | The URL of the provider's key set (JWKS). If you set it, the provider doesn't need to publish metadata. |
    /// | `JWT_PROVIDER_TOKEN_FILE` | none | A file with a bearer token, for a provider that requires authentication for its metadata and keys. The file is read again for each fetch. The token is sent only to URLs with the same origin as `JWT_PROVIDER`. |
    /// | `JWT_AUDIENCE` | for your own tokens, the name of the crate that defines the claims struct | Audience names, separated by commas. A token is accepted if its `aud` contains at least one of them. A token that the service issues contains all of them. |
    /// | `JWT_AUDIENCE_CLAIM` | `aud` | The claim that is compared with `JWT_AUDIENCE`, for providers that don't use `aud`. If it is unset, a token with `token_use: "access"` and no `aud` is checked by its `client_id`, as Amazon Cognito needs. |
    /// | `JWT_ISSUER` | the provider's URL; without a provider, the first audience | The required value of the claim `iss`. With a provider, you can list several values, separated by commas. The placeholder `{tenantid}` in a value is replaced by the token's claim `tid`. |
    /// | `JWT_LIFETIME` | `1h` | Time after which an issued token expires. |
    /// | `JWT_ROLES_CLAIM` | `roles,realm_access.roles` | The claims that contain the caller's roles. |
    /// | `JWT_SCOPES_CLAIM` | `scope` and `scp`, which both count | The claims that may contain the caller's scopes. If you list several, only the first one that the token has is used. |
    /// | `JWT_REFRESH` | `5m` | Interval at which the provider's keys are fetched again. |
    /// | `JWT_ACCEPT_ID_TOKENS` | `off` | Accepts the provider's ID tokens in addition to its access tokens. |
    /// | `JWT_DOC_CLIENT_ID` | none | The id of a public OAuth 2 client at the provider. The API documentation page uses it to sign users in. |
    /// | `JWT_DOC_QUERY` | none | Additional parameters for that sign-in, written as a query string. By default, the page requests `openid` and the scopes of all methods; a `scope` parameter here replaces that list. |
    ///
    /// # Errors
    ///
    /// Reports all missing and invalid variables. An unreachable provider is no error here; see
    /// [`ready`](Self::ready).
    pub fn from_env() -> Result<Self, ConfigError> {
        Self::new(&JwtSettings::from_env()?)
    }

    /// Like [`from_env`](Self::from_env), but reads only the given variables.
    ///
    /// # Errors
    ///
    /// Reports all missing and invalid variables.
    pub fn from_values<'a>(
        values: impl IntoIterator<Item = (&'a str, &'a str)>,
    ) -> Result<Self, ConfigError> {
        Self::new(&JwtSettings::from_values(values)?)
    }

    /// Uses the keys of the service with this package name. That service can issue tokens, and all
    /// others can only verify them. `doudou run`, `compose` and `deploy` provide the keys.
    ///
    /// ```no_run
    /// # struct Me;
    /// // The same line in `accounts`, and in each service that accepts its logins.
    /// let tokens = doudou_rt::Jwt::<Me>::issued_by("accounts")?;
    /// # Ok::<(), doudou_rt::ConfigError>(())
    /// ```
    ///
    /// `JWT_LIFETIME`, `JWT_ROLES_CLAIM` and `JWT_SCOPES_CLAIM` apply.
    ///
    /// It ignores `JWT_SECRET`. To switch from a secret without logging users out, first deploy
    /// `old.or(&new)`, and then `new.or(&old)`, where `old` uses the secret and `new` is from
    /// `issued_by`.
    ///
    /// Without the `doudou` command, set these variables yourself:
    ///
    /// | Service key variable | Value |
    /// |---|---|
    /// | `JWT_SERVICE_KEY` | The service's own name and private key: `orders:KEY`. Set it for all services or for none, because the `doudou` commands provide no keys once it is set. |
    /// | `JWT_SERVICE_PUBLIC_KEYS` | The names and public keys of all services: `orders:KEY,stock:KEY`. A name may appear with several keys. If a deployment profile sets this variable, the `doudou` commands add its entries to the keys that they manage. |
    ///
    /// # Errors
    ///
    /// Fails if a variable is invalid, or if no key of that service is known.
    #[cfg(feature = "identity")]
    pub fn issued_by(service: &str) -> Result<Self, ConfigError> {
        let keys = crate::identity::keys::Keys::of_process()?;
        let issuer = JwtSettings::from_env()?
            .service(service, keys, type_name::<C>())
            .map_err(|mistakes| ConfigError::Settings { mistakes })?;
        Ok(Self::of(vec![issuer]))
    }

    /// Creates an instance for tests, which reads no variables. All such instances of a process
    /// share a random secret, and accept the tokens of [`signed_in`](crate::testing::signed_in).
    #[must_use]
    pub fn test() -> Self {
        let role_claims = settings::default_role_claims();
        let source = KeySource::Own(Box::new(Own::test(type_name::<C>())));
        Self::of(vec![Issuer { source, role_claims, scope_claims: Vec::new() }])
    }

    fn new(settings: &JwtSettings) -> Result<Self, ConfigError> {
        let issuers = settings.issuers(type_name::<C>());
        issuers.map(Self::of).map_err(|mistakes| ConfigError::Settings { mistakes })
    }

    fn of(issuers: Vec<Issuer>) -> Self {
        Self {
            shared: Arc::new(Shared { issuers, cache: Cache::default(), log: Log::default() }),
            origins: Arc::default(),
            claims: PhantomData,
        }
    }

    /// Returns an instance with the same keys, for tokens of one purpose, such as `"invitation"`.
    /// It accepts no token of another purpose, and no other instance accepts its tokens.
    ///
    /// The purpose is appended to the audience, as in `shop#invitation`. So other services, and
    /// older versions of this one, also reject such a token as a login.
    ///
    /// Tokens without a purpose, and all tokens of a provider, have the purpose `"login"`. Pass
    /// that to read login tokens into a second claims type.
    ///
    /// A token with a purpose can be used any number of times until it expires. For a password
    /// reset, use `Sessions::single_use` instead.
    ///
    /// ```
    /// # use doudou_rt::Jwt;
    /// # #[derive(serde::Deserialize)]
    /// # struct Login {}
    /// # #[derive(serde::Serialize, serde::Deserialize)]
    /// # struct Invitation { team: u64 }
    /// # #[tokio::main(flavor = "current_thread")]
    /// # async fn main() -> doudou_rt::Result<()> {
    /// let logins = Jwt::<Login>::test();
    /// let invitations = logins.for_purpose::<Invitation>("invitation");
    /// let token = invitations.issue(&Invitation { team: 7 })?;
    /// assert_eq!(invitations.verify(&token).await?.team, 7);
    /// assert!(logins.verify(&token).await.is_err());
    /// # Ok(()) }
    /// ```
    ///
    /// A `Jwt<Login>` and a `Jwt<Invitation>` without purposes have a weaker protection. Each
    /// rejects the other's tokens, but only if both claims types are in the same crate, and the
    /// same process has created both instances with the same audiences. A warning is logged in this
    /// case, because other processes don't distinguish the tokens, and neither does this one for
    /// tokens that were issued before a type was renamed.
    #[must_use]
    pub fn for_purpose<D>(&self, purpose: &str) -> Jwt<D> {
        let mut issuers = self.shared.issuers.clone();
        issuers.retain_mut(|issuer| match &mut issuer.source {
            KeySource::Own(own) => {
                own.set_purpose(purpose);
                true
            }
            KeySource::Provider(_) => purpose == own::LOGIN,
        });
        Jwt { origins: self.origins.clone(), ..Jwt::of(issuers) }
    }

    /// Also accepts the tokens of `other`, which are verified with the settings of `other`. New
    /// tokens are signed with the first secret or private key among the combined instances.
    ///
    /// Two issuers may use the same `sub` for different users, so identify a user by `iss` too.
    #[must_use]
    pub fn or(&self, other: &Self) -> Self {
        let origins = [&self.origins[..], &other.origins].concat().into();
        let issuers = [&self.shared.issuers[..], &other.shared.issuers].concat();
        Self { origins, ..Self::of(issuers) }
    }

    /// Lets the pages of these origins, such as `"https://app.example.com"`, send a token in a cookie.
    ///
    /// Such tokens are always protected against cross-site request forgery. A request that may change
    /// data gets a 403 if it comes from a page of another origin, unless that is listed here, or
    /// `GDD_CORS_ORIGINS` admits it with `GDD_CORS_CREDENTIALS`.
    #[must_use]
    pub fn with_csrf_protection<'a>(self, origins: impl IntoIterator<Item = &'a str>) -> Self {
        Self { origins: origins.into_iter().map(str::to_owned).collect(), ..self }
    }

    /// Signs a token that is valid for `JWT_LIFETIME`. It adds the claims `iss`, `aud`, `iat` and
    /// `exp`, unless `claims` has them. The holder of the token can read all claims.
    ///
    /// To give one token a different lifetime, give `C` a field `exp` with the expiry time in
    /// seconds since 1970.
    ///
    /// The key determines the algorithm: `JWT_SECRET` selects HS256, and `JWT_KEY` an asymmetric
    /// algorithm such as RS256, ES256 or `EdDSA`. Every token expires; for long-lived access, use an
    /// API key of `logins::Sessions`.
    ///
    /// # Errors
    ///
    /// Fails if there is no secret or private key, or if `C` is no struct or map.
    pub fn issue(&self, claims: &C) -> Result<String, IssueError>
    where
        C: Serialize,
    {
        for issuer in &self.shared.issuers {
            let KeySource::Own(own) = &issuer.source else { continue };
            match own.issue(claims) {
                // This issuer has only public keys, but a later one may be able to sign.
                Err(Failure::NoKey) => {}
                result => return result.map_err(IssueError),
            }
        }
        Err(IssueError(Failure::NoKey))
    }

    /// Verifies a token and returns its claims.
    ///
    /// # Errors
    ///
    /// 401 for an invalid token; 503 if its key is unknown and the provider is unreachable.
    pub async fn verify(&self, token: &str) -> Result<C>
    where
        C: DeserializeOwned,
    {
        self.shared.accept(token, None).await
    }

    /// Returns a [readiness check](crate::Server::ready_check), which keeps requests away from a
    /// instance that hasn't yet fetched the keys of all providers. A later outage of a provider
    /// doesn't fail it.
    pub fn ready(&self) -> impl Fn() -> BoxFuture<Result<(), String>> + Send + Sync + use<C> {
        let shared = self.shared.clone();
        move || {
            let shared = shared.clone();
            Box::pin(async move {
                for issuer in &shared.issuers {
                    if let KeySource::Provider(provider) = &issuer.source {
                        provider.ready().await?;
                    }
                }
                Ok(())
            })
        }
    }
}

/// Signs claims of any type for the instances of [`Jwt::test`].
pub(crate) fn test_token(claims: &impl Serialize) -> Result<String> {
    Ok(Own::test("").issue(claims)?)
}

impl Shared {
    /// Verifies a token, and checks the scopes of a route. The roles are only recorded, because an
    /// `Authenticate` around the `Jwt` may have its own.
    async fn accept<C: DeserializeOwned>(
        self: &Arc<Self>,
        token: &str,
        route: Option<&Route>,
    ) -> Result<C> {
        let report = |refusal| self.log.report(refusal);
        let cached = self.cache.get(token);
        let is_new = cached.is_none();
        let token = match cached {
            Some(token) => token,
            None => Arc::new(Token::new(token).map_err(report)?),
        };
        let issuer = self.verify(&token).await.map_err(report)?;
        let principal = token.claims.parse().map_err(report)?;
        if is_new {
            self.cache.insert(&token);
        }

        let has_role = |role: &str| token.claims.has_role(&issuer.role_claims, role);
        let has_scope = |scope: &str| token.claims.has_scope(&issuer.scope_claims, scope);
        if let Some(route) = route {
            if let Err(forbidden) = check_scopes(route, has_scope) {
                // The refusal is only for the log. The caller gets the 403, not the refusal's 401.
                drop(report(issuer.lacking_grants(&token, route)));
                return Err(forbidden);
            }
            if !route.roles.is_empty() && !route.roles.iter().any(|role| has_role(role)) {
                let (shared, refusal) = (self.clone(), issuer.lacking_grants(&token, route));
                let explain = Box::new(move || drop(shared.log.report(refusal)));
                Admission::with(|admission| admission.explain_roles = Some(explain));
            }
            Admission::with(|admission| admission.validity.is_revocable = true);
        }
        Admission::grant(has_role, has_scope);
        if let Some(end) = rules::expiry(&token) {
            Admission::expire_at(end);
        }
        Ok(principal)
    }

    /// Returns the first issuer that accepts the token. Only those that match its `iss` are asked.
    async fn verify(&self, token: &Token) -> Result<&Issuer, Refusal> {
        let mut reported = None::<Refusal>;
        for issuer in &self.issuers {
            let result = match &issuer.source {
                KeySource::Own(own) if own.rules.has_issuer(token) => own.verify(token),
                KeySource::Provider(provider) if provider.has_issuer(token) => {
                    provider.verify(token).await
                }
                _ => continue,
            };
            let Err(refusal) = result else { return Ok(issuer) };
            // The first refusal is reported, unless its issuer just didn't know the key.
            if reported.as_ref().is_none_or(|earlier| earlier.reason == UNKNOWN_KEY) {
                reported = Some(refusal);
            }
        }
        Err(reported.unwrap_or_else(|| rules::wrong_issuer(token, &self.issuer_names())))
    }

    /// Returns the accepted values of the claim `iss`, for the log.
    fn issuer_names(&self) -> Vec<String> {
        let names = self.issuers.iter().flat_map(|issuer| match &issuer.source {
            KeySource::Own(own) => own.rules.issuers.clone(),
            KeySource::Provider(provider) => provider.issuers(),
        });
        names.collect()
    }
}

impl Issuer {
    /// Describes the roles and scopes of a token that don't suffice for a route.
    fn lacking_grants(&self, token: &Token, route: &Route) -> Refusal {
        let configured = self.role_claims.iter().chain(&self.scope_claims).map(String::as_str);
        let names = configured.chain(["scope", "scp"]);
        let received: Value = names.map(|name| (name, token.claims.get(name).clone())).collect();
        let expected = json!({ "roles": route.roles, "scopes": route.scopes });
        Refusal::new("the token lacks a role or scope", expected, received)
    }
}

impl<C: DeserializeOwned + Send + Sync + 'static> Authenticate for Jwt<C> {
    type Principal = C;

    async fn authenticate(&self, credentials: Credentials<'_>, caller: &Caller<'_>) -> Result<C> {
        let token: &str = match &credentials {
            Credentials::Bearer(token) => token,
            Credentials::ApiKey(token) => token,
            Credentials::Basic { .. } => return Err(Error::unauthorized("a token is required")),
        };
        Trusted { origins: &self.origins, list: "`Jwt::with_csrf_protection`" }
            .check_caller(caller)?;
        self.shared.accept(token, Some(caller.route())).await
    }
}

impl<C> Clone for Jwt<C> {
    fn clone(&self) -> Self {
        Self { shared: self.shared.clone(), origins: self.origins.clone(), claims: PhantomData }
    }
}

impl<C> fmt::Debug for Jwt<C> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Jwt").finish_non_exhaustive()
    }
}
