//! `doudou requests`: the recorded requests of a running service.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use serde_json::{Value, json};

use crate::arguments::Requests;
use crate::outcome::{Outcome, Result};
use crate::output;
use crate::pages::{self, Answers, items, print_json, text};

/// The number of characters for the time axis of a waterfall.
const AXIS: usize = 20;

pub(crate) fn requests(arguments: &Requests) -> Result<Outcome> {
    let Requests { id, slow, status, route, service, tenant, caller, limit, pages } = arguments;
    let query = [
        ("show", id),
        ("slow", slow),
        ("status", status),
        ("route", route),
        ("service", service),
        ("tenant", tenant),
        ("caller", caller),
        ("limit", limit),
    ];
    let needs = "GDD_MANAGE_ENABLE=on, and in production GDD_RECORD=on";
    let mut answers = pages::read(pages, "/go-doudou/requests.json", &query, needs)?;
    for (name, failure) in &answers.failures {
        // A failure without advice only says that this service doesn't know the id.
        if failure.help.is_some() {
            output::warning(format_args!("{name}: {}", failure.message));
        }
    }

    let mut notes = answers.joined("notes", &[]);
    if id.is_some() {
        print_traces(&mut answers, arguments);
    } else {
        let mut requests = newest_first(&answers);
        let limit = limit.as_ref().and_then(|limit| limit.trim().parse().ok()).unwrap_or(100);
        if requests.len() > limit {
            requests.truncate(limit);
            notes.push("Older requests are left out; see --limit.".into());
        }
        if pages.json {
            print_json(&json!({ "requests": requests, "notes": notes }));
        } else {
            print_list(&requests);
        }
    }

    if !pages.json {
        for note in &notes {
            output::note(text(note));
        }
    }
    Ok(Outcome::Done)
}

/// Prints the traces of one request. Services outside a cluster each know their own part. Of the
/// traces that start in the same service, only the one with the most spans is printed.
fn print_traces(answers: &mut Answers, arguments: &Requests) {
    answers.pages.sort_by_key(|page| Reverse(items(&page.json["spans"]).len()));
    let mut seen_services = BTreeSet::new();
    for page in &answers.pages {
        let trace = &page.json;
        if !seen_services.insert(text(&trace["request"]["service"])) {
            continue;
        }
        if arguments.pages.json {
            print_json(trace);
        } else {
            print_waterfall(trace);
        }
    }
}

/// Merges the lists of all services. A single list keeps the order in which it was sent.
fn newest_first(answers: &Answers) -> Vec<Value> {
    let mut requests = answers.joined("requests", &["key", "service", "id"]);
    if answers.pages.len() > 1 {
        requests.sort_by_key(|request| Reverse(text(&request["time"])));
    }
    requests
}

fn print_list(requests: &[Value]) {
    if requests.is_empty() {
        return output::note("no recorded request matches");
    }
    output::bold(format_args!("TIME      {:>11}  STATUS  {:36}  REQUEST", "DURATION", "ID"));
    for request in requests {
        // The `HH:MM:SS` of an RFC 3339 timestamp.
        let timestamp = text(&request["time"]);
        let time = timestamp.get(11..19).unwrap_or_default();
        let id = text(&request["id"]);
        let route = text(&request["route"]);
        let path = text(&request["path"]);
        let path = if route.ends_with(&format!(" {path}")) { "" } else { &path };
        let line =
            format!("{time}  {}  {:6}  {id:36}  {route}  {path}", took(request), status(request));
        output::line(format_args!("{}  ({})", line.trim_end(), remarks(request)));
    }
}

/// Says where a listed request ran, and whether it was slow or repeated a statement.
fn remarks(request: &Value) -> String {
    let mut remarks = format!("{} on {}", text(&request["service"]), text(&request["node"]));
    if request["slow"] == true {
        remarks += "; slow";
    }
    if let Some(runs) = request["repeats"].as_u64()
        && runs > 0
    {
        remarks += &format!("; one statement {runs} times");
    }
    remarks
}

