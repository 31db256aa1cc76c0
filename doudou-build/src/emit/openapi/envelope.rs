//! Describes the responses of a method with an envelope.

use std::collections::{BTreeMap, BTreeSet};

use super::JSON;
use super::alternatives::{Alternative, merged};
use super::node::{Node, object};
use super::responses::{Success, description, successes};
use super::schema::Schemas;
use crate::model::{
    Envelope, EnvelopeCode, ErrorDefault, ErrorVariant, Fields, Method, NoData, Statuses, Type,
};

/// The name of the shared response for errors without a code of their own.
pub(super) const FAILURE: &str = "EnvelopeFailure";

const OK: Statuses = Statuses::Exact(200);

pub(super) fn responses(schemas: Schemas<'_>, envelope: &Envelope, method: &Method) -> Node {
    let mut responses = object();
    for (statuses, mut described) in declared_by_status(schemas, envelope, method) {
        // The runtime can send any error status.
        if statuses.first() >= 400 || statuses == OK && envelope.sends_errors_as_ok {
            let mut error = other_error(schemas, envelope);
            if envelope.no_data == NoData::Absent {
                allow_data_of(described.alternatives.first(), envelope, &mut error);
            }
            described.alternatives.push(error);
        }
        let description = described.descriptions.join("\n\n");
        responses
            .set(&statuses.to_string(), merged(schemas, &description, &described.alternatives));
    }
    if !responses.has("default") {
        responses
            .set("default", object().with("$ref", format!("#/components/responses/{FAILURE}")));
    }
    responses
}

/// Groups the results and the declared errors of a method by the status with which they are sent.
fn declared_by_status<'a>(
    schemas: Schemas<'a>,
    envelope: &Envelope,
    method: &'a Method,
) -> BTreeMap<Statuses, Described<'a>> {
    let mut by_status: BTreeMap<Statuses, Described<'a>> = BTreeMap::new();
    for Success { statuses, description, mut alternatives } in successes(schemas, method) {
        let has_envelope = (200..300).contains(&statuses.first())
            && !matches!(statuses, Statuses::Exact(204 | 205));
        if has_envelope {
            alternatives.iter_mut().for_each(|result| wrap_result(schemas, envelope, result));
        }
        by_status.insert(statuses, Described { descriptions: vec![description], alternatives });
    }

    for variant in method.error_variants(schemas.service) {
        let described = by_status.entry(sent_statuses(envelope, variant)).or_default();
        let Some(code) = &variant.envelope_code else { continue };
        let text = description(variant.statuses, [&*variant.docs].into_iter());
        described.descriptions.push(format!("Code {code}: {text}"));
        described.alternatives.push(declared_error(schemas, envelope, variant, code));
    }
    if envelope.sends_errors_as_ok {
        by_status.entry(OK).or_default().descriptions.push("Any other code: a failure".to_owned());
    }
    by_status
}

/// The answers that share a status.
#[derive(Default)]
struct Described<'a> {
    descriptions: Vec<String>,
    alternatives: Vec<Alternative<'a>>,
}

/// Returns the shared response [`FAILURE`].
pub(super) fn failure(schemas: Schemas<'_>, envelope: &Envelope) -> Node {
    merged(schemas, "Any other failure", &[other_error(schemas, envelope)])
}

/// Returns the extension `x-envelope` of an operation: the part of the declaration that the schemas
/// don't show. `compat` and the import read it.
///
/// | member | meaning |
/// |---|---|
/// | `success`, `successMessage` | the code and the message of a result |
/// | `errors` | the code of each variant by its name, and of the usual other errors by their status |
/// | `statuses` | the real status of each variant, by its name |
/// | `defaults` | the entries `error(…)` |
/// | `errorStatus`, `keptStatuses`, `invalidStatus` | `error_status`, `keep_status` and `#[invalid]` |
///
/// Documents of 0.1.12 have only `success`, `errors`, `errorStatus` and `keptStatuses`.
pub(super) fn extension(schemas: Schemas<'_>, envelope: &Envelope, method: &Method) -> Node {
    let mut errors = object();
    let mut statuses = object();
    for variant in method.error_variants(schemas.service) {
        statuses.set(&variant.code, variant.statuses.to_string());
        errors.set(
            &variant.code,
            variant.envelope_code.as_ref().map_or_default(EnvelopeCode::to_json),
        );
    }
    let usual = [schemas.service.invalid_status, 401, 403, 500];
    let declared = envelope.defaults.iter().filter_map(|default| default.status);
    for status in declared.chain(usual).collect::<BTreeSet<_>>() {
        errors.set(&status.to_string(), envelope.default_code(status).to_json());
    }

    let mut extension = object()
        .with("success", envelope.success_code.to_json())
        .with("successMessage", serde_json::json!(envelope.success_message))
        .with("errors", errors);
    if statuses != object() {
        extension.set("statuses", statuses);
    }
    if !envelope.defaults.is_empty() {
        extension.set("defaults", Node::list(envelope.defaults.iter().map(error_default)));
    }
    if schemas.service.invalid_status != 400 {
        extension.set("invalidStatus", u32::from(schemas.service.invalid_status));
    }
    if envelope.sends_errors_as_ok {
        extension.set("errorStatus", 200);
    }
    if !envelope.kept_statuses.is_empty() {
        extension.set("keptStatuses", serde_json::json!(envelope.kept_statuses));
    }
    extension
}

