//! A request as the payload of a job. Later releases must still read this format.

use std::collections::BTreeMap;
use std::time::Duration;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use http::header::{CONTENT_TYPE, HeaderName, HeaderValue};
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

use super::{JSON, Request};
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

impl Stored {
    /// Takes a request whose URL has `skip` bytes before its path. Fails with the reason if it can't
    /// be stored.
    pub(in crate::client) fn new(request: Request, skip: usize) -> Result<Self, String> {
        let mut request = *request.inner;
        if let Some(refused) = request.refused {
            return Err(refused);
        }
        let secret = match request.headers.keys().find(|name| is_credential(name)) {
            Some(name) => Some(format!("the header `{name}`")),
            None if !request.cookies.is_empty() => Some("a cookie".to_owned()),
            None => request.sensitive_path.then(|| "its path".to_owned()),
        };
        if let Some(place) = secret {
            return Err(format!(
                "it may have a credential in {place}, and credentials are never stored. Give them to \
                 the client instead, or make the call from a job"
            ));
        }
        let body =
            match request.body {
                None => None,
                Some(Payload::Form(form)) => Some(Content::Form(split(&form))),
                Some(Payload::Bytes(media_type, bytes)) => {
                    let media_type = request
                        .headers
                        .entry(CONTENT_TYPE)
                        .or_insert(HeaderValue::from_static(media_type));
                    let is_json = media_type.as_bytes().ends_with(b"json");
                    let json = serde_json::from_slice::<Box<RawValue>>(&bytes).ok();
                    // A raw value loses the space around it.
                    let json = json.filter(|json| is_json && json.get().len() == bytes.len());
                    Some(json.map_or_else(
                        || Content::Base64(BASE64_STANDARD.encode(&bytes)),
                        Content::Json,
                    ))
                }
                Some(Payload::Parts(_)) => {
                    return Err(
                        "it has a multipart form. Save the files, and make the call from a job"
                            .to_owned(),
                    );
                }
            };
        let headers = request.headers.iter().map(|(name, value)| {
            // Header parameters are made from text.
            BTreeMap::from([(
                name.to_string(),
                String::from_utf8_lossy(value.as_bytes()).into_owned(),
            )])
        });
        let target = &request.url[skip..];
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
            inner.headers.append(HeaderName::try_from(name).ok()?, value.try_into().ok()?);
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

/// Whether a header's name ends like a secret's, as `x-auth-token` does.
fn is_credential(name: &HeaderName) -> bool {
    doudou_text::secret::is_secret_name(name.as_str())
}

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
