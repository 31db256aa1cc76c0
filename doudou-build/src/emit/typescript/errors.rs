//! The unions of errors, and the tables with which the runtime recognizes their members.

use std::collections::BTreeSet;

use super::Emitter;
use super::results::status;
use super::syntax::{self, Docs, key, lines, literal, object, object_type, string, strings};
use crate::model::{
    BodyFormat, Direction, ErrorVariant, Method, PROBLEM_MEMBERS, Reply, Tagging, Type, TypeKind,
};

const UNDECLARED: &str = "UndeclaredError";

impl Emitter<'_> {
    /// Returns the name of a method's error union, if it has an error enum.
    pub(super) fn error_of(&self, method: &Method) -> Option<&str> {
        method.error.map(|error| &*self.names.errors[error])
    }

    /// Returns the variants that a client can recognize. `#[errors]` replaces the others.
    fn variants(&self, error: usize) -> Vec<&ErrorVariant> {
        let all = self.service.errors[error].variants.iter();
        all.filter(|variant| !variant.is_problem || self.service.error_format.is_none()).collect()
    }

    /// Declares a union for each error enum, the type of all other errors, and the union of these.
    pub(super) fn error_types(&self) -> Vec<String> {
        let plain = |name: &str| (Docs::default(), name.to_owned());
        let mut blocks = Vec::new();
        for (index, name) in self.names.errors.iter().enumerate() {
            let mut alternatives = Vec::new();
            for variant in self.variants(index) {
                alternatives.push((Docs::of(&variant.docs), self.error_type(variant)));
            }
            alternatives.push(plain(UNDECLARED));
            let union = syntax::union(name, &alternatives);
            blocks.push(Docs::of(&self.service.errors[index].docs).on(&union));
        }

        let body = self.undeclared_body_type();
        blocks.push(
            Docs::of("Any other error response, such as a 400 for an invalid request.")
                .on(&format!("export type {UNDECLARED} = ApiErrorOf<undefined, {body}>;")),
        );

        let all = self.names.errors.iter().map(String::as_str).chain([UNDECLARED]).map(plain);
        let union = syntax::union("ApiError", &all.collect::<Vec<_>>());
        blocks.push(Docs::of("An error response of any method.").on(&union));
        blocks
    }

    /// Returns the body type of undeclared errors: problem details, or the type of `#[errors]`.
    fn undeclared_body_type(&self) -> String {
        let Some(format) = &self.service.error_format else { return "Problem".to_owned() };
        let body = match self.service.reply_of(format) {
            Some(reply) => self.body_type(reply),
            None => self.type_of(&format.ty, Direction::Response),
        };
        body + " | undefined"
    }

    fn error_type(&self, variant: &ErrorVariant) -> String {
        // Problem details have every field, whatever its serde attributes are.
        let mut fields = Vec::new();
        for mut field in variant.fields.iter().filter(|field| !field.write_only).cloned() {
            // `openEnvelope` renames such a field of an envelope's data.
            if PROBLEM_MEMBERS.contains(&&*field.wire) {
                field.wire.push('_');
            }
            fields.push(self.field(&field, true, Direction::Response));
        }
        let body = match &fields[..] {
            _ if !variant.is_problem => self.body_type(&variant.reply),
            [] => "Problem".to_owned(),
            fields => format!("Problem & {}", object_type(fields)),
        };
        let mut arguments = vec![string(&variant.code), body];
        let headers = &self.members(&variant.reply, "")[..variant.reply.headers.len()];
        if !headers.is_empty() {
            arguments.push(object_type(headers));
        }
        format!("ApiErrorOf<{}>", arguments.join(", "))
    }

    /// Declares the cases of each error enum that a method uses, and the case of `#[errors]`.
    pub(super) fn error_tables(&self) -> Vec<String> {
        let used: BTreeSet<_> =
            self.service.methods.iter().filter_map(|method| method.error).collect();
        let mut tables: Vec<_> = used.into_iter().map(|error| self.error_table(error)).collect();
        let format = self.error_format_case();
        tables.push(format!("const errorFormat: ApiErrorCase | undefined = {format};"));
        tables
    }

    /// Declares the cases of one error enum, in the order in which the runtime tries them.
    fn error_table(&self, error: usize) -> String {
        let mut variants = self.variants(error);
        variants
            .sort_by_key(|variant| (!variant.is_problem, variant.statuses, variant.reply.format));

        let mut cases = Vec::new();
        let by_status =
            variants.chunk_by(|a, b| (a.is_problem, a.statuses) == (b.is_problem, b.statuses));
        for same_status in by_status {
            let is_ambiguous = same_status.len() > 1;
            for variant in same_status {
                cases.push(self.case(variant, is_ambiguous));
            }
        }
        let name = &self.names.errors[error];
        format!("const casesOf{name}: ApiErrorCase[] = [{}];", lines(&cases, ","))
    }

    /// Returns the case for the type of `#[errors]`, or `undefined`.
    fn error_format_case(&self) -> String {
        let Some(format) = &self.service.error_format else { return "undefined".to_owned() };
        let mut case = vec!["status: \"default\"".to_owned()];
        case.extend(match self.service.reply_of(format) {
            Some(reply) => self.body_case(reply, false),
            None => self.json_case(&format.ty, false),
        });
        object(&case)
    }

    /// Returns the `ApiErrorCase` of a variant. It `is_ambiguous` if another has the same statuses.
    fn case(&self, variant: &ErrorVariant, is_ambiguous: bool) -> String {
        let mut case = vec![format!("code: {}", string(&variant.code))];
        if !variant.is_problem {
            case.push(format!("status: {}", status(variant.statuses)));
            case.extend(self.body_case(&variant.reply, is_ambiguous));
        }
        let headers = self.read_headers(&variant.reply, "");
        if !headers.is_empty() {
            case.push(format!("headers: (response) => ({})", object(&headers)));
        }
        object(&case)
    }

    fn body_case(&self, reply: &Reply, is_ambiguous: bool) -> Vec<String> {
        let Some(body) = &reply.body else { return Vec::new() };
        let mut case = match reply.format {
            BodyFormat::Json => self.json_case(&body.ty.ty, is_ambiguous),
            BodyFormat::Text => vec!["body: \"text\"".to_owned()],
            _ => vec!["body: \"bytes\"".to_owned()],
        };
        case.push(format!("types: [{}]", strings(reply.media_types())));
        case
    }

    fn json_case(&self, ty: &Type, is_ambiguous: bool) -> Vec<String> {
        let depth = if is_ambiguous { 3 } else { 1 };
        let shape = self.shape(ty, is_ambiguous, depth);
        vec!["body: \"json\"".to_owned(), format!("shape: {shape}")]
    }

    /// Describes the first `depth` levels of a body. The values of enums count only if the status
    /// is ambiguous, so that a service can add to them.
    fn shape(&self, ty: &Type, is_ambiguous: bool, depth: u8) -> String {
        if depth == 0 {
            return string(self.json_type(ty));
        }
        match self.kind_of(ty) {
            Some(TypeKind::Struct(fields)) => {
                let mut members = Vec::new();
                for field in &fields.fields {
                    if field.required && field.always_written {
                        let shape = self.shape(&field.ty.ty, is_ambiguous, depth - 1);
                        members.push(format!("{}: {shape}", key(&field.wire)));
                    }
                }
                object(&members)
            }
            Some(TypeKind::Enum(item)) if item.is_text() || item.has_tag() => {
                let values = item.variants.iter().map(|variant| literal(&item.value(variant)));
                let values = if is_ambiguous {
                    format!("[{}]", values.collect::<Vec<_>>().join(", "))
                } else {
                    string(self.json_type(ty))
                };
                match &item.tagging {
                    Tagging::Internal { tag } | Tagging::Adjacent { tag, .. } => {
                        object(&[format!("{}: {values}", key(tag))])
                    }
                    _ => values,
                }
            }
            _ => string(self.json_type(ty)),
        }
    }
}
