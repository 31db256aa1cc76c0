//! Runs a call as the request of its route.

use std::future::poll_fn;
use std::task::Poll;
use std::time::Instant;

use bytes::Bytes;
use connectrpc::ConnectError;
use futures_util::FutureExt as _;
use http::header::{CONTENT_TYPE, HeaderMap};
use tokio::time::sleep_until;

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

#[inline]
pub(super) fn call(
    bridge: Bridge,
    rpc: &'static Rpc,
    message: Result<Bytes, Problem>,
    deadline: Option<Instant>,
) -> impl Future<Output = Result<Reply, ConnectError>> {
    let mut started = start(bridge, rpc, message, deadline);
    async move {
        let Ok(response) = match started {
            Ok(ref mut exchange) => exchange.await,
            Err(rejection) => return Err(status::of_problem(None, &rejection.into_problem())),
        };
        let (head, mut body) = response.into_parts();
        let messages = if let Some(body) = body.take_unobserved() {
            response::message(rpc, &head, body).map(Messages::One)
        } else if rpc.is_stream && head.headers.get(CONTENT_TYPE).is_some_and(|own| own == MESSAGES)
        {
            Ok(Messages::Many(Box::pin(stream::messages(body.into_data()))))
        } else {
            match Box::pin(body.read(u64::MAX)).await {
                Ok(body) => response::message(rpc, &head, body).map(Messages::One),
                Err(error) => Err(status::of_problem(None, &Problem::internal(&*error))),
            }
        };
        let headers = response::metadata(head.headers);
        match messages {
            Ok(body) => Ok(Reply { body, headers, trailers: HeaderMap::new(), compress: None }),
            Err(error) => Err(error.with_headers(headers)),
        }
    }
}

/// Returns the result of `work`, or `None` after the deadline. Only work that waits gets a timer.
#[inline]
pub(super) fn before<F: Future + Unpin>(
    deadline: Option<Instant>,
    mut work: F,
) -> impl Future<Output = Option<F::Output>> {
    let mut timer = None;
    poll_fn(move |context| match (work.poll_unpin(context), deadline) {
        (Poll::Pending, Some(deadline)) => {
            let timer = timer.get_or_insert_with(|| Box::pin(sleep_until(deadline.into())));
            timer.poll_unpin(context).map(|()| None)
        }
        (polled, _) => polled.map(Some),
    })
}

pub(super) fn late() -> Problem {
    Problem::new(504).with_detail("the deadline has passed")
}

fn start(
    mut bridge: Bridge,
    rpc: &'static Rpc,
    message: Result<Bytes, Problem>,
    deadline: Option<Instant>,
) -> Result<Exchange, Rejection> {
    let config = &bridge.shared().config;
    let limit = rpc.limit.map_or(config.body_limit, |own| own.min(config.body_limit));
    let encode =
        || bridge.prepare(rpc.route, request::encode(rpc, &message?, limit, config.header_limit)?);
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
        if deadline.is_none() {
            return work;
        }
        // The whole call is dropped at the same instant, which the metrics wouldn't count.
        Box::pin(
            before(deadline, work)
                .map(|response| response.unwrap_or_else(|| late().into_response())),
        )
    }))
}
