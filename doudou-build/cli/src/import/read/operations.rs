//! Translates operations to methods.

use serde_json::Value;

use super::{Reader, Site, paragraphs};
use crate::import::document::{items, members, text};
use crate::import::model::Method;
use crate::import::names::{pascal, snake};

pub(in crate::import) const VERBS: [&str; 8] =
    ["get", "head", "post", "put", "patch", "delete", "options", "trace"];

/// An operation and its place in the document.
pub(super) struct Operation<'a> {
    pub(super) verb: &'static str,
    pub(super) path: &'a str,
    /// The path item, whose parameters apply to all its operations.
    pub(super) item: &'a Value,
    pub(super) node: &'a Value,
    pub(super) site: Site,
}

impl<'a> Reader<'a> {
    pub(super) fn operations(&mut self) {
        for (path, item) in
            members(&self.document["paths"]).filter(|(path, _)| !path.starts_with("x-"))
        {
            let site = Site::new(String::new(), path, true);
            let Some(item) = self.resolve(item, &site) else { continue };
            self.note_other_verbs(path, item);
            for verb in VERBS.into_iter().filter(|verb| item[verb].is_object()) {
                let Some(node) = self.resolve(&item[verb], &site) else { continue };
                let name = method_name(text(&node["operationId"]), verb, path);
                let site =
                    Site::new(pascal(&name), &format!("{} {path}", verb.to_uppercase()), true);
                let operation = Operation { verb, path, item, node, site };
                match self.method(name, &operation) {
                    Ok(method) => self.api.methods.push(method),
                    Err(reason) => {
                        self.note(&operation.site, format!("operation left out: {reason}"));
                    }
                }
                self.define_pending();
            }
        }

        for (name, _) in
            ["webhooks", "x-webhooks"].iter().flat_map(|key| members(&self.document[key]))
        {
            self.api.notes.add(name, "webhook left out");
        }
        for (path, _) in members(&self.document["x-ms-paths"]) {
            self.api.notes.add(path, "operation left out: it is in `x-ms-paths`");
        }
    }

    /// Notes the operations of a path item whose HTTP methods aren't among [`VERBS`].
    fn note_other_verbs(&mut self, path: &str, item: &Value) {
        let unknown = members(item).filter(|(name, node)| {
            *name == "query" || !VERBS.contains(&name.as_str()) && node["responses"].is_object()
        });
        for (verb, _) in members(&item["additionalOperations"]).chain(unknown) {
            let note = if VERBS.contains(&&*verb.to_lowercase()) {
                "operation left out: write its HTTP method in lower case"
            } else {
                "operation left out: a service can't declare this HTTP method"
            };
            self.api.notes.add(&format!("{} {path}", verb.to_uppercase()), note);
        }
    }

    /// Translates an operation. The error is the reason why it is left out.
    fn method(&mut self, name: String, operation: &Operation<'a>) -> Result<Method, &'static str> {
        let Operation { verb, item, node, site, .. } = operation;
        if ["options", "trace"].contains(verb) {
            return Err("a service can't declare OPTIONS or TRACE");
        }
        let statuses = || members(&node["responses"]).map(|(status, _)| status);
        if statuses().any(|status| status == "101")
            && !statuses().any(|status| status.starts_with('2'))
        {
            return Err("it upgrades the connection");
        }

        let docs = paragraphs([text(&node["summary"]), text(&node["description"])]);
        let mut method = Method { name, origin: site.origin.clone(), docs, ..Method::default() };
        let path = self.parameters(operation, &mut method);
        method.attributes.push(format!("{verb}({path:?})"));
        self.security(operation, &mut method);
        self.request_body(operation, &mut method);
        if !self.unwrap_result(operation, &mut method) {
            self.responses(operation, &mut method);
        }

        let tags = items(&node["tags"]).iter().map(text).filter(|tag| !tag.trim().is_empty());
        method.tag = tags.clone().next().unwrap_or_default().to_owned();
        method.attributes.extend(tags.map(|tag| format!("tag({tag:?})")));
        if node["deprecated"] == true {
            method.attributes.push("deprecated".to_owned());
        }
        if members(&node["callbacks"]).next().is_some() {
            self.note(site, "callbacks left out");
        }
        let server = [node, item].into_iter().find_map(|owner| owner["servers"][0].get("url"));
        if let Some(url) = server.filter(|url| **url != self.document["servers"][0]["url"]) {
            self.note(site, format!("uses the common base URL instead of {url}"));
        }
        Ok(method)
    }
}

/// Returns the operation's id in snake case, or a name such as `get_pets_by_id`.
pub(in crate::import) fn method_name(id: &str, verb: &str, path: &str) -> String {
    if !id.contains(char::is_alphanumeric) {
        return snake(&format!("{verb} {}", path.replace('{', " by ")));
    }
    // FastAPI appends the route to the function's name.
    let route = format!("{}_{verb}", path.replace(|c: char| !c.is_alphanumeric(), "_"));
    snake(id.strip_suffix(&route).filter(|stem| !stem.is_empty()).unwrap_or(id))
}
