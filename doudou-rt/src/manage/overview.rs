//! The overview page.

use super::document::Document;
use super::html::Html;

/// Renders the node's facts, its checks and the list of pages.
pub(super) fn html(
    facts: &Html,
    checks: &Html,
    documents: &[Document],
    is_in_cluster: bool,
) -> Html {
    let registry = if is_in_cluster {
        "cluster nodes, their states and events"
    } else {
        "this standalone node"
    };
    let mut rows = vec![
        row("doc", "Documentation", "every operation, to read and to try out"),
        row("routes", "Routes", "methods, paths, security and roles"),
        row("config", "Configuration", "every variable, its value and its source"),
        row("registry", "Registry", registry),
    ];
    match documents {
        [] => {}
        [_] => {
            rows.push(row("openapi.json", "OpenAPI", "the document as JSON"));
            rows.push(row("openapi.yaml", "OpenAPI", "the document as YAML"));
        }
        several => {
            for document in several {
                let what = format!("the OpenAPI document of {}", document.name);
                for form in ["json", "yaml"] {
                    rows.push(row(&document.path(form), "OpenAPI", &what));
                }
            }
        }
    }
    rows.extend([
        row("prometheus", "Metrics", "requests, times and the process, for Prometheus"),
        row("health/live", "Liveness", "succeeds while the process runs; needs no password"),
        row("health/ready", "Readiness", "succeeds while the service is ready; needs no password"),
        row("routes.json", "Routes", "as JSON"),
        row("config.json", "Configuration", "as JSON"),
        row("registry.json", "Registry", "as JSON"),
    ]);
    let mut html = facts.clone();
    html.push(checks);
    html.push(&Html::table(["Page", "Path", "Description"], rows));
    html
}

fn row(place: &str, name: &'static str, what: &str) -> [Html; 3] {
    [Html::link(place, &Html::text(name)), Html::code(place), Html::text(what)]
}
