//! The OpenAPI documents of the services, as this server serves them.

use std::sync::OnceLock;

use bytes::Bytes;
use doudou_text::yaml;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::value::RawValue;
use serde_json::{Value, json};

use super::with_type;
use crate::path::RootPath;
use crate::{Description, Problem, Response, mock};

/// All characters except the unreserved ones of RFC 3986.
const ENCODED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// The document of a service.
pub(super) struct Document {
    /// Display name: the name of the service.
    pub(super) name: String,
    /// Encoded relative path without extension, used when there are several documents.
    place: String,
    /// The document as served at `openapi.json`.
    pub(super) unnamed: Served,
    /// The document as served at [`path`](Self::path), which is one folder deeper.
    pub(super) named: Served,
    samples: OnceLock<String>,
}

impl Document {
    /// Returns the relative path for the format `json` or `yaml`.
    pub(super) fn path(&self, form: &str) -> String {
        format!("{}.{form}", self.place)
    }

    /// Returns the samples for the documentation page, as JSON. They are created on first use.
    pub(super) fn samples(&self) -> &str {
        self.samples.get_or_init(|| {
            let document = serde_json::from_str(self.named.source).unwrap_or_default();
            json!(mock::samples(&document)).to_string()
        })
    }
}

/// A document with the server URLs for one location. Both formats are created on first use.
pub(super) struct Served {
    source: &'static str,
    servers: Vec<String>,
    json: OnceLock<Bytes>,
    yaml: OnceLock<Bytes>,
}

impl Served {
    fn new(source: &'static str, servers: Vec<String>) -> Self {
        Self { source, servers, json: OnceLock::new(), yaml: OnceLock::new() }
    }

    fn text(&self) -> &Bytes {
        self.json.get_or_init(|| with_servers(&self.servers, self.source))
    }

    pub(super) fn json(&self) -> Response {
        with_type("application/json", self.text().clone())
    }

    /// The document as YAML (RFC 9512).
    pub(super) fn yaml(&self) -> Response {
        let yaml = match self.yaml.get() {
            Some(yaml) => yaml.clone(),
            None => match yaml::from_json(self.text()) {
                Ok(yaml) => self.yaml.get_or_init(|| yaml.into()).clone(),
                Err(error) => return Problem::internal(&error).into_response(),
            },
        };
        with_type("application/yaml", yaml)
    }
}

/// The documents of the services that have one. A name that is used again gets a number.
pub(super) fn all(services: &[Description], root: &RootPath, has_own_port: bool) -> Vec<Document> {
    let mut documents: Vec<Document> = Vec::new();
    for service in services {
        let Some(text) = service.openapi else { continue };
        let name = unused_name(service.name, &documents);
        let place = format!("openapi/{}", utf8_percent_encode(&name, ENCODED));
        let unnamed = Served::new(text, server_urls("..", root, has_own_port));
        let named = Served::new(text, server_urls("../..", root, has_own_port));
        documents.push(Document { name, place, unnamed, named, samples: OnceLock::new() });
    }
    documents
}

/// Returns the first of `name`, `name-2`, `name-3` and so on that no document has.
fn unused_name(name: &str, documents: &[Document]) -> String {
    let mut candidate = name.to_owned();
    let mut number = 1;
    while documents.iter().any(|document| document.name == candidate) {
        number += 1;
        candidate = format!("{name}-{number}");
    }
    candidate
}

/// Returns the server URLs of a document from which `relative_url` leads to the services.
///
/// The first server URL is relative to the document, so it holds behind a proxy that strips a
/// prefix. It is omitted if the pages have their own port. The root path follows, for saved copies.
fn server_urls(relative_url: &str, root: &RootPath, has_own_port: bool) -> Vec<String> {
    let mut urls = Vec::new();
    if !has_own_port {
        urls.push(relative_url.to_owned());
    }
    if !root.is_empty() {
        urls.push(root.as_str().to_owned());
    }
    urls
}

