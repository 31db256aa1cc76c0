//! Replaces the references that OpenAPI doesn't provide for by their targets.
//!
//! Split documents commonly have a `$ref` in place of `paths`, `content` or another whole section,
//! because bundlers resolve those. In Swagger 2, parts in other places also move to where the
//! conversion expects them.

use std::collections::{BTreeMap, HashSet};

use serde_json::{Value, json};

/// Maximum number of passes. Each one resolves the sections within those of the one before.
const MAX_PASSES: usize = 12;

/// Maximum bytes of JSON that are copied. A section that contains itself would grow at each pass.
const MAX_COPIED: usize = 64 << 20;

const VERBS: [&str; 8] = ["get", "put", "post", "delete", "options", "head", "patch", "trace"];

/// The meaning of a place in a document.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Role {
    Root,
    Components,
    /// A list or map of values with one role.
    All(&'static Self),
    /// The named schemas.
    Schemas,
    PathItem,
    Operation,
    /// A parameter, header, request body or response.
    Message,
    MediaType,
    Schema,
    /// A value without parts that matter here.
    Data,
}

impl Role {
    /// Returns the role of the member `key`, or `None` if that member needn't be searched.
    fn of_member(self, key: &str) -> Option<Self> {
        Some(match (self, key) {
            (Self::All(Self::PathItem), _) if key.starts_with("x-") => return None,
            (Self::All(role), _) => *role,
            (Self::Root, "paths") | (Self::Components, "pathItems") => Self::All(&Self::PathItem),
            (Self::Root, "components") => Self::Components,
            (Self::Root, "definitions") | (Self::Components, "schemas") => Self::Schemas,
            (Self::Root | Self::Components | Self::PathItem | Self::Operation, "parameters")
            | (Self::Root | Self::Components | Self::Operation, "responses")
            | (Self::Components | Self::Message, "headers" | "requestBodies") => {
                Self::All(&Self::Message)
            }
            (Self::Root, "securityDefinitions") | (Self::Components, "securitySchemes") => {
                Self::All(&Self::Data)
            }
            (
                Self::Root | Self::PathItem | Self::Operation,
                "info" | "security" | "servers" | "tags",
            )
            | (Self::Schema, "enum" | "required") => Self::Data,
            (Self::PathItem, _) if VERBS.contains(&key) => Self::Operation,
            (Self::Operation, "requestBody") => Self::Message,
            (Self::Message, "content") => Self::All(&Self::MediaType),
            (Self::Schemas, _)
            | (Self::Message | Self::MediaType, "schema" | "itemSchema" | "items")
            | (Self::Schema, "additionalProperties" | "items" | "not") => Self::Schema,
            (Self::Schema, "allOf" | "anyOf" | "oneOf" | "prefixItems" | "properties") => {
                Self::All(&Self::Schema)
            }
            _ => return None,
        })
    }
}

/// Replaces each reference in a place that takes none by its target.
pub(super) fn inline(document: &mut Value) {
    let is_swagger = document.get("swagger").is_some();
    let mut budget = MAX_COPIED;
    for _ in 0..MAX_PASSES {
        let References { sections, schemas } = References::find(document, is_swagger, &mut budget);
        if sections.is_empty() {
            move_to_definitions(document, schemas);
            return;
        }
        for (pointer, section) in sections {
            if let Some(reference) = document.pointer_mut(&pointer) {
                *reference = section;
            }
        }
    }
}

/// The references that one pass must change.
#[derive(Default)]
struct References {
    /// The pointers of references, each with its replacement.
    sections: Vec<(String, Value)>,
    /// In Swagger 2: the pointers of references to schemas outside of `definitions`, by target.
    schemas: BTreeMap<String, Vec<String>>,
}

impl References {
    /// Searches a document. The size of each replacement is subtracted from `budget`, and the
    /// search ends when that is used up.
    fn find(document: &Value, is_swagger: bool, budget: &mut usize) -> Self {
        let mut references = Self::default();
        let mut seen = HashSet::new();
        let mut pending = vec![(String::new(), document, Role::Root)];
        while let Some((pointer, value, role)) = pending.pop() {
            if let Some((target_pointer, target)) = target(document, value) {
                if !may_stay(value, &target_pointer, role, is_swagger) {
                    let section = replacement(value, target, role);
                    *budget = budget.saturating_sub(section.to_string().len());
                    if *budget == 0 {
                        break;
                    }
                    references.sections.push((pointer, section));
                    continue;
                }
                if is_swagger
                    && role == Role::Schema
                    && !target_pointer.starts_with("/definitions/")
                {
                    let uses = references.schemas.entry(target_pointer.clone()).or_default();
                    uses.push(pointer.clone());
                }
                if seen.insert((std::ptr::from_ref(target), role)) {
                    pending.push((target_pointer, target, role));
                }
            }

            for (key, member) in members(value) {
                if let Some(member_role) = role.of_member(key) {
                    pending.push((format!("{pointer}/{}", escaped(key)), member, member_role));
                }
            }
            if let (Role::All(item_role), Value::Array(items)) = (role, value) {
                for (index, item) in items.iter().enumerate() {
                    pending.push((format!("{pointer}/{index}"), item, *item_role));
                }
            }
        }
        references
    }
}

