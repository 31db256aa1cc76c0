//! The waterfall of one request. Bars are SVG, because the policy forbids `style` attributes.

use super::{status, url};
use crate::manage::html::Html;
use crate::recording::{Millis, Row, Waterfall, short_sql};

/// Maximum number of steps by which a row is indented.
const MAX_INDENT: usize = 10;

/// Minimum width of a bar, in percent of the time axis.
const MIN_BAR_WIDTH: f64 = 0.4;

pub(super) fn html(waterfall: &Waterfall) -> Html {
    let mut html = facts(waterfall);
    html.push(&hints(waterfall));
    html.push(&chart(&waterfall.lines));
    html.push(&Html::notes(&waterfall.notes));
    if waterfall.omitted > 0 {
        let text = format!("{} more spans didn’t fit into the record.", waterfall.omitted);
        html.push(&Html::paragraph(&Html::text(text)));
    }
    if let Some(curl) = &waterfall.curl {
        html.push(&curl_section(curl));
    }
    html
}

fn facts(waterfall: &Waterfall) -> Html {
    let request = &waterfall.request;
    let json = Html::link(&url("requests.json", "show", &waterfall.id), &Html::code(&waterfall.id));
    Html::facts([
        ("Request", Html::code(request.path.as_ref().unwrap_or(&request.route))),
        (
            "Result",
            Html::words([
                status(request.status, request.failed, request.running),
                Html::text(Millis(request.duration_ms)),
            ]),
        ),
        ("Caller", Html::text(request.origin())),
        ("Id, and link to the JSON", json),
    ])
}

/// Points out the error, the part that took longest, and the repeated statements.
fn hints(waterfall: &Waterfall) -> Html {
    let mut html = Html::default();
    if let Some(error) = &waterfall.error {
        html.push(&hint("hint bad", &error.text, &error.name));
    }
    html.push(&hint("hint longest", &waterfall.longest.text, &waterfall.longest.name));
    for repeated in &waterfall.repeated {
        let service = &repeated.service;
        let count = repeated.count;
        let total = Millis(repeated.duration_ms);
        let text = format!(
            "{service} ran one statement {count} times, in {total}. If it runs for each row, load \
             all rows with one statement"
        );
        html.push(&hint("hint", &text, &short_sql(&repeated.statement)));
    }
    html
}

fn hint(class: &str, text: &str, code: &str) -> Html {
    let words = Html::words([Html::text(format_args!("{text}:")), Html::code(code)]);
    Html::element("p", [("class", &class)], &words)
}

fn curl_section(curl: &str) -> Html {
    let mut html = Html::heading("Repeat it");
    html.push(&Html::paragraph(&Html::fixed(
        "Secrets are <code>***</code>, and an idempotency key is left out. On Windows, paste the \
         command into Git Bash, because PowerShell has other quotes. \
         <button id=\"copy\" hidden>Copy</button>",
    )));
    if curl.ends_with("< request-body") {
        html.push(&Html::paragraph(&Html::fixed(
            "The body isn’t recorded. Write it into the file <code>request-body</code> first.",
        )));
    }
    html.push(&Html::element("pre", [("id", &"curl")], &Html::text(curl)));
    html
}

/// Renders the time axis and the rows below it.
fn chart(rows: &[Row]) -> Html {
    // The end is never 0, because the times of the bars are divided by it.
    let end = rows.iter().map(|row| row.end_ms).fold(0.001, f64::max);
    let ticks =
        Html::words([Html::faint(0), Html::faint(Millis(end / 2.0)), Html::faint(Millis(end))]);
    let mut items = Html::element("li", [("class", &"axis")], &Html::element("div", [], &ticks));
    items.push(&Html::words(rows.iter().map(|row| line(row, end))));
    Html::element("ol", [("class", &"waterfall")], &items)
}

/// Renders a row on a time axis from 0 to `end` milliseconds.
fn line(row: &Row, end: f64) -> Html {
    let mut name = Html::default();
    for _ in 0..row.depth.min(MAX_INDENT) {
        name.push(&Html::fixed("<i></i>"));
    }
    name.push(&Html::element("div", [], &label(row)));

    let has_duration = !matches!(&*row.kind, "log" | "missing" | "pause");
    let duration = if has_duration { Html::text(Millis(row.duration_ms)) } else { Html::default() };

    let mut cells = Html::element("div", [("class", &"what")], &name);
    cells.push(&Html::element("svg", [("aria-hidden", &true)], &bar(row, end)));
    cells.push(&Html::element("span", [("class", &"took")], &duration));
    Html::element(
        "li",
        [("data-kind", &row.kind), ("data-failed", &row.failed), ("data-folded", &(row.count > 1))],
        &cells,
    )
}

/// Renders the name of a row, with its result and the number of its runs.
fn label(row: &Row) -> Html {
    let mut words = match &*row.kind {
        "request" | "job" => vec![
            Html::element("b", [], &Html::text(&row.service)),
            Html::code(&row.name),
            status(row.status, row.failed, row.unfinished),
            Html::faint(&row.node),
        ],
        "missing" => vec![Html::badge("bad", "missing"), Html::text(&row.name)],
        "pause" => vec![Html::faint(&row.name)],
        _ => span_words(row),
    };
    if row.count > 1 {
        words.push(Html::badge("warn", format_args!("{} times", row.count)));
        if row.longest_ms > 0.0 {
            words.push(Html::faint(format_args!("longest {}", Millis(row.longest_ms))));
        }
    }
    Html::words(words)
}

/// Returns the label of work within a request or a job, such as a statement or a call.
fn span_words(row: &Row) -> Vec<Html> {
    let name = match &row.short {
        Some(short) => Html::folded(&Html::code(short), &Html::code(&row.name)),
        None => Html::code(&row.name),
    };
    let mut words = vec![name];
    if row.failed && row.kind != "log" {
        let is_running = false;
        words.push(status(row.status, row.failed, is_running));
    }
    if row.unfinished {
        words.push(Html::badge("warn", "unfinished"));
    }
    words
}

/// Renders the bar of a row, on a time axis from 0 to `end` milliseconds.
fn bar(row: &Row, end: f64) -> Html {
    let width = ((row.end_ms - row.start_ms) / end * 100.0).max(MIN_BAR_WIDTH);
    // A bar that was widened must not reach beyond the axis.
    let x = (row.start_ms / end * 100.0).min(100.0 - width);
    let x = format!("{x:.2}%");
    let width = format!("{width:.2}%");
    Html::element(
        "rect",
        [("x", &x), ("width", &width), ("height", &"100%"), ("rx", &2)],
        &Html::default(),
    )
}
