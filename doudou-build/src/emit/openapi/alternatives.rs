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
        let schema = reply.body.as_ref().map(|body| match reply.format {
            BodyFormat::Bytes => schemas.schema(&Type::Bytes),
            _ => schemas.value(&body.ty.ty, &about(body)),
        });
        let content = reply
            .media_types()
            .into_iter()
            .filter_map(|media_type| Some((media_type, schema.clone()?)));
        Self { headers: reply.headers.iter().collect(), content: content.collect() }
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

fn headers(schemas: Schemas<'_>, all: &[Alternative<'_>]) -> Vec<(String, Node)> {
    let fields = || all.iter().flat_map(|one| one.headers.iter().copied());
    let mut by_name: HashMap<String, Vec<&Field>> = HashMap::new();
    fields()
        .for_each(|field| by_name.entry(field.wire.to_ascii_lowercase()).or_default().push(field));
    let mut described: Vec<(String, Node)> = Vec::new();
    for field in fields() {
        let Some(same) = by_name.remove(&field.wire.to_ascii_lowercase()) else { continue };
        let mut header = object();
        if !field.docs.is_empty() {
            header.set("description", &field.docs);
        }
        if field.deprecated {
            header.set("deprecated", true);
        }
        if same.iter().filter(|field| super::is_required(&field.ty.ty, &field.rules)).count()
            >= all.len()
        {
            header.set("required", true);
        }
        let types =
            same.iter().map(|field| super::text_schema(schemas, &field.ty.ty, &about(field)));
        described.push((field.wire.clone(), header.with("schema", any_of(types))));
    }
    described
}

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
