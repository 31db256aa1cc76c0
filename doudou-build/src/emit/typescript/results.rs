//! The types and decoders of successful responses.

use std::collections::{BTreeMap, BTreeSet};

use super::Emitter;
use super::names::Properties;
use super::syntax::{self, Docs, key, lines, member, object, object_type, string, strings};
use crate::model::{
    BodyFormat, Data, Direction, Field, Method, Reply, ReplyVariant, Statuses, Tagging, Type,
    TypeKind, ident_text,
};

/// The `kind` of a redirect in a browser, after `Response.type`.
const OPAQUE: &str = "kind: \"opaqueredirect\"";

/// The properties of a result variant beside its fields.
const VARIANT: &str = "kind status";

/// Returns a status as the runtime's `hasStatus` takes it.
pub(super) fn status(statuses: Statuses) -> String {
    match statuses {
        Statuses::Exact(status) => status.to_string(),
        class => string(&class.to_string()),
    }
}

/// Whether a browser may hide a response with one of these statuses from scripts.
fn is_hidden(statuses: Statuses) -> bool {
    [301, 302, 303, 307, 308].iter().any(|status| statuses.range().contains(status))
}

/// Returns the headers and then the body, each with the name of its property. `beside` lists the
/// names in use, separated by spaces.
fn named_fields<'a>(reply: &'a Reply, beside: &str) -> Vec<(&'a Field, String)> {
    // A field of a tuple has only a number.
    let is_positional = |field: &Field| field.ident.starts_with(|c: char| c.is_ascii_digit());
    let mut names = Properties::beside(beside);
    let mut fields = Vec::new();
    for header in &reply.headers {
        let name = if is_positional(header) {
            names.add(&header.wire.to_lowercase().replace('-', "_"))
        } else {
            names.add(&header.name)
        };
        fields.push((header, name));
    }
    if let Some(body) = &reply.body {
        let name = if is_positional(body) { "body" } else { body.name.as_str() };
        fields.push((body, names.add(name)));
    }
    fields
}

/// Whether a header may be missing. A browser hides `set-cookie`.
fn is_optional(header: &Field) -> bool {
    matches!(header.ty.ty, Type::Option(_)) || header.wire.eq_ignore_ascii_case("set-cookie")
}

