//! Chooses among the media types of a body, and translates request bodies.

use serde_json::{Map, Value};

use super::merged::{Merged, PROBLEMS};
use super::objects::property_names;
use super::operations::Operation;
use super::parameters::Parameter;
use super::types::type_name;
use super::{Reader, Site};
use crate::import::document::{items, members, text};
use crate::import::model::{
    ALSO_IN_QUERY, Base, FORM, Field, GROUP_FROM, JSON, Kind, MULTIPART, Method, Place, STRING,
    Type, UPLOAD,
};

pub(super) const EVENTS: &str = "text/event-stream";

/// The representation of a body. Of several, the first in this list is chosen.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Encoding {
    Json,
    Multipart,
    Form,
    Text,
    Bytes,
}

impl Encoding {
    /// Returns the encoding of a body with this media type and schema.
    fn of(media_type: &str, merged: &Merged, site: &Site) -> Self {
        if merged.is_binary() {
            return Self::Bytes;
        }
        if media_type.ends_with("/json") || media_type.ends_with("+json") {
            return Self::Json;
        }
        let has_fields = site.in_request && merged.kind() == "object" && merged.has("properties");
        let is_text = media_type.starts_with("text/")
            || media_type.ends_with("xml")
            || media_type.ends_with("yaml");
        match media_type {
            MULTIPART if has_fields => Self::Multipart,
            FORM if has_fields => Self::Form,
            // The text of such a value is valid JSON.
            "text/plain" if ["boolean", "integer", "number"].contains(&merged.kind()) => Self::Json,
            _ if is_text && media_type != EVENTS => Self::Text,
            _ => Self::Bytes,
        }
    }
}

/// The chosen representation of a body.
pub(super) struct Content<'a> {
    pub(super) encoding: Encoding,
    /// The media types that have this encoding, without parameters. There is at least one.
    pub(super) media_types: Vec<String>,
    /// The parameters of the first media type other than `charset`, each after a semicolon.
    parameters: String,
    pub(super) merged: Merged,
    /// The media type object of the first media type.
    node: &'a Value,
    /// The files that a multipart form adds to the same value.
    files: Vec<Field>,
}

impl Content<'_> {
    /// Returns the place with the `body` attribute for these media types. `kind` is the attribute's
    /// first argument, such as `text`, or empty. The media type `default` needn't be stated.
    pub(super) fn place(&self, kind: &str, default: &str) -> Place {
        let media_types = match &self.media_types[..] {
            [only] if !self.parameters.is_empty() && !only.contains('*') => {
                format!("media_type = {:?}", format!("{only}{}", self.parameters))
            }
            [only] if only == default => String::new(),
            [only] => format!("media_type = {only:?}"),
            several => format!("media_type = {several:?}"),
        };
        let arguments: Vec<_> =
            [kind, &media_types].into_iter().filter(|argument| !argument.is_empty()).collect();
        Place::Whole(if arguments.is_empty() {
            "body".into()
        } else {
            format!("body({})", arguments.join(", "))
        })
    }

    /// Returns a header that selects the media type, unless it is fixed or already among `fields`.
    pub(super) fn header(&self, fields: &[Field]) -> Option<Field> {
        let first = &self.media_types[0];
        let is_open =
            self.media_types.len() > 1 || first.contains('*') || first.starts_with("multipart/");
        let is_declared =
            fields.iter().any(|field| field.wire.eq_ignore_ascii_case("content-type"));
        if !is_open || is_declared || first == JSON {
            return None;
        }
        let header = Field::new("content-type", Place::Text("header", None), Type::plain(STRING));
        Some(Field { required: false, ..header })
    }
}

impl Site {
    /// Returns the site of a request body or response. A shared one is named after its component.
    pub(super) fn body(&self, node: &Value, suffix: &str) -> Self {
        let name = node["$ref"].as_str().map_or_else(|| self.name.clone(), type_name);
        let name = format!("{}{suffix}", name.strip_suffix(suffix).unwrap_or(&name));
        Self::new(name, &self.origin, suffix == "Request")
    }
}

