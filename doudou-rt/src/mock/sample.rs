//! Samples of requests and responses for the documentation page.

use std::collections::HashSet;

use serde_json::{Map, Value};

use super::random::Random;
use super::value::{self, Purpose};

/// Generates the examples that an OpenAPI document lacks. Each comes with the JSON pointer of its
/// parameter, media type or schema.
#[doc(hidden)]
pub fn samples(document: &Value) -> Vec<(String, Value)> {
    let mut samples = Samples { document, all: Vec::new(), shared: HashSet::new() };
    let root = Node { pointer: String::new(), value: document };
    for (_, path) in root.child("paths").members() {
        for (_, operation) in path.members() {
            samples.parameters(&operation.child("parameters"));
            samples.body(&operation.child("requestBody").child("content"));
            samples.responses(&operation.child("responses"));
        }
    }
    samples.all
}

/// A part of the document with its JSON pointer.
struct Node<'a> {
    pointer: String,
    value: &'a Value,
}

impl<'a> Node<'a> {
    fn child(&self, key: &str) -> Self {
        let pointer = format!("{}/{}", self.pointer, key.replace('~', "~0").replace('/', "~1"));
        Self { pointer, value: &self.value[key] }
    }

    fn members(&self) -> impl Iterator<Item = (&'a str, Self)> {
        self.value.as_object().into_iter().flatten().map(|(key, _)| (&**key, self.child(key)))
    }
}

struct Samples<'a> {
    document: &'a Value,
    all: Vec<(String, Value)>,
    /// The pointers of the shared responses that have their samples.
    shared: HashSet<&'a str>,
}

impl<'a> Samples<'a> {
    /// Returns the original of a schema that was simplified for client generators.
    fn exact_schema(&self, schema: &'a Value) -> Option<&'a Value> {
        let target = schema["$ref"]
            .as_str()
            .and_then(|reference| self.document.pointer(reference.get(1..)?));
        target.unwrap_or(schema).get("x-exact-schema")
    }

    /// Adds a sample for a schema, or for an object with a `schema`, unless it has an example.
    fn add(&mut self, node: &Node<'_>, name: &str, purpose: Purpose) -> Option<&mut Value> {
        let members = node.value.as_object()?;
        let schema = members.get("schema").unwrap_or(node.value);
        if members.contains_key("example") || members.contains_key("examples") || is_file(schema) {
            return None;
        }
        let random = Random::new(0).at(&node.pointer);
        let exact = self.exact_schema(schema);
        let value = value::make(self.document, exact.unwrap_or(schema), name, random, purpose);
        // If the schema was simplified to a string or a list of strings, so is the sample.
        let value = match value.ok()? {
            value if exact.is_some() && schema["type"] == "string" => as_text(&value).into(),
            Value::Array(items) if exact.is_some() => items.iter().map(as_text).collect(),
            value => value,
        };
        let (_, sample) = self.all.push_mut((node.pointer.clone(), value));
        Some(sample)
    }

    fn parameters(&mut self, list: &Node<'_>) {
        for (index, value) in list.value.as_array().into_iter().flatten().enumerate() {
            let parameter = Node { pointer: format!("{}/{index}", list.pointer), value };
            let name = value["name"].as_str().unwrap_or_default();
            // Optional parameters stay empty: most are filters that a sample would not match.
            if value["required"] == true && value["schema"].is_object() {
                self.add(&parameter, name, Purpose::Request);
            }
            // The value for the button "Add item".
            self.add(&parameter.child("schema").child("items"), name, Purpose::Request);
        }
    }

    fn body(&mut self, content: &Node<'_>) {
        for (media_type, body) in content.members() {
            if media_type.ends_with("json") || media_type.starts_with("text/") {
                self.add(&body, "text", Purpose::Request);
                continue;
            }
            // A form has an input for each field.
            for (name, field) in body.child("schema").child("properties").members() {
                self.add(&field, name, Purpose::Request);
                self.add(&field.child("items"), name, Purpose::Request);
            }
        }
    }

    fn responses(&mut self, responses: &Node<'a>) {
        for (status, mut response) in responses.members() {
            // A shared response has no status of its own, so its first use provides one.
            if let Some(reference) = response.value["$ref"].as_str()
                && let Some(pointer) = reference.strip_prefix('#')
                && let Some(value) = self.document.pointer(pointer)
            {
                if !self.shared.insert(pointer) {
                    continue;
                }
                response = Node { pointer: pointer.to_owned(), value };
            }
            let content = response.child("content");
            self.add(&content.child("application/json"), "", Purpose::Response);
            let problem = content.child("application/problem+json");
            if let Some(Value::Object(problem)) = self.add(&problem, "", Purpose::Response) {
                adapt_problem(problem, status);
            }
        }
    }
}

/// Makes the sample of a problem fit the status of its response. A status that is no number, such
/// as `default`, counts as 500.
fn adapt_problem(problem: &mut Map<String, Value>, status: &str) {
    let status = status.parse().unwrap_or(http::StatusCode::INTERNAL_SERVER_ERROR);
    problem.insert("status".to_owned(), status.as_u16().into());
    let title = status.canonical_reason().unwrap_or("Error");
    problem.insert("title".to_owned(), title.into());
    problem.remove("instance");
    if status != 400 {
        problem.remove("errors");
    }
}

/// Formats a value as in a header.
fn as_text(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Array(items) => items.iter().map(as_text).collect::<Vec<_>>().join(","),
        value => value.to_string(),
    }
}

/// Whether a schema describes a file or a list of files.
fn is_file(schema: &Value) -> bool {
    schema["format"] == "binary"
        || schema["contentMediaType"] == "application/octet-stream"
        || schema.get("items").is_some_and(is_file)
}
