//! The request builder.

mod keyed;
mod parts;
mod send;
#[cfg(feature = "jobs")]
mod stored;
mod styles;

#[cfg(feature = "jobs")]
pub(super) use stored::Stored;

use super::Client;
use super::identity::{self, HeaderNames, Identity};
use super::options::{self, Options};
use super::payload::{Payload, RepeatableBody};
use super::timeouts::NO_LIMIT;
use super::transport::Transport;
use crate::codec::text::{self, TextError};
use crate::codec::{Place, header_out};
use crate::context::bookmark::{self, Bookmark};
use crate::context::{Current, TRACEPARENT, X_REQUEST_ID, propagation};
use doudou_cluster::syntax::redact_url;
use http::Method;
use http::header::{
    ACCEPT, AUTHORIZATION, CONTENT_LENGTH, CONTENT_TYPE, COOKIE, Entry, HeaderMap, HeaderValue,
};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use reqwest::Url;
use serde::Serialize;
use std::fmt;
use std::hash::Hash;
use std::sync::Arc;
use std::time::{Duration, Instant};

const JSON: &str = "application/json";

/// Placeholder for a path that contains a secret.
const HIDDEN_PATH: &str = "/***";

/// Bytes preallocated for the path and query.
const PATH: usize = 64;

/// Everything but the unreserved characters of RFC 3986.
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// A request builder. Add the path first, then the rest in any order.
///
/// `None` adds nothing and a list adds several values. If a value cannot be encoded, the call fails
/// without sending anything.
#[must_use = "a request does nothing until it is sent"]
pub struct Request {
    /// The request's state. It is boxed because every builder method moves the request.
    inner: Box<Inner>,
}

/// Omits the query, header values, cookies and body, which may contain secrets.
impl fmt::Debug for Request {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Request")
            .field("method", &self.inner.method)
            .field("url", &shown_url(&self.inner.url, self.inner.sensitive_path))
            .field("headers", &HeaderNames(&self.inner.headers))
            .field("identity", &self.inner.identity)
            .field("options", &self.inner.options)
            .finish_non_exhaustive()
    }
}

#[derive(Clone)]
struct Inner {
    transport: Transport,
    method: Method,
    url: String,
    /// The length of the base URL.
    path_at: usize,
    /// Whether the trailing slash of the base URL was removed.
    has_slash: bool,
    has_query: bool,
    sensitive_path: bool,
    headers: HeaderMap,
    cookies: String,
    body: Option<Payload>,
    /// The members that a multipart form can omit: each name, and the JSON that its absence means.
    implied: &'static [(&'static str, &'static str)],
    identity: Arc<Identity>,
    #[cfg(feature = "jobs")]
    outbox: super::MaybeOutbox,
    /// The ranges of `url` that are literal text. Recorded only if the client has an outbox.
    #[cfg(feature = "jobs")]
    literals: Vec<std::ops::Range<usize>>,
    options: Options,
    /// The first encoding error.
    refused: Option<String>,
}

/// A finished request that can be sent repeatedly. It holds secrets, so it has no `Debug`.
pub(super) struct Prepared {
    pub(super) method: Method,
    /// The full URL, or only the path and query for a load-balanced client.
    url: String,
    sensitive_path: bool,
    headers: HeaderMap,
    body: Option<RepeatableBody>,
    /// Whether the total timeout of a custom HTTP client is disabled.
    pub(super) overrides_timeout: bool,
    pub(super) envelope: Option<&'static crate::envelope::Envelope>,
}

impl Prepared {
    pub(super) fn headers_mut(&mut self) -> &mut HeaderMap {
        &mut self.headers
    }

    /// Wraps a transport error of this request without the secrets in its URL.
    #[cold]
    pub(super) fn failed(&self, mut error: reqwest::Error) -> super::ClientError<crate::Problem> {
        if self.sensitive_path
            && let Some(url) = error.url_mut()
        {
            url.set_path(HIDDEN_PATH);
        }
        super::ClientError::transport(error)
    }

    /// Returns the method and the path of a load-balanced call, without secrets.
    pub(super) fn summary(&self) -> String {
        let path = self.url.split('?').next().unwrap_or_default();
        format!("{} {}", self.method, if self.sensitive_path { HIDDEN_PATH } else { path })
    }

