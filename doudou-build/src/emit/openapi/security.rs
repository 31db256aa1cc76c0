//! Security schemes and per-operation security requirements.

use std::collections::BTreeSet;

use super::node::{Node, object};
use super::schema::component_key;
use crate::model::{Method, Scheme};

/// The name of the scheme of `#[callers]`.
const SERVICE: &str = "service";

/// Returns the schemes in use by name, or `None` if all methods are public.
pub(super) fn schemes(methods: &[&Method]) -> Option<Node> {
    let used: BTreeSet<&Scheme> = methods.iter().flat_map(|method| &method.security).collect();
    let described = used.into_iter().map(|scheme| (name(scheme), describe_scheme(scheme)));
    let mut described: Vec<_> = described.collect();
    if methods.iter().any(|method| !method.callers.is_empty()) {
        let header = Scheme::ApiKey { place: "header", name: "X-Service-Token".into() };
        let text = "A JSON Web Token from a service in `x-callers`, for the audience `x-audience`";
        described.push((SERVICE.to_owned(), describe_scheme(&header).with("description", text)));
    }
    if described.is_empty() { None } else { Some(Node::Object(described)) }
}

fn name(scheme: &Scheme) -> String {
    match scheme {
        Scheme::Basic => "basic".to_owned(),
        Scheme::Bearer => "bearer".to_owned(),
        Scheme::Token { prefix } => {
            format!("bearer.{}", prefix.replace(|c: char| !c.is_ascii_alphanumeric(), "_"))
        }
        Scheme::ApiKey { place, name } => {
            let legal =
                |c: char| if c.is_ascii_alphanumeric() || ".-_".contains(c) { c } else { '_' };
            format!("{place}.{}", component_key(name).chars().map(legal).collect::<String>())
        }
    }
}

fn describe_scheme(scheme: &Scheme) -> Node {
    match scheme {
        Scheme::Basic => object().with("type", "http").with("scheme", "basic"),
        Scheme::Bearer => object().with("type", "http").with("scheme", "bearer"),
        // Tools support no HTTP schemes other than `basic` and `bearer`.
        Scheme::Token { prefix } => {
            describe_scheme(&Scheme::ApiKey { place: "header", name: "Authorization".into() })
                .with("description", format!("`{prefix}`, a space and the token"))
                .with("x-prefix", prefix)
        }
        Scheme::ApiKey { place, name } => {
            object().with("type", "apiKey").with("in", *place).with("name", name)
        }
    }
}

/// Adds the accepted schemes, the callers, the roles and the scopes to an operation.
pub(super) fn describe(service: &str, method: &Method, operation: &mut Node) {
    // A request must meet one of the requirements. An empty one needs no authentication.
    let mut requirements = Vec::new();
    for scheme in &method.security {
        requirements.push(object().with(&name(scheme), Node::list([])));
    }
    if method.anonymous || method.security.is_empty() {
        requirements.push(object());
    }

    if !method.callers.is_empty() {
        for requirement in &mut requirements {
            requirement.set(SERVICE, Node::list([]));
        }
        operation.set("security", Node::List(requirements));
        operation.set("x-callers", Node::list(method.callers.iter().map(Node::from)));
        operation.set("x-audience", format!("call:{service}"));
    } else if !method.security.is_empty() {
        operation.set("security", Node::List(requirements));
    }
    if !method.roles.is_empty() {
        operation.set("x-roles", Node::list(method.roles.iter().map(Node::from)));
    }
    // OpenAPI 3.0 allows scopes in `security` only with a provider's URL, which is a setting.
    if !method.scopes.is_empty() {
        operation.set("x-scopes", Node::list(method.scopes.iter().map(Node::from)));
    }
}

/// Describes the 403 of a method.
pub(super) fn forbidden(method: &Method) -> String {
    let mut needs = Vec::new();
    if !method.roles.is_empty() {
        needs.push(format!("the role {}", method.roles.join(" or ")));
    }
    for scope in &method.scopes {
        needs.push(format!("the scope {scope}"));
    }
    if !method.callers.is_empty() {
        needs.push(format!("the key of {}", method.callers.join(" or ")));
    }
    format!("The caller needs {}", needs.join(" and "))
}
