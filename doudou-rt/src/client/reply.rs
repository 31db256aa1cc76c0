//! Decodes successful responses.

use super::ClientError;
use super::identity::HeaderNames;
use crate::body::shape;
use crate::codec::{Shape, text};
use crate::{Body, Download, EventStream};
use bytes::Bytes;
use http::header::{CONTENT_TYPE, HeaderValue};
use http::{HeaderMap, StatusCode};
use serde::de::{DeserializeOwned, Error};
use std::fmt;

/// The content type of server-sent events.
pub(super) const EVENTS: &str = "text/event-stream";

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
}

impl Answer {
    pub(super) fn whole(status: StatusCode, headers: HeaderMap, bytes: Bytes) -> Self {
        Self { status, headers, content: Content::Whole(bytes), shape: None }
    }

    pub(super) fn stream(status: StatusCode, headers: HeaderMap, body: Body) -> Self {
        Self { status, headers, content: Content::Stream(body), shape: None }
    }

    /// Decodes the body as JSON.
    ///
    /// # Errors
    ///
    /// [`Decode`](ClientError::Decode) if the body is not a valid `T`.
    pub fn json<T: DeserializeOwned, E>(&self) -> Result<T, ClientError<E>> {
        let bytes = match &self.content {
            Content::Whole(bytes) => &bytes[..],
            Content::Stream(_) => &[],
        };
        shape::decode(bytes, self.shape).map_err(|source| self.wrong(source))
    }

    /// Decodes a header. An `Option` may be absent. A list collects all lines and comma-separated
    /// items.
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
        result
            .map_err(|reason| self.wrong(Error::custom(format_args!("header `{name}`: {reason}"))))
    }

    /// Converts the response to a download.
    pub(super) fn download(self) -> Download {
        let body = match self.content {
            Content::Whole(bytes) => bytes.into(),
            Content::Stream(body) => body,
        };
        Download::received(&self.headers, body)
    }

    /// Converts the response to an event stream, checking its content type.
    pub(super) fn events<T, E>(self) -> Result<EventStream<T>, ClientError<E>>
    where
        T: DeserializeOwned + Send + 'static,
    {
        let content_type = self.headers.get(CONTENT_TYPE).map_or(&[][..], HeaderValue::as_bytes);
        let essence = content_type.split(|byte| *byte == b';').next().unwrap_or_default();
        if !essence.trim_ascii().eq_ignore_ascii_case(EVENTS.as_bytes()) {
            let found = String::from_utf8_lossy(content_type);
            let wrong =
                Error::custom(format_args!("the content type is `{found}`, not `{EVENTS}`"));
            return Err(self.wrong(wrong));
        }
        let body = match self.content {
            Content::Whole(bytes) => bytes.into(),
            Content::Stream(body) => body,
        };
        Ok(EventStream::received(body, self.shape))
    }

    fn wrong<E>(&self, source: serde_json::Error) -> ClientError<E> {
        ClientError::Decode { status: self.status, source }
    }
}
