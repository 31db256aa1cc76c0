//! Runs a gRPC call as an internal HTTP request to the method's route.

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
use crate::codec::arguments::Encoded;
use crate::codec::{self, Rejection};
use crate::context::deadline::X_REQUEST_TIMEOUT;
use crate::grpc::deferred::{Deferred, Guess};
use crate::grpc::packed::Packed;
use crate::grpc::protocols::{Messages, Reply};
use crate::grpc::{Handover, Rpc, request, response, status, stream};
use crate::path::template::probe;
use crate::server::request::bridge::Bridge;
use crate::server::request::exchange::Exchange;
use crate::service::BoxFuture;

/// Runs a gRPC call whose request message is uncompressed binary protobuf.
#[inline]
pub(super) fn call(
    bridge: Bridge,
    rpc: &'static Rpc,
    message: Bytes,
    deadline: Option<Instant>,
) -> impl Future<Output = Result<Reply, ConnectError>> {
    let limit = bridge.shared().config.body_limit;
    let encoded = request::encode(rpc, &message, &message);
    let handover = if rpc.reads_message || rpc.content_location().is_none() {
        Handover::Call(rpc, rpc.body_limit(limit))
    } else {
        let packed = Packed::plain(message);
        Handover::Deferred(Deferred::new(rpc, packed, limit, None))
    };
    reply(rpc, start(bridge, rpc, encoded, handover, deadline))
}

/// Runs a gRPC call whose request message may be compressed or JSON.
/// [`deferred`](crate::grpc::deferred) explains how decoding waits for authentication.
pub(super) async fn call_packed(
    bridge: Bridge,
    rpc: &'static Rpc,
    packed: Packed,
    deadline: Option<Instant>,
) -> Result<Reply, ConnectError> {
    if !packed.is_compressed && packed.json.is_none() {
        return call(bridge, rpc, packed.bytes, deadline).await;
    }
    let config = &bridge.shared().config;
    let limit = config.body_limit;
    let head_limit = config.header_limit.min(config.body_limit);
    let run = |bridge, encoded, deferred| {
        reply(rpc, start(bridge, rpc, encoded, Handover::Deferred(deferred), deadline))
    };

    // Without arguments in the URL, the message isn't needed before authentication.
    if !rpc.has_url_arguments() {
        let encoded = request::encode(rpc, &[], &packed.bytes);
        return run(bridge, encoded, Deferred::new(rpc, packed, limit, None)).await;
    }
    // A message that is no larger than a request head is unpacked at once.
    if let Ok(message) = packed.unpack(head_limit) {
        return call(bridge, rpc, message, deadline).await;
    }

    // Otherwise, run the call with a guessed URL, and run it again if the guess proves wrong.
    let guessed = guess_request(&bridge, rpc, &packed, head_limit);
    let url = guessed.as_ref().map(|encoded| (encoded.path.clone(), encoded.query.clone()));
    let deferred = Deferred::new(rpc, packed, limit, Some(Guess { url, ..Guess::default() }));
    let encoded = guessed.unwrap_or_else(|| placeholder(rpc));
    let first_reply = run(bridge.clone(), Ok(encoded), deferred.clone()).await;
    match deferred.guess.as_ref().and_then(|guess| guess.correction.get()) {
        Some(message) => call(bridge, rpc, message.clone(), deadline).await,
        None => first_reply,
    }
}

/// Builds a request from the start of a message, and decompresses at most `limit` bytes for that.
/// Returns `None` if they give no URL that reaches the method's route.
fn guess_request(
    bridge: &Bridge,
    rpc: &'static Rpc,
    packed: &Packed,
    limit: u64,
) -> Option<Encoded> {
    let url_fields = packed.start(limit, &|number| rpc.is_url_field(number));
    let encoded = request::encode(rpc, &url_fields, &packed.bytes).ok()?;
    let reaches_route = bridge.prepare(rpc.route, encoded.clone()).is_ok();
    if reaches_route { Some(encoded) } else { None }
}

/// Waits for the response to the internal request, and converts it to the reply of the call.
#[expect(clippy::manual_async_fn, reason = "an `async fn` would hold the exchange twice")]
#[inline]
fn reply(
    rpc: &'static Rpc,
    mut started: Result<Exchange, Rejection>,
) -> impl Future<Output = Result<Reply, ConnectError>> {
    async move {
        let Ok(response) = match started {
            Ok(ref mut exchange) => exchange.await,
            Err(rejection) => return Err(status::of_problem(None, &rejection.into_problem())),
        };

        let (head, mut body) = response.into_parts();
        let messages = if let Some(body) = body.take_unobserved() {
            response::message(rpc, &head, body).map(Messages::One)
        } else if rpc.is_stream
            && head.headers.get(CONTENT_TYPE).is_some_and(|media_type| media_type == MESSAGES)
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

/// Returns the result of `work`, or `None` if the deadline passes first. The timer is created only
/// if `work` isn't ready at once.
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

pub(super) fn deadline_exceeded() -> Problem {
    Problem::new(504).with_detail("the deadline has passed")
}

/// Returns a placeholder request that matches the method's route, without real arguments. It lets a
/// call with invalid or unknown arguments pass through the layers and authentication.
fn placeholder(rpc: &Rpc) -> Encoded {
    Encoded { path: probe(rpc.route.path), query: String::new(), content: None }
}

/// Starts the internal request of a call. If its arguments are invalid, a placeholder request
/// carries their error, which the caller gets only after authentication.
fn start(
    mut bridge: Bridge,
    rpc: &'static Rpc,
    encoded: Result<Encoded, Rejection>,
    handover: Handover,
    deadline: Option<Instant>,
) -> Result<Exchange, Rejection> {
    let (request, handover) = match encoded.and_then(|encoded| bridge.prepare(rpc.route, encoded)) {
        Ok(request) => (request, handover),
        Err(rejection) => {
            let refusal = Handover::Refusal(Box::new(rejection.into_problem()));
            (bridge.prepare(rpc.route, placeholder(rpc))?, refusal)
        }
    };
    if let Some(deadline) = deadline {
        let millis = deadline.saturating_duration_since(Instant::now()).as_millis();
        bridge.head.headers.insert(X_REQUEST_TIMEOUT, (millis as u64).into());
    }

    Ok(bridge.start(request, move |router, found, mut head, mut body| -> BoxFuture<_> {
        if let Handover::Deferred(deferred) = &handover {
            // Read the original body, which is already in memory, before replacing it. The
            // redaction of secrets only learns of a body that has been read.
            codec::collect(&mut body, u64::MAX).now_or_never();
            body = deferred.arrive(&mut head);
        }
        head.extensions.insert(handover);
        let work = router.call(Some(found), head, body);
        if deadline.is_none() {
            return work;
        }
        // Enforce the deadline here too, so that the metrics count a 504 response. The outer
        // timeout only drops the call, which they wouldn't count.
        Box::pin(
            before(deadline, work)
                .map(|response| response.unwrap_or_else(|| deadline_exceeded().into_response())),
        )
    }))
}
