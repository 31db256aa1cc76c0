//! Declared statuses, headers and bodies, and the APIs that need them.

mod declared;
mod discord;
mod envelope;
mod error_format;
mod foreign;
mod github;
mod go_doudou;
mod meilisearch;
mod omicron;
mod realworld;
mod registry;
mod taken_names;
mod telegram;

use doudou_rt::client::{ClientError, reqwest};
use doudou_rt::http::HeaderMap;
use serde_json::Value;

use crate::documents::{Direction, Document};

/// A response as it was sent.
struct Raw {
    status: u16,
    headers: HeaderMap,
    body: String,
}

impl Raw {
    /// Sends a request without following redirects or decompressing.
    async fn of(request: reqwest::RequestBuilder) -> Self {
        let client = reqwest::Client::builder().no_proxy().no_gzip();
        let client = client.redirect(reqwest::redirect::Policy::none()).build().unwrap();
        let response = client.execute(request.build().unwrap()).await.unwrap();
        let status = response.status().as_u16();
        let headers = response.headers().clone();
        Self { status, headers, body: response.text().await.unwrap() }
    }

    /// Returns the lines of a header, joined with ` | `.
    fn header(&self, name: &str) -> String {
        let lines = self.headers.get_all(name).iter().map(|line| line.to_str().unwrap());
        lines.collect::<Vec<_>>().join(" | ")
    }

    /// Returns the status, the content type and the body.
    fn line(&self) -> String {
        format!("{} {} {}", self.status, self.header("content-type"), self.body)
            .trim_end_matches(' ')
            .into()
    }

    /// Asserts that the document describes this response for an operation such as `get /users`.
    fn documented(self, document: &str, operation: &str) -> Self {
        let document = Document::new(document);
        let (method, path) = operation.split_once(' ').unwrap();
        let responses = &document.root["paths"][path][method]["responses"];
        let keys = [self.status.to_string(), format!("{}XX", self.status / 100), "default".into()];
        let key = keys.iter().find(|key| responses.get(key).is_some()).unwrap();
        let own = format!("#/paths/{}/{method}/responses/{key}", path.replace('/', "~1"));
        let pointer = &responses[key]["$ref"].as_str().unwrap_or(&own)[1..];
        let response = document.root.pointer(pointer).unwrap();
        for (name, header) in response["headers"].as_object().into_iter().flatten() {
            assert!(
                header["required"] != true || self.headers.contains_key(name),
                "{pointer}: {name}"
            );
        }
        let content_type = self.header("content-type");
        let media_type = content_type.split(';').next().unwrap();
        assert!(self.body.is_empty() || response["content"][media_type].is_object(), "{pointer}");
        if media_type.ends_with("json") {
            let schema = format!("{pointer}/content/{}/schema", media_type.replace('/', "~1"));
            let value: Value = serde_json::from_str(&self.body).unwrap();
            assert_eq!(document.differences(&schema, &value, Direction::Request), [""; 0]);
        }
        self
    }
}

fn with_json(request: reqwest::RequestBuilder, body: &str) -> reqwest::RequestBuilder {
    request.header("content-type", "application/json").body(body.to_owned())
}

/// Unwraps the declared error of a call.
fn declared<E: std::fmt::Debug>(error: ClientError<E>) -> E {
    let ClientError::Service(error) = error else { panic!("{error:?}") };
    error
}
