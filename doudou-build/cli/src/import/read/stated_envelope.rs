//! Reads the envelope that doudou's own documents state in `x-envelope`.
//!
//! [`open`] rewrites each such operation as if it had no envelope: its responses keep only the
//! results, and its error variants move to a list. The usual reader then handles the results.

use serde_json::{Map, Value, json};

use super::operations::Operation;
use super::{Reader, Site};
use crate::import::document::{items, members, resolve, text};
use crate::import::envelope::{Envelope, EnvelopeKeys, ErrorDefault, is_code};
use crate::import::model::{Field, JSON, Method, Place, Type, Variant};
use crate::import::schemas::operations_mut;

const EXTENSION: &str = "x-envelope";

/// The member of an opened operation with its error variants.
const VARIANTS: &str = "x-error-variants";

/// The status of a variant whose status the document doesn't show.
const ANY_STATUS: &str = "default";

const MESSAGES: &str = "the messages of its errors are made from their names, and their headers are \
    left out, because the document doesn't show them";
const UNKNOWN_STATUS: &str =
    "an error has the field `status`, because the document doesn't show its real status";

/// Returns the envelope that a document states, if it does.
pub(in crate::import) fn stated(document: &Value) -> Option<Envelope> {
    let extension = &enveloped_operations(document).next()?[EXTENSION];
    let success_code = extension.get("success").filter(|code| is_code(code))?.clone();

    // The failure without a code of its own requires the code first, and then the message.
    let failure = &document["components"]["responses"]["EnvelopeFailure"];
    let failure = *answers(document, failure).first()?;
    let required = items(&failure["required"]);
    let code = required.first()?.as_str()?;
    let is_text = |key: &&str| failure["properties"][key]["type"] == "string";
    let message = required.get(1).map(text).filter(is_text);
    let data = data_key(document, failure, [Some(code), message]);

    let no_data = match failure["properties"].get(data) {
        None => Some("absent"),
        Some(schema) if is_empty_object(schema) => Some("{}"),
        Some(_) => None,
    };
    let success_message = match extension.get("successMessage") {
        Some(message) => message.as_str(),
        None if message.is_some() => Some("success"),
        None => None,
    };
    let keys = EnvelopeKeys {
        code: code.to_owned(),
        message: message.map(str::to_owned),
        data: data.to_owned(),
    };
    Some(Envelope {
        is_stated: true,
        success_message: success_message.map(str::to_owned),
        sends_errors_as_ok: extension["errorStatus"] == 200,
        kept_statuses: items(&extension["keptStatuses"]).iter().filter_map(Value::as_u64).collect(),
        defaults: defaults(extension),
        no_data,
        invalid_status: extension["invalidStatus"].as_u64(),
        ..Envelope::new(keys, success_code)
    })
}

fn enveloped_operations(document: &Value) -> impl Iterator<Item = &Value> {
    let operations = members(&document["paths"]).flat_map(|(_, item)| members(item));
    operations.map(|(_, operation)| operation).filter(|operation| operation[EXTENSION].is_object())
}

/// Returns the key of the data, which is the one beside the `other_keys`. With `no_data = "absent"`,
/// the `failure` lacks it, and only an answer with data shows it.
fn data_key<'a>(document: &'a Value, failure: &'a Value, other_keys: [Option<&str>; 2]) -> &'a str {
    let responses =
        enveloped_operations(document).flat_map(|operation| members(&operation["responses"]));
    let bodies = responses.flat_map(|(_, response)| answers(document, response));
    for body in std::iter::once(failure).chain(bodies) {
        // The body of a redirect has no envelope.
        if other_keys.iter().flatten().any(|key| body["properties"].get(key).is_none()) {
            continue;
        }
        let mut keys = members(&body["properties"]).map(|(key, _)| key.as_str());
        if let Some(key) = keys.find(|key| !other_keys.contains(&Some(key))) {
            return key;
        }
    }
    "data"
}

