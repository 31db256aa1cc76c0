//! Describes the responses that share a status as one OpenAPI response.

use std::collections::{BTreeSet, HashMap};

use super::node::{Node, object};
use super::schema::{Metadata, Schemas};
use crate::model::{BodyFormat, Field, Reply, Type};

/// The headers of one possible response, and the schema for each of its media types.
#[derive(Default)]
pub(super) struct Alternative<'a> {
    pub(super) headers: Vec<&'a Field>,
    pub(super) content: Vec<(String, Node)>,
}

impl<'a> Alternative<'a> {
    pub(super) fn body(media_type: &str, schema: Node) -> Self {
        Self { headers: Vec::new(), content: vec![(media_type.to_owned(), schema)] }
    }

    pub(super) fn of(schemas: Schemas<'_>, reply: &'a Reply) -> Self {
        let mut content = Vec::new();
        if let Some(body) = &reply.body {
            let schema = match reply.format {
                BodyFormat::Bytes => schemas.schema(&Type::Bytes),
                _ => schemas.value(&body.ty.ty, &about(body)),
            };
            for media_type in reply.media_types() {
                content.push((media_type, schema.clone()));
            }
        }
        Self { headers: reply.headers.iter().collect(), content }
    }
}

fn about(field: &Field) -> Metadata<'_> {
    Metadata { example: field.example.as_ref(), ..Metadata::default() }
}

/// Returns the response that allows each of the alternatives.
pub(super) fn merged(schemas: Schemas<'_>, description: &str, all: &[Alternative<'_>]) -> Node {
    let mut response = object().with("description", description);
    for (name, members) in [("headers", headers(schemas, all)), ("content", content(all))] {
        if !members.is_empty() {
            response.set(name, Node::Object(members));
        }
    }
    response
}

/// Describes each header of the alternatives once, with the spelling and docs of its first use.
fn headers(schemas: Schemas<'_>, all: &[Alternative<'_>]) -> Vec<(String, Node)> {
    let fields = || all.iter().flat_map(|one| one.headers.iter().copied());
    let mut by_name: HashMap<String, Vec<&Field>> = HashMap::new();
    for field in fields() {
        by_name.entry(field.wire.to_ascii_lowercase()).or_default().push(field);
    }

    let mut described: Vec<(String, Node)> = Vec::new();
    for field in fields() {
        let Some(uses) = by_name.remove(&field.wire.to_ascii_lowercase()) else { continue };
        let mut header = object();
        if !field.docs.is_empty() {
            header.set("description", &field.docs);
        }
        if field.deprecated {
            header.set("deprecated", true);
        }
        // A header is required only if every alternative requires it.
        let required = uses.iter().filter(|field| super::is_required(&field.ty.ty, &field.rules));
        if required.count() >= all.len() {
            header.set("required", true);
        }
        let types =
            uses.iter().map(|field| super::text_schema(schemas, &field.ty.ty, &about(field)));
        described.push((field.wire.clone(), header.with("schema", any_of(types))));
    }
    described
}

/// Describes each media type of the alternatives once, with all the schemas that it may have.
fn content(all: &[Alternative<'_>]) -> Vec<(String, Node)> {
    let bodies = || all.iter().flat_map(|one| &one.content);
    let mut content: Vec<(String, Node)> = Vec::new();
    for (media_type, _) in bodies() {
        if content.iter().all(|(known, _)| known != media_type) {
            let same = bodies().filter(|(other, _)| other == media_type);
            let schema = any_of(same.map(|(_, schema)| schema.clone()));
            content.push((media_type.clone(), object().with("schema", schema)));
        }
    }
    content
}

/// Returns the union of the distinct schemas; a single one is returned as it is.
pub(super) fn any_of(schemas: impl Iterator<Item = Node>) -> Node {
    let mut distinct: Vec<_> = schemas.collect();
    let mut seen = BTreeSet::new();
    if distinct.len() > 1 {
        distinct.retain(|schema| seen.insert(schema.to_text()));
    }
    if distinct.len() == 1 {
        distinct.remove(0)
    } else {
        object().with("anyOf", Node::list(distinct))
    }
}