    /// Returns the size of the body in bytes.
    pub(super) fn body_size(&self) -> u64 {
        match &self.body {
            None => 0,
            Some(RepeatableBody::Bytes(bytes)) => bytes.len() as u64,
            Some(RepeatableBody::Parts(parts)) => http_body::Body::size_hint(parts).lower(),
        }
    }

    /// Builds the request for the node at `base_url`, which is empty if the URL is complete.
    pub(super) fn to(&self, base_url: &str) -> Result<reqwest::Request, String> {
        let url = if base_url.is_empty() {
            self.parse_url(&self.url)?
        } else {
            self.parse_url(&[base_url, &self.url].concat())?
        };
        let mut request = reqwest::Request::new(self.method.clone(), url);
        *request.headers_mut() = self.headers.clone();
        *request.body_mut() = self.body.clone().map(Into::into);
        if self.overrides_timeout {
            *request.timeout_mut() = Some(NO_LIMIT);
        }
        if base_url.contains('@')
            && let Some(credentials) = identity::take_credentials(request.url_mut())
        {
            request.headers_mut().entry(AUTHORIZATION).or_insert(credentials);
        }
        Ok(request)
    }

    /// Parses the full URL of this request. The error shows it without its secrets.
    fn parse_url(&self, text: &str) -> Result<Url, String> {
        Url::parse(text)
            .map_err(|error| format!("URL `{}`: {error}", shown_url(text, self.sensitive_path)))
    }
}

/// Returns a URL without its secrets.
fn shown_url(text: &str, sensitive_path: bool) -> String {
    let url = redact_url(text);
    if !sensitive_path {
        return url;
    }
    let host_start = url.find("://").map_or(0, |at| at + "://".len());
    match url[host_start..].find('/') {
        Some(host_length) => [&url[..host_start + host_length], HIDDEN_PATH].concat(),
        None => url,
    }
}

impl Request {
    pub(super) fn new(client: &Client, method: Method) -> Self {
        let base_url = &*client.base_url;
        let mut url = String::with_capacity(base_url.len() + PATH);
        url.push_str(base_url);
        let mut options = Options::default();
        options.extend_route(method.as_str());
        let inner = Inner {
            transport: client.transport.clone(),
            method,
            url,
            path_at: base_url.len(),
            has_slash: client.has_slash,
            has_query: false,
            sensitive_path: false,
            headers: HeaderMap::new(),
            cookies: String::new(),
            body: None,
            implied: &[],
            identity: client.identity.clone(),
            #[cfg(feature = "jobs")]
            outbox: client.outbox.clone(),
            #[cfg(feature = "jobs")]
            literals: Vec::new(),
            options,
            refused: None,
        };
        Self { inner: Box::new(inner) }
    }

    /// Appends to the path without encoding.
    pub fn literal(mut self, path: &str) -> Self {
        #[cfg(feature = "jobs")]
        if self.inner.outbox.is_some() {
            let start = self.inner.url.len();
            self.inner.literals.push(start..start + path.len());
        }
        self.inner.url.push_str(path);
        if let Transport::Nodes(_) = self.inner.transport {
            self.inner.options.extend_route(path);
        }
        self
    }

    /// Appends a value to the path, percent-encoded within its segment.
    pub fn path<T: Serialize + ?Sized>(mut self, name: &str, value: &T) -> Self {
        let start = self.inner.url.len();
        let mut is_list = false;
        let result = text::write(value, &mut |text, in_list| {
            is_list |= in_list;
            self.inner.url.extend(utf8_percent_encode(text, RESERVED));
        });
        self.check_segment(name, start, is_list);
        self.refuse_on_error(Place::Path, name, result);
        self
    }

    /// Hides the path in transport errors and `Debug` output, because it contains a secret.
    pub fn sensitive_path(mut self) -> Self {
        self.inner.sensitive_path = true;
        self
    }

    /// Appends a value to the query.
    pub fn query<T: Serialize + ?Sized>(mut self, name: &str, value: &T) -> Self {
        let result = text::write(value, &mut |text, _| self.push_query(name, text));
        self.refuse_on_error(Place::Query, name, result);
        self
    }

    /// Appends the fields of a struct to the query.
    pub fn query_struct<T: Serialize + ?Sized>(mut self, value: &T) -> Self {
        let result = text::write_fields(value, &mut |name, text| self.push_query(name, text));
        if let Err(error) = result {
            self.refuse(&format_args!("query: {error}"));
        }
        self
    }

