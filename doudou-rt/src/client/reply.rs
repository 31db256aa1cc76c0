//! Decodes successful responses.

use super::ClientError;
use super::answer::{has_html_type, media_type};
use super::balance::Pick;
use super::expected::Substitute;
use super::held::HeldBody;
use super::identity::HeaderNames;
use super::undecoded::{self, Undecoded};
use crate::body::events::receiver::Resumption;
use crate::body::shape;
use crate::codec::{Shape, text};
use crate::{Body, Download, EventStream};
use bytes::Bytes;
use doudou_text::escape::OneLine;
use doudou_text::serde_message::{self, Container};
use http::{HeaderMap, StatusCode};
use serde::de::{DeserializeOwned, Error, IgnoredAny};
use std::any::Any;
use std::fmt;

/// The content type of server-sent events.
pub(super) const EVENTS: &str = "text/event-stream";

/// Maximum bytes of an unexpected body that an error quotes.
const EXCERPT: usize = 200;

/// A successful response, from which a method's result is decoded.
#[non_exhaustive]
pub struct Answer {
    /// The response status.
    pub status: StatusCode,
    /// The response headers.
    pub headers: HeaderMap,
    content: Content,
    /// Set if the content is decoded under the work limit.
    pub(super) shape: Option<&'static Shape>,
    /// The index of the declared variant that the response matches.
    variant: Option<u16>,
}

/// Omits header values and the body, which may contain session cookies or tokens.
impl fmt::Debug for Answer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Answer")
            .field("status", &self.status)
            .field("headers", &HeaderNames(&self.headers))
            .finish_non_exhaustive()
    }
}

enum Content {
    Whole(Bytes),
    Stream(Body),
    /// The stream of a topic.
    Resumable(Box<(Body, Resumption)>),
    /// The typed result of a mock, which needs no decoding.
    Mocked(Box<dyn Any + Send>),
}

impl Content {
    fn into_stream(self) -> (Body, Option<Resumption>) {
        match self {
            Self::Whole(bytes) => (bytes.into(), None),
            Self::Stream(body) => (body, None),
            Self::Resumable(stream) => {
                let (body, resumption) = *stream;
                (body, Some(resumption))
            }
            Self::Mocked(_) => (Body::default(), None),
        }
    }
}

impl Answer {
    pub(super) fn whole(status: StatusCode, headers: HeaderMap, bytes: Bytes) -> Self {
        Self { status, headers, content: Content::Whole(bytes), shape: None, variant: None }
    }

    pub(super) fn stream(status: StatusCode, headers: HeaderMap, body: Body) -> Self {
        Self { status, headers, content: Content::Stream(body), shape: None, variant: None }
    }

    pub(super) fn mocked(result: Box<dyn Any + Send>) -> Self {
        let empty = Self::whole(StatusCode::OK, HeaderMap::new(), Bytes::new());
        Self { content: Content::Mocked(result), ..empty }
    }

    pub(super) fn into_mocked(self) -> Option<Box<dyn Any + Send>> {
        let Content::Mocked(result) = self.content else { return None };
        Some(result)
    }

    pub(super) fn of_variant(self, variant: Option<u16>) -> Self {
        Self { variant, ..self }
    }

    /// Returns a copy with the substitute's variant. Returns `None` if the response has another
    /// status than the substitute, or is streamed.
    pub(super) fn copy_as(&self, substitute: Substitute) -> Option<Self> {
        let Content::Whole(bytes) = &self.content else { return None };
        if self.status != substitute.status {
            return None;
        }
        Some(Self {
            headers: self.headers.clone(),
            content: Content::Whole(bytes.clone()),
            variant: Some(substitute.variant),
            ..*self
        })
    }

    /// Returns the index of the declared variant. Fails if no variant has the status.
    #[doc(hidden)]
    pub fn variant<E>(&self) -> Result<u16, ClientError<E>> {
        self.variant.ok_or_else(|| {
            self.decode_error(Error::custom("the method doesn't declare this status"))
        })
    }

    /// Decodes the body under the work limit. For generated code.
    #[doc(hidden)]
    #[must_use]
    pub fn limit_work(self, shape: &'static Shape) -> Self {
        Self { shape: Some(shape), ..self }
    }

    /// Decodes the body as text: ISO 8859-1 if its `charset` says so, otherwise UTF-8.
    ///
    /// # Errors
    ///
    /// [`Decode`](ClientError::Decode) if the body has another encoding.
    pub fn text<E>(&self) -> Result<String, ClientError<E>> {
        let text = crate::body::media_type::decode_text(&self.headers, self.bytes());
        text.ok_or_else(|| self.decode_error(Error::custom("the body isn't UTF-8")))
    }