/// Sets the document's server URLs.
///
/// A document that lists a server other than `/`, or that cannot be parsed, is returned unchanged.
fn with_servers(urls: &[String], text: &'static str) -> Bytes {
    #[derive(Deserialize)]
    struct Top<'a> {
        #[serde(rename = "openapi")]
        _openapi: IgnoredAny,
        #[serde(borrow)]
        servers: Option<&'a RawValue>,
    }

    #[derive(Deserialize)]
    struct Host {
        url: String,
    }

    let unchanged = Bytes::from_static(text.as_bytes());
    if urls.is_empty() {
        return unchanged;
    }
    let Ok(Top { servers: old, .. }) = serde_json::from_str(text) else { return unchanged };
    let servers: Value = urls.iter().map(|url| json!({ "url": url })).collect();
    let Some(old) = old.map(RawValue::get) else {
        let text = text.trim_end();
        // The text is a non-empty object, so a member can be appended.
        let open = text.strip_suffix('}').unwrap_or(text);
        return Bytes::from(format!("{open},\"servers\":{servers}}}"));
    };
    match serde_json::from_str::<Vec<Host>>(old) {
        Ok(hosts) if hosts.iter().all(|host| host.url == "/") => {
            // `old` borrows from `text`.
            let start = old.as_ptr() as usize - text.as_ptr() as usize;
            let (before, rest) = text.split_at(start);
            Bytes::from(format!("{before}{servers}{}", &rest[old.len()..]))
        }
        _ => unchanged,
    }
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::path::Path;

    use super::*;

    fn served(root: &str, text: &'static str) -> String {
        let services = [Description { name: "", routes: &[], openapi: Some(text), peer: false }];
        let documents = all(&services, &root.parse().unwrap(), true);
        String::from_utf8(documents[0].unnamed.text().to_vec()).unwrap()
    }

    #[test]
    fn on_a_separate_port_the_server_url_is_the_root_path() {
        for (text, expected) in [
            (
                r#"{"openapi":"3.0.3", "servers": [ {"url": "/"} ], "paths":{"/b":{},"/a":{}}}"#,
                r#"{"openapi":"3.0.3", "servers": [{"url":"/api"}], "paths":{"/b":{},"/a":{}}}"#,
            ),
            (
                r#"{"openapi":"3.1.1","servers":[],"paths":{}}"#,
                r#"{"openapi":"3.1.1","servers":[{"url":"/api"}],"paths":{}}"#,
            ),
            (
                "{\"openapi\":\"3.0.3\",\"paths\":{\"/\":{}}}\n",
                r#"{"openapi":"3.0.3","paths":{"/":{}},"servers":[{"url":"/api"}]}"#,
            ),
        ] {
            assert_eq!(served("/api", text), expected);
            assert_eq!(served("", text), text);
        }
    }

    #[test]
    fn a_document_that_names_servers_itself_keeps_them() {
        for text in [
            r#"{"openapi":"3.0.3","servers":[{"url":"https://example.com/v1"}]}"#,
            r#"{"openapi":"3.0.3","servers":[{"url":"/"},{"url":"https://example.com"}]}"#,
            r#"{"openapi":"3.0.3","servers":7}"#,
            "{}",
            "not a document",
        ] {
            assert_eq!(served("/api", text), text);
        }
    }

    #[test]
    fn every_document_has_a_path_of_its_own() {
        let names = ["Users", "Users", "", "Größe", "../x"];
        let services =
            names.map(|name| Description { name, routes: &[], openapi: Some("{}"), peer: false });
        let documents = all(&services, &RootPath::default(), false);
        let paths: Vec<String> = documents.iter().map(|document| document.path("json")).collect();
        let expected = [
            "openapi/Users.json",
            "openapi/Users-2.json",
            "openapi/.json",
            "openapi/Gr%C3%B6%C3%9Fe.json",
            "openapi/..%2Fx.json",
        ];
        assert_eq!(paths, expected);
    }

    #[test]
    fn runtime_yaml_matches_the_build_script_output() {
        let as_yaml = |json: &str| yaml::from_json(json.as_bytes()).unwrap();
        let cases = Path::new(env!("CARGO_MANIFEST_DIR")).join("../tests/http/cases");
        let mut count = 0;
        for case in fs::read_dir(cases).unwrap() {
            let case = case.unwrap().path();
            let json = fs::read_to_string(case.join("openapi.json"));
            let expected = fs::read_to_string(case.join("openapi.yaml"));
            let (Ok(json), Ok(expected)) = (json, expected) else { continue };
            assert_eq!(as_yaml(&json), expected, "{}", case.display());
            count += 1;
        }
        assert!(count > 0, "no case has a document in both forms");
    }
}
