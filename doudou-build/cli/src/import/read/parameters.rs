//! Translates the values that are sent as text: parameters, form fields and headers.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::merged::Merged;
use super::objects::property_names;
use super::operations::Operation;
use super::{Reader, Site, paragraphs};
use crate::import::document::{items, text};
use crate::import::model::{Base, Field, GROUP_FROM, Kind, Method, Place, STRING, Type};

/// Maximum nesting of the objects and unions in a parameter.
const MAX_DEPTH: usize = 4;

/// Returns the value of `in`.
pub(super) fn location(parameter: &Value) -> Option<&'static str> {
    ["path", "query", "header", "cookie"].into_iter().find(|location| parameter["in"] == *location)
}

/// A value to send as text.
#[derive(Clone, Copy)]
pub(super) struct Parameter<'p> {
    pub(super) name: &'p str,
    pub(super) place: &'static str,
    pub(super) schema: &'p Value,
    pub(super) required: bool,
    /// The object that has `style`, `explode` and `description`.
    pub(super) options: &'p Value,
}

impl<'p> Parameter<'p> {
    pub(super) fn new(name: &'p str, place: &'static str, options: &'p Value) -> Self {
        let required = place == "path" || options["required"] == true;
        Self { name, place, schema: &options["schema"], required, options }
    }

    /// Returns the character between the items of a list, if they are sent as one value.
    fn separator(&self) -> Option<char> {
        let explode = self.options["explode"].as_bool();
        if !["query", "form"].contains(&self.place) || explode == Some(true) {
            return None;
        }
        match text(&self.options["style"]) {
            "spaceDelimited" => Some(' '),
            "pipeDelimited" => Some('|'),
            _ if explode == Some(false) => Some(','),
            _ => None,
        }
    }
}

impl<'a> Reader<'a> {
    /// Adds the parameters of an operation, and returns its path for the route attribute.
    pub(super) fn parameters(&mut self, operation: &Operation<'a>, method: &mut Method) -> String {
        let site = &operation.site;
        let mut declared = self.declared_parameters(operation);
        let path = self.path_parameters(operation, &mut declared, method);

        // The required parameters come first.
        declared.sort_by_key(|parameter| parameter["required"] != true);
        for node in declared {
            method.parameters.extend(self.parameter_outside_path(node, site));
        }
        self.merge_repeated(method, site);
        self.group_query(method, site);
        path
    }