/// Returns the entries `error(…)`. A document of 0.1.12 shows only the codes of some statuses.
fn defaults(extension: &Value) -> Vec<ErrorDefault> {
    let mut defaults = Vec::new();
    if let Some(entries) = extension.get("defaults") {
        for entry in items(entries) {
            defaults.push(ErrorDefault {
                status: entry["status"].as_u64(),
                code: entry.get("code").filter(|code| is_code(code)).cloned(),
                message: entry["message"].as_str().map(str::to_owned),
            });
        }
        return defaults;
    }
    for (name, code) in members(&extension["errors"]) {
        let Ok(status) = name.parse::<u64>() else { continue };
        // An error without an entry gets its status as its code, as a number or as a string. So
        // such a code needs no entry.
        if is_code(code) && *code != status && code != name {
            defaults.push(ErrorDefault {
                status: Some(status),
                code: Some(code.clone()),
                message: None,
            });
        }
    }
    defaults
}

/// Returns the exact schema of each answer that a response may be.
fn answers<'a>(document: &'a Value, response: &'a Value) -> Vec<&'a Value> {
    let Ok(response) = resolve(document, response) else { return Vec::new() };
    let Some(schema) = response["content"][JSON].get("schema") else { return Vec::new() };
    let Ok(schema) = resolve(document, schema) else { return Vec::new() };
    let exact = schema.get("x-exact-schema").or_else(|| schema["not"].get("not")).unwrap_or(schema);
    match items(&exact["anyOf"]) {
        [] => vec![exact],
        answers => answers.iter().collect(),
    }
}

/// Returns the only value of a schema, in OpenAPI 3.1 or 3.0.
fn only_value(schema: &Value) -> Option<&Value> {
    match items(&schema["enum"]) {
        [only] => Some(only),
        _ => schema.get("const"),
    }
}

fn is_empty_object(schema: &Value) -> bool {
    schema["maxProperties"] == 0
}

/// Returns a copy of a document in which no operation has the envelope.
pub(super) fn open(document: &Value, envelope: &Envelope) -> Value {
    let opener = Opener { document, envelope };
    let mut opened = document.clone();
    for (_, operation) in operations_mut(&mut opened) {
        if operation[EXTENSION].is_object() {
            operation[VARIANTS] = opener.variants(operation).into();
            operation["responses"] = opener.results(&operation["responses"]).into();
        }
    }
    opened
}

struct Opener<'a> {
    document: &'a Value,
    envelope: &'a Envelope,
}

