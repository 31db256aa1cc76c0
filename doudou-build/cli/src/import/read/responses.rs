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

impl<'a> Reader<'a> {
    pub(super) fn responses(&mut self, operation: &Operation<'a>, method: &mut Method) {
        let site = &operation.site;
        let all = &operation.node["responses"];
        let mut successes = Vec::new();
        let mut errors = Vec::new();
        for (status, node) in members(all).filter(|member| !member.0.starts_with("x-")) {
            let status = status.replace('x', "X");
            match status_name(&status) {
                None => self.note(site, format!("response left out: the status `{status}`")),
                Some(_) if status.starts_with(['2', '3']) => successes.push((status, node)),
                Some(_) => errors.push((status, node)),
            }
        }
        if successes.is_empty() {
            let is_free_form = all["default"]["content"].get("*/*").is_some();
            let status = if is_free_form { "2XX" } else { "200" };
            self.note(site, format!("no success status is declared: {status} is assumed"));
            successes.push((status.to_owned(), &all["default"]));
        }
        let mut variants: Vec<Variant> = Vec::new();
        for (status, node) in &successes {
            // A download answers range and conditional requests by itself.
            let has_download = variants
                .iter()
                .flat_map(|variant| &variant.fields)
                .any(|field| field.ty.is(DOWNLOAD));
            if !(has_download && ["206", "304"].contains(&&**status)) {
                let content = &resolve(self.document, node).unwrap_or(node)["content"];
                let offers = |part: &str| {
                    members(content).any(|member| member.0.to_lowercase().contains(part))
                };
                if offers(EVENTS) && offers("json") {
                    let is_main = variants.is_empty();
                    variants.push(self.response(status, node, operation, is_main, |media_type| {
                        media_type != EVENTS
                    }));
                    let events = self.response(status, node, operation, false, |media_type| {
                        media_type == EVENTS
                    });
                    variants.push(Variant { name: "Events".to_owned(), ..events });
                } else {
                    variants.push(self.response(
                        status,
                        node,
                        operation,
                        variants.is_empty(),
                        |_| true,
                    ));
                }
            }
        }
        variants.extend(self.other_success(&variants));
        self.result(variants, method, operation);
        if !errors.is_empty() {
            let variants = errors
                .iter()
                .map(|error| self.response(&error.0, error.1, operation, false, |_| true));
            let variants = variants.collect();
            method.error = Some(self.errors(variants, site));
        }
    }

    /// Returns the variant of a client's result for the statuses that a newer server may send.
    fn other_success(&self, variants: &[Variant]) -> Option<Variant> {
        let mut fields = variants.iter().flat_map(|variant| &variant.fields);
        let is_wanted = !self.is_service()
            && variants.len() > 1
            && variants.iter().any(|variant| variant.wire.starts_with('2'))
            && !variants.iter().any(|variant| variant.wire == "2XX")
            && !fields.any(|field| field.ty.is(DOWNLOAD));
        // The media type goes into `accept`, where a range would invite other formats.
        let body = Place::Whole(format!("body(bytes, media_type = {JSON:?})"));
        is_wanted.then(|| Variant {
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
            method.attributes.extend((!is_default).then(|| format!("status({wire})")));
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

    fn response(
        &mut self,
        status: &str,
        node: &'a Value,
        operation: &Operation<'a>,
        is_main: bool,
        offers: fn(&str) -> bool,
    ) -> Variant {
        let name = status_name(status).unwrap_or_default();
        let mut site = operation.site.part(if is_main { "" } else { &name }).body(node, "Response");
        let is_error = !status.starts_with(['2', '3']);
        if is_error {
            // Many documents repeat one error schema inline.
            site.last = "error".to_owned();
        }
        let node = self.resolve(node, &site).unwrap_or(&Value::Null);
        let mut fields = Vec::new();
        if status.parse::<u16>().is_err() {
            fields.push(Field::new("status", Place::Whole("status".into()), Type::plain("u16")));
        }
        for (name, header) in members(&node["headers"]) {
            let is_automatic = name.eq_ignore_ascii_case("content-type")
                || name.eq_ignore_ascii_case("content-length") && operation.verb != "head";
            let Some(header) = self.resolve(header, &site).filter(|_| !is_automatic) else {
                continue;
            };
            for field in self.text_fields(Parameter::new(name, "header", header), &site) {
                let mut ty = field.ty;
                if ty.is_list() {
                    ty.remove_rules();
                }
                let ty = self.without_rules(ty, &site.member(name));
                fields.push(Field { ty, default: None, example: None, ..field });
            }
        }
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

    fn response_body(
        &mut self,
        mut content: Content<'a>,
        is_error: bool,
        fields: &mut Vec<Field>,
        site: &Site,
    ) {
        // Swagger 2 gives errors the media types of the download that failed.
        let is_json = |name: &String| {
            !["xml", "yaml", "html", "cbor", "proto", "msgpack"]
                .iter()
                .any(|format| name.contains(format))
        };
        if is_error
            && content.encoding != Encoding::Json
            && content.merged.has("properties")
            && content.media_types.iter().all(is_json)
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
            // No field could read `null` as empty in these places.
            let mut inner = &mut ty;
            while let Base::List(item) | Base::Map(item) = &mut inner.base {
                item.nullable |=
                    !self.is_service() && matches!(item.base, Base::List(_) | Base::Map(_));
                inner = item;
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
            fields.extend(content.header(fields).filter(|_| ty != DOWNLOAD));
            (content.place(kind, default), Type::plain(ty))
        };
        fields.push(Field::new("body", place, ty));
    }
}
