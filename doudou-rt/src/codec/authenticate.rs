//! Authentication and the checks of roles and scopes, based on the request head.

use super::parameter::peek_cookie;
use super::{Rejection, query_fields};
use crate::service::admission::{ADMISSION, Admission, Validity};
use crate::service::auth::{LACKS_SCOPE, after_scheme, authorize};
use crate::{
    Authenticate, Caller, Credentials, Error, KeyPlace, Problem, ProblemType, Route, Scheme,
};
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use futures_util::{FutureExt, TryFutureExt};
use http::header::{AUTHORIZATION, HeaderMap, HeaderValue, WWW_AUTHENTICATE};
use http::request::Parts;
use std::borrow::Cow;

/// Authenticates the caller of a route with `#[security(…)]`.
///
/// The schemes are alternatives. The first credentials that are valid and sufficient win.
///
/// Dropping the future cancels the call to [`Authenticate`].
///
/// # Errors
///
/// 401, with a challenge per scheme, if the request has no valid credentials. 403 if no valid
/// credentials have a role and the scopes of the route. Other errors of [`Authenticate`] are passed on.
pub fn authenticate<A: Authenticate>(
    auth: &A,
    route: &'static Route,
    parts: &Parts,
) -> impl Future<Output = Result<A::Principal, Rejection>> + Send {
    try_schemes(auth, route, parts).map(|result| match result {
        Ok((principal, _)) => Ok(principal),
        Err(refusals) => Err(refusals.into_rejection(route)),
    })
}

/// Tries the schemes of a route in their declared order. Returns the first caller that is accepted
/// and has the route's roles and scopes, with the time for which its credentials are valid.
#[allow(clippy::manual_async_fn)] // An explicit `Send` bound saves proving it in every handler.
pub(super) fn try_schemes<A: Authenticate>(
    auth: &A,
    route: &'static Route,
    parts: &Parts,
) -> impl Future<Output = Result<(A::Principal, Validity), Refusals>> + Send {
    async move {
        let mut refusals = Refusals::default();
        for &scheme in route.security {
            let credentials = match find_credentials(scheme, parts) {
                Ok(Some(credentials)) => credentials,
                Ok(None) => continue,
                Err(Malformed) => {
                    refusals.add(route, &Error::unauthorized("the credentials are malformed"));
                    continue;
                }
            };

            // `Authenticate` leaves its findings in the task-local admission, so the validity and
            // the refusal must be read within its scope.
            let attempt = async {
                let authenticated =
                    auth.authenticate(credentials, &Caller::new(route, parts, scheme)).await;
                let authorized = authenticated.and_then(|principal| {
                    authorize(auth, &principal, route)?;
                    Ok(principal)
                });
                match authorized {
                    Ok(principal) => {
                        Some((principal, Admission::with(|admission| admission.validity)))
                    }
                    Err(error) => {
                        refusals.add(route, &error);
                        None
                    }
                }
            };
            match ADMISSION.scope(Admission::new(route), attempt).await {
                Some(accepted) => return Ok(accepted),
                None => refusals.is_bearer_rejected |= scheme == Scheme::Bearer,
            }
        }
        Err(refusals)
    }
}

/// Authenticates the caller of a secured route. Returns `None` for a public route, and for a
/// request without credentials if authentication is optional.
///
/// # Errors
///
/// See [`authenticate`].
pub fn admit<A: Authenticate>(
    auth: &A,
    route: &'static Route,
    parts: &Parts,
) -> impl Future<Output = Result<Option<A::Principal>, Rejection>> + Send {
    admit_with_validity(auth, route, parts).map_ok(|(principal, _)| principal)
}

