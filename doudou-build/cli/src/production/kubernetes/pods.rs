//! Explains why the pods of a workload are not ready.

use serde_json::Value;

use super::documents::{annotation, id, items, name, text};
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

/// Whether waiting helps. A later variant is graver.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Outlook {
    /// The problem may pass.
    Open,
    /// The server refuses new pods, but other pods are starting or stopping, which may free a quota.
    Crowded,
    /// The server refuses new pods, and nothing is about to change that.
    Refused,
    /// Further waiting is useless.
    Lasting,
}

pub(super) struct Problem {
    pub(super) failure: Failure,
    pub(super) outlook: Outlook,
    /// Whether the pod lacks a secret.
    pub(super) lacks_secret: bool,
}

/// Returns the gravest problem among the pods of a workload's latest revision.
pub(super) fn diagnose(kubectl: &Kubectl, workload: &Value) -> Option<Problem> {
    let labels = workload["spec"]["selector"]["matchLabels"].as_object()?;
    let labels: Vec<_> =
        labels.iter().map(|(key, value)| format!("{key}={}", text(value))).collect();
    let selector = labels.join(",");
    let kind = text(&workload["kind"]).to_lowercase();
    // The pods of the release that is being replaced may well be crashing.
    let live = kubectl.get(&kind, name(workload)).ok()?.found();
    let revision = match &live {
        Some(live) => Some(revision(kubectl, live, &selector)?),
        None => None,
    };
    let mut pods = kubectl.list("pods", &selector);
    pods.retain(|pod| {
        pod["metadata"]["deletionTimestamp"].is_null()
            && revision.as_ref().is_none_or(|(key, value)| pod["metadata"]["labels"][key] == *value)
    });
    pods.sort_by_key(|pod| text(&pod["metadata"]["creationTimestamp"]).to_owned());
    let problems = pods.iter().filter_map(|pod| problem(kubectl, pod));
    problems.max_by_key(|problem| problem.outlook).or_else(|| refusal(kubectl, &live?))
}

/// Returns the reason why the server refuses to create the pods, such as a quota or Pod Security.
fn refusal(kubectl: &Kubectl, live: &Value) -> Option<Problem> {
    let status = &live["status"];
    let cause = if live["kind"] == "Deployment" {
        items(&status["conditions"])
            .find(|condition| condition["type"] == "ReplicaFailure")?
            .clone()
    } else {
        // Other kinds report it only in events, which outlast their cause.
        let wanted = status.get("desiredNumberScheduled").unwrap_or(&live["spec"]["replicas"]);
        let existing = status.get("currentNumberScheduled").unwrap_or(&status["replicas"]);
        let uid = text(&live["metadata"]["uid"]);
        let fields = format!("--field-selector=reason=FailedCreate,involvedObject.uid={uid}");
        let lacks_pods = existing.as_u64() < wanted.as_u64();
        let events =
            lacks_pods.then(|| kubectl.capture(&["get", "events", &fields, "-o", "json"]))?;
        let events: Value = events.ok()?.parse().ok()?;
        items(&events["items"]).max_by_key(|event| text(&event["lastTimestamp"]))?.clone()
    };
    let is_changing = |pod: &Value| {
        let is_ready =
            |condition: &Value| condition["type"] == "Ready" && condition["status"] == "True";
        let is_settled = ["Succeeded", "Failed"].contains(&text(&pod["status"]["phase"]))
            || items(&pod["status"]["conditions"]).any(is_ready)
            || problem(kubectl, pod).is_some_and(|problem| problem.outlook == Outlook::Lasting);
        !is_settled || !pod["metadata"]["deletionTimestamp"].is_null()
    };
    let is_crowded = kubectl.list("pods", "").iter().any(is_changing);
    let failure =
        failure!("{} can't create a pod: {}", id(live), text(&cause["message"])).help(format!(
            "change the manifest, or the rules of the namespace: {}",
            kubectl.advice("describe resourcequotas,limitranges")
        ));
    let outlook = if is_crowded { Outlook::Crowded } else { Outlook::Refused };
    Some(Problem { failure, outlook, lacks_secret: false })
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
            let number = "deployment.kubernetes.io/revision";
            let key = "pod-template-hash";
            let sets = kubectl.list("replicasets", selector);
            let latest =
                sets.iter().find(|set| annotation(set, number) == annotation(live, number))?;
            Some((key, latest["metadata"]["labels"][key].clone()))
        }
    }
}

fn problem(kubectl: &Kubectl, pod: &Value) -> Option<Problem> {
    let name = name(pod);
    let status = &pod["status"];
    let problem = |reason: &str, help: String, is_lasting| {
        let failure = failure!("pod {name} is not ready: {}", reason.trim_end()).help(help);
        let outlook = if is_lasting { Outlook::Lasting } else { Outlook::Open };
        Problem { failure, outlook, lacks_secret: false }
    };
    let describe = kubectl.advice(&format!("describe pod {name}"));
    let reason = |state: &Value| text(state.get("message").unwrap_or(&state["reason"])).to_owned();
    let mut containers =
        items(&status["initContainerStatuses"]).chain(items(&status["containerStatuses"]));
    let Some(container) = containers.find(|container| container["ready"] != true) else {
        let unmet =
            items(&status["conditions"]).find(|condition| condition["status"] == "False")?;
        return Some(problem(&reason(unmet), describe, false));
    };
    let state = &container["state"];
    let logs = format!("logs {name} -c {}", text(&container["name"]));
    // Newer kubelets show a container as terminated while it waits for its restart.
    let is_lasting = LASTING.contains(&text(&state["waiting"]["reason"]))
        || state.get("terminated").is_some() && container["restartCount"].as_u64() >= Some(2);
    if let Some(end) = state.get("terminated").or(container["lastState"].get("terminated")) {
        let code = &end["exitCode"];
        let cause = text(&end["reason"]);
        let message = text(&end["message"]);
        let help = if message.contains("exec format error") {
            "the image is for another CPU: push it again with --platform".to_owned()
        } else {
            kubectl.advice(&format!("{logs} --previous"))
        };
        let reason = format!("it exited with code {code} ({cause})\n{message}");
        return Some(problem(&reason, help, is_lasting));
    }
    let Some(reason) = state.get("waiting").map(reason) else {
        let reason = if container["started"] == false {
            "it is still starting, as while it changes tables; --timeout waits longer"
        } else {
            "it runs, but its readiness probe fails"
        };
        return Some(problem(reason, kubectl.advice(&logs), false));
    };
    let secret =
        reason.strip_prefix("secret \"").and_then(|rest| rest.strip_suffix("\" not found"));
    let create = secret.map(|name| {
        kubectl.advice(&format!("create secret generic {name} --from-literal NAME=VALUE"))
    });
    Some(Problem {
        lacks_secret: secret.is_some(),
        ..problem(&reason, create.unwrap_or(describe), is_lasting)
    })
}
