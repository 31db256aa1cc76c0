//! Authentication schemes, credentials and the trait that verifies them.

use super::admission::Admission;
use super::hook::AndThen;
use crate::{Error, Peer, Route};
use http::header::HeaderValue;
use http::request::Parts;
use http::{HeaderMap, Uri};
use std::borrow::Cow;
use std::fmt;
use std::net::SocketAddr;
use std::time::SystemTime;

/// An authentication scheme of `#[security(…)]`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Scheme {
    /// A user and a password in the header `authorization` (RFC 7617).
    Basic,
    /// A token in the header `authorization` (RFC 6750).
    Bearer,
    /// An API key issued by the service.
    ApiKey {
        /// Location of the key in the request.
        place: KeyPlace,
        /// The name of the header, the parameter or the cookie.
        name: &'static str,
    },
    /// A bearer token after another word than `Bearer`, as in `authorization: Token …`.
    Token {
        /// The word before the token. It is compared without regard to case.
        prefix: &'static str,
    },
}

impl Scheme {
    /// Returns the name of this scheme in lists of routes.
    pub(crate) fn describe(self) -> String {
        match self {
            Self::Basic => "basic".to_owned(),
            Self::Bearer => "bearer".to_owned(),
            Self::Token { prefix } => format!("bearer ({prefix})"),
            Self::ApiKey { place, name } => format!("{place} {name}"),
        }
    }

    /// Returns the `www-authenticate` challenge of this scheme (RFC 9110, section 11.6.1).
    ///
    /// API keys have no registered scheme, so their challenge names the location of the key.
    pub(crate) fn challenge(self) -> HeaderValue {
        match self {
            Self::Basic => HeaderValue::from_static("Basic realm=\"doudou\", charset=\"UTF-8\""),
            Self::Bearer => HeaderValue::from_static("Bearer realm=\"doudou\""),
            Self::Token { prefix } => HeaderValue::try_from(format!("{prefix} realm=\"doudou\""))
                .unwrap_or_else(|_| Self::Bearer.challenge()),
            Self::ApiKey { place, name } => {
                let text = format!("ApiKey realm=\"doudou\", in=\"{place}\", name=\"{name}\"");
                // The name is omitted if it isn't valid in a header.
                HeaderValue::try_from(text.into_bytes())
                    .unwrap_or(HeaderValue::from_static("ApiKey realm=\"doudou\""))
            }
        }
    }
}

/// Location of an API key in a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum KeyPlace {
    /// In a header.
    Header,
    /// In a parameter of the query. Such a key ends up in logs and histories.
    Query,
    /// In a cookie.
    Cookie,
}

impl fmt::Display for KeyPlace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Header => "header",
            Self::Query => "query",
            Self::Cookie => "cookie",
        })
    }
}

/// Credentials sent by a caller. `Debug` omits secrets.
#[non_exhaustive]
pub enum Credentials<'a> {
    /// A user and a password.
    Basic {
        /// The name of the user, without a colon in it.
        user: Cow<'a, str>,
        /// The password.
        password: Cow<'a, str>,
    },
    /// A bearer token from the `authorization` header.
    Bearer(&'a str),
    /// An API key.
    ApiKey(Cow<'a, str>),
}

impl fmt::Debug for Credentials<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            // Without a password, the user name is commonly an API key.
            Self::Basic { password, .. } if password.is_empty() => f.write_str("Basic { .. }"),
            Self::Basic { user, .. } => {
                f.debug_struct("Basic").field("user", user).finish_non_exhaustive()
            }
            Self::Bearer(_) => f.write_str("Bearer(..)"),
            Self::ApiKey(_) => f.write_str("ApiKey(..)"),
        }
    }
}

/// The head of a request that isn't authenticated yet.
#[derive(Clone, Copy)]
pub struct Caller<'a> {
    route: &'static Route,
    pub(crate) parts: &'a Parts,
    /// The scheme of the credentials.
    pub(crate) scheme: Scheme,
}

impl<'a> Caller<'a> {
    pub(crate) fn new(route: &'static Route, parts: &'a Parts, scheme: Scheme) -> Self {
        Self { route, parts, scheme }
    }

