//! Fake data for generated mocks, derived from the OpenAPI document of a service.
//!
//! The data is generated as JSON and then deserialised, so it works with private fields and always
//! matches the document. It depends only on the seed, the method name and the position in the
//! schema. Repeated calls return the same data, and adding a method changes no other data.
//!
//! An `example` in the document takes precedence. Other strings follow their `pattern`, format or
//! property name, and are fictitious: `ada.maple@example.com`. Maps have their minimum size.
//! Recursive types end early, with `null` options and the shortest lists allowed.

mod declared;
mod pattern;
mod random;
mod sample;
mod sample_text;
mod schema;
#[cfg(test)]
mod tests;
mod text;
mod value;

use std::fmt;
use std::marker::PhantomData;

#[doc(hidden)]
pub use declared::download_as;
#[doc(hidden)]
pub use sample::samples;
use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::Download;

/// Generates the responses of a mock.
#[derive(Debug, Clone)]
#[doc(hidden)]
pub struct Mock {
    document: Value,
    seed: u64,
}

impl Mock {
    /// Parses the OpenAPI document of a service. The seed selects the data.
    ///
    /// # Errors
    /// The text isn't JSON.
    pub fn new(document: &str, seed: u64) -> Result<Self, MockError> {
        let document = serde_json::from_str(document).map_err(MockError::Document)?;
        Ok(Self { document, seed })
    }

    /// Generates the response of a method and checks that it deserialises as `T`.
    ///
    /// # Errors
    /// Fails if the document has no finite response for the method, or if `T` doesn't match it.
    pub fn answer<T: DeserializeOwned>(&self, method: &str) -> Result<Answer<T>, MockError> {
        Answer::new(method, value::answer(&self.document, method, self.seed))
    }

    /// Generates a response header of a method and checks that it deserialises as `T`.
    ///
    /// # Errors
    /// See [`answer`](Self::answer).
    pub fn header<T: DeserializeOwned>(
        &self,
        method: &str,
        name: &str,
    ) -> Result<Answer<T>, MockError> {
        Answer::new(method, value::header(&self.document, method, name, self.seed))
    }
}

/// Returns the download of a mock: a short plain text.
#[doc(hidden)]
pub fn download() -> Download {
    Download::new("made up\n").with_file_name("mock.txt").with_content_type("text/plain")
}

/// A generated response that is known to deserialise as `T`.
#[doc(hidden)]
pub struct Answer<T> {
    value: Value,
    result: PhantomData<fn() -> T>,
}

impl<T: DeserializeOwned> Answer<T> {
    fn new(method: &str, value: Result<Value, String>) -> Result<Self, MockError> {
        let no_data = |reason| MockError::NoData { method: method.to_owned(), reason };
        let answer = Self { value: value.map_err(no_data)?, result: PhantomData };
        match answer.read() {
            Ok(_) => Ok(answer),
            Err(error) => Err(unreadable(method, error)),
        }
    }

    /// Returns the response, which is the same on every call.
    ///
    /// # Panics
    /// Panics only if the `Deserialize` implementation of `T` isn't deterministic.
    pub fn get(&self) -> T {
        match self.read() {
            Ok(value) => value,
            Err(error) => panic!("a mock's answer can't be read a second time: {error}"),
        }
    }

    fn read(&self) -> Result<T, serde_path_to_error::Error<serde_json::Error>> {
        serde_path_to_error::deserialize(&self.value)
    }
}

// Deriving `Clone` and `Debug` would require them of `T`.
impl<T> Clone for Answer<T> {
    fn clone(&self) -> Self {
        Self { value: self.value.clone(), result: PhantomData }
    }
}

impl<T> fmt::Debug for Answer<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Answer").field(&self.value).finish()
    }
}

/// An error in creating a mock.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum MockError {
    /// The OpenAPI document isn't JSON.
    #[error("the OpenAPI document isn't JSON: {0}; rebuild the service")]
    Document(serde_json::Error),
    /// No value can be generated from the document.
    #[error("there is no fake data for `{method}`: {reason}")]
    NoData {
        /// The name of the method.
        method: String,
        /// The reason why no value can be generated.
        reason: String,
    },
    /// The result type of a method doesn't match the document.
    #[error(
        "the fake data for `{method}` doesn't match its result type at `{place}`: {reason}; \
         describe the type's JSON with `extern_type` in build.rs, give it a pattern or an \
         `#[example]`, or implement the trait yourself"
    )]
    Unreadable {
        /// The name of the method.
        method: String,
        /// The path in the data, such as `users[0].email`; `.` is the root.
        place: String,
        /// The deserialisation error.
        reason: serde_json::Error,
    },
}

fn unreadable(method: &str, error: serde_path_to_error::Error<serde_json::Error>) -> MockError {
    let place = error.path().to_string();
    MockError::Unreadable { method: method.to_owned(), place, reason: error.into_inner() }
}