/// Like [`admit`], and also returns the time for which a stream may run.
///
/// # Errors
///
/// See [`authenticate`].
#[allow(clippy::manual_async_fn)] // An explicit `Send` bound saves proving it in every handler.
pub fn admit_with_validity<A: Authenticate>(
    auth: &A,
    route: &'static Route,
    parts: &Parts,
) -> impl Future<Output = Result<(Option<A::Principal>, Validity), Rejection>> + Send {
    async move {
        if route.security.is_empty() {
            return Ok((None, Validity::default()));
        }
        match try_schemes(auth, route, parts).await {
            Ok((principal, validity)) => Ok((Some(principal), validity)),
            Err(refusals) if route.anonymous && !refusals.has_credentials => {
                Ok((None, Validity::default()))
            }
            Err(refusals) => Err(refusals.into_rejection(route)),
        }
    }
}

/// Unwraps the principal of a secured route.
///
/// # Errors
///
/// 401 if the request wasn't authenticated.
pub fn known<P>(caller: Option<P>) -> Result<P, Rejection> {
    caller.ok_or_else(|| no_credentials().into())
}

/// Returns the 401 for a request without credentials.
fn no_credentials() -> Problem {
    Problem::new(401).with_detail("the request has no credentials")
}

/// Credentials that violate the syntax of their scheme.
struct Malformed;

/// Returns the request's credentials for a scheme, or `None` if it has none.
fn find_credentials(scheme: Scheme, parts: &Parts) -> Result<Option<Credentials<'_>>, Malformed> {
    match scheme {
        Scheme::Basic => basic(parts),
        Scheme::Bearer => token(parts, "bearer"),
        Scheme::Token { prefix } => token(parts, prefix),
        Scheme::ApiKey { place, name } => api_key(parts, place, name),
    }
}

/// Reads `authorization: Basic …`, which holds `user:password` in base64 (RFC 7617).
fn basic(parts: &Parts) -> Result<Option<Credentials<'_>>, Malformed> {
    let Some(encoded) = authorization(parts, "basic") else { return Ok(None) };
    let decoded = BASE64_STANDARD.decode(encoded).map_err(|_| Malformed)?;
    let text = String::from_utf8(decoded).map_err(|_| Malformed)?;

    // Only the password may contain a colon.
    let (user, password) = text.split_once(':').ok_or(Malformed)?;
    let user = user.to_owned().into();
    let password = password.to_owned().into();
    Ok(Some(Credentials::Basic { user, password }))
}

/// Reads the token after `prefix` in `authorization`. It must be one word of visible ASCII.
fn token<'p>(parts: &'p Parts, prefix: &str) -> Result<Option<Credentials<'p>>, Malformed> {
    let Some(bytes) = authorization(parts, prefix) else { return Ok(None) };
    let token = str::from_utf8(bytes).map_err(|_| Malformed)?;
    let is_token = !token.is_empty() && token.bytes().all(|byte| byte.is_ascii_graphic());
    if is_token { Ok(Some(Credentials::Bearer(token))) } else { Err(Malformed) }
}

/// Reads an API key, and keeps the response to a request that has one out of shared caches.
fn api_key<'p>(
    parts: &'p Parts,
    place: KeyPlace,
    name: &str,
) -> Result<Option<Credentials<'p>>, Malformed> {
    let key = match place {
        KeyPlace::Header => super::header(&parts.headers, name),
        KeyPlace::Query => query_parameter(parts, name),
        // A logout may leave an empty cookie behind.
        KeyPlace::Cookie => {
            peek_cookie(&parts.headers, name).map(|key| key.filter(|key| !key.is_empty()))
        }
    };

    // Shared caches know only the header `authorization` (RFC 9111, section 3.5).
    let is_absent = matches!(key, Ok(None));
    if !is_absent {
        crate::context::input::mark_private();
    }

    match key {
        Ok(key) => Ok(key.map(Credentials::ApiKey)),
        Err(_) => Err(Malformed),
    }
}

/// Returns the credentials of the first `authorization` header with this scheme.
fn authorization<'p>(parts: &'p Parts, scheme: &str) -> Option<&'p [u8]> {
    let mut lines = parts.headers.get_all(AUTHORIZATION).iter();
    lines.find_map(|line| after_scheme(line, scheme))
}

