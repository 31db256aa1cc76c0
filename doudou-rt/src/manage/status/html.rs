//! Renders the findings and the routes.

use std::collections::BTreeSet;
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

/// The most symptoms that a card describes. It only names the others.
const SYMPTOMS: usize = 5;

impl Status {
    pub(in crate::manage) fn html(&self) -> Html {
        let problems: Vec<&str> = self
            .findings
            .iter()
            .filter(|finding| !finding.note)
            .map(|finding| &*finding.service)
            .collect();
        let (class, verdict) = match self.incidents().filter(|incident| !incident[0].note).count() {
            0 => ("verdict good", "No problem found".to_owned()),
            1 => ("verdict bad", "1 problem".to_owned()),
            count => ("verdict bad", format!("{count} problems")),
        };
        let scope = match self.nodes.len() {
            1 => "1 node checked".to_owned(),
            count => format!("{count} nodes checked"),
        };
        let mut html = Html::element(
            "p",
            [("class", &class)],
            &Html::words([Html::text(verdict), Html::faint(scope)]),
        );
        html.push(&Html::element(
            "ul",
            [("class", &"findings")],
            &Html::words(self.incidents().map(card)),
        ));
        if !self.routes.is_empty() {
            let intervals = self.routes.iter().flat_map(|row| &row.intervals);
            let busiest = intervals.clone().map(|interval| interval.requests).fold(0.0, f32::max);
            let slowest = intervals.map(|interval| interval.median_ms).fold(0.0, f32::max);
            let columns =
                ["Route", "Requests", "Failed", "Median", "99th percentile", "Traffic", "Latency"];
            let table =
                Html::table(columns, self.routes.iter().map(|route| row(route, busiest, slowest)));
            html.push(&Html::heading("Routes in the last ten minutes"));
            html.push(&Html::element("div", [("class", &"compact routes")], &table));
        }
        html.push(&map::html(&self.edges, &problems));
        html
    }
}

fn card(incident: &[Finding]) -> Html {
    let finding = &incident[0];
    let subject = Html::element("b", [], &Html::text(&finding.subject));
    let mut words = vec![subject, Html::text(&finding.text)];
    if !finding.service.is_empty() {
        words.insert(0, Html::badge(if finding.note { "warn" } else { "bad" }, &finding.service));
    }
    words.extend(finding.note.then(|| Html::faint("(note)")));
    let mut html = Html::element("div", [], &Html::words(words));
    html.push(&Html::code(cut(finding.cause.as_deref().unwrap_or_default(), 300)));
    let mut facts = Vec::new();
    facts.extend(finding.advice.iter().map(|advice| ("To do", Html::text(advice))));
    facts.extend(finding.since.iter().map(|since| {
        let time =
            Html::faint(format_args!("(at least {})", Span(Duration::from_secs(finding.seconds))));
        let since = Html::text(since.replace('T', " ").replace('Z', " UTC"));
        ("Since", Html::words([since].into_iter().chain((finding.seconds > 0).then_some(time))))
    }));
    facts.extend((incident.len() > 1).then(|| ("Affects", symptoms(&incident[1..]))));
    let label = match finding.page.split('?').next().and_then(|path| path.rsplit('/').next()) {
        Some("requests") => "Requests",
        Some("jobs") => "Jobs",
        Some("tables") => "Tables",
        Some("registry") => "Members",
        _ => "Details",
    };
    let example = finding
        .request
        .iter()
        .map(|id| Html::link(&url("requests", "show", id), &Html::text("Example")));
    let nodes = (!finding.nodes.is_empty())
        .then(|| Html::faint(cut(&format!("on {}", finding.nodes.join(", ")), 120)));
    let links = example.chain([Html::link(&finding.page, &Html::text(label))]).chain(nodes);
    html.push(&Html::element("div", [("class", &"evidence")], &Html::words(links)));
    html.push(&Html::facts(facts));
    item(finding, &html)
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
        let example = finding.request.as_ref().map(|id| url("requests", "show", id));
        let link =
            Html::link(example.as_ref().unwrap_or(&finding.page), &Html::text(&finding.subject));
        let text = (index < SYMPTOMS).then(|| Html::text(&finding.text));
        item(finding, &Html::words([Html::faint(&finding.service), link].into_iter().chain(text)))
    });
    Html::element("ul", [], &Html::words(items))
}

/// Renders a route. The charts of a column share one scale.
fn row(row: &Row, busiest: f32, slowest: f32) -> [Html; 7] {
    let list = list_url(&row.service, &row.route);
    let name = [Html::text(&row.service), Html::link(&list, &Html::code(&row.route))];
    let bars = |class: &str, value_of: fn(&Interval) -> f32, highest: f32| {
        let values = row.intervals.iter().rev().map(value_of).enumerate();
        let bars = values.filter(|(_, value)| *value > 0.0).map(|(at, value)| {
            format!("M{at} {HEIGHT}v-{:.1}h.8V{HEIGHT}z", (value / highest * HEIGHT).max(1.5))
        });
        Html::element(
            "path",
            [("class", &class), ("d", &bars.collect::<String>())],
            &Html::default(),
        )
    };
    let area = format!("0 0 {INTERVALS} {HEIGHT}");
    let chart = |bars| {
        Html::element(
            "svg",
            [
                ("class", &"chart"),
                ("viewBox", &area),
                ("preserveAspectRatio", &"none"),
                ("aria-hidden", &true),
            ],
            &bars,
        )
    };
    [
        Html::words(
            name.into_iter().chain(row.version.iter().map(|version| Html::badge("", version))),
        ),
        Html::text(row.requests),
        match row.failures {
            0 => Html::faint(0),
            failures => Html::link(&url(&list, "status", "failed"), &Html::badge("bad", failures)),
        },
        Html::text(Millis(row.median_ms)),
        Html::text(Millis(row.p99_ms)),
        chart(Html::words([
            bars("rate", |interval| interval.requests, busiest),
            bars("errors", |interval| interval.failures, busiest),
        ])),
        chart(bars("latency", |interval| interval.median_ms, slowest)),
    ]
}
