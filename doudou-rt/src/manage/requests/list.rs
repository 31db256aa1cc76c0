//! The list of a node's requests, and its filter.

use super::{Millis, status, url};
use crate::manage::html::Html;
use crate::recording::Summary;

const INTRO: &str = "The last requests and jobs of this node. Slow and failed ones are kept longest. \
                     Also as <a href=\"requests.json\">JSON</a>.";

/// The name, label and example of each field of the filter.
const FIELDS: [(&str, &str, &str); 4] = [
    ("route", "Route", "/books"),
    ("status", "Status", "404, 5xx or failed"),
    ("slow", "Slower than", "100ms"),
    ("id", "Request id", ""),
];

/// Renders the filter, and the requests or the mistake in the filter.
pub(super) fn html(
    parameters: &[(String, String)],
    requests: Result<Vec<Summary>, String>,
) -> Html {
    let mut fields = Html::default();
    for (name, label, example) in FIELDS {
        let value = parameters.iter().find(|(it, _)| it == name).map_or("", |(_, value)| value);
        let mut field = Html::text(label);
        field.push(&Html::input(name, value, example));
        fields.push(&Html::element("label", [], &field));
    }
    fields.push(&Html::fixed("<button>Filter</button>"));
    let list = match requests {
        Err(mistake) => Html::paragraph(&Html::text(mistake)),
        Ok(requests) if requests.is_empty() => Html::paragraph(&Html::fixed("No request matches.")),
        Ok(requests) => Html::table(
            ["Time (UTC)", "Request", "Status", "Duration", "Statements", "Calls", "Caller"],
            requests.iter().map(row),
        ),
    };
    let mut html = Html::paragraph(&Html::fixed(INTRO));
    html.push(&Html::element("form", [("class", &"filters"), ("action", &"requests")], &fields));
    html.push(&Html::fixed("<p id=\"stale\" role=\"status\" hidden>The node doesn’t answer.</p>"));
    html.push(&Html::element("div", [("id", &"requests")], &list));
    html
}

fn row(request: &Summary) -> [Html; 7] {
    let link = Html::link(&url("requests", "show", &request.id), &Html::code(&request.route));
    let path = request.path.as_ref().filter(|path| !request.route.ends_with(&format!(" {path}")));
    [
        Html::text(request.time.get(11..19).unwrap_or_default()),
        Html::words([link].into_iter().chain(path.map(Html::faint))),
        status(request.status, request.failed),
        Html::text(Millis(request.duration_ms)),
        Html::text(request.statements),
        Html::text(request.calls),
        Html::text(request.origin()),
    ]
}
