//! Chooses among the media types of a body, and translates request bodies.

use serde_json::Value;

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
    /// Returns the place with the `body` attribute for these media types.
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
        (is_open && !is_declared && first != JSON).then(|| Field {
            required: false,
            ..Field::new("content-type", Place::Text("header", None), Type::plain(STRING))
        })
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
        let mut all = Vec::new();
        for (written, node) in members(&body["content"]) {
            let mut name = written.split(';').next().unwrap_or_default().trim().to_lowercase();
            if !offers(&name) {
                continue;
            }
            let parameters = written.split(';').skip(1).map(str::trim);
            let parameters = parameters.filter(|parameter| {
                parameter.contains('=') && !parameter.to_lowercase().starts_with("charset")
            });
            let parameters = parameters.flat_map(|parameter| ["; ", parameter]).collect();
            let mut merged = self.merger.of(&node["schema"]);
            // OpenAPI 3.2 describes each item of a stream, and for events their framing.
            if let Some(item) = node.get("itemSchema") {
                merged = self.merger.of(item);
                if let Some(data) = merged["properties"]["data"].get("contentSchema") {
                    merged = self.merger.of(data);
                }
            }
            let is_structured = !["string", "any"].contains(&merged.kind());
            if name == "application/*+json" || name == "*/*" && is_structured {
                name = JSON.to_owned();
            }
            let has_fields =
                site.in_request && merged.kind() == "object" && merged.has("properties");
            let encoding = match &*name {
                _ if merged.is_binary() => Encoding::Bytes,
                _ if name.ends_with("/json") || name.ends_with("+json") => Encoding::Json,
                MULTIPART if has_fields => Encoding::Multipart,
                FORM if has_fields => Encoding::Form,
                "text/plain" if ["boolean", "integer", "number"].contains(&merged.kind()) => {
                    Encoding::Json
                }
                EVENTS => Encoding::Bytes,
                _ if name.starts_with("text/")
                    || name.ends_with("xml")
                    || name.ends_with("yaml") =>
                {
                    Encoding::Text
                }
                _ => Encoding::Bytes,
            };
            all.push(Content {
                encoding,
                media_types: vec![name],
                parameters,
                merged,
                node,
                files: Vec::new(),
            });
        }
        // Beside a file, a JSON string is only a placeholder for its contents.
        if all.iter().any(|content| content.merged.is_binary()) {
            let strings = all.iter_mut().filter(|content| content.merged.kind() == "string");
            strings.for_each(|content| content.encoding = Encoding::Bytes);
        }
        let has_files = all.iter().any(|content| {
            content.encoding == Encoding::Multipart
                && property_names(&content.merged)
                    .iter()
                    .any(|name| self.upload(content, name).is_some())
        });
        all.sort_by_key(|content| {
            // Without a file, a urlencoded form is the simpler one.
            let is_plain = content.encoding == Encoding::Multipart && !has_files;
            (
                if is_plain { Encoding::Form } else { content.encoding },
                is_plain,
                content.media_types != [JSON],
            )
        });
        let mut all = all.into_iter();
        let mut chosen = all.next()?;
        for mut other in all {
            let name = other.media_types.remove(0);
            let is_same_json =
                other.encoding == Encoding::Json && other.merged.keywords == chosen.merged.keywords;
            if chosen.media_types.contains(&name) {
                if other.merged.keywords != chosen.merged.keywords {
                    self.note(site, format!("media type left out: `{name}{}`", other.parameters));
                }
                continue;
            }
            let is_form = site.in_request && [FORM, MULTIPART].contains(&&*name);
            if is_form && let Some(files) = self.files_beside(&chosen, &other, &name) {
                // Without files, a client has no use for a second way to send the same value.
                chosen.media_types.extend((self.is_service() || !files.is_empty()).then_some(name));
                chosen.files.extend(files);
            } else if chosen.encoding == Encoding::Form
                && name == MULTIPART
                && has_same_fields(&chosen, &other)
                || site.in_request && is_unlabelled_json(&chosen, &other, &name)
            {
                chosen.media_types.extend(self.is_service().then_some(name));
            } else if chosen.encoding >= Encoding::Text || is_same_json && site.in_request {
                chosen.encoding = other.encoding;
                chosen.media_types.push(name);
            } else {
                let side = if site.in_request { "request" } else { "response" };
                self.note(
                    site,
                    format!("media type left out: `{name}` as a second format of a {side}"),
                );
            }
        }
        Some(chosen)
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
        let [one, other] = [json, form].map(|content| {
            let mut keywords = (*content.merged.keywords).clone();
            let is_kept = |name: &str| files.iter().all(|file| file.wire != name);
            let properties =
                members(&content.merged["properties"]).filter(|property| is_kept(property.0));
            let required =
                items(&content.merged["required"]).iter().filter(|name| is_kept(text(name)));
            keywords.insert(
                "properties".into(),
                properties.map(|property| (property.0, property.1.clone())).collect(),
            );
            keywords.insert("required".into(), required.cloned().collect());
            keywords.remove("type");
            keywords
        });
        (one == other).then_some(files)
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
                let ty = self.merged_type(&content.merged, site);
                // A plain `Option` would make the body optional.
                (
                    content.place("", JSON),
                    if ty.nullable && required { self.newtype(ty, site) } else { ty },
                )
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
            let upload = self.upload(content, name).filter(|_| is_multipart);
            let is_json = is_multipart
                && upload.is_none()
                && value.kind() != "any"
                && !self.is_scalar(&value, 0);
            has_files |= upload.is_some();
            let options = &content.node["encoding"][name];
            if let Some(declared) = options["contentType"]
                .as_str()
                .filter(|content_type| is_json && !content_type.contains("json"))
            {
                self.note(&site.member(name), format!("a part is JSON instead of `{declared}`"));
            }
            if is_multipart && members(&options["headers"]).next().is_some() {
                self.note(&site.member(name), "left out: the headers of a part");
            }
            if let Some(ty) =
                upload.or_else(|| is_json.then(|| self.merged_type(&merged, &site.member(name))))
            {
                let docs = text(&merged["description"]).to_owned();
                let place = Place::Text("form", None);
                let ty = Type { nullable: !required && is_json, ..ty };
                method.parameters.push(Field { required, docs, ..Field::new(name, place, ty) });
            } else if is_multipart && merged.kind() == "array" && options["explode"] == false {
                self.note(
                    &site.member(name),
                    "one unparsed text instead of a list with separators in one part",
                );
                let field = Field::new(name, Place::Text("form", None), Type::plain(STRING));
                method.parameters.push(Field { required, ..field });
            } else {
                let options = if is_multipart { &Value::Null } else { options };
                let parameter = Parameter { name, place: "form", schema, required, options };
                method.parameters.extend(self.text_fields(parameter, site));
            }
        }
        let is_grouped = self.is_service() && self.group_form(content, start, method, site);
        if is_multipart && !is_grouped && !(has_files && is_required) {
            method.parameters[start..]
                .iter_mut()
                .for_each(|parameter| parameter.place = Place::Part);
        }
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
        if content.media_types.len() == 1
            && fields.iter().filter(|field| is_value(field)).count() < GROUP_FROM
            || content.node[ALSO_IN_QUERY] == true
            || fields.iter().any(|field| field.place != Place::Text("form", None))
        {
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
        let variants = match merged.kind() {
            "union" => self
                .alternatives(&merged)
                .into_iter()
                .map(|alternative| alternative.merged)
                .collect(),
            _ => vec![merged],
        };
        if variants
            .iter()
            .any(|variant| variant.kind() == "array" && is_file(&self.merger.of(&variant["items"])))
        {
            return Some(Base::List(Type::plain(UPLOAD).into()).into());
        }
        variants.iter().any(is_file).then(|| Type::plain(UPLOAD))
    }
}

/// Whether a media type that has no syntax of its own carries the object or list of a JSON body.
fn is_unlabelled_json(json: &Content<'_>, other: &Content<'_>, name: &str) -> bool {
    ["text/plain", "application/octet-stream"].contains(&name)
        && json.encoding == Encoding::Json
        && ["object", "array"].contains(&json.merged.kind())
        && other.merged.keywords == json.merged.keywords
}

fn has_default_styles(form: &Content<'_>) -> bool {
    let mut all = members(&form.node["encoding"]).map(|member| member.1);
    all.all(|encoding| {
        encoding["explode"] != false && (encoding["style"].is_null() || encoding["style"] == "form")
    })
}

fn has_same_fields(one: &Content<'_>, other: &Content<'_>) -> bool {
    one.merged.keywords == other.merged.keywords
        && has_default_styles(one)
        && has_default_styles(other)
}
