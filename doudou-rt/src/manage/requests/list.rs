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

/// The pause between two refreshes of the list.
const REFRESH_SECONDS: u32 = 2;

/// Renders the filter, and the requests or the mistake in the filter.
pub(super) fn html(parameters: &[(String, String)], requests: Result<List, String>) -> Html {
    let content = match requests {
        Ok(list) => table(&list),
        Err(mistake) => Html::paragraph(&Html::text(mistake)),
    };
    let mut html = Html::paragraph(&Html::fixed(INTRO));
    html.push(&filter_form(parameters));
    html.push(&live("requests", REFRESH_SECONDS, &content));
    html
}

/// Renders the filter, with the values of the query in its fields.
fn filter_form(parameters: &[(String, String)]) -> Html {
    let mut fields = Html::default();
    for (name, label, example) in FIELDS {
        let value = parameters.iter().find(|(key, _)| key == name).map_or("", |(_, value)| value);
        let mut field = Html::text(label);
        field.push(&Html::input(name, value, example));
        fields.push(&Html::element("label", [], &field));
    }
    fields.push(&Html::fixed("<button>Filter</button>"));
    Html::element("form", [("class", &"filters"), ("action", &"requests")], &fields)
}

fn table(list: &List) -> Html {
    let columns =
        ["Request", "Status", "Duration", "Statements", "Calls", "Caller", "Node", "Time (UTC)"];
    let rows = if list.requests.is_empty() {
        Html::paragraph(&Html::fixed("No request matches."))
    } else {
        Html::table(columns, list.requests.iter().map(row))
    };
    Html::element("div", [("class", &"compact")], &Html::words([Html::notes(&list.notes), rows]))
}

fn row(request: &Summary) -> [Html; 8] {
    let link = Html::link(&url("requests", "show", &request.id), &Html::code(&request.route));
    let mut name = vec![Html::text(&request.service), link];
    // The route is `METHOD /pattern`, so a path that equals the pattern would only repeat it.
    if let Some(path) = &request.path
        && !request.route.ends_with(&format!(" {path}"))
    {
        name.push(Html::faint(cut(path, 100)));
    }

    let mut statements = vec![Html::text(request.statements)];
    if request.repeats > 0 {
        statements.push(Html::badge("warn", format_args!("{} alike", request.repeats)));
    }

    let took = Millis(request.duration_ms);
    // In RFC 3339, these bytes are `hh:mm:ss`.
    let time_of_day = request.time.get(11..19).unwrap_or_default();
    [
        Html::words(name),
        status(request.status, request.failed, request.running),
        if request.slow {
            Html::badge("warn", format_args!("{took} slow"))
        } else {
            Html::text(took)
        },
        Html::words(statements),
        Html::text(request.calls),
        Html::text(request.origin()),
        Html::text(&request.node),
        Html::text(time_of_day),
    ]
}
