//! Request and response bodies, and the types that travel in them: files, events and bytes.

pub mod base64;
pub(crate) mod buffer;
pub(crate) mod content;
pub(crate) mod disposition;
pub(crate) mod download;
mod error;
pub(crate) mod events;
pub(crate) mod file_name;
pub(crate) mod http_date;
mod incoming;
pub(crate) mod maybe;
pub(crate) mod media_type;
mod pace;
mod replace;
pub(crate) mod shape;
pub(crate) mod tee;
pub(crate) mod upload;

pub use error::BodyError;
pub use incoming::Incoming;
#[cfg(any(feature = "grpc", feature = "mcp"))]
pub(crate) use incoming::Receiver;
pub(crate) use incoming::ServerConnection;

use crate::BoxError;
use buffer::Buffer;
use bytes::Bytes;
use http_body::{Frame, SizeHint};
use http_body_util::BodyExt;
use std::any::Any;
use std::fmt;
use std::pin::Pin;
use std::task::{Context, Poll};

/// A request or response body: bytes in memory, a body received by the server, or any stream.
///
/// Bytes are not boxed. A body of known length gives its response a `content-length`. `Debug`
/// omits the content.
///
/// ```
/// use doudou_rt::Body;
/// use http_body::Body as _;
///
/// assert_eq!(Body::from("hello").size_hint().exact(), Some(5));
/// assert!(Body::empty().is_end_stream());
/// ```
pub struct Body(Kind);

enum Kind {
    Full(Bytes),
    /// The server can send these bytes without an allocation. Other readers get a copy.
    Buffer(Buffer),
    /// Bytes that the trailers of a successful gRPC call follow.
    #[cfg(feature = "grpc")]
    GrpcOk(Bytes),
    /// Boxed, because its size would add to every move of a response.
    Incoming(Box<Incoming>),
    Stream(Pin<Box<dyn http_body::Body<Data = Bytes, Error = BoxError> + Send>>),
}

/// A response extension that describes the full body, which a 304, a 206 or a HEAD response lacks.
#[cfg(feature = "compression")]
#[derive(Clone)]
pub(crate) struct Representation {
    pub(crate) content_type: http::HeaderValue,
    /// In bytes; `None` for a stream of unknown length.
    pub(crate) size: Option<u64>,
}

impl Body {
    /// Creates an empty body.
    pub const fn empty() -> Self {
        Self(Kind::Full(Bytes::new()))
    }

    /// Wraps a body of any type. A `Body` is returned as it is.
    pub fn new<B>(body: B) -> Self
    where
        B: http_body::Body<Data = Bytes, Error: Into<BoxError>> + Send + 'static,
    {
        // A downcast only gives a reference. The `Option` allows moving the body out through it.
        let mut body = Some(body);
        let any: &mut dyn Any = &mut body;
        if let Some(incoming) = any.downcast_mut::<Option<Incoming>>().and_then(Option::take) {
            return Self(Kind::Incoming(Box::new(incoming)));
        }
        if let Some(body) = any.downcast_mut::<Option<Self>>().and_then(Option::take) {
            return body;
        }
        body.map_or_else(Self::empty, Self::stream)
    }

    /// Whether the body is bytes in memory.
    #[inline]
    pub(crate) fn is_in_memory(&self) -> bool {
        !matches!(self.0, Kind::Incoming(_) | Kind::Stream(_))
    }

    #[cfg(feature = "grpc")]
    pub(crate) fn with_grpc_ok(bytes: Bytes) -> Self {
        Self(Kind::GrpcOk(bytes))
    }

    /// Creates a body from the result of [`buffer::take`]. The buffer is usually reused afterwards.
    #[inline]
    pub(crate) fn from_buffer(bytes: Vec<u8>) -> Self {
        if bytes.capacity() > buffer::SMALL {
            buffer::freeze_large(bytes).into()
        } else {
            Self(Kind::Buffer(Buffer(bytes)))
        }
    }

    /// Takes the content of a body in memory, unless it is empty.
    pub(crate) fn take_bytes(&mut self) -> Option<Bytes> {
        match &mut self.0 {
            Kind::Full(bytes) if !bytes.is_empty() => Some(std::mem::take(bytes)),
            _ => self.take_buffer().map(|buffer| Bytes::copy_from_slice(&buffer.0)),
        }
    }

    /// Takes the content of the body, if it is in a reusable buffer.
    #[inline]
    pub(crate) fn take_buffer(&mut self) -> Option<Buffer> {
        match &mut self.0 {
            Kind::Buffer(buffer) if !buffer.0.is_empty() => Some(std::mem::take(buffer)),
            _ => None,
        }
    }

    /// Unwraps a body received by the server. Returns any other body as the error.
    pub(crate) fn into_incoming(self) -> Result<Incoming, Self> {
        match self.0 {
            Kind::Incoming(body) => Ok(*body),
            other => Err(Self(other)),
        }
    }

