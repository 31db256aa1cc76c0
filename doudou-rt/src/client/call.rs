//! The future returned by client methods.

use super::exchange::ReadMode;
use super::expected::Substitute;
use super::failure::Failure;
use super::{Answer, ClientError, Request, resume};
use crate::codec::Shape;
use crate::overload::{MIDWAY, X_OVERLOADED};
use crate::{Problem, ProblemType};
use doudou_context::overload::{Harmless, Resource, Ticket, Verdict, harmless};
use http::StatusCode;
use std::fmt;
use std::hash::Hash;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

/// A request in progress, until its response head or body has arrived.
pub(super) type Exchange =
    Pin<Box<dyn Future<Output = Result<Answer, ClientError<Problem>>> + Send>>;

/// A future for the result of a service method.
///
/// Nothing is sent until it is polled. Dropping it cancels the request, but the service may already
/// have processed it.
///
/// Options such as [`timeout`](Self::timeout) have no effect after the first poll.
///
/// All methods share this type and its transport code, which keeps generated clients fast to
/// compile.
#[must_use = "a call does nothing until it is awaited"]
pub struct Call<T, E> {
    state: State,
    shape: Option<&'static Shape>,
    substitute: Option<Substitute>,
    #[cfg_attr(not(feature = "jobs"), allow(dead_code, reason = "only an outbox call needs it"))]
    reads: Reads,
    read: fn(Answer) -> Result<T, ClientError<E>>,
}

/// The work of a call's `read` function.
#[derive(Clone, Copy)]
pub(super) enum Reads {
    Json,
    Nothing,
    Other,
}

/// The side effect that a call may have, which keeps the calling request from being shed.
#[derive(Clone, Copy, PartialEq)]
enum Effect {
    None,
    /// It is retried only after attempts that had no effect.
    Once,
    Repeatable,
}

impl Effect {
    /// Classifies a request, and records its side effect in the ticket of the calling request.
    fn begin(request: &Request) -> Self {
        let method = request.http_method();
        if method.is_safe() {
            return Self::None;
        }
        Ticket::update(Ticket::add_effect);
        if request.options().is_idempotent(method) { Self::Repeatable } else { Self::Once }
    }

    /// Tells the calling request if the call has failed because of an overload.
    #[cold]
    fn fail(self, error: &ClientError<Problem>) {
        let Some(status) = error.answered() else { return };
        let Some(headers) = error.headers() else { return };
        if !Failure::of_answer(status, headers).is_some_and(Failure::is_overload) {
            return;
        }

        // `MIDWAY` says that the last attempt may have had an effect.
        let failed_midway = headers[X_OVERLOADED] == MIDWAY;
        let removes_effect = match self {
            Self::None => false,
            Self::Once => !failed_midway,
            // After a retry, an earlier attempt may have had the effect.
            Self::Repeatable => !failed_midway && !matches!(error, ClientError::Retried { .. }),
        };
        Ticket::update(|ticket| {
            ticket.overload = Some((Resource::Callee, Verdict::Delayed));
            if removes_effect {
                ticket.remove_effect();
            }
        });
    }
}

enum State {
    /// The call has not been polled. The request is `None` only during the transition to `Running`.
    Waiting(Option<Request>, ReadMode),
    Running(Harmless<Exchange>, Effect),
    /// A mock answers the call at its first poll. The text is the reason why the outbox would
    /// refuse the real call, which [`Call::stored_like`] sets.
    Mocked(Exchange, #[cfg_attr(not(feature = "jobs"), allow(dead_code))] Option<Box<str>>),
}

impl<T, E> Call<T, E> {
    pub(super) fn new(
        request: Request,
        mode: ReadMode,
        read: fn(Answer) -> Result<T, ClientError<E>>,
    ) -> Self {
        Self {
            state: State::Waiting(Some(request), mode),
            shape: None,
            substitute: None,
            reads: Reads::Other,
            read,
        }
    }

    pub(super) fn of_mock(
        exchange: Exchange,
        read: fn(Answer) -> Result<T, ClientError<E>>,
    ) -> Self {
        Self {
            state: State::Mocked(exchange, None),
            shape: None,
            substitute: None,
            reads: Reads::Other,
            read,
        }
    }

    /// Makes a mock's call refuse `later` if the real one would. For the code of doudou-link.
    #[doc(hidden)]
    #[cfg_attr(not(feature = "jobs"), allow(unused, clippy::needless_pass_by_value))]
    pub fn stored_like(mut self, real: Self) -> Self {
        #[cfg(feature = "jobs")]
        if let State::Mocked(_, refusal) = &mut self.state
            && let State::Waiting(Some(request), mode) = real.state
        {
            *refusal = super::outbox::store(request, mode).err().map(String::into_boxed_str);
        }
        self
    }

    pub(super) fn reading(self, reads: Reads) -> Self {
        Self { reads, ..self }
    }

    /// Sets the timeout. See [`Request::timeout`].
    pub fn timeout(self, time: Duration) -> Self {
        self.change(|request| request.timeout(time))
    }

    /// Sets the idle timeout of a download or event stream. See [`Request::idle_timeout`].
    pub fn idle_timeout(self, time: Duration) -> Self {
        self.change(|request| request.idle_timeout(time))
    }

    /// Sets the key for consistent hashing. See [`Request::key`].
    pub fn key<K: Hash + ?Sized>(self, key: &K) -> Self {
        self.change(|request| request.key(key))
    }

