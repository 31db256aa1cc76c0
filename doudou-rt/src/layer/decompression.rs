//! Request decompression.

use std::io;
use std::task::{Context, Poll};

use async_compression::tokio::bufread::{BrotliDecoder, GzipDecoder, ZstdDecoder};
use async_compression::zstd::DParameter;
use bytes::{Bytes, BytesMut};
use futures_util::{StreamExt, TryStreamExt, stream};
use http::header::{ACCEPT_ENCODING, CONTENT_ENCODING, CONTENT_LENGTH, HeaderMap, HeaderValue};
use http::{Request, Response};
use http_body::Frame;
use http_body_util::{BodyDataStream, StreamBody};
use tokio::io::{AsyncBufRead, AsyncBufReadExt, AsyncRead, AsyncReadExt};
use tokio_util::io::StreamReader;
use tower_layer::Layer;
use tower_service::Service;

use super::{Answer, any_body};
use crate::body::{BodyError, Incoming};
use crate::{Body, BoxError, Problem, RequestBody};

/// Base-2 logarithm of the largest zstd window that RFC 9659 allows in HTTP.
const WINDOW_LOG: u32 = 23;

/// First byte of a large-window brotli stream. RFC 7932 forbids it; it can claim 1 GiB of memory.
const BROTLI_LARGE_WINDOW: u8 = 0x11;

/// Size of a decompressed chunk, in bytes.
const CHUNK: usize = 4096;

/// Decompresses request bodies with `content-encoding: gzip`, `br` or `zstd`, up to `limit` bytes.
///
/// A larger result is a 413. `GDD_BODY_LIMIT` still applies to the compressed size. Any other
/// encoding, or more than one, is a 415. All gzip members and zstd frames are read. Corrupt,
/// truncated or trailing data is a 400.
///
/// The body is decompressed while it is read. The layer removes the headers `content-encoding` and
/// `content-length`. It accepts any body type and passes on an [`Incoming`].
pub fn decompression(limit: u64) -> DecompressionLayer {
    DecompressionLayer { limit }
}

/// The layer returned by [`decompression()`].
#[derive(Debug, Clone, Copy)]
pub struct DecompressionLayer {
    limit: u64,
}

impl<S> Layer<S> for DecompressionLayer {
    type Service = Decompression<S>;

    fn layer(&self, inner: S) -> Decompression<S> {
        Decompression { inner, limit: self.limit }
    }
}

/// A service wrapped by [`decompression()`].
#[derive(Debug, Clone, Copy)]
pub struct Decompression<S> {
    inner: S,
    limit: u64,
}

impl<S, Q, B> Service<Request<Q>> for Decompression<S>
where
    Q: RequestBody,
    S: Service<Request<Incoming>, Response = Response<B>>,
    B: http_body::Body<Data = Bytes, Error: Into<BoxError>> + Send + 'static,
{
    type Response = Response<Body>;
    type Error = S::Error;
    type Future = Answer<S::Future>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), S::Error>> {
        self.inner.poll_ready(context)
    }

    fn call(&mut self, request: Request<Q>) -> Self::Future {
        let mut request = any_body::into_incoming(request);
        let coding = match Coding::of(request.headers()) {
            Ok(coding) => coding,
            Err(Unknown) => return Answer::refused(refusal()),
        };
        request.headers_mut().remove(CONTENT_ENCODING);
        if let Some(coding) = coding {
            request.headers_mut().remove(CONTENT_LENGTH);
            request = request.map(|body| coding.unpack(body, self.limit));
        }
        Answer::passed(self.inner.call(request))
    }
}

#[derive(Debug, Clone, Copy)]
enum Coding {
    Gzip,
    Brotli,
    Zstd,
}

/// An unsupported content encoding.
struct Unknown;

impl Coding {
    /// The encoding of a body with these headers, if it has one.
    fn of(headers: &HeaderMap) -> Result<Option<Self>, Unknown> {
        let mut found = None;
        for line in headers.get_all(CONTENT_ENCODING) {
            for name in line.to_str().map_err(|_| Unknown)?.split(',') {
                let coding = match name.trim().to_ascii_lowercase().as_str() {
                    "" | "identity" => continue,
                    "gzip" | "x-gzip" => Self::Gzip,
                    "br" => Self::Brotli,
                    "zstd" => Self::Zstd,
                    _ => return Err(Unknown),
                };
                if found.replace(coding).is_some() {
                    return Err(Unknown);
                }
            }
        }
        Ok(found)
    }

    fn unpack(self, body: Incoming, limit: u64) -> Incoming {
        match self {
            Self::Gzip => body.remade(limit, |body| {
                let mut decoder = GzipDecoder::new(self.reader(body));
                decoder.multiple_members(true);
                unpacked(decoder, GzipDecoder::get_mut)
            }),
            Self::Brotli => body.remade(limit, |body| {
                unpacked(BrotliDecoder::new(self.reader(body)), BrotliDecoder::get_mut)
            }),
            Self::Zstd => body.remade(limit, |body| {
                let window = [DParameter::window_log_max(WINDOW_LOG)];
                let mut decoder = ZstdDecoder::with_params(self.reader(body), &window);
                decoder.multiple_members(true);
                unpacked(decoder, ZstdDecoder::get_mut)
            }),
        }
    }

    /// Returns the compressed bytes as input for a decoder.
    fn reader(self, body: Incoming) -> impl AsyncBufRead + Unpin + Send + Sync {
        let mut check_window = matches!(self, Self::Brotli);
        StreamReader::new(BodyDataStream::new(body).map(move |chunk| {
            let chunk = chunk.map_err(io::Error::other)?;
            // Only the first byte of the whole stream gives the window size.
            if check_window && let Some(&first) = chunk.first() {
                check_window = false;
                if first == BROTLI_LARGE_WINDOW {
                    return Err(io::Error::other("large-window brotli isn't supported"));
                }
            }
            Ok(chunk)
        }))
    }
}

/// Returns the output of a decoder as a body, which fails if the decoder leaves `input` unread.
fn unpacked<D, R>(
    decoder: D,
    input: fn(&mut D) -> &mut R,
) -> impl http_body::Body<Data = Bytes, Error = BoxError> + Send + Sync
where
    D: AsyncRead + Unpin + Send + Sync,
    R: AsyncBufRead + Unpin + Send + Sync,
{
    let frames = stream::try_unfold(decoder, move |mut decoder| async move {
        let mut chunk = BytesMut::with_capacity(CHUNK);
        if decoder.read_buf(&mut chunk).await? > 0 {
            return Ok(Some((Frame::data(chunk.freeze()), decoder)));
        }
        match input(&mut decoder).fill_buf().await? {
            [] => Ok(None),
            _ => Err(io::Error::other("unexpected bytes follow the compressed data")),
        }
    });
    StreamBody::new(frames.map_err(cause))
}

/// Unwraps a [`BodyError`], so that an exceeded limit keeps its status.
fn cause(error: io::Error) -> BoxError {
    let inner = error.get_ref();
    if inner.and_then(|inner| inner.downcast_ref::<BodyError>()).is_some() {
        return error.into_inner().unwrap_or_else(|| "the body couldn't be read".into());
    }
    error.into()
}

fn refusal() -> Response<Body> {
    let detail = "the content encoding isn't supported; use one of gzip, br and zstd";
    let mut response = Problem::new(415).with_detail(detail).into_response();
    // RFC 9110, section 12.5.3.
    let known = HeaderValue::from_static("gzip, br, zstd");
    response.headers_mut().insert(ACCEPT_ENCODING, known);
    response
}