/// Returns the decoded value of the first query parameter with this name.
fn query_parameter<'p>(parts: &'p Parts, name: &str) -> Result<Option<Cow<'p, str>>, Rejection> {
    let field = query_fields(parts.uri.query()).find(|(found, _)| found == name);
    field.map(|(_, key)| key.decode(name)).transpose()
}

/// The outcome of the schemes that have failed so far.
#[derive(Default)]
pub(super) struct Refusals {
    /// The first problem with the highest status, so that a 401 hides no 403 or server error.
    /// Boxed to keep the future of every request small.
    pub(super) problem: Option<Box<Problem>>,
    /// Whether the request has credentials that an optional login can't ignore.
    has_credentials: bool,
    /// Whether a bearer token was present and rejected (RFC 6750, section 3.1).
    is_bearer_rejected: bool,
}

impl Refusals {
    /// Records the error of one scheme.
    fn add(&mut self, route: &Route, error: &Error) {
        // An expired session cookie, for example, counts as no credentials.
        let is_ignorable = Admission::with(|admission| admission.is_ignorable);
        self.has_credentials |= !is_ignorable;

        // This logs an internal error even if a later scheme succeeds.
        let problem = (route.variants.0)(error).unwrap_or_else(|| error.to_problem());
        if self.problem.as_ref().is_none_or(|kept| kept.status < problem.status) {
            self.problem = Some(Box::new(problem));
        }
    }

    /// Returns the kept problem, or a 401 if there were no credentials, with the challenges that
    /// tell the client how to authenticate.
    fn into_rejection(self, route: &Route) -> Rejection {
        let problem = match self.problem {
            Some(problem) => *problem,
            None => no_credentials(),
        };

        let has_challenge = problem.declares_header(&WWW_AUTHENTICATE);
        let lacks_scope = problem.detail.as_ref().is_some_and(|text| text.starts_with(LACKS_SCOPE));
        let headers = match problem.status.as_u16() {
            401 if !has_challenge => challenges(route, self.is_bearer_rejected),
            // A bearer token that lacks a scope gets a challenge too (RFC 6750, section 3.1).
            403 if lacks_scope && self.is_bearer_rejected => {
                let challenge = "Bearer realm=\"doudou\", error=\"insufficient_scope\"";
                HeaderMap::from_iter([(WWW_AUTHENTICATE, HeaderValue::from_static(challenge))])
            }
            _ => HeaderMap::new(),
        };
        Rejection::with_headers(problem, headers)
    }
}

