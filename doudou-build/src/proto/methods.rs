//! Maps each method to a request and a response message.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use heck::ToUpperCamelCase;

use super::map::{Mapper, Result, distinct};
use super::schema::{Field, Form, Kind, Label, Rpc, Schema};
use crate::diagnostics::{Diagnostic, Span};
use crate::model::tools::Argument;
use crate::model::{self, BodyFormat, Method, Place, Scheme, Service, Type, Verb};

const BODY_HEADERS: [&str; 4] =
    ["content-digest", "content-encoding", "content-length", "content-type"];

/// Maps all gRPC methods. A method that can't be mapped is reported and left out.
pub(super) fn map<'a>(service: &'a Service, diagnostics: &mut Vec<Diagnostic>) -> Schema<'a> {
    let name = service.name.to_upper_camel_case();
    let mut mapper = Mapper::new(service, format!("{}Service", name.trim_end_matches("Service")));
    let methods = || service.methods.iter().enumerate().filter(|(_, method)| method.is_rpc());
    mapper.reserved.extend(methods().flat_map(|(_, method)| message_names(method)));

    for (index, method) in methods() {
        if let Err((span, reason)) = mapper.method(index, method) {
            diagnostics.push(unservable(method, span, reason));
        }
    }
    warn_of_unknown_defaults(service, diagnostics);
    mapper.free_invented_names();
    mapper.schema
}

/// Returns the error for a method that can't be mapped because of the code at `span`.
fn unservable(method: &Method, span: Span, reason: String) -> Diagnostic {
    let message = format!("`{}` can't be served as gRPC", method.name);
    let error = if span == method.span {
        Diagnostic::error(message, span, reason)
    } else {
        Diagnostic::error(message, method.span, "").with_secondary(span, reason)
    };
    error.with_help("give the method `#[grpc(skip)]`; it keeps its HTTP route")
}

/// Checks each type in the results of the gRPC methods once, with [`unknown_default`].
fn warn_of_unknown_defaults(service: &Service, diagnostics: &mut Vec<Diagnostic>) {
    let mut seen = BTreeSet::new();
    for method in service.methods.iter().filter(|method| method.is_rpc()) {
        let Some(output) = &method.output else { continue };
        for def in service.defs_in(&output.ty) {
            if seen.insert(&def.rust) {
                diagnostics.extend(def.kind.fields().into_iter().filter_map(unknown_default));
            }
        }
    }
}

/// Warns of a field of a result that serde omits for a default that the build can't compute.
fn unknown_default(field: &model::Field) -> Option<Diagnostic> {
    let is_omitted =
        field.has_default && !field.always_written && !field.write_only && !field.flatten;
    let is_default_known = field.default.is_some() || field.defaults_to_null;
    let may_be_absent = match &field.ty.ty {
        Type::Option(_) => true,
        Type::Extern(ty) => ty.name == "Base64" || (ty.built_in && ty.is_json_text()),
        _ => false,
    };
    if !is_omitted || is_default_known || may_be_absent {
        return None;
    }

    let message = format!("gRPC callers read `{}` as zero when it is omitted", field.name);
    let warning = Diagnostic::warning(message, field.span, "its default isn't known at build time");
    Some(warning.with_help("remove `skip_serializing_if`, or make the default a literal"))
}

fn message_names(method: &Method) -> [String; 2] {
    ["Request", "Response"].map(|suffix| method.name.to_upper_camel_case() + suffix)
}

/// Fails if a method needs a feature of HTTP that a gRPC call lacks, or if its name isn't valid.
fn check_method(method: &Method) -> Result<()> {
    let refuse = |reason: &str| Err((method.span, reason.to_owned()));
    if method.verb == Verb::Head {
        return refuse("HEAD has no result");
    }
    let mut headers = method.params_in(Place::Header);
    if headers.any(|param| BODY_HEADERS.contains(&&*param.wire.to_lowercase())) {
        return refuse("a call has no headers that describe its body");
    }
    if !method.name.is_ascii() {
        return refuse("its name isn't ASCII");
    }
    let is_in_query = |scheme: &Scheme| matches!(scheme, Scheme::ApiKey { place: "query", .. });
    if !method.security.is_empty() && method.security.iter().all(is_in_query) {
        return refuse("a call has no query; accept the API key in a header too");
    }
    Ok(())
}

/// The response message of a method, before it is added to the schema.
struct ResponseMessage {
    form: Form,
    fields: Vec<Field>,
    /// See [`Rpc::results`].
    results: Vec<(RangeInclusive<u16>, bool)>,
}

