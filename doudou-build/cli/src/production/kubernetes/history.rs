//! The releases of a service, in the `ConfigMap` `NAME-releases`.
//!
//! Kubernetes' own revisions don't say which release became ready, cover only one workload, and end
//! when a deployment is replaced by a stateful set.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::documents::{SERVICE, annotation, digest, id, name, set, text};
use super::kubectl::{Kubectl, Lookup, is_refusal};
use super::secret::Secret;
use super::workload::{self, Live};
use super::{routes, template};
use crate::outcome::{Result, failure};
use crate::output;

/// The annotation of a workload with the name of its release's copy of the service's secret. It is
/// no field of a record, because the command of 0.1.10 drops unknown fields.
pub(super) const SECRET: &str = "doudou/secret";
const KEY: &str = "releases.json";
/// The key of [`History::images`].
const IMAGES: &str = "images";
const MAX_RELEASES: usize = 10;
const MAX_IMAGES: usize = 5000;
/// Maximum size of the records, in bytes. A `ConfigMap` holds 1 MiB.
const MAX_SIZE: usize = 900_000;

#[derive(Serialize, Deserialize, Clone, Default)]
pub(super) struct Record {
    /// The start of the deployment in Unix milliseconds. It is the same for all its services.
    pub(super) at: i64,
    /// Whether all pods of this release were ready at some time.
    pub(super) ready: bool,
    /// A hash of all documents, which shows whether a deployment changes anything.
    #[serde(default)]
    pub(super) digest: String,
    pub(super) workload: Value,
    /// The `ConfigMap` with its settings.
    pub(super) settings: Option<Value>,
    /// The further documents that a rollback restores; `None` if they weren't recorded.
    pub(super) others: Option<Vec<Value>>,
    /// Its `HTTPRoute`s.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) routes: Vec<Value>,
}

pub(super) struct History {
    pub(super) kubectl: Kubectl,
    service: String,
    /// The `ConfigMap`; `None` if it can't be read.
    object: Option<Value>,
    /// The releases, the latest last.
    pub(super) records: Vec<Record>,
    /// Hashes of the service's images, in the order of their first deployment. They outlast the
    /// records, because a committed manifest may name the very first image.
    images: Vec<String>,
    /// The image that all pods run, or else that of the last good release.
    pub(super) running_image: Option<String>,
    /// The service's secret with the unsaved values of a release that became ready after its
    /// deployment had stopped waiting.
    pub(super) unpublished: Option<Secret>,
}

impl Record {
    /// Returns the name of its copy of the service's secret.
    pub(super) fn secret(&self) -> Option<&str> {
        annotation(&self.workload, SECRET)
    }

    pub(super) fn others(&self) -> impl Iterator<Item = &Value> {
        self.others.iter().flatten()
    }

    /// Whether the release has a document of the same kind and name.
    pub(super) fn has(&self, document: &Value) -> bool {
        self.others().chain([&self.workload]).any(|recorded| id(recorded) == id(document))
    }

    /// Whether all workloads of the release are rolled out. `live` is the cluster's state of the
    /// service's own one.
    fn is_rolled_out(&self, kubectl: &Kubectl, live: &Value) -> Result<bool> {
        let mut is_rolled_out = runs_document(live, &self.workload);
        for other in self.others().filter(|other| workload::has_rollout(other)) {
            let live = look_up(kubectl, other)?;
            is_rolled_out &= live.is_some_and(|live| runs_document(&live, other));
        }
        Ok(is_rolled_out)
    }
}

