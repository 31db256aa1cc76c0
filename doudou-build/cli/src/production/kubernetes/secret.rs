//! Brings a service's Kubernetes secret up to date with its files.

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use serde_json::{Value, json};

use super::documents::text;
use super::kubectl::{Kubectl, Lookup, is_refusal};
use crate::outcome::Result;
use crate::output;
use crate::production::service::Variables;
use crate::production::settings::{self, Settings};

/// The label of the secrets that this command may change.
const MANAGER: &str = "app.kubernetes.io/managed-by";

pub(super) struct Secret {
    pub(super) name: String,
    live: Lookup,
    /// The values that it has after [`Self::save`], as far as they are known.
    pub(super) values: Variables,
}

impl Secret {
    pub(super) fn read(kubectl: &Kubectl, name: &str) -> Result<Self> {
        let live = kubectl.get("secret", name)?;
        let values =
            if let Lookup::Found(object) = &live { decode(object) } else { Variables::new() };
        Ok(Self { name: name.to_owned(), live, values })
    }

    pub(super) fn is_missing(&self) -> bool {
        matches!(self.live, Lookup::Missing)
    }

    pub(super) fn is_unknown(&self) -> bool {
        matches!(self.live, Lookup::Unknown)
    }

    /// Plans to store the secret entries. An empty one removes its name. Other names stay, because a
    /// colleague's files may lack them. A secret that was made in another way is never changed.
    pub(super) fn merge(&mut self, kubectl: &Kubectl, settings: &Settings) -> Result<()> {
        let entries = &settings.secret;
        let mut merged = self.values.clone();
        merged.retain(|name, _| !entries.contains_key(name));
        merged.extend(settings::values(entries));
        let name = &self.name;
        if let Lookup::Found(live) = &self.live
            && live["metadata"]["labels"][MANAGER] != "doudou"
        {
            let differing = entries.keys().filter(|it| merged.get(*it) != self.values.get(*it));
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
        let kept = output::list(merged.keys().filter(|it| !entries.contains_key(*it)));
        if !kept.is_empty() && !entries.is_empty() {
            output::note(format_args!(
                "the secret `{name}` keeps {kept}, which your files lack; an empty value removes a name"
            ));
        }
        self.values = merged;
        Ok(())
    }

    /// Creates or changes the secret if that is needed. Returns its version.
    pub(super) fn save(&self, kubectl: &Kubectl) -> Result<String> {
        let (name, values) = (&self.name, &self.values);
        let encoded = |(name, value): (&String, _)| (name.clone(), BASE64_STANDARD.encode(value));
        let Lookup::Found(live) = &self.live else {
            let metadata = json!({"name": name, "labels": {MANAGER: "doudou"}});
            let data: Variables = values.iter().map(encoded).collect();
            let object =
                json!({"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "data": data});
            return match kubectl.save(&object) {
                Ok(version) => {
                    output::line(format_args!("Created the secret {name}"));
                    Ok(version)
                }
                Err(failure)
                    if self.is_unknown()
                        && ["Forbidden", "AlreadyExists"]
                            .iter()
                            .any(|it| is_refusal(&failure, it)) =>
                {
                    output::note(format_args!(
                        "this account can't read or change the secret {name}"
                    ));
                    Ok(String::new())
                }
                Err(failure) => Err(failure),
            };
        };
        let stored = decode(live);
        if stored == *values {
            return Ok(text(&live["metadata"]["resourceVersion"]).to_owned());
        }
        // Values that are not text keep their bytes.
        let mut data = live["data"].as_object().cloned().unwrap_or_default();
        data.retain(|name, _| values.contains_key(name));
        let changed = values.iter().filter(|(name, value)| stored.get(*name) != Some(value));
        data.extend(changed.map(encoded).map(|(name, value)| (name, value.into())));
        let mut object = live.clone();
        object["data"] = data.into();
        let version = kubectl.save(&object)?;
        let names = values.keys().chain(stored.keys().filter(|it| !values.contains_key(*it)));
        let names = output::list(names.filter(|it| values.get(*it) != stored.get(*it)));
        output::line(format_args!("Changed {names} in the secret {name}"));
        Ok(version)
    }
}

fn decode(secret: &Value) -> Variables {
    let data = secret["data"].as_object().into_iter().flatten();
    data.map(|(name, value)| {
        let bytes = BASE64_STANDARD.decode(text(value)).unwrap_or_default();
        (name.clone(), String::from_utf8_lossy(&bytes).into_owned())
    })
    .collect()
}
