//! Methods that send a request and choose how its response is decoded.

use super::Request;
use crate::client::call::Reads;
use crate::client::exchange::ReadMode;
use crate::client::reply::EVENTS;
use crate::client::{Answer, Call, ClientError, Expected, Variant};
use crate::envelope::Envelope;
use crate::{Download, EventStream};
use serde::de::DeserializeOwned;

const DOWNLOAD: Expected = Expected { accept: "*/*", variants: &[streamed("*/*")] };
const EVENT_STREAM: Expected = Expected { accept: EVENTS, variants: &[streamed(EVENTS)] };

const fn streamed(media_type: &'static str) -> Variant {
    Variant { statuses: 200..=299, media_type, streamed: true }
}

impl Request {
    /// Declares the envelope around the result and the errors. For generated code.
    #[doc(hidden)]
    pub fn enveloped(mut self, envelope: &'static Envelope) -> Self {
        self.inner.options.envelope = Some(envelope);
        self
    }

    pub(in crate::client) fn without_envelope(mut self) -> Self {
        self.inner.options.envelope = None;
        self
    }

    /// Sends the request and decodes the response body as JSON.
    ///
    /// # Errors
    ///
    /// Any [`ClientError`] except [`Address`](ClientError::Address).
    pub fn send<T: DeserializeOwned, E>(self) -> Call<T, E> {
        self.send_with(|answer| answer.json()).reading(Reads::Json)
    }

    /// Sends the request and discards the response body.
    ///
    /// # Errors
    ///
    /// As [`send`](Self::send). [`Decode`](ClientError::Decode) reports an HTML page.
    pub fn send_empty<E>(self) -> Call<(), E> {
        self.send_with(|answer| answer.reject_html()).reading(Reads::Nothing)
    }

    /// Sends the request and decodes the response, including its headers, with `read`.
    ///
    /// # Errors
    ///
    /// See [`send`](Self::send).
    pub fn send_with<T, E>(self, read: fn(Answer) -> Result<T, ClientError<E>>) -> Call<T, E> {
        Call::new(self, ReadMode::Whole, read)
    }

    /// Sends the request and returns a download as soon as the response head arrives.
    ///
    /// The body has no total timeout, only an [idle timeout](Self::idle_timeout).
    ///
    /// # Errors
    ///
    /// As [`send`](Self::send), except [`Decode`](ClientError::Decode).
    pub fn send_download<E>(self) -> Call<Download, E> {
        Call::new(self, ReadMode::Declared(&DOWNLOAD), |answer| Ok(answer.download()))
    }

    /// Sends the request and returns an event stream as soon as the response head arrives.
    ///
    /// The timeouts of [`send_download`](Self::send_download) apply.
    ///
    /// # Errors
    ///
    /// Any [`ClientError`] except [`Address`](ClientError::Address).
    pub fn send_events<T, E>(self) -> Call<EventStream<T>, E>
    where
        T: DeserializeOwned + Send + 'static,
    {
        Call::new(self, ReadMode::Declared(&EVENT_STREAM), Answer::events)
    }
}