fn error_default(default: &ErrorDefault) -> Node {
    let mut entry = object();
    if let Some(status) = default.status {
        entry.set("status", u32::from(status));
    }
    if let Some(code) = &default.code {
        entry.set("code", code.to_json());
    }
    if let Some(message) = &default.message {
        entry.set("message", message);
    }
    entry
}

/// Returns the statuses with which a variant travels.
fn sent_statuses(envelope: &Envelope, variant: &ErrorVariant) -> Statuses {
    let asks_for_retry = variant.reply.header("retry-after").is_some_and(|header| header.required);
    // The other statuses of a class are covered by the default response.
    let is_hidden = variant.statuses.range().any(|status| envelope.hides(status));
    if is_hidden && !asks_for_retry { OK } else { variant.statuses }
}

/// Puts each body of a result into the envelope. A result without a body gets an envelope too.
fn wrap_result(schemas: Schemas<'_>, envelope: &Envelope, result: &mut Alternative<'_>) {
    let wrapped = |data| {
        let message = match envelope.success_message {
            Some(_) => Type::String,
            None => Type::Option(Box::new(Type::String)),
        };
        schema(schemas, envelope, Some(&envelope.success_code), &message, data)
    };
    if result.content.is_empty() {
        result.content.push((JSON.to_owned(), wrapped(None)));
        return;
    }
    for (_, data) in &mut result.content {
        *data = wrapped(Some(data.clone()));
    }
}

fn declared_error<'a>(
    schemas: Schemas<'_>,
    envelope: &Envelope,
    variant: &'a ErrorVariant,
    code: &EnvelopeCode,
) -> Alternative<'a> {
    let fields = Fields { fields: variant.fields.clone(), ..Fields::default() };
    let data = if fields.fields.is_empty() { None } else { Some(schemas.fields_schema(&fields)) };
    let mut error =
        Alternative::body(JSON, schema(schemas, envelope, Some(code), &Type::String, data));
    error.headers.extend(&variant.reply.headers);
    error
}

/// Describes an error with any code and no data.
fn other_error<'a>(schemas: Schemas<'_>, envelope: &Envelope) -> Alternative<'a> {
    Alternative::body(JSON, schema(schemas, envelope, None, &Type::String, None))
}

/// Gives an error without data the optional data of the answer that shares its status. A document
/// with one schema for both then stays compatible, because no field seems to be removed.
fn allow_data_of(
    answer: Option<&Alternative<'_>>,
    envelope: &Envelope,
    error: &mut Alternative<'_>,
) {
    let Some(answer) = answer else { return };
    let Some((_, body)) = answer.content.first() else { return };
    let Some(answer_properties) = body.get("properties") else { return };
    let Some(data) = answer_properties.get(&envelope.data_key) else { return };
    for properties in error.content.iter_mut().filter_map(|(_, body)| body.get_mut("properties")) {
        properties.set(&envelope.data_key, data.clone());
    }
}

/// Returns the schema of an envelope. Without `code`, it has any code.
fn schema(
    schemas: Schemas<'_>,
    envelope: &Envelope,
    code: Option<&EnvelopeCode>,
    message: &Type,
    data: Option<Node>,
) -> Node {
    let mut properties = object().with(&envelope.code_key, code_schema(schemas, envelope, code));
    let mut required = vec![&envelope.code_key];
    if let Some(key) = &envelope.message_key {
        properties.set(key, schemas.schema(message));
        required.push(key);
    }
    let data = data.or_else(|| match envelope.no_data {
        NoData::Null => Some(super::enums::null(schemas)),
        NoData::Absent => None,
        NoData::EmptyObject => Some(object().with("type", "object").with("maxProperties", 0)),
    });
    if let Some(data) = data {
        // A result of `null` is left out too.
        if envelope.no_data != NoData::Absent || !may_be_null(&data) {
            required.push(&envelope.data_key);
        }
        properties.set(&envelope.data_key, data);
    }
    object()
        .with("type", "object")
        .with("properties", properties)
        .with("required", Node::list(required.into_iter().map(Node::from)))
}

/// Whether a schema isn't known to exclude `null`.
fn may_be_null(schema: &Node) -> bool {
    let has_one_type = matches!(schema.get("type"), Some(Node::Value(_))) || schema.has("$ref");
    !has_one_type || schema.has("nullable")
}

fn code_schema(schemas: Schemas<'_>, envelope: &Envelope, code: Option<&EnvelopeCode>) -> Node {
    let any_code = match envelope.success_code {
        EnvelopeCode::Integer(_) => object().with("type", "integer"),
        EnvelopeCode::Text(_) => object().with("type", "string"),
    };
    match code.map(EnvelopeCode::to_json) {
        None => any_code,
        Some(code) if schemas.is_3_1() => any_code.with("const", code),
        Some(code) => any_code.with("enum", Node::list([code.into()])),
    }
}