impl Emitter<'_> {
    pub(super) fn result_type(&self, method: &Method) -> String {
        let Some(output) = &method.output else { return "void".to_owned() };
        let ty = self.type_of(&output.ty, Direction::Response);
        if self.may_be_hidden(method) { ty + " | undefined" } else { ty }
    }

    /// Whether the only response of a method is a redirect with a value.
    fn may_be_hidden(&self, method: &Method) -> bool {
        method.output.is_some()
            && method.reply(self.service).is_none_or(|reply| reply.variants.is_empty())
            && is_hidden(Statuses::Exact(method.status))
    }

    /// Whether the decoder of a result can't notice that the response is an HTML page.
    fn accepts_any_body(&self, method: &Method) -> bool {
        let responses = method.responses(self.service);
        let types: Vec<_> =
            responses.iter().flat_map(|response| response.reply.media_types()).collect();
        let is_raw = |name: &String| !name.ends_with("json") && name != "text/event-stream";
        method.verb.as_str() == "HEAD"
            || method.output.as_ref().is_some_and(|output| output.ty == Type::Download)
            || types.iter().any(is_raw) && !types.iter().any(|media_type| media_type == "text/html")
    }

    /// Returns the properties of an operation that describe its result.
    pub(super) fn result_properties(&self, method: &Method) -> Vec<String> {
        let responses = method.responses(self.service);
        let mut properties = Vec::new();
        if responses.iter().any(|response| !response.reply.declared_types.is_empty()) {
            let mut types: Vec<_> =
                responses.iter().flat_map(|response| response.reply.media_types()).collect();
            types.dedup();
            properties.push(format!("accept: {}", string(&types.join(", "))));
        }

        let mut statuses: BTreeSet<_> =
            responses.iter().map(|response| response.statuses).collect();
        if responses.is_empty() {
            statuses.insert(Statuses::Exact(method.status));
        }
        let redirects = statuses.into_iter().filter(|statuses| statuses.first() >= 300).map(status);
        let redirects = redirects.collect::<Vec<_>>().join(", ");
        if !redirects.is_empty() {
            properties.push(format!("redirects: [{redirects}]"));
        }
        if self.accepts_any_body(method) {
            properties.push("anyBody: true".to_owned());
        }

        let read = self.result_reader(method);
        properties.push(if self.may_be_hidden(method) {
            format!("read: {}({read})", self.import("unlessHidden"))
        } else {
            format!("read: {read}")
        });
        properties
    }

    /// Returns the function that reads the result of a method from a response.
    fn result_reader(&self, method: &Method) -> String {
        let Some(output) = &method.output else { return self.import("readNothing").to_owned() };
        if output.ty == Type::Download {
            return self.import("readDownload").to_owned();
        }
        let name = self.type_of(&output.ty, Direction::Response);
        if method.reply(self.service).is_some() {
            format!("as{name}")
        } else {
            format!("{}<{name}>", self.import(self.json_reader(&output.ty)))
        }
    }

    /// Declares a result struct or enum. A struct without headers is just its body.
    pub(super) fn result_declaration(&self, name: &str, reply: &Reply) -> String {
        if reply.variants.is_empty() {
            return if reply.headers.is_empty() {
                format!("export type {name} = {};", self.body_type(reply))
            } else {
                syntax::interface(name, &self.members(reply, ""))
            };
        }

        let mut alternatives = Vec::new();
        for variant in &reply.variants {
            let status = match variant.statuses {
                _ if takes_ranges(variant) => "200 | 206".to_owned(),
                Statuses::Exact(status) => status.to_string(),
                _ => "number".to_owned(),
            };
            let mut members = vec![kind(variant), format!("status: {status}")];
            members.extend(self.members(&variant.reply, VARIANT));
            alternatives.push((Docs::of(&variant.docs), object_type(&members)));
        }
        if reply.variants.iter().any(|variant| is_hidden(variant.statuses)) {
            let docs = Docs::of("A redirect in a browser, which hides its status and headers.");
            alternatives.push((docs, format!("{{ {OPAQUE}; status: 0 }}")));
        }
        syntax::union(name, &alternatives)
    }

    /// Returns the type members for the headers and then the body.
    pub(super) fn members(&self, reply: &Reply, beside: &str) -> Vec<String> {
        let mut members = Vec::new();
        for (index, (field, name)) in named_fields(reply, beside).into_iter().enumerate() {
            let is_body = index == reply.headers.len();
            let ty = if is_body { self.body_type(reply) } else { self.header_type(field) };
            let docs = Docs::of(&field.docs).deprecated(field.deprecated);
            members.push(member(&docs, &name, true, &ty));
        }
        members
    }

    fn header_type(&self, header: &Field) -> String {
        let ty = header.ty.ty.without_option();
        let value = self.type_of(ty, Direction::Response);
        // A missing list is read as empty.
        let is_list = matches!(ty, Type::List(..));
        if is_optional(header) && !is_list { value + " | undefined" } else { value }
    }

    pub(super) fn body_type(&self, reply: &Reply) -> String {
        match &reply.body {
            None => "undefined".to_owned(),
            Some(_) if reply.format == BodyFormat::Bytes => "Blob".to_owned(),
            Some(body) => self.type_of(&body.ty.ty, Direction::Response),
        }
    }

    /// Returns a function for each result struct or enum.
    pub(super) fn result_decoders(&self) -> Vec<String> {
        // Several methods may share a result type.
        let mut results = BTreeMap::new();
        for method in &self.service.methods {
            let Some(output) = &method.output else { continue };
            let name = self.type_of(&output.ty, Direction::Response);
            if let Some(reply) = method.reply(self.service) {
                results.insert(name, (method, reply));
            }
        }
        results
            .into_iter()
            .map(|(name, (method, reply))| self.result_decoder(&name, method, reply))
            .collect()
    }

    /// Returns the function that decodes the result type `name` of a method.
    fn result_decoder(&self, name: &str, method: &Method, reply: &Reply) -> String {
        let statements = if !reply.variants.is_empty() {
            self.read_variants(&reply.variants)
        } else if reply.headers.is_empty() {
            vec![format!("return {};", self.read_body(reply))]
        } else {
            self.read_reply(reply, Vec::new(), "")
        };
        let has_events = method.may_send(self.service, BodyFormat::Events);
        let source = if has_events { ", source: ApiSource" } else { "" };
        let body = lines(&statements, "");
        format!("async function as{name}(response: Response{source}): Promise<{name}> {{{body}}}")
    }

    /// Returns statements that choose a variant by its status, then by its media type.
    fn read_variants(&self, variants: &[ReplyVariant]) -> Vec<String> {
        let wildcards =
            |variant: &ReplyVariant| variant.reply.media_types().concat().matches('*').count();
        let mut sorted: Vec<_> = variants.iter().collect();
        sorted.sort_by_key(|variant| {
            (variant.statuses, variant.reply.body.is_none(), wildcards(variant))
        });

        let has_partial = variants.iter().any(|variant| variant.statuses.range().contains(&206));
        let mut statements = vec!["const { status } = response;".to_owned()];
        for (index, variant) in sorted.iter().enumerate() {
            let mut test = match variant.statuses {
                _ if takes_ranges(variant) && !has_partial => {
                    "(status === 200 || status === 206)".to_owned()
                }
                Statuses::Exact(status) => format!("status === {status}"),
                class => format!("{}(response, {})", self.import("hasStatus"), status(class)),
            };
            // The last variant of a status takes any media type.
            if sorted.get(index + 1).is_some_and(|next| next.statuses == variant.statuses) {
                let types = strings(variant.reply.media_types());
                test += &format!(" && {}(response, {types})", self.import("hasType"));
            }
            let head = vec![kind(variant), "status".to_owned()];
            let body = lines(&self.read_reply(&variant.reply, head, VARIANT), "");
            statements.push(format!("if ({test}) {{{body}}}"));
        }

        if variants.iter().any(|variant| is_hidden(variant.statuses)) {
            statements.push(format!("if (status === 0) return {{ {OPAQUE}, status }};"));
        }
        let unexpected = self.import("unexpected");
        statements.push(format!("throw {unexpected}(response, \"a declared status\");"));
        statements
    }

    /// Returns statements that return `properties` with the headers and the body.
    fn read_reply(&self, reply: &Reply, mut properties: Vec<String>, beside: &str) -> Vec<String> {
        properties.extend(self.read_headers(reply, beside));
        let mut statements = Vec::new();
        match named_fields(reply, beside).get(reply.headers.len()) {
            Some((_, name)) => properties.push(format!("{}: {}", key(name), self.read_body(reply))),
            None => statements.push(self.read_body(reply) + ";"),
        }
        statements.push(format!("return {};", object(&properties)));
        statements
    }

    /// Returns the function that reads a JSON body of this type.
    fn json_reader(&self, ty: &Type) -> &'static str {
        match (ty, self.kind_of(ty)) {
            (Type::Named(id), _)
                if let TypeKind::Newtype(inner, _) = &self.service.type_def(*id).kind =>
            {
                self.json_reader(&inner.ty)
            }
            (Type::Option(_), _) => "readNullable",
            (Type::Extern(ty), _) if ty.kind.is_none() && ty.schema.is_none() => "readNullable",
            (Type::List(_, None), _) => "readList",
            (Type::Map(..), _) => "readMap",
            _ if ty.is_built_in("Unit") => "readNullable",
            (_, Some(TypeKind::Enum(item)))
                if item.tagging == Tagging::Untagged
                    && item.variants.iter().any(|variant| matches!(variant.data, Data::None)) =>
            {
                "readNullable"
            }
            _ => "readJson",
        }
    }

    fn read_body(&self, reply: &Reply) -> String {
        let read = |function| format!("await {}(response)", self.import(function));
        match reply.format {
            BodyFormat::Json => {
                read(reply.body.as_ref().map_or("readJson", |body| self.json_reader(&body.ty.ty)))
            }
            BodyFormat::Text => read("readText"),
            BodyFormat::Bytes => "await response.blob()".to_owned(),
            BodyFormat::Download => read("readDownload"),
            BodyFormat::Events => {
                format!("{}(...source, {})", self.import("subscribe"), read("openEvents"))
            }
            BodyFormat::None => read("readNothing"),
        }
    }

    /// Returns the properties that decode the headers.
    pub(super) fn read_headers(&self, reply: &Reply, beside: &str) -> Vec<String> {
        let headers = named_fields(reply, beside).into_iter().take(reply.headers.len());
        let properties = headers.map(|(header, name)| {
            let (function, item) = match header.ty.ty.without_option() {
                Type::List(item, _) => ("headerList", &**item),
                ty if is_optional(header) => ("optionalHeader", ty),
                ty => ("requiredHeader", ty),
            };
            let parse = match self.json_type(item) {
                "number" => self.import("parseNumber"),
                "boolean" => "parseJson",
                _ => "String",
            };
            let function = self.import(function);
            let wire = string(&header.wire.to_lowercase());
            format!("{}: {function}(response, {wire}, {parse})", key(&name))
        });
        properties.collect()
    }

    /// Returns the JSON type that all values of a type have, or `any`.
    pub(super) fn json_type(&self, ty: &Type) -> &'static str {
        match (self.unwrapped(ty), self.kind_of(ty)) {
            (Type::Bool, _) => "boolean",
            (Type::Integer(_) | Type::Float(_), _) => "number",
            (Type::Char | Type::String, _) => "string",
            (Type::List(..), _) | (_, Some(TypeKind::Tuple(_))) => "array",
            (Type::Map(..), _) | (_, Some(TypeKind::Struct(_))) => "object",
            (Type::Extern(ty), _) if ty.kind == Some("integer") => "number",
            (Type::Extern(ty), _) => ty.kind.unwrap_or("any"),
            (_, Some(TypeKind::Enum(item))) if item.repr.is_some() => "number",
            (_, Some(TypeKind::Enum(item))) if item.is_text() => "string",
            _ => "any",
        }
    }
}

fn kind(variant: &ReplyVariant) -> String {
    format!("kind: {}", string(&ident_text(&variant.ident)))
}

/// Whether a variant is sent with status 206 for a range request.
fn takes_ranges(variant: &ReplyVariant) -> bool {
    variant.statuses == Statuses::Exact(200) && variant.reply.format == BodyFormat::Download
}