fn print_waterfall(trace: &Value) {
    for hint in [&trace["error"], &trace["longest"]] {
        if hint.is_object() {
            output::line(format_args!("{}: {}\n", text(&hint["text"]), text(&hint["name"])));
        }
    }

    if let Some(lines) = trace.get("lines") {
        print_on_one_axis(items(lines));
    } else {
        // An older service sends only the spans, each tree on an axis of its own.
        for tree in items(&trace["spans"]).chunk_by(|_, next| next["depth"] != 0) {
            print_on_one_axis(tree);
        }
    }

    for repeated in items(&trace["repeated"]) {
        let service = text(&repeated["service"]);
        let statement = text(&repeated["statement"]);
        output::line(format_args!(
            "\n{service} ran {} times: {statement}",
            number(repeated, "count")
        ));
    }
    if number(trace, "omitted") > 0.0 {
        output::line(format_args!("\n{} more spans didn't fit", number(trace, "omitted")));
    }
    if trace["curl"].is_string() {
        print_curl(&text(&trace["curl"]));
        output::note("secrets are ***, and neither a body nor an idempotency key is repeated");
    }
}

/// Prints rows of a waterfall. The time axis ends with the row that ends last.
fn print_on_one_axis(rows: &[Value]) {
    let axis_ms = rows.iter().map(end_ms).fold(0.001, f64::max);
    let columns_per_ms = AXIS as f64 / axis_ms;
    for row in rows {
        let bar = time_bar(row, columns_per_ms);
        let indent = "  ".repeat((number(row, "depth") as usize).min(AXIS));
        output::line(format_args!("{}  |{bar:AXIS$}|  {indent}{}", took(row), label(row)));
    }
}

/// Draws the time span of a row. The bar has at least one character, and stays within the axis.
fn time_bar(row: &Value, columns_per_ms: f64) -> String {
    let start_ms = number(row, "start_ms");
    let start = ((start_ms * columns_per_ms) as usize).min(AXIS - 1);
    let length = ((end_ms(row) - start_ms) * columns_per_ms).round() as usize;
    " ".repeat(start) + &"=".repeat(length.clamp(1, AXIS - start))
}

/// Returns the text after the bar of a row.
fn label(row: &Value) -> String {
    let name = text(row.get("short").unwrap_or(&row["name"]));
    let mut label = match row["kind"].as_str() {
        Some("request" | "job") => {
            let service = text(&row["service"]);
            let node = text(&row["node"]);
            format!("{service} {name} {} on {node}", status(row))
        }
        Some("missing") => format!("missing: {name}"),
        Some("log") => name,
        _ if row["failed"] == true => format!("{name} ({})", status(row)),
        _ if row["unfinished"] == true => format!("{name} (unfinished)"),
        _ => name,
    };
    if number(row, "count") > 1.0 {
        label += &format!(" ({} times)", number(row, "count"));
    }
    label
}

fn end_ms(row: &Value) -> f64 {
    row["end_ms"].as_f64().unwrap_or(number(row, "start_ms") + number(row, "duration_ms"))
}

/// Returns a numeric member of an object, or 0 if it has none.
fn number(object: &Value, name: &str) -> f64 {
    object[name].as_f64().unwrap_or_default()
}

/// Prints the command that repeats a request. The service writes it for a POSIX shell.
fn print_curl(command: &str) {
    if cfg!(not(windows)) {
        output::line(format_args!("\n{command}"));
    } else if doudou_text::shell::has_portable_quotes(command) {
        // In Windows PowerShell, `curl` is another program.
        let command = command.replacen("curl ", "curl.exe ", 1);
        output::line(format_args!("\n{}", command.replace("@- < request-body", "'@request-body'")));
    } else {
        output::line(format_args!("\n{command}"));
        output::note("paste this command into Git Bash; PowerShell would misread its quotes");
    }
}

fn took(row: &Value) -> String {
    format!("{:8.1} ms", row["duration_ms"].as_f64().unwrap_or_default())
}

fn status(row: &Value) -> String {
    if row["running"] == true || row["unfinished"] == true {
        return "runs".to_owned();
    }
    match row["status"].as_u64() {
        Some(status) => status.to_string(),
        None if row["failed"] == true => "failed".to_owned(),
        None => "done".to_owned(),
    }
}
