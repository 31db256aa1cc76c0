//! Makes a release from a manifest, a profile and the secrets in the cluster, and applies it.

use serde_json::{Value, json};

use super::documents::{self, id, items, name, set, text};
use super::history::{History, Record, SECRET};
use super::kubectl::Kubectl;
use super::loaded::Manifest;
use super::manifest::GOSSIP_SECRET;
use super::profile::{self, Adapted};
use super::rollout::Rollout;
use super::secret::{self, Secret};
use super::variables::{check_secret, provide_password};
use super::workload::{self, Live};
use super::{gossip, identity, template};
use crate::outcome::{Result, failure};
use crate::production::service::{Kind, Service, System};
use crate::{files, output};

/// A checked deployment of a service. Nothing is changed before [`Release::apply`].
pub(super) struct Release {
    pub(super) manifest: Manifest,
    service: String,
    /// The service's secret, if its pods read it and no document creates it.
    secret: Option<Secret>,
    uses_gossip_key: bool,
    /// The versions of the secrets that releases share, by their names.
    versions: Vec<(String, String)>,
    settings: Option<Value>,
    routes: Vec<Value>,
    history: History,
}

impl Release {
    pub(super) fn prepare<'a>(
        system: &System<'a>,
        service: &Service<'a>,
        kind: Kind,
        mut manifest: Manifest,
        routes: Vec<Value>,
    ) -> Result<Self> {
        let Adapted { container, variables, settings } =
            profile::adapt(system, service, kind, &mut manifest, &routes)?;
        let kubectl = manifest.own_kubectl();
        let history = History::read(&kubectl, &service.name, &manifest.live)?;
        let reads = |secret: &str| {
            items(&container["envFrom"]).any(|source| source["secretRef"]["name"] == secret)
        };
        let is_provided = |document: &Value| {
            text(&document["kind"]).ends_with("Secret") && name(document) == service.name
        };
        let uses_gossip_key = reads(GOSSIP_SECRET);
        let mut secret = None;
        if reads(&service.name) && !manifest.documents.iter().any(is_provided) {
            let mut planned = Secret::read(&kubectl, &service.name)?;
            if let Some(unpublished) = &history.unpublished {
                planned.values.clone_from(&unpublished.values);
            }
            planned.merge(&kubectl, &service.settings)?;
            provide_password(service, &mut planned, &container, &kubectl)?;
            check_secret(service, &planned, &container, &variables)?;
            secret = Some(planned);
        } else if let Some(entry) = service.settings.secret.values().next() {
            let file = &manifest.file;
            let source = files::shown(&entry.file);
            output::warning(format_args!(
                "{file} has its own secrets, so those of {source} are unused"
            ));
        }
        let service = service.name.clone();
        let versions = Vec::new();
        Ok(Self { manifest, service, secret, uses_gossip_key, versions, settings, routes, history })
    }

    /// Refuses an image that a later one has replaced. `keep_command` deploys with the later one.
    pub(super) fn check_image(&self, keep_command: &str) -> Result<()> {
        if let Some(declared) = template::own_image(self.manifest.workload(), &self.service)
            && let Some(running) = &self.history.running_image
            && self.history.is_superseded(&declared, running)
        {
            return Err(failure!(
                "{} is out of date: it names {declared}, but the newer {running} has replaced that",
                self.manifest.file
            )
            .help(format!(
                "`{keep_command}` deploys your settings with the running image; `doudou rollback` \
                 returns to an earlier release"
            )));
        }
        Ok(())
    }

    /// Replaces the manifest's image with the running one, whose public routes then stay too.
    pub(super) fn keep_image(&mut self) {
        let declared = template::own_image(self.manifest.workload(), &self.service);
        let (Some(declared), Some(running)) = (declared, &self.history.running_image) else {
            return;
        };
        if declared == *running {
            return;
        }
        for document in &mut self.manifest.documents {
            template::replace_image(document, &declared, running);
        }
        if let Some(good) = self.history.good() {
            self.routes.clone_from(&good.routes);
        }
    }

    /// Gives the pods the service's keys. `version` is that of their secret.
    pub(super) fn use_keys(&mut self, service: &Service<'_>, version: &str) {
        identity::refer(service, &mut self.manifest.documents[self.manifest.position]);
        self.versions.push((identity::secret_name(service), version.to_owned()));
    }

    /// Saves the secrets, records the release and applies it. `at` identifies the deployment.
    pub(super) fn apply(mut self, at: i64) -> Result<Vec<Rollout>> {
        let workload_kubectl = self.manifest.own_kubectl();
        if self.uses_gossip_key {
            let version = gossip::ensure_key(&workload_kubectl)?;
            self.versions.insert(0, (GOSSIP_SECRET.to_owned(), version));
        }
        if let Some(secret) = self.secret.take() {
            self.use_secret(&workload_kubectl, &secret)?;
        }
        self.annotate_secret_versions();

        let record = self.record(at);
        leave_out_existing_jobs(&mut self.manifest)?;
        let Manifest { file, mut documents, position, kubectl, live } = self.manifest;
        self.history.begin(&kubectl, record)?;
        self.history.withdraw_routes(&self.routes)?;
        workload::follow_cluster(&kubectl, &mut documents, Live::keep_scale)?;
        kubectl.apply(&file, &documents)?;

        if !workload::has_rollout(&documents[position]) {
            // No rollout will complete this release, so its secret is published now.
            self.history.publish_secret()?;
            return Ok(Rollout::all(&kubectl, &documents, None));
        }
        Ok(Rollout::all(&kubectl, &documents, Some((live, self.history))))
    }

    /// Annotates pods with the versions of the shared secrets that they read, so that a new version
    /// restarts them.
    fn annotate_secret_versions(&mut self) {
        for document in &mut self.manifest.documents {
            let read =
                self.versions.iter().filter(|(name, _)| template::reads_secret(document, name));
            let versions = read.map(|(_, version)| &**version).collect::<Vec<_>>().join(",");
            if !versions.is_empty() {
                template::annotate(document, secret::VERSIONS, &versions);
            }
        }
    }

    /// Gives all workloads an immutable copy of the service's secret, or else the secret itself.
    fn use_secret(&mut self, kubectl: &Kubectl, secret: &Secret) -> Result<()> {
        if secret.is_managed() {
            if let Some(unpublished) = &self.history.unpublished {
                unpublished.save(kubectl)?;
            } else {
                self.history.preserve_secret(secret)?;
            }
        }

        let copy = if secret.is_managed() || secret.is_missing() {
            secret.freeze(kubectl, &secret.values, self.history.recent_secrets())?
        } else {
            None
        };
        let Some(copy) = copy else {
            self.versions.push((secret.name.clone(), secret.save(kubectl)?));
            return Ok(());
        };
        if secret.is_missing() {
            secret.save(kubectl)?;
        }

        for document in &mut self.manifest.documents {
            // The copy exists only in the namespace of the service's workload.
            if kubectl.of(document) == *kubectl {
                template::rename(document, template::SECRET, &secret.name, &copy);
            }
        }
        let workload = &mut self.manifest.documents[self.manifest.position];
        set(workload, &["metadata", "annotations", SECRET], copy);
        Ok(())
    }

    fn record(&self, at: i64) -> Record {
        let all = self.manifest.documents.iter();
        let workload = self.manifest.workload();
        let public: Vec<_> = all.clone().filter(|document| document["kind"] != "Secret").collect();
        // A job would run again.
        let others = all.filter(|&document| {
            !documents::may_hold_data(document)
                && !["Job", "Pod"].contains(&text(&document["kind"]))
                && document != workload
                && Some(document) != self.settings.as_ref()
        });
        Record {
            at,
            ready: false,
            digest: documents::digest(&json!([public, self.routes])),
            workload: workload.clone(),
            settings: self.settings.clone(),
            others: Some(others.cloned().collect()),
            routes: self.routes.clone(),
        }
    }
}

/// Leaves out the jobs that exist, because their pod template is immutable. Fails if one has other
/// images.
fn leave_out_existing_jobs(manifest: &mut Manifest) -> Result<()> {
    let mut existing = Vec::new();
    for job in manifest.documents.iter().filter(|document| document["kind"] == "Job") {
        let kubectl = manifest.kubectl.of(job);
        let Some(live) = kubectl.get("job", name(job))?.found() else { continue };
        if workload::images(&live) != workload::images(job) {
            let delete = kubectl.advice(&format!("delete {}", id(job)));
            return Err(failure!("{} exists with another image, and can't be changed", id(job))
                .help(format!("remove it from {}; or, to run it again: {delete}", manifest.file)));
        }
        output::note(format_args!("{} exists, and runs again only if you delete it", id(job)));
        existing.push(id(job));
    }
    manifest.retain(|document| !existing.contains(&id(document)));
    Ok(())
}
