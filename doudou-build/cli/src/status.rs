//! `doudou status`: the problems of a running cluster.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use crate::arguments::Pages;
use crate::outcome::{Outcome, Result, failure};
use crate::output;
use crate::pages::{self, items, text};

/// The members that identify a finding.
const KEY: [&str; 3] = ["service", "kind", "subject"];

pub(crate) fn status(arguments: &Pages) -> Result<Outcome> {
    let needs = "GDD_MANAGE_ENABLE=on, and a doudou as new as this command";
    let mut answers = pages::read(arguments, "/go-doudou/status.json", &[], needs)?;
    for (base, json) in &mut answers.found {
        let findings = json.get_mut("findings").and_then(Value::as_array_mut);
        let findings = findings.ok_or_else(|| {
            failure!("{base} sent no status").help(format!("the service needs {needs}"))
        })?;
        for page in findings.iter_mut().filter_map(|finding| finding.get_mut("page")) {
            if !text(page).starts_with("http") {
                *page = format!("{base}/go-doudou/{}", text(page).trim_start_matches("./")).into();
            }
        }
    }
    let mut findings = answers.joined("findings", &KEY);
    for (name, failure) in &answers.failures {
        let text = format!("doesn't answer; {}", failure.help.as_deref().unwrap_or_default());
        let absent = findings.iter_mut().find(|finding| {
            finding["kind"] == "absent"
                && pages::text(&finding["service"]).eq_ignore_ascii_case(name)
        });
        let cause = absent.map(|absent| {
            absent["note"] = false.into();
            key(absent)
        });
        findings.push(json!({
            "service": name, "kind": "silent", "subject": "The service", "text": text,
            "note": false, "cause": failure.message, "caused_by": cause,
        }));
    }
    findings.sort_by_key(|finding| finding["note"] == true);
    // Nodes that were asked at different moments may disagree about a cause.
    let causes =
        findings.iter().filter(|finding| finding["caused_by"].is_null() && finding["note"] != true);
    let causes: Vec<_> = causes.map(key).collect();
    let (symptoms, roots): (Vec<_>, Vec<_>) =
        findings.iter().partition(|finding| causes.contains(&finding["caused_by"]));
    let problems = roots.iter().filter(|finding| finding["note"] != true).count();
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

fn key(finding: &Value) -> Value {
    KEY.iter().map(|name| finding[name].clone()).collect()
}

/// Returns the subject and the text. The advice gets a line of its own.
fn sentence(finding: &Value) -> String {
    let [subject, rest, advice] = ["subject", "text", "advice"].map(|key| text(&finding[key]));
    format!("{subject} {}", rest.trim_end_matches(&format!("; {advice}")))
}

fn print(finding: &Value, symptoms: &[&Value]) {
    let service = text(&finding["service"]);
    let level = if finding["note"] == true { "note" } else { "problem" };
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
