//! The arguments of a method, and the code that puts them into a request.

use super::Emitter;
use super::names::Properties;
use super::syntax::{Docs, access, key, member, object, object_type, string};
use crate::model::{Direction, Method, Param, Piece, Place, Type, flat_fields};

/// Request headers that a browser sets by itself.
const BROWSER_HEADERS: [&str; 7] =
    ["accept-encoding", "content-length", "cookie", "host", "origin", "referer", "user-agent"];

/// The object `args` of one method.
pub(super) struct Arguments<'a> {
    emitter: &'a Emitter<'a>,
    method: &'a Method,
    /// The parameters with the names of their properties.
    named: Vec<(&'a Param, String)>,
}

impl<'a> Arguments<'a> {
    pub(super) fn of(emitter: &'a Emitter<'a>, method: &'a Method) -> Self {
        let mut names = Properties::default();
        let named = method.params.iter().map(|param| (param, names.add(&param.name))).collect();
        Self { emitter, method, named }
    }

    /// Returns the declaration of `args`, unless the method has no parameters.
    pub(super) fn parameter(&self) -> Option<String> {
        if self.named.is_empty() {
            return None;
        }
        let members: Vec<_> =
            self.named.iter().map(|(param, name)| self.declaration(param, name)).collect();
        let is_required = self.method.params.iter().any(|param| self.is_required(param));
        let default = if is_required { "" } else { " = {}" };
        Some(format!("args: {}{default}", object_type(&members)))
    }

    /// Returns the member `name` in the type of `args`.
    fn declaration(&self, param: &Param, name: &str) -> String {
        let docs = Docs::of(&param.docs).default_value(param.default.as_ref());
        let is_required = self.is_required(param);
        let ty = if is_required { param.ty.ty.without_option() } else { &param.ty.ty };
        let ty = match param.place {
            Place::Bytes => "Blob | ArrayBuffer | ArrayBufferView".to_owned(),
            _ => self.emitter.type_of(ty, Direction::Request),
        };
        member(&docs.deprecated(param.deprecated), name, is_required, &ty)
    }

    fn is_required(&self, param: &Param) -> bool {
        match (param.place, &param.ty.ty) {
            _ if param.default.is_some() => false,
            // A browser sends its own cookies.
            (Place::Cookie, _) => false,
            (Place::Header, _) if BROWSER_HEADERS.contains(&&*param.wire.to_lowercase()) => false,
            (Place::QueryFields, ty) => {
                flat_fields(ty, &self.emitter.service.types).iter().any(|field| field.required)
            }
            (_, Type::Option(_)) => param.rules.is_required(),
            (_, Type::List(..)) if !param.is_whole_body() && !self.is_json_part(param) => {
                param.rules.refuse_empty()
            }
            _ => true,
        }
    }

    fn is_json_part(&self, param: &Param) -> bool {
        param.place == Place::Part && self.emitter.service.is_json_part(&param.ty.ty)
    }

    /// Returns the properties of the operation that depend on the arguments.
    pub(super) fn properties(&self) -> Vec<String> {
        let all = [
            ("path", Some(self.path())),
            ("query", self.fields(&[Place::Query, Place::QueryFields])),
            ("headers", self.fields(&[Place::Header])),
            ("cookies", self.fields(&[Place::Cookie])),
            ("body", self.body()),
        ];
        all.into_iter().filter_map(|(name, value)| Some(format!("{name}: {}", value?))).collect()
    }

    /// Returns an expression that encodes the request body, if there is one.
    fn body(&self) -> Option<String> {
        if let Some((param, name)) = self.named.iter().find(|(param, _)| param.is_whole_body()) {
            return Some(self.whole_body(param, name));
        }
        if let Some(parts) = self.fields(&[Place::Part]) {
            return Some(self.call("multipartBody", &parts));
        }
        let fields = self.fields(&[Place::Form])?;
        Some(self.call("formBody", &fields))
    }

    /// Returns an expression that encodes a whole body, with the parts beside it.
    fn whole_body(&self, param: &Param, name: &str) -> String {
        let value = access("args", name);
        let parts = self.fields(&[Place::Part]);
        if param.is_form_only() && param.takes_parts() {
            let parts = parts.as_deref().unwrap_or("{}");
            return self.call("partsBody", &format!("{parts}, {value}"));
        }
        if param.is_form_only() {
            return self.call("formBody", &self.with_items(param, value));
        }

        let encoded = self.value(param, name);
        match parts {
            Some(parts) => self.call("partsOr", &format!("{parts}, {value}, {encoded}")),
            None => encoded,
        }
    }

