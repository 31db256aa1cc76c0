//! The waterfall of one request. Bars are SVG, because the policy forbids `style` attributes.

use super::{Millis, status, url};
use crate::manage::html::Html;
use crate::recording::{Row, Waterfall};

/// Maximum number of steps by which a row is indented.
const MAX_INDENT: usize = 10;

pub(super) fn html(waterfall: &Waterfall) -> Html {
    let request = &waterfall.request;
    let json = Html::link(&url("requests.json", "show", &waterfall.id), &Html::code(&waterfall.id));
    let mut html = Html::facts([
        ("Request", Html::code(request.path.as_ref().unwrap_or(&request.route))),
        (
            "Result",
            Html::words([
                status(request.status, request.failed),
                Html::text(Millis(request.duration_ms)),
            ]),
        ),
        ("Caller", Html::text(request.origin())),
        ("Id, and link to the JSON", json),
    ]);
    for it in &waterfall.repeated {
        let (service, count, total) = (&it.service, it.count, Millis(it.duration_ms));
        let text = format!(
            "{service} ran one statement {count} times, in {total}. If it runs for each row, load \
             all rows with one statement:"
        );
        let words = Html::words([Html::text(text), Html::code(&it.statement)]);
        html.push(&Html::element("p", [("class", &"hint")], &words));
    }
    for (index, tree) in waterfall.spans.chunk_by(|_, next| next.depth > 0).enumerate() {
        if index == 1 {
            html.push(&Html::heading("With the same id"));
        }
        let end = tree.iter().map(|row| row.start_ms + row.duration_ms).fold(0.001, f64::max);
        let mut rows = Html::default();
        for row in tree {
            rows.push(&line(row, end));
        }
        html.push(&Html::element("ol", [("class", &"waterfall")], &rows));
    }
    if waterfall.omitted > 0 {
        let text = format!("{} more spans didn’t fit into the record.", waterfall.omitted);
        html.push(&Html::paragraph(&Html::text(text)));
    }
    if let Some(curl) = &waterfall.curl {
        html.push(&Html::heading("Repeat it"));
        html.push(&Html::paragraph(&Html::fixed(
            "Secrets are <code>***</code>, and the body is left out. \
             <button id=\"copy\" hidden>Copy</button>",
        )));
        html.push(&Html::element("pre", [("id", &"curl")], &Html::text(curl)));
    }
    html
}

/// Renders a row on a time axis from 0 to `end` milliseconds.
fn line(row: &Row, end: f64) -> Html {
    let mut words = Vec::new();
    match &*row.kind {
        "request" | "job" => {
            words
                .extend([Html::element("b", [], &Html::text(&row.service)), Html::code(&row.name)]);
            words.extend([status(row.status, row.failed), Html::faint(&row.node)]);
        }
        "missing" => words.extend([Html::badge("bad", "missing"), Html::text(&row.name)]),
        kind => {
            words.push(Html::code(&row.name));
            words.extend(
                (row.count > 1).then(|| Html::badge("", format_args!("{} times", row.count))),
            );
            words.extend((row.failed && kind != "log").then(|| status(row.status, true)));
        }
    }
    let mut name = Html::default();
    for _ in 0..row.depth.min(MAX_INDENT) {
        name.push(&Html::fixed("<i></i>"));
    }
    name.push(&Html::element("div", [], &Html::words(words)));

    let width = (row.duration_ms / end * 100.0).max(0.4);
    let x = (row.start_ms / end * 100.0).min(100.0 - width);
    let (x, width) = (format!("{x:.2}%"), format!("{width:.2}%"));
    let bar = Html::element(
        "rect",
        [("x", &x), ("width", &width), ("height", &"100%"), ("rx", &2)],
        &Html::default(),
    );
    let has_duration = !matches!(&*row.kind, "log" | "missing");
    let duration = if has_duration { Html::text(Millis(row.duration_ms)) } else { Html::default() };
    let mut cells = Html::element("div", [("class", &"what")], &name);
    cells.push(&Html::element("svg", [("aria-hidden", &true)], &bar));
    cells.push(&Html::element("span", [("class", &"took")], &duration));
    Html::element("li", [("data-kind", &row.kind), ("data-failed", &row.failed)], &cells)
}
