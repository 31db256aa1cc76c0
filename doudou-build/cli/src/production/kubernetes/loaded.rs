//! Reads the manifest of a service, and looks its workload up in the cluster.

use serde_json::Value;

use super::documents;
use super::kubectl::Kubectl;
use super::workload::{self, Live};
use crate::files;
use crate::outcome::{Result, failure};
use crate::production::service::{Kind, Service};

/// A service's manifest with its workload in the cluster.
pub(super) struct Manifest {
    /// The path, for messages and for kubectl.
    pub(super) file: String,
    pub(super) documents: Vec<Value>,
    /// The position of the workload among the documents.
    pub(super) position: usize,
    /// The client for the whole file.
    pub(super) kubectl: Kubectl,
    pub(super) live: Live,
}

impl Manifest {
    /// Reads a manifest, and its workload in the cluster. Without a deployment or a stateful set in
    /// the manifest, the result is `None`.
    pub(super) fn read(service: &Service<'_>, kind: Kind, profile: &str) -> Result<Option<Self>> {
        let Some(mut manifest) = Self::offline(service, kind)? else { return Ok(None) };
        let own = manifest.own_kubectl();
        manifest.live = Live::read(&own, manifest.workload())?;
        manifest.live.check_profile(&own, profile)?;
        Ok(Some(manifest))
    }

    /// Reads a manifest as if the cluster were empty.
    pub(super) fn offline(service: &Service<'_>, kind: Kind) -> Result<Option<Self>> {
        let path = kind.path(service.package);
        let file = files::shown(&path);
        let documents = documents::read(&path)?;
        let Some(position) = workload::position(&documents, &service.name) else { return Ok(None) };
        let kubectl = Kubectl::new(&service.settings.destination);
        let own = kubectl.of(&documents[position]);
        if let Some((wanted, written)) = kubectl.namespace().zip(own.namespace())
            && wanted != written
        {
            return Err(failure!("{file} names the namespace `{written}`, the profile `{wanted}`")
                .help("remove `namespace` from the manifest, so that it serves all profiles"));
        }
        Ok(Some(Self { file, documents, position, kubectl, live: Live::default() }))
    }

    pub(super) fn workload(&self) -> &Value {
        &self.documents[self.position]
    }

    /// Removes the documents that fail a test. The workload must pass it.
    pub(super) fn retain(&mut self, is_kept: impl Fn(&Value) -> bool) {
        let before = &self.documents[..self.position];
        self.position = before.iter().filter(|document| is_kept(document)).count();
        self.documents.retain(is_kept);
    }

    /// Returns the client for the namespace of the workload.
    pub(super) fn own_kubectl(&self) -> Kubectl {
        self.kubectl.of(self.workload())
    }
}
