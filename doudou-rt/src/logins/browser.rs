//! Sessions in cookies, and the check against requests from other origins.

use std::borrow::Cow;
use std::time::Duration;

use http::{HeaderMap, Uri};
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::sessions::{Sessions, Tokens, invalid};
use crate::config::origin::is_trusted;
use crate::db::Keyed;
use crate::{Context, Problem, Result, codec};

// With this prefix, neither a subdomain nor a page without https can set the cookies.
const ACCESS: &str = "__Host-session";
const REFRESH: &str = "__Host-refresh";

impl<T: Keyed<Key: Serialize + DeserializeOwned + Send>> Sessions<T> {
    /// Like [`start`](Self::start), and returns the values for `Set-Cookie`. It ends the browser's
    /// previous session. Methods accept the new one with `api_key(cookie = "__Host-session")`.
    ///
    /// # Errors
    ///
    /// 403 `CrossOrigin` if a page of another origin has sent the request.
    pub async fn start_in_browser<P>(
        &self,
        context: &Context<P>,
        account: &T,
    ) -> Result<Vec<String>> {
        self.end_in_browser(context).await?;
        Ok(cookies(&self.start(account).await?))
    }

    /// Like [`renew`](Self::renew), for the request's cookie. Returns the values for `Set-Cookie`.
    ///
    /// # Errors
    ///
    /// 401 `InvalidToken` without a session. 403 `CrossOrigin` for a page of another origin.
    pub async fn renew_in_browser<P>(&self, context: &Context<P>) -> Result<Vec<String>> {
        self.check_origin(context.uri(), context.headers())?;
        let token = received(context, REFRESH).ok_or_else(invalid)?;
        Ok(cookies(&self.renew(&token).await?))
    }

    /// Ends the session of the request's cookies, if it has one. Returns the values for
    /// `Set-Cookie` that remove them.
    ///
    /// # Errors
    ///
    /// 403 `CrossOrigin` if a page of another origin has sent the request.
    pub async fn end_in_browser<P>(&self, context: &Context<P>) -> Result<Vec<String>> {
        self.check_origin(context.uri(), context.headers())?;
        // The browser loses these cookies, so their session ends in whichever tenant it is.
        if let Some(token) = received(context, REFRESH).or_else(|| received(context, ACCESS))
            && let Some(session) = self.session_of(&token).await?
        {
            self.table.delete(&session).await?;
        }
        Ok([ACCESS, REFRESH].map(|name| cookie(name, "", Duration::ZERO)).into())
    }

    /// Refuses a request that a page of another origin has caused. `SameSite` alone would admit
    /// other subdomains and ports.
    pub(super) fn check_origin(&self, uri: &Uri, headers: &HeaderMap) -> Result<()> {
        if is_trusted(uri, headers, &self.settings.session_origins) {
            return Ok(());
        }
        let detail = "the request comes from another origin, which SESSION_ORIGINS doesn't list";
        Err(Problem::new(403).with_code("CrossOrigin").with_detail(detail).into())
    }
}

fn received<'a, P>(context: &'a Context<P>, name: &str) -> Option<Cow<'a, str>> {
    codec::cookie(context.headers(), name).ok()?
}

fn cookies(tokens: &Tokens) -> Vec<String> {
    vec![
        cookie(ACCESS, &tokens.access_token, tokens.expires_in),
        cookie(REFRESH, &tokens.refresh_token, tokens.refresh_expires_in),
    ]
}

fn cookie(name: &str, value: &str, lifetime: Duration) -> String {
    // A link from another site needs the login, but never renews it.
    let same_site = if name == ACCESS { "Lax" } else { "Strict" };
    let seconds = lifetime.as_secs();
    format!("{name}={value}; Max-Age={seconds}; Path=/; Secure; HttpOnly; SameSite={same_site}")
}
