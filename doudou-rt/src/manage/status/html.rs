//! Renders the findings and the routes.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::time::Duration;

use doudou_context::recording::INTERVALS;

use super::report::Finding;
use super::routes::{Interval, Row, list_url};
use super::{Status, map};
use crate::manage::html::Html;
use crate::manage::requests::url;
use crate::manage::times::Span;
use crate::recording::{Millis, cut};

/// The height of a chart in its own units. Each interval is one unit wide.
const HEIGHT: f32 = 20.0;
const MIN_BAR_HEIGHT: f32 = 1.5;

/// The most symptoms that a card describes. It only names the others.
const SYMPTOMS: usize = 5;

impl Status {
    pub(in crate::manage) fn html(&self) -> Html {
        let mut html = self.verdict();
        let cards = Html::words(self.incidents().map(card));
        html.push(&Html::element("ul", [("class", &"findings")], &cards));
        if !self.routes.is_empty() {
            html.push(&routes_section(&self.routes));
        }

        let problems = self.findings.iter().filter(|finding| !finding.note);
        let troubled_services: Vec<&str> = problems.map(|finding| &*finding.service).collect();
        html.push(&map::html(&self.edges, &troubled_services));
        html
    }

    /// Renders the number of problems, and that of the nodes that were checked.
    fn verdict(&self) -> Html {
        let problems = self.incidents().filter(|incident| !incident[0].note).count();
        let (class, verdict) = match problems {
            0 => ("verdict good", "No problem found".to_owned()),
            1 => ("verdict bad", "1 problem".to_owned()),
            count => ("verdict bad", format!("{count} problems")),
        };
        let scope = match self.nodes.len() {
            1 => "1 node checked".to_owned(),
            count => format!("{count} nodes checked"),
        };
        let content = Html::words([Html::text(verdict), Html::faint(scope)]);
        Html::element("p", [("class", &class)], &content)
    }
}

/// Renders an incident: a root cause, followed by its symptoms.
fn card(incident: &[Finding]) -> Html {
    let root = &incident[0];
    let mut html = headline(root);
    html.push(&Html::code(cut(root.cause.as_deref().unwrap_or_default(), 300)));
    html.push(&evidence(root));

    let mut facts = Vec::new();
    if let Some(advice) = &root.advice {
        facts.push(("To do", Html::text(advice)));
    }
    if let Some(since) = &root.since {
        facts.push(("Since", start_time(since, root.seconds)));
    }
    if incident.len() > 1 {
        facts.push(("Affects", symptoms(&incident[1..])));
    }
    html.push(&Html::facts(facts));
    item(root, &html)
}

fn headline(finding: &Finding) -> Html {
    let mut words = Vec::new();
    if !finding.service.is_empty() {
        words.push(Html::badge(if finding.note { "warn" } else { "bad" }, &finding.service));
    }
    words.push(Html::element("b", [], &Html::text(&finding.subject)));
    words.push(Html::text(&finding.text));
    if finding.note {
        words.push(Html::faint("(note)"));
    }
    Html::element("div", [], &Html::words(words))
}

/// Renders the links to the example and to the page of a finding, and the nodes that report it.
fn evidence(finding: &Finding) -> Html {
    let mut words = Vec::new();
    if let Some(id) = &finding.request {
        words.push(Html::link(&url("requests", "show", id), &Html::text("Example")));
    }
    words.push(Html::link(&finding.page, &Html::text(link_text(&finding.page))));
    if !finding.nodes.is_empty() {
        words.push(Html::faint(cut(&format!("on {}", finding.nodes.join(", ")), 120)));
    }
    Html::element("div", [("class", &"evidence")], &Html::words(words))
}

/// Returns the text of a link to a management page, by the last segment of its path.
fn link_text(page_url: &str) -> &'static str {
    let path = page_url.split('?').next().unwrap_or_default();
    match path.rsplit('/').next() {
        Some("requests") => "Requests",
        Some("jobs") => "Jobs",
        Some("tables") => "Tables",
        Some("registry") => "Members",
        _ => "Details",
    }
}