    /// Adds a header. The items of a list are separated by commas.
    pub fn header<T: Serialize + ?Sized>(mut self, name: &str, value: &T) -> Self {
        let mut is_list = false;
        let result = text::write(value, &mut |text, in_list| {
            is_list |= in_list;
            self.push_header(name, text, in_list);
        });
        self.refuse_on_error(Place::Header, name, result);
        if is_list {
            self.join_lines(name);
        }
        self
    }

    /// Adds a cookie. Its value is percent-encoded unless a cookie can hold it as it is.
    pub fn cookie<T: Serialize + ?Sized>(mut self, name: &str, value: &T) -> Self {
        let result = text::write(value, &mut |text, in_list| self.push_cookie(name, text, in_list));
        self.refuse_on_error(Place::Cookie, name, result);
        self
    }

    /// Sets a JSON body, replacing any previous body.
    pub fn json<T: Serialize + ?Sized>(mut self, value: &T) -> Self {
        match crate::codec::json::to_request(value) {
            Ok(json) => self.inner.body = Some(Payload::Bytes(JSON, json.into())),
            Err(error) => self.refuse(&format_args!("body: {error}")),
        }
        self
    }

    /// Appends a field to a urlencoded form body, replacing any other kind of body.
    pub fn form<T: Serialize + ?Sized>(mut self, name: &str, value: &T) -> Self {
        let mut form = self.take_form();
        let result = text::write(value, &mut |text, _| {
            if !form.is_empty() {
                form.push('&');
            }
            push_pair(&mut form, name, text);
        });
        self.inner.body = Some(Payload::Form(form));
        self.refuse_on_error(Place::Form, name, result);
        self
    }

    /// Sets the fields of a struct as a urlencoded form, replacing any previous body.
    pub fn form_struct<T: Serialize + ?Sized>(mut self, value: &T) -> Self {
        let mut form = String::new();
        let result = text::write_fields(value, &mut |name, text| {
            if !form.is_empty() {
                form.push('&');
            }
            push_pair(&mut form, name, text);
        });
        self.inner.body = Some(Payload::Form(form));
        if let Err(error) = result {
            self.refuse(&format_args!("form: {error}"));
        }
        self
    }

    /// Sets whether the request is safe to repeat after a failure. Default: `true`
    /// for GET, HEAD, OPTIONS, PUT and DELETE (RFC 9110).
    pub fn idempotent(mut self, idempotent: bool) -> Self {
        self.inner.options.idempotent = Some(idempotent);
        self
    }

    /// Overrides the client's timeout for this call, including retries. For downloads and event
    /// streams, it limits the wait for the response head.
    pub fn timeout(mut self, time: Duration) -> Self {
        self.inner.options.timeout = Some(time);
        self
    }

    /// Sets how long a download or event stream may deliver no data. Default: see
    /// [`Client`](crate::client::Client#timeouts).
    pub fn idle_timeout(mut self, time: Duration) -> Self {
        self.inner.options.idle_timeout = Some(time);
        self
    }

    /// Sets the key for [`Balance::ConsistentHash`](crate::client::Balance::ConsistentHash).
    /// Requests with the same key go to the same node.
    pub fn key<K: Hash + ?Sized>(mut self, key: &K) -> Self {
        self.inner.options.key = Some(options::hash(key));
        self
    }

    /// Builds the reqwest request, or returns the first encoding error.
    #[cfg(test)]
    pub(super) fn finish(self) -> Result<reqwest::Request, String> {
        self.prepare()?.to("")
    }

