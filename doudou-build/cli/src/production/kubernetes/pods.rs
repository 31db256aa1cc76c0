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
    pods.retain(|pod| !is_terminating(pod));
    if let Some((key, value)) = &revision {
        pods.retain(|pod| pod["metadata"]["labels"][key] == *value);
    }
    pods.sort_by_key(|pod| text(&pod["metadata"]["creationTimestamp"]).to_owned());
    let problems = pods.iter().filter_map(|pod| problem(kubectl, pod));
    problems.max_by_key(|problem| problem.outlook).or_else(|| refusal(kubectl, &live?))
}

/// Returns the reason why the server refuses to create the pods, such as a quota or Pod Security.
fn refusal(kubectl: &Kubectl, live: &Value) -> Option<Problem> {
    let cause = if live["kind"] == "Deployment" {
        items(&live["status"]["conditions"])
            .find(|condition| condition["type"] == "ReplicaFailure")?
            .clone()
    } else {
        // Other kinds report it only in events.
        failed_creation_event(kubectl, live)?
    };
    let is_crowded =
        kubectl.list("pods", "").iter().any(|pod| is_starting_or_stopping(kubectl, pod));
    let failure =
        failure!("{} can't create a pod: {}", id(live), text(&cause["message"])).help(format!(
            "change the manifest, or the rules of the namespace: {}",
            kubectl.advice("describe resourcequotas,limitranges")
        ));
    let outlook = if is_crowded { Outlook::Crowded } else { Outlook::Refused };
    Some(Problem { failure, outlook, lacks_secret: false })
}

/// Returns the latest `FailedCreate` event of a stateful set or a daemon set that lacks pods.
fn failed_creation_event(kubectl: &Kubectl, live: &Value) -> Option<Value> {
    let status = &live["status"];
    let wanted = status.get("desiredNumberScheduled").unwrap_or(&live["spec"]["replicas"]);
    let existing = status.get("currentNumberScheduled").unwrap_or(&status["replicas"]);
    // Events outlast their cause, so they count only while pods are missing.
    if existing.as_u64() >= wanted.as_u64() {
        return None;
    }

    let uid = text(&live["metadata"]["uid"]);
    let fields = format!("--field-selector=reason=FailedCreate,involvedObject.uid={uid}");
    let json = kubectl.capture(&["get", "events", &fields, "-o", "json"]).ok()?;
    let events: Value = json.parse().ok()?;
    items(&events["items"]).max_by_key(|event| text(&event["lastTimestamp"])).cloned()
}

fn is_terminating(pod: &Value) -> bool {
    !pod["metadata"]["deletionTimestamp"].is_null()
}

fn is_starting_or_stopping(kubectl: &Kubectl, pod: &Value) -> bool {
    let has_ended = ["Succeeded", "Failed"].contains(&text(&pod["status"]["phase"]));
    let is_ready = items(&pod["status"]["conditions"])
        .any(|condition| condition["type"] == "Ready" && condition["status"] == "True");
    let is_settled = has_ended
        || is_ready
        || problem(kubectl, pod).is_some_and(|problem| problem.outlook == Outlook::Lasting);
    !is_settled || is_terminating(pod)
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

/// Returns the reason why a pod is not ready, from its first unready container or else from its
/// first unmet condition.
fn problem(kubectl: &Kubectl, pod: &Value) -> Option<Problem> {
    let name = name(pod);
    let status = &pod["status"];
    let describe = kubectl.advice(&format!("describe pod {name}"));
    let mut containers =
        items(&status["initContainerStatuses"]).chain(items(&status["containerStatuses"]));
    let Some(container) = containers.find(|container| container["ready"] != true) else {
        let unmet =
            items(&status["conditions"]).find(|condition| condition["status"] == "False")?;
        return Some(not_ready(name, message_or_reason(unmet), describe, Outlook::Open));
    };

    let state = &container["state"];
    let logs = format!("logs {name} -c {}", text(&container["name"]));
    let outlook = container_outlook(container);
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
        return Some(not_ready(name, &reason, help, outlook));
    }

    let Some(waiting) = state.get("waiting") else {
        let reason = if container["started"] == false {
            "it is still starting, as while it changes tables; --timeout waits longer"
        } else {
            "it runs, but its readiness probe fails"
        };
        return Some(not_ready(name, reason, kubectl.advice(&logs), Outlook::Open));
    };

    let reason = message_or_reason(waiting);
    if let Some(rest) = reason.strip_prefix("secret \"")
        && let Some(secret) = rest.strip_suffix("\" not found")
    {
        let create =
            kubectl.advice(&format!("create secret generic {secret} --from-literal NAME=VALUE"));
        return Some(Problem { lacks_secret: true, ..not_ready(name, reason, create, outlook) });
    }
    Some(not_ready(name, reason, describe, outlook))
}

fn not_ready(pod: &str, reason: &str, help: String, outlook: Outlook) -> Problem {
    let failure = failure!("pod {pod} is not ready: {}", reason.trim_end()).help(help);
    Problem { failure, outlook, lacks_secret: false }
}

/// Returns the message of a condition or of a container's state, or else its short reason.
fn message_or_reason(state: &Value) -> &str {
    text(state.get("message").unwrap_or(&state["reason"]))
}

fn container_outlook(container: &Value) -> Outlook {
    let state = &container["state"];
    let is_stuck = LASTING.contains(&text(&state["waiting"]["reason"]));
    // Newer kubelets show a container as terminated while it waits for its restart.
    let keeps_crashing =
        state.get("terminated").is_some() && container["restartCount"].as_u64() >= Some(2);
    if is_stuck || keeps_crashing { Outlook::Lasting } else { Outlook::Open }
}
