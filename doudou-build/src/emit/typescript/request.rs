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
        let members: Vec<_> = self
            .named
            .iter()
            .map(|(param, name)| {
                let docs = Docs::of(&param.docs).default_value(param.default.as_ref());
                let is_required = self.is_required(param);
                let ty = if is_required { param.ty.ty.without_option() } else { &param.ty.ty };
                let ty = match param.place {
                    Place::Bytes => "Blob | ArrayBuffer | ArrayBufferView".to_owned(),
                    _ => self.emitter.type_of(ty, Direction::Request),
                };
                member(&docs.deprecated(param.deprecated), name, is_required, &ty)
            })
            .collect();
        let is_required = self.method.params.iter().any(|param| self.is_required(param));
        let default = if is_required { "" } else { " = {}" };
        (!members.is_empty()).then(|| format!("args: {}{default}", object_type(&members)))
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
        let form = |place, function| Some(self.call(function, &self.fields(&[place])?));
        let whole = self.named.iter().find(|(param, _)| param.is_whole_body());
        let body = whole.map(|(param, name)| self.body(param, name));
        let body = body.or_else(|| form(Place::Part, "multipartBody"));
        let all = [
            ("path", Some(self.path())),
            ("query", self.fields(&[Place::Query, Place::QueryFields])),
            ("headers", self.fields(&[Place::Header])),
            ("cookies", self.fields(&[Place::Cookie])),
            ("body", body.or_else(|| form(Place::Form, "formBody"))),
        ];
        all.into_iter().filter_map(|(name, value)| Some(format!("{name}: {}", value?))).collect()
    }

    /// Returns an expression that encodes a whole body, with the parts beside it.
    fn body(&self, param: &Param, name: &str) -> String {
        let value = access("args", name);
        let parts = self.fields(&[Place::Part]);
        match (param.is_form_only(), parts) {
            (true, _) if !param.takes_parts() => {
                self.call("formBody", &self.with_items(param, value))
            }
            (true, parts) => self.call(
                "partsBody",
                &format!("{}, {value}", parts.unwrap_or_else(|| "{}".to_owned())),
            ),
            (false, Some(parts)) => {
                self.call("partsOr", &format!("{parts}, {value}, {}", self.value(param, name)))
            }
            (false, None) => self.value(param, name),
        }
    }

    /// Returns an object with the parameters in some locations, if there are any.
    fn fields(&self, places: &[Place]) -> Option<String> {
        let named = self.named.iter().filter(|(param, _)| places.contains(&param.place));
        let fields: Vec<_> = named
            .map(|(param, name)| match param.place {
                Place::QueryFields => {
                    format!("...{}", self.with_items(param, access("args", name)))
                }
                _ => format!("{}: {}", key(&param.wire), self.value(param, name)),
            })
            .collect();
        (!fields.is_empty()).then(|| object(&fields))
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

    fn path(&self) -> String {
        let value = |wire: &str| {
            let found = self
                .named
                .iter()
                .find(|(param, _)| param.place == Place::Path && param.wire == wire);
            access("args", found.map_or(wire, |(_, name)| name))
        };
        // The text is percent-encoded, so it has no character that is special in a template.
        let mut template = String::new();
        let mut text = String::new();
        for piece in self.method.path.pieces() {
            let encoded = match piece {
                Piece::Text(next) => {
                    text = next;
                    continue;
                }
                Piece::Rest(wire) => self.call("segments", &value(wire)),
                Piece::Param(wire) if text.contains('/') => self.call("segment", &value(wire)),
                Piece::Param(wire) => {
                    let separator = string(&std::mem::take(&mut text));
                    self.call("segmentAfter", &format!("{separator}, {}", value(wire)))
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

    fn call(&self, function: &'static str, arguments: &str) -> String {
        format!("{}({arguments})", self.emitter.import(function))
    }
}

fn is_optional_list(ty: &Type) -> bool {
    matches!(ty, Type::Option(inner) if matches!(**inner, Type::List(..)))
}
