//! Corrects the known mistakes of Spring's generators, springdoc and springfox.

use serde_json::{Value, json};

use super::document::{items, members, members_mut, reference_name, text};
use super::model::{ALSO_IN_QUERY, FORM, JACKSON, JSON, MULTIPART, Notes, Target, WRITES_NULL};
use super::schemas::{self, Role, allow_null, is_bare_object, remove};
use super::springfox;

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
const FILES: &str = "a multipart form, because it has files; if callers send its query parameters as \
    fields of the form too, change them to `#[form]`";
const JDK_CLASS: &str = "what Spring sends for this class, instead of an object with its getters";
const TEXT: &str = "plain text, which is how Spring sends a `String`";
const RAW_BODY: &str =
    "the bytes of any body, because Spring doesn't parse a `@RequestBody String`";
const COMMAS: &str = "Spring also splits this list at commas; if callers send `a,b`, add \
    `separator = \",\"`";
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

/// Classes that the generators describe by their getters: the name, one getter, and the format of the
/// string that is sent.
const JDK_CLASSES: [(&str, &str, &str); 4] = [
    ("InputStreamResource", "inputStream", "binary"),
    ("LocalTime", "nano", "time-local"),
    ("Resource", "inputStream", "binary"),
    ("Timestamp", "nanos", "date-time"),
];

/// Whether a document has a default name of springdoc or springfox.
pub(super) fn has_written(document: &Value) -> bool {
    let is_default_server = |server: &Value| server["description"] == "Generated server url";
    let has_spring_version = ["3.0.1", "3.1.0"].contains(&text(&document["openapi"]));
    let is_spring_operation = |operation: &Value| {
        let result = &operation["responses"]["200"]["content"]["*/*"]["schema"];
        items(&operation["tags"]).iter().any(|tag| text(tag).ends_with("-controller"))
            || has_spring_version && result["$ref"].is_string()
    };
    let mut operations = members(&document["paths"]).flat_map(|(_, item)| members(item));
    springfox::has_written(document)
        || items(&document["servers"]).iter().any(is_default_server)
        || operations.any(|(_, operation)| is_spring_operation(operation))
}

/// Makes a document say what its server does.
pub(super) fn correct(document: &mut Value, target: Target, notes: &mut Notes) {
    let classes = document["components"]["schemas"].clone();
    for (origin, operation) in schemas::operations_mut(document) {
        if remove_default_responses(operation) {
            notes.add("all operations", BOILERPLATE);
        }
        if remove_global_scope(operation) {
            notes.add("all operations", GLOBAL_SCOPE);
        }
        if correct_files(operation, &classes) {
            notes.add(&origin, FILES);
        }
        if correct_raw_body(operation) {
            notes.add(&origin, RAW_BODY);
        }
        if correct_raw_results(operation) {
            notes.add(&origin, TEXT);
        }
        if target == Target::Service {
            note_lists(operation, &origin, notes);
        }
        let may_have_form = ["POST ", "PUT ", "PATCH "].iter().any(|verb| origin.starts_with(verb));
        if target == Target::Service && may_have_form && move_query_to_form(operation) {
            notes.add(&origin, REQUEST_PARAM);
        }
    }
    correct_classes(document, notes);
    correct_types(document, notes);
}

/// Replaces the references to [`JDK_CLASSES`] by the strings that Spring sends.
fn correct_classes(document: &mut Value, notes: &mut Notes) {
    let classes = &document["components"]["schemas"];
    let mut present = JDK_CLASSES.to_vec();
    present.retain(|(name, getter, _)| classes[name]["properties"].get(getter).is_some());
    schemas::each(document, |schema, origin, _| {
        let Some(name) = schema["$ref"].as_str().map(reference_name) else { return };
        if let Some((.., format)) = present.iter().find(|(class, ..)| *class == name) {
            remove(schema, "$ref");
            schema["type"] = json!("string");
            schema["format"] = json!(format);
            notes.add(origin, JDK_CLASS);
        }
    });
}

/// Makes a multipart form of files that springdoc shows in JSON or in the query string. Returns
/// whether there were any.
fn correct_files(operation: &mut Value, classes: &Value) -> bool {
    move_query_files_to_form(operation, classes) || turn_json_files_into_form(operation, classes)
}

