//! Credentials and trace context added to every request.

use super::ClientCredentials;
use crate::codec::Place;
#[cfg(feature = "otel")]
use crate::context::Current;
use crate::context::{TraceContext, X_REQUEST_ID};
use crate::{Context, KeyPlace};
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use http::header::{AUTHORIZATION, HeaderMap, HeaderName, HeaderValue};
use percent_encoding::percent_decode_str;
use reqwest::Url;
use std::fmt;
use std::sync::Arc;
use std::time::Instant;

/// Credentials, and the context inherited from a parent request.
#[derive(Clone, Default)]
pub(super) struct Identity {
    pub(super) headers: HeaderMap,
    /// The source of the `authorization` header, which `headers` then lacks.
    pub(super) tokens: Option<ClientCredentials>,
    /// The source of the header that names this service.
    #[cfg(feature = "identity")]
    pub(super) signer: Option<Arc<crate::identity::signer::Signer>>,
    /// The parent trace. Each request gets its own span.
    pub(super) trace: Option<TraceContext>,
    /// The parent request's deadline.
    pub(super) deadline: Option<Instant>,
    /// Whether no deadline is inherited, not even that of the current handler.
    pub(super) outlasts_parent: bool,
    /// Whether calls pass on the headers that `GDD_PROPAGATE_HEADERS` names.
    pub(super) propagates_headers: bool,
    /// Those headers of the parent request. `None` stands for those of the current handler.
    pub(super) propagated: Option<Arc<HeaderMap>>,
    pub(super) query: Vec<(String, String)>,
    pub(super) cookies: Vec<(String, String)>,
    /// Invalid credentials as header name and reason. Requests fail until they are replaced.
    pub(super) refused: Vec<(String, String)>,
}

/// Encodes Basic credentials as an `Authorization` header value (RFC 7617).
fn basic(user: &str, password: &str) -> HeaderValue {
    let encoded = BASE64_STANDARD.encode(format!("{user}:{password}"));
    let value = HeaderValue::try_from(format!("Basic {encoded}"));
    let mut value = value.unwrap_or_else(|_| HeaderValue::from_static("Basic"));
    value.set_sensitive(true);
    value
}

/// Removes the credentials from a URL, which errors may show, and returns them as a header value.
#[cold]
pub(super) fn take_credentials(url: &mut Url) -> Option<HeaderValue> {
    let decode = |text: &str| percent_decode_str(text).decode_utf8_lossy().into_owned();
    let user = decode(url.username());
    let password = url.password().map(decode);
    if user.is_empty() && password.is_none() {
        return None;
    }
    // These fail only for a URL without a host, which cannot have credentials.
    let _ = url.set_username("");
    let _ = url.set_password(None);
    Some(basic(&user, &password.unwrap_or_default()))
}

impl Identity {
    /// Moves a URL's credentials into a new identity.
    pub(super) fn of_url(url: &mut Url) -> Self {
        let credentials = take_credentials(url).map(|credentials| (AUTHORIZATION, credentials));
        Self { headers: credentials.into_iter().collect(), ..Self::default() }
    }

    pub(super) fn basic(&mut self, user: &str, password: &str) {
        let value = if user.contains(':') {
            Err("the user of basic credentials can't have a colon".to_owned())
        } else {
            Ok(basic(user, password))
        };
        self.set_header(AUTHORIZATION, value);
    }

    pub(super) fn bearer(&mut self, token: &str) {
        self.secret_header(AUTHORIZATION, &format!("Bearer {token}"));
    }

    pub(super) fn client_credentials(&mut self, credentials: ClientCredentials) {
        self.refused.retain(|(name, _)| name != AUTHORIZATION.as_str());
        self.headers.remove(AUTHORIZATION);
        self.tokens = Some(credentials);
    }

    pub(super) fn api_key(&mut self, place: KeyPlace, name: &str, key: &str) {
        let keys = match place {
            KeyPlace::Header => return self.header_key(name, key),
            KeyPlace::Query => &mut self.query,
            KeyPlace::Cookie => &mut self.cookies,
        };
        keys.retain(|(other, _)| other != name);
        keys.push((name.to_owned(), key.to_owned()));
    }

    fn header_key(&mut self, name: &str, key: &str) {
        match HeaderName::from_bytes(name.as_bytes()) {
            Ok(name) => self.secret_header(name, key),
            Err(_) => {
                self.refused
                    .push((name.to_owned(), format!("`{name}` can't be the name of a header")));
            }
        }
    }

    /// Inherits the request id, the deadline, the propagated headers and the trace of `context`.
    pub(super) fn call_of<P>(&mut self, context: &Context<P>) {
        if let Some(id) = context.headers().get(X_REQUEST_ID) {
            self.headers.insert(X_REQUEST_ID, id.clone());
        }
        self.deadline = context.deadline();
        self.propagated = Some(context.propagated.clone().unwrap_or_default());
        self.trace = context.trace();
        // Only the current request's context knows whether its span is recorded.
        #[cfg(feature = "otel")]
        if let (Some(trace), Some(current)) = (&mut self.trace, Current::get().trace)
            && trace.is_same_span(&current)
        {
            *trace = *current;
        }
    }

    /// Sets a sensitive header. Errors omit the value.
    fn secret_header(&mut self, name: HeaderName, value: &str) {
        let value = HeaderValue::from_bytes(value.as_bytes()).map_err(|_| {
            let mistake = if value.contains(['\r', '\n']) {
                "a line break; trim it if it was read from a file"
            } else {
                "a control character"
            };
            format!("{} `{name}`: the secret contains {mistake}", Place::Header)
        });
        self.set_header(name, value);
    }

    /// Replaces the previous value or error of a sensitive header.
    fn set_header(&mut self, name: HeaderName, value: Result<HeaderValue, String>) {
        self.refused.retain(|(other, _)| other != name.as_str());
        if name == AUTHORIZATION {
            self.tokens = None;
        }
        match value {
            Ok(mut value) => {
                value.set_sensitive(true);
                self.headers.insert(name, value);
            }
            Err(reason) => self.refused.push((name.to_string(), reason)),
        }
    }
}

/// Formats only header names. The `Debug` output of `HeaderMap::keys` includes the values.
pub(super) struct HeaderNames<'a>(pub(super) &'a HeaderMap);

impl fmt::Debug for HeaderNames<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.0.keys()).finish()
    }
}

impl fmt::Debug for Identity {
    /// Shows names but no values.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names = |pairs: &[(String, String)]| -> Vec<String> {
            pairs.iter().map(|(name, _)| name.clone()).collect()
        };
        f.debug_struct("Identity")
            .field("headers", &HeaderNames(&self.headers))
            .field("trace", &self.trace)
            .field("query", &names(&self.query))
            .field("cookies", &names(&self.cookies))
            .finish_non_exhaustive()
    }
}
