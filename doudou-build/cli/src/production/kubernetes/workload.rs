//! Compares a deployment or a stateful set with the one that the cluster has.

use serde_json::Value;

use super::documents::{annotation, id, items, name, set, text};
use super::kubectl::Kubectl;
use crate::outcome::{Result, failure};
use crate::output;
use crate::production::service::Kind;
use crate::production::settings::PRODUCTION;

/// The annotation with the profile that deployed a workload.
pub(super) const PROFILE: &str = "doudou/profile";
/// The annotation with the manifest's number of replicas at the last deployment.
const REPLICAS: &str = "doudou/replicas";
/// The path of the deprecated alias of `serviceAccountName`.
const ACCOUNT: [&str; 4] = ["spec", "template", "spec", "serviceAccount"];

/// The workloads of one service in the cluster.
#[derive(Default)]
pub(super) struct Live {
    /// The workload of the same kind.
    pub(super) same: Option<Value>,
    /// The workload of the other kind, whose pods get the same requests.
    pub(super) other: Option<Value>,
}

/// Whether `kubectl rollout status` can follow a document.
pub(super) fn has_rollout(document: &Value) -> bool {
    ["Deployment", "StatefulSet", "DaemonSet"].contains(&text(&document["kind"]))
        && document["spec"]["updateStrategy"]["type"] != "OnDelete"
}

/// Whether a document is a deployment or a stateful set.
pub(super) fn is_scalable(document: &Value) -> bool {
    ["Deployment", "StatefulSet"].contains(&text(&document["kind"]))
}

/// Returns the position of a service's workload: the one with its name, or else the first.
pub(super) fn position(documents: &[Value], service: &str) -> Option<usize> {
    let named =
        documents.iter().position(|document| is_scalable(document) && name(document) == service);
    named.or_else(|| documents.iter().position(is_scalable))
}

pub(super) fn containers(workload: &Value) -> impl Iterator<Item = &Value> {
    items(&workload["spec"]["template"]["spec"]["containers"])
}

pub(super) fn images(workload: &Value) -> Vec<&str> {
    containers(workload).map(|container| text(&container["image"])).collect()
}

/// Returns the document that `kubectl apply` last sent for an object.
pub(super) fn last_applied(live: &Value) -> Option<Value> {
    annotation(live, "kubectl.kubernetes.io/last-applied-configuration")?.parse().ok()
}

/// Whether two images differ at most in their registry, which an admission webhook may replace.
pub(super) fn is_same_image(one: &str, other: &str) -> bool {
    one.rsplit('/').next() == other.rsplit('/').next()
}

/// Like [`last_applied`], with the images of a finished `kubectl set image`.
pub(super) fn in_effect(live: &Value) -> Option<Value> {
    let mut applied = last_applied(live)?;
    let sources =
        |workload| containers(workload).map(|container| &container["envFrom"]).collect::<Vec<_>>();
    // `kubectl rollout undo` changes the sources too.
    if is_rolled_out(live) && sources(&applied) == sources(live) {
        let declared = applied.pointer_mut("/spec/template/spec/containers")?.as_array_mut()?;
        for (declared, running) in declared.iter_mut().zip(containers(live)) {
            if declared["name"] == running["name"]
                && !is_same_image(text(&declared["image"]), text(&running["image"]))
            {
                set(declared, &["image"], running["image"].clone());
            }
        }
    }
    Some(applied)
}

/// Whether the controller has seen the latest change of a workload.
pub(super) fn is_observed(live: &Value) -> bool {
    live["status"]["observedGeneration"] == live["metadata"]["generation"]
}

/// Whether a workload has pods, and all are current and ready.
pub(super) fn is_rolled_out(live: &Value) -> bool {
    let counts = ["replicas", "updatedReplicas", "readyReplicas"];
    is_observed(live)
        && counts.iter().all(|count| live["status"][count] == live["spec"]["replicas"])
}

/// Adjusts the workloads among some documents to their present state. Call this just before they
/// are applied, because an autoscaler may have acted since the command started.
pub(super) fn follow_cluster(
    kubectl: &Kubectl,
    documents: &mut [Value],
    scale: impl Fn(&Live, &mut Value),
) -> Result<()> {
    for workload in documents.iter_mut().filter(|document| is_scalable(document)) {
        let live = Live::read(&kubectl.of(workload), workload)?;
        scale(&live, workload);
        // The server copies the account to a deprecated field, and would restore it from there.
        // An explicit null clears that field.
        if live.same.as_ref().is_some_and(has_account) && !has_account(workload) {
            set(workload, &ACCOUNT, Value::Null);
        }
    }
    Ok(())
}