impl History {
    /// Reads the releases, and adds one that was applied in another way.
    pub(super) fn read(kubectl: &Kubectl, service: &str, live: &Live) -> Result<Self> {
        let name = format!("{service}-releases");
        let object = match kubectl.get("configmap", &name)? {
            Lookup::Found(object) if object["data"][KEY].is_string() => Some(object),
            Lookup::Missing => Some(json!({
                "apiVersion": "v1",
                "kind": "ConfigMap",
                "metadata": {"name": name, "labels": {SERVICE: service}},
                "data": {KEY: "[]"},
            })),
            Lookup::Found(_) | Lookup::Unknown => None,
        };
        let stored = |key| object.as_ref().and_then(|object| object["data"][key].as_str());
        let records = serde_json::from_str(stored(KEY).unwrap_or("[]")).map_err(|error| {
            failure!("configmap/{name} is damaged: {error}")
                .help(kubectl.advice(&format!("delete configmap/{name}")))
        })?;
        let images =
            stored(IMAGES).unwrap_or_default().split_whitespace().map(Into::into).collect();

        let mut history = Self {
            kubectl: kubectl.clone(),
            service: service.to_owned(),
            object,
            records,
            images,
            running_image: None,
            unpublished: None,
        };
        history.observe(live)?;
        history.running_image = history.find_running_image(live);
        history.note_images();
        Ok(history)
    }

    /// Brings the records up to date with the cluster: adds a release that was applied in another
    /// way, and marks the latest one if it has become ready meanwhile.
    fn observe(&mut self, live: &Live) -> Result<()> {
        let last = self.records.last();
        let recorded =
            live.all().find(|live| last.is_some_and(|last| id(&last.workload) == id(live)));
        let Some(live) = recorded.or(live.all().next()) else { return Ok(()) };
        let Some(workload) = workload::in_effect(live) else { return Ok(()) };
        self.add_if_unrecorded(workload);

        let Some(last) = self.records.last_mut().filter(|last| !last.ready) else { return Ok(()) };
        last.ready = last.is_rolled_out(&self.kubectl, live)?;
        // A release that was applied in another way has no digest.
        if last.ready
            && !last.digest.is_empty()
            && let Some(copy) = last.secret().map(str::to_owned)
        {
            self.unpublished = self.unpublished_secret(&copy)?;
        }
        Ok(())
    }

    /// Adds a release for an applied workload, unless it is the latest or the last good one.
    fn add_if_unrecorded(&mut self, workload: Value) {
        let last = self.records.last();
        // If the server refused the latest release, the good one still runs.
        let mut candidates = last.into_iter().chain(self.good());
        if !candidates.any(|record| workload::is_same(&record.workload, &workload)) {
            let at = last.map_or(0, |last| last.at + 1);
            let routes = last.map_or_default(|last| last.routes.clone());
            self.add(Record { at, workload, routes, ..Record::default() });
        }
    }

    /// Returns the service's secret with the changes of the latest release, whose copy of it is
    /// `copy`. Returns `None` if the previous release has the same copy, or if this command may not
    /// change the secret.
    fn unpublished_secret(&self, copy: &str) -> Result<Option<Secret>> {
        let previous_copy = self.previous().and_then(|position| self.records[position].secret());
        if previous_copy == Some(copy) {
            return Ok(None);
        }
        let read = |name: &str| Secret::read(&self.kubectl, name);
        let secret = read(&self.service)?;
        let before = previous_copy.map(read).transpose()?;
        let after = read(copy)?;
        Ok(secret.with_changes(before.as_ref(), &after))
    }

    /// Returns the value for [`Self::running_image`].
    fn find_running_image(&self, live: &Live) -> Option<String> {
        // A release can fail through another of its workloads, so a workload with the images of a
        // failed release doesn't count even if it is rolled out.
        let failed = self.records.last().filter(|last| !last.ready);
        let has_failed_images = |live: &Value| {
            failed
                .is_some_and(|record| workload::images(&record.workload) == workload::images(live))
        };
        let ready =
            live.all().find(|live| workload::is_rolled_out(live) && !has_failed_images(live));
        let last_good = self.good().map(|good| &good.workload);
        let running = ready.or(last_good).or(live.all().next())?;
        template::own_image(running, &self.service)
    }

    /// Adds the images of all releases, and the running one, to [`Self::images`].
    fn note_images(&mut self) {
        let workloads = self.records.iter().map(|record| &record.workload);
        let recorded =
            workloads.filter_map(|workload| template::own_image(workload, &self.service));
        for image in recorded.chain(self.running_image.clone()) {
            let hash = digest(&image.into());
            if !self.images.contains(&hash) {
                self.images.push(hash);
            }
        }
        self.images.drain(..self.images.len().saturating_sub(MAX_IMAGES));
    }

