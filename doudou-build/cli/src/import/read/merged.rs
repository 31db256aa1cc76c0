//! Normalises a schema: follows references, merges `allOf` and separates `null`.

use std::collections::HashMap;
use std::ops::Index;
use std::rc::Rc;

use serde_json::{Map, Value, json};

use crate::import::document::{find, items, members, spelled, text, unresolved};

/// Keywords that restrict values and that the import translates.
#[rustfmt::skip]
const CONSTRAINTS: &[&str] = &[
    "additionalProperties", "contentEncoding", "contentMediaType", "discriminator", "enum",
    "exclusiveMaximum", "exclusiveMinimum", "format", "items", "maxItems", "maxLength",
    "maxProperties", "maximum", "minItems", "minLength", "minProperties", "minimum", "pattern",
    "patternProperties", "prefixItems", "properties", "uniqueItems", "x-go-type", "x-jackson",
    "x-prefixItems",
];

/// Keywords that restrict values and have no garde rule.
#[rustfmt::skip]
pub(super) const UNCHECKED: &[&str] = &[
    "$dynamicRef", "contains", "dependencies", "dependentRequired", "dependentSchemas", "if",
    "multipleOf", "not", "patternProperties", "propertyNames",
];

const ANNOTATIONS: &[&str] = &[
    "default",
    "deprecated",
    "description",
    "example",
    "examples",
    "readOnly",
    "title",
    "writeOnly",
];

/// The keyword that maps each value of `enum` to its `title` and `description`.
pub(super) const LABELS: &str = "x-labels";

/// The keyword that lists notes about parts that couldn't be merged.
pub(super) const PROBLEMS: &str = "x-problems";

/// The keyword that marks a union in which a value may fit several variants.
pub(super) const INCLUSIVE: &str = "x-inclusive";

/// Maximum number of references that are being followed at once.
const MAX_DEPTH: usize = 64;

/// Maximum number of variants in the intersection of two unions.
const MAX_COMBINATIONS: usize = 32;

/// A schema without `$ref`, `allOf`, `anyOf` and `const`. Its `type` is a list without `null`.
#[derive(Clone, Default)]
pub(super) struct Merged {
    /// The reference whose target has the same constraints, if any.
    pub(super) reference: Option<String>,
    /// Whether `null` is allowed, if the schema specifies that.
    pub(super) null: Option<bool>,
    pub(super) keywords: Rc<Map<String, Value>>,
    annotations: Map<String, Value>,
}

impl Index<&str> for Merged {
    type Output = Value;

    fn index(&self, name: &str) -> &Value {
        self.keywords.get(name).or_else(|| self.annotations.get(name)).unwrap_or(&Value::Null)
    }
}

impl Merged {
    pub(super) fn has(&self, name: &str) -> bool {
        !self[name].is_null()
    }

    pub(super) fn edit(&mut self) -> &mut Map<String, Value> {
        Rc::make_mut(&mut self.keywords)
    }

    pub(super) fn schema(&self) -> Value {
        (*self.keywords).clone().into()
    }

    /// Returns a `$ref` to this schema if it has a reference, and otherwise its keywords.
    pub(super) fn reference_or_schema(&self) -> Value {
        match &self.reference {
            Some(reference) => json!({ "$ref": reference }),
            None => self.schema(),
        }
    }

    pub(super) fn requires(&self, name: &str) -> bool {
        items(&self["required"]).iter().any(|required| required == name)
    }

    /// Returns the JSON type, `union` or `any`. A missing type follows from the other keywords.
    pub(super) fn kind(&self) -> &str {
        let has = |names: &[&str]| names.iter().any(|name| self.has(name));
        match items(&self["type"]) {
            _ if self.has("oneOf") => "union",
            [only] => text(only),
            [_, ..] => "union",
            [] if self.has("type") => "null",
            [] if has(&["properties", "additionalProperties", "patternProperties"]) => "object",
            // Some Swagger documents write a union as a list of `items` without a type.
            [] if self["items"].is_object() || self.has("prefixItems") => "array",
            [] if has(&["pattern", "minLength", "maxLength"]) || self.is_binary() => "string",
            [] => "any",
        }
    }

