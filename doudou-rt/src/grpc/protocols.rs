//! The adapter to the crate connectrpc, which implements the framing, timeouts and error formats of
//! gRPC, gRPC-Web and Connect.
//!
//! The server has already routed the request. So connectrpc gets a dummy path that only tells it
//! whether the call is unary, server streaming or bidirectional.

use std::io;
use std::sync::{Arc, Mutex};

use bytes::Bytes;
use connectrpc::dispatcher::{Dispatcher, MethodDescriptor, StreamingResult, UnaryResult};
use connectrpc::envelope::flags;
use connectrpc::service::ConnectRpcBody;
use connectrpc::{
    CodecFormat, CompressionPolicy, ConnectError, ConnectRpcService, DeadlinePolicy, EncodedStream,
    Limits, Payload, RequestContext, ServiceStream,
};
use futures_util::TryStreamExt as _;
use http::header::{CONTENT_ENCODING, CONTENT_TYPE};
use http::{HeaderMap, HeaderValue, Method, Uri};
use http_body_util::BodyExt as _;
use tower_service::Service as _;

use super::Rpc;
use crate::service::BoxFuture;
use crate::{Body, Response};

/// The handler that a gRPC request path is routed to: a service method, a health check, reflection,
/// or none.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Target {
    Method(&'static Rpc),
    HealthCheck,
    HealthWatch,
    Reflection,
    Unknown,
}

impl Target {
    pub(crate) fn is_stream(self) -> bool {
        matches!(
            self,
            Self::Method(Rpc { is_stream: true, .. }) | Self::HealthWatch | Self::Reflection
        )
    }
}

/// A request message with its format (binary or JSON), after connectrpc has removed the protocol's
/// framing.
pub(crate) struct Received {
    pub(crate) format: CodecFormat,
    pub(crate) message: Bytes,
}

pub(crate) type MessageStream = ServiceStream<Bytes>;
pub(crate) type Reply = connectrpc::Response<Messages>;

pub(crate) enum Messages {
    One(Bytes),
    Many(MessageStream),
}

/// The server's callbacks for handling one call. Exactly one of the methods is invoked.
pub(crate) trait Handler: Send {
    fn call(self: Box<Self>, received: Received) -> BoxFuture<Result<Reply, ConnectError>>;

    /// Handles a bidirectional streaming call, which only server reflection uses.
    fn converse(self: Box<Self>, requests: MessageStream) -> MessageStream;

    /// Finishes the error response to a request that connectrpc has rejected without calling the
    /// handler.
    fn refused(self: Box<Self>, response: Response) -> BoxFuture<Response>;
}

/// Passes a handler through connectrpc in a request extension. Extensions must be `Clone` and
/// `Sync`, hence the `Arc` and the `Mutex`.
#[derive(Clone)]
struct HandlerCell(Arc<Mutex<Option<Box<dyn Handler>>>>);

impl HandlerCell {
    fn take(&self) -> Option<Box<dyn Handler>> {
        self.0.lock().ok()?.take()
    }
}

pub(crate) struct Protocols {
    /// The connectrpc service for calls of service methods. It leaves a request message compressed,
    /// because the caller isn't authenticated yet.
    methods: ConnectRpcService<HandlerDispatcher>,
    others: ConnectRpcService<HandlerDispatcher>,
}

/// Returns whether a request's message is compressed, according to its envelope's flag or, for a
/// unary Connect call, its `Content-Encoding`.
pub(crate) fn is_compressed(headers: &HeaderMap, body: &[u8]) -> bool {
    let media_type = headers.get(CONTENT_TYPE).map_or(&[][..], HeaderValue::as_bytes);
    if media_type.starts_with(b"application/grpc") || media_type.starts_with(b"application/connect")
    {
        return body.first().is_some_and(|flag_byte| flag_byte & flags::COMPRESSED != 0);
    }
    headers
        .get(CONTENT_ENCODING)
        .is_some_and(|encoding| encoding.as_bytes().eq_ignore_ascii_case(b"gzip"))
}

impl Protocols {
    /// Creates the connectrpc services. `limit` is the maximum size in bytes of a decompressed
    /// message.
    pub(super) fn new(limit: u64) -> Self {
        let limit = usize::try_from(limit).unwrap_or(usize::MAX);
        let service = ConnectRpcService::new(HandlerDispatcher)
            .with_limits(Limits::unlimited().with_max_message_size(limit))
            // Never compress responses. Most clients advertise gzip by default, so every large
            // response would be slowed down by compression.
            .with_compression_policy(CompressionPolicy::disabled())
            .with_deadline_policy(DeadlinePolicy::new().with_enforce_on_streams(true));
        Self {
            methods: service.clone().with_compression(super::packed::deferred_gzip()),
            others: service,
        }
    }

