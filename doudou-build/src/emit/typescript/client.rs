//! The client class.

use std::collections::BTreeMap;

use super::names::{Properties, class};
use super::request::Arguments;
use super::syntax::{Docs, access, indent, key, lines, string, strings};
use super::{Emitter, Group};
use crate::model::{BodyFormat, Method, Scheme, Type, Verb};

/// Maximum length of a signature on one line.
const SIGNATURE: usize = 96;

/// Returns a class with the clients of all groups, which share their options.
pub(super) fn whole(name: &str, groups: &[Group]) -> String {
    let mut names = Properties::default();
    let mut members = Vec::new();
    let mut statements = Vec::new();
    for group in groups {
        let member = names.add(&lowercase_first(&group.name));
        let class = class(group);
        members.push(Docs::of(&group.docs).on(&format!("readonly {}: {class};", key(&member))));
        statements.push(format!("{} = new {class}(options)", access("this", &member)));
    }
    let statements = lines(&statements, ";");
    members.push(format!("\nconstructor(options: ClientOptions = {{}}) {{{statements}}}"));
    Docs::of("All services at their one address. `baseUrl` is that address, without a root path.")
        .on(&format!("export class {name} {{\n{}\n}}", indent(&members.join("\n"))))
}

fn lowercase_first(name: &str) -> String {
    let first = name.chars().take(1).flat_map(char::to_lowercase);
    first.chain(name.chars().skip(1)).collect()
}

impl Emitter<'_> {
    pub(super) fn client(&self, group: &Group) -> String {
        // A `#private` field would fail behind a proxy, such as Vue's `reactive`.
        let mut members = vec![
            "protected readonly _options: ClientOptions;".to_owned(),
            "constructor(options: ClientOptions = {}) {\n  this._options = options;\n}".to_owned(),
        ];
        let mut names = Properties::default();
        let schemes = self.schemes().into_iter().collect();
        for method in &self.service.methods[group.methods.clone()] {
            members.push(self.method(&key(&names.add(&method.name)), method, &schemes));
        }
        let name = class(group);
        let body = indent(&members.join("\n\n"));
        Docs::of(&group.docs).on(&format!("export class {name} {{\n{body}\n}}"))
    }

    /// Returns a method of the class. `schemes` has the name of each scheme's option.
    fn method(&self, name: &str, method: &Method, schemes: &BTreeMap<&Scheme, String>) -> String {
        let arguments = Arguments::of(self, method);
        let mut operation = self.request_properties(method, &arguments, schemes);
        let mut result = self.result_type(method);
        let is_stream =
            method.output.as_ref().is_some_and(|output| matches!(output.ty, Type::Events(_)));
        if !is_stream {
            operation.extend(self.result_properties(method));
            result = match self.error_of(method) {
                Some(error) => format!("ApiCall<{result}, {error}>"),
                None => format!("ApiCall<{result}>"),
            };
        }

        let (function, options) = if method.idempotency_key.is_some() {
            ("sendKeyed", self.import("KeyedCallOptions"))
        } else if is_stream {
            ("subscribe", "CallOptions")
        } else {
            ("send", "CallOptions")
        };

        let mut parameters: Vec<_> = arguments.parameter().into_iter().collect();
        parameters.push(format!("options?: {options}"));
        let mut signature = format!("{name}({}): {result}", parameters.join(", "));
        if signature.len() > SIGNATURE || signature.contains('\n') {
            signature = format!("{name}({}): {result}", lines(&parameters, ","));
        }

        let function = self.import(function);
        let operation = lines(&operation, ",");
        let client = self.client_options(method);
        let body = format!("return {function}({client}, options, () => ({{{operation}}}));");
        Docs::of(method.summary.as_deref().unwrap_or_default())
            .text(&method.docs)
            .text(&format!("`{} {}`", method.verb.as_str(), method.path))
            .deprecated(method.deprecated)
            .on(&format!("{signature} {{\n{}\n}}", indent(&body)))
    }

    /// Returns the properties of a method's operation, except those that decode its result.
    fn request_properties(
        &self,
        method: &Method,
        arguments: &Arguments<'_>,
        schemes: &BTreeMap<&Scheme, String>,
    ) -> Vec<String> {
        let mut properties = vec![format!("method: {}", string(method.verb.as_str()))];
        properties.extend(arguments.properties());
        if !method.security.is_empty() {
            let option = |scheme| schemes.get(scheme);
            let options = strings(method.security.iter().filter_map(option));
            properties.push(format!("security: [{options}]"));
        }
        if let Some(millis) = method.timeout() {
            properties.push(format!("timeout: {millis}"));
        }
        if let Some(error) = self.error_of(method) {
            properties.push(format!("errors: casesOf{error}"));
        }
        if method.may_send(self.service, BodyFormat::Events) {
            let is_verb_idempotent = !matches!(method.verb, Verb::Post | Verb::Patch);
            let is_idempotent = method.idempotent().unwrap_or(is_verb_idempotent);
            properties.push(format!("idempotent: {is_idempotent}"));
        }
        properties
    }
}
