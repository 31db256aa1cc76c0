//! Explains why the pods of a workload are not ready.

use serde_json::Value;

use super::documents::{annotation, items, name, text};
use super::kubectl::Kubectl;
use super::workload;
use crate::outcome::{Failure, failure};

/// Reasons for waiting that don't pass without a change.
const LASTING: [&str; 6] = [
    "CrashLoopBackOff",
    "CreateContainerConfigError",
    "ErrImageNeverPull",
    "ImagePullBackOff",
    "InvalidImageName",
    "RunContainerError",
];

pub(super) struct Problem {
    pub(super) failure: Failure,
    /// Whether further waiting is useless.
    pub(super) is_lasting: bool,
    /// Whether the pod lacks a secret.
    pub(super) lacks_secret: bool,
}

/// Returns the gravest problem among the pods of a workload's latest revision.
pub(super) fn diagnose(kubectl: &Kubectl, workload: &Value) -> Option<Problem> {
    let labels = workload["spec"]["selector"]["matchLabels"].as_object()?;
    let labels: Vec<_> = labels.iter().map(|(key, it)| format!("{key}={}", text(it))).collect();
    let selector = labels.join(",");
    let kind = text(&workload["kind"]).to_lowercase();
    // The pods of the release that is being replaced may well be crashing.
    let revision = match kubectl.get(&kind, name(workload)).ok()?.found() {
        Some(live) => Some(revision(kubectl, &live, &selector)?),
        None => None,
    };
    let mut pods = kubectl.list("pods", &selector);
    pods.retain(|pod| {
        pod["metadata"]["deletionTimestamp"].is_null()
            && revision.as_ref().is_none_or(|(key, it)| pod["metadata"]["labels"][key] == *it)
    });
    pods.sort_by_key(|pod| text(&pod["metadata"]["creationTimestamp"]).to_owned());
    pods.iter().filter_map(|pod| problem(kubectl, pod)).max_by_key(|problem| problem.is_lasting)
}

/// Returns the label that marks the pods of the latest revision, once the controller has made it.
fn revision(kubectl: &Kubectl, live: &Value, selector: &str) -> Option<(&'static str, Value)> {
    if !workload::is_observed(live) {
        return None;
    }
    match text(&live["kind"]) {
        "StatefulSet" => {
            Some(("controller-revision-hash", live["status"]["updateRevision"].clone()))
        }
        "DaemonSet" => {
            let generation = annotation(live, "deprecated.daemonset.template.generation")?;
            Some(("pod-template-generation", generation.into()))
        }
        _ => {
            let (number, key) = ("deployment.kubernetes.io/revision", "pod-template-hash");
            let sets = kubectl.list("replicasets", selector);
            let latest =
                sets.iter().find(|set| annotation(set, number) == annotation(live, number))?;
            Some((key, latest["metadata"]["labels"][key].clone()))
        }
    }
}

fn problem(kubectl: &Kubectl, pod: &Value) -> Option<Problem> {
    let (name, status) = (name(pod), &pod["status"]);
    let problem = |reason: &str, help: String, is_lasting| {
        let failure = failure!("pod {name} is not ready: {}", reason.trim_end()).help(help);
        Problem { failure, is_lasting, lacks_secret: false }
    };
    let describe = kubectl.advice(&format!("describe pod {name}"));
    let reason = |state: &Value| text(state.get("message").unwrap_or(&state["reason"])).to_owned();
    let mut containers =
        items(&status["initContainerStatuses"]).chain(items(&status["containerStatuses"]));
    let Some(container) = containers.find(|container| container["ready"] != true) else {
        let unmet = items(&status["conditions"]).find(|it| it["status"] == "False")?;
        return Some(problem(&reason(unmet), describe, false));
    };
    let state = &container["state"];
    let logs = format!("logs {name} -c {}", text(&container["name"]));
    // Newer kubelets show a container as terminated while it waits for its restart.
    let is_lasting = LASTING.contains(&text(&state["waiting"]["reason"]))
        || state.get("terminated").is_some() && container["restartCount"].as_u64() >= Some(2);
    if let Some(end) = state.get("terminated").or(container["lastState"].get("terminated")) {
        let (code, cause, message) =
            (&end["exitCode"], text(&end["reason"]), text(&end["message"]));
        let help = match message.contains("exec format error") {
            true => "the image is for another CPU: push it again with --platform".to_owned(),
            false => kubectl.advice(&format!("{logs} --previous")),
        };
        let reason = format!("it exited with code {code} ({cause})\n{message}");
        return Some(problem(&reason, help, is_lasting));
    }
    let Some(reason) = state.get("waiting").map(reason) else {
        let reason = match container["started"] == false {
            true => "it is still starting, as while it changes tables; --timeout waits longer",
            false => "it runs, but its readiness probe fails",
        };
        return Some(problem(reason, kubectl.advice(&logs), false));
    };
    let secret = reason.strip_prefix("secret \"").and_then(|it| it.strip_suffix("\" not found"));
    let create = secret
        .map(|it| kubectl.advice(&format!("create secret generic {it} --from-literal NAME=VALUE")));
    Some(Problem {
        lacks_secret: secret.is_some(),
        ..problem(&reason, create.unwrap_or(describe), is_lasting)
    })
}
