//! The HTTP message of a [`Problem`]: the headers and body that it was declared or received with,
//! and its variant's code for an envelope.
//!
//! The problem carries them so that layers and `Authenticate` can send a variant's own response
//! too. An error format replaces problem details only afterwards.

use std::fmt;

use bytes::Bytes;
use http::{HeaderMap, HeaderName};
use serde::de::DeserializeOwned;

use super::Problem;
use crate::context::X_REQUEST_ID;
use crate::context::no_route::X_NO_ROUTE;
use crate::envelope::VariantCode;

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

/// The optional parts of a problem, boxed to keep a `Result` with a problem small.
#[derive(Clone, Default)]
pub(crate) struct Attached(Option<Box<Parts>>);

#[derive(Clone, Default)]
struct Parts {
    message: Option<Message>,
    variant: Option<VariantCode>,
}

impl Attached {
    fn message(&self) -> Option<&Message> {
        self.0.as_ref()?.message.as_ref()
    }

    pub(super) fn declared(&self) -> Option<&Message> {
        self.message().filter(|message| message.is_declared)
    }
}

/// Compares only the parts that are sent with problem details.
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
        Some(&self.message.message()?.headers)
    }

    /// Returns the body of the response that a client received, or of an error variant. Returns
    /// `None` if the received body was incomplete or larger than 64 KiB.
    pub fn body(&self) -> Option<&Bytes> {
        self.message.message()?.body.as_ref()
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
        self.message.0.get_or_insert_default().message = Some(message);
        self
    }

    /// Records the error variant that the problem stands for. Only an envelope sends its code.
    #[doc(hidden)]
    #[must_use]
    pub fn with_variant(mut self, variant: VariantCode) -> Self {
        self.message.0.get_or_insert_default().variant = Some(variant);
        self
    }

    pub(crate) fn variant(&self) -> Option<&VariantCode> {
        self.message.0.as_ref()?.variant.as_ref()
    }

    /// Whether a client has received this problem from a server's router, which has no route for
    /// the request. It is then no variant of the method's error.
    #[doc(hidden)]
    pub fn is_unrouted(&self) -> bool {
        self.headers().is_some_and(|headers| headers.contains_key(X_NO_ROUTE))
    }
}