    pub(super) fn is_binary(&self) -> bool {
        let is_media = self["contentMediaType"]
            .as_str()
            .is_some_and(|media_type| !media_type.contains("json"));
        self["format"] == "binary"
            || self["contentEncoding"] == "binary"
            || is_media && !self.has("contentEncoding")
    }

    /// Restricts this schema to the values that `other` allows too. `other` wins a conflict.
    fn merge(&mut self, other: Self) {
        self.null = match (self.null, other.null) {
            (Some(allows_null), Some(other_allows_null)) => Some(allows_null && other_allows_null),
            (specified, None) | (None, specified) => specified,
        };
        self.annotations.extend(other.annotations);
        if self.keywords.is_empty() {
            self.keywords = other.keywords;
            self.reference = other.reference;
            return;
        }
        for (name, new) in &*other.keywords {
            let joined = match self.keywords.get(name) {
                Some(old) => both(name, old, new),
                None => Some(new.clone()),
            };
            let (name, joined) = match joined {
                Some(joined) => (&**name, joined),
                None => (PROBLEMS, json!([format!("only the first of several `{name}` applies")])),
            };
            if self[name] != joined {
                self.edit().insert(name.to_owned(), joined);
                if name != "type" {
                    self.reference = None;
                }
            }
        }
    }
}

/// Returns a schema for the values that two schemas allow.
pub(super) fn all_of(one: &Value, other: &Value) -> Value {
    let mut parts: Vec<&Value> = Vec::new();
    for schema in [one, other] {
        let is_only_all_of = members(schema).count() == 1 && schema["allOf"].is_array();
        let flattened =
            if is_only_all_of { items(&schema["allOf"]) } else { std::slice::from_ref(schema) };
        for part in flattened {
            if !parts.contains(&part) {
                parts.push(part);
            }
        }
    }
    json!({ "allOf": parts })
}

/// Combines two values of a keyword. Returns `None` if one value can't express both.
fn both(keyword: &str, old: &Value, new: &Value) -> Option<Value> {
    let olds = items(old);
    let news = items(new);
    Some(match keyword {
        _ if old == new => new.clone(),
        "type" if *new == json!(["number"]) && olds.contains(&json!("integer")) => {
            json!(["integer"])
        }
        "type" | "enum" => {
            let shared: Vec<_> = olds.iter().filter(|value| news.contains(value)).collect();
            if shared.is_empty() { new.clone() } else { json!(shared) }
        }
        "required" | PROBLEMS => {
            olds.iter().chain(news.iter().filter(|value| !olds.contains(value))).cloned().collect()
        }
        "properties" => {
            let mut joined = old.as_object()?.clone();
            for (name, new) in members(new) {
                let property = match old.get(name) {
                    Some(old) if old != new => all_of(old, new),
                    _ => new.clone(),
                };
                joined.insert(name.clone(), property);
            }
            joined.into()
        }
        "additionalProperties" if *old == false || *new == false => false.into(),
        "additionalProperties" | "items" => all_of(old, new),
        "oneOf" if olds.len() * news.len() <= MAX_COMBINATIONS => {
            olds.iter().flat_map(|old| news.iter().map(move |new| all_of(old, new))).collect()
        }
        "oneOf" | "pattern" => return None,
        _ if keyword.to_lowercase().contains("min") && old.as_f64() > new.as_f64() => old.clone(),
        _ if keyword.to_lowercase().contains("max") && old.as_f64() < new.as_f64() => old.clone(),
        _ => new.clone(),
    })
}

/// Merges schemas, each referenced one only once.
pub(super) struct Merger<'a> {
    document: &'a Value,
    /// The merged targets of references. One that is still being merged has no `reference` yet.
    known: HashMap<String, Merged>,
    depth: usize,
}

impl<'a> Merger<'a> {
    pub(super) fn new(document: &'a Value) -> Self {
        Self { document, known: HashMap::new(), depth: 0 }
    }

