//! Decodes the events of a response.

use super::parser::{Event, Parser};
use super::{EventStream, StreamError};
use crate::body::shape::{Shape, decode};
use crate::{Body, BoxError, Problem};
use futures_util::stream;
use http_body_util::BodyExt;
use serde::de::DeserializeOwned;

struct Receiver {
    body: Body,
    parser: Parser,
}

impl Receiver {
    /// Returns the data of the next event. An incomplete last event is discarded.
    async fn next(&mut self) -> Result<Option<String>, StreamError> {
        loop {
            while let Some(Event { kind, data }) = self.parser.events.pop_front() {
                match &*kind {
                    "" | "message" => return Ok(Some(data)),
                    "error" => return Err(error(&data)),
                    // Unknown event types are ignored.
                    _ => {}
                }
            }
            let Some(frame) = self.body.frame().await else { return Ok(None) };
            if let Ok(data) = frame.map_err(StreamError::Broken)?.into_data() {
                self.parser.feed(&data).map_err(|error| StreamError::Broken(error.into()))?;
            }
        }
    }
}

fn error(data: &str) -> StreamError {
    match serde_json::from_str::<Problem>(data) {
        Ok(problem) => StreamError::Problem(problem),
        Err(_) => StreamError::Broken(BoxError::from(data)),
    }
}

impl<T: DeserializeOwned> EventStream<T> {
    /// Creates a stream from a response body. With a `shape`, each event has a work limit.
    pub(crate) fn received(body: Body, shape: Option<&'static Shape>) -> Self {
        let receiver = Receiver { body, parser: Parser::default() };
        Self::of(stream::unfold(receiver, move |mut receiver| async move {
            let item = match receiver.next().await.transpose()? {
                Ok(data) => decode(data.as_bytes(), shape).map_err(StreamError::Decode),
                Err(error) => Err(error),
            };
            Some((item, receiver))
        }))
    }
}
