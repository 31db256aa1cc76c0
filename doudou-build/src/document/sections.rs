//! Replaces the references that OpenAPI doesn't provide for by their targets.
//!
//! Split documents commonly have a `$ref` in place of `paths`, `content` or another whole section,
//! because bundlers resolve those. In Swagger 2, parts in other places also move to where the
//! conversion expects them.

use std::collections::{BTreeMap, HashSet};

use serde_json::{Value, json};

/// Maximum number of passes. Each one resolves the sections within those of the one before.
const MAX_PASSES: usize = 12;

/// Maximum bytes of JSON that are copied. It ends sections that contain themselves.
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

pub(super) fn inline(document: &mut Value) {
    let is_swagger = document.get("swagger").is_some();
    let mut budget = MAX_COPIED;
    for _ in 0..MAX_PASSES {
        let Found { sections, schemas } = Found::in_document(document, is_swagger, &mut budget);
        if sections.is_empty() {
            return move_to_definitions(document, schemas);
        }
        for (pointer, section) in sections {
            document
                .pointer_mut(&pointer)
                .into_iter()
                .for_each(|target| target.clone_from(&section));
        }
    }
}

#[derive(Default)]
struct Found {
    /// The pointers of references, each with its replacement.
    sections: Vec<(String, Value)>,
    /// In Swagger 2: the pointers of references to schemas outside of `definitions`, by target.
    schemas: BTreeMap<String, Vec<String>>,
}

impl Found {
    fn in_document(document: &Value, is_swagger: bool, budget: &mut usize) -> Self {
        let mut found = Self::default();
        let mut seen = HashSet::new();
        let mut pending = vec![(String::new(), document, Role::Root)];
        while let Some((pointer, value, role)) = pending.pop() {
            if let Some((to, target)) = target(document, value) {
                let is_in = |section: &str| {
                    to.strip_prefix(section).is_some_and(|name| !name.contains('/'))
                };
                let stays = match role {
                    Role::Message if is_swagger => is_in("/parameters/") || is_in("/responses/"),
                    Role::Root | Role::Schema | Role::Message => true,
                    Role::PathItem => !is_swagger && members(value).count() == 1,
                    _ => false,
                };
                if !stays {
                    let section = replacement(value, target, role);
                    *budget = budget.saturating_sub(section.to_string().len());
                    found.sections.extend((*budget > 0).then_some((pointer, section)));
                    if *budget == 0 {
                        break;
                    }
                    continue;
                }
                if is_swagger && role == Role::Schema && !to.starts_with("/definitions/") {
                    found.schemas.entry(to.clone()).or_default().push(pointer.clone());
                }
                if seen.insert((std::ptr::from_ref(target), role)) {
                    pending.push((to, target, role));
                }
            }
            for (key, member) in members(value) {
                let role = role.of_member(key);
                pending
                    .extend(role.map(|role| (format!("{pointer}/{}", escaped(key)), member, role)));
            }
            if let (Role::All(role), Value::Array(items)) = (role, value) {
                let items = items.iter().enumerate();
                pending.extend(items.map(|(at, item)| (format!("{pointer}/{at}"), item, *role)));
            }
        }
        found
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
        let siblings = members(reference).filter(|member| member.0 != "$ref");
        section.extend(siblings.map(|(key, value)| (key.to_owned(), value.clone())));
    }
    section
}

/// Copies schemas to `definitions`, and makes the references point there.
fn move_to_definitions(document: &mut Value, schemas: BTreeMap<String, Vec<String>>) {
    let mut taken: HashSet<_> =
        members(&document["definitions"]).map(|definition| escaped(definition.0)).collect();
    let mut moved = Vec::new();
    for (target, uses) in schemas {
        // A definition that only refers to the schema gives it its name.
        let alias = uses
            .iter()
            .filter_map(|pointer| pointer.strip_prefix("/definitions/"))
            .find(|name| !name.contains('/'));
        let mut names = (1..).map(|count| match (schema_name(&target), count) {
            (name, 1) => escaped(&name),
            (name, _) => format!("{}{count}", escaped(&name)),
        });
        let name =
            alias.map(str::to_owned).or_else(|| names.find(|name| taken.insert(name.clone())));
        let name = name.unwrap_or_default();
        for pointer in &uses {
            if let Some(reference) = document.pointer_mut(&format!("{pointer}/$ref")) {
                *reference = format!("#/definitions/{}", name.replace('%', "%25")).into();
            }
        }
        moved.push((name.replace("~1", "/").replace("~0", "~"), target));
    }
    for (name, target) in moved {
        let schema = document.pointer(&target).cloned().unwrap_or_default();
        if !document["definitions"].is_object() {
            document["definitions"] = json!({});
        }
        document["definitions"][name] = schema;
    }
}

/// Returns the name of the schema at a JSON pointer: the last part that is more than a word such as
/// `index`, without a file's extension.
pub fn schema_name(pointer: &str) -> String {
    let path = pointer.replace("~1", "/");
    let mut parts = path.rsplit('/').map(|part| {
        let stem =
            [".json", ".yaml", ".yml"].iter().find_map(|extension| part.strip_suffix(extension));
        (stem.unwrap_or(part), stem.is_some())
    });
    let (last, is_file) = parts.next().unwrap_or_default();
    let folder =
        parts.next().map(|part| part.0).filter(|folder| !["x-files", ".."].contains(folder));
    folder.filter(|_| is_file && ["index", "schema"].contains(&last)).unwrap_or(last).to_owned()
}

fn escaped(key: &str) -> String {
    if key.bytes().any(|byte| byte == b'~' || byte == b'/') {
        key.replace('~', "~0").replace('/', "~1")
    } else {
        key.to_owned()
    }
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
        (rest, _) = match decoded.filter(|_| *first == b'%') {
            Some(byte) => (&tail[2..], bytes.push(byte)),
            None => (tail, bytes.push(*first)),
        };
    }
    String::from_utf8_lossy(&bytes).into_owned()
}
