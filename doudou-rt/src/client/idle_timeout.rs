//! An idle timeout for streamed responses.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::Bytes;
use http_body::{Body, Frame, SizeHint};
use tokio::time::{Instant, Sleep, sleep};

/// A body that fails if no data arrives for too long. Only time spent waiting for data counts.
pub(super) struct IdleTimeoutBody {
    body: reqwest::Body,
    timeout: Duration,
    timer: Option<Pin<Box<Sleep>>>,
    /// Whether the timer has been started for the frame that the reader is waiting for.
    is_waiting: bool,
}

impl IdleTimeoutBody {
    pub(super) fn new(body: reqwest::Body, timeout: Duration) -> Self {
        let timeout = timeout.min(super::timeouts::NO_LIMIT);
        Self { body, timeout, timer: None, is_waiting: false }
    }
}

impl Body for IdleTimeoutBody {
    type Data = Bytes;
    type Error = crate::BoxError;

    fn poll_frame(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, crate::BoxError>>> {
        let Self { body, timeout, timer, is_waiting } = self.get_mut();
        if let Poll::Ready(frame) = Pin::new(body).poll_frame(context) {
            *is_waiting = false;
            return Poll::Ready(frame.map(|frame| frame.map_err(Into::into)));
        }

        let timer = timer.get_or_insert_with(|| Box::pin(sleep(*timeout)));
        if !*is_waiting {
            *is_waiting = true;
            timer.as_mut().reset(Instant::now() + *timeout);
        }
        ready!(timer.as_mut().poll(context));
        let text = format!("the response was idle for {timeout:?}; see `idle_timeout`");
        Poll::Ready(Some(Err(io::Error::new(io::ErrorKind::TimedOut, text).into())))
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use http_body_util::{BodyExt, StreamBody};
    use tokio::sync::mpsc;

    #[tokio::test(start_paused = true)]
    async fn a_body_may_be_slow_but_not_stand_still() {
        let (sender, mut receiver) = mpsc::channel::<Bytes>(1);
        let stream = futures_util::stream::poll_fn(move |context| {
            receiver
                .poll_recv(context)
                .map(|bytes| bytes.map(|chunk| Ok::<_, io::Error>(Frame::data(chunk))))
        });
        let body = reqwest::Body::wrap(StreamBody::new(stream));
        let mut body = IdleTimeoutBody::new(body, Duration::from_secs(60));
        tokio::spawn(async move {
            for _ in 0..3 {
                sleep(Duration::from_secs(50)).await;
                sender.send(Bytes::from_static(b"x")).await.unwrap();
            }
            std::future::pending::<()>().await;
        });
        for _ in 0..3 {
            // Time spent by the reader does not count.
            sleep(Duration::from_secs(100)).await;
            body.frame().await.unwrap().unwrap();
        }
        let error = body.frame().await.unwrap().unwrap_err();
        assert_eq!(error.to_string(), "the response was idle for 60s; see `idle_timeout`");
    }
}
