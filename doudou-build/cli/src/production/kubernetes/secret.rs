//! Brings a service's Kubernetes secret up to date with its files.
//!
//! The pods of a release read an immutable copy of the secret `NAME`. That secret itself gets the
//! values only once the release is ready, so a failed release changes nothing that others read.
//!
//! The name of a copy is random, because a hash would let a short password be guessed.

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use doudou_text::hex;
use serde_json::{Value, json};

use super::documents::{SERVICE, text};
use super::kubectl::{Kubectl, Lookup, is_refusal};
use crate::outcome::{Result, failure};
use crate::production::access::MANAGE_PASSWORD;
use crate::production::service::Variables;
use crate::production::settings::{self, Settings};
use crate::{output, random};

/// The label of the secrets that this command may change.
const MANAGER: &str = "app.kubernetes.io/managed-by";
/// The annotation of pods with the versions of the secrets that they read without a copy. Its change
/// restarts them.
pub(super) const VERSIONS: &str = "doudou/secrets";

pub(super) struct Secret {
    pub(super) name: String,
    live: Lookup,
    /// The values that it has after [`Self::save`], as far as they are known.
    pub(super) values: Variables,
}

impl Secret {
    pub(super) fn read(kubectl: &Kubectl, name: &str) -> Result<Self> {
        let live = kubectl.get("secret", name)?;
        let values = live.as_found().map_or_default(decode);
        Ok(Self { name: name.to_owned(), live, values })
    }

    pub(super) fn is_missing(&self) -> bool {
        matches!(self.live, Lookup::Missing)
    }

    pub(super) fn is_unknown(&self) -> bool {
        matches!(self.live, Lookup::Unknown)
    }

    /// Whether the secret exists, and this command may change it.
    pub(super) fn is_managed(&self) -> bool {
        matches!(&self.live, Lookup::Found(live) if live["metadata"]["labels"][MANAGER] == "doudou")
    }

    /// Returns the values that the cluster has.
    pub(super) fn stored(&self) -> Variables {
        self.live.as_found().map_or_default(decode)
    }

    /// Returns the version that the cluster has.
    pub(super) fn version(&self) -> Option<&str> {
        self.live.as_found()?["metadata"]["resourceVersion"].as_str()
    }

    /// Plans to store the secret entries. An empty one removes its name. Other names stay, because a
    /// colleague's files may lack them. A secret that was made in another way is never changed.
    pub(super) fn merge(&mut self, kubectl: &Kubectl, settings: &Settings) -> Result<()> {
        let entries = &settings.secret;
        let mut merged = self.values.clone();
        merged.retain(|name, _| !entries.contains_key(name));
        merged.extend(settings::values(entries));
        let name = &self.name;
        if self.live.as_found().is_some() && !self.is_managed() {
            let differing =
                entries.keys().filter(|name| merged.get(*name) != self.values.get(*name));
            let differing = output::list(differing);
            if !differing.is_empty() {
                let adopt = format!("label --overwrite secret {name} {MANAGER}=doudou");
                output::warning(format_args!(
                    "the secret `{name}` differs from your files in {differing}. It stays as it is, \
                     because doudou didn't create it; to let the files change it: {}",
                    kubectl.advice(&adopt)
                ));
            }
            return Ok(());
        }
        settings.check_secret()?;
        // The files need not have a password that this command has generated.
        let is_lacking = |name: &&String| !entries.contains_key(*name) && *name != MANAGE_PASSWORD;
        let kept = output::list(merged.keys().filter(is_lacking));
        if !kept.is_empty() && !entries.is_empty() {
            output::note(format_args!(
                "the secret `{name}` keeps {kept}, which your files lack; an empty value removes a name"
            ));
        }
        self.values = merged;
        Ok(())
    }

    /// Plans the changes from the copy `before` to the copy `after`, except for the values that were
    /// changed here meanwhile. Returns `None` if this command may not change it.
    pub(super) fn with_changes(mut self, before: Option<&Self>, after: &Self) -> Option<Self> {
        if !self.is_managed() || !after.is_managed() {
            return None;
        }
        let before = before.filter(|copy| copy.is_managed()).map(|copy| &copy.values);
        for name in after.values.keys().chain(before.into_iter().flat_map(Variables::keys)) {
            let was_changed_here =
                before.is_some_and(|before| before.get(name) != self.values.get(name));
            if was_changed_here {
                continue;
            }
            if let Some(value) = after.values.get(name) {
                self.values.insert(name.clone(), value.clone());
            } else {
                self.values.remove(name);
            }
        }
        Some(self)
    }