impl<'a> Reader<'a> {
    /// Chooses the representation of a request body or response among the media types that `offers`
    /// accepts, and notes the others.
    pub(super) fn content(
        &mut self,
        body: &'a Value,
        site: &Site,
        offers: fn(&str) -> bool,
    ) -> Option<Content<'a>> {
        let mut candidates = Vec::new();
        for (written, node) in members(&body["content"]) {
            let media_type = written.split(';').next().unwrap_or_default().trim().to_lowercase();
            if offers(&media_type) {
                candidates.push(self.candidate(media_type, written, node, site));
            }
        }
        // Beside a file, a JSON string is only a placeholder for its contents.
        if candidates.iter().any(|content| content.merged.is_binary()) {
            for content in &mut candidates {
                if content.merged.kind() == "string" {
                    content.encoding = Encoding::Bytes;
                }
            }
        }
        self.sort_by_preference(&mut candidates);

        let mut candidates = candidates.into_iter();
        let mut chosen = candidates.next()?;
        for other in candidates {
            self.add_or_leave_out(&mut chosen, other, site);
        }
        Some(chosen)
    }

    /// Reads one media type of a body. `written` is its key in the document, with its parameters.
    fn candidate(
        &mut self,
        mut media_type: String,
        written: &str,
        node: &'a Value,
        site: &Site,
    ) -> Content<'a> {
        let mut parameters = String::new();
        for parameter in written.split(';').skip(1).map(str::trim) {
            if parameter.contains('=') && !parameter.to_lowercase().starts_with("charset") {
                parameters.extend(["; ", parameter]);
            }
        }

        let mut merged = self.merger.of(&node["schema"]);
        // OpenAPI 3.2 describes each item of a stream, and for events their framing.
        if let Some(item) = node.get("itemSchema") {
            merged = self.merger.of(item);
            if let Some(data) = merged["properties"]["data"].get("contentSchema") {
                merged = self.merger.of(data);
            }
        }

        let is_structured = !["string", "any"].contains(&merged.kind());
        if media_type == "application/*+json" || media_type == "*/*" && is_structured {
            media_type = JSON.to_owned();
        }
        Content {
            encoding: Encoding::of(&media_type, &merged, site),
            media_types: vec![media_type],
            parameters,
            merged,
            node,
            files: Vec::new(),
        }
    }

    /// Sorts representations by their [`Encoding`], with `application/json` before other JSON.
    fn sort_by_preference(&mut self, candidates: &mut [Content<'_>]) {
        let has_files = candidates.iter().any(|content| {
            content.encoding == Encoding::Multipart
                && property_names(&content.merged)
                    .iter()
                    .any(|name| self.upload(content, name).is_some())
        });
        candidates.sort_by_key(|content| {
            // Without a file, a urlencoded form is the simpler one, so multipart comes after it.
            let is_needless_multipart = content.encoding == Encoding::Multipart && !has_files;
            let rank = if is_needless_multipart { Encoding::Form } else { content.encoding };
            (rank, is_needless_multipart, content.media_types != [JSON])
        });
    }

    /// Adds the media type of `other` to the `chosen` representation if one Rust value can stand
    /// for both. Otherwise notes that it is left out.
    fn add_or_leave_out(&mut self, chosen: &mut Content<'_>, mut other: Content<'_>, site: &Site) {
        let name = other.media_types.remove(0);
        let has_same_schema = other.merged.keywords == chosen.merged.keywords;
        if chosen.media_types.contains(&name) {
            if !has_same_schema {
                self.note(site, format!("media type left out: `{name}{}`", other.parameters));
            }
            return;
        }

        let is_form = site.in_request && [FORM, MULTIPART].contains(&&*name);
        if is_form && let Some(files) = self.files_beside(chosen, &other, &name) {
            // Without files, a client has no use for a second way to send the same value.
            if self.is_service() || !files.is_empty() {
                chosen.media_types.push(name);
            }
            chosen.files.extend(files);
            return;
        }

        let is_same_form = chosen.encoding == Encoding::Form
            && name == MULTIPART
            && has_same_fields(chosen, &other);
        if is_same_form || site.in_request && is_unlabelled_json(chosen, &other, &name) {
            if self.is_service() {
                chosen.media_types.push(name);
            }
            return;
        }

        let is_unparsed = matches!(chosen.encoding, Encoding::Text | Encoding::Bytes);
        let is_same_json = other.encoding == Encoding::Json && has_same_schema;
        if is_unparsed || is_same_json && site.in_request {
            chosen.encoding = other.encoding;
            chosen.media_types.push(name);
            return;
        }

        let side = if site.in_request { "request" } else { "response" };
        self.note(site, format!("media type left out: `{name}` as a second format of a {side}"));
    }

    /// Returns the files of a form whose other fields are the object of a JSON body, if they are.
    fn files_beside(
        &mut self,
        json: &Content<'_>,
        form: &Content<'_>,
        name: &str,
    ) -> Option<Vec<Field>> {
        let is_object =
            ["object", "union"].contains(&json.merged.kind()) && !self.is_scalar(&json.merged, 0);
        if json.encoding != Encoding::Json || !is_object || !has_default_styles(form) {
            return None;
        }
        let mut files = Vec::new();
        for (field, schema) in members(&form.merged["properties"]) {
            if name == MULTIPART && json.merged["properties"].get(field).is_none() {
                let file = Field::new(field, Place::Text("form", None), self.upload(form, field)?);
                files.push(Field {
                    required: false,
                    docs: text(&schema["description"]).to_owned(),
                    ..file
                });
            }
        }
        let has_same_object = without_files(json, &files) == without_files(form, &files);
        if has_same_object { Some(files) } else { None }
    }

    /// Notes that the schema of a text or binary body isn't applied.
    pub(super) fn note_unparsed(&mut self, content: &Content<'_>, site: &Site) {
        if !["string", "any"].contains(&content.merged.kind()) {
            self.note(site, format!("the `{}` body is unparsed", content.media_types[0]));
        }
    }

    pub(super) fn request_body(&mut self, operation: &Operation<'a>, method: &mut Method) {
        let site = &operation.site.body(&operation.node["requestBody"], "Request");
        let Some(body) = self.resolve(&operation.node["requestBody"], site) else { return };
        let Some(content) = self.content(body, site, |_| true) else { return };
        if ["get", "head"].contains(&operation.verb) {
            return self.note(site, "body left out: GET and HEAD requests have none");
        }
        let required = body["required"] == true;
        let (place, ty) = match content.encoding {
            Encoding::Form | Encoding::Multipart => {
                if !required && content.merged.has("required") {
                    self.unchecked(site, "the required fields of an optional form");
                }
                return self.form(&content, required, method, &operation.site);
            }
            Encoding::Json => {
                let mut ty = self.merged_type(&content.merged, site);
                if ty.nullable && required {
                    // A plain `Option` would make the body optional.
                    ty = self.newtype(ty, site);
                }
                (content.place("", JSON), ty)
            }
            Encoding::Text => (content.place("text", "text/plain"), Type::plain(STRING)),
            Encoding::Bytes => {
                (content.place("bytes", "application/octet-stream"), Type::plain("Vec<u8>"))
            }
        };
        if content.encoding != Encoding::Json {
            self.note_unparsed(&content, site);
        }
        method.parameters.extend(content.header(&method.parameters));
        let docs = text(&body["description"]).to_owned();
        method.parameters.push(Field { required, docs, ..Field::new("body", place, ty) });
        method.parameters.extend(content.files);
    }

    /// Adds the fields of a urlencoded or multipart form to the parameters of a method.
    fn form(&mut self, content: &Content<'_>, is_required: bool, method: &mut Method, site: &Site) {
        let is_multipart = content.encoding == Encoding::Multipart;
        let start = method.parameters.len();
        let mut has_files = false;
        let others = &content.merged["additionalProperties"];
        if others.is_object() || *others == true || content.merged.has("patternProperties") {
            self.note(site, "left out: the fields of a form that have no fixed name");
        }

        for name in property_names(&content.merged) {
            let schema = &content.merged["properties"][name];
            let required = is_required && content.merged.requires(name);
            let merged = self.merger.of(schema);
            if merged["readOnly"] == true {
                continue;
            }
            let value = if merged.kind() == "array" {
                self.merger.of(&merged["items"])
            } else {
                merged.clone()
            };
            let upload = self.upload(content, name);
            let options = &content.node["encoding"][name];
            let parameter = Parameter { name, place: "form", schema, required, options };
            if is_multipart {
                has_files |= upload.is_some();
                method
                    .parameters
                    .extend(self.part_fields(parameter, &merged, &value, upload, site));
            } else {
                method.parameters.extend(self.text_fields(parameter, site));
            }
        }

        let is_grouped = self.is_service() && self.group_form(content, start, method, site);
        if is_multipart && !is_grouped && !(has_files && is_required) {
            for parameter in &mut method.parameters[start..] {
                parameter.place = Place::Part;
            }
        }
    }

    /// Returns the fields for a part of a multipart form. `merged` is the part's schema. `value` is
    /// that of its items if it is a list, or else the same. `upload` is its type if it has files.
    fn part_fields(
        &mut self,
        part: Parameter<'_>,
        merged: &Merged,
        value: &Merged,
        upload: Option<Type>,
        site: &Site,
    ) -> Vec<Field> {
        let Parameter { name, required, options, .. } = part;
        let part_site = &site.member(name);
        let is_json = upload.is_none() && value.kind() != "any" && !self.is_scalar(value, 0);
        if is_json
            && let Some(declared) = options["contentType"].as_str()
            && !declared.contains("json")
        {
            self.note(part_site, format!("a part is JSON instead of `{declared}`"));
        }
        if members(&options["headers"]).next().is_some() {
            self.note(part_site, "left out: the headers of a part");
        }

        let place = Place::Text("form", None);
        let docs = text(&merged["description"]).to_owned();
        if let Some(ty) = upload {
            return vec![Field { required, docs, ..Field::new(name, place, ty) }];
        }
        if is_json {
            let ty = Type { nullable: !required, ..self.merged_type(merged, part_site) };
            return vec![Field { required, docs, ..Field::new(name, place, ty) }];
        }
        if merged.kind() == "array" && options["explode"] == false {
            self.note(part_site, "one unparsed text instead of a list with separators in one part");
            return vec![Field { required, ..Field::new(name, place, Type::plain(STRING)) }];
        }
        self.text_fields(Parameter { options: &Value::Null, ..part }, site)
    }

    /// Replaces many form fields, from the parameter `start` on, by a struct. Files stay parameters.
    /// Returns whether it did. A client gets its struct from `client_forms`, with the files.
    fn group_form(
        &mut self,
        content: &Content<'_>,
        start: usize,
        method: &mut Method,
        site: &Site,
    ) -> bool {
        let is_value = |field: &Field| match &field.ty.base {
            Base::List(item) => !item.is(UPLOAD),
            _ => !field.ty.is(UPLOAD),
        };
        let fields = &method.parameters[start..];
        // Only a struct can have two media types, and only parameters are read from a query string.
        let wants_struct = content.media_types.len() > 1
            || fields.iter().filter(|field| is_value(field)).count() >= GROUP_FROM;
        let needs_parameters = content.node[ALSO_IN_QUERY] == true
            || fields.iter().any(|field| field.place != Place::Text("form", None));
        if !wants_struct || needs_parameters {
            return false;
        }

        let fields = method.parameters.extract_if(start.., |parameter| is_value(parameter));
        let fields = fields.map(|field| Field { place: Place::QueryField, ..field }).collect();
        let (id, _) = self.declare(format!("form of {}", site.origin), &site.part("Form"));
        self.api.types[id].set_fields(Kind::Struct { closed: false }, fields);
        self.api.types[id].docs = format!("The form of `{}`.", site.origin);
        let place = match &content.media_types[..] {
            [only] => Place::Whole(format!("body(media_type = {only:?})")),
            _ => content.place("", ""),
        };
        method.parameters.insert(start, Field::new("form", place, Base::Named(id).into()));
        true
    }

    /// Returns the type of a part that is a file or a list of files, also as a variant of a union.
    fn upload(&mut self, form: &Content<'_>, name: &str) -> Option<Type> {
        let declared = text(&form.node["encoding"][name]["contentType"]);
        let is_raw = !declared.is_empty()
            && !declared.contains("json")
            && !declared.starts_with("text/plain");
        // From OpenAPI 3.1 on, a part without a type is binary.
        let is_untyped_raw =
            is_raw || declared.is_empty() && !text(&self.document["openapi"]).starts_with("3.0");
        let is_file = |schema: &Merged| match schema.kind() {
            "any" => is_untyped_raw && !schema.has(PROBLEMS),
            kind => {
                schema.is_binary()
                    || kind == "file"
                    || kind == "string" && is_raw && schema.keywords.len() == 1
            }
        };

        let merged = self.merger.of(form.merged["properties"].get(name)?);
        let variants: Vec<Merged> = if merged.kind() == "union" {
            self.alternatives(&merged).into_iter().map(|alternative| alternative.merged).collect()
        } else {
            vec![merged]
        };
        for variant in &variants {
            if variant.kind() == "array" && is_file(&self.merger.of(&variant["items"])) {
                return Some(Base::List(Type::plain(UPLOAD).into()).into());
            }
        }
        if variants.iter().any(is_file) { Some(Type::plain(UPLOAD)) } else { None }
    }
}

