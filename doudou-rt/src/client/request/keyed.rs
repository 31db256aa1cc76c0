//! The header `Idempotency-Key`.

use http::StatusCode;

use super::{Prepared, Request};
use crate::client::failure::{self, Failure};
use crate::context::idempotency_key::{self, IDEMPOTENCY_KEY};
use crate::envelope::real_status;

impl Request {
    /// Sets the header `Idempotency-Key`, which a service uses to recognise a repeated request.
    ///
    /// A method with `#[idempotency_key]` gets a random key for each call. Set one to repeat a call
    /// yourself. The call fails unless the key has 1 to 255 printable ASCII characters.
    ///
    /// A key alone doesn't allow retries, because the service may ignore it; see
    /// [`idempotent`](Self::idempotent).
    pub fn idempotency_key(mut self, key: &str) -> Self {
        match idempotency_key::encode(key) {
            Some(value) => drop(self.inner.headers.insert(IDEMPOTENCY_KEY, value)),
            None => self.refuse(&idempotency_key::RULE),
        }
        self
    }

    /// Adds a key that doesn't allow overlapping attempts, because the method declares none.
    #[cfg(any(feature = "jobs", test))]
    pub(in crate::client) fn spare_key(mut self, key: &str) -> Self {
        self.inner.options.has_spare_key = true;
        self.idempotency_key(key)
    }

    /// Adds a random key and allows retries. For generated code.
    #[doc(hidden)]
    pub fn with_new_idempotency_key(self) -> Self {
        self.idempotency_key(&idempotency_key::random()).idempotent(true)
    }
}

impl Prepared {
    pub(in crate::client) fn has_idempotency_key(&self) -> bool {
        self.headers.contains_key(IDEMPOTENCY_KEY)
    }

    /// Classifies a response to this request. Returns `None` if a retry would not help.
    pub(in crate::client) fn failure(&self, response: &reqwest::Response) -> Option<Failure> {
        let headers = response.headers();
        let status = real_status(response.status(), headers);
        if status == StatusCode::CONFLICT && self.has_idempotency_key() {
            // An earlier attempt is still running, and all nodes would say so.
            return failure::retry_after(headers).map(Failure::TooMany);
        }
        Failure::of_answer(status, headers)
    }
}
