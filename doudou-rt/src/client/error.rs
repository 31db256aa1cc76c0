//! Client errors.

use super::undecoded::Undecoded;
use crate::error::Chain;
use crate::{Error, Problem, ProblemType};
use bytes::Bytes;
use http::{HeaderMap, StatusCode};

/// An error from creating a client.
///
/// `?` converts it to the [`ClientError`] of any method.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum AddressError {
    /// The base URL is missing or invalid.
    #[error("{0}")]
    Url(String),
    /// The builder's settings are incomplete or conflicting.
    #[error("client of `{service}`: {reason}")]
    Builder {
        /// The name of the service.
        service: String,
        /// The problem and how to fix it.
        reason: String,
    },
    /// The HTTP client could not be initialized, for example because CA certificates are missing.
    #[error("{}", Chain(.0))]
    System(#[source] reqwest::Error),
}

/// An error from a call. `E` is the error type that the method declares.
///
/// ```
/// use doudou_rt::client::{AddressError, Client, ClientError};
///
/// let error = Client::new("localhost").unwrap_err();
/// assert!(matches!(error, AddressError::Url(_)));
/// let error = ClientError::<doudou_rt::Error>::from(error);
/// assert!(matches!(error, ClientError::Address(_)));
/// ```
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ClientError<E = Error> {
    /// The client could not be created, or can't use a node's address; nothing was sent.
    #[error(transparent)]
    Address(#[from] AddressError),
    /// An argument could not be encoded; nothing was sent.
    #[error("{0}")]
    Request(String),
    /// The provider gave no token for the [client credentials](super::ClientCredentials); nothing
    /// was sent.
    #[error("couldn't get an access token: {0}")]
    Token(String),
    /// The connection failed, broke or hit a timeout of the HTTP client. The URL in the error has
    /// no query, since it may contain secrets.
    #[error("{}", Chain(.0))]
    Transport(#[source] reqwest::Error),
    /// The call's timeout or an inherited deadline expired.
    #[error("{}", out_of_time(*.attempts))]
    TimedOut {
        /// Number of attempts. 0 means that nothing was sent.
        attempts: u32,
    },
    /// No node of the service is known; none has processed the request.
    #[error("no node of `{service}` is known: {reason}")]
    NoNode {
        /// The name of the service.
        service: String,
        /// Names the provider and suggests what to check.
        reason: String,
    },
    /// A concurrency limit of [`ClientBuilder`](super::ClientBuilder) was reached; nothing was
    /// sent.
    #[error("`{service}` is busy: the client's concurrency limit is reached")]
    Busy {
        /// The name of the service.
        service: String,
    },
    /// Several attempts failed. A declared error is returned as [`Service`](Self::Service) instead.
    #[error("{last}, after {attempts} attempts")]
    Retried {
        /// Number of attempts.
        attempts: u32,
        /// The error of the last attempt.
        last: Box<Self>,
    },
    /// The service returned the error type that the method declares.
    #[error("{0}")]
    Service(E),
    /// The service returned another error. A response without problem details is converted using
    /// its status and the start of its body.
    #[error("the service answered {0}")]
    Problem(Problem),
    /// The call succeeded, but the response does not match the method's return type.
    ///
    /// A body of `null` is accepted for a list or map. A method without a response body gets this
    /// error for an HTML page. JSON, an empty body and a status phrase such as `OK` are not pages,
    /// whatever their content type.
    #[error("couldn't decode the response with status {}: {source}", .status.as_u16())]
    Decode {
        /// The response status.
        status: StatusCode,
        /// The error from decoding the body or a header. Its text names the field.
        source: serde_json::Error,
        /// The headers and the body of the response.
        response: Box<Undecoded>,
    },
}

impl<E: ProblemType> ClientError<E> {
    /// Returns the response status, if a response arrived.
    pub fn status(&self) -> Option<StatusCode> {
        match self {
            Self::Address(_)
            | Self::Request(_)
            | Self::Token(_)
            | Self::Transport(_)
            | Self::TimedOut { .. }
            | Self::NoNode { .. }
            | Self::Busy { .. } => None,
            Self::Retried { last, .. } => last.status(),
            Self::Service(error) => Some(error.to_problem().status),
            Self::Problem(problem) => Some(problem.status),
            Self::Decode { status, .. } => Some(*status),
        }
    }
}

fn out_of_time(attempts: u32) -> String {
    match attempts {
        0 => "the deadline expired before the request was sent".to_owned(),
        1 => "the call timed out".to_owned(),
        _ => format!("the call timed out after {attempts} attempts"),
    }
}

impl<E> ClientError<E> {
    /// Returns the last error of [`Retried`](Self::Retried), or the error itself.
    pub fn last(&self) -> &Self {
        match self {
            Self::Retried { last, .. } => last,
            error => error,
        }
    }

    /// Returns the response body of a [`Problem`](Self::Problem), or of a [`Decode`](Self::Decode)
    /// error. Returns `None` for a streamed body, and for a problem's body above 64 KiB.
    pub fn body(&self) -> Option<&Bytes> {
        match self.last() {
            Self::Problem(problem) => problem.body(),
            Self::Decode { response, .. } => response.body.as_ref(),
            _ => None,
        }
    }

    /// Returns the response headers of the errors that have a [`body`](Self::body).
    pub fn headers(&self) -> Option<&HeaderMap> {
        match self.last() {
            Self::Problem(problem) => problem.headers(),
            Self::Decode { response, .. } => Some(&response.headers),
            _ => None,
        }
    }
}

impl ClientError<Problem> {
    /// Returns the response status of an error that is not yet typed.
    pub(super) fn answered(&self) -> Option<StatusCode> {
        match self.last() {
            Self::Service(problem) | Self::Problem(problem) => Some(problem.status),
            Self::Decode { status, .. } => Some(*status),
            _ => None,
        }
    }

    /// Adds the number of attempts to the error.
    pub(super) fn after(self, attempts: u32) -> Self {
        match self {
            Self::TimedOut { .. } => Self::TimedOut { attempts },
            error if attempts < 2 => error,
            error => Self::Retried { attempts, last: Box::new(error) },
        }
    }

    /// Wraps a transport error without the query and credentials of its URL, which may be secret.
    #[cold]
    pub(super) fn transport(mut error: reqwest::Error) -> Self {
        if let Some(url) = error.url_mut() {
            url.set_query(None);
            url.set_fragment(None);
            super::identity::take_credentials(url);
        }
        // Missing TLS support is recognized by the error's text. `cfg!` can't tell, because another
        // crate may have enabled TLS in reqwest.
        if error.is_connect()
            && let Some(url) = error.url()
            && Chain(&error).to_string().contains("scheme is not http")
        {
            let origin = url.origin().ascii_serialization();
            return AddressError::Url(format!("base URL `{origin}`: {}", super::NEEDS_TLS)).into();
        }
        Self::Transport(error)
    }

    /// Converts a problem to the declared error type where possible.
    pub(super) fn typed<E: ProblemType>(self) -> ClientError<E> {
        match self {
            Self::Address(error) => ClientError::Address(error),
            Self::Request(text) => ClientError::Request(text),
            Self::Token(text) => ClientError::Token(text),
            Self::Transport(error) => ClientError::Transport(error),
            Self::TimedOut { attempts } => ClientError::TimedOut { attempts },
            Self::NoNode { service, reason } => ClientError::NoNode { service, reason },
            Self::Busy { service } => ClientError::Busy { service },
            Self::Retried { attempts, last } => match last.typed() {
                declared @ ClientError::Service(_) => declared,
                last => ClientError::Retried { attempts, last: Box::new(last) },
            },
            Self::Service(problem) | Self::Problem(problem) => match E::from_problem(problem) {
                Ok(declared) => ClientError::Service(declared),
                Err(problem) => ClientError::Problem(problem),
            },
            Self::Decode { status, source, response } => {
                ClientError::Decode { status, source, response }
            }
        }
    }
}
