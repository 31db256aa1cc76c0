//! Runs a call as the request of its route.

use std::time::Instant;

use bytes::Bytes;
use connectrpc::ConnectError;
use http::header::CONTENT_TYPE;

use crate::Problem;
use crate::body::events::MESSAGES;
use crate::codec::Rejection;
use crate::codec::arguments::Encoded;
use crate::context::deadline::X_REQUEST_TIMEOUT;
use crate::grpc::protocols::{Messages, Reply};
use crate::grpc::{Handover, Rpc, request, response, status, stream};
use crate::path::template::probe;
use crate::server::request::bridge::Bridge;
use crate::server::request::exchange::Exchange;
use crate::service::BoxFuture;

pub(super) async fn call(
    bridge: Bridge,
    rpc: &'static Rpc,
    message: Result<Bytes, Problem>,
    deadline: Option<Instant>,
) -> Result<Reply, ConnectError> {
    let exchange = start(bridge, rpc, message, deadline)
        .map_err(|rejection| status::of_problem(None, &rejection.into_problem()))?;
    let Ok(response) = exchange.await;
    let (head, body) = response.into_parts();
    let messages =
        if rpc.is_stream && head.headers.get(CONTENT_TYPE).is_some_and(|own| own == MESSAGES) {
            Ok(Messages::Many(Box::pin(stream::messages(body.into_data()))))
        } else {
            match body.read(u64::MAX).await {
                Ok(body) => response::message(rpc, &head, body).map(Messages::One),
                Err(error) => Err(status::of_problem(None, &Problem::internal(&*error))),
            }
        };
    let headers = response::metadata(head.headers);
    match messages {
        Ok(messages) => Ok(Reply { headers, ..Reply::new(messages) }),
        Err(error) => Err(error.with_headers(headers)),
    }
}

fn start(
    mut bridge: Bridge,
    rpc: &'static Rpc,
    message: Result<Bytes, Problem>,
    deadline: Option<Instant>,
) -> Result<Exchange, Rejection> {
    let limit = bridge.shared().config.body_limit;
    let encode = || bridge.prepare(rpc.route, request::encode(rpc, &message?, limit)?);
    let (request, handover) = match encode() {
        Ok(request) => (request, Handover::Call(rpc, limit)),
        Err(rejection) => {
            let any = Encoded { path: probe(rpc.route.path), query: String::new(), content: None };
            (bridge.prepare(rpc.route, any)?, Handover::Refusal(Box::new(rejection.into_problem())))
        }
    };
    if let Some(deadline) = deadline {
        let millis = deadline.saturating_duration_since(Instant::now()).as_millis();
        bridge.head.headers.insert(X_REQUEST_TIMEOUT, (millis as u64).into());
    }
    Ok(bridge.start(request, move |router, found, mut head, body| -> BoxFuture<_> {
        head.extensions.insert(handover);
        let work = router.call(Some(found), head, body);
        let Some(deadline) = deadline else { return work };
        // connectrpc drops the call at the same instant, which the metrics wouldn't count.
        Box::pin(async move {
            let late = |_| Problem::new(504).with_detail("the deadline has passed").into_response();
            tokio::time::timeout_at(deadline.into(), work).await.unwrap_or_else(late)
        })
    }))
}