    pub(super) fn of(&mut self, schema: &Value) -> Merged {
        // doudou's documents keep the exact schema beside a simpler one for other generators.
        if let Some(exact) = schema.get("x-exact-schema").or_else(|| schema["not"].get("not")) {
            return self.of(exact);
        }
        let is_ignored = |name: &str| {
            CONSTRAINTS.contains(&name) && name != "properties"
                || ["required", "type"].contains(&name)
        };
        // OpenAPI 3.0 ignores the siblings of a reference. Those that only add meaning are kept.
        if schema["$ref"].is_string()
            && text(&self.document["openapi"]).starts_with("3.0")
            && members(schema).any(|(name, _)| is_ignored(name))
        {
            let kept = members(schema).filter(|(name, _)| !is_ignored(name));
            return self.of(&kept.map(|(name, value)| (name, value.clone())).collect());
        }

        let mut merged = match schema["$ref"].as_str() {
            Some(reference) => self.referenced(reference),
            None => Merged::default(),
        };
        for part in items(&schema["allOf"]) {
            merged.merge(self.of(part));
        }
        let direct = direct_keywords(schema);
        let mut nullable = direct.null == Some(true);
        for keyword in ["oneOf", "anyOf"] {
            let (nulls, variants): (Vec<_>, Vec<_>) =
                items(&schema[keyword]).iter().partition(|variant| is_null(variant));
            nullable |= !nulls.is_empty();
            match variants[..] {
                [] => {}
                [only] if !self.is_being_merged(only) && schema["discriminator"].is_null() => {
                    merged.merge(self.of(only));
                }
                _ => merged.merge(union(&variants, keyword == "anyOf")),
            }
        }
        merged.merge(direct);
        if nullable {
            merged.null = Some(true);
        }
        merged
    }

    /// Whether a schema refers to one that is being merged.
    fn is_being_merged(&self, schema: &Value) -> bool {
        self.known.get(text(&schema["$ref"])).is_some_and(|merged| merged.reference.is_none())
    }

    fn referenced(&mut self, reference: &str) -> Merged {
        if let Some(known) = self.known.get(reference) {
            return known.clone();
        }
        let broken = direct_keywords(&json!({ PROBLEMS: [unresolved(self.document, reference)] }));
        if self.depth >= MAX_DEPTH {
            return broken;
        }
        let Some(target) = find(self.document, reference) else { return broken };

        // A cycle that returns to this reference finds the broken schema, and ends.
        self.known.insert(reference.to_owned(), broken);
        self.depth += 1;
        let mut merged = self.of(target);
        self.depth -= 1;

        // A subtype inherits its parent's list of subtypes, which includes itself.
        if target["allOf"].is_array() {
            if items(&merged["oneOf"]).iter().any(|variant| variant["$ref"] == reference) {
                merged.edit().remove("oneOf");
                merged.edit().remove(INCLUSIVE);
                merged.reference = None;
            }
            if !merged.has("oneOf") && merged.has("discriminator") {
                merged.edit().remove("discriminator");
                merged.reference = None;
            }
        }
        merged.reference.get_or_insert_with(|| reference.to_owned());
        self.known.insert(reference.to_owned(), merged.clone());
        merged
    }
}

