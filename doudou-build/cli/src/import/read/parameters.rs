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

    fn separator(&self) -> Option<char> {
        let explode = self.options["explode"].as_bool();
        match text(&self.options["style"]) {
            _ if !["query", "form"].contains(&self.place) || explode == Some(true) => None,
            "spaceDelimited" => Some(' '),
            "pipeDelimited" => Some('|'),
            _ => explode.map(|_| ','),
        }
    }
}

impl<'a> Reader<'a> {
    /// Adds the parameters of an operation, and returns its path for the route attribute.
    pub(super) fn parameters(&mut self, operation: &Operation<'a>, method: &mut Method) -> String {
        let site = &operation.site;
        let mut seen = BTreeSet::new();
        let listed = [operation.node, operation.item].map(|owner| items(&owner["parameters"]));
        let mut all: Vec<_> = listed
            .into_iter()
            .flatten()
            .filter_map(|parameter| self.resolve(parameter, site))
            .collect();
        all.retain(|parameter| match (location(parameter), text(&parameter["name"])) {
            (place @ Some("header"), name) => seen.insert((place, name.to_lowercase())),
            (place, name) => seen.insert((place, name.to_owned())),
        });

        // A fragment only makes the document's key unique.
        let template = operation.path.split('#').next().unwrap_or_default();
        let mut path = format!("/{}", template.trim_start_matches('/'));
        for written in template.split('{').skip(1).filter_map(|rest| Some(rest.split_once('}')?.0))
        {
            // Some frameworks write `{+name}`, `{name*}` or `{name:regex}`.
            let name =
                written.split([':', '=']).next().unwrap_or_default().trim_matches(['+', '*']);
            let is_it = |parameter: &&Value| {
                parameter["in"] == "path" && [name, written].contains(&text(&parameter["name"]))
            };
            let node = all.iter().position(is_it).map_or(&Value::Null, |index| all.remove(index));
            let is_rest = node["x-multi-segment"] == true
                || written.trim_matches(['+', '*']) != written && !written.contains(':');
            let name = name.replace(|c: char| !c.is_alphanumeric() && c != '-', "_");
            let star = if is_rest { "*" } else { "" };
            path = path.replace(&format!("{{{written}}}"), &format!("{{{star}{name}}}"));
            method.parameters.extend(self.text_fields(Parameter::new(&name, "path", node), site));
        }
        all.sort_by_key(|parameter| parameter["required"] != true);
        for node in all {
            let name = text(&node["name"]);
            let is_header =
                |wanted: &str| node["in"] == "header" && name.eq_ignore_ascii_case(wanted);
            match location(node).filter(|place| *place != "path") {
                // OpenAPI ignores these parameters. A body says its type by itself.
                Some(_) if is_header("content-type") => {}
                Some(place) if is_header("accept") || is_header("authorization") => {
                    let parameter =
                        Parameter { required: false, ..Parameter::new(name, place, node) };
                    if node["required"] == true {
                        self.note(
                            &site.member(name),
                            "optional, because OpenAPI ignores this header as a parameter",
                        );
                    }
                    method.parameters.extend(self.text_fields(parameter, site));
                }
                Some(place) => method
                    .parameters
                    .extend(self.text_fields(Parameter::new(name, place, node), site)),
                None => self
                    .note(&site.member(name), "parameter left out: it has no place in the request"),
            }
        }
        self.merge_repeated(method, site);
        self.group_query(method, site);
        path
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
        let Parameter { name, place, required, options, .. } = parameter;
        let mut merged = self.merger.of(parameter.schema);
        let site = &site.member(name);
        let docs =
            options["description"].as_str().unwrap_or(text(&merged["description"])).to_owned();
        if merged.kind() == "union" && !self.is_scalar(&merged, 0) {
            let mut variants =
                self.alternatives(&merged).into_iter().map(|alternative| alternative.merged);
            if let Some(mut variant) =
                variants.find(|variant| variant.kind() == "array" || variant.has("properties"))
            {
                // One value is a list with one item.
                let item = self.merger.of(&variant["items"]).keywords;
                let mut others = self.alternatives(&merged);
                others
                    .retain(|other| ![&item, &variant.keywords].contains(&&other.merged.keywords));
                if variant.kind() == "array"
                    && !others.is_empty()
                    && others.iter().all(|other| self.is_scalar(&other.merged, 0))
                {
                    self.unchecked(
                        site,
                        "the type of the items, where a single value may have another",
                    );
                    let all = others
                        .iter()
                        .map(|other| other.merged.schema())
                        .chain([(*item).clone().into()]);
                    variant
                        .edit()
                        .insert("items".into(), json!({ "anyOf": all.collect::<Vec<_>>() }));
                    variant.reference = None;
                } else if !others.is_empty() {
                    self.note(site, "a parameter with several types takes only its list or object");
                }
                merged = variant;
            }
        }
        let is_deep = options["style"] == "deepObject";
        if merged.kind() == "object" && (is_deep || place == "query" && options["explode"] != false)
        {
            return self.property_fields(parameter, &merged, site);
        }
        let item = self.merger.of(&merged["items"]);
        let mut is_list = merged.kind() == "array" && !["path", "cookie"].contains(&place);
        let value = if is_list { &item } else { &merged };
        let is_styled = ["label", "matrix"].contains(&text(&options["style"]));
        if is_styled || !self.is_scalar(value, 0) {
            if is_styled || value.kind() != "any" || options["content"].is_object() {
                self.note(site, "unparsed text instead of a structured parameter");
            }
            self.note_unchecked(value, site);
            let string = json!({"type": "string"});
            merged = self.merger.of(&if is_list { json!({ "items": string }) } else { string });
        }
        if is_list {
            // An absent list is read as empty, so a minimum makes the parameter required.
            let minimum = merged["minItems"].as_u64().unwrap_or_default();
            if !required && minimum > 1 {
                self.unchecked(site, "`minItems` of an optional parameter");
            }
            merged.edit().insert("minItems".into(), (minimum * u64::from(required)).into());
            merged.reference = None;
        }
        let style = text(&options["style"]);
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
        let wire = if is_list && is_deep { format!("{name}[]") } else { name.to_owned() };
        let place = Place::Text(place, parameter.separator().filter(|_| is_list));
        let mut field = self.field(&wire, place, &merged, site);
        let deprecation = if options["deprecated"] == true { "Deprecated." } else { "" };
        field.docs = paragraphs([&docs, deprecation, &field.docs]);
        field.required = required;
        field.ty.nullable = false;
        if let Base::List(item) = &mut field.ty.base {
            item.nullable = false;
        }
        vec![field]
    }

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
