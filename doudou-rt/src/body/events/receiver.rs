//! Decodes the events of a response, and resumes the stream of a topic if it breaks.

use doudou_text::backoff;

use super::parser::{Event, Parser};
use super::{EventStream, Item, StreamError, TopicEntry};
use crate::service::BoxFuture;
use crate::{Body, BoxError, Problem};
use futures_util::stream;
use http_body_util::BodyExt;
use serde::de::DeserializeOwned;
use std::time::Duration;

/// The most attempts in a row to resume a stream.
const ATTEMPTS: u32 = 10;
/// The pause before the first attempt. Each later one doubles.
const FIRST_RESUME_DELAY: Duration = Duration::from_millis(250);
const MAX_RESUME_DELAY: Duration = Duration::from_secs(10);
/// The longest `Retry-After` that is awaited before such a pause.
const MAX_RETRY_AFTER: Duration = Duration::from_mins(1);

/// The means to continue the stream of a topic.
pub(crate) struct Resumption {
    /// The id of the last position that was received.
    pub(crate) last_id: String,
    /// Requests the events after an id.
    pub(crate) reopen: Reopen,
    /// Whether each request gets a current token, so that the stream can be resumed after a 401.
    pub(crate) renews_token: bool,
}

type Reopen = Box<dyn FnMut(&str) -> BoxFuture<Result<Body, Refusal>> + Send>;

/// A failed attempt to resume.
pub(crate) struct Refusal {
    pub(crate) error: StreamError,
    /// The wait that a 429 asks for.
    pub(crate) retry_after: Option<Duration>,
}

struct Receiver {
    body: Body,
    parser: Parser,
    resumption: Option<Resumption>,
    /// The attempts to resume since the stream last made progress.
    attempts: u32,
    /// Whether the next event is the first of its response, which only repeats the position.
    is_at_start: bool,
}

/// The way in which a response ended early.
enum Break {
    Final(StreamError),
    Resumable(StreamError),
}

/// Whether another attempt may succeed.
fn is_transient(error: &StreamError) -> bool {
    match error {
        StreamError::Problem(problem) => matches!(problem.status.as_u16(), 429 | 502..=504),
        StreamError::Broken(_) | StreamError::Decode(_) => true,
    }
}

impl Receiver {
    /// Returns the next event of the current response. An incomplete last event is discarded.
    async fn read(&mut self) -> Result<Option<Event>, Break> {
        let broken = |error: BoxError| Break::Resumable(StreamError::Broken(error));
        loop {
            while let Some(event) = self.parser.events.pop_front() {
                match (&*event.kind, &event.data) {
                    ("" | "message", _) => return Ok(Some(event)),
                    ("position", _) => return Ok(Some(Event { data: None, ..event })),
                    ("error", Some(data)) => {
                        return Err(self.classify_error(data, event.id.is_some()));
                    }
                    ("end", _) if self.resumption.is_some() => return Ok(None),
                    // Unknown event types are ignored.
                    _ => {}
                }
            }
            let Some(frame) = self.body.frame().await else {
                // The stream of a topic is complete only with its `end` event.
                if self.resumption.is_some() {
                    return Err(broken("the stream broke off before its end".into()));
                }
                return Ok(None);
            };
            if let Ok(data) = frame.map_err(broken)?.into_data() {
                let too_large = |error| Break::Final(StreamError::Broken(Box::new(error)));
                self.parser.feed(&data).map_err(too_large)?;
            }
        }
    }

    /// Converts an `error` event. The service gives it an id if the stream can't be resumed.
    fn classify_error(&self, data: &str, has_id: bool) -> Break {
        let Ok(problem) = serde_json::from_str::<Problem>(data) else {
            return Break::Final(StreamError::Broken(BoxError::from(data)));
        };
        let renews_token =
            self.resumption.as_ref().is_some_and(|resumption| resumption.renews_token);
        let new_token_may_help = renews_token && problem.status == 401;
        let error = StreamError::Problem(problem);
        if !has_id && (new_token_may_help || is_transient(&error)) {
            Break::Resumable(error)
        } else {
            Break::Final(error)
        }
    }

    /// Returns the next event, and resumes the stream if it breaks. Only events of a topic keep
    /// their ids.
    async fn next(&mut self) -> Result<Option<Event>, StreamError> {
        loop {
            match self.read().await {
                Ok(Some(mut event)) => {
                    let made_progress = !self.is_at_start;
                    self.is_at_start = false;
                    if made_progress {
                        self.attempts = 0;
                    }
                    match (&mut self.resumption, &event.id) {
                        (Some(resumption), Some(id)) => resumption.last_id.clone_from(id),
                        _ => event.id = None,
                    }
                    return Ok(Some(event));
                }
                Ok(None) => return Ok(None),
                Err(Break::Final(error)) => return Err(error),
                Err(Break::Resumable(error)) => Box::pin(self.resume(error)).await?,
            }
        }
    }

    /// Replaces the response. Fails with the last error if that isn't possible.
    async fn resume(&mut self, mut error: StreamError) -> Result<(), StreamError> {
        self.body = Body::empty();
        self.parser = Parser::default();
        self.is_at_start = true;
        let mut retry_after = Duration::ZERO;
        while let Some(Resumption { last_id, reopen, .. }) = &mut self.resumption
            && self.attempts < ATTEMPTS
        {
            let pause = backoff::exponential(FIRST_RESUME_DELAY, self.attempts, MAX_RESUME_DELAY);
            self.attempts += 1;
            // The readers of a stopped replica must not all return at the same moment.
            tokio::time::sleep(retry_after + backoff::with_jitter(pause, 0.5)).await;
            match reopen(last_id).await {
                Ok(body) => {
                    self.body = body;
                    return Ok(());
                }
                Err(refusal) if is_transient(&refusal.error) => {
                    error = refusal.error;
                    let asked = refusal.retry_after.filter(|asked| *asked <= MAX_RETRY_AFTER);
                    retry_after = asked.unwrap_or_default();
                }
                Err(refusal) => return Err(refusal.error),
            }
        }
        Err(error)
    }
}

impl<T: DeserializeOwned> EventStream<T> {
    /// Creates a stream from a response body. `decode` reads the JSON of an event.
    pub(crate) fn received(
        body: Body,
        decode: impl Fn(&[u8]) -> serde_json::Result<T> + Copy + Send + 'static,
        resumption: Option<Resumption>,
    ) -> Self {
        let receiver = Receiver {
            body,
            parser: Parser::default(),
            resumption,
            attempts: 0,
            is_at_start: true,
        };
        Self::of_items(stream::unfold(receiver, move |mut receiver| async move {
            let item = match receiver.next().await {
                Ok(Some(event)) => decode_event(event, decode),
                Ok(None) => return None,
                Err(error) => Err(error),
            };
            Some((item, receiver))
        }))
    }
}

fn decode_event<T>(
    event: Event,
    decode: impl Fn(&[u8]) -> serde_json::Result<T>,
) -> Result<Item<T>, StreamError> {
    let Event { data, id, origin, .. } = event;
    let value = match data {
        Some(data) => Some(decode(data.as_bytes())?),
        None => None,
    };
    let source = id.map(|id| Box::new(TopicEntry { id, origin, json: None }));
    Ok(Item { value, source })
}