    /// Whether an image was first deployed before the `running` one.
    pub(super) fn is_superseded(&self, image: &str, running: &str) -> bool {
        let Some(position) = self.image_position(image) else { return false };
        let Some(running_position) = self.image_position(running) else { return false };
        position < running_position && !workload::is_same_image(image, running)
    }

    fn image_position(&self, image: &str) -> Option<usize> {
        let hash = digest(&image.into());
        self.images.iter().position(|known| *known == hash)
    }

    /// Makes a release the latest. Earlier ones that never became ready are dropped, and so is an
    /// earlier step of the same deployment.
    fn add(&mut self, record: Record) {
        self.records.retain(|earlier| earlier.ready && earlier.at != record.at);
        self.records.push(record);
        self.records.drain(..self.records.len().saturating_sub(MAX_RELEASES));
        while self.records.len() > 2 && json!(self.records).to_string().len() > MAX_SIZE {
            self.records.remove(0);
        }
    }

    /// Records a release before it is applied, unless it changes nothing. `kubectl` is the client of
    /// its manifest.
    pub(super) fn begin(&mut self, kubectl: &Kubectl, record: Record) -> Result<()> {
        self.adopt_existing_resources(kubectl, &record)?;
        let is_unchanged =
            self.records.last().is_some_and(|last| last.ready && last.digest == record.digest);
        if !is_unchanged {
            self.add(record);
        }
        self.note_images();
        self.save()?;
        Ok(())
    }

    /// Adds the resources of `next` that exist without a record to the last good release: they
    /// belong to the release that is being replaced.
    fn adopt_existing_resources(&mut self, kubectl: &Kubectl, next: &Record) -> Result<()> {
        let Some(good) = self.records.iter().rposition(|record| record.ready) else {
            return Ok(());
        };
        for other in next.others() {
            let is_recorded = self.records[good..].iter().any(|record| record.has(other));
            if !is_recorded && let Some(live) = look_up(kubectl, other)? {
                let before = workload::last_applied(&live).unwrap_or_else(|| other.clone());
                self.records[good].others.get_or_insert_default().push(before);
            }
        }
        // Its further documents now count as recorded, even if there are none.
        self.records[good].others.get_or_insert_default();
        Ok(())
    }

    /// Returns the latest release that became ready.
    pub(super) fn good(&self) -> Option<&Record> {
        self.records.iter().rfind(|record| record.ready)
    }

    /// Returns the position of the last good release before the latest one.
    pub(super) fn previous(&self) -> Option<usize> {
        self.records.split_last()?.1.iter().rposition(|record| record.ready)
    }

    /// Returns the copies of the secret that a new release may share.
    pub(super) fn recent_secrets(&self) -> impl Iterator<Item = &str> {
        self.good().into_iter().chain(self.records.last()).filter_map(Record::secret)
    }

    /// Gives the service's secret the values of the latest release.
    pub(super) fn publish_secret(&self) -> Result<()> {
        let Some(copy) = self.records.last().and_then(Record::secret) else { return Ok(()) };
        Secret::restore(&self.kubectl, &self.service, copy)
    }

    /// Keeps the present values of the service's secret for the releases that read it directly, such
    /// as those that 0.1.10 has recorded.
    pub(super) fn preserve_secret(&mut self, secret: &Secret) -> Result<()> {
        let is_direct = |record: &Record| template::reads_secret(&record.workload, &secret.name);
        let Some(good) = self.good().filter(|good| is_direct(good)) else { return Ok(()) };
        let copy = secret.freeze(&self.kubectl, &secret.stored(), good.secret().into_iter())?;
        let Some(copy) = copy else { return Ok(()) };
        let records =
            self.records.iter_mut().rev().filter(|record| record.ready && is_direct(record));
        // The last good release gets this copy in any case, and an older one only if it has none.
        for (age, record) in records.enumerate() {
            if age == 0 || record.secret().is_none() {
                set(&mut record.workload, &["metadata", "annotations", SECRET], &*copy);
            }
        }
        Ok(())
    }