    /// Returns the body. That of a download or an event stream is in [`download`](Self::download).
    pub fn into_bytes(self) -> Bytes {
        match self.content {
            Content::Whole(bytes) => bytes,
            Content::Stream(_) | Content::Resumable(_) | Content::Mocked(_) => Bytes::new(),
        }
    }

    /// Like [`into_bytes`](Self::into_bytes), but keeps the answer.
    pub(super) fn whole_body(&self) -> Bytes {
        if let Content::Whole(bytes) = &self.content { bytes.clone() } else { Bytes::new() }
    }

    pub(super) fn with_body(self, bytes: Bytes) -> Self {
        Self { content: Content::Whole(bytes), ..self }
    }

    /// Returns the error for a body that lacks the declared envelope.
    #[cold]
    pub(super) fn without_envelope<E>(&self, code_key: &str) -> ClientError<E> {
        match self.json::<IgnoredAny, E>() {
            Ok(_) => {
                let message = format!("the body has no envelope with `{code_key}`");
                self.decode_error(Error::custom(message))
            }
            Err(not_json) => not_json,
        }
    }

    pub(super) fn into_body(self) -> Body {
        let (body, _) = self.content.into_stream();
        body
    }

    /// Lets the event stream in this answer continue in later ones.
    pub(super) fn resumed_by(self, resumption: Resumption) -> Self {
        let (body, _) = self.content.into_stream();
        Self { content: Content::Resumable(Box::new((body, resumption))), ..self }
    }

    /// Keeps the request in flight until a streamed body ends.
    pub(super) fn holding(mut self, pick: Pick) -> Self {
        if let Content::Stream(body) = &mut self.content {
            *body = Body::stream(HeldBody { body: std::mem::take(body), pick: Some(pick) });
        }
        self
    }

    /// Decodes the body as JSON. A body of `null` is also an empty list or map, as Go writes them.
    /// A 204 is `null` for a type that allows it.
    ///
    /// # Errors
    ///
    /// [`Decode`](ClientError::Decode) if the body is not a valid `T`.
    pub fn json<T: DeserializeOwned, E>(&self) -> Result<T, ClientError<E>> {
        let is_absent = self.status == StatusCode::NO_CONTENT;
        let mut json = if is_absent { b"null".as_slice() } else { self.bytes() };
        // The loop runs a second time only to decode `[]` or `{}` in place of `null`.
        loop {
            let error = match crate::codec::read_response(json, self.shape) {
                Ok(value) => return Ok(value),
                Err(error) => error,
            };
            if !is_absent && let Some(empty) = empty_container(json, &error) {
                json = empty;
            } else {
                return Err(self.decode_error(self.explain(error)));
            }
        }
    }

    /// Checks a response whose body is not decoded.
    ///
    /// # Errors
    ///
    /// [`Decode`](ClientError::Decode) if the body is an HTML page, such as a proxy's sign-in form.
    pub fn reject_html<E>(&self) -> Result<(), ClientError<E>> {
        // Most servers add a small page to a redirect.
        if self.is_html() && !self.status.is_redirection() {
            Err(self.decode_error(self.unexpected("an API response")))
        } else {
            Ok(())
        }
    }

    fn bytes(&self) -> &[u8] {
        match &self.content {
            Content::Whole(bytes) => bytes,
            Content::Stream(_) | Content::Resumable(_) | Content::Mocked(_) => &[],
        }
    }

    fn is_html(&self) -> bool {
        let body = self.bytes();
        let body = body.strip_prefix("\u{feff}".as_bytes()).unwrap_or(body).trim_ascii();
        if starts_with_html_tag(body) {
            return true;
        }
        // Flask, Express and PHP label every response as HTML by default.
        has_html_type(&self.headers) && !is_confirmation(body, self.status)
    }

    /// Replaces the parser's error if the body is not JSON at all. Damaged JSON is not quoted,
    /// because it may contain secrets.
    #[cold]
    fn explain(&self, error: serde_json::Error) -> serde_json::Error {
        if self.status == StatusCode::NO_CONTENT {
            return Error::custom(
                "the call succeeded without a result; add `.optional()` to it to get `None`",
            );
        }
        let body = self.bytes();
        if body.is_empty() {
            return Error::custom("the body is empty, not JSON");
        }

        let first_visible = body.iter().find(|byte| byte.is_ascii_graphic());
        let starts_like_json = matches!(first_visible, Some(b'{' | b'[' | b'"'));
        if starts_like_json || is_json(body) {
            return undecoded::locate(error, shape::without_bom(body));
        }
        self.unexpected("JSON")
    }