    /// Returns an object with the parameters in some locations, if there are any.
    fn fields(&self, places: &[Place]) -> Option<String> {
        let mut fields = Vec::new();
        for (param, name) in self.named.iter().filter(|(param, _)| places.contains(&param.place)) {
            if param.place == Place::QueryFields {
                fields.push(format!("...{}", self.with_items(param, access("args", name))));
            } else {
                fields.push(format!("{}: {}", key(&param.wire), self.value(param, name)));
            }
        }
        if fields.is_empty() { None } else { Some(object(&fields)) }
    }

    /// Adds the check of its optional lists to the expression for a struct.
    fn with_items(&self, param: &Param, value: String) -> String {
        let fields = flat_fields(&param.ty.ty, &self.emitter.service.types).into_iter();
        let lists = fields.filter(|field| is_optional_list(&field.ty.ty));
        let names = lists.map(|field| string(&field.wire)).collect::<Vec<_>>().join(", ");
        if names.is_empty() { value } else { self.call("withItems", &format!("{value}, {names}")) }
    }

    /// Returns an expression that encodes an argument.
    fn value(&self, param: &Param, name: &str) -> String {
        let value = if param.place == Place::Query && is_optional_list(&param.ty.ty) {
            access(&self.call("withItems", &format!("args, {}", string(name))), name)
        } else {
            access("args", name)
        };
        if let Some(separator) = param.separator {
            return self.call("joined", &format!("{value}, \"{separator}\""));
        }

        let sent: Vec<_> = param.sent_media_type().into_iter().collect();
        let (function, media_types) = match param.place {
            Place::Body => ("jsonBody", sent),
            Place::Text => ("textBody", sent),
            Place::Bytes => ("bytesBody", param.media_types.iter().map(String::as_str).collect()),
            _ if self.is_json_part(param) => ("stringifyJson", Vec::new()),
            _ => return value,
        };
        let arguments = [value.clone()].into_iter().chain(media_types.into_iter().map(string));
        let encoded = self.call(function, &arguments.collect::<Vec<_>>().join(", "));

        match param.place {
            _ if self.is_required(param) => encoded,
            // The body's own type may give `null` a meaning.
            Place::Body => format!("{value} === undefined ? undefined : {encoded}"),
            _ => format!("{value} == null ? undefined : {encoded}"),
        }
    }

    /// Returns the expression for the path of the request.
    fn path(&self) -> String {
        // The text is percent-encoded, so it has no character that is special in a template.
        let mut template = String::new();
        // The latest text of the path, until it is added to the template.
        let mut text = String::new();
        for piece in self.method.path.pieces() {
            let encoded = match piece {
                Piece::Text(next) => {
                    text = next;
                    continue;
                }
                Piece::Rest(wire) => self.call("segments", &self.path_argument(wire)),
                Piece::Param(wire) if text.contains('/') => {
                    self.call("segment", &self.path_argument(wire))
                }
                // The parameter follows another in its segment. `segmentAfter` adds the text.
                Piece::Param(wire) => {
                    let separator = string(&std::mem::take(&mut text));
                    self.call("segmentAfter", &format!("{separator}, {}", self.path_argument(wire)))
                }
            };
            template += &format!("{}${{{encoded}}}", std::mem::take(&mut text));
        }

        let path = if template.is_empty() { string(&text) } else { format!("`{template}{text}`") };
        match self.emitter.rivals.losing_route(self.method) {
            Some(route) => self.call("ownPath", &format!("{}, {path}", string(&route))),
            None => path,
        }
    }

    /// Returns the expression that reads a path parameter from `args`.
    fn path_argument(&self, wire: &str) -> String {
        let argument =
            self.named.iter().find(|(param, _)| param.place == Place::Path && param.wire == wire);
        access("args", argument.map_or(wire, |(_, name)| name))
    }

    /// Returns the call of a function of the runtime, which is then included in the file.
    fn call(&self, function: &'static str, arguments: &str) -> String {
        format!("{}({arguments})", self.emitter.import(function))
    }
}

fn is_optional_list(ty: &Type) -> bool {
    matches!(ty, Type::Option(inner) if matches!(**inner, Type::List(..)))
}