    pub(crate) async fn serve(
        &self,
        target: Target,
        headers: HeaderMap,
        body: Body,
        handler: Box<dyn Handler>,
    ) -> Response {
        let mut request = http::Request::new(body.map_err(io::Error::other as fn(_) -> _));
        *request.method_mut() = Method::POST;
        *request.headers_mut() = headers;
        match target {
            Target::Reflection => *request.uri_mut() = Uri::from_static("/both"),
            _ if target.is_stream() => *request.uri_mut() = Uri::from_static("/stream"),
            _ => {}
        }
        let cell = HandlerCell(Arc::new(Mutex::new(Some(handler))));
        request.extensions_mut().insert(cell.clone());
        let service =
            if matches!(target, Target::Method(_)) { &self.methods } else { &self.others };
        let Ok(response) = service.clone().call(request).await;
        let response = finish(response).await;
        // The handler is still in its cell only if connectrpc has rejected the request itself.
        match cell.take() {
            Some(handler) => handler.refused(response).await,
            None => response,
        }
    }
}

/// Converts connectrpc's response to ours.
///
/// A gRPC error that comes before any response message is sent as "Trailers-Only", with the status
/// in the headers, because clients retry a failed call only in that form (gRFC A6).
pub(crate) async fn finish(response: http::Response<ConnectRpcBody>) -> Response {
    let has_grpc_status = response.headers().contains_key("grpc-status");
    let is_buffered = matches!(response.body(), ConnectRpcBody::Full(_));
    if !has_grpc_status && !is_buffered {
        return response.map(Body::stream);
    }
    let (mut head, body) = response.into_parts();
    let Ok(body) = body.collect().await;
    if let Some(trailers) = body.trailers() {
        head.headers.extend(trailers.clone());
        head.headers.insert("grpc-accept-encoding", HeaderValue::from_static("gzip"));
    }
    Response::from_parts(head, body.to_bytes().into())
}

/// A connectrpc dispatcher that passes each call to the handler in the request's extensions.
struct HandlerDispatcher;

fn handler(context: &RequestContext) -> Result<Box<dyn Handler>, ConnectError> {
    let handler = context.extensions().get().and_then(HandlerCell::take);
    handler.ok_or_else(|| ConnectError::internal("the call has no handler"))
}

async fn call(
    context: RequestContext,
    message: Bytes,
    format: CodecFormat,
) -> Result<Reply, ConnectError> {
    handler(&context)?.call(Received { format, message }).await
}

fn encoded(messages: Messages) -> EncodedStream {
    match messages {
        Messages::One(message) => Box::pin(futures_util::stream::iter([Ok(message.into())])),
        Messages::Many(messages) => Box::pin(messages.map_ok(Into::into)),
    }
}

impl Dispatcher for HandlerDispatcher {
    fn lookup(&self, path: &str) -> Option<MethodDescriptor> {
        Some(match path {
            "both" => MethodDescriptor::bidi_streaming(),
            "stream" => MethodDescriptor::server_streaming(),
            _ => MethodDescriptor::unary(false),
        })
    }

    fn call_unary(
        &self,
        path: &str,
        context: RequestContext,
        request: Payload,
        format: CodecFormat,
    ) -> UnaryResult {
        // `Protocols::serve` sets a dummy path only for a streaming method.
        let is_unary = path.is_empty();
        Box::pin(async move {
            if is_unary
                && let Reply { body: Messages::One(message), headers, .. } =
                    call(context, request.bytes().clone(), format).await?
            {
                return Ok(connectrpc::Response {
                    headers,
                    ..connectrpc::Response::new(message.into())
                });
            }
            Err(ConnectError::unsupported_media_type(
                "this method streams; send `application/connect+proto` or `+json`",
            ))
        })
    }

    fn call_server_streaming(
        &self,
        _: &str,
        context: RequestContext,
        request: Bytes,
        format: CodecFormat,
    ) -> StreamingResult {
        Box::pin(async move { Ok(call(context, request, format).await?.map_body(encoded)) })
    }

    fn call_client_streaming(
        &self,
        _: &str,
        _: RequestContext,
        _: MessageStream,
        _: CodecFormat,
    ) -> UnaryResult {
        Box::pin(async { Err(ConnectError::unimplemented("client streaming is not supported")) })
    }

    fn call_bidi_streaming(
        &self,
        _: &str,
        context: RequestContext,
        requests: MessageStream,
        _: CodecFormat,
    ) -> StreamingResult {
        Box::pin(async move {
            let responses = handler(&context)?.converse(requests);
            Ok(encoded(Messages::Many(responses)).into())
        })
    }
}
