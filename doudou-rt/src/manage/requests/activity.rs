//! The charts of the overview: rate, errors and latency of each route.

use std::time::Duration;

use doudou_context::recording::{INTERVAL, INTERVALS, Interval};

use super::{Millis, url};
use crate::manage::html::Html;

/// The height of a chart in its own units. Each interval is one unit wide.
const HEIGHT: f64 = 20.0;

/// Renders a row for each route. `age` is the time for which the node has recorded.
pub(super) fn html(routes: &[(&str, Vec<Interval>)], age: Duration) -> Html {
    let mut html = Html::heading("The last ten minutes on this node");
    if routes.is_empty() {
        html.push(&Html::paragraph(&Html::fixed("There were no requests.")));
        return html;
    }
    let minutes = age.clamp(INTERVAL, INTERVAL * INTERVALS as u32).as_secs_f64() / 60.0;
    let rows = routes.iter().map(|(route, intervals)| {
        let sum = |value: fn(&Interval) -> f64| intervals.iter().map(value).sum::<f64>();
        let (requests, failures) = (sum(|it| it.requests.into()), sum(|it| it.failures.into()));
        let mean = Millis(sum(|it| it.total.as_secs_f64()) * 1000.0 / requests);
        let longest = intervals.iter().map(|it| it.longest).max().unwrap_or_default();
        let longest = Millis(longest.as_secs_f64() * 1000.0);
        let (rate, share) = (requests / minutes, failures / requests * 100.0);
        let latency = |it: &Interval| it.total.as_secs_f64() / f64::from(it.requests.max(1));
        [
            Html::link(&url("requests", "route", route), &Html::code(route)),
            chart("rate", intervals, |it| it.requests.into(), &format!("{rate:.1} per minute")),
            chart(
                "errors",
                intervals,
                |it| it.failures.into(),
                &format!("{failures} ({share:.1}%)"),
            ),
            chart("latency", intervals, latency, &format!("mean {mean}, longest {longest}")),
        ]
    });
    html.push(&Html::table(["Route", "Requests", "Errors", "Latency"], rows));
    html
}

/// Renders a bar for each interval, scaled to the highest, and a caption.
fn chart(class: &str, intervals: &[Interval], value: fn(&Interval) -> f64, caption: &str) -> Html {
    let highest = intervals.iter().map(value).fold(0.0, f64::max);
    let bars = intervals.iter().map(value).enumerate().filter(|(_, value)| *value > 0.0);
    let bars: Vec<String> = bars
        .map(|(at, value)| {
            format!("M{at} {HEIGHT}v-{:.1}h.8V{HEIGHT}z", (value / highest * HEIGHT).max(1.0))
        })
        .collect();
    let mut html = Html::element(
        "svg",
        [
            ("class", &format_args!("chart {class}")),
            ("viewBox", &format_args!("0 0 {INTERVALS} {HEIGHT}")),
            ("preserveAspectRatio", &"none"),
            ("aria-hidden", &true),
        ],
        &Html::element("path", [("d", &bars.concat())], &Html::default()),
    );
    html.push(&Html::faint(caption));
    html
}
