//! JSON Web Tokens: a ready [`Authenticate`], with the service's own keys or those of a provider.

mod claims;
mod keys;
mod own;
mod provider;
mod settings;
pub(crate) mod sign_in;

use std::fmt;
use std::marker::PhantomData;
use std::sync::Arc;

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::service::BoxFuture;
use crate::service::auth::check_grants;
use crate::{Authenticate, Caller, ConfigError, Credentials, Error, Result, Settings};
use claims::Claims;
use keys::Token;
pub use own::IssueError;
use own::{Failure, Own};
use provider::Provider;
use settings::JwtSettings;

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
/// Clones are cheap and share their keys.
pub struct Jwt<C> {
    shared: Arc<Shared>,
    claims: PhantomData<fn() -> C>,
}

struct Shared {
    source: Source,
    /// The names or paths of the claims that hold roles.
    role_claims: Vec<String>,
}

/// The origin of the keys.
enum Source {
    Own(Own),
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
    /// The manual's page on tokens lists all variables.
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

    /// Creates an instance for tests, which reads no variables. All such instances of a process
    /// share a random secret, and accept the tokens of [`signed_in`](crate::testing::signed_in).
    #[must_use]
    pub fn test() -> Self {
        let role_claims = settings::default_role_claims();
        Self::of(Shared { source: Source::Own(Own::test()), role_claims })
    }

    fn new(settings: &JwtSettings) -> Result<Self, ConfigError> {
        let source = settings.source(std::any::type_name::<C>());
        let source = source.map_err(|mistakes| ConfigError::Settings { mistakes })?;
        Ok(Self::of(Shared { source, role_claims: settings.role_claims() }))
    }

    fn of(shared: Shared) -> Self {
        Self { shared: Arc::new(shared), claims: PhantomData }
    }

    /// Signs a token that is valid for `JWT_LIFETIME`. It adds the claims `iss`, `aud`, `iat` and
    /// `exp`, unless `claims` has them. The holder of the token can read all claims.
    ///
    /// # Errors
    ///
    /// Fails if there is no secret or private key, or if `C` is no struct or map.
    pub fn issue(&self, claims: &C) -> Result<String, IssueError>
    where
        C: Serialize,
    {
        match &self.shared.source {
            Source::Own(own) => own.issue(claims).map_err(IssueError),
            Source::Provider(_) => Err(IssueError(Failure::NoKey)),
        }
    }

    /// Verifies a token and returns its claims. Use it in an [`Authenticate`] of your own, for
    /// example to refuse a blocked account.
    ///
    /// # Errors
    ///
    /// 401 for an invalid token; 503 if its key is unknown and the provider is unreachable.
    pub async fn verify(&self, token: &str) -> Result<C>
    where
        C: DeserializeOwned,
    {
        self.shared.verify(token).await?.parse()
    }

    /// Returns a [readiness check](crate::Server::ready_check), which keeps requests away from a
    /// replica that has no keys yet. A later outage of the provider doesn't fail it.
    pub fn ready(&self) -> impl Fn() -> BoxFuture<Result<(), String>> + Send + Sync + use<C> {
        let shared = self.shared.clone();
        move || {
            let shared = shared.clone();
            Box::pin(async move {
                match &shared.source {
                    Source::Own(_) => Ok(()),
                    Source::Provider(provider) => provider.metadata().await.map(drop),
                }
            })
        }
    }
}

/// Signs claims of any type for the instances of [`Jwt::test`].
pub(crate) fn test_token(claims: &impl Serialize) -> Result<String> {
    Ok(Own::test().issue(claims)?)
}

impl Shared {
    async fn verify(&self, token: &str) -> Result<Claims> {
        let token = Token::new(token)?;
        match &self.source {
            Source::Own(own) => own.verify(&token),
            Source::Provider(provider) => provider.verify(&token).await,
        }
    }
}

impl<C: DeserializeOwned + Send + Sync + 'static> Authenticate for Jwt<C> {
    type Principal = C;

    const CHECKS_GRANTS: bool = true;

    async fn authenticate(&self, credentials: Credentials<'_>, caller: &Caller<'_>) -> Result<C> {
        let claims = match &credentials {
            Credentials::Bearer(token) => self.shared.verify(token).await?,
            Credentials::ApiKey(token) => self.shared.verify(token).await?,
            Credentials::Basic { .. } => return Err(Error::unauthorized("a token is required")),
        };
        let (principal, route) = (claims.parse()?, caller.route());
        if !(route.roles.is_empty() && route.scopes.is_empty()) {
            let grants = claims.grants()?;
            let has_role = |role: &str| grants.has_role(&self.shared.role_claims, role);
            check_grants(route, has_role, |scope| grants.has_scope(scope))?;
        }
        Ok(principal)
    }
}

impl<C> Clone for Jwt<C> {
    fn clone(&self) -> Self {
        Self { shared: self.shared.clone(), claims: PhantomData }
    }
}

impl<C> fmt::Debug for Jwt<C> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Jwt").finish_non_exhaustive()
    }
}