    /// Describes the body by its content type and its beginning.
    #[cold]
    fn unexpected(&self, expected: &str) -> serde_json::Error {
        let body = self.bytes().trim_ascii();
        let text = OneLine(String::from_utf8_lossy(&body[..body.len().min(EXCERPT)]));
        Error::custom(match media_type(&self.headers) {
            "" => format!("it has no content type and is not {expected}: {text}"),
            actual if actual.ends_with("json") => {
                format!("it is labelled `{actual}`, but is not {expected}: {text}")
            }
            actual => format!("it is `{actual}`, not {expected}: {text}"),
        })
    }

    /// Decodes a header. An `Option` may be absent. A list collects all lines and their
    /// comma-separated items. `set-cookie` and authentication challenges aren't split.
    ///
    /// # Errors
    ///
    /// [`Decode`](ClientError::Decode) if the header is missing or not a valid `H`.
    pub fn header<H: DeserializeOwned, E>(&self, name: &str) -> Result<H, ClientError<E>> {
        let lines = self.headers.get_all(name).iter().map(|line| str::from_utf8(line.as_bytes()));
        let lines: Result<Vec<_>, _> = lines.collect();
        let result = match lines {
            Ok(lines) => text::read_header(name, &lines).map_err(|error| error.to_string()),
            Err(_) => Err("the value isn't UTF-8".to_owned()),
        };
        match result {
            Ok(value) => Ok(value),
            Err(reason) => {
                // If the response is an HTML page, that is reported instead of the header.
                self.reject_html::<E>()?;
                Err(self.decode_error(Error::custom(format_args!("header `{name}`: {reason}"))))
            }
        }
    }

    /// Converts the response to a download, which streams the body if it hasn't arrived yet.
    pub fn download(self) -> Download {
        let (body, _) = self.content.into_stream();
        Download::received(&self.headers, body)
    }

    /// Converts the response to an event stream, checking its content type.
    #[doc(hidden)]
    pub fn events<T, E>(self) -> Result<EventStream<T>, ClientError<E>>
    where
        T: DeserializeOwned + Send + 'static,
    {
        let actual = media_type(&self.headers);
        if !actual.eq_ignore_ascii_case(EVENTS) {
            let error =
                Error::custom(format_args!("the content type is `{actual}`, not `{EVENTS}`"));
            return Err(self.decode_error(error));
        }
        let (body, resumption) = self.content.into_stream();
        let shape = self.shape;
        let decode = move |json: &[u8]| crate::codec::read_response(json, shape);
        Ok(EventStream::received(body, decode, resumption))
    }

    #[cold]
    fn decode_error<E>(&self, source: serde_json::Error) -> ClientError<E> {
        let body =
            if let Content::Whole(bytes) = &self.content { Some(bytes.clone()) } else { None };
        let response = Box::new(Undecoded { headers: self.headers.clone(), body });
        ClientError::Decode { status: self.status, source, response }
    }
}

fn starts_with_html_tag(body: &[u8]) -> bool {
    ["<!doctype html", "<html", "<head", "<body"].into_iter().any(|tag| {
        body.get(..tag.len()).is_some_and(|start| start.eq_ignore_ascii_case(tag.as_bytes()))
    })
}

/// Whether a body merely confirms a call: it is empty, a status phrase or JSON.
fn is_confirmation(body: &[u8], status: StatusCode) -> bool {
    let phrases = ["", "OK", status.canonical_reason().unwrap_or_default()];
    phrases.iter().any(|phrase| body.eq_ignore_ascii_case(phrase.as_bytes())) || is_json(body)
}

fn is_json(body: &[u8]) -> bool {
    serde_json::from_slice::<IgnoredAny>(body).is_ok()
}

/// Returns the JSON of the empty list or map that was expected in place of a body of `null`.
#[cold]
fn empty_container(json: &[u8], error: &serde_json::Error) -> Option<&'static [u8]> {
    if json.trim_ascii() != b"null" {
        return None;
    }
    match serde_message::expected_container(&error.to_string())? {
        Container::List => Some(b"[]"),
        Container::Map => Some(b"{}"),
        _ => None,
    }
}
