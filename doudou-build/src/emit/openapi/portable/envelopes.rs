//! Gives the `data` of an envelope a type that fits the result and the errors of one status.
//!
//! The exact schema of such a response is a union of envelopes, which `unions` has merged into one
//! object. Its `data` becomes a union here: the result, an object for the errors, and `null`.
//!
//! The errors' object is open, because a variant of any enum can be raised in any method, and so
//! can a `Problem` with members of its own. The exact schema lists only the method's own variants.
//! It therefore moves to `x-exact-schema`, which validators don't enforce.

use super::components::Components;
use super::merge::{Object, Objects};
use super::{EXACT, tree};
use crate::emit::openapi::JSON;
use crate::emit::openapi::enums::null;
use crate::emit::openapi::envelope::FAILURE;
use crate::emit::openapi::node::{Node, object};
use crate::emit::openapi::schema::Schemas;
use crate::model::{Envelope, NoData};

pub(super) fn rewrite(schemas: Schemas<'_>, components: &mut Components, document: &mut Node) {
    let Some(envelope) = &schemas.service.envelope else { return };
    let mut variants = schemas.service.errors.iter().flat_map(|error| &error.variants);
    let errors_have_data =
        variants.any(|variant| variant.envelope_code.is_some() && !variant.fields.is_empty());
    let bodies = Bodies { schemas, envelope, errors_have_data };

    tree::each_operation(document, |operation| {
        if !operation.has("x-envelope") {
            return;
        }
        for (status, response) in operation.members_of_mut("responses") {
            let is_success = status.starts_with(['2', '3']);
            if !is_success || status == "200" && envelope.sends_errors_as_ok {
                bodies.rewrite_response(components, response);
            }
        }
    });
    let shared = document.get_mut("components").and_then(|all| all.get_mut("responses"));
    if let Some(response) = shared.and_then(|shared| shared.get_mut(FAILURE)) {
        bodies.rewrite_response(components, response);
    }
}

/// Rewrites the bodies that may be an error.
struct Bodies<'a> {
    schemas: Schemas<'a>,
    envelope: &'a Envelope,
    /// Whether any error variant of the service has fields.
    errors_have_data: bool,
}

impl Bodies<'_> {
    fn rewrite_response(&self, components: &mut Components, response: &mut Node) {
        let Some(schema) = json_schema(response) else { return };
        let Some(name) = schema.target() else { return self.rewrite_body(components, schema) };
        // Several operations may share the schema.
        if let Some(named) = components.get(name)
            && !named.has(EXACT)
        {
            let mut named = named.clone();
            self.rewrite_body(components, &mut named);
            components.set(name, named);
        }
    }

    fn rewrite_body(&self, components: &Components, body: &mut Node) {
        // A schema that `simplify` has replaced keeps its original in a double negation.
        let exact = body.get("not").and_then(|not| not.get("not")).unwrap_or(body).clone();
        let answers = match exact.variants() {
            [] => std::slice::from_ref(&exact),
            answers => answers,
        };
        let success = answers.iter().find(|answer| self.is_success(answer));
        let result = success.and_then(|answer| self.data(answer));

        // Generators give a result that stands alone a plainer type than a member of a union.
        let is_typed = self.data(body) != Some(&object());
        if success.is_some() && is_typed && !self.errors_have_data {
            return;
        }

        let data = self.data_union(components, result, self.error_data(components, answers));
        body.extract("not");
        if let Some(properties) = body.get_mut("properties") {
            properties.set(&self.envelope.data_key, data);
        }
        body.set(EXACT, exact);
    }

    /// Returns one object with the fields of all error variants among `answers`. They are optional,
    /// because other errors lack them.
    fn error_data(&self, components: &Components, answers: &[Node]) -> Node {
        let mut objects = Objects::new(components);
        let mut variants = Vec::new();
        for answer in answers {
            if self.code(answer).is_some() && !self.is_success(answer) {
                variants.extend(self.data(answer).map(|data| objects.read(data)));
            }
        }
        let mut merged = Object::any_of(components, variants);
        merged.required.clear();
        merged.into_schema()
    }

    /// Returns the schema of `data`. Decoders try the members in order, so the result comes first.
    fn data_union(&self, components: &Components, result: Option<&Node>, errors: Node) -> Node {
        let mut members = match result {
            Some(result) if components.json_types(result).contains("any") => return result.clone(),
            // An `Option` of a named type is a union already.
            Some(result) if result.has("anyOf") => result.variants().to_vec(),
            Some(result) => vec![result.clone()],
            None => Vec::new(),
        };
        let may_be_null =
            self.envelope.no_data == NoData::Null || members.iter().any(Node::is_null_schema);
        // `()` has no data, or an empty object.
        members.retain(|member| !member.is_null_schema() && !is_empty_object(member));
        let has_result = !members.is_empty();

        members.push(errors);
        if may_be_null {
            members.push(null(self.schemas));
        }
        if members.len() == 1 {
            return members.remove(0);
        }
        let mut union = object().with("anyOf", Node::List(members));
        if has_result {
            // ogen refuses an `anyOf` of two objects.
            union.set("x-ogen-type", "encoding/json.RawMessage");
        }
        union
    }

    /// Returns the only code that an envelope's schema allows, if there is one.
    fn code<'a>(&self, answer: &'a Node) -> Option<&'a Node> {
        answer.get("properties")?.get(&self.envelope.code_key)?.listed_values().first()
    }

    fn is_success(&self, answer: &Node) -> bool {
        self.code(answer) == Some(&self.envelope.success_code.to_json().into())
    }

    fn data<'a>(&self, answer: &'a Node) -> Option<&'a Node> {
        answer.get("properties")?.get(&self.envelope.data_key)
    }
}

fn json_schema(response: &mut Node) -> Option<&mut Node> {
    response.get_mut("content")?.get_mut(JSON)?.get_mut("schema")
}

fn is_empty_object(schema: &Node) -> bool {
    schema.get("maxProperties") == Some(&0.into())
}
