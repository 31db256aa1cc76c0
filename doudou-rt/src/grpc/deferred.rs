//! Postpones decompressing and converting a request message until its caller is authenticated.
//!
//! Middleware layers run before authentication and need the route's URL, but the URL's arguments
//! are fields of the message. So the server *guesses* the URL from the start of the message, and
//! decompresses no more for that than the size limit of any request's headers. If the whole message
//! later gives a different URL, the handler doesn't run, and the call goes through the layers again
//! with the correct URL.

use std::convert::Infallible;
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use futures_util::stream;
use http::header::{CONTENT_LENGTH, CONTENT_TYPE};
use http::request::Parts;
use http_body::Frame;
use http_body_util::StreamBody;

use super::decode::{self, Budget, BudgetShare, Pieces, Value};
use super::error::Error;
use super::packed::Packed;
use super::request::{self, blame};
use super::{Field, Location, MESSAGE, Rpc};
use crate::codec::Rejection;
use crate::codec::arguments::Encoded;
use crate::codec::passed::{FormArguments, Passed, Receive, allowance};
use crate::context::input;
use crate::{Body, Problem};

/// A call whose message must be decompressed or converted after authentication, before the handler
/// can read it.
#[derive(Debug)]
pub(crate) struct Deferred {
    pub(super) rpc: &'static Rpc,
    packed: Packed,
    /// The server's maximum size of a request body, in bytes.
    pub(super) limit: u64,
    pub(crate) guess: Option<Guess>,
    /// The body for the handler, as computed by [`request::content`]. It is set after
    /// authentication.
    content: OnceLock<Bytes>,
}

/// The route's URL as guessed from the start of a message that is not yet fully decoded.
#[derive(Debug, Default)]
pub(crate) struct Guess {
    /// The guessed path and query string, or `None` if the start of the message gives no valid URL.
    pub(crate) url: Option<(String, String)>,
    /// The fully decoded message, set only if the guess proves wrong. The call is then run again
    /// with it.
    pub(crate) correction: OnceLock<Bytes>,
}

impl Guess {
    /// Returns whether the whole `message` gives a valid URL, and that URL is the guessed one.
    fn is_correct(&self, rpc: &Rpc, message: &Bytes) -> bool {
        match request::encode(rpc, message, message) {
            Ok(Encoded { path, query, .. }) => self.url == Some((path, query)),
            Err(_) => false,
        }
    }
}

impl Deferred {
    pub(crate) fn new(
        rpc: &'static Rpc,
        packed: Packed,
        limit: u64,
        guess: Option<Guess>,
    ) -> Arc<Self> {
        Arc::new(Self { rpc, packed, limit, guess, content: OnceLock::new() })
    }

    /// Adjusts the headers of a request that has passed the middleware layers, and returns its new
    /// body. That body is empty until [`open`](Self::open) has run, which generated code calls
    /// first.
    #[inline(never)]
    pub(crate) fn arrive(self: &Arc<Self>, head: &mut Parts) -> Body {
        head.headers.remove(CONTENT_LENGTH);
        let media_type = match self.rpc.content_location() {
            None | Some(Location::Path | Location::Query(_)) => return Body::default(),
            Some(Location::Passed(_)) => {
                head.extensions.insert(Passed(self.clone()));
                return Body::default();
            }
            Some(_) if self.rpc.reads_message => MESSAGE,
            Some(Location::Body { media_type, .. }) => media_type,
        };
        if let Ok(value) = media_type.parse() {
            head.headers.insert(CONTENT_TYPE, value);
        }
        let call = self.clone();
        let frame = async move {
            Ok::<_, Infallible>(Frame::data(call.content.get().cloned().unwrap_or_default()))
        };
        Body::stream(StreamBody::new(stream::once(frame)))
    }

    /// Decompresses the message and converts it to the handler's body. Fails if it is invalid, or
    /// if it gives a different URL from the guessed one that the layers have seen.
    #[inline(never)]
    pub(super) fn open(&self) -> Result<(), Rejection> {
        let message = self.packed.unpack(self.limit)?;
        if let Some(guess) = &self.guess
            && !guess.is_correct(self.rpc, &message)
        {
            let _ = guess.correction.set(message);
            let detail = "the call is repeated with its whole URL";
            return Err(Problem::new(421).with_detail(detail).into());
        }
        let limit = self.rpc.body_limit(self.limit);
        if matches!(self.rpc.content_location(), Some(Location::Passed(_))) {
            input::keep_message(&message, self.rpc, limit);
        }
        let _ = self.content.set(request::content(self.rpc, message, limit)?);
        Ok(())
    }

    /// Returns the form fields that are passed to the handler as values, each with its index in the
    /// request message.
    fn passed(&self) -> impl Iterator<Item = (usize, &'static Field)> {
        let fields = self.rpc.request.1.iter().enumerate();
        fields.filter(|(index, _)| matches!(self.rpc.locations[*index], Location::Passed(_)))
    }

    /// Calls `read` with the occurrences of the form field `name`. Returns `T::default()` if the
    /// method has no such field.
    fn with_field<T: Default>(
        &self,
        name: &str,
        read: impl for<'a> FnOnce(&'static Field, Pieces<'a>, BudgetShare<'a>) -> Result<T, Rejection>,
    ) -> Result<T, Rejection> {
        let Some((index, field)) = self.passed().find(|(_, field)| field.key == name) else {
            return Ok(T::default());
        };
        let Some(message) = self.content.get() else { return Ok(T::default()) };
        // No limit on the JSON size is needed: each scalar takes at least one byte of the message,
        // whose size is already limited.
        let budget = Budget::new(message, u64::MAX);
        let mut pieces_by_field =
            self.rpc.split(message, budget.share()).map_err(Error::rejection)?;
        read(field, pieces_by_field.swap_remove(index), budget.share())
    }
}

impl FormArguments for Deferred {
    fn names(&self) -> Vec<&'static str> {
        self.passed().map(|(_, field)| field.key).collect()
    }

    /// Counts the items of a list field. Returns `None` for an empty list too, because protobuf
    /// can't tell an empty list from an absent one.
    fn count(&self, name: &str) -> Result<Option<usize>, Rejection> {
        self.with_field(name, |field, pieces, share| {
            let value = decode::field(field, pieces, share).map_err(Error::rejection)?;
            let Some(Value::List(items, _)) = value else { return Ok(None) };
            let mut count = 0;
            for item in items {
                item.map_err(|error| blame(field, error))?;
                count += 1;
            }
            if count == 0 { Ok(None) } else { Ok(Some(count)) }
        })
    }

    fn each(&self, name: &str, receive: Receive<'_>) -> Result<(), Rejection> {
        self.with_field(name, |field, pieces, share| request::each(field, pieces, share, receive))
    }

    fn allowance(&self) -> u64 {
        allowance(self.content.get().map_or(0, Bytes::len), self.limit)
    }
}