    /// Removes the public routes that the next release lacks. A service that never had any needs no
    /// Gateway API.
    pub(super) fn withdraw_routes(&self, next: &[Value]) -> Result<()> {
        let is_unused =
            next.is_empty() && self.records.iter().all(|record| record.routes.is_empty());
        if is_unused && !routes::exist(&self.kubectl, &self.service) {
            return Ok(());
        }
        routes::withdraw(&self.kubectl, &self.service, next)
    }

    /// Applies the public routes of the latest release.
    pub(super) fn publish_routes(&self) -> Result<()> {
        let latest = self.records.last().map(|record| &*record.routes);
        routes::publish(&self.kubectl, &self.service, latest.unwrap_or_default())
    }

    /// Stores the releases, and returns whether the account could. Fails if another command has
    /// stored its own since they were read.
    pub(super) fn save(&mut self) -> Result<bool> {
        let Err(failure) = self.write_config_map() else { return Ok(true) };
        let service = &self.service;
        if is_refusal(&failure, "Conflict") || is_refusal(&failure, "AlreadyExists") {
            return Err(failure!("another deployment or rollback has changed {service} meanwhile")
                .help("check what runs now, and repeat this command if you still want it"));
        }
        output::note(format_args!("the release of {service} is not recorded: {}", failure.message));
        Ok(false)
    }

    fn write_config_map(&mut self) -> Result<()> {
        let Some(object) = &mut self.object else {
            return Err(failure!("its ConfigMap can't be read"));
        };
        set(object, &["data", KEY], json!(self.records).to_string());
        set(object, &["data", IMAGES], self.images.join(" "));
        let version = self.kubectl.save(object)?;
        set(object, &["metadata", "resourceVersion"], version);
        Ok(())
    }

    /// Records that the latest release is ready, and deletes what only dropped releases used.
    pub(super) fn complete(&mut self) -> Result<()> {
        if self.object.is_none() {
            return self.publish_secret();
        }
        // A conflict must be noticed before the secret changes, and the release is marked after that.
        self.save()?;
        self.publish_secret()?;
        if let Some(last) = self.records.last_mut() {
            last.ready = true;
        }
        if self.save()? {
            self.collect_garbage();
        }
        Ok(())
    }

    /// Deletes the settings and the copies of the secret that no record and no workload names.
    fn collect_garbage(&self) {
        let selector = format!("{SERVICE}={}", self.service);
        let lists = ["configmaps", "secrets"].map(|kind| self.kubectl.list(kind, &selector));
        let mut unused = lists.concat();
        let recorded = json!(self.records).to_string();
        let prefixes = [".", "-settings-"].map(|part| format!("{}{part}", self.service));
        unused.retain(|object| {
            let is_generated = prefixes.iter().any(|prefix| name(object).starts_with(prefix));
            is_generated && object["immutable"] == true && !recorded.contains(name(object))
        });
        // A workload that has left the manifest still runs with its last release.
        for kind in template::KINDS {
            if !unused.is_empty() {
                let running = json!(self.kubectl.list(kind, "")).to_string();
                unused.retain(|object| !running.contains(name(object)));
            }
        }
        for object in unused {
            // The next deployment tries again.
            let _ = self.kubectl.capture(&["delete", &id(&object)]);
        }
    }
}

/// Whether a live workload is rolled out with the pods that a document describes.
fn runs_document(live: &Value, document: &Value) -> bool {
    workload::in_effect(live).is_some_and(|applied| workload::is_same(&applied, document))
        && workload::images(document) == workload::images(live)
        && workload::is_rolled_out(live)
}

/// Returns the object of a document, if the cluster has it.
fn look_up(kubectl: &Kubectl, document: &Value) -> Result<Option<Value>> {
    Ok(kubectl.of(document).get(text(&document["kind"]), name(document))?.found())
}
