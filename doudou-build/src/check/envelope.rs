//! Checks that the errors of a method fit its envelope.

use std::collections::BTreeSet;

use crate::diagnostics::Diagnostic;
use crate::model::{Envelope, ErrorVariant, Service};

pub(super) fn check(service: &Service, diagnostics: &mut Vec<Diagnostic>) {
    let Some(envelope) = &service.envelope else { return };
    let enveloped = service.methods.iter().filter(|method| method.has_envelope);
    let errors: BTreeSet<usize> = enveloped.filter_map(|method| method.error).collect();
    for error in errors {
        let variants = service.errors[error].variants.iter();
        diagnostics.extend(variants.filter_map(|variant| refusal(envelope, variant)));
    }
}

fn refusal(envelope: &Envelope, variant: &ErrorVariant) -> Option<Diagnostic> {
    let name = &variant.ident;
    if !variant.is_problem {
        let message = format!("`{name}` has a body of its own, but its method has an envelope");
        let help = "give it plain fields, which become the envelope's data, or put \
                    `#[envelope(false)]` on the method";
        return Some(Diagnostic::error(message, variant.span, "").with_help(help));
    }
    let Some(code) = &variant.envelope_code else {
        let message = format!("`{name}` needs a code for the envelope");
        let example = envelope.default_code(variant.status);
        let help = format!("add `code = {example}` after the status in its `#[status(…)]`");
        return Some(Diagnostic::error(message, variant.span, "").with_help(help));
    };
    let help = format!("the code of success is {}", envelope.success_code);
    Some(Diagnostic::error(envelope.refusal_of(code)?, variant.span, "").with_help(help))
}