    /// Returns the name of an immutable copy with some values: one of the `known` copies, or a new
    /// one. Returns `None` if the account may not create it.
    pub(super) fn freeze<'a>(
        &self,
        kubectl: &Kubectl,
        values: &Variables,
        known: impl Iterator<Item = &'a str>,
    ) -> Result<Option<String>> {
        let data = self.data(values);
        for name in known {
            if Self::read(kubectl, name)?.live.found().is_some_and(|copy| data_of(&copy) == data) {
                return Ok(Some(name.to_owned()));
            }
        }
        let suffix = hex::encode(&random::bytes()?[..6]);
        let name = format!("{}.{suffix}", self.name);
        let mut copy = new(&name, data);
        copy["metadata"]["labels"][SERVICE] = json!(self.name);
        copy["immutable"] = true.into();
        match kubectl.save(&copy) {
            Ok(_) => Ok(Some(name)),
            Err(failure) if is_refusal(&failure, "Forbidden") => {
                output::warning(format_args!(
                    "a rollback won't restore the secret {}, which can't be copied: {}",
                    self.name, failure.message
                ));
                Ok(None)
            }
            Err(failure) => Err(failure),
        }
    }

    /// Gives the secret `name` the values of one of its copies, unless another tool manages it.
    pub(super) fn restore(kubectl: &Kubectl, name: &str, copy: &str) -> Result<()> {
        let mut secret = Self::read(kubectl, name)?;
        let copy = Self::read(kubectl, copy)?;
        if copy.is_missing() {
            return Err(failure!("the secret {} of this release has been deleted", copy.name)
                .help(
                    "write its values into the profile's `.local` file, and run `doudou deploy`",
                ));
        }
        if !copy.is_unknown() && (secret.is_managed() || secret.is_missing()) {
            secret.values = copy.values;
            secret.save(kubectl)?;
        }
        Ok(())
    }

    /// Encodes some values. Unchanged ones keep their bytes, which need not be text.
    fn data(&self, values: &Variables) -> Data {
        let stored = self.stored();
        let mut data = self.live.as_found().map_or_default(data_of);
        data.retain(|name, _| values.contains_key(name));
        for (name, value) in values {
            if stored.get(name) != Some(value) {
                data.insert(name.clone(), BASE64_STANDARD.encode(value).into());
            }
        }
        data
    }

    /// Creates or changes the secret if that is needed. Returns its version.
    pub(super) fn save(&self, kubectl: &Kubectl) -> Result<String> {
        let name = &self.name;
        let values = &self.values;
        let Lookup::Found(live) = &self.live else { return self.create(kubectl) };
        let stored = decode(live);
        if stored == *values {
            return Ok(text(&live["metadata"]["resourceVersion"]).to_owned());
        }
        let mut object = live.clone();
        object["data"] = self.data(values).into();
        let version = kubectl.save(&object)?;
        let names = values.keys().chain(stored.keys().filter(|name| !values.contains_key(*name)));
        let names = output::list(names.filter(|name| values.get(*name) != stored.get(*name)));
        output::line(format_args!("Changed {names} in the secret {name}"));
        Ok(version)
    }

    /// Creates the secret, and returns its version. If the account can't read the secret, a refusal
    /// is no error, and the version is empty.
    fn create(&self, kubectl: &Kubectl) -> Result<String> {
        let name = &self.name;
        match kubectl.save(&new(name, self.data(&self.values))) {
            Ok(version) => {
                output::line(format_args!("Created the secret {name}"));
                Ok(version)
            }
            Err(failure) => {
                let is_refused =
                    is_refusal(&failure, "Forbidden") || is_refusal(&failure, "AlreadyExists");
                if self.is_unknown() && is_refused {
                    output::note(format_args!(
                        "this account can't read or change the secret {name}"
                    ));
                    return Ok(String::new());
                }
                Err(failure)
            }
        }
    }
}

/// Encoded values by their names.
type Data = serde_json::Map<String, Value>;

fn new(name: &str, data: Data) -> Value {
    let metadata = json!({"name": name, "labels": {MANAGER: "doudou"}});
    json!({"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "data": Value::from(data)})
}

fn data_of(secret: &Value) -> Data {
    secret["data"].as_object().cloned().unwrap_or_default()
}

fn decode(secret: &Value) -> Variables {
    let data = secret["data"].as_object().into_iter().flatten();
    data.map(|(name, value)| {
        let bytes = BASE64_STANDARD.decode(text(value)).unwrap_or_default();
        (name.clone(), String::from_utf8_lossy(&bytes).into_owned())
    })
    .collect()
}