/// Renders the start of an incident, given in RFC 3339, and the time that it is known to last.
fn start_time(since: &str, seconds: u64) -> Html {
    let mut words = vec![Html::text(since.replace('T', " ").replace('Z', " UTC"))];
    if seconds > 0 {
        words.push(Html::faint(format_args!("(at least {})", Span(Duration::from_secs(seconds)))));
    }
    Html::words(words)
}

fn item(finding: &Finding, content: &Html) -> Html {
    Html::element("li", [("data-kind", &finding.kind), ("data-note", &finding.note)], content)
}

/// Lists each affected subject once, with a link to its example.
fn symptoms(findings: &[Finding]) -> Html {
    let mut seen = BTreeSet::new();
    let distinct =
        findings.iter().filter(|finding| seen.insert((&finding.service, &finding.subject)));
    let items = distinct.enumerate().map(|(index, finding)| {
        let target = match &finding.request {
            Some(id) => url("requests", "show", id),
            None => finding.page.clone(),
        };
        let link = Html::link(&target, &Html::text(&finding.subject));
        let mut words = vec![Html::faint(&finding.service), link];
        if index < SYMPTOMS {
            words.push(Html::text(&finding.text));
        }
        item(finding, &Html::words(words))
    });
    Html::element("ul", [], &Html::words(items))
}

fn routes_section(routes: &[Row]) -> Html {
    let intervals = routes.iter().flat_map(|route| &route.intervals);
    let busiest = intervals.clone().map(|interval| interval.requests).fold(0.0, f32::max);
    let slowest = intervals.map(|interval| interval.median_ms).fold(0.0, f32::max);

    let columns =
        ["Route", "Requests", "Failed", "Median", "99th percentile", "Traffic", "Latency"];
    let table = Html::table(columns, routes.iter().map(|route| row(route, busiest, slowest)));
    let mut html = Html::heading("Routes in the last ten minutes");
    html.push(&Html::element("div", [("class", &"compact routes")], &table));
    html
}

/// Renders a route. The charts of a column share one scale.
fn row(row: &Row, busiest: f32, slowest: f32) -> [Html; 7] {
    let list = list_url(&row.service, &row.route);
    let mut name = vec![Html::text(&row.service), Html::link(&list, &Html::code(&row.route))];
    if let Some(version) = &row.version {
        name.push(Html::badge("", version));
    }

    let request_bars = bars("rate", &row.intervals, |interval| interval.requests, busiest);
    let failure_bars = bars("errors", &row.intervals, |interval| interval.failures, busiest);
    let latency_bars = bars("latency", &row.intervals, |interval| interval.median_ms, slowest);
    [
        Html::words(name),
        Html::text(row.requests),
        match row.failures {
            0 => Html::faint(0),
            failures => Html::link(&url(&list, "status", "failed"), &Html::badge("bad", failures)),
        },
        Html::text(Millis(row.median_ms)),
        Html::text(Millis(row.p99_ms)),
        chart(&Html::words([request_bars, failure_bars])),
        chart(&latency_bars),
    ]
}

/// Draws a bar for each interval with a value, with the oldest on the left. A bar with the value
/// `highest` has the full height.
fn bars(class: &str, intervals: &[Interval], value_of: fn(&Interval) -> f32, highest: f32) -> Html {
    let mut path = String::new();
    for (x, interval) in intervals.iter().rev().enumerate() {
        let value = value_of(interval);
        if value > 0.0 {
            let bar_height = (value / highest * HEIGHT).max(MIN_BAR_HEIGHT);
            let _ = write!(path, "M{x} {HEIGHT}v-{bar_height:.1}h.8V{HEIGHT}z");
        }
    }
    Html::element("path", [("class", &class), ("d", &path)], &Html::default())
}

fn chart(bars: &Html) -> Html {
    let view_box = format!("0 0 {INTERVALS} {HEIGHT}");
    Html::element(
        "svg",
        [
            ("class", &"chart"),
            ("viewBox", &view_box),
            ("preserveAspectRatio", &"none"),
            ("aria-hidden", &true),
        ],
        bars,
    )
}
