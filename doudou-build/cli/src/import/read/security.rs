//! Translates security requirements. An operation that needs credentials never becomes public.

use std::collections::BTreeSet;

use serde_json::Value;

use super::operations::Operation;
use super::parameters::location;
use super::{Reader, Site, paragraphs};
use crate::import::document::{items, members, resolve, text};
use crate::import::model::{Field, Method, Place, STRING, Type};
use crate::import::names::pascal;
use crate::output;

impl Reader<'_> {
    /// Sets the credentials, scopes and roles that a method needs.
    pub(super) fn security(&mut self, operation: &Operation<'_>, method: &mut Method) {
        let document = self.document;
        let site = &operation.site;
        let alternatives = items(operation.node.get("security").unwrap_or(&document["security"]));
        for requirement in alternatives {
            let schemes = required_schemes(document, requirement);
            let authenticated = match schemes.first() {
                Some(scheme) => self.scheme(scheme, site),
                None => "none".to_owned(),
            };
            if !method.security.contains(&authenticated) {
                method.security.push(authenticated);
            }
            for scheme in schemes.iter().skip(1) {
                self.note(site, "of several required credentials, one is authenticated; other API keys are parameters");
                let Some(place) = location(scheme) else { continue };
                let name = text(&scheme["name"]);
                let has_name = |parameter: &Field| parameter.wire.eq_ignore_ascii_case(name);
                if !method.parameters.iter().any(has_name) {
                    let key = Field::new(name, Place::Text(place, None), Type::plain(STRING));
                    method.parameters.push(Field { required: alternatives.len() == 1, ..key });
                }
            }
        }
        self.scopes(operation, alternatives, method);

        // `none` comes first, so the first alternative shows whether credentials are optional.
        method.security.sort_by_key(|scheme| scheme != "none");
        if method.security == ["none"] {
            method.security.clear();
        }

        let roles = output::list(
            items(&operation.node["x-roles"])
                .iter()
                .filter_map(Value::as_str)
                .map(|role| format!("{role:?}")),
        );
        if !roles.is_empty() && method.security.first().is_some_and(|scheme| scheme != "none") {
            method.attributes.push(format!("roles({roles})"));
        }
    }

    /// Requires the scopes of the alternative with the fewest, because `#[scopes]` has no "or". An
    /// alternative without scopes, such as an API key, doesn't lift those of the others.
    fn scopes(&mut self, operation: &Operation<'_>, alternatives: &[Value], method: &mut Method) {
        let lists: Vec<_> = alternatives
            .iter()
            .map(|requirement| {
                let lists = members(requirement)
                    .flat_map(|(_, scopes)| [scopes, &operation.node["x-scopes"]]);
                lists.flat_map(items).map(text).collect::<BTreeSet<_>>()
            })
            .collect();
        let is_anonymous = method.security.iter().any(|scheme| scheme == "none");
        let stated = lists.iter().filter(|list| !list.is_empty() && !is_anonymous);
        let mut required = stated.min_by_key(|list| list.len()).cloned().unwrap_or_default();
        required.retain(|scope| is_scope(scope));
        if !required.is_empty() {
            let scopes = output::list(required.iter().map(|scope| format!("{scope:?}")));
            method.attributes.push(format!("scopes({scopes})"));
        }
        if self.is_service() && lists.iter().any(|list| !list.is_superset(&required)) {
            let note = "every caller needs the OAuth scopes of one alternative; to admit the others, \
                grant these in `has_scope`";
            self.note(&operation.site, note);
        }
        for list in lists.iter().filter(|list| !list.is_empty()) {
            let scopes = output::list(list.iter().map(|scope| format!("`{scope}`")));
            method.docs = paragraphs([&*method.docs, &format!("Scopes: {scopes}.")]);
            if *list != required && list.is_superset(&required) {
                self.unchecked(
                    &operation.site,
                    "OAuth scopes that only some alternatives need, or that aren't one word",
                );
            }
        }
    }

    /// Translates a security scheme to an alternative of `#[security(…)]`.
    fn scheme(&mut self, scheme: &Value, site: &Site) -> String {
        if scheme["x-inferred"] == true {
            let note = format!(
                "an undeclared scheme is taken to be the header `{}`",
                text(&scheme["name"])
            );
            self.note(site, note);
        }
        let prefixed = |prefix: &str| format!("bearer(prefix = {prefix:?})");
        match (text(&scheme["type"]), &*text(&scheme["scheme"]).to_lowercase(), location(scheme)) {
            ("apiKey", ..) if scheme["x-prefix"].is_string() => prefixed(text(&scheme["x-prefix"])),
            ("apiKey", _, Some(place)) => format!("api_key({place} = {:?})", text(&scheme["name"])),
            ("http", "basic", _) => "basic".to_owned(),
            ("http", "bearer", _) | ("oauth2" | "openIdConnect", ..) => "bearer".to_owned(),
            ("http", other, _) => {
                self.note(
                    site,
                    format!("the credentials of the scheme `{other}` are an unparsed token"),
                );
                prefixed(&pascal(other))
            }
            _ => {
                self.note(site, "a bearer token instead of an undeclared or unsupported scheme");
                "bearer".to_owned()
            }
        }
    }
}

/// Returns the schemes that a requirement names, with `null` for an undeclared one. Only the first
/// is authenticated, so API keys come last: they can be parameters instead.
fn required_schemes<'a>(document: &'a Value, requirement: &Value) -> Vec<&'a Value> {
    let declared = &document["components"]["securitySchemes"];
    let mut schemes: Vec<_> = members(requirement)
        .map(|(name, _)| resolve(document, &declared[name]).unwrap_or(&Value::Null))
        .collect();
    schemes.sort_by_key(|scheme| scheme["type"] == "apiKey");
    schemes
}

/// Whether a text is a scope token of RFC 6749, section 3.3.
fn is_scope(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_graphic() && !b"\"\\".contains(&byte))
}