    /// A body that is produced while it is sent.
    ///
    /// A stream error aborts the response, whose status has already been sent.
    pub fn stream<B>(body: B) -> Self
    where
        B: http_body::Body<Data = Bytes, Error: Into<BoxError>> + Send + 'static,
    {
        Self(Kind::Stream(Box::pin(body.map_err(Into::into))))
    }
}

impl Default for Body {
    fn default() -> Self {
        Self::empty()
    }
}

impl From<Bytes> for Body {
    fn from(bytes: Bytes) -> Self {
        Self(Kind::Full(bytes))
    }
}

impl From<Vec<u8>> for Body {
    fn from(bytes: Vec<u8>) -> Self {
        Self::from(Bytes::from(bytes))
    }
}

impl From<String> for Body {
    fn from(text: String) -> Self {
        Self::from(Bytes::from(text))
    }
}

impl From<&'static str> for Body {
    fn from(text: &'static str) -> Self {
        Self::from(Bytes::from_static(text.as_bytes()))
    }
}

impl From<&'static [u8]> for Body {
    fn from(bytes: &'static [u8]) -> Self {
        Self::from(Bytes::from_static(bytes))
    }
}

impl fmt::Debug for Body {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.0 {
            Kind::Full(bytes) => write!(f, "Body({} bytes)", bytes.len()),
            Kind::Buffer(Buffer(bytes)) => write!(f, "Body({} bytes)", bytes.len()),
            _ => f.write_str("Body(..)"),
        }
    }
}

impl http_body::Body for Body {
    type Data = Bytes;
    type Error = BoxError;

    #[inline]
    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BoxError>>> {
        match &mut self.0 {
            Kind::Full(_) | Kind::Buffer(_) => {
                Poll::Ready(self.take_bytes().map(|bytes| Ok(Frame::data(bytes))))
            }
            #[cfg(feature = "grpc")]
            Kind::GrpcOk(bytes) if bytes.is_empty() => {
                *self = Self::empty();
                let mut trailers = http::HeaderMap::with_capacity(1);
                trailers.insert(
                    const { http::HeaderName::from_static("grpc-status") },
                    const { http::HeaderValue::from_static("0") },
                );
                Poll::Ready(Some(Ok(Frame::trailers(trailers))))
            }
            #[cfg(feature = "grpc")]
            Kind::GrpcOk(bytes) => Poll::Ready(Some(Ok(Frame::data(std::mem::take(bytes))))),
            Kind::Incoming(body) => Pin::new(body).poll_frame(context),
            Kind::Stream(body) => body.as_mut().poll_frame(context),
        }
    }

    #[inline]
    fn is_end_stream(&self) -> bool {
        match &self.0 {
            Kind::Full(bytes) => bytes.is_empty(),
            Kind::Buffer(Buffer(bytes)) => bytes.is_empty(),
            #[cfg(feature = "grpc")]
            Kind::GrpcOk(_) => false,
            Kind::Incoming(body) => body.is_end_stream(),
            Kind::Stream(body) => body.is_end_stream(),
        }
    }

    #[inline]
    fn size_hint(&self) -> SizeHint {
        match &self.0 {
            Kind::Full(bytes) => SizeHint::with_exact(bytes.len() as u64),
            Kind::Buffer(Buffer(bytes)) => SizeHint::with_exact(bytes.len() as u64),
            #[cfg(feature = "grpc")]
            Kind::GrpcOk(_) => SizeHint::new(),
            Kind::Incoming(body) => body.size_hint(),
            Kind::Stream(body) => body.size_hint(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use http_body::Body as _;
    use http_body_util::Full;

    #[tokio::test]
    async fn bytes_arrive_in_one_frame_and_then_the_body_ends() {
        let mut body = Body::from("hello");
        assert_eq!(body.size_hint().exact(), Some(5));
        assert!(!body.is_end_stream());
        let frame = body.frame().await.unwrap().unwrap();
        assert_eq!(frame.into_data().unwrap(), "hello");
        assert!(body.is_end_stream());
        assert_eq!(body.size_hint().exact(), Some(0));
        assert!(body.frame().await.is_none());
    }

    #[tokio::test]
    async fn a_stream_keeps_its_size_hint_and_its_errors() {
        let body = Body::stream(Full::new(Bytes::from_static(b"abc")));
        assert_eq!(body.size_hint().exact(), Some(3));
        assert_eq!(body.collect().await.unwrap().to_bytes(), "abc");

        struct Failing;
        impl http_body::Body for Failing {
            type Data = Bytes;
            type Error = std::io::Error;
            fn poll_frame(
                self: Pin<&mut Self>,
                _: &mut Context<'_>,
            ) -> Poll<Option<Result<Frame<Bytes>, std::io::Error>>> {
                Poll::Ready(Some(Err(std::io::Error::other("the disk is gone"))))
            }
        }
        let error = Body::stream(Failing).collect().await.unwrap_err();
        assert_eq!(error.to_string(), "the disk is gone");
    }

    #[test]
    fn a_body_is_hardly_larger_than_its_bytes() {
        assert!(size_of::<Body>() <= size_of::<Bytes>() + size_of::<usize>());
    }
}