    /// Sets whether the call is safe to repeat. See [`Request::idempotent`].
    pub fn idempotent(self, idempotent: bool) -> Self {
        self.change(|request| request.idempotent(idempotent))
    }

    /// Returns the response without decoding it. An error response is a
    /// [`Problem`](ClientError::Problem), which has the headers and the body.
    pub fn raw(self) -> Call<Answer, crate::Error> {
        Call {
            state: self.change(Request::without_envelope).state,
            shape: None,
            substitute: None,
            reads: Reads::Other,
            read: Ok,
        }
    }

    /// Changes nothing, because every [`Decode`](ClientError::Decode) error has its response.
    /// Imported clients that users have committed call this.
    #[doc(hidden)]
    pub fn keep_response(self) -> Self {
        self
    }

    /// Makes the call, and returns `None` instead of a [`Decode`](ClientError::Decode) error if the
    /// server answers 204 No Content. Some do that after an update, although they document a result.
    ///
    /// # Errors
    ///
    /// The other errors of the call.
    pub async fn optional(self) -> Result<Option<T>, ClientError<E>>
    where
        E: ProblemType,
    {
        match self.await {
            Err(ClientError::Decode { status, .. }) if status == StatusCode::NO_CONTENT => Ok(None),
            result => result.map(Some),
        }
    }

    /// Reads an undeclared 200 or 201 as the other one, if its body fits. For imported clients.
    #[doc(hidden)]
    pub fn ok_or_created(mut self) -> Self {
        if let State::Waiting(_, ReadMode::Declared(expected)) = &self.state {
            self.substitute = expected.substitute();
        }
        self
    }

    /// Sets the key by which the service recognises a repeat. See [`Request::idempotency_key`].
    pub fn idempotency_key(self, key: &str) -> Self {
        self.change(|request| request.idempotency_key(key))
    }

    /// Stores the call in the transactional outbox instead of sending it. In a transaction, it is
    /// sent if and only if that commits.
    ///
    /// The client must come from [`outbox`](super::outbox), whose worker delivers the call at least
    /// once, with the same idempotency key in each attempt. The result is discarded. A generated mock
    /// gets the call at once.
    ///
    /// # Errors
    ///
    /// Awaiting it fails with `Error::Unsupported`, and stores nothing, if the call has a multipart
    /// form, a streamed result, or a credential in a header, a cookie or the path. Its arguments
    /// have the size limit of any job.
    #[cfg(feature = "jobs")]
    #[doc(alias("transactional outbox", "outbox"))]
    pub fn later(self, db: &crate::db::Db) -> doudou_jobs::Later {
        let job = match self.state {
            State::Waiting(Some(request), mode) => {
                let decode = |answer| match (self.read)(answer) {
                    Err(ClientError::Decode { source, .. }) => Some(source.to_string()),
                    _ => None,
                };
                super::outbox::job(request, mode, self.reads, &decode)
            }
            State::Mocked(_, Some(reason)) => super::outbox::refused(&reason),
            State::Mocked(exchange, None) => {
                drop(futures_util::FutureExt::now_or_never(exchange));
                doudou_jobs::Job::new("doudou.mocked_call", &())
            }
            _ => super::outbox::refused("it has already been sent"),
        };
        job.later(db)
    }

    /// Decodes the response under the work limit. For generated code.
    #[doc(hidden)]
    pub fn limit_work(self, shape: &'static Shape) -> Self {
        Self { shape: Some(shape), ..self }
    }

    /// Declares the statuses and media types of the result. For generated code.
    #[doc(hidden)]
    pub fn expecting(mut self, expected: &'static super::Expected) -> Self {
        if let State::Waiting(_, mode) = &mut self.state {
            *mode = ReadMode::Declared(expected);
        }
        self
    }

    fn change(mut self, change: impl FnOnce(Request) -> Request) -> Self {
        if let State::Waiting(request, _) = &mut self.state {
            *request = request.take().map(change);
        }
        self
    }
}

impl<T, E: ProblemType> Future for Call<T, E> {
    type Output = Result<T, ClientError<E>>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        if let State::Waiting(request, mode) = &mut self.state {
            let mode = *mode;
            if let Some(request) = request.take() {
                let effect = Effect::begin(&request);
                self.state = State::Running(harmless(resume::begin(request, mode)), effect);
            }
        }

        let mut answer = ready!(match &mut self.state {
            State::Running(exchange, _) => Pin::new(exchange).poll(context),
            State::Mocked(exchange, _) => exchange.as_mut().poll(context),
            State::Waiting(..) => Poll::Pending,
        });
        if let (Err(error), State::Running(_, effect)) = (&answer, &self.state) {
            effect.fail(error);
        }

        if let Ok(answer) = &mut answer {
            answer.shape = self.shape;
            // `read` consumes its answer, so the substitute is tried on a copy. If the body doesn't
            // fit, the original is read instead.
            if let Some(substitute) = self.substitute
                && let Some(copy) = answer.copy_as(substitute)
                && let Ok(result) = (self.read)(copy)
            {
                return Poll::Ready(Ok(result));
            }
        }
        Poll::Ready(answer.map_err(ClientError::typed).and_then(self.read))
    }
}

impl<T, E> fmt::Debug for Call<T, E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Call").finish_non_exhaustive()
    }
}
