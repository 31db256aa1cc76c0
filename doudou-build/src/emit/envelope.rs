//! Generates the constants that describe `#[envelope(…)]` to the runtime.
//!
//! `ENVELOPE` is the declaration, and serves the requests without a route. Each error enum has a
//! constant with its codes, and so have the methods without an enum.

use std::collections::BTreeSet;

use super::code::{Code, lines};
use crate::model::{Envelope, EnvelopeCode, ErrorVariant, Method, PROBLEM_MEMBERS, Service};

const MODULE: &str = "::doudou_rt::envelope";

/// The variable of a server that holds the envelope, unless the request comes from gRPC or MCP.
pub(super) const LOCAL: &str = "envelope";

/// Returns the name of the constant for a method, if it has an envelope.
pub(super) fn constant(service: &Service, method: &Method) -> Option<String> {
    service.envelope_of(method).map(|_| constant_for(method.error))
}

fn constant_for(error: Option<usize>) -> String {
    error.map_or_else(|| "ENVELOPE_PLAIN".to_owned(), |error| format!("ENVELOPE_{error}"))
}

/// Returns the expression that puts the `Response` of a result into the envelope.
pub(super) fn wrap(response: &str) -> String {
    format!("{MODULE}::wrap({LOCAL}, {response})")
}

pub(super) fn emit(service: &Service, code: &mut Code) {
    let Some(envelope) = &service.envelope else { return };
    push_declaration(envelope, code);
    let kept: Vec<_> = envelope.kept_statuses.iter().collect();
    let status = if envelope.sends_errors_as_ok {
        format!(".sending_errors_as_ok(&{kept:?})")
    } else {
        String::new()
    };

    let enveloped = service.methods.iter().filter(|method| method.has_envelope);
    let errors: BTreeSet<Option<usize>> = enveloped.map(|method| method.error).collect();
    for error in errors {
        let owner = error.map_or("doudou_rt::Error", |error| &service.errors[error].name);
        lines!(code, "\n/// The envelope of the methods that fail with `{owner}`.");
        let name = constant_for(error);
        let Some(error) = error else {
            lines!(code, "const {name}: {MODULE}::Envelope = ENVELOPE{status};");
            continue;
        };
        lines!(code, "const {name}: {MODULE}::Envelope = ENVELOPE{status}.with_variants(&[");
        // A variant without a code has been reported.
        for variant in service.errors[error].variants.iter().filter_map(variant_code) {
            lines!(code, "{variant},");
        }
        code.push("]);");
    }
}

fn push_declaration(envelope: &Envelope, code: &mut Code) {
    let Envelope { code_key, data_key, success_message, no_data, .. } = envelope;
    let success = code_value(&envelope.success_code);
    code.push("\n/// The declaration of `#[envelope]`.");
    lines!(code, "const ENVELOPE: {MODULE}::Envelope =");
    code.indent();
    lines!(code, "{MODULE}::Envelope::new({code_key:?}, {data_key:?}, {success})");
    if let Some(key) = &envelope.message_key {
        lines!(code, ".with_message({key:?}, {success_message:?})");
    }
    lines!(code, ".with_no_data({MODULE}::NoData::{no_data:?})\n.with_defaults(&[");
    for default in &envelope.defaults {
        let value = default.code.as_ref().map(|code| format!("Some({})", code_value(code)));
        lines!(
            code,
            "{MODULE}::ErrorDefault::new({:?}, {}, {:?}),",
            default.status,
            value.as_deref().unwrap_or("None"),
            default.message
        );
    }
    code.push("]);");
    code.dedent();
}

/// Returns the expression for the `VariantCode` of a variant, if it has a code.
pub(super) fn variant_code(variant: &ErrorVariant) -> Option<String> {
    let value = code_value(variant.envelope_code.as_ref()?);
    let (first, last) = variant.statuses.range().into_inner();
    let mut expression =
        format!("{MODULE}::VariantCode::new({:?}, {first}, {last}, {value})", variant.code);

    let fields = variant.fields.iter().map(|field| &*field.wire);
    let reserved: Vec<_> = fields.filter(|name| PROBLEM_MEMBERS.contains(name)).collect();
    if !reserved.is_empty() {
        expression += &format!(".with_reserved_fields(&{reserved:?})");
    }
    Some(expression)
}

fn code_value(code: &EnvelopeCode) -> String {
    format!("{MODULE}::Code::{code:?}")
}