    /// Builds a repeatable request, or returns the first encoding error.
    pub(super) fn prepare(mut self) -> Result<Prepared, String> {
        self.inner.headers.entry(ACCEPT).or_insert(HeaderValue::from_static(JSON));
        self.identify();
        if !self.inner.cookies.is_empty() {
            let cookies = std::mem::take(&mut self.inner.cookies);
            self.push_header(COOKIE.as_str(), &cookies, false);
            self.join_lines(COOKIE.as_str());
        }
        if let Some(refused) = self.inner.refused {
            return Err(refused);
        }

        // Without a path, the request goes to the base URL as it was given, with its slash.
        let path_at = self.inner.path_at;
        let has_path = !matches!(self.inner.url.as_bytes().get(path_at), None | Some(b'?'));
        if self.inner.has_slash && !has_path {
            self.inner.url.insert(path_at, '/');
        }

        let mut body = None;
        if let Some(payload) = self.inner.body {
            // The caller may choose the media type, but not the boundary of a multipart form.
            if matches!(payload, Payload::Parts(_)) {
                self.inner.headers.remove(CONTENT_TYPE);
            }
            let (content_type, source) = payload.finish()?;
            self.inner.headers.entry(CONTENT_TYPE).or_insert(content_type);
            body = Some(source);
        }
        // hyper states no length for an empty body, and some servers then answer 411.
        let is_empty = match &body {
            None => matches!(self.inner.method, Method::POST | Method::PUT | Method::PATCH),
            Some(source) => matches!(source, RepeatableBody::Bytes(bytes) if bytes.is_empty()),
        };
        if is_empty {
            self.inner.headers.entry(CONTENT_LENGTH).or_insert(HeaderValue::from_static("0"));
        }
        Ok(Prepared {
            method: self.inner.method,
            url: self.inner.url,
            sensitive_path: self.inner.sensitive_path,
            headers: self.inner.headers,
            body,
            overrides_timeout: false,
            envelope: self.inner.options.envelope,
        })
    }

    pub(super) fn copy(&self) -> Self {
        Self { inner: self.inner.clone() }
    }

    /// Returns a copy if the request is safe to repeat.
    pub(super) fn repeatable(&self) -> Option<Self> {
        if self.inner.options.is_idempotent(&self.inner.method) { Some(self.copy()) } else { None }
    }

    pub(super) fn transport(&self) -> &Transport {
        &self.inner.transport
    }

    #[cfg(feature = "jobs")]
    pub(super) fn outbox(&self) -> super::MaybeOutbox {
        self.inner.outbox.clone()
    }

    /// Returns the method and the path, which begins at `start`, with `*` for each parameter.
    #[cfg(feature = "jobs")]
    pub(super) fn template(&self, start: usize) -> String {
        let Inner { method, url, literals, .. } = &*self.inner;
        let path_end = url.find('?').unwrap_or(url.len());
        let mut template = format!("{method} ");
        let mut previous_end = start;
        for literal in literals {
            // A gap between two literals is a parameter.
            if literal.start > previous_end {
                template.push('*');
            }
            template += &url[literal.start..literal.end];
            previous_end = literal.end;
        }
        if path_end > previous_end {
            template.push('*');
        }
        template
    }

    pub(super) fn http_method(&self) -> &Method {
        &self.inner.method
    }

    pub(super) fn options(&self) -> Options {
        self.inner.options
    }

    pub(super) fn headers_mut(&mut self) -> &mut HeaderMap {
        &mut self.inner.headers
    }

    /// Returns the credentials from which the request still needs a token.
    pub(super) fn needs_token(&self) -> Option<super::ClientCredentials> {
        let tokens = self.inner.identity.tokens.as_ref()?;
        if self.inner.headers.contains_key(AUTHORIZATION) {
            return None;
        }
        Some(tokens.clone())
    }

    /// Frees the request from the deadline of the parent request.
    pub(super) fn outlast_parent(&mut self) {
        Arc::make_mut(&mut self.inner.identity).outlasts_parent = true;
    }

    /// Returns the time until the deadline of the parent request.
    pub(super) fn inherited_timeout(&self) -> Option<Duration> {
        let deadline = self.inner.identity.deadline.or_else(|| Current::get().deadline)?;
        if self.inner.identity.outlasts_parent {
            return None;
        }
        Some(deadline.saturating_duration_since(Instant::now()))
    }

    /// Adds the client's credentials and trace context.
    fn identify(&mut self) {
        let identity = self.inner.identity.clone();
        if let Some((_, refused)) = identity.refused.first() {
            self.refuse(refused);
        }
        for (name, value) in &identity.headers {
            self.inner.headers.entry(name).or_insert_with(|| value.clone());
        }
        #[cfg(feature = "identity")]
        if let Some(signer) = &identity.signer {
            match signer.token() {
                Ok(Some(token)) => {
                    self.inner.headers.insert(crate::identity::X_SERVICE_TOKEN, token);
                }
                Ok(None) => {}
                Err(reason) => self.refuse(&reason),
            }
        }
        self.propagate_context();
        for (name, key) in &identity.query {
            self.push_query(name, key);
        }
        for (name, key) in &identity.cookies {
            self.push_cookie(name, key, false);
        }
    }

