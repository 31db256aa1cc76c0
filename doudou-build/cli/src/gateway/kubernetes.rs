//! The routes as `HTTPRoute`s of the Kubernetes Gateway API.

use serde_json::{Value, json};

use super::{Escapes, Route};

/// The limits of every version of the definitions.
const MATCHES_PER_RULE: usize = 8;
const RULES_PER_ROUTE: usize = 16;

/// Returns the `rules` of as many `HTTPRoute`s as the routes of one service need.
pub(crate) fn rules(routes: &[&Route], service: &str, port: u16) -> Vec<Value> {
    let mut rules = Vec::new();
    let mut matches = Vec::new();
    for streams in [true, false] {
        let known = matches.len();
        for route in routes.iter().filter(|route| route.streams == streams) {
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
        for matches in matches[known..].chunks(MATCHES_PER_RULE) {
            let mut rule =
                json!({"matches": matches, "backendRefs": [{"name": service, "port": port}]});
            // Some controllers end every response after a default time.
            if streams {
                rule["timeouts"] = json!({"request": "0s"});
            }
            rules.push(rule);
        }
    }
    rules.chunks(RULES_PER_ROUTE).map(Value::from).collect()
}
