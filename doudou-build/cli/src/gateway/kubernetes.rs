//! The routes as `HTTPRoute`s of the Kubernetes Gateway API.

use serde_json::{Value, json};

use super::{Escapes, HEADER, Route};

/// The limits of every version of the definitions.
const MATCHES_PER_RULE: usize = 8;
const RULES_PER_ROUTE: usize = 16;

/// Returns the `rules` of as many `HTTPRoute`s as the routes of one service need.
pub(crate) fn rules(routes: &[&Route], service: &str, port: u16) -> Vec<Value> {
    let matches = route_matches(routes);
    let rules: Vec<_> =
        matches.chunks(MATCHES_PER_RULE).map(|matches| rule(matches, service, port)).collect();
    rules.chunks(RULES_PER_ROUTE).map(Value::from).collect()
}

/// Returns one match for each distinct method and path of the routes.
fn route_matches(routes: &[&Route]) -> Vec<Value> {
    let mut matches = Vec::new();
    for route in routes {
        let path = if route.path.is_literal() && !route.path.text.contains('%') {
            json!({"type": "Exact", "value": route.path.text})
        } else {
            let regex = format!("^{}$", route.path.regex(Escapes::Either));
            json!({"type": "RegularExpression", "value": regex})
        };
        for method in route.methods() {
            let condition = json!({"method": method, "path": path});
            if !matches.contains(&condition) {
                matches.push(condition);
            }
        }
    }
    matches
}

/// Returns a rule that passes the requests of `matches` to a service.
fn rule(matches: &[Value], service: &str, port: u16) -> Value {
    let headers = json!({
        "set": [{"name": HEADER, "value": "1"}],
        // The service would believe the client's own values.
        "remove": ["Forwarded", "X-Forwarded-Host"],
    });
    json!({
        "matches": matches,
        "filters": [{"type": "RequestHeaderModifier", "requestHeaderModifier": headers}],
        // The service has its own limits. A controller's default would end events and uploads.
        "timeouts": {"request": "0s"},
        // The server would add the defaults, and a GitOps tool would then see a difference.
        "backendRefs": [{"group": "", "kind": "Service", "name": service, "port": port, "weight": 1}],
    })
}
