//! `doudou status`: the problems of a running cluster.

use serde_json::{Value, json};

use crate::arguments::Pages;
use crate::outcome::{Outcome, Result, failure};
use crate::output;
use crate::pages::{self, items, text};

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
    let mut findings = answers.joined("findings", &["service", "kind", "subject"]);
    findings.extend(answers.failures.iter().map(|(name, failure)| {
        let text = format!("doesn't answer; {}", failure.help.as_deref().unwrap_or_default());
        json!({
            "service": name, "kind": "silent", "subject": "The service", "text": text,
            "note": false, "cause": failure.message,
        })
    }));
    findings.sort_by_key(|finding| finding["note"] == true);
    let problems = findings.iter().filter(|finding| finding["note"] != true).count();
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
        findings.iter().for_each(print);
    }
    Ok(Outcome::found_if(problems > 0))
}

fn print(finding: &Value) {
    let [service, subject, rest] = ["service", "subject", "text"].map(|key| text(&finding[key]));
    let level = if finding["note"] == true { "note" } else { "problem" };
    let place = if service.is_empty() { "" } else { " in " };
    output::line(format_args!("\n{level}{place}{service}: {subject} {rest}"));
    let nodes = output::list(items(&finding["nodes"]).iter().map(text));
    let details = ["cause", "request", "page"].map(|key| (key, text(&finding[key])));
    for (label, value) in
        [("nodes", nodes)].iter().chain(&details).filter(|(_, value)| !value.is_empty())
    {
        output::line(format_args!("  {label:8} {value}"));
    }
}