/// Whether a reference to the JSON pointer `target` may stay in a place with this role.
fn may_stay(reference: &Value, target: &str, role: Role, is_swagger: bool) -> bool {
    let is_in =
        |section: &str| target.strip_prefix(section).is_some_and(|name| !name.contains('/'));
    match role {
        Role::Message if is_swagger => is_in("/parameters/") || is_in("/responses/"),
        Role::Root | Role::Schema | Role::Message => true,
        Role::PathItem => {
            let has_siblings = members(reference).count() > 1;
            !is_swagger && !has_siblings
        }
        _ => false,
    }
}

/// Returns the pointer and the value that a reference within the document names.
fn target<'a>(document: &'a Value, value: &Value) -> Option<(String, &'a Value)> {
    let pointer = percent_decoded(value["$ref"].as_str()?.strip_prefix('#')?);
    let target = document.pointer(&pointer)?;
    Some((pointer, target))
}

/// Returns the target of a reference, with the members that stand beside the reference.
fn replacement(reference: &Value, target: &Value, role: Role) -> Value {
    let mut section = target.clone();
    if role == Role::Schemas && !target["$ref"].is_string() {
        // A copy would be a second type beside the one that other files refer to.
        let base = reference["$ref"].as_str().unwrap_or_default();
        let link = |key| json!({ "$ref": format!("{base}/{}", escaped(key).replace('%', "%25")) });
        section = members(target).map(|(key, _)| (key, link(key))).collect();
    }
    if let Value::Object(section) = &mut section {
        let siblings = members(reference).filter(|(key, _)| *key != "$ref");
        section.extend(siblings.map(|(key, value)| (key.to_owned(), value.clone())));
    }
    section
}

/// Copies schemas to `definitions`, and makes the references point there.
fn move_to_definitions(document: &mut Value, schemas: BTreeMap<String, Vec<String>>) {
    let mut taken: HashSet<_> =
        members(&document["definitions"]).map(|(name, _)| escaped(name)).collect();
    let mut moved = Vec::new();
    for (target, uses) in schemas {
        // A definition that only refers to the schema gives it its name.
        let alias = uses
            .iter()
            .filter_map(|pointer| pointer.strip_prefix("/definitions/"))
            .find(|name| !name.contains('/'));
        let name = match alias {
            Some(alias) => alias.to_owned(),
            None => claim_name(&escaped(&schema_name(&target)), &mut taken),
        };
        for pointer in &uses {
            if let Some(reference) = document.pointer_mut(&format!("{pointer}/$ref")) {
                *reference = format!("#/definitions/{}", name.replace('%', "%25")).into();
            }
        }
        moved.push((unescaped(&name), target));
    }

    // The schemas are copied only now, so that the references within them are the new ones.
    for (name, target) in moved {
        let schema = document.pointer(&target).cloned().unwrap_or_default();
        if !document["definitions"].is_object() {
            document["definitions"] = json!({});
        }
        document["definitions"][name] = schema;
    }
}

/// Adds a name to `taken` and returns it: `base`, or else `base2`, `base3` and so on.
fn claim_name(base: &str, taken: &mut HashSet<String>) -> String {
    let mut name = base.to_owned();
    let mut count = 1;
    while !taken.insert(name.clone()) {
        count += 1;
        name = format!("{base}{count}");
    }
    name
}

/// Returns the name of the schema at a JSON pointer: its last part, without a file's extension. A
/// file that is named `index` or `schema` gets the name of its folder.
pub fn schema_name(pointer: &str) -> String {
    let path = pointer.replace("~1", "/");
    let mut parts = path.rsplit('/');
    let last = parts.next().unwrap_or_default();
    let Some(stem) = file_stem(last) else { return last.to_owned() };

    if matches!(stem, "index" | "schema")
        && let Some(parent) = parts.next()
    {
        let folder = file_stem(parent).unwrap_or(parent);
        if !matches!(folder, "x-files" | "..") {
            return folder.to_owned();
        }
    }
    stem.to_owned()
}

/// Removes the extension from the name of a JSON or YAML file. Returns `None` for any other name.
fn file_stem(name: &str) -> Option<&str> {
    [".json", ".yaml", ".yml"].iter().find_map(|extension| name.strip_suffix(extension))
}

/// Escapes a key for a JSON pointer (RFC 6901 §3).
fn escaped(key: &str) -> String {
    if key.bytes().any(|byte| byte == b'~' || byte == b'/') {
        key.replace('~', "~0").replace('/', "~1")
    } else {
        key.to_owned()
    }
}

fn unescaped(key: &str) -> String {
    key.replace("~1", "/").replace("~0", "~")
}

fn members(value: &Value) -> impl Iterator<Item = (&str, &Value)> {
    value.as_object().into_iter().flatten().map(|(name, value)| (&**name, value))
}

/// Decodes a path, or the pointer in a reference, which is a URI fragment (RFC 6901 §6).
pub(crate) fn percent_decoded(text: &str) -> String {
    if !text.contains('%') {
        return text.to_owned();
    }
    let mut bytes = Vec::with_capacity(text.len());
    let mut rest = text.as_bytes();
    while let Some((first, tail)) = rest.split_first() {
        let digits = tail.first_chunk::<2>().filter(|pair| pair.iter().all(u8::is_ascii_hexdigit));
        let digits = digits.and_then(|pair| std::str::from_utf8(pair).ok());
        let decoded = digits.and_then(|pair| u8::from_str_radix(pair, 16).ok());
        if *first == b'%'
            && let Some(byte) = decoded
        {
            bytes.push(byte);
            rest = &tail[2..];
        } else {
            bytes.push(*first);
            rest = tail;
        }
    }
    String::from_utf8_lossy(&bytes).into_owned()
}
