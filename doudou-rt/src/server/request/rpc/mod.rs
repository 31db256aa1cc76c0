//! Serves gRPC, gRPC-Web and Connect requests. connectrpc implements the protocols, and the
//! `Bridge` runs each call as an internal HTTP request.

mod method;

use std::future::ready;
use std::pin::pin;
use std::sync::Arc;
use std::time::Instant;

use connectrpc::ConnectError;
use futures_util::StreamExt as _;
use http::Method;
use http::header::{ALLOW, CONTENT_TYPE, HeaderMap, HeaderValue};

use super::bridge::Bridge;
use super::dispatch::{Request, Steps};
use super::event_streams::Relayed;
use super::exchange::Exchange;
use crate::grpc::endpoint::Endpoint;
use crate::grpc::health::Probe;
use crate::grpc::packed::Packed;
use crate::grpc::protocols::{self, Handler, MessageStream, Messages, Received, Reply, Target};
use crate::grpc::unary::{self, Unary};
use crate::grpc::{Rpc, reflection, response, status};
use crate::server::pipeline::Arrival;
use crate::server::pipeline::headers::Present;
use crate::service::BoxFuture;
use crate::{Body, Problem, Response, codec};
use method::{before, deadline_exceeded};

impl Steps {
    /// Returns the gRPC target of a request, or `None` if it is not a gRPC call. Also returns
    /// `None` if its headers are malformed, so that the normal HTTP path rejects it.
    #[inline]
    pub(super) fn rpc_for(
        &self,
        request: &Request,
        present: Present,
    ) -> Option<(Arc<Endpoint>, Target)> {
        let shared = &*self.connection.shared;
        let endpoint = shared.rpcs.as_ref()?;
        let target = match endpoint.target(&shared.config.route_root_path, request.uri().path()) {
            Some(target) => target,
            None if self.is_unknown_rpc(request) => Target::Unknown,
            None => return None,
        };
        if self.connection.check_head(request, present).is_some() {
            return None;
        }
        Some((endpoint.clone(), target))
    }

    /// Whether a request has a media type of gRPC, and no route or fallback would take it.
    #[inline]
    fn is_unknown_rpc(&self, request: &Request) -> bool {
        const GRPC: &[u8] = b"application/grpc";
        let shared = &*self.connection.shared;
        let Some(media_type) = request.headers().get(CONTENT_TYPE) else { return false };
        let Some(prefix) = media_type.as_bytes().get(..GRPC.len()) else { return false };
        prefix.eq_ignore_ascii_case(GRPC)
            && shared.fallback.is_none()
            && shared.pipeline.index(request.method(), request.uri().path()).is_none()
    }

    #[inline(never)]
    pub(super) fn call_rpc(
        &self,
        mut request: Request,
        endpoint: Arc<Endpoint>,
        target: Target,
    ) -> Exchange {
        if let Target::Method(rpc) = target
            && !rpc.is_stream
            && request.method() == Method::POST
            && let Some(call) = Unary::of(request.headers())
        {
            return Bridge::serve(self, request, move |bridge, body| {
                shortcut(bridge, body, endpoint, rpc, call)
            });
        }

        // Convert `Content-Type` to lower case, because connectrpc doesn't recognize other
        // spellings.
        if let Some(media) = request.headers_mut().get_mut(CONTENT_TYPE)
            && let Ok(lower) = media.as_bytes().to_ascii_lowercase().try_into()
        {
            *media = lower;
        }
        let deadline = unary::deadline(request.headers());
        let refusal = match target {
            Target::Reflection => self.reflection_refusal(&request),
            Target::Unknown => Some(Problem::new(404).with_detail("the server has no such method")),
            _ => None,
        };
        Bridge::serve(self, request, move |bridge, body| {
            Caller { bridge, endpoint, target, deadline, is_compressed: false }
                .answer(body, refusal)
        })
    }

    /// Returns the error for a reflection request that isn't allowed. Reflection has the same
    /// access rules as the management pages.
    fn reflection_refusal(&self, request: &Request) -> Option<Problem> {
        let shared = &*self.connection.shared;
        let Some(pages) = shared.manage.as_ref().and_then(|manage| manage.pages.as_ref()) else {
            let detail =
                "reflection needs GDD_MANAGE_ENABLE, and no GDD_MANAGE_PORT; use the .proto file";
            return Some(Problem::new(404).with_detail(detail));
        };

        // Find the client behind any trusted proxy. That changes the request, so it needs a copy.
        let mut copy = http::Request::new(());
        copy.headers_mut().clone_from(request.headers());
        copy.uri_mut().clone_from(request.uri());
        *copy.version_mut() = request.version();
        let mut arrival = Arrival::unobserved();
        arrival.notes = shared.pipeline.note_origin(&mut copy, self.connection.peer);
        let peer = arrival.address().unwrap_or(self.connection.peer.ip());

        let (head, ()) = copy.into_parts();
        let status = pages.refusal_status(&head, peer)?;
        Some(Problem::new(status.as_u16()).with_detail(
            "reflection needs GDD_MANAGE_USER and GDD_MANAGE_PASS as Basic authorization; without \
             them, only this machine may use it, in development",
        ))
    }
}