/// Returns one header line per scheme, because many clients misparse comma-separated challenges.
/// That of `Bearer` names the error if the request's token was rejected.
fn challenges(route: &Route, is_bearer_rejected: bool) -> HeaderMap {
    const INVALID_TOKEN: HeaderValue =
        HeaderValue::from_static("Bearer realm=\"doudou\", error=\"invalid_token\"");

    let mut headers = HeaderMap::new();
    for &scheme in route.security {
        let challenge = if scheme == Scheme::Bearer && is_bearer_rejected {
            INVALID_TOKEN
        } else {
            scheme.challenge()
        };
        headers.append(WWW_AUTHENTICATE, challenge);
    }
    headers
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Response;
    use http::Request;
    use std::sync::Mutex;

    const KEY: Scheme = Scheme::ApiKey { place: KeyPlace::Header, name: "X-Api-Key" };
    const QUERY_KEY: Scheme = Scheme::ApiKey { place: KeyPlace::Query, name: "key" };
    const COOKIE_KEY: Scheme = Scheme::ApiKey { place: KeyPlace::Cookie, name: "key" };

    static ALL: Route = Route::new("a", "GET", "/a")
        .secured(&[Scheme::Basic, Scheme::Bearer, KEY, QUERY_KEY, COOKIE_KEY], &[]);
    static ADMIN: Route =
        Route::new("b", "GET", "/b").secured(&[Scheme::Bearer], &["OWNER", "ADMIN"]);

    /// Accepts all credentials except `wrong` and `broken`, and records its calls.
    #[derive(Default)]
    struct Recorder(Mutex<Vec<String>>);

    impl Authenticate for Recorder {
        type Principal = String;

        async fn authenticate(
            &self,
            credentials: Credentials<'_>,
            caller: &Caller<'_>,
        ) -> Result<String, Error> {
            assert_eq!(caller.uri().path(), "/");
            self.0.lock().unwrap().push(format!("{} {credentials:?}", caller.route().name));
            let who = match credentials {
                Credentials::Basic { user, password } => format!("{user}|{password}"),
                Credentials::Bearer(token) => token.to_owned(),
                Credentials::ApiKey(key) => key.into_owned(),
            };
            match &*who {
                "wrong" => Err(Error::unauthorized("unknown")),
                "broken" => Err(Error::unavailable("no directory")),
                _ => Ok(who),
            }
        }

        fn has_role(&self, principal: &String, role: &str) -> bool {
            principal == role
        }

        fn has_scope(&self, principal: &String, scope: &str) -> bool {
            principal.split(',').any(|granted| granted == scope)
        }
    }

    async fn ask(
        route: &'static Route,
        uri: &str,
        headers: &[(&'static str, &str)],
    ) -> Result<String, Response> {
        let mut request = Request::get(uri);
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        let (parts, ()) = request.body(()).unwrap().into_parts();
        authenticate(&Recorder::default(), route, &parts).await.map_err(Rejection::into_response)
    }

    fn challenges_of(response: &Response) -> Vec<&str> {
        let lines = response.headers().get_all(WWW_AUTHENTICATE);
        lines.iter().map(|line| line.to_str().unwrap()).collect()
    }

    #[tokio::test]
    async fn every_scheme_finds_its_credentials() {
        let basic = format!("BASIC {}", BASE64_STANDARD.encode("jürgen:pass:word"));
        for (uri, headers, expected) in [
            ("/", vec![("authorization", &*basic)], "jürgen|pass:word"),
            ("/", vec![("authorization", "bearer  a.b-c")], "a.b-c"),
            ("/", vec![("x-api-key", "k1")], "k1"),
            ("/?a=1&key=k%202", vec![], "k 2"),
            ("/", vec![("cookie", "a=1; key=k%203")], "k 3"),
            // The order of the schemes decides, not the order of the headers.
            ("/?key=q", vec![("x-api-key", "k"), ("authorization", "Bearer t")], "t"),
        ] {
            assert_eq!(ask(&ALL, uri, &headers).await.unwrap(), expected);
        }
    }

    #[tokio::test]
    async fn a_request_without_credentials_is_told_every_scheme() {
        for headers in [vec![], vec![("authorization", "Digest a=b")]] {
            let response = ask(&ALL, "/", &headers).await.unwrap_err();
            assert_eq!(response.status(), 401);
            assert_eq!(response.headers()["content-type"], "application/problem+json");
            assert_eq!(
                challenges_of(&response),
                [
                    r#"Basic realm="doudou", charset="UTF-8""#,
                    r#"Bearer realm="doudou""#,
                    r#"ApiKey realm="doudou", in="header", name="X-Api-Key""#,
                    r#"ApiKey realm="doudou", in="query", name="key""#,
                    r#"ApiKey realm="doudou", in="cookie", name="key""#,
                ]
            );
        }
    }

    #[tokio::test]
    async fn malformed_credentials_are_a_401_unless_another_scheme_succeeds() {
        let without_colon = format!("Basic {}", BASE64_STANDARD.encode("ann"));
        let not_text = format!("Basic {}", BASE64_STANDARD.encode(b"\xff:x"));
        for header in [&*without_colon, &*not_text, "Basic %%", "Basic ", "Bearer ", "Bearer a b"] {
            let headers = [("authorization", header), ("x-api-key", "k")];
            assert_eq!(ask(&ALL, "/", &headers).await.unwrap(), "k");
            let response = ask(&ALL, "/", &headers[..1]).await.unwrap_err();
            assert_eq!(response.status(), 401, "{header}");
            assert_eq!(challenges_of(&response).len(), 5, "{header}");
        }
    }

    #[tokio::test]
    async fn refused_credentials_are_challenged_again() {
        let response = ask(&ALL, "/", &[("authorization", "Bearer wrong")]).await.unwrap_err();
        assert_eq!(response.status(), 401);
        assert_eq!(challenges_of(&response)[1], r#"Bearer realm="doudou", error="invalid_token""#);
        let response = ask(&ALL, "/", &[("x-api-key", "wrong")]).await.unwrap_err();
        assert_eq!(challenges_of(&response)[1], r#"Bearer realm="doudou""#);
        let response = ask(&ALL, "/", &[("x-api-key", "broken")]).await.unwrap_err();
        assert_eq!((response.status().as_u16(), challenges_of(&response).len()), (503, 0));
    }

    #[tokio::test]
    async fn any_one_of_the_schemes_suffices() {
        static EITHER: Route =
            Route::new("c", "GET", "/c").secured(&[Scheme::Bearer, COOKIE_KEY], &["ADMIN"]);
        for (one, other, status) in [
            ("ADMIN", "wrong", 200),
            ("ADMIN", "USER", 200),
            ("ADMIN", "broken", 200),
            ("ADMIN", "%ff x", 200),
            ("wrong", "wrong", 401),
            ("wrong", "USER", 403),
            ("wrong", "broken", 503),
        ] {
            for (token, key) in [(one, other), (other, one)] {
                let token = format!("Bearer {token}");
                let key = format!("key={key}");
                let result =
                    ask(&EITHER, "/", &[("authorization", &token), ("cookie", &key)]).await;
                let found = result.err().map_or(200, |response| response.status().as_u16());
                assert_eq!(found, status, "{token}, {key}");
            }
        }
    }

    #[tokio::test]
    async fn any_one_of_the_roles_suffices() {
        for role in ["OWNER", "ADMIN"] {
            let header = format!("Bearer {role}");
            assert_eq!(ask(&ADMIN, "/", &[("authorization", &header)]).await.unwrap(), role);
        }
        let response = ask(&ADMIN, "/", &[("authorization", "Bearer USER")]).await.unwrap_err();
        assert_eq!((response.status().as_u16(), challenges_of(&response).len()), (403, 0));
    }

    #[tokio::test]
    async fn all_scopes_are_needed() {
        static SCOPED: Route =
            Route::new("d", "GET", "/d").secured(&[Scheme::Bearer], &[]).scoped(&["r", "w"]);
        assert!(ask(&SCOPED, "/", &[("authorization", "Bearer w,r")]).await.is_ok());
        let response = ask(&SCOPED, "/", &[("authorization", "Bearer r")]).await.unwrap_err();
        assert_eq!(response.status(), 403);
    }

    #[tokio::test]
    async fn nobody_has_a_role_by_default() {
        struct Open;
        impl Authenticate for Open {
            type Principal = ();
            async fn authenticate(&self, _: Credentials<'_>, _: &Caller<'_>) -> Result<(), Error> {
                Ok(())
            }
        }
        let request = Request::get("/").header("authorization", "Bearer t").body(()).unwrap();
        let (parts, ()) = request.into_parts();
        let failure = authenticate(&Open, &ADMIN, &parts).await.unwrap_err();
        assert_eq!(failure.problem().unwrap().status, 403);
    }

    #[tokio::test]
    async fn a_secret_is_not_shown() {
        let recorder = Recorder::default();
        let basic = format!("Basic {}", BASE64_STANDARD.encode("ann:secret"));
        for (name, value) in [
            ("authorization", &*basic),
            ("authorization", "Bearer secret"),
            ("x-api-key", "secret"),
        ] {
            let (parts, ()) = Request::get("/").header(name, value).body(()).unwrap().into_parts();
            authenticate(&recorder, &ALL, &parts).await.unwrap();
        }
        let seen = recorder.0.into_inner().unwrap();
        assert_eq!(seen, [r#"a Basic { user: "ann", .. }"#, "a Bearer(..)", "a ApiKey(..)"]);
    }
}
