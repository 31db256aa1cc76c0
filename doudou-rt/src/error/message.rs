//! The headers and body that a [`Problem`] was declared or received with.
//!
//! The problem carries them so that layers and `Authenticate` can send a variant's own response
//! too. An error format replaces problem details only afterwards.

use std::fmt;

use bytes::Bytes;
use http::{HeaderMap, HeaderName};
use serde::de::DeserializeOwned;

use super::Problem;
use crate::context::X_REQUEST_ID;

/// The headers and body of an error response.
#[derive(Clone, PartialEq)]
pub(crate) struct Message {
    pub(crate) headers: HeaderMap,
    /// The complete body. Without it, a declared message is sent with problem details.
    pub(crate) body: Option<Bytes>,
    /// Whether an error variant declares the message. Only then is it sent: a handler that passes
    /// on a received problem must not leak the cookies or the body of another service.
    pub(crate) is_declared: bool,
}

/// The optional message of a problem.
#[derive(Clone, Default)]
pub(crate) struct Attached(pub(crate) Option<Box<Message>>);

impl Attached {
    pub(super) fn declared(&self) -> Option<&Message> {
        self.0.as_deref().filter(|message| message.is_declared)
    }
}

/// Compares only the parts that are sent.
impl PartialEq for Attached {
    fn eq(&self, other: &Self) -> bool {
        self.declared() == other.declared()
    }
}

/// Omits the content, which may have secrets.
impl fmt::Debug for Attached {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("..")
    }
}

impl Problem {
    /// Returns the headers of the response that a client received, or of an error variant.
    pub fn headers(&self) -> Option<&HeaderMap> {
        Some(&self.message.0.as_ref()?.headers)
    }

    /// Returns the body of the response that a client received, or of an error variant. Returns
    /// `None` if the received body was incomplete or larger than 64 KiB.
    pub fn body(&self) -> Option<&Bytes> {
        self.message.0.as_ref()?.body.as_ref()
    }

    /// Decodes the [`body`](Self::body) as JSON. Returns `None` if it isn't a `T`.
    pub fn json<T: DeserializeOwned>(&self) -> Option<T> {
        serde_json::from_slice(self.body()?).ok()
    }

    /// Returns the id of the failed request. It is known to a client, and in the conversion to the
    /// type of `#[errors(…)]` on a [`Server`](crate::Server).
    pub fn request_id(&self) -> Option<&str> {
        self.headers()?.get(X_REQUEST_ID)?.to_str().ok()
    }

    pub(crate) fn declares_header(&self, name: &HeaderName) -> bool {
        self.message.declared().is_some_and(|message| message.headers.contains_key(name))
    }

    pub(crate) fn with_message(mut self, message: Message) -> Self {
        self.message = Attached(Some(Box::new(message)));
        self
    }
}