    /// The matched route, with its roles and annotations.
    pub fn route(&self) -> &'static Route {
        self.route
    }

    /// The headers of the request.
    pub fn headers(&self) -> &'a HeaderMap {
        &self.parts.headers
    }

    /// The path and the query of the request.
    pub fn uri(&self) -> &'a Uri {
        &self.parts.uri
    }

    /// The client address, if the service enables [`Description::peer`](crate::Description::peer).
    pub fn peer(&self) -> Option<SocketAddr> {
        peer(self.parts)
    }

    /// Declares when the credentials expire. An event stream of this request ends at that time.
    /// `Jwt` and `Sessions` declare it themselves.
    pub fn valid_until(&self, expiry: SystemTime) {
        Admission::expire_at(expiry);
    }
}

impl fmt::Debug for Caller<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Caller")
            .field("route", &self.route)
            .field("scheme", &self.scheme)
            .field("peer", &self.peer())
            .finish_non_exhaustive()
    }
}

pub(crate) fn peer(parts: &Parts) -> Option<SocketAddr> {
    parts.extensions.get().map(|&Peer(address)| address)
}

/// Verifies credentials, roles and scopes. A service with `#[security(…)]` needs an
/// implementation: its own, `Jwt` of the feature `jwt`, or `Sessions` of the feature `logins`.
///
/// It runs before the request body is read. If a request has credentials for several schemes of its
/// route, they are tried in the declared order until one is accepted.
///
/// ```
/// use doudou_rt::{Authenticate, Caller, Credentials, Error};
///
/// struct Tokens;
///
/// struct User {
///     admin: bool,
/// }
///
/// impl Authenticate for Tokens {
///     type Principal = User;
///
///     async fn authenticate(
///         &self,
///         credentials: Credentials<'_>,
///         _: &Caller<'_>,
///     ) -> Result<User, Error> {
///         match credentials {
///             // A real service verifies a signature, or compares hashes in constant time.
///             Credentials::Bearer("let me in") => Ok(User { admin: true }),
///             _ => Err(Error::unauthorized("the token isn't known")),
///         }
///     }
///
///     fn has_role(&self, user: &User, role: &str) -> bool {
///         role == "ADMIN" && user.admin
///     }
/// }
/// ```
///
/// # Comparing secrets
///
/// `==` on strings stops at the first difference, so its timing reveals how much of a secret was
/// right. Compare passwords through a password hash. Compare keys and tokens through their digests
/// or in constant time, for example with the crate `subtle`.
#[diagnostic::on_unimplemented(
    message = "`{Self}` can't authenticate callers",
    label = "the service has `#[security(…)]`, so it needs a type that implements `Authenticate`",
    note = "write `impl doudou_rt::Authenticate for {Self}` with `type Principal`, the type that \
            stands for a caller, and `async fn authenticate(&self, credentials: Credentials<'_>, \
            caller: &Caller<'_>) -> Result<Self::Principal, Error>`; with `#[roles(…)]` also \
            `fn has_role(&self, principal: &Self::Principal, role: &str) -> bool`"
)]
#[doc(alias("authentication", "guard"))]
pub trait Authenticate: Send + Sync + 'static {
    /// The authenticated caller. Methods get it from their [`Context`](crate::Context).
    type Principal: Send + Sync + 'static;

    /// Whether `authenticate` itself checks the roles and scopes of the route, because it does more
    /// after that.
    #[doc(hidden)]
    const CHECKS_GRANTS: bool = false;

    /// Verifies credentials and returns their owner. The credentials are well-formed and belong to
    /// one of the schemes of the [route](Caller::route).
    ///
    /// The future is dropped if the request is cancelled.
    ///
    /// # Errors
    ///
    /// Return [`Error::unauthorized`] for invalid credentials; the response then lists the accepted
    /// schemes. A variant of an enum that derives `Problem` keeps its response, also through `?`.
    /// Any other error is sent like the error of a method. If several schemes fail and
    /// none succeeds, the error with the highest status is sent.
    fn authenticate(
        &self,
        credentials: Credentials<'_>,
        caller: &Caller<'_>,
    ) -> impl Future<Output = Result<Self::Principal, Error>> + Send;

    /// Returns whether the caller has a role named in `#[roles(…)]`.
    ///
    /// By default, the caller has the roles of the token that `authenticate` has passed to a `Jwt`
    /// or to `Sessions`, and otherwise none. Your own implementation decides in place of those.
    fn has_role(&self, principal: &Self::Principal, role: &str) -> bool {
        let _ = principal;
        Admission::with(|admission| admission.has_role(role))
    }

    /// Returns whether the caller has a scope named in `#[scopes(…)]`. The default is like that of
    /// [`has_role`](Self::has_role). A `Jwt` or `Sessions` has already refused a token or an API key
    /// that lacks the scope.
    fn has_scope(&self, principal: &Self::Principal, scope: &str) -> bool {
        let _ = principal;
        Admission::with(|admission| admission.has_scope(scope))
    }

    /// Adds a hook that runs after the credentials, roles and scopes are accepted. It returns the
    /// principal that methods get, or the error that refuses the caller.
    ///
    /// Each request runs a clone of the closure. The hook works with `Jwt`, `Sessions` or any other
    /// implementation. With `Sessions`, block an account in `with_check` instead, which also stops
    /// its logins.
    ///
    /// ```
    /// use doudou_rt::{Authenticate, Error};
    ///
    /// fn without(blocked: u64, users: impl Authenticate<Principal = u64>) -> impl Authenticate {
    ///     users.and_then(async move |user| {
    ///         if user == blocked {
    ///             return Err(Error::forbidden("the account is blocked"));
    ///         }
    ///         Ok(user)
    ///     })
    /// }
    /// ```
    fn and_then<F, Work, P>(self, hook: F) -> AndThen<Self, F>
    where
        Self: Sized,
        F: FnOnce(Self::Principal) -> Work + Clone,
        Work: Future<Output = Result<P, Error>>,
    {
        AndThen { inner: self, hook }
    }
}

