//! Corrects the known mistakes of Spring's generators, springdoc and springfox.

use serde_json::{Value, json};

use super::document::{items, members, members_mut, text};
use super::model::{ALSO_IN_QUERY, FORM, JACKSON, Notes, Target, WRITES_NULL};
use super::schemas::{self, Role, allow_null, is_bare_object, remove};

const BYTE: &str = "an `i8` instead of base64, which is how Java's `Byte` is described; for a \
    `byte[]`, change it to `doudou_rt::Base64`";
const BYTES: &str = "base64 instead of a list, which is how Java's `byte[]` is described; for a \
    `List<Byte>`, change it to `Vec<i8>`";
const OBJECT: &str = "any JSON value instead of an object without properties, which is how Java's \
    `Object` is described";
const DECIMAL: &str = "a `Decimal`, because a number without a format is Java's `BigDecimal`";
const BOILERPLATE: &str = "left out: the responses that springfox adds to every operation";
const GLOBAL_SCOPE: &str = "left out: the scope `global` of springfox's example, which Spring \
    doesn't check";
const REQUEST_PARAM: &str = "`#[form]` parameters, because Spring reads them from a form or from the \
    query string; if callers send another body beside them, such as `{}`, change them to `#[query]`";
const NULLS: &str = "an absent field is written as `null`, as Jackson does by default; if the \
    server leaves it out, import with `--jackson non-null`";

/// The statuses and descriptions that springfox lists, whatever a method returns.
const DEFAULT_RESPONSES: [(&str, &str); 5] = [
    ("201", "Created"),
    ("204", "No Content"),
    ("401", "Unauthorized"),
    ("403", "Forbidden"),
    ("404", "Not Found"),
];

/// Whether a document has a default name of springdoc or springfox.
pub(super) fn has_written(document: &Value) -> bool {
    let is_own_server = |server: &Value| {
        ["Generated server url", "Inferred Url"].contains(&text(&server["description"]))
    };
    let is_own_operation = |(verb, operation): (&String, &Value)| {
        let result = &operation["responses"]["200"]["content"]["*/*"]["schema"];
        text(&operation["operationId"]).contains(&format!("Using{}", verb.to_uppercase()))
            || items(&operation["tags"]).iter().any(|tag| text(tag).ends_with("-controller"))
            || ["3.0.1", "3.1.0"].contains(&text(&document["openapi"]))
                && result["$ref"].is_string()
    };
    items(&document["servers"]).iter().any(is_own_server)
        || members(&document["paths"]).flat_map(|(_, item)| members(item)).any(is_own_operation)
}

/// Makes a document say what its server does.
pub(super) fn correct(document: &mut Value, target: Target, notes: &mut Notes) {
    for (origin, operation) in schemas::operations_mut(document) {
        if remove_default_responses(operation) {
            notes.add("all operations", BOILERPLATE);
        }
        if remove_global_scope(operation) {
            notes.add("all operations", GLOBAL_SCOPE);
        }
        let may_have_form = ["POST ", "PUT ", "PATCH "].iter().any(|verb| origin.starts_with(verb));
        if target == Target::Service && may_have_form && move_query_to_form(operation) {
            notes.add(&origin, REQUEST_PARAM);
        }
    }
    correct_types(document, notes);
}

fn correct_types(document: &mut Value, notes: &mut Notes) {
    schemas::each(document, |schema, origin, role| {
        // A whole body may be a file, and a named object without properties is an empty class.
        let is_member = origin.contains(" > ");
        if is_byte(&schema["items"]) && is_member {
            remove(schema, "items");
            schema["type"] = json!("string");
            schema["format"] = json!("byte");
            notes.add(origin, BYTES);
        } else if is_byte(schema) && is_member {
            schema["type"] = json!("integer");
            schema["format"] = json!("int8");
            schema["minimum"] = i8::MIN.into();
            schema["maximum"] = i8::MAX.into();
            notes.add(origin, BYTE);
        } else if is_bare_object(schema) && role != Role::Text && is_member {
            remove(schema, "type");
            notes.add(origin, OBJECT);
        } else if schema["type"] == "number"
            && ["", "bigdecimal"].contains(&text(&schema["format"]))
        {
            remove(schema, "format");
            schema[JACKSON] = json!("decimal");
            notes.add(origin, DECIMAL);
        }
    });
}

