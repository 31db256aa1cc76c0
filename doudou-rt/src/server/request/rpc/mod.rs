//! Serves gRPC, gRPC-Web and Connect: connectrpc speaks the protocol, and the bridge runs the method.

mod method;

use std::future::ready;
use std::sync::Arc;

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
use crate::grpc::protocols::{self, Handler, MessageStream, Messages, Received, Reply, Target};
use crate::grpc::{reflection, response, status};
use crate::server::pipeline::Arrival;
use crate::server::pipeline::headers::Present;
use crate::service::BoxFuture;
use crate::{Body, Problem, Response, codec};

impl Steps {
    /// Returns the target of a request that is a call. The usual steps refuse a malformed head.
    #[inline]
    pub(super) fn rpc_for(
        &self,
        request: &Request,
        present: Present,
    ) -> Option<(Arc<Endpoint>, Target)> {
        let shared = &*self.connection.shared;
        let endpoint = shared.rpcs.as_ref()?;
        let path = request.uri().path();
        let unknown = || {
            let is_grpc =
                request.headers().get(CONTENT_TYPE)?.as_bytes().starts_with(b"application/grpc");
            (is_grpc
                && shared.fallback.is_none()
                && shared.pipeline.index(request.method(), path).is_none())
            .then_some(Target::Unknown)
        };
        let target = endpoint.target(&shared.config.route_root_path, path).or_else(unknown)?;
        self.connection.check_head(request, present).is_none().then(|| (endpoint.clone(), target))
    }

    #[inline(never)]
    pub(super) fn call_rpc(
        &self,
        request: Request,
        endpoint: Arc<Endpoint>,
        target: Target,
    ) -> Exchange {
        let refusal = match target {
            Target::Reflection => self.reflection_refusal(&request),
            Target::Unknown => Some(Problem::new(404).with_detail("the server has no such method")),
            _ => None,
        };
        Bridge::serve(self, request, move |bridge, body| {
            Caller { bridge, endpoint, target }.answer(body, refusal)
        })
    }

    /// Applies the rules of the management pages.
    fn reflection_refusal(&self, request: &Request) -> Option<Problem> {
        let shared = &*self.connection.shared;
        let Some(pages) = shared.manage.as_ref().and_then(|manage| manage.pages.as_ref()) else {
            let detail =
                "reflection needs GDD_MANAGE_ENABLE, and no GDD_MANAGE_PORT; use the .proto file";
            return Some(Problem::new(404).with_detail(detail));
        };
        let mut copy = http::Request::new(());
        copy.headers_mut().clone_from(request.headers());
        copy.uri_mut().clone_from(request.uri());
        *copy.version_mut() = request.version();
        let mut arrival = Arrival::unobserved();
        arrival.notes = shared.pipeline.note_origin(&mut copy, self.connection.peer);
        let peer = arrival.address().unwrap_or(self.connection.peer.ip());
        let status = pages.refusal_status(&copy.into_parts().0, peer)?;
        Some(Problem::new(status.as_u16()).with_detail(
            "reflection needs GDD_MANAGE_USER and GDD_MANAGE_PASS as Basic authorization; if they \
             aren't set, only this machine may use it",
        ))
    }
}

/// One outer request.
struct Caller {
    bridge: Bridge,
    endpoint: Arc<Endpoint>,
    target: Target,
}

impl Caller {
    async fn answer(mut self, mut body: Body, mut refusal: Option<Problem>) -> Response {
        if self.bridge.head.method != Method::POST {
            // The steps answer a CORS preflight.
            let allow = HeaderMap::from_iter([(ALLOW, HeaderValue::from_static("POST"))]);
            let rejection = codec::Rejection::with_headers(Problem::new(405), allow);
            return Box::pin(self.bridge.answer(|_| ready(rejection.into_response()))).await;
        }
        // connectrpc would report the server's limits as internal errors.
        if refusal.is_none() && !matches!(self.target, Target::Reflection) {
            match codec::collect(&mut body, u64::MAX).await {
                Ok(bytes) => body = bytes.into(),
                Err(rejection) => refusal = Some(rejection.into_problem()),
            }
        }
        if let Some(problem) = refusal {
            return Box::pin(self.refuse(problem)).await;
        }
        let is_stream = self.target.is_stream();
        let endpoint = self.endpoint.clone();
        let headers = std::mem::take(&mut self.bridge.head.headers);
        let mut response =
            endpoint.protocols.serve(self.target, headers, body, Box::new(self)).await;
        if is_stream {
            response.extensions_mut().insert(Relayed);
        }
        response
    }

    /// Sends a refusal through the steps, so that it is counted and a browser may read it.
    async fn refuse(self, problem: Problem) -> Response {
        let request = self.bridge.head.headers.clone();
        let (head, body) = self.bridge.pass(|_| ready(problem.into_response())).await.into_parts();
        let mut error = status::of_response(None, &head, &body.unwrap_or_default());
        if error.code == connectrpc::ErrorCode::NotFound {
            error.code = connectrpc::ErrorCode::Unimplemented;
        }
        let error = error.with_headers(response::metadata(head.headers));
        protocols::finish(error.into_http_response(&request)).await
    }
}

impl Handler for Caller {
    fn call(self: Box<Self>, received: Received) -> BoxFuture<Result<Reply, ConnectError>> {
        Box::pin(async move {
            let Self { mut bridge, endpoint, target } = *self;
            let codec = endpoint.codec(bridge.head.uri.path(), received.format);
            let message = codec.request(received.message);
            bridge.head.headers = received.headers;
            if let Target::Method(rpc) = target {
                return codec.reply(method::call(bridge, rpc, message, received.deadline).await?);
            }
            // Like the probes of HTTP, these pass no layer.
            let message = message.map_err(|problem| status::of_problem(None, &problem))?;
            let probe = Probe::new(&endpoint, &bridge.shared().health, message);
            let stop = bridge.shared().stop_streams.subscribe();
            codec.reply(Reply::new(match target {
                Target::HealthWatch => Messages::Many(Box::pin(probe.watch(stop))),
                _ => Messages::One(Box::pin(probe.check()).await?),
            }))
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