/// Merges a schema without its `$ref`, `allOf`, `anyOf` and `oneOf`.
fn direct_keywords(schema: &Value) -> Merged {
    let mut keywords = pick(schema, &[CONSTRAINTS, UNCHECKED, &[INCLUSIVE, LABELS, PROBLEMS]]);
    let mut set = |name: &str, value: Value| keywords.insert(name.to_owned(), value);
    let listed = schema.get("const").map_or(items(&schema["enum"]), std::slice::from_ref);

    let types = type_names(schema, listed);
    let nullable =
        types.contains(&"null") || schema["nullable"] == true || schema["x-nullable"] == true;
    let null = if nullable || !types.is_empty() { Some(nullable) } else { None };
    if !types.is_empty() {
        set("type", types.into_iter().filter(|ty| *ty != "null").collect());
    }

    let values: Vec<_> = listed.iter().filter(|value| !value.is_null()).collect();
    if !listed.is_empty() {
        set("enum", json!(values));
    }
    if let Some(names) =
        ["x-enum-varnames", "x-enumNames"].iter().find_map(|keyword| schema.get(keyword))
    {
        let named = listed.iter().zip(items(names));
        set(
            LABELS,
            named.map(|(value, name)| (spelled(value), json!({ "title": name }))).collect(),
        );
    }

    if !items(&schema["required"]).is_empty() {
        set("required", schema["required"].clone());
    }
    let is_empty_object = listed == [json!({})];
    if is_empty_object {
        set("additionalProperties", false.into());
    }
    if let Some(rest) = schema.get("unevaluatedProperties") {
        set("additionalProperties", rest.clone());
    }

    // Keywords that are empty or always hold are treated as absent.
    keywords.retain(|name, value| match &**name {
        "propertyNames" => *value != json!({"type": "string"}),
        "properties" => members(value).next().is_some(),
        "enum" => !values.is_empty(),
        _ => !value.is_null(),
    });
    let annotations = pick(schema, &[ANNOTATIONS]);
    Merged { reference: None, null, keywords: keywords.into(), annotations }
}

/// Copies the keywords of a schema that are in one of the `lists`.
fn pick(schema: &Value, lists: &[&[&str]]) -> Map<String, Value> {
    members(schema)
        .filter(|(name, _)| lists.iter().any(|list| list.contains(&name.as_str())))
        .map(|(name, value)| (name.clone(), value.clone()))
        .collect()
}

/// Returns a schema's distinct JSON types. Without `type`, they are those of the `listed` values.
fn type_names<'a>(schema: &'a Value, listed: &[Value]) -> Vec<&'a str> {
    let mut types: Vec<&str> = match &schema["type"] {
        Value::String(name) => vec![name],
        // YAML reads an unquoted `null` as a value.
        Value::Array(names) => names.iter().map(|name| name.as_str().unwrap_or("null")).collect(),
        _ => listed.iter().map(type_of).collect(),
    };
    types.sort_unstable();
    types.dedup();
    types
}

/// Merges a union. Its variants that only list values become one enum.
fn union(variants: &[&Value], is_inclusive: bool) -> Merged {
    let (listed, mut others): (Vec<&Value>, Vec<&Value>) = variants
        .iter()
        .partition(|variant| variant.get("const").is_some() || variant["enum"].is_array());
    let mut values = Vec::new();
    let mut labels = Map::new();
    for variant in listed.into_iter().map(direct_keywords) {
        if let [only] = items(&variant["enum"]) {
            labels.insert(spelled(only), variant.annotations.clone().into());
        }
        values.extend_from_slice(items(&variant["enum"]));
        if variant.null == Some(true) {
            values.push(Value::Null);
        }
    }
    let joined = json!({ "enum": values, LABELS: labels });
    if others.is_empty() {
        return direct_keywords(&joined);
    }

    if !values.is_empty() {
        others.push(&joined);
    }
    let mut merged = Merged::default();
    merged.edit().insert("oneOf".to_owned(), json!(others));
    if is_inclusive {
        merged.edit().insert(INCLUSIVE.to_owned(), true.into());
    }
    merged
}

fn is_null(schema: &Value) -> bool {
    schema["type"] == "null"
        || ["type", "const"].iter().any(|keyword| schema.get(keyword).is_some_and(Value::is_null))
        || items(&schema["enum"]) == [Value::Null]
        // The spelling of schemars for OpenAPI 3.0.
        || *schema == json!({"nullable": true})
}

pub(super) fn type_of(value: &Value) -> &'static str {
    match value {
        Value::Null => "null",
        Value::Bool(_) => "boolean",
        Value::Number(number) if number.is_f64() => "number",
        Value::Number(_) => "integer",
        Value::String(_) => "string",
        Value::Array(_) => "array",
        Value::Object(_) => "object",
    }
}
