//! Guesses the envelope of a Spring or Go service, such as `{code, msg, data}`, and takes results out
//! of it.

use serde_json::{Value, json};

use super::merged::{Merged, Merger};
use super::operations::Operation;
use super::{Reader, VERBS};
use crate::import::document::{members, resolve, text};
use crate::import::envelope::{Envelope, EnvelopeKeys};
use crate::import::habits::Author;
use crate::import::model::{Method, Type, most_frequent};
use crate::import::schemas::{self, Role, allow_null, is_json};

/// The usual keys, in lower case and without underscores.
const CODES: &[&str] =
    &["code", "errcode", "errno", "errorcode", "resultcode", "ret", "status", "statuscode"];
const MESSAGES: &[&str] = &["errmsg", "errormessage", "errormsg", "message", "msg", "resultmsg"];
const DATA: &[&str] = &["data", "payload", "result"];

const GUESSED: &str = "the document doesn't show the envelope's code and message of success, nor \
    the codes and statuses of its errors: check `#[envelope]` against the server's answers";
const EXEMPT: &str = "`#[envelope(false)]`, because the document shows no envelope for its result";
const ERRORS: &str = "its errors have no enum, because the document doesn't show their codes";

/// Returns the envelope that most JSON results of a document have.
pub(in crate::import) fn recognise(document: &Value, author: Author) -> Option<Envelope> {
    let mut merger = Merger::new(document);
    let Bodies { results, errors } = Bodies::of(document, author, &mut merger);
    let with_three_keys = results.iter().filter(|body| members(&body["properties"]).count() == 3);
    let (keys, _) = most_frequent(with_three_keys.filter_map(keys_of))?;
    let has_keys = |body: &&Merged| has_only(body, &keys);
    if results.iter().filter(has_keys).count() * 2 <= results.len() {
        return None;
    }

    let sample = results.iter().find(has_keys)?;
    let code = merger.of(&sample["properties"][&keys.code]);
    let message = merger.of(&sample["properties"][keys.message.as_ref()?]);
    // Any of the listed values may mean success.
    if code.has("enum") {
        return None;
    }

    // An example that looks like the status of an error isn't the code of success, and then the
    // message's example isn't used either.
    let (example, success_message) = if is_error_status(&code["example"]) {
        (&Value::Null, None)
    } else {
        (&code["example"], message["example"].as_str())
    };
    let usual_code = if author == Author::Spring { 200 } else { 0 };
    let number = as_integer(example).unwrap_or(usual_code);
    let success_code = match (code.kind(), example) {
        ("string", Value::String(example)) => json!(example),
        ("string", _) => json!(number.to_string()),
        _ => json!(number),
    };
    Some(Envelope {
        success_message: Some(success_message.unwrap_or("success").to_owned()),
        sends_errors_as_ok: !errors.iter().any(|body| has_keys(&body)),
        ..Envelope::new(keys, success_code)
    })
}

/// Whether most JSON results have a code, a message and data, whatever else they have.
pub(in crate::import) fn has_larger_envelope(document: &Value, author: Author) -> bool {
    let results = Bodies::of(document, author, &mut Merger::new(document)).results;
    results.iter().filter_map(keys_of).count() * 2 > results.len()
}

/// The JSON bodies of a document's responses.
#[derive(Default)]
struct Bodies {
    results: Vec<Merged>,
    errors: Vec<Merged>,
}

impl Bodies {
    /// Finds none unless the author is of Java or Go.
    fn of(document: &Value, author: Author, merger: &mut Merger<'_>) -> Self {
        let mut bodies = Self::default();
        if author == Author::Other {
            return bodies;
        }
        for (_, item) in members(&document["paths"]) {
            let responses = VERBS.iter().flat_map(|verb| members(&item[verb]["responses"]));
            for (status, response) in responses {
                let Some(body) = json_body(document, response, merger) else { continue };
                if status.starts_with('2') {
                    bodies.results.push(body);
                } else {
                    bodies.errors.push(body);
                }
            }
        }
        bodies
    }
}

fn is_error_status(code: &Value) -> bool {
    as_integer(code).is_some_and(|number| (400..600).contains(&number))
}