/// Moves the files in the query of an operation without a body to a form. Returns whether it did.
fn move_query_files_to_form(operation: &mut Value, classes: &Value) -> bool {
    let is_upload = |parameter: &Value| {
        let schema = &parameter["schema"];
        parameter["in"] == "query" && (is_file(schema) || has_files(schema, classes))
    };
    let parameters = items(&operation["parameters"]).iter().cloned();
    let (uploads, others): (Vec<_>, Vec<_>) = parameters.partition(is_upload);
    if uploads.is_empty() || operation.get("requestBody").is_some() {
        return false;
    }

    operation["parameters"] = others.into();
    operation["requestBody"] = form_body(MULTIPART, &uploads);
    // The fields of a `@ModelAttribute` are those of the form.
    if let [object] = &uploads[..]
        && has_files(&object["schema"], classes)
    {
        operation["requestBody"]["content"][MULTIPART]["schema"] = object["schema"].clone();
    }
    true
}

/// Turns a body that is only JSON and has files into a multipart form. Returns whether it did.
fn turn_json_files_into_form(operation: &mut Value, classes: &Value) -> bool {
    let Some(Value::Object(content)) = operation.pointer_mut("/requestBody/content") else {
        return false;
    };
    let is_upload = content.get(JSON).is_some_and(|media| has_files(&media["schema"], classes));
    if content.len() > 1 || !is_upload {
        return false;
    }
    let media = content.remove(JSON).unwrap_or_default();
    let is_required = !items(&media["schema"]["required"]).is_empty();
    content.insert(MULTIPART.to_owned(), media);
    operation["requestBody"]["required"] = is_required.into();
    true
}

/// Whether an object, or the one among `classes` that it refers to, has a property that is a file.
fn has_files(schema: &Value, classes: &Value) -> bool {
    let object = schema["$ref"].as_str().map_or(schema, |name| &classes[reference_name(name)]);
    members(&object["properties"]).any(|(_, field)| is_file(field))
}

fn is_file(schema: &Value) -> bool {
    schema["format"] == "binary" || schema["items"]["format"] == "binary"
}

/// Lets a body that is described as a JSON string have any media type. Returns whether it did.
fn correct_raw_body(operation: &mut Value) -> bool {
    let Some(content) = operation.pointer_mut("/requestBody/content") else { return false };
    if *content != json!({ JSON: { "schema": { "type": "string" } } }) {
        return false;
    }
    *content = json!({ "*/*": { "schema": { "type": "string", "format": "binary" } } });
    true
}

/// Gives a `byte[]` and a `String` the form in which Spring sends them. Returns whether a result is
/// text.
fn correct_raw_results(operation: &mut Value) -> bool {
    let mut has_text = false;
    for (_, response) in members_mut(operation, "responses") {
        let Some(Value::Object(content)) = response.get_mut("content") else { continue };
        let Some(schema) = content.get_mut("*/*").and_then(|media| media.get_mut("schema")) else {
            continue;
        };
        if is_byte(schema) || is_byte(&schema["items"]) {
            *schema = json!({ "type": "string", "format": "binary" });
        } else if *schema == json!({ "type": "string" }) {
            let media = content.remove("*/*").unwrap_or_default();
            content.insert("text/plain".to_owned(), media);
            has_text = true;
        }
    }
    has_text
}

/// Notes the lists in which a comma may be text. `#[lenient]` splits only those of numbers.
fn note_lists(operation: &Value, origin: &str, notes: &mut Notes) {
    for parameter in items(&operation["parameters"]) {
        let has_texts = parameter["schema"]["items"]["type"] == "string";
        if has_texts && parameter["in"] == "query" && parameter["explode"] != false {
            notes.add(&format!("{origin} > {}", text(&parameter["name"])), COMMAS);
        }
    }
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
        || !responses.get("403").is_some_and(|response| is_default("403", response))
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
    operation["parameters"] = others.into();
    operation["requestBody"] = form_body(FORM, &query);
    operation["requestBody"]["content"][FORM][ALSO_IN_QUERY] = true.into();
    true
}

/// Returns a request body with a field for each parameter.
fn form_body(media_type: &str, parameters: &[Value]) -> Value {
    let mut properties = serde_json::Map::new();
    let mut required = Vec::new();
    for parameter in parameters {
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
    json!({ "required": !required.is_empty(), "content": { media_type: { "schema": form } } })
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
            let is_required = items(&required).iter().any(|listed| listed == name);
            if !is_required && property.get("default").is_none() {
                allow_null(property, is_3_0);
            }
        }
    });
    document[WRITES_NULL] = true.into();
    notes.add("all responses", NULLS);
}