    /// Lists the parameters of an operation, and those of its path item that it doesn't override.
    fn declared_parameters(&mut self, operation: &Operation<'a>) -> Vec<&'a Value> {
        let mut seen = BTreeSet::new();
        let mut parameters = Vec::new();
        for owner in [operation.node, operation.item] {
            for listed in items(&owner["parameters"]) {
                let Some(parameter) = self.resolve(listed, &operation.site) else { continue };
                let place = location(parameter);
                let name = text(&parameter["name"]);
                let key =
                    if place == Some("header") { name.to_lowercase() } else { name.to_owned() };
                if seen.insert((place, key)) {
                    parameters.push(parameter);
                }
            }
        }
        parameters
    }

    /// Adds a parameter for each placeholder in the path, and removes it from `declared`.
    /// Returns the path for the route attribute.
    fn path_parameters(
        &mut self,
        operation: &Operation<'a>,
        declared: &mut Vec<&'a Value>,
        method: &mut Method,
    ) -> String {
        let site = &operation.site;
        // A fragment only makes the document's key unique.
        let template = operation.path.split('#').next().unwrap_or_default();
        let mut path = format!("/{}", template.trim_start_matches('/'));
        for rest in template.split('{').skip(1) {
            let Some((written, _)) = rest.split_once('}') else { continue };
            // Some frameworks write `{+name}`, `{name*}` or `{name:regex}`.
            let name =
                written.split([':', '=']).next().unwrap_or_default().trim_matches(['+', '*']);
            let has_name = |parameter: &&Value| {
                parameter["in"] == "path" && [name, written].contains(&text(&parameter["name"]))
            };
            let node = match declared.iter().position(has_name) {
                Some(index) => declared.remove(index),
                None => &Value::Null,
            };

            // After a colon, `+` and `*` belong to the regular expression.
            let has_wildcard =
                written.trim_matches(['+', '*']) != written && !written.contains(':');
            let star = if has_wildcard || node["x-multi-segment"] == true { "*" } else { "" };
            let name = name.replace(|c: char| !c.is_alphanumeric() && c != '-', "_");
            path = path.replace(&format!("{{{written}}}"), &format!("{{{star}{name}}}"));
            method.parameters.extend(self.text_fields(Parameter::new(&name, "path", node), site));
        }
        path
    }

    /// Returns the fields for a parameter that no placeholder in the path names.
    fn parameter_outside_path(&mut self, node: &Value, site: &Site) -> Vec<Field> {
        let name = text(&node["name"]);
        let Some(place) = location(node).filter(|place| *place != "path") else {
            self.note(&site.member(name), "parameter left out: it has no place in the request");
            return Vec::new();
        };

        // OpenAPI ignores the parameters for these three headers. A body says its type by itself.
        let is_header = |wanted: &str| place == "header" && name.eq_ignore_ascii_case(wanted);
        if is_header("content-type") {
            return Vec::new();
        }
        let mut parameter = Parameter::new(name, place, node);
        if parameter.required && (is_header("accept") || is_header("authorization")) {
            parameter.required = false;
            let note = "optional, because OpenAPI ignores this header as a parameter";
            self.note(&site.member(name), note);
        }
        self.text_fields(parameter, site)
    }

    /// Keeps one of the query parameters with one name, as when an object's property repeats one.
    fn merge_repeated(&mut self, method: &mut Method, site: &Site) {
        let is_query = |field: &Field| matches!(field.place, Place::Text("query", _));
        for field in std::mem::take(&mut method.parameters) {
            let is_same = |existing: &&mut Field| {
                is_query(existing) && is_query(&field) && existing.wire == field.wire
            };
            let Some(first) = method.parameters.iter_mut().find(is_same) else {
                method.parameters.push(field);
                continue;
            };
            first.required |= field.required;
            if first.ty != field.ty {
                let mut text = Type::plain(STRING);
                if first.ty.is_list() || field.ty.is_list() {
                    text = Base::List(text.into()).into();
                }
                first.ty = text;
                first.default = None;
                first.example = None;
                self.note(
                    &site.member(&field.wire),
                    "unparsed text, because the name has two types",
                );
            }
        }
    }

    /// Returns the field for a parameter, or one field for each property of an object.
    pub(super) fn text_fields(&mut self, parameter: Parameter<'_>, site: &Site) -> Vec<Field> {
        let Parameter { name, place, options, .. } = parameter;
        let mut merged = self.merger.of(parameter.schema);
        let site = &site.member(name);
        let docs =
            options["description"].as_str().unwrap_or(text(&merged["description"])).to_owned();
        if merged.kind() == "union"
            && !self.is_scalar(&merged, 0)
            && let Some(variant) = self.list_or_object_variant(&merged, site)
        {
            merged = variant;
        }

        let is_exploded =
            options["style"] == "deepObject" || place == "query" && options["explode"] != false;
        if merged.kind() == "object" && is_exploded {
            return self.property_fields(parameter, &merged, site);
        }

        let mut field = self.text_field(parameter, merged, site);
        let deprecation = if options["deprecated"] == true { "Deprecated." } else { "" };
        field.docs = paragraphs([&docs, deprecation, &field.docs]);
        vec![field]
    }

    /// Returns the variant that stands for a whole union in a parameter: its first list or object.
    fn list_or_object_variant(&mut self, union: &Merged, site: &Site) -> Option<Merged> {
        let mut variants =
            self.alternatives(union).into_iter().map(|alternative| alternative.merged);
        let mut variant =
            variants.find(|variant| variant.kind() == "array" || variant.has("properties"))?;

        // One value is a list with one item, so a list covers the variant that is its item.
        let item = self.merger.of(&variant["items"]);
        let mut others = self.alternatives(union);
        others.retain(|other| {
            other.merged.keywords != item.keywords && other.merged.keywords != variant.keywords
        });
        if others.is_empty() {
            return Some(variant);
        }

        if variant.kind() == "array" && others.iter().all(|other| self.is_scalar(&other.merged, 0))
        {
            self.unchecked(site, "the type of the items, where a single value may have another");
            let mut schemas: Vec<_> = others.iter().map(|other| other.merged.schema()).collect();
            schemas.push(item.schema());
            variant.edit().insert("items".into(), json!({ "anyOf": schemas }));
            variant.reference = None;
        } else {
            self.note(site, "a parameter with several types takes only its list or object");
        }
        Some(variant)
    }

    /// Returns the one field for a parameter with the schema `merged`: a scalar or a list of them.
    /// Any other value becomes unparsed text.
    fn text_field(&mut self, parameter: Parameter<'_>, mut merged: Merged, site: &Site) -> Field {
        let Parameter { name, place, required, options, .. } = parameter;
        let style = text(&options["style"]);
        let item = self.merger.of(&merged["items"]);
        let mut is_list = merged.kind() == "array" && !["path", "cookie"].contains(&place);
        let value = if is_list { &item } else { &merged };
        let is_styled = ["label", "matrix"].contains(&style);
        if is_styled || !self.is_scalar(value, 0) {
            if is_styled || value.kind() != "any" || options["content"].is_object() {
                self.note(site, "unparsed text instead of a structured parameter");
            }
            self.note_unchecked(value, site);
            let string = json!({"type": "string"});
            let schema = if is_list { json!({ "items": string }) } else { string };
            merged = self.merger.of(&schema);
        }

        if is_list {
            // An absent list is read as empty, so a minimum makes the parameter required.
            let minimum = merged["minItems"].as_u64().unwrap_or_default();
            if !required && minimum > 1 {
                self.unchecked(site, "`minItems` of an optional parameter");
            }
            let checked_minimum = if required { minimum } else { 0 };
            merged.edit().insert("minItems".into(), checked_minimum.into());
            merged.reference = None;
        }
        if is_list
            && style.ends_with("Delimited")
            && options["explode"] != true
            && !matches!(parameter.separator(), Some(' ' | '|'))
        {
            self.note(site, format!("one unparsed text instead of a list in the style `{style}`"));
            merged = self.merger.of(&json!({"type": "string"}));
            is_list = false;
        }
        if options["allowEmptyValue"] == true
            && self.is_service()
            && ["boolean", "integer", "number"].contains(&merged.kind())
        {
            self.note(site, "an empty value is rejected, despite `allowEmptyValue`");
        }

        let is_deep_list = is_list && style == "deepObject";
        let wire = if is_deep_list { format!("{name}[]") } else { name.to_owned() };
        let separator = if is_list { parameter.separator() } else { None };
        let mut field = self.field(&wire, Place::Text(place, separator), &merged, site);
        field.required = required;
        field.ty.nullable = false;
        if let Base::List(item) = &mut field.ty.base {
            item.nullable = false;
        }
        field
    }

    /// Returns the fields for an object whose properties are sent as parameters of their own.
    fn property_fields(
        &mut self,
        object: Parameter<'_>,
        merged: &Merged,
        site: &Site,
    ) -> Vec<Field> {
        let mut fields = Vec::new();
        if !merged.has("properties") || site.depth > MAX_DEPTH {
            self.note(site, "parameter left out: its keys aren't fixed");
            return fields;
        }
        let options = &json!({ "style": object.options["style"] });
        let site = Site { depth: site.depth, ..Site::new(site.name.clone(), &site.origin, true) };
        for key in property_names(merged) {
            let name = &if options["style"] == "deepObject" {
                format!("{}[{key}]", object.name)
            } else {
                key.to_owned()
            };
            let schema = &merged["properties"][key];
            let required = object.required && merged.requires(key);
            fields.extend(
                self.text_fields(Parameter { name, schema, required, options, ..object }, &site),
            );
        }
        fields
    }

    pub(super) fn is_scalar(&mut self, merged: &Merged, depth: usize) -> bool {
        match merged.kind() {
            "union" if depth < MAX_DEPTH => self
                .alternatives(merged)
                .iter()
                .all(|alternative| self.is_scalar(&alternative.merged, depth + 1)),
            kind => ["boolean", "integer", "number", "string"].contains(&kind),
        }
    }

    /// Replaces a long list of query parameters by a struct.
    fn group_query(&mut self, method: &mut Method, site: &Site) {
        self.define_pending();
        let fits = |field: &Field| {
            let is_union = field
                .ty
                .declared()
                .is_some_and(|id| matches!(self.api.types[id].kind, Kind::Untagged { .. }));
            field.place == Place::Text("query", None) && !is_union
        };
        if method.parameters.iter().filter(|parameter| fits(parameter)).count() < GROUP_FROM {
            return;
        }
        let grouped = method.parameters.extract_if(.., |parameter| fits(parameter));
        let fields = grouped.map(|field| Field { place: Place::QueryField, ..field }).collect();
        let (id, _) = self.declare(site.origin.clone(), &site.part("Query"));
        self.api.types[id].set_fields(Kind::Struct { closed: false }, fields);
        self.api.types[id].docs = format!("The query parameters of `{}`.", site.origin);
        method.parameters.push(Field::new(
            "query",
            Place::Whole("query".into()),
            Base::Named(id).into(),
        ));
    }
}
