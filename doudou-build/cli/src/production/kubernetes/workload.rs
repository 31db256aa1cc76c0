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

/// The workloads of one service in the cluster.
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
    let named = documents.iter().position(|it| is_scalable(it) && name(it) == service);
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

/// Whether the controller has seen the latest change of a workload.
pub(super) fn is_observed(live: &Value) -> bool {
    live["status"]["observedGeneration"] == live["metadata"]["generation"]
}

/// Whether a workload has pods, and all are current and ready.
pub(super) fn is_rolled_out(live: &Value) -> bool {
    let counts = ["replicas", "updatedReplicas", "readyReplicas"];
    is_observed(live) && counts.iter().all(|it| live["status"][it] == live["spec"]["replicas"])
}

impl Live {
    pub(super) fn read(kubectl: &Kubectl, workload: &Value) -> Result<Self> {
        let mut live = Self { same: None, other: None };
        for kind in Kind::ALL {
            let found = kubectl.get(kind.name(), name(workload))?.found();
            if text(&workload["kind"]).eq_ignore_ascii_case(kind.name()) {
                live.same = found;
            } else {
                live.other =
                    found.filter(|it| it["spec"]["selector"] == workload["spec"]["selector"]);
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
            let (id, owner) = (id(live), annotation(live, PROFILE).unwrap_or(PRODUCTION));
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
        let before = self.same.as_ref().and_then(|live| match annotation(live, REPLICAS) {
            Some(number) => number.parse().ok(),
            None => last_applied(live)?["spec"]["replicas"].as_u64(),
        });
        let is_edited = self.same.is_some() && declared.is_some() && declared != before;
        let number = declared.map(|it| it.to_string()).unwrap_or_default();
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
        if let Some(number) = self.same.as_ref().and_then(|live| annotation(live, REPLICAS))
            && annotation(workload, REPLICAS).is_none_or(|own| !own.is_empty())
        {
            set(workload, &["metadata", "annotations", REPLICAS], number);
        }
    }

    /// Deletes the workload of the other kind. One with volumes is only named.
    pub(super) fn remove_other(&self, kubectl: &Kubectl) -> Result<()> {
        match &self.other {
            Some(other) if items(&other["spec"]["volumeClaimTemplates"]).next().is_none() => {
                kubectl.run(&["delete", &id(other), "--ignore-not-found"])
            }
            _ => {
                self.name_other(kubectl);
                Ok(())
            }
        }
    }

    /// Warns that the workload of the other kind still gets requests.
    pub(super) fn name_other(&self, kubectl: &Kubectl) {
        if let Some(id) = self.other.as_ref().map(id) {
            let delete = kubectl.advice(&format!("delete {id}"));
            output::warning(format_args!("{id} still runs and gets requests; to end it: {delete}"));
        }
    }
}
