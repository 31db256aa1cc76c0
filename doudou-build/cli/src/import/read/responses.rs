//! Translates the responses of an operation to its result and error types.

use doudou_rt::http::StatusCode;
use serde_json::Value;

use super::bodies::{Content, EVENTS, Encoding};
use super::operations::Operation;
use super::parameters::Parameter;
use super::{Reader, Site};
use crate::import::document::{members, resolve, text};
use crate::import::model::{
    BYTES, Base, DOWNLOAD, Field, JSON, Kind, Method, Place, STRING, Type, Variant,
};
use crate::import::names::pascal;

/// Returns the name of the variant for a status, or `None` if a service can't return it.
fn status_name(status: &str) -> Option<String> {
    Some(match status {
        "2XX" => "Success".to_owned(),
        "3XX" => "Redirection".to_owned(),
        "4XX" => "Client".to_owned(),
        "5XX" => "Server".to_owned(),
        "default" => "Other".to_owned(),
        _ => {
            let code = status
                .parse::<StatusCode>()
                .ok()
                .filter(|code| (200..600).contains(&code.as_u16()))?;
            code.canonical_reason().map_or_else(|| format!("Status{status}"), pascal)
        }
    })
}

/// A response of an operation.
struct Response<'a> {
    /// A code, a range such as `4XX`, or `default`.
    status: String,
    node: &'a Value,
}

/// The name of the type that is declared for an inline body.
#[derive(Clone, Copy)]
enum BodyName {
    /// `GetPetResponse`, for the first success.
    Plain,
    /// `GetPetNotFoundResponse`.
    WithStatus,
}

impl<'a> Reader<'a> {
    /// Sets the result and the errors of a method.
    pub(super) fn responses(&mut self, operation: &Operation<'a>, method: &mut Method) {
        let site = &operation.site;
        let declared = &operation.node["responses"];
        let mut successes = Vec::new();
        let mut errors = Vec::new();
        for (status, node) in members(declared).filter(|(status, _)| !status.starts_with("x-")) {
            let status = status.replace('x', "X");
            if status_name(&status).is_none() {
                self.note(site, format!("response left out: the status `{status}`"));
            } else if status.starts_with(['2', '3']) {
                successes.push(Response { status, node });
            } else {
                errors.push(Response { status, node });
            }
        }
        if successes.is_empty() {
            let is_free_form = declared["default"]["content"].get("*/*").is_some();
            let status = if is_free_form { "2XX" } else { "200" };
            self.note(site, format!("no success status is declared: {status} is assumed"));
            successes.push(Response { status: status.to_owned(), node: &declared["default"] });
        }

        let mut variants = self.success_variants(&successes, operation);
        variants.extend(self.other_success(&variants));
        self.result(variants, method, operation);

        if !errors.is_empty() {
            let variants = errors
                .iter()
                .map(|error| self.response(error, operation, BodyName::WithStatus, |_| true))
                .collect();
            method.error = Some(self.errors(variants, site));
        }
    }