impl Opener<'_> {
    /// Returns the responses with a result, each with the data as its body.
    fn results(&self, responses: &Value) -> Map<String, Value> {
        let mut results = Map::new();
        for (status, response) in members(responses) {
            let is_wrapped = status.starts_with('2') && response.get("content").is_some();
            if is_wrapped {
                let Some(answer) = self.answer(response, &self.envelope.success_code) else {
                    continue;
                };
                let description = first_paragraph(text(&response["description"]));
                let mut result =
                    json!({ "description": description, "headers": response["headers"] });
                if let Some(data) = self.data(answer) {
                    result["content"] = json!({ JSON: { "schema": data } });
                }
                results.insert(status.clone(), result);
            } else if status.starts_with(['2', '3']) {
                results.insert(status.clone(), response.clone());
            }
        }
        results
    }

    /// Describes each error variant of an operation.
    fn variants(&self, operation: &Value) -> Vec<Value> {
        let extension = &operation[EXTENSION];
        let mut variants = Vec::new();
        for (name, code) in members(&extension["errors"]) {
            let stated_status = extension["statuses"][name].as_str();
            // The other names are the statuses of errors without a variant.
            if !is_code(code) || stated_status.is_none() && name.parse::<u16>().is_ok() {
                continue;
            }
            // Variants with different statuses may share a code, so the stated status comes first.
            let mut responses: Vec<_> = members(&operation["responses"]).collect();
            responses.sort_by_key(|(status, _)| Some(status.as_str()) != stated_status);
            let with_code = responses.into_iter().find_map(|(status, response)| {
                Some((status.as_str(), response, self.answer(response, code)?))
            });
            let Some((sent_status, response, answer)) = with_code else { continue };

            let shown_status = if sent_status == "200" { ANY_STATUS } else { sent_status };
            let description = text(&response["description"]);
            let docs = description.split_once(&format!("Code {code}: ")).unwrap_or_default().1;
            let position =
                answers(self.document, response).iter().position(|listed| *listed == answer);
            variants.push(json!({
                "position": position,
                "name": name,
                "code": code,
                "status": stated_status.unwrap_or(shown_status),
                "isStatusKnown": stated_status.is_some() || sent_status != "200",
                "docs": first_paragraph(docs),
                "data": self.data(answer),
            }));
        }
        // With `no_data = "absent"`, the document depends on the order of the enum.
        variants.sort_by_key(|variant| variant["position"].as_u64());
        variants
    }

    /// Returns the schema of the answer with this code.
    fn answer<'v>(&'v self, response: &'v Value, code: &Value) -> Option<&'v Value> {
        let key = &self.envelope.keys.code;
        let mut answers = answers(self.document, response).into_iter();
        answers.find(|answer| only_value(&answer["properties"][key]) == Some(code))
    }

    /// Returns the schema of an answer's data, unless it has none.
    fn data<'v>(&self, answer: &'v Value) -> Option<&'v Value> {
        let data = answer["properties"].get(&self.envelope.keys.data)?;
        let is_null = data["type"] == "null" || only_value(data) == Some(&Value::Null);
        if is_null || is_empty_object(data) { None } else { Some(data) }
    }
}

fn first_paragraph(text: &str) -> &str {
    text.split("\n\n").next().unwrap_or_default()
}

impl<'a> Reader<'a> {
    /// Sets the result and the errors of a method, if it has the stated envelope. Otherwise exempts
    /// the method, and returns `false`.
    pub(super) fn read_stated_answers(
        &mut self,
        operation: &Operation<'a>,
        method: &mut Method,
    ) -> bool {
        if !operation.is_opened() {
            method.attributes.push("envelope(false)".to_owned());
            return false;
        }
        self.responses(operation, method);

        let mut variants = Vec::new();
        for variant in items(&operation.node[VARIANTS]) {
            variants.push(self.coded_variant(variant, &operation.site));
        }
        if !variants.is_empty() {
            self.note(&operation.site, MESSAGES);
            method.error = Some(self.errors(variants, &operation.site));
        }
        true
    }

    /// Translates one item of [`Opener::variants`].
    fn coded_variant(&mut self, variant: &Value, operation: &Site) -> Variant {
        let name = text(&variant["name"]);
        let status = text(&variant["status"]);
        if variant["isStatusKnown"] == false {
            self.note(operation, UNKNOWN_STATUS);
        }

        let mut fields = Vec::new();
        if variant["data"].is_object() {
            let data = self.merger.of(&variant["data"]);
            let site = Site { in_request: false, ..operation.member(name) };
            let (_, parts) = self.object(&data, &site);
            fields.extend(parts.into_iter().flat_map(|part| part.fields));
        }
        if status.parse::<u16>().is_err() {
            fields.push(Field::new("status", Place::Whole("status".into()), Type::plain("u16")));
        }
        Variant {
            name: name.to_owned(),
            wire: status.to_owned(),
            docs: text(&variant["docs"]).to_owned(),
            fields,
            from_problem: false,
            code: Some(variant["code"].clone()),
        }
    }
}

impl Operation<'_> {
    /// Whether [`open`] has taken the operation's answers out of their envelope.
    pub(super) fn is_opened(&self) -> bool {
        self.node[VARIANTS].is_array()
    }
}
