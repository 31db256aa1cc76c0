//! `doudou status`: the problems of a running cluster.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use crate::arguments::Pages;
use crate::outcome::{Failure, Outcome, Result, failure};
use crate::output;
use crate::pages::{self, Page, items, text};

/// The members that identify a finding.
const KEY: [&str; 3] = ["service", "kind", "subject"];

pub(crate) fn status(arguments: &Pages) -> Result<Outcome> {
    let needs = "GDD_MANAGE_ENABLE=on, and a doudou as new as this command";
    let mut answers = pages::read(arguments, "/go-doudou/status.json", &[], needs)?;
    for Page { base_url, json } in &mut answers.pages {
        let findings = json.get_mut("findings").and_then(Value::as_array_mut);
        let findings = findings.ok_or_else(|| {
            failure!("{base_url} sent no status").help(format!("the service needs {needs}"))
        })?;
        make_links_absolute(findings, base_url);
    }

    let mut findings = answers.joined("findings", &KEY);
    for (service, failure) in &answers.failures {
        add_silent_service(&mut findings, service, failure);
    }
    findings.sort_by_key(is_note);

    // Nodes that were asked at different moments may disagree about a cause. So a finding only
    // counts as a symptom if its cause is among the root problems.
    let causes =
        findings.iter().filter(|finding| finding["caused_by"].is_null() && !is_note(finding));
    let causes: Vec<_> = causes.map(key).collect();
    let (symptoms, roots): (Vec<_>, Vec<_>) =
        findings.iter().partition(|finding| causes.contains(&finding["caused_by"]));
    let problems = roots.iter().filter(|finding| !is_note(finding)).count();

    let nodes = answers.joined("nodes", &[]);
    if arguments.json {
        let routes = answers.joined("routes", &["service", "route", "version"]);
        pages::print_json(&json!({ "findings": findings, "nodes": nodes, "routes": routes }));
    } else {
        let verdict = if problems == 0 {
            "No problem found".to_owned()
        } else {
            output::count(problems, "problem")
        };
        output::bold(format_args!("{verdict}; {} checked", output::count(nodes.len(), "node")));
        roots.iter().for_each(|root| print(root, &symptoms));
    }
    Ok(Outcome::found_if(problems > 0))
}

/// Turns the `page` of each finding into a whole URL. `base_url` is the service that sent them.
fn make_links_absolute(findings: &mut [Value], base_url: &str) {
    for page in findings.iter_mut().filter_map(|finding| finding.get_mut("page")) {
        let link = text(page);
        if !link.starts_with("http") {
            *page = format!("{base_url}/go-doudou/{}", link.trim_start_matches("./")).into();
        }
    }
}

/// Adds a finding for a service that didn't answer. If another node reports the service as absent,
/// that finding becomes a problem, and the cause of the new one.
fn add_silent_service(findings: &mut Vec<Value>, service: &str, failure: &Failure) {
    let absence = findings.iter_mut().find(|finding| {
        finding["kind"] == "absent" && text(&finding["service"]).eq_ignore_ascii_case(service)
    });
    let mut caused_by = Value::Null;
    if let Some(absence) = absence {
        absence["note"] = false.into();
        caused_by = key(absence);
    }

    let message = format!("doesn't answer; {}", failure.help.as_deref().unwrap_or_default());
    findings.push(json!({
        "service": service, "kind": "silent", "subject": "The service", "text": message,
        "note": false, "cause": failure.message, "caused_by": caused_by,
    }));
}

/// Whether a finding is only information, and no problem.
fn is_note(finding: &Value) -> bool {
    finding["note"] == true
}

/// Returns the identity of a finding, in the form in which `caused_by` refers to it.
fn key(finding: &Value) -> Value {
    KEY.iter().map(|name| finding[name].clone()).collect()
}

/// Returns the subject and the text. The advice gets a line of its own.
fn sentence(finding: &Value) -> String {
    let [subject, rest, advice] = ["subject", "text", "advice"].map(|key| text(&finding[key]));
    format!("{subject} {}", rest.trim_end_matches(&format!("; {advice}")))
}

/// Prints a root finding, with those of `symptoms` that it has caused.
fn print(finding: &Value, symptoms: &[&Value]) {
    let service = text(&finding["service"]);
    let level = if is_note(finding) { "note" } else { "problem" };
    let place = if service.is_empty() { "" } else { " in " };
    output::line(format_args!("\n{level}{place}{service}: {}", sentence(finding)));

    let mut lines = vec![("nodes", output::list(items(&finding["nodes"]).iter().map(text)))];
    lines.extend(["cause", "request", "page", "since"].map(|key| (key, text(&finding[key]))));
    lines.push(("to do", text(&finding["advice"])));
    let mut seen = BTreeSet::new();
    for symptom in symptoms.iter().filter(|symptom| symptom["caused_by"] == key(finding)) {
        let label = if seen.is_empty() { "affects" } else { "" };
        let service = text(&symptom["service"]);
        let colon = if service.is_empty() { "" } else { ": " };
        if seen.insert((service.clone(), text(&symptom["subject"]))) {
            lines.push((label, format!("{service}{colon}{}", sentence(symptom))));
        }
    }
    for (label, value) in lines.iter().filter(|(_, value)| !value.is_empty()) {
        output::line(format_args!("  {label:8} {value}"));
    }
}
