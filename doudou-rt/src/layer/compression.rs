//! Response compression.

use std::fmt;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use http::header::{
    ACCEPT_ENCODING, CACHE_CONTROL, CONTENT_ENCODING, CONTENT_LENGTH, CONTENT_TYPE, ETAG,
    HeaderMap, HeaderValue, IF_NONE_MATCH, VARY,
};
use http::{Method, Request, Response, StatusCode};
use pin_project_lite::pin_project;
use tower_http::compression::predicate::Predicate;
use tower_http::compression::{self, CompressionBody};
use tower_layer::Layer;
use tower_service::Service;

use crate::body::Representation;
use crate::{Body, BoxError};

/// Minimum size in bytes at which a body is compressed. Smaller bodies already fit in one packet.
const MIN_SIZE: u64 = 1024;

/// Compresses responses with zstd, brotli or gzip, according to `accept-encoding`.
///
/// Applies to `text/*`, JSON, XML, JavaScript, WebAssembly and SVG. Skips bodies below 1 KiB,
/// encoded bodies, event streams (compression would delay them), partial content (206) and
/// responses with `cache-control: no-transform`. A strong `etag` becomes weak, because the bytes
/// change. A 304 and a response to HEAD get the `etag` and `vary` of the full response.
///
/// The level and the minimum size are fixed. tower-http's own `CompressionLayer` has options for
/// both.
///
/// Compression runs on the thread that serves the request. If a response contains both a secret and
/// text from the caller, its compressed length can leak the secret
/// ([BREACH](https://www.breachattack.com/)).
pub fn compression() -> CompressionLayer {
    CompressionLayer { layer: compression::CompressionLayer::new().compress_when(ShouldCompress) }
}

/// The layer returned by [`compression()`].
#[derive(Debug, Clone)]
pub struct CompressionLayer {
    layer: compression::CompressionLayer<ShouldCompress>,
}

impl<S> Layer<S> for CompressionLayer {
    type Service = Compression<S>;

    fn layer(&self, inner: S) -> Compression<S> {
        Compression { inner: self.layer.layer(inner) }
    }
}

/// A service wrapped by [`compression()`].
#[derive(Clone)]
pub struct Compression<S> {
    inner: compression::Compression<S, ShouldCompress>,
}

impl<S: fmt::Debug> fmt::Debug for Compression<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Compression").field("inner", self.inner.get_ref()).finish()
    }
}

impl<S, Q, B> Service<Request<Q>> for Compression<S>
where
    S: Service<Request<Q>, Response = Response<B>>,
    B: http_body::Body<Data = Bytes, Error: Into<BoxError> + Send> + Send + 'static,
{
    type Response = Response<Body>;
    type Error = S::Error;
    type Future = Compressed<compression::ResponseFuture<S::Future, ShouldCompress>>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), S::Error>> {
        self.inner.poll_ready(context)
    }

    fn call(&mut self, request: Request<Q>) -> Self::Future {
        let is_head = request.method() == Method::HEAD;
        let cached = request.headers().get(IF_NONE_MATCH).cloned();
        Compressed { answer: self.inner.call(request), is_head, cached }
    }
}

pin_project! {
    /// The response future of [`Compression`].
    pub struct Compressed<F> {
        #[pin]
        answer: F,
        is_head: bool,
        // The entity tags that the client has.
        cached: Option<HeaderValue>,
    }
}

impl<F> fmt::Debug for Compressed<F> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Compressed").finish_non_exhaustive()
    }
}

