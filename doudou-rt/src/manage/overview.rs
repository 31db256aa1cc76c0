//! The overview page.

use super::document::Document;
use super::html::Html;

/// Renders the node's facts, its checks, its recent activity and the list of pages.
pub(super) fn html(
    facts: &Html,
    checks: &Html,
    activity: Option<&Html>,
    documents: &[Document],
    is_in_cluster: bool,
    serves_health: bool,
    has_jobs: bool,
) -> Html {
    let registry = if is_in_cluster {
        "cluster nodes, their states and events"
    } else {
        "this standalone node"
    };
    let mut rows = vec![
        row(&["doc"], "Documentation", "every operation, to read and to try out"),
        row(&["routes", "routes.json"], "Routes", "methods, paths, security and roles"),
        row(&["requests"], "Requests", "what each request did, on every node"),
        row(&["config", "config.json"], "Configuration", "each variable's value and source"),
        row(&["registry", "registry.json"], "Registry", registry),
        #[cfg(any(feature = "db-mysql", feature = "db-postgres", feature = "db-sqlite"))]
        row(
            &["tables", "tables.json"],
            "Tables",
            "the versions that use the database, and pending changes",
        ),
    ];
    if has_jobs {
        rows.push(row(
            &["jobs", "jobs.json"],
            "Jobs",
            "waiting, running and failed jobs, and schedules",
        ));
    }
    let description = "the document as JSON or YAML";
    match documents {
        [_] => rows.push(row(&["openapi.json", "openapi.yaml"], "OpenAPI", description)),
        _ => rows.extend(documents.iter().map(|document| {
            let name = format!("OpenAPI of {}", document.name);
            row(&[&document.path("json"), &document.path("yaml")], &name, description)
        })),
    }
    rows.push(row(&["prometheus"], "Metrics", "requests, times and the process, for Prometheus"));
    if serves_health {
        rows.extend([
            row(&["health/live"], "Liveness", "succeeds while the process runs; needs no password"),
            row(
                &["health/ready"],
                "Readiness",
                "succeeds while ready for requests; needs no password",
            ),
        ]);
    }
    let mut html = facts.clone();
    html.push(checks);
    if let Some(activity) = activity {
        html.push(activity);
        html.push(&Html::heading("Pages"));
    }
    html.push(&Html::table(["Page", "Paths", "Description"], rows));
    html
}

/// Renders the row of a page, with a link to each of its formats.
fn row(paths: &[&str], name: &str, description: &str) -> [Html; 3] {
    let links = paths.iter().map(|path| Html::link(path, &Html::code(path)));
    [Html::text(name), Html::words(links), Html::text(description)]
}