/// Checks the roles and scopes of a principal, unless `authenticate` has done so.
pub(crate) fn authorize<A: Authenticate>(
    auth: &A,
    principal: &A::Principal,
    route: &Route,
) -> Result<(), Error> {
    if A::CHECKS_GRANTS {
        return Ok(());
    }
    if !route.roles.is_empty() && !route.roles.iter().any(|role| auth.has_role(principal, role)) {
        if let Some(explain) = Admission::with(|admission| admission.explain_roles.take()) {
            explain();
        }
        return Err(Error::forbidden("the caller has none of the required roles"));
    }
    check_scopes(route, |scope| auth.has_scope(principal, scope))
}

/// The start of the text that refuses a caller for a scope.
pub(crate) const LACKS_SCOPE: &str = "the caller lacks the scope";

/// Fails with a 403 unless the caller has all of the route's scopes.
pub(crate) fn check_scopes(route: &Route, has_scope: impl Fn(&str) -> bool) -> Result<(), Error> {
    match route.scopes.iter().find(|scope| !has_scope(scope)) {
        Some(scope) => Err(Error::forbidden(format_args!("{LACKS_SCOPE} `{scope}`"))),
        None => Ok(()),
    }
}

/// Returns the text after `scheme` in an `authorization` header, or `None` for another scheme.
pub(crate) fn after_scheme<'h>(header: &'h HeaderValue, scheme: &str) -> Option<&'h [u8]> {
    let (prefix, rest) = header.as_bytes().split_at_checked(scheme.len())?;
    if !prefix.eq_ignore_ascii_case(scheme.as_bytes()) {
        return None;
    }
    let credentials = rest.strip_prefix(b" ")?;
    Some(credentials.trim_ascii())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_challenge_names_a_key_outside_ascii() {
        let challenge = Scheme::ApiKey { place: KeyPlace::Query, name: "clé" }.challenge();
        assert_eq!(challenge, "ApiKey realm=\"doudou\", in=\"query\", name=\"clé\"");
    }
}