    /// Returns a variant for each success, and two for one that is JSON or an event stream.
    fn success_variants(
        &mut self,
        successes: &[Response<'a>],
        operation: &Operation<'a>,
    ) -> Vec<Variant> {
        let mut variants: Vec<Variant> = Vec::new();
        for success in successes {
            // A download answers range and conditional requests by itself.
            if has_download(&variants) && ["206", "304"].contains(&success.status.as_str()) {
                continue;
            }

            let body_name =
                if variants.is_empty() { BodyName::Plain } else { BodyName::WithStatus };
            let content = &resolve(self.document, success.node).unwrap_or(success.node)["content"];
            let offers = |part: &str| {
                members(content).any(|(media_type, _)| media_type.to_lowercase().contains(part))
            };
            if offers(EVENTS) && offers("json") {
                let json = self.response(success, operation, body_name, |name| name != EVENTS);
                let events =
                    self.response(success, operation, BodyName::WithStatus, |name| name == EVENTS);
                variants.push(json);
                variants.push(Variant { name: "Events".to_owned(), ..events });
            } else {
                variants.push(self.response(success, operation, body_name, |_| true));
            }
        }
        variants
    }

    /// Returns the variant of a client's result for the statuses that a newer server may send.
    fn other_success(&self, variants: &[Variant]) -> Option<Variant> {
        let is_wanted = !self.is_service()
            && variants.len() > 1
            && variants.iter().any(|variant| variant.wire.starts_with('2'))
            && !variants.iter().any(|variant| variant.wire == "2XX")
            && !has_download(variants);
        if !is_wanted {
            return None;
        }
        // The media type goes into `accept`, where a range would invite other formats.
        let body = Place::Whole(format!("body(bytes, media_type = {JSON:?})"));
        Some(Variant {
            name: "Undocumented".to_owned(),
            wire: "2XX".to_owned(),
            docs: "A success that the document doesn't list.".to_owned(),
            fields: vec![
                Field::new("status", Place::Whole("status".into()), Type::plain("u16")),
                Field::new("body", body, Type::plain(BYTES)),
            ],
            ..Variant::default()
        })
    }

    /// Sets the result of a method. For one success with an exact status, that is its plain body or
    /// a struct. Otherwise it is an enum.
    fn result(&mut self, variants: Vec<Variant>, method: &mut Method, operation: &Operation<'a>) {
        let site = &operation.site.part("Reply");
        // In an envelope, even `()` has a body.
        let status_of_nothing = if operation.is_opened() { "200" } else { "204" };
        let mut kind = Kind::Replies;
        if let [Variant { wire, fields, .. }] = &variants[..]
            && !wire.ends_with('X')
        {
            let is_default = if fields.is_empty() {
                wire == status_of_nothing
            } else {
                wire == "200" && fields.iter().any(Field::is_body)
            };
            if !is_default {
                method.attributes.push(format!("status({wire})"));
            }
            if fields.iter().all(|field| field.place == Place::Whole("body".into())) {
                method.output = fields.first().map(|field| field.ty.clone());
                return;
            }
            kind = Kind::Reply;
        }
        let (id, _) = self.declare(format!("result of {}", site.origin), site);
        let ty = &mut self.api.types[id];
        ty.kind = kind;
        ty.variants = variants;
        ty.docs = format!("The response of `{}`.", site.origin);
        method.output = Some(Base::Named(id).into());
    }

    /// Translates a response to a variant. Its body has a media type that `offers` accepts.
    fn response(
        &mut self,
        response: &Response<'a>,
        operation: &Operation<'a>,
        body_name: BodyName,
        offers: fn(&str) -> bool,
    ) -> Variant {
        let status = response.status.as_str();
        let name = status_name(status).unwrap_or_default();
        let suffix = match body_name {
            BodyName::Plain => "",
            BodyName::WithStatus => name.as_str(),
        };
        let mut site = operation.site.part(suffix).body(response.node, "Response");
        let is_error = !status.starts_with(['2', '3']);
        if is_error {
            // Many documents repeat one error schema inline.
            site.last = "error".to_owned();
        }
        let node = self.resolve(response.node, &site).unwrap_or(&Value::Null);

        let mut fields = Vec::new();
        if status.parse::<u16>().is_err() {
            fields.push(Field::new("status", Place::Whole("status".into()), Type::plain("u16")));
        }
        fields.extend(self.response_headers(node, operation, &site));
        let is_redirect = ["301", "302", "303", "307", "308"].contains(&status);
        if is_redirect && !fields.iter().any(|field| field.wire.eq_ignore_ascii_case("location")) {
            let location = Field::new("location", Place::Text("header", None), Type::plain(STRING));
            fields.push(Field { required: false, ..location });
        }
        if operation.verb != "head" && !["204", "205", "304"].contains(&status) {
            if let Some(content) = self.content(node, &site, offers) {
                self.response_body(content, is_error, &mut fields, &site);
            } else if is_error && !self.is_service() {
                // Servers explain their errors, whether or not the document says how.
                fields.push(Field::new(
                    "body",
                    Place::Whole("body(bytes)".into()),
                    Type::plain(BYTES),
                ));
            }
        }
        // A body alone becomes a tuple variant, whose field has no name.
        if let [only] = &mut fields[..]
            && only.is_body()
        {
            only.name.clear();
        }
        Variant {
            name,
            wire: status.to_owned(),
            docs: text(&node["description"]).to_owned(),
            fields,
            ..Variant::default()
        }
    }

    /// Returns the fields for the headers of a response, except those that follow from its body.
    fn response_headers(
        &mut self,
        response: &'a Value,
        operation: &Operation<'a>,
        site: &Site,
    ) -> Vec<Field> {
        let mut fields = Vec::new();
        for (name, header) in members(&response["headers"]) {
            let Some(header) = self.resolve(header, site) else { continue };
            let is_automatic = name.eq_ignore_ascii_case("content-type")
                || name.eq_ignore_ascii_case("content-length") && operation.verb != "head";
            if is_automatic {
                continue;
            }
            for field in self.text_fields(Parameter::new(name, "header", header), site) {
                let mut ty = field.ty;
                if ty.is_list() {
                    ty.remove_rules();
                }
                let ty = self.without_rules(ty, &site.member(name));
                fields.push(Field { ty, default: None, example: None, ..field });
            }
        }
        fields
    }

    /// Adds the body of a response to `fields`, and the header that selects its media type, if any.
    fn response_body(
        &mut self,
        mut content: Content<'a>,
        is_error: bool,
        fields: &mut Vec<Field>,
        site: &Site,
    ) {
        // Swagger 2 gives errors the media types of the download that failed.
        let may_be_json = |name: &String| {
            !["xml", "yaml", "html", "cbor", "proto", "msgpack"]
                .iter()
                .any(|format| name.contains(format))
        };
        if is_error
            && content.encoding != Encoding::Json
            && content.merged.has("properties")
            && content.media_types.iter().all(may_be_json)
        {
            self.note(
                site,
                format!("an error object is JSON instead of `{}`", content.media_types[0]),
            );
            content.encoding = Encoding::Json;
            content.media_types = vec![JSON.to_owned()];
        }
        if content.media_types.len() > 1 {
            content.encoding = Encoding::Bytes;
            content.media_types = vec!["*/*".to_owned()];
        }

        // Some documents describe the framing of an event, others only its data.
        let is_event = content.media_types == [EVENTS]
            && ["object", "union"].contains(&content.merged.kind())
            && content.merged["properties"]["data"].is_null();
        let (place, ty) = if content.encoding == Encoding::Json || is_event && !is_error {
            let ty = self.merged_type(&content.merged, site);
            let mut ty = self.without_rules(ty, site);
            if !self.is_service() {
                // No field could read `null` as empty in these places.
                allow_null_in_nested_containers(&mut ty);
            }
            if is_event {
                (content.place("", EVENTS), Base::Events(ty.into()).into())
            } else {
                (content.place("", JSON), ty)
            }
        } else {
            self.note_unparsed(&content, site);
            // Images and text need neither streaming nor the range responses of a download.
            let name = &content.media_types[0];
            let is_small =
                name.starts_with("image/") || name.starts_with("text/") && name != EVENTS;
            let (kind, default, ty) = match content.encoding {
                Encoding::Text => ("text", "text/plain", STRING),
                _ if is_error && !self.is_service() => ("bytes", "application/octet-stream", BYTES),
                _ if is_error || is_small => ("bytes", "application/octet-stream", "Vec<u8>"),
                _ => ("", "*/*", DOWNLOAD),
            };
            if ty != DOWNLOAD {
                fields.extend(content.header(fields));
            }
            (content.place(kind, default), Type::plain(ty))
        };
        fields.push(Field::new("body", place, ty));
    }
}

fn has_download(variants: &[Variant]) -> bool {
    variants.iter().flat_map(|variant| &variant.fields).any(|field| field.ty.is(DOWNLOAD))
}

/// Makes each list or map nullable that is an item of another one.
fn allow_null_in_nested_containers(ty: &mut Type) {
    if let Base::List(item) | Base::Map(item) = &mut ty.base {
        item.nullable |= matches!(item.base, Base::List(_) | Base::Map(_));
        allow_null_in_nested_containers(item);
    }
}
