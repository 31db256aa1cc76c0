//! Ends event streams at shutdown. They have no end to wait for, and their clients reconnect.

use std::task::{Context, Poll};
use std::time::{Duration, Instant};

use http::HeaderMap;
use http::header::{CONTENT_LENGTH, CONTENT_TYPE};
use tokio::sync::watch;

use crate::service::BoxFuture;

/// Time for which a stopped stream may still send the events that are ready.
const FLUSH_TIME: Duration = Duration::from_millis(500);

/// The media types of live feeds. NDJSON is omitted because it also carries finite exports.
const TYPES: [&str; 3] =
    [crate::body::events::MESSAGES, "text/event-stream", "multipart/x-mixed-replace"];

/// A response extension for a body that passes an inner event stream on, and ends when that does.
#[cfg(feature = "grpc")]
#[derive(Clone)]
pub(super) struct Relayed;

/// Whether these are the headers of an event stream of unknown length.
pub(crate) fn is_event_stream(headers: &HeaderMap) -> bool {
    let Some(content_type) = headers.get(CONTENT_TYPE) else { return false };
    let Ok(content_type) = content_type.to_str() else { return false };
    let media_type = content_type.split(';').next().unwrap_or_default().trim();
    let is_live_feed = TYPES.iter().any(|feed| media_type.eq_ignore_ascii_case(feed));
    is_live_feed && !headers.contains_key(CONTENT_LENGTH)
}

/// The shutdown state of one event stream.
pub(crate) enum StreamStop {
    Waiting(BoxFuture<()>),
    Stopped(Instant),
}

impl StreamStop {
    /// Creates a state that stops when `signal` is true.
    pub(crate) fn new(mut signal: watch::Receiver<bool>) -> Self {
        Self::Waiting(Box::pin(async move { drop(signal.wait_for(|stopped| *stopped).await) }))
    }

    /// Polls a stream through `next`. After the stop, ends it instead of waiting.
    pub(crate) fn poll_until<T>(
        &mut self,
        context: &mut Context<'_>,
        next: impl FnOnce(&mut Context<'_>) -> Poll<Option<T>>,
    ) -> Poll<Option<T>> {
        if let Self::Waiting(signal) = self
            && signal.as_mut().poll(context).is_ready()
        {
            *self = Self::Stopped(Instant::now());
        }
        match self {
            Self::Waiting(_) => next(context),
            Self::Stopped(since) if since.elapsed() > FLUSH_TIME => Poll::Ready(None),
            Self::Stopped(_) => match next(context) {
                Poll::Pending => Poll::Ready(None),
                ready @ Poll::Ready(_) => ready,
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_live_feeds_are_event_streams() {
        for (content_type, expected) in [
            ("Text/Event-Stream; charset=utf-8", true),
            ("multipart/x-mixed-replace; boundary=frame", true),
            ("application/x-ndjson", false),
        ] {
            let headers = HeaderMap::from_iter([(CONTENT_TYPE, content_type.parse().unwrap())]);
            assert_eq!(is_event_stream(&headers), expected, "{content_type}");
        }
    }
}