fn has_account(workload: &Value) -> bool {
    let pod = &workload["spec"]["template"]["spec"];
    pod["serviceAccountName"].is_string() || pod["serviceAccount"].is_string()
}

/// Returns the number of replicas that the manifest of a live workload had at its last deployment.
fn last_declared_replicas(live: &Value) -> Option<u64> {
    match annotation(live, REPLICAS) {
        Some(number) => number.parse().ok(),
        None => last_applied(live)?["spec"]["replicas"].as_u64(),
    }
}

/// Whether two workloads run the same pods.
pub(super) fn is_same(one: &Value, other: &Value) -> bool {
    let pods = |workload: &Value| {
        let mut workload = workload.clone();
        set(&mut workload, &ACCOUNT, Value::Null);
        workload["spec"]["template"].take()
    };
    id(one) == id(other) && pods(one) == pods(other)
}

/// Deletes a workload. If it has volume claim templates, it stays, and a warning names it.
pub(super) fn remove(kubectl: &Kubectl, workload: &Value) -> Result<()> {
    if items(&workload["spec"]["volumeClaimTemplates"]).next().is_none() {
        return kubectl.run(&["delete", &id(workload), "--ignore-not-found"]);
    }
    warn_of_remaining(kubectl, workload);
    Ok(())
}

/// Warns that a workload which the manifest no longer has still runs.
pub(super) fn warn_of_remaining(kubectl: &Kubectl, workload: &Value) {
    let id = id(workload);
    let delete = kubectl.advice(&format!("delete {id}"));
    output::warning(format_args!("{id} still runs and may get requests; to end it: {delete}"));
}

impl Live {
    pub(super) fn read(kubectl: &Kubectl, workload: &Value) -> Result<Self> {
        let mut live = Self::default();
        for kind in Kind::ALL {
            let found = kubectl.get(kind.name(), name(workload))?.found();
            if text(&workload["kind"]).eq_ignore_ascii_case(kind.name()) {
                live.same = found;
            } else {
                live.other =
                    found.filter(|other| other["spec"]["selector"] == workload["spec"]["selector"]);
            }
        }
        Ok(live)
    }

    pub(super) fn all(&self) -> impl Iterator<Item = &Value> {
        self.same.iter().chain(&self.other)
    }

    /// Refuses to touch the workload of another profile.
    pub(super) fn check_profile(&self, kubectl: &Kubectl, profile: &str) -> Result<()> {
        for live in self.all() {
            let id = id(live);
            let owner = annotation(live, PROFILE).unwrap_or(PRODUCTION);
            if owner != profile {
                let adopt =
                    kubectl.advice(&format!("annotate --overwrite {id} {PROFILE}={profile}"));
                return Err(failure!(
                    "{id} in {} belongs to the profile `{owner}`, not to `{profile}`",
                    kubectl.describe()
                )
                .help(format!(
                    "set DOUDOU_CONTEXT or DOUDOU_NAMESPACE in .env.{profile}; or, to hand it over: \
                     {adopt}"
                )));
            }
        }
        Ok(())
    }

    /// Gives a document the current scale, unless its own number has changed since the last
    /// deployment.
    pub(super) fn keep_scale(&self, workload: &mut Value) {
        let declared = workload["spec"]["replicas"].as_u64();
        let before = self.same.as_ref().and_then(last_declared_replicas);
        let is_edited = self.same.is_some() && declared.is_some() && declared != before;
        let number = declared.map_or_default(|replicas| replicas.to_string());
        set(workload, &["metadata", "annotations", REPLICAS], number);
        if !is_edited {
            self.copy_scale(workload);
        }
    }

    /// Gives a document the current scale.
    pub(super) fn copy_scale(&self, workload: &mut Value) {
        let Some(live) = self.all().next() else { return };
        let scale = &live["spec"]["replicas"];
        if workload["spec"]["replicas"] != *scale {
            output::line(format_args!("{} keeps its scale of {scale}", id(workload)));
            set(workload, &["spec", "replicas"], scale.clone());
        }

        // `keep_scale` writes an empty annotation for a manifest without a number. That one stays.
        let declares_no_number = annotation(workload, REPLICAS) == Some("");
        if !declares_no_number
            && let Some(same) = &self.same
            && let Some(number) = annotation(same, REPLICAS)
        {
            set(workload, &["metadata", "annotations", REPLICAS], number);
        }
    }

    /// Deletes the workload of the other kind.
    pub(super) fn remove_other(&self, kubectl: &Kubectl) -> Result<()> {
        self.other.iter().try_for_each(|other| remove(kubectl, other))
    }
}