impl<F, B, E> Future for Compressed<F>
where
    F: Future<Output = Result<Response<CompressionBody<B>>, E>>,
    B: http_body::Body<Data = Bytes, Error: Into<BoxError> + Send> + Send + 'static,
{
    type Output = Result<Response<Body>, E>;

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        let this = self.project();
        let mut response = ready!(this.answer.poll(context))?;
        let is_encoded = response.headers().contains_key(CONTENT_ENCODING);
        let is_unmodified = response.status() == StatusCode::NOT_MODIFIED;
        if is_encoded {
            weaken(response.headers_mut(), |_| true);
        } else if is_unmodified && content_type(&response).is_none() {
            // The full response is unknown, but the client's tag shows whether it was compressed.
            let cached = this.cached.as_ref().map_or(&[][..], HeaderValue::as_bytes);
            weaken(response.headers_mut(), |weak| memchr::memmem::find(cached, weak).is_some());
            add_vary(response.headers_mut());
        } else if response.status() == StatusCode::PARTIAL_CONTENT
            && ShouldCompress.should_compress(&response)
        {
            add_vary(response.headers_mut());
        }
        if is_unmodified {
            // A cache would apply this header to its stored body.
            response.headers_mut().remove(CONTENT_ENCODING);
        }
        // An encoder produces bytes even from an empty body.
        let is_empty = is_encoded && (is_unmodified || *this.is_head);
        Poll::Ready(Ok(response.map(|body| if is_empty { Body::empty() } else { Body::new(body) })))
    }
}

/// Makes a strong tag weak (RFC 9110, section 8.8.1), if `is_wanted` accepts the result.
fn weaken(headers: &mut HeaderMap, is_wanted: impl Fn(&[u8]) -> bool) {
    if let Some(tag) = headers.get_mut(ETAG)
        && tag.as_bytes().starts_with(b"\"")
        && let Ok(weak) = HeaderValue::from_bytes(&[b"W/", tag.as_bytes()].concat())
        && is_wanted(weak.as_bytes())
    {
        *tag = weak;
    }
}

fn add_vary(headers: &mut HeaderMap) {
    if !lists(headers, VARY, ACCEPT_ENCODING.as_str()) && !forbids_transform(headers) {
        headers.append(VARY, ACCEPT_ENCODING.into());
    }
}

/// The predicate that selects responses for [`compression()`].
#[derive(Debug, Clone, Copy)]
pub struct ShouldCompress;

impl Predicate for ShouldCompress {
    fn should_compress<B: http_body::Body>(&self, response: &Response<B>) -> bool {
        full_size(response).is_none_or(|size| size >= MIN_SIZE)
            && content_type(response).is_some_and(is_text)
            && !forbids_transform(response.headers())
    }
}

/// Returns the size in bytes of the full body, even if the response omits it.
fn full_size<B: http_body::Body>(response: &Response<B>) -> Option<u64> {
    if let Some(Representation { size, .. }) = response.extensions().get() {
        return *size;
    }
    match response.headers().get(CONTENT_LENGTH) {
        Some(length) => length.to_str().ok()?.parse().ok(),
        None if response.status() == StatusCode::NOT_MODIFIED => None,
        None => response.body().size_hint().exact(),
    }
}

/// Returns the content type of the full body, even if the response omits it.
fn content_type<B>(response: &Response<B>) -> Option<&HeaderValue> {
    if let Some(content_type) = response.headers().get(CONTENT_TYPE) {
        return Some(content_type);
    }
    let representation = response.extensions().get::<Representation>()?;
    Some(&representation.content_type)
}

fn is_text(content_type: &HeaderValue) -> bool {
    let Ok(value) = content_type.to_str() else { return false };
    let essence = value.split(';').next().unwrap_or_default().trim().to_ascii_lowercase();
    match essence.as_str() {
        "text/event-stream" => false,
        "application/javascript" | "application/json" | "application/wasm" | "application/xml" => {
            true
        }
        other => other.starts_with("text/") || other.ends_with("+json") || other.ends_with("+xml"),
    }
}

fn forbids_transform(headers: &HeaderMap) -> bool {
    lists(headers, CACHE_CONTROL, "no-transform")
}

/// Whether a comma-separated header has this element.
fn lists(headers: &HeaderMap, name: http::HeaderName, element: &str) -> bool {
    let lines = headers.get_all(name).iter().filter_map(|value| value.to_str().ok());
    lines.flat_map(|line| line.split(',')).any(|item| item.trim().eq_ignore_ascii_case(element))
}