fn is_byte(schema: &Value) -> bool {
    schema["type"] == "string" && schema["format"] == "byte"
}

/// Returns whether the operation had such responses.
fn remove_default_responses(operation: &mut Value) -> bool {
    let Some(responses) = operation.get_mut("responses").and_then(Value::as_object_mut) else {
        return false;
    };
    let is_default = |status: &str, response: &Value| {
        DEFAULT_RESPONSES.contains(&(status, text(&response["description"])))
            && members(&response["content"]).next().is_none()
    };
    // They always include a 403. A lone 404 or 204 is the author's own.
    if !responses.contains_key("200")
        || !responses.get("403").is_some_and(|it| is_default("403", it))
    {
        return false;
    }
    responses.retain(|status, response| !is_default(status, response));
    true
}

/// Returns whether the operation had that scope.
fn remove_global_scope(operation: &mut Value) -> bool {
    let mut has_removed = false;
    let requirements = operation.get_mut("security").and_then(Value::as_array_mut);
    for requirement in requirements.into_iter().flatten().filter_map(Value::as_object_mut) {
        for scopes in requirement.values_mut().filter(|scopes| **scopes == json!(["global"])) {
            *scopes = json!([]);
            has_removed = true;
        }
    }
    has_removed
}

/// Turns the query parameters of an operation without a body into a form, unless one is an object.
/// Returns whether it did.
fn move_query_to_form(operation: &mut Value) -> bool {
    let all = items(&operation["parameters"]).iter().cloned();
    let (query, others): (Vec<_>, Vec<_>) = all.partition(|parameter| parameter["in"] == "query");
    let is_scalar = |schema: &Value| !["", "array", "object"].contains(&text(&schema["type"]));
    let is_field = |parameter: &Value| {
        is_scalar(&parameter["schema"])
            || is_scalar(&parameter["schema"]["items"]) && parameter["explode"] != false
    };
    if query.is_empty() || !query.iter().all(is_field) || operation.get("requestBody").is_some() {
        return false;
    }
    let mut properties = serde_json::Map::new();
    let mut required = Vec::new();
    for parameter in &query {
        let mut schema = parameter["schema"].clone();
        if let Some(description) = parameter.get("description") {
            schema["description"] = description.clone();
        }
        properties.insert(text(&parameter["name"]).to_owned(), schema);
        if parameter["required"] == true {
            required.push(&parameter["name"]);
        }
    }
    let mut form = json!({ "type": "object", "properties": properties });
    if !required.is_empty() {
        form["required"] = json!(required);
    }
    operation["parameters"] = others.into();
    operation["requestBody"] = json!({
        "required": !required.is_empty(),
        "content": { FORM: { "schema": form, ALSO_IN_QUERY: true } }
    });
    true
}

/// Lets the optional properties of responses be `null`. This comes after the other corrections,
/// because it may turn a `type` into a list.
pub(super) fn write_nulls(document: &mut Value, notes: &mut Notes) {
    let is_3_0 = text(&document["openapi"]).starts_with("3.0");
    schemas::each(document, |schema, _, role| {
        if role != Role::Response {
            return;
        }
        let required = schema["required"].clone();
        for (name, property) in members_mut(schema, "properties") {
            let is_required = items(&required).iter().any(|own| own == name);
            if !is_required && property.get("default").is_none() {
                allow_null(property, is_3_0);
            }
        }
    });
    document[WRITES_NULL] = true.into();
    notes.add("all responses", NULLS);
}