/// Reads an example of a code, which an annotation may have given as a string.
fn as_integer(code: &Value) -> Option<i64> {
    code.as_i64().or_else(|| code.as_str()?.parse().ok())
}

/// Lets the data in a document's envelopes be `null`, as it is beside an error.
pub(in crate::import) fn allow_null_data(document: &mut Value, keys: &EnvelopeKeys) {
    let is_3_0 = text(&document["openapi"]).starts_with("3.0");
    schemas::each(document, |schema, origin, role| {
        // swag gives the data its type in an `allOf` of the operation.
        let is_inline = origin.contains(" /") && !origin.contains(" > ");
        let Some(properties) = schema.get_mut("properties") else { return };
        let is_envelope =
            role == Role::Response && (is_inline || properties.get(&keys.code).is_some());
        if is_envelope && let Some(data) = properties.get_mut(&keys.data) {
            allow_null(data, is_3_0);
        }
    });
}

fn json_body(document: &Value, response: &Value, merger: &mut Merger<'_>) -> Option<Merged> {
    let content = &resolve(document, response).ok()?["content"];
    let (_, media) = members(content).find(|(media_type, _)| is_json(media_type))?;
    Some(merger.of(&media["schema"]))
}

/// Whether an object has these keys and no others. springfox leaves out the data of `Result«Void»`.
fn has_only(body: &Merged, keys: &EnvelopeKeys) -> bool {
    let has = |key: &String| body["properties"].get(key).is_some();
    let count = members(&body["properties"]).count();
    let has_message = keys.message.as_ref().is_some_and(has);
    has(&keys.code) && has_message && count == 2 + usize::from(has(&keys.data))
}

/// Returns the keys of an object that has a code, a message and data.
fn keys_of(body: &Merged) -> Option<EnvelopeKeys> {
    let properties = body["properties"].as_object()?;
    let find = |usual: &[&str]| {
        let is_usual = |key: &&String| usual.contains(&&*key.to_lowercase().replace('_', ""));
        properties.keys().find(is_usual).cloned()
    };
    Some(EnvelopeKeys { code: find(CODES)?, message: Some(find(MESSAGES)?), data: find(DATA)? })
}

impl<'a> Reader<'a> {
    /// Sets the result of a method, if it has the API's envelope. Otherwise exempts the method, and
    /// returns `false`.
    pub(super) fn unwrap_result(&mut self, operation: &Operation<'a>, method: &mut Method) -> bool {
        let Some(envelope) = &self.api.envelope else { return false };
        if envelope.is_stated {
            return self.read_stated_answers(operation, method);
        }
        let Some((status, data)) = self.enveloped_data(operation) else {
            method.attributes.push("envelope(false)".to_owned());
            self.note(&operation.site, EXEMPT);
            return false;
        };
        self.api.notes.add("all operations", GUESSED);
        if members(&operation.node["responses"]).count() > 1 {
            self.note(&operation.site, ERRORS);
        }
        if status != "200" {
            method.attributes.push(format!("status({status})"));
        }
        let Some(data) = data else { return true };
        let site = super::Site { in_request: false, ..operation.site.part("Response") };
        let ty = self.schema_type(&data, &site);
        // The data is `null` beside an error.
        let ty = Type { nullable: false, ..ty };
        method.output = Some(self.without_rules(ty, &site));
        true
    }

    /// Returns the only success status of an operation, and the schema of its envelope's data, if any.
    fn enveloped_data(&mut self, operation: &Operation<'a>) -> Option<(&'a str, Option<Value>)> {
        let all = members(&operation.node["responses"]);
        let successes: Vec<_> = all.filter(|(status, _)| status.starts_with(['2', '3'])).collect();
        let [(status, response)] = successes[..] else { return None };
        let body = json_body(self.document, response, &mut self.merger)?;
        let keys = &self.api.envelope.as_ref()?.keys;
        let has_headers = members(&response["headers"]).next().is_some();
        if !has_only(&body, keys) || has_headers || status.ends_with(['x', 'X']) {
            return None;
        }
        Some((status.as_str(), body["properties"].get(&keys.data).cloned()))
    }
}
