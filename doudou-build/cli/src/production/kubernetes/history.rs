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
/// no field of a record, because earlier versions of this command drop unknown fields.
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

    pub(super) fn has(&self, document: &Value) -> bool {
        self.others().chain([&self.workload]).any(|own| id(own) == id(document))
    }
}

impl History {
    /// Reads the releases, and adds one that was applied in another way.
    pub(super) fn read(kubectl: &Kubectl, service: &str, live: &Live) -> Result<Self> {
        let name = format!("{service}-releases");
        let object = match kubectl.get("configmap", &name)? {
            Lookup::Found(object) => Some(object).filter(|object| object["data"][KEY].is_string()),
            Lookup::Missing => Some(json!({
                "apiVersion": "v1",
                "kind": "ConfigMap",
                "metadata": {"name": name, "labels": {SERVICE: service}},
                "data": {KEY: "[]"},
            })),
            Lookup::Unknown => None,
        };
        let stored = |key| object.as_ref().and_then(|object| object["data"][key].as_str());
        let records = serde_json::from_str(stored(KEY).unwrap_or("[]")).map_err(|error| {
            failure!("configmap/{name} is damaged: {error}")
                .help(kubectl.advice(&format!("delete configmap/{name}")))
        })?;
        let images =
            stored(IMAGES).unwrap_or_default().split_whitespace().map(Into::into).collect();
        let kubectl = kubectl.clone();
        let service = service.to_owned();
        let mut history = Self {
            kubectl,
            service,
            object,
            records,
            images,
            running_image: None,
            unpublished: None,
        };
        history.observe(live)?;
        // A release can fail through another of its workloads.
        let failed = history.records.last().filter(|last| !last.ready);
        let ready = live.all().find(|live| {
            workload::is_rolled_out(live)
                && failed.is_none_or(|record| {
                    workload::images(&record.workload) != workload::images(live)
                })
        });
        let running = ready.or(history.good().map(|good| &good.workload)).or(live.all().next());
        history.running_image =
            running.and_then(|running| template::own_image(running, &history.service));
        history.note_images();
        Ok(history)
    }

    fn observe(&mut self, live: &Live) -> Result<()> {
        let last = self.records.last();
        let recorded =
            live.all().find(|live| last.is_some_and(|last| id(&last.workload) == id(live)));
        let Some(live) = recorded.or(live.all().next()) else { return Ok(()) };
        let Some(workload) = workload::in_effect(live) else { return Ok(()) };
        // If the server refused the latest release, the good one still runs.
        let mut candidates = last.into_iter().chain(self.good());
        if !candidates.any(|record| workload::is_same(&record.workload, &workload)) {
            let at = last.map_or(0, |last| last.at + 1);
            let routes = last.map(|last| last.routes.clone()).unwrap_or_default();
            self.add(Record { at, workload, routes, ..Record::default() });
        }
        let Some(last) = self.records.last_mut().filter(|last| !last.ready) else { return Ok(()) };
        let runs = |document: &Value, live: &Value| {
            workload::in_effect(live).is_some_and(|applied| workload::is_same(&applied, document))
                && workload::images(document) == workload::images(live)
                && workload::is_rolled_out(live)
        };
        let mut is_ready = runs(&last.workload, live);
        for other in last.others().filter(|other| workload::has_rollout(other)) {
            let live = look_up(&self.kubectl, other)?;
            is_ready &= live.is_some_and(|live| runs(other, &live));
        }
        last.ready = is_ready;
        let copy = last.secret().filter(|_| is_ready && !last.digest.is_empty()).map(str::to_owned);
        let before = self.previous().and_then(|position| self.records[position].secret());
        if let Some(copy) = copy.filter(|copy| Some(&**copy) != before) {
            let read = |name: &str| Secret::read(&self.kubectl, name);
            let own = read(&self.service)?;
            let before = before.map(read).transpose()?;
            self.unpublished = own.with_changes(before.as_ref(), &read(&copy)?);
        }
        Ok(())
    }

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
        let [own, newer] = [image, running].map(|image| {
            let hash = digest(&image.into());
            self.images.iter().position(|known| *known == hash)
        });
        own.is_some() && own < newer && !workload::is_same_image(image, running)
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
        // A resource that exists without a record belongs to the release that is being replaced.
        if let Some(position) = self.records.iter().rposition(|record| record.ready) {
            for other in record.others() {
                if !self.records[position..].iter().any(|record| record.has(other))
                    && let Some(live) = look_up(kubectl, other)?
                {
                    let before = workload::last_applied(&live).unwrap_or_else(|| other.clone());
                    self.records[position].others.get_or_insert_default().push(before);
                }
            }
            self.records[position].others.get_or_insert_default();
        }
        if self.records.last().is_none_or(|last| !last.ready || last.digest != record.digest) {
            self.add(record);
        }
        self.note_images();
        self.save().map(drop)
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
        let copy = self.records.last().and_then(Record::secret);
        copy.map_or(Ok(()), |copy| Secret::restore(&self.kubectl, &self.service, copy))
    }

    /// Keeps the present values of the service's secret for the releases that read it directly, such
    /// as those of earlier versions of this command.
    pub(super) fn preserve_secret(&mut self, secret: &Secret) -> Result<()> {
        let is_direct = |record: &Record| template::reads_secret(&record.workload, &secret.name);
        let Some(good) = self.good().filter(|good| is_direct(good)) else { return Ok(()) };
        let copy = secret.freeze(&self.kubectl, &secret.stored(), good.secret().into_iter())?;
        let Some(copy) = copy else { return Ok(()) };
        let records =
            self.records.iter_mut().rev().filter(|record| record.ready && is_direct(record));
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
        let saved = self.object.as_mut().ok_or_else(|| failure!("its ConfigMap can't be read"));
        let saved = saved.and_then(|object| {
            set(object, &["data", KEY], json!(self.records).to_string());
            set(object, &["data", IMAGES], self.images.join(" "));
            let version = self.kubectl.save(object)?;
            set(object, &["metadata", "resourceVersion"], version);
            Ok(())
        });
        let (Err(failure), service) = (saved, &self.service) else { return Ok(true) };
        if is_refusal(&failure, "Conflict") || is_refusal(&failure, "AlreadyExists") {
            return Err(failure!("another deployment or rollback has changed {service} meanwhile")
                .help("check what runs now, and repeat this command if you still want it"));
        }
        output::note(format_args!("the release of {service} is not recorded: {}", failure.message));
        Ok(false)
    }

    /// Records that the latest release is ready, and deletes what only dropped releases used.
    pub(super) fn complete(&mut self) -> Result<()> {
        if self.object.is_none() {
            return self.publish_secret();
        }
        // A conflict must be noticed before the secret changes, and the release is marked after that.
        self.save()?;
        self.publish_secret()?;
        self.records.last_mut().into_iter().for_each(|last| last.ready = true);
        if self.save()? {
            self.collect_garbage();
        }
        Ok(())
    }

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

/// Returns the object of a document, if the cluster has it.
fn look_up(kubectl: &Kubectl, document: &Value) -> Result<Option<Value>> {
    Ok(kubectl.of(document).get(text(&document["kind"]), name(document))?.found())
}
