//! Fake data for one of several responses of a method.

use serde::de::DeserializeOwned;
use serde_json::Value;

use super::random::Random;
use super::value::{self, Purpose};
use super::{Answer, Mock, MockError};

impl Mock {
    /// Generates the body with this status and media type.
    ///
    /// # Errors
    /// See [`answer`](Self::answer).
    pub fn body_of<T: DeserializeOwned>(
        &self,
        method: &str,
        status: &str,
        media_type: &str,
    ) -> Result<Answer<T>, MockError> {
        let schema = &self.response(method, status)["content"][media_type]["schema"];
        let event = schema.pointer("/properties/data/x-contentSchema");
        self.generate(method, method, event.unwrap_or(schema))
    }

    /// Generates a header of the response with this status and media type.
    ///
    /// # Errors
    /// See [`answer`](Self::answer).
    pub fn header_of<T: DeserializeOwned>(
        &self,
        method: &str,
        status: &str,
        media_type: &str,
        name: &str,
    ) -> Result<Answer<T>, MockError> {
        let schema = &self.response(method, status)["headers"][name]["schema"];
        let is_free_text = schema["type"] == "string" && schema.get("example").is_none();
        if name.eq_ignore_ascii_case("content-type") && is_free_text {
            return Answer::new(method, Ok(concrete(media_type).into()));
        }
        self.generate(method, name, schema)
    }

    fn response(&self, method: &str, status: &str) -> &Value {
        value::responses(&self.document, method)
            .and_then(|responses| responses.get(status))
            .unwrap_or(&Value::Null)
    }

    fn generate<T: DeserializeOwned>(
        &self,
        method: &str,
        name: &str,
        schema: &Value,
    ) -> Result<Answer<T>, MockError> {
        let random = Random::new(self.seed).at(method).at(name);
        Answer::new(method, value::make(&self.document, schema, name, random, Purpose::Mock))
    }
}

/// Returns the download of a mock with a declared media type or range.
pub fn download_as(media_type: &str) -> crate::Download {
    super::download().with_content_type(concrete(media_type))
}

/// Returns a media type in a range. The subtype `example` is valid for every type (RFC 4735).
fn concrete(range: &str) -> String {
    range.replace("*/*", "text/plain").replace("/*", "/example")
}
