//! Chooses among the media types of a body, and translates request bodies.

use serde_json::Value;

use super::merged::Merged;
use super::objects::property_names;
use super::operations::Operation;
use super::parameters::Parameter;
use super::types::type_name;
use super::{Reader, Site};
use crate::import::document::{members, text};
use crate::import::model::{Base, Field, Method, Place, STRING, Type, UPLOAD};

pub(super) const JSON: &str = "application/json";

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
    pub(super) merged: Merged,
    /// The media type object of the first media type.
    node: &'a Value,
}

impl Content<'_> {
    /// Returns the place with the `body` attribute for these media types.
    pub(super) fn place(&self, kind: &str, default: &str) -> Place {
        let media_types = match &self.media_types[..] {
            [only] if only == default => String::new(),
            [only] => format!("media_type = {only:?}"),
            several => format!("media_type = {several:?}"),
        };
        let arguments: Vec<_> =
            [kind, &media_types].into_iter().filter(|it| !it.is_empty()).collect();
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
        let is_declared = fields.iter().any(|it| it.wire.eq_ignore_ascii_case("content-type"));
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
    /// Chooses the representation of a request body or response, and notes the others.
    pub(super) fn content(&mut self, body: &'a Value, site: &Site) -> Option<Content<'a>> {
        let mut all = Vec::new();
        for (written, node) in members(&body["content"]) {
            let mut name = written.split(';').next().unwrap_or_default().trim().to_lowercase();
            let merged = self.merger.of(&node["schema"]);
            let is_structured = !["string", "any"].contains(&merged.kind());
            if name == "application/*+json" || name == "*/*" && is_structured {
                name = JSON.to_owned();
            }
            let has_fields =
                site.in_request && merged.kind() == "object" && merged.has("properties");
            let encoding = match &*name {
                _ if merged.is_binary() => Encoding::Bytes,
                _ if name.ends_with("/json") || name.ends_with("+json") => Encoding::Json,
                "multipart/form-data"
                    if has_fields
                        && members(&merged["properties"]).any(|it| self.upload(it.1).is_some()) =>
                {
                    Encoding::Multipart
                }
                "application/x-www-form-urlencoded" if has_fields => Encoding::Form,
                "text/plain" if ["boolean", "integer", "number"].contains(&merged.kind()) => {
                    Encoding::Json
                }
                "text/event-stream" => Encoding::Bytes,
                _ if name.starts_with("text/")
                    || name.ends_with("xml")
                    || name.ends_with("yaml") =>
                {
                    Encoding::Text
                }
                _ => Encoding::Bytes,
            };
            all.push(Content { encoding, media_types: vec![name], merged, node });
        }
        // Beside a file, a JSON string is only a placeholder for its contents.
        if all.iter().any(|it| it.merged.is_binary()) {
            let strings = all.iter_mut().filter(|it| it.merged.kind() == "string");
            strings.for_each(|it| it.encoding = Encoding::Bytes);
        }
        all.sort_by_key(|it| (it.encoding, it.media_types != [JSON]));
        let mut all = all.into_iter();
        let mut chosen = all.next()?;
        for mut other in all {
            let name = other.media_types.remove(0);
            let is_same_json =
                other.encoding == Encoding::Json && other.merged.keywords == chosen.merged.keywords;
            if chosen.media_types.contains(&name) {
                continue;
            }
            if chosen.encoding >= Encoding::Text || is_same_json && site.in_request {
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

    /// Notes that the schema of a text or binary body isn't applied.
    pub(super) fn note_unparsed(&mut self, content: &Content<'_>, site: &Site) {
        if !["string", "any"].contains(&content.merged.kind()) {
            self.note(site, format!("the `{}` body is unparsed", content.media_types[0]));
        }
    }

    pub(super) fn request_body(&mut self, operation: &Operation<'a>, method: &mut Method) {
        let site = &operation.site.body(&operation.node["requestBody"], "Request");
        let Some(body) = self.resolve(&operation.node["requestBody"], site) else { return };
        let Some(content) = self.content(body, site) else { return };
        if ["get", "head"].contains(&operation.verb) {
            return self.note(site, "body left out: GET and HEAD requests have none");
        }
        let required = body["required"] == true;
        let (place, ty) = match content.encoding {
            Encoding::Form | Encoding::Multipart => {
                if !required
                    && (content.encoding == Encoding::Multipart || content.merged.has("required"))
                {
                    self.note(site, "the optional form is required");
                }
                return self.form(&content, method, &operation.site);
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
    }

    fn form(&mut self, content: &Content<'_>, method: &mut Method, site: &Site) {
        let is_multipart = content.encoding == Encoding::Multipart;
        for name in property_names(&content.merged) {
            let (schema, required) =
                (&content.merged["properties"][name], content.merged.requires(name));
            let merged = self.merger.of(schema);
            if merged["readOnly"] == true {
                continue;
            }
            let value = if merged.kind() == "array" {
                self.merger.of(&merged["items"])
            } else {
                merged.clone()
            };
            let is_json = is_multipart && value.kind() != "any" && !self.is_scalar(&value, 0);
            let upload = self.upload(schema).filter(|_| is_multipart);
            if let Some(ty) =
                upload.or_else(|| is_json.then(|| self.merged_type(&merged, &site.member(name))))
            {
                let (docs, place) =
                    (text(&merged["description"]).to_owned(), Place::Text("form", None));
                let ty = Type { nullable: !required && is_json, ..ty };
                method.parameters.push(Field { required, docs, ..Field::new(name, place, ty) });
            } else {
                let options =
                    if is_multipart { &Value::Null } else { &content.node["encoding"][name] };
                let parameter = Parameter { name, place: "form", schema, required, options };
                method.parameters.extend(self.text_fields(parameter, site));
            }
        }
    }

    /// Returns the type of a part that is a file or a list of files.
    fn upload(&mut self, schema: &Value) -> Option<Type> {
        let (merged, upload) = (self.merger.of(schema), Type::plain(UPLOAD));
        if merged.is_binary() || merged.kind() == "file" {
            return Some(upload);
        }
        self.merger.of(&merged["items"]).is_binary().then(|| Base::List(upload.into()).into())
    }
}