/// Returns the keywords of a body's object for a comparison: without `type`, and without the
/// properties that are among `files`.
fn without_files(content: &Content<'_>, files: &[Field]) -> Map<String, Value> {
    let is_kept = |name: &str| files.iter().all(|file| file.wire != name);
    let properties: Value = members(&content.merged["properties"])
        .filter(|(name, _)| is_kept(name))
        .map(|(name, schema)| (name, schema.clone()))
        .collect();
    let required: Value = items(&content.merged["required"])
        .iter()
        .filter(|name| is_kept(text(name)))
        .cloned()
        .collect();

    let mut keywords = (*content.merged.keywords).clone();
    keywords.insert("properties".into(), properties);
    keywords.insert("required".into(), required);
    keywords.remove("type");
    keywords
}

/// Whether a media type that has no syntax of its own carries the object or list of a JSON body.
fn is_unlabelled_json(json: &Content<'_>, other: &Content<'_>, name: &str) -> bool {
    ["text/plain", "application/octet-stream"].contains(&name)
        && json.encoding == Encoding::Json
        && ["object", "array"].contains(&json.merged.kind())
        && other.merged.keywords == json.merged.keywords
}

fn has_default_styles(form: &Content<'_>) -> bool {
    members(&form.node["encoding"]).all(|(_, encoding)| {
        encoding["explode"] != false && (encoding["style"].is_null() || encoding["style"] == "form")
    })
}

fn has_same_fields(one: &Content<'_>, other: &Content<'_>) -> bool {
    one.merged.keywords == other.merged.keywords
        && has_default_styles(one)
        && has_default_styles(other)
}