/// Handles a unary call on the fast path, without connectrpc's service. The futures of the rare
/// cases are boxed to keep this one small.
async fn shortcut(
    bridge: Bridge,
    mut body: Body,
    endpoint: Arc<Endpoint>,
    rpc: &'static Rpc,
    Unary { deadline }: Unary,
) -> Response {
    let caller = |bridge| Caller {
        bridge,
        endpoint,
        target: Target::Method(rpc),
        deadline,
        is_compressed: false,
    };
    let bytes = match before(deadline, pin!(codec::collect(&mut body, u64::MAX))).await {
        Some(Ok(bytes)) => bytes,
        Some(Err(rejection)) => {
            return Box::pin(caller(bridge).refuse(rejection.into_problem())).await;
        }
        None => return Box::pin(caller(bridge).refuse(deadline_exceeded())).await,
    };
    let Some(message) = unary::message(&bytes) else {
        return Box::pin(caller(bridge).answer(bytes.into(), None)).await;
    };
    let error = match before(deadline, pin!(method::call(bridge, rpc, message, deadline))).await {
        Some(Ok(Reply { headers, body: Messages::One(message), .. })) => {
            return unary::success(headers, &message);
        }
        Some(Ok(_)) => ConnectError::internal("a unary method has returned a stream"),
        Some(Err(error)) => error,
        None => status::of_problem(None, &deadline_exceeded()),
    };
    Box::pin(unary::failure(error)).await
}

/// The state of one incoming gRPC, gRPC-Web or Connect request, before it becomes an internal HTTP
/// request.
struct Caller {
    bridge: Bridge,
    endpoint: Arc<Endpoint>,
    target: Target,
    deadline: Option<Instant>,
    /// Whether the request message is compressed. It is valid only after the body has been read.
    is_compressed: bool,
}

impl Caller {
    /// Serves the request through connectrpc, unless it has a `refusal` or its body can't be read.
    async fn answer(mut self, mut body: Body, mut refusal: Option<Problem>) -> Response {
        if self.bridge.head.method != Method::POST {
            // Respond with 405 through the server's normal request steps, which answer a CORS
            // preflight themselves.
            let allow = HeaderMap::from_iter([(ALLOW, HeaderValue::from_static("POST"))]);
            let rejection = codec::Rejection::with_headers(Problem::new(405), allow);
            return Box::pin(self.bridge.answer(|_| ready(rejection.into_response()))).await;
        }

        // Read the body here. If connectrpc read it, it would report the server's size and time
        // limits as internal errors.
        if refusal.is_none() && !matches!(self.target, Target::Reflection) {
            let upload = before(self.deadline, pin!(codec::collect(&mut body, u64::MAX))).await;
            match upload {
                Some(Ok(bytes)) => {
                    self.is_compressed =
                        protocols::is_compressed(&self.bridge.head.headers, &bytes);
                    body = bytes.into();
                }
                Some(Err(rejection)) => refusal = Some(rejection.into_problem()),
                None => refusal = Some(deadline_exceeded()),
            }
        }
        if let Some(problem) = refusal {
            return Box::pin(self.refuse(problem)).await;
        }

        let is_stream = self.target.is_stream();
        let endpoint = self.endpoint.clone();
        let headers = self.bridge.head.headers.clone();
        let mut response =
            endpoint.protocols.serve(self.target, headers, body, Box::new(self)).await;
        if is_stream {
            response.extensions_mut().insert(Relayed);
        }
        response
    }

    /// Rejects a call with `problem`. The error passes through the server's normal request steps,
    /// so that metrics count it and it gets the CORS headers that a browser needs.
    async fn refuse(self, problem: Problem) -> Response {
        let request_headers = self.bridge.head.headers.clone();
        let (head, body) = self.bridge.pass(|_| ready(problem.into_response())).await.into_parts();
        let mut error = status::of_response(None, &head, &body.unwrap_or_default());
        if error.code == connectrpc::ErrorCode::NotFound {
            error.code = connectrpc::ErrorCode::Unimplemented;
        }
        let error = error.with_headers(response::metadata(head.headers));
        protocols::finish(error.into_http_response(&request_headers)).await
    }
}

impl Handler for Caller {
    fn call(self: Box<Self>, received: Received) -> BoxFuture<Result<Reply, ConnectError>> {
        Box::pin(async move {
            let Self { bridge, endpoint, target, deadline, is_compressed } = *self;
            let codec = endpoint.codec(bridge.head.uri.path(), received.format);
            let packed = codec.request(received.message);
            if let Target::Method(rpc) = target {
                let packed = Packed { is_compressed, ..packed };
                return codec.reply(method::call_packed(bridge, rpc, packed, deadline).await?);
            }
            // The remaining targets are health checks. Like the HTTP health checks, they bypass the
            // middleware layers.
            let message =
                packed.unpack(u64::MAX).map_err(|problem| status::of_problem(None, &problem))?;
            let probe = Probe::new(&endpoint, &bridge.shared().health, message);
            let stop = bridge.shared().stop_streams.subscribe();
            codec.reply(Reply::new(match target {
                Target::HealthWatch => Messages::Many(Box::pin(probe.watch(stop))),
                _ => Messages::One(Box::pin(probe.check()).await?),
            }))
        })
    }

    fn refused(self: Box<Self>, mut response: Response) -> BoxFuture<Response> {
        Box::pin(async move {
            // As in `refuse`, a 400 passes the server's steps. Only its headers reach the client.
            let inner = self.bridge.pass(|_| ready(Problem::new(400).into_response())).await;
            let (head, _) = inner.into_parts();
            response.headers_mut().extend(response::metadata(head.headers));
            response
        })
    }

    fn converse(self: Box<Self>, requests: MessageStream) -> MessageStream {
        let mut stop = self.bridge.shared().stop_streams.subscribe();
        let stopped = async move { drop(stop.wait_for(|is_stopped| *is_stopped).await) };
        let endpoint = self.endpoint;
        Box::pin(
            requests
                .take_until(stopped)
                .map(move |request| reflection::answer(&endpoint, request?)),
        )
    }
}