impl<'a> Mapper<'a> {
    /// Adds a method and its two messages to the schema. `index` is its position in the trait.
    fn method(&mut self, index: usize, method: &'a Method) -> Result<()> {
        check_method(method)?;
        let mut request_fields = Vec::new();
        for argument in method.arguments(self.service) {
            request_fields.push(self.argument(&argument)?);
        }

        let is_stream = method.may_send(self.service, BodyFormat::Events);
        let ResponseMessage { form, mut fields, results } = self.response(method, is_stream)?;
        if let Some(output) = &method.output
            && self.service.has_custom_serde(&output.ty)
        {
            for field in &mut fields {
                field.is_custom = true;
            }
        }

        let [request_name, response_name] = message_names(method);
        let request = self.add(request_name, Form::Struct, distinct(request_fields)?);
        let response = self.add(response_name, form, distinct(fields)?);
        self.complete(&[request, response])?;
        let name = method.name.to_upper_camel_case();
        self.schema.rpcs.push(Rpc { name, method, index, request, response, results, is_stream });
        Ok(())
    }

    /// Maps a result enum to a field for each variant, and any other result to the field `result`.
    fn response(&mut self, method: &'a Method, is_stream: bool) -> Result<ResponseMessage> {
        let mut fields = Vec::new();
        let mut results = Vec::new();
        for response in method.responses(self.service) {
            // A result struct has one response, which is no variant.
            let Some(variant) = response.variant else { break };
            if is_stream {
                return Err((method.span, "a stream can't be a variant of the result".to_owned()));
            }
            let statuses = response.statuses.range();
            if results.iter().any(|(earlier, _)| *earlier == statuses) {
                return Err((response.span, "two variants have this status".to_owned()));
            }
            let kind = match (&response.reply.body, response.reply.format) {
                (None, _) => Kind::EMPTY,
                (_, BodyFormat::Bytes) => Kind::BYTES,
                (Some(body), _) => self.single(&body.ty.ty, body.span, 0)?,
            };
            let field = Field::new(variant, variant, response.span, (Label::Variant, kind));
            fields.push(field.described(response.docs, &[]));
            results.push((statuses, response.reply.format == BodyFormat::Json));
        }
        if !fields.is_empty() {
            return Ok(ResponseMessage { form: Form::External, fields, results });
        }

        let is_json = method.may_send(self.service, BodyFormat::Json);
        Ok(ResponseMessage {
            form: Form::Struct,
            fields: self.result(method)?,
            results: vec![(method.status..=method.status, is_json)],
        })
    }

    /// Returns the fields of the response for a result that has no variants.
    fn result(&mut self, method: &'a Method) -> Result<Vec<Field>> {
        let span: Span = method.output.as_ref().map_or(method.span, |output| output.span);
        let field = |name, ty| Field::new(name, "", span, ty);
        Ok(match method.result_body(self.service) {
            None => Vec::new(),
            Some(Type::Events(event)) => {
                let docs =
                    "The id of the event, if it has one. Send it as `last-event-id` to resume.";
                let id = field("event_id", (Label::Plain, Kind::STRING)).described(docs, &[]);
                let docs = "Set if the message has no event. Only a call with the metadata\n\
                            `x-stream-heartbeat: 15` gets such messages. For any other, the response\n\
                            header `x-stream-start` has a topic's id before the first event.";
                let flag = field("heartbeat", (Label::Plain, Kind::Known("bool", "Bool")));
                let heartbeat = Field { is_implied: true, ..flag.described(docs, &[]) };
                vec![field("result", self.plain(event, span, 0)?), id, heartbeat]
            }
            Some(ty) => vec![field("result", self.plain(ty, span, 0)?)],
        })
    }

    /// Maps an argument to a field of the request.
    fn argument(&mut self, argument: &Argument<'a>) -> Result<Field> {
        let Argument { name, span, ty, param, field } = *argument;
        if param.place == Place::Part || param.is_form_only() || param.takes_parts() {
            return Err((span, "a form with files or parts needs HTTP".to_owned()));
        }
        if !param.media_types.is_empty() && param.sent_media_type().is_none() {
            return Err((span, "a call has no media type; declare one without `*`".to_owned()));
        }
        if field.is_some_and(|field| field.flatten) {
            return Err((span, "only a struct can be flattened into a message".to_owned()));
        }

        let has_default = match field {
            Some(field) => !field.required,
            None => param.default.is_some(),
        };
        let ty = match ty.without_option() {
            // A query can't tell an empty list from an absent one either.
            list @ Type::List(..) if !param.is_whole_body() => self.plain(list, span, 0)?,
            _ if has_default || matches!(ty, Type::Option(_)) => self.optional(ty, span)?,
            _ => self.plain(ty, span, 0)?,
        };

        if let Some(field) = field {
            let mut mapped = Field::new(name, &field.name, span, ty);
            mapped.deprecated = field.deprecated;
            return Ok(mapped.described(&field.docs, &field.aliases));
        }
        let mut mapped = Field::new(name, &param.name, span, ty);
        mapped.is_nameless = param.place == Place::Path || param.is_whole_body();
        mapped.deprecated = param.deprecated;
        Ok(mapped.described(&param.docs, &[]))
    }
}
