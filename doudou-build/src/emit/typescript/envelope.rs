//! The tables with which the runtime opens the envelopes of `#[envelope(…)]`.

use std::collections::BTreeSet;

use super::Emitter;
use super::syntax::{lines, object, string};
use crate::model::{Envelope, Method};

impl Emitter<'_> {
    /// Returns the expression for the client's options in a call of this method.
    pub(super) fn client_options(&self, method: &Method) -> String {
        if !method.has_envelope {
            return "this._options".to_owned();
        }
        format!(
            "{}(this._options, {})",
            self.import("inEnvelope"),
            self.envelope_name(method.error)
        )
    }

    fn envelope_name(&self, error: Option<usize>) -> String {
        match error {
            Some(error) => format!("envelopeOf{}", self.names.errors[error]),
            None => "plainEnvelope".to_owned(),
        }
    }

    /// Returns a constant for each error enum of the methods with an envelope.
    pub(super) fn envelope_tables(&self) -> Vec<String> {
        let Some(envelope) = &self.service.envelope else { return Vec::new() };
        let enveloped = self.service.methods.iter().filter(|method| method.has_envelope);
        let errors: BTreeSet<_> = enveloped.map(|method| method.error).collect();
        errors.into_iter().map(|error| self.envelope_table(envelope, error)).collect()
    }

    fn envelope_table(&self, envelope: &Envelope, error: Option<usize>) -> String {
        let mut defaults = Vec::new();
        for default in &envelope.defaults {
            let Some(code) = &default.code else { continue };
            let mut members = vec![format!("code: {code}")];
            if let Some(status) = default.status {
                members.push(format!("status: {status}"));
            }
            defaults.push(object(&members));
        }

        let mut variants = Vec::new();
        for variant in error.iter().flat_map(|error| &self.service.errors[*error].variants) {
            let Some(code) = &variant.envelope_code else { continue };
            let (first, last) = variant.statuses.range().into_inner();
            let name = string(&variant.code);
            variants
                .push(format!("{{ name: {name}, code: {code}, first: {first}, last: {last} }}"));
        }

        let mut members = vec![format!("code: {}", string(&envelope.code_key))];
        if let Some(key) = &envelope.message_key {
            members.push(format!("message: {}", string(key)));
        }
        members.extend([
            format!("data: {}", string(&envelope.data_key)),
            format!("success: {}", envelope.success_code),
            format!("defaults: [{}]", lines(&defaults, ",")),
            format!("variants: [{}]", lines(&variants, ",")),
        ]);
        format!("const {}: ApiEnvelope = {{{}}};", self.envelope_name(error), lines(&members, ","))
    }
}
