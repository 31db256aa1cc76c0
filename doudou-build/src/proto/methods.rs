//! Maps each method to a request and a response message.

use std::collections::BTreeSet;

use heck::ToUpperCamelCase;

use super::map::{Mapper, Result, distinct};
use super::schema::{Field, Form, Kind, Label, Rpc, Schema};
use crate::diagnostics::{Diagnostic, Span};
use crate::model::tools::Argument;
use crate::model::{self, BodyFormat, Method, Place, Scheme, Service, Type, Verb};

const BODY_HEADERS: [&str; 4] =
    ["content-digest", "content-encoding", "content-length", "content-type"];

pub(super) fn map<'a>(service: &'a Service, found: &mut Vec<Diagnostic>) -> Schema<'a> {
    let name = service.name.to_upper_camel_case();
    let mut mapper = Mapper::new(service, format!("{}Service", name.trim_end_matches("Service")));
    let methods = || service.methods.iter().enumerate().filter(|(_, method)| method.is_rpc());
    mapper.reserved.extend(methods().flat_map(|(_, method)| message_names(method)));
    for (index, method) in methods() {
        if let Err((span, reason)) = mapper.method(index, method) {
            let message = format!("`{}` can't be served as gRPC", method.name);
            let error = if span == method.span {
                Diagnostic::error(message, span, reason)
            } else {
                Diagnostic::error(message, method.span, "").with_secondary(span, reason)
            };
            found.push(error.with_help("give the method `#[grpc(skip)]`; it keeps its HTTP route"));
        }
    }
    let results = methods().filter_map(|(_, method)| method.output.as_ref());
    let mut seen = BTreeSet::new();
    let defs = results.flat_map(|result| service.defs_in(&result.ty));
    let fields = defs.filter(|def| seen.insert(&def.rust)).flat_map(|def| def.kind.fields());
    found.extend(fields.filter_map(unknown_default));
    mapper.free_invented_names();
    mapper.schema
}

/// Warns of a field of a result that serde omits for a default that the build can't compute.
fn unknown_default(field: &model::Field) -> Option<Diagnostic> {
    let ty = &field.ty.ty;
    let may_be_absent = matches!(ty, Type::Option(_))
        || matches!(ty, Type::Extern(ty) if ty.name == "Base64" || ty.built_in && ty.is_json_text());
    let is_omitted =
        field.has_default && !field.always_written && !field.write_only && !field.flatten;
    (is_omitted && field.default.is_none() && !field.defaults_to_null && !may_be_absent).then(
        || {
            let message = format!("gRPC callers read `{}` as zero when it is omitted", field.name);
            Diagnostic::warning(message, field.span, "its default isn't known at build time")
                .with_help("remove `skip_serializing_if`, or make the default a literal")
        },
    )
}

fn message_names(method: &Method) -> [String; 2] {
    ["Request", "Response"].map(|suffix| method.name.to_upper_camel_case() + suffix)
}

impl<'a> Mapper<'a> {
    fn method(&mut self, index: usize, method: &'a Method) -> Result<()> {
        let refuse = |reason: &str| Err((method.span, reason.to_owned()));
        let is_in_query = |scheme: &Scheme| matches!(scheme, Scheme::ApiKey { place: "query", .. });
        if method.verb == Verb::Head {
            return refuse("HEAD has no result");
        } else if method
            .params_in(Place::Header)
            .any(|param| BODY_HEADERS.contains(&&*param.wire.to_lowercase()))
        {
            return refuse("a call has no headers that describe its body");
        } else if !method.name.is_ascii() {
            return refuse("its name isn't ASCII");
        } else if !method.security.is_empty() && method.security.iter().all(is_in_query) {
            return refuse("a call has no query; accept the API key in a header too");
        }
        let arguments = method.arguments(self.service);
        let request =
            arguments.iter().map(|argument| self.argument(argument)).collect::<Result<_>>()?;

        let is_stream = method.may_send(self.service, BodyFormat::Events);
        let responses = method.responses(self.service);
        let mut fields = Vec::new();
        let mut results = Vec::new();
        for response in &responses {
            let Some(variant) = response.variant else { break };
            let statuses = response.statuses.range();
            if is_stream {
                return refuse("a stream can't be a variant of the result");
            } else if results.iter().any(|(earlier, _)| *earlier == statuses) {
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
        let form = if fields.is_empty() { Form::Struct } else { Form::External };
        if fields.is_empty() {
            results.push((
                method.status..=method.status,
                method.may_send(self.service, BodyFormat::Json),
            ));
            fields = self.result(method)?;
        }

        let is_custom = |output: &model::TypeRef| self.service.has_custom_serde(&output.ty);
        if method.output.as_ref().is_some_and(is_custom) {
            fields.iter_mut().for_each(|field| field.is_custom = true);
        }

        let [request_name, response_name] = message_names(method);
        let messages = [
            self.add(request_name, Form::Struct, distinct(request)?),
            self.add(response_name, form, distinct(fields)?),
        ];
        self.complete(&messages)?;
        let name = method.name.to_upper_camel_case();
        self.schema.rpcs.push(Rpc { name, method, index, messages, results, is_stream });
        Ok(())
    }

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

    fn argument(&mut self, argument: &Argument<'a>) -> Result<Field> {
        let Argument { name, span, ty, param, field } = *argument;
        if param.place == Place::Part || param.is_form_only() || param.takes_parts() {
            return Err((span, "a form with files or parts needs HTTP".to_owned()));
        } else if !param.media_types.is_empty() && param.sent_media_type().is_none() {
            return Err((span, "a call has no media type; declare one without `*`".to_owned()));
        } else if field.is_some_and(|field| field.flatten) {
            return Err((span, "only a struct can be flattened into a message".to_owned()));
        }
        let has_default = field.map_or(param.default.is_some(), |field| !field.required);
        let ty = match ty.without_option() {
            // A query can't tell an empty list from an absent one either.
            list @ Type::List(..) if !param.is_whole_body() => self.plain(list, span, 0)?,
            _ if has_default || matches!(ty, Type::Option(_)) => self.optional(ty, span)?,
            _ => self.plain(ty, span, 0)?,
        };
        Ok(match field {
            Some(own) => {
                Field { deprecated: own.deprecated, ..Field::new(name, &own.name, span, ty) }
                    .described(&own.docs, &own.aliases)
            }
            None => Field {
                is_nameless: param.place == Place::Path || param.is_whole_body(),
                deprecated: param.deprecated,
                ..Field::new(name, &param.name, span, ty)
            }
            .described(&param.docs, &[]),
        })
    }
}
