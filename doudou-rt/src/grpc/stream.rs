//! Carries the messages of a stream through the layers, as the body of the route's response.
//!
//! The last envelope is empty, or has problem details. A body that ends without it was cut by the
//! shutdown, and must not look complete to the caller.

use std::task::{Context, Poll, ready};

use bytes::{Bytes, BytesMut};
use connectrpc::ConnectError;
use connectrpc::envelope::Envelope;
use futures_util::{Stream, StreamExt as _, stream};
use http_body::Frame;
use http_body_util::StreamBody;
use serde::Serialize;

use super::encode::Slot;
use super::{Rpc, status};
use crate::body::events::{Item, MESSAGES, X_STREAM_START};
use crate::codec::{self, Rejection, Subscriber};
use crate::{Body, BoxError, EventStream, Problem, Response};

pub(super) fn respond<T: Serialize + 'static>(
    rpc: &'static Rpc,
    mut subscriber: Subscriber,
    status: u16,
    mut events: EventStream<T>,
) -> Result<Response, Rejection> {
    subscriber.check_start(&events)?;
    subscriber.limit_age(&events);
    let start = events.start.take().map(|start| start.id);
    let is_topic = start.is_some();
    let mut id_of = events.id_of.take();
    let mut next = move |context: &mut Context<'_>| -> Poll<Result<Option<Vec<u8>>, Problem>> {
        if let Poll::Ready(problem) = subscriber.poll_expiry(context) {
            return Poll::Ready(Err(problem));
        }
        while let Some(item) = ready!(events.poll_item(context)) {
            let Item { value, source } = item.map_err(crate::StreamError::into_problem)?;
            let Some(value) = value else { continue };
            let id = source.filter(|_| is_topic).map(|source| source.id);
            let id = id.or_else(|| id_of.as_mut().map(|id_of| id_of(&value)));
            let mut message = Vec::with_capacity(128);
            let written = Slot::new(&mut message, &rpc.response.1[0]).put(&value);
            written.map_err(super::error::Error::internal)?;
            Slot::new(&mut message, &rpc.response.1[1]).bytes(id.unwrap_or_default().as_bytes());
            return Poll::Ready(Ok(Some(message)));
        }
        Poll::Ready(Ok(None))
    };
    let mut has_ended = false;
    let frames = stream::poll_fn(move |context| {
        if has_ended {
            return Poll::Ready(None);
        }
        let envelope = match ready!(next(context)) {
            Ok(Some(message)) => Envelope::data(message.into()),
            Ok(None) => Envelope::end_stream(Bytes::new()),
            Err(problem) => Envelope::end_stream(serde_json::to_vec(&problem)?.into()),
        };
        has_ended = envelope.is_end_stream();
        Poll::Ready(Some(Ok::<_, BoxError>(Frame::data(envelope.encode()))))
    });
    let mut response = codec::raw(status, Body::stream(StreamBody::new(frames)))?;
    codec::set_content_type(&mut response, MESSAGES);
    if let Some(id) = start.and_then(|id| id.try_into().ok()) {
        response.headers_mut().insert(X_STREAM_START, id);
    }
    Ok(response)
}

/// Returns the messages in the body of a route's response.
pub(crate) fn messages(
    mut body: impl Stream<Item = Result<Bytes, BoxError>> + Unpin,
) -> impl Stream<Item = Result<Bytes, ConnectError>> {
    let mut received = BytesMut::new();
    stream::poll_fn(move |context| {
        let problem = loop {
            match Envelope::decode_with_limit(&mut received, usize::MAX)? {
                Some(message) if !message.is_end_stream() => {
                    return Poll::Ready(Some(Ok(message.data)));
                }
                Some(end) => {
                    // The access log waits for the end of the body.
                    let _ = body.poll_next_unpin(context);
                    if end.data.is_empty() {
                        return Poll::Ready(None);
                    }
                    break serde_json::from_slice(&end.data).unwrap_or_else(|_| Problem::logged());
                }
                None => {}
            }
            match ready!(body.poll_next_unpin(context)) {
                Some(Ok(bytes)) => received.extend_from_slice(&bytes),
                Some(Err(error)) => break Problem::internal(&*error),
                None => return Poll::Ready(Some(Err(status::shutdown()))),
            }
        };
        Poll::Ready(Some(Err(status::of_problem(None, &problem))))
    })
}
