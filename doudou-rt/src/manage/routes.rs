//! The route list, as an HTML page and as JSON.

use serde_json::{Value, json};

use super::html::Html;
use crate::path::RootPath;
use crate::{Description, Route, Scheme};

const COLUMNS: [&str; 6] = ["Method", "Path", "Name", "Security", "Roles", "Annotations"];

/// Renders the routes as HTML.
pub(super) fn html(services: &[Description], root: &RootPath) -> Html {
    let mut html = Html::default();
    for service in services {
        if services.len() > 1 {
            html.push(&Html::heading(service.name));
        }
        let rows = service.routes.iter().map(|route| row(route, root));
        html.push(&Html::table(COLUMNS, rows));
    }
    html
}

fn row(route: &Route, root: &RootPath) -> [Html; COLUMNS.len()] {
    let class = match route.method {
        "GET" => "get",
        "POST" => "post",
        "PUT" | "PATCH" => "put",
        "DELETE" => "delete",
        _ => "method",
    };
    let annotations = route.annotations.iter().map(|(key, value)| match *value {
        "" => Html::code(key),
        value => Html::code(format_args!("{key}={value}")),
    });
    let roles = route.roles.iter().map(|role| Html::badge("role", role));
    let scopes = route.scopes.iter().map(|scope| Html::badge("set", format!("scope {scope}")));
    [
        Html::badge(class, route.method),
        Html::code(root.join(route.path)),
        Html::code(route.name),
        security_cell(route),
        Html::words(roles.chain(scopes)),
        Html::words(annotations),
    ]
}

fn security_cell(route: &Route) -> Html {
    if route.security.is_empty() {
        let has_callers = route.callers().next().is_some();
        return Html::faint(if has_callers { "only services" } else { "open" });
    }
    let mut words: Vec<Html> =
        route.security.iter().map(|scheme| Html::badge("set", scheme.describe())).collect();
    if route.anonymous {
        words.push(Html::faint("optional"));
    }
    Html::words(words)
}

/// Renders the routes as JSON.
pub(super) fn json(services: &[Description], root: &RootPath) -> Value {
    let services = services.iter().map(|service| {
        let routes: Value = service.routes.iter().map(|route| route_json(route, root)).collect();
        json!({ "name": service.name, "routes": routes })
    });
    json!({ "services": services.collect::<Value>() })
}

fn route_json(route: &Route, root: &RootPath) -> Value {
    let mut security: Vec<Value> = route.security.iter().map(scheme_json).collect();
    if route.anonymous {
        security.push(json!({ "scheme": "none" }));
    }
    let annotations =
        route.annotations.iter().map(|(key, value)| json!({ "key": key, "value": value }));
    json!({
        "name": route.name,
        "method": route.method,
        "path": root.join(route.path),
        "security": security,
        "roles": route.roles,
        "scopes": route.scopes,
        "annotations": annotations.collect::<Value>(),
    })
}

fn scheme_json(scheme: &Scheme) -> Value {
    match *scheme {
        Scheme::Basic => json!({ "scheme": "basic" }),
        Scheme::Bearer => json!({ "scheme": "bearer" }),
        Scheme::Token { prefix } => json!({ "scheme": "bearer", "prefix": prefix }),
        Scheme::ApiKey { place, name } => {
            json!({ "scheme": "apiKey", "in": place.to_string(), "name": name })
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn optional_authentication_and_token_prefixes_are_listed() {
        const TOKEN: Scheme = Scheme::Token { prefix: "Token" };
        const ROUTES: &[Route] =
            &[Route::new("a", "GET", "/a").secured(&[TOKEN], &[]).or_anonymous()];
        let service = Description { name: "A", routes: ROUTES, openapi: None, peer: false };
        assert_eq!(
            json(&[service], &RootPath::default())["services"][0]["routes"][0]["security"],
            json!([{ "scheme": "bearer", "prefix": "Token" }, { "scheme": "none" }])
        );
    }
}
