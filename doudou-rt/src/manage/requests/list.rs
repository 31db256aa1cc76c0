//! The list of a cluster's requests, and its filter.

use super::{live, status, url};
use crate::manage::html::Html;
use crate::recording::{List, Millis, Summary, cut};

const INTRO: &str = "The last requests and jobs of all nodes. Slow and failed ones are kept longest. \
                     Also as <a href=\"requests.json\">JSON</a>.";

/// The name, label and example of each field of the filter.
const FIELDS: [(&str, &str, &str); 7] = [
    ("route", "Route", "/books"),
    ("status", "Status", "5xx, failed"),
    ("slow", "Slower than", "100ms"),
    ("service", "Service or node", ""),
    ("tenant", "Tenant", ""),
    ("caller", "Caller", "name or IP"),
    ("id", "Request id", ""),
];

/// Renders the filter, and the requests or the mistake in the filter.
pub(super) fn html(parameters: &[(String, String)], requests: Result<List, String>) -> Html {
    let mut fields = Html::default();
    for (name, label, example) in FIELDS {
        let value = parameters.iter().find(|(key, _)| key == name).map_or("", |(_, value)| value);
        let mut field = Html::text(label);
        field.push(&Html::input(name, value, example));
        fields.push(&Html::element("label", [], &field));
    }
    fields.push(&Html::fixed("<button>Filter</button>"));
    let list = match requests {
        Err(mistake) => Html::paragraph(&Html::text(mistake)),
        Ok(List { requests, notes }) => {
            let columns = [
                "Request",
                "Status",
                "Duration",
                "Statements",
                "Calls",
                "Caller",
                "Node",
                "Time (UTC)",
            ];
            let rows = match requests.len() {
                0 => Html::paragraph(&Html::fixed("No request matches.")),
                _ => Html::table(columns, requests.iter().map(row)),
            };
            Html::element("div", [("class", &"compact")], &Html::words([Html::notes(&notes), rows]))
        }
    };
    let mut html = Html::paragraph(&Html::fixed(INTRO));
    html.push(&Html::element("form", [("class", &"filters"), ("action", &"requests")], &fields));
    html.push(&live("requests", 2, &list));
    html
}

fn row(request: &Summary) -> [Html; 8] {
    let link = Html::link(&url("requests", "show", &request.id), &Html::code(&request.route));
    let path = request.path.as_ref().filter(|path| !request.route.ends_with(&format!(" {path}")));
    let path = path.map(|path| Html::faint(cut(path, 100)));
    let took = Millis(request.duration_ms);
    let repeats = (request.repeats > 0)
        .then(|| Html::badge("warn", format_args!("{} alike", request.repeats)));
    [
        Html::words([Html::text(&request.service), link].into_iter().chain(path)),
        status(request.status, request.failed, request.running),
        if request.slow {
            Html::badge("warn", format_args!("{took} slow"))
        } else {
            Html::text(took)
        },
        Html::words([Html::text(request.statements)].into_iter().chain(repeats)),
        Html::text(request.calls),
        Html::text(request.origin()),
        Html::text(&request.node),
        Html::text(request.time.get(11..19).unwrap_or_default()),
    ]
}
