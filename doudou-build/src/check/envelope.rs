//! Checks that the errors of a method fit its envelope, or problem details if it has none.

use std::collections::BTreeSet;

use crate::diagnostics::Diagnostic;
use crate::model::{Envelope, ErrorVariant, PROBLEM_MEMBERS, Service, UnusedCodes};

/// The statuses of the errors that the runtime sends by itself, or for the ORM.
const RUNTIME_STATUSES: [u16; 16] =
    [400, 401, 403, 404, 405, 408, 409, 413, 414, 415, 422, 429, 431, 500, 503, 504];

pub(super) fn check(service: &Service, diagnostics: &mut Vec<Diagnostic>) {
    let mut enveloped = BTreeSet::new();
    let mut plain = BTreeSet::new();
    for method in &service.methods {
        let errors = if method.has_envelope { &mut enveloped } else { &mut plain };
        errors.extend(method.error);
    }
    for error in plain {
        for variant in &service.errors[error].variants {
            refuse_reserved_fields(service, variant, diagnostics);
        }
    }

    let Some(envelope) = &service.envelope else { return };
    let unused = &mut UnusedCodes::new(service, envelope);
    for error in enveloped {
        let variants = &service.errors[error].variants;
        for (position, variant) in variants.iter().enumerate() {
            let finding = refusal(envelope, variant, unused)
                .or_else(|| shared_with_variant(variant, &variants[..position], unused))
                .or_else(|| shared_with_runtime(service, envelope, variant, unused));
            diagnostics.extend(finding);
        }
    }
}

/// Refuses the fields that would replace a member of problem details.
fn refuse_reserved_fields(
    service: &Service,
    variant: &ErrorVariant,
    diagnostics: &mut Vec<Diagnostic>,
) {
    let help = if service.envelope.is_some() {
        "give the field another name, or return this enum only from methods with an envelope"
    } else {
        "give the field another name, or send your own JSON: put the fields into a struct and write \
         `#[body] body: MyError`"
    };
    for field in variant.fields.iter().filter(|field| PROBLEM_MEMBERS.contains(&&*field.wire)) {
        let message = format!("`{}` is a reserved member of problem details", field.wire);
        diagnostics.push(Diagnostic::error(message, field.span, "").with_help(help));
    }
}

/// Returns the first reason why an envelope can't carry a variant, if there is one.
fn refusal(
    envelope: &Envelope,
    variant: &ErrorVariant,
    unused: &mut UnusedCodes<'_>,
) -> Option<Diagnostic> {
    let name = &variant.ident;
    if !variant.is_problem {
        let message = format!("`{name}` has a body of its own, but its method has an envelope");
        let help = "give it plain fields, which become the envelope's data, or put \
                    `#[envelope(false)]` on the method";
        return Some(Diagnostic::error(message, variant.span, "").with_help(help));
    }
    // Inside the server and the clients, a reserved name has an underscore appended.
    for field in &variant.fields {
        if let Some(reserved) = field.wire.strip_suffix('_')
            && PROBLEM_MEMBERS.contains(&reserved)
            && let Some(twin) = variant.fields.iter().find(|other| other.wire == reserved)
        {
            let message = format!("an error can't have both `{}` and `{}`", twin.wire, field.wire);
            return Some(
                Diagnostic::error(message, field.span, "").with_help("rename one of them"),
            );
        }
    }
    let Some(code) = &variant.envelope_code else {
        let message = format!("`{name}` needs a code for the envelope");
        let example = unused.take(variant.status);
        let help = format!("add `code = {example}` after the status in its `#[status(…)]`");
        return Some(Diagnostic::error(message, variant.span, "").with_help(help));
    };
    let message = envelope.refusal_of(code)?;
    let help = format!("the code of success is {}", envelope.success_code);
    Some(Diagnostic::error(message, variant.span, "").with_help(help))
}

/// Warns of a variant with the status and the code of an `earlier` one.
fn shared_with_variant(
    variant: &ErrorVariant,
    earlier: &[ErrorVariant],
    unused: &mut UnusedCodes<'_>,
) -> Option<Diagnostic> {
    let twin = earlier.iter().find(|other| {
        other.envelope_code == variant.envelope_code
            && other.statuses.range().any(|status| variant.statuses.range().contains(&status))
    })?;
    let message = format!(
        "`{}` has the status and the code of `{}`, so clients recognise neither",
        variant.ident, twin.ident
    );
    Some(ambiguity(message, variant, unused))
}

/// Warns of a variant that clients can't tell from an error of the runtime.
fn shared_with_runtime(
    service: &Service,
    envelope: &Envelope,
    variant: &ErrorVariant,
    unused: &mut UnusedCodes<'_>,
) -> Option<Diagnostic> {
    let code = variant.envelope_code.as_ref()?;
    let status = RUNTIME_STATUSES.into_iter().chain([service.invalid_status]).find(|status| {
        variant.statuses.range().contains(status) && envelope.default_code(*status) == *code
    })?;
    let message = format!(
        "the runtime's own {status} has the code {code} too, so clients take it for `{}`",
        variant.ident
    );
    Some(ambiguity(message, variant, unused))
}

fn ambiguity(message: String, variant: &ErrorVariant, unused: &mut UnusedCodes<'_>) -> Diagnostic {
    let help = format!("give it an unused code, such as `code = {}`", unused.take(variant.status));
    Diagnostic::warning(message, variant.span, "").with_help(help).unless_meant()
}
