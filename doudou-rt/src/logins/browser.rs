//! Sessions in cookies.

use std::borrow::Cow;
use std::time::Duration;

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::sessions::{Sessions, Tokens, invalid};
use crate::db::Keyed;
use crate::service::csrf::Trusted;
use crate::{Context, Result, codec};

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
        self.trusted().check(context.uri(), context.headers(), context.cors)?;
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
        self.trusted().check(context.uri(), context.headers(), context.cors)?;
        // The browser loses these cookies, so their session ends in whichever tenant it is.
        if let Some(token) = received(context, REFRESH).or_else(|| received(context, ACCESS))
            && let Some(session) = self.session_of(&token).await?
        {
            self.table.delete(&session).await?;
        }
        Ok([ACCESS, REFRESH].map(|name| cookie(name, "", Duration::ZERO)).into())
    }

    /// Returns the other origins whose pages may use the cookies.
    pub(super) fn trusted(&self) -> Trusted<'_> {
        Trusted { origins: &self.settings.session_origins, list: "SESSION_ORIGINS" }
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