    /// Propagates the request id, trace and named headers of the explicit context, or else of the
    /// current handler, and the bookmark of the latest write.
    fn propagate_context(&mut self) {
        let current = Current::get();
        if let Some(bookmark) = Bookmark::of_caller(current.caller.as_deref()) {
            self.inner.headers.append(bookmark::HEADER, bookmark.into());
        }
        if let Some(id) = current.id {
            self.inner.headers.entry(X_REQUEST_ID).or_insert(id);
        }
        let trace = self.inner.identity.trace.as_ref().or(current.trace.as_deref());
        if let Some(trace) = trace
            && !self.inner.headers.contains_key(TRACEPARENT)
        {
            trace.for_call().write(&mut self.inner.headers);
        }
        let Inner { identity, headers, .. } = &mut *self.inner;
        if identity.propagates_headers
            && let Some(inherited) = identity.propagated.as_ref().or(current.propagated.as_ref())
        {
            propagation::add(inherited, headers);
        }
    }

    /// Rejects values that would change the route: lists, empty strings and dot segments. URL
    /// parsers resolve dot segments even if they are percent-encoded.
    fn check_segment(&mut self, name: &str, start: usize, is_list: bool) {
        let reason = match &self.inner.url[start..] {
            _ if is_list => "a list isn't a segment of a path",
            "" => "an empty value isn't a segment of a path",
            "." | ".." => "dots alone aren't a segment of a path",
            _ => return,
        };
        self.refuse(&format_args!("{} `{name}`: {reason}", Place::Path));
    }

    fn push_query(&mut self, name: &str, text: &str) {
        self.inner.url.push(if self.inner.has_query { '&' } else { '?' });
        self.inner.has_query = true;
        push_pair(&mut self.inner.url, name, text);
    }

    fn push_header(&mut self, name: &str, text: &str, in_list: bool) {
        let result = header_out::append(&mut self.inner.headers, name, text, in_list);
        if let Err(reason) = result {
            self.refuse(&format_args!("{} `{name}`: {reason}", Place::Header));
        }
    }

    /// Joins the lines of a header, because many servers read only the first or the last.
    fn join_lines(&mut self, name: &str) {
        let Ok(Entry::Occupied(mut lines)) = self.inner.headers.try_entry(name) else { return };
        let separator = if *lines.key() == COOKIE { "; " } else { "," };
        let joined =
            lines.iter().map(HeaderValue::as_bytes).collect::<Vec<_>>().join(separator.as_bytes());
        if let Ok(mut value) = HeaderValue::from_bytes(&joined) {
            value.set_sensitive(lines.iter().any(HeaderValue::is_sensitive));
            lines.insert(value);
        }
    }

    fn push_cookie(&mut self, name: &str, text: &str, in_list: bool) {
        if in_list {
            return self.refuse(&format_args!("{} `{name}`: a list isn't a cookie", Place::Cookie));
        }
        if !self.inner.cookies.is_empty() {
            self.inner.cookies.push_str("; ");
        }
        self.inner.cookies.push_str(name);
        self.inner.cookies.push('=');
        // Go, Java and Python don't decode cookies, so a token in base64 must stay as it is.
        let is_allowed = |byte: u8| byte.is_ascii_graphic() && !br#"",;\"#.contains(&byte);
        // A text that percent-decoding would change must be encoded, to arrive as it is.
        if text.bytes().all(is_allowed) && percent_decode_str(text).eq(text.bytes()) {
            self.inner.cookies.push_str(text);
        } else {
            self.inner.cookies.extend(utf8_percent_encode(text, RESERVED));
        }
    }

    fn take_form(&mut self) -> String {
        match self.inner.body.take() {
            Some(Payload::Form(form)) => form,
            _ => String::new(),
        }
    }

    fn refuse_on_error(&mut self, place: Place, name: &str, result: Result<(), TextError>) {
        if let Err(error) = result {
            self.refuse(&format_args!("{place} `{name}`: {error}"));
        }
    }

    /// Makes the call fail without being sent. Only the first reason is kept.
    fn refuse(&mut self, reason: &dyn fmt::Display) {
        self.inner.refused.get_or_insert_with(|| reason.to_string());
    }
}

fn push_pair(target: &mut String, name: &str, text: &str) {
    target.extend(form_urlencoded::byte_serialize(name.as_bytes()));
    target.push('=');
    target.extend(form_urlencoded::byte_serialize(text.as_bytes()));
}
