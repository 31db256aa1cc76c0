//! A request as the payload of a job. Later releases must still read this format.

use std::collections::BTreeMap;
use std::time::Duration;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use http::header::{CONTENT_TYPE, HeaderName, HeaderValue};
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

use super::{Inner, JSON, Request};
use crate::client::Client;
use crate::client::payload::Payload;

/// Names and values, in their order. Each pair is an object, so that redaction finds its name.
type Pairs = Vec<BTreeMap<String, String>>;

/// A request without its address and credentials.
#[derive(Serialize, Deserialize)]
pub(in crate::client) struct Stored {
    method: String,
    path: String,
    /// Percent-encoded.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    query: Pairs,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    headers: Pairs,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    body: Option<Content>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    idempotent: Option<bool>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    timeout: Option<Duration>,
    /// The hashed key for consistent hashing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    node: Option<u64>,
    /// The hash by which the balancer tells methods apart.
    #[serde(default)]
    route: u64,
    /// Whether the method declares a redirect as a result.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(in crate::client) redirects: bool,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Content {
    Json(Box<RawValue>),
    /// Percent-encoded.
    Form(Pairs),
    Base64(String),
}

impl Content {
    /// Stores a body as JSON if that keeps its exact bytes, and otherwise as base64.
    fn of_bytes(media_type: &HeaderValue, bytes: &[u8]) -> Self {
        // A raw value loses the space around it, which the lengths reveal.
        if media_type.as_bytes().ends_with(b"json")
            && let Ok(json) = serde_json::from_slice::<Box<RawValue>>(bytes)
            && json.get().len() == bytes.len()
        {
            return Self::Json(json);
        }
        Self::Base64(BASE64_STANDARD.encode(bytes))
    }
}

impl Stored {
    /// Converts a request whose path begins at `path_start` in its URL. Fails with the reason if it
    /// can't be stored.
    pub(in crate::client) fn new(request: Request, path_start: usize) -> Result<Self, String> {
        let mut request = *request.inner;
        if let Some(refused) = request.refused {
            return Err(refused);
        }
        if let Some(place) = find_credential(&request) {
            return Err(format!(
                "it may have a credential in {place}, and credentials are never stored. Give them to \
                 the client instead, or make the call from a job"
            ));
        }

        let body = match request.body {
            None => None,
            Some(Payload::Form(form)) => Some(Content::Form(split(&form))),
            Some(Payload::Bytes(default_type, bytes)) => {
                // `Content` has no media type, so it is stored as a header.
                let default_type = HeaderValue::from_static(default_type);
                let media_type = request.headers.entry(CONTENT_TYPE).or_insert(default_type);
                Some(Content::of_bytes(media_type, &bytes))
            }
            Some(Payload::Parts(_)) => {
                let reason =
                    "it has a multipart form. Save the files, and make the call from a job";
                return Err(reason.to_owned());
            }
        };
        let headers = request.headers.iter().map(|(name, value)| {
            // Header parameters are made from text, so the conversion loses nothing.
            let value = String::from_utf8_lossy(value.as_bytes()).into_owned();
            BTreeMap::from([(name.to_string(), value)])
        });
        let target = &request.url[path_start..];
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        Ok(Self {
            method: request.method.to_string(),
            path: path.to_owned(),
            query: split(query),
            headers: headers.collect(),
            body,
            idempotent: request.options.idempotent,
            timeout: request.options.timeout,
            node: request.options.key,
            route: request.options.route,
            redirects: false,
        })
    }

    /// Makes the request again, for the address and with the credentials of `client`. Returns `None`
    /// if it is damaged.
    pub(in crate::client) fn restore(self, client: &Client) -> Option<Request> {
        // Any other beginning could change the host, which would then get the credentials.
        if !self.path.is_empty() && !self.path.starts_with('/') {
            return None;
        }
        let mut request = client.request(self.method.parse().ok()?).literal(&self.path);
        let inner = &mut *request.inner;
        if !self.query.is_empty() {
            inner.url.extend(["?", &join(&self.query)]);
            inner.has_query = true;
        }
        for (name, value) in self.headers.into_iter().flatten() {
            // As a string, text outside ASCII would be refused.
            let value = HeaderValue::try_from(value.into_bytes()).ok()?;
            inner.headers.append(HeaderName::try_from(name).ok()?, value);
        }
        // The media type is among the headers, which take precedence.
        inner.body = match self.body {
            None => None,
            Some(Content::Form(pairs)) => Some(Payload::Form(join(&pairs))),
            Some(Content::Json(json)) => Some(Payload::Bytes(JSON, json.get().to_owned().into())),
            Some(Content::Base64(text)) => {
                Some(Payload::Bytes(JSON, BASE64_STANDARD.decode(text).ok()?.into()))
            }
        };
        let options = &mut inner.options;
        options.idempotent = self.idempotent;
        options.timeout = self.timeout;
        options.key = self.node;
        options.route = self.route;
        Some(request)
    }
}

/// Returns the place in which a request may have a credential, in words for an error message.
fn find_credential(request: &Inner) -> Option<String> {
    if let Some(name) = request.headers.keys().find(|name| is_credential(name)) {
        Some(format!("the header `{name}`"))
    } else if !request.cookies.is_empty() {
        Some("a cookie".to_owned())
    } else if request.sensitive_path {
        Some("its path".to_owned())
    } else {
        None
    }
}

/// Whether a header's name ends like a secret's, as `x-auth-token` does.
fn is_credential(name: &HeaderName) -> bool {
    doudou_text::secret::is_secret_name(name.as_str())
}

/// Splits a query or a urlencoded form into its pairs, without decoding them.
fn split(encoded: &str) -> Pairs {
    let pairs = encoded.split('&').filter(|pair| !pair.is_empty());
    let pairs = pairs.map(|pair| pair.split_once('=').unwrap_or((pair, "")));
    pairs.map(|(name, value)| BTreeMap::from([(name.to_owned(), value.to_owned())])).collect()
}

fn join(pairs: &Pairs) -> String {
    pairs
        .iter()
        .flatten()
        .map(|(name, value)| format!("{name}={value}"))
        .collect::<Vec<_>>()
        .join("&")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_header_with_text_outside_ascii_is_restored() {
        let client = Client::new("http://shop.test").unwrap();
        let request =
            client.request(http::Method::POST).literal("/notes").header("x-name", "jürgen");
        let stored = Stored::new(request, client.base_url().len()).unwrap();
        let restored = stored.restore(&client).expect("the call isn't damaged");
        assert_eq!(restored.inner.headers["x-name"], "jürgen");
    }
}
