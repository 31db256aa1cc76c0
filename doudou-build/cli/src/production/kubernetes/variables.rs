//! Checks that the variables of a profile reach a service's container.

use serde_json::Value;

use super::documents::{items, text};
use super::manifest::{self, GOSSIP_SECRET};
use super::secret::Secret;
use crate::outcome::{Result, failure};
use crate::production::database;
use crate::production::service::{Kind, Service, Variables};
use crate::production::settings::{self, Settings};
use crate::{files, output};

/// Returns the entry of a variable in a container's `env`.
fn written<'a>(container: &'a Value, name: &str) -> Option<&'a Value> {
    items(&container["env"]).filter(|variable| variable["name"] == name).last()
}

/// Refuses to start a service without its database, and names what else its pods will lack.
pub(super) fn check_secret(
    service: &Service<'_>,
    secret: &Secret,
    container: &Value,
    variables: &Variables,
) -> Result<()> {
    let known = [&*service.name, GOSSIP_SECRET];
    let has_other_sources = items(&container["envFrom"]).any(|source| {
        !text(&source["configMapRef"]["name"]).starts_with(&service.settings_name())
            && !known.contains(&text(&source["secretRef"]["name"]))
    });
    if has_other_sources {
        return Ok(());
    }
    let is_set = |name: &str| {
        secret.values.contains_key(name)
            // The generated seeds list only this workspace.
            || variables.contains_key(name) && name != "GDD_MEM_SEED"
            || written(container, name).is_some()
    };
    let file = &service.settings.secret_file;
    let has_database = ["DATABASE_URL", "DB_HOST"].into_iter().any(is_set);
    if database::preferred(service.package).is_some()
        && !has_database
        && secret.is_missing()
        && !file.exists()
    {
        let name = &service.name;
        let file = files::shown(file);
        return Err(failure!(
            "{name} has no database: neither {file} nor the secret `{name}` exists"
        )
        .help(format!("write DATABASE_URL=… into {file}, from which the secret is created")));
    }
    if secret.values.get("DATABASE_URL").is_some_and(|url| url.starts_with("sqlite:"))
        && items(&container["volumeMounts"]).all(|mount| mount["name"] == "tmp")
    {
        output::warning(format_args!(
            "{} uses SQLite: each pod has its own data, and loses it when it is replaced",
            service.name
        ));
    }
    service.settings.note_missing(|name| is_set(name) || name == "DATABASE_URL" && has_database);
    for (name, entry) in &service.settings.public {
        if !service.settings.secret.contains_key(name)
            && secret.values.get(name).is_some_and(|value| *value != entry.value)
        {
            let place = settings::location(entry);
            let secret = &secret.name;
            output::warning(format_args!("{place}: the secret `{secret}` overrides {name}"));
        }
    }
    Ok(())
}

/// Refuses public routes below another root path than the pods will have.
pub(super) fn check_root(service: &Service<'_>, file: &str, container: &Value) -> Result<()> {
    let root = service.settings.config.route_root_path.as_str();
    let fixed = written(container, "GDD_ROUTE_ROOT_PATH").map(|variable| text(&variable["value"]));
    if fixed.is_some_and(|fixed| fixed.replace("$$", "$").trim_end_matches('/') != root) {
        return Err(failure!("{file} has another GDD_ROUTE_ROOT_PATH than the public routes")
            .help(format!("write `{root}` in its `env` and before the paths of its probes")));
    }
    Ok(())
}

/// Warns of the settings that lose against the container's `env`.
pub(super) fn warn_of_hidden(
    service: &Service<'_>,
    kind: Kind,
    file: &str,
    container: &Value,
    has_generated: bool,
) {
    let Settings { secret, public, inherited, .. } = &service.settings;
    let public =
        public.iter().filter(|(name, _)| !secret.contains_key(*name) && *name != "GDD_MEM_SEED");
    let inherited =
        inherited.iter().filter(|(name, _)| has_generated && !secret.contains_key(*name));
    let fixed = manifest::fixed(service, kind);
    for (name, entry) in secret.iter().chain(public).chain(inherited) {
        let Some(variable) = written(container, name) else { continue };
        // The manifest has the parsed form of a committed value.
        let parsed =
            fixed.iter().find(|variable| variable.0 == name).filter(|_| !secret.contains_key(name));
        let wanted = parsed.map_or(&entry.value, |(_, value)| value);
        if variable.get("valueFrom").is_some()
            || text(&variable["value"]).replace("$$", "$") != *wanted
        {
            let parts = if parsed.is_some() { ", with the ports and probes" } else { "" };
            output::warning(format_args!(
                "{}: {name} has no effect, because {file} sets it in `env`; change it there{parts}",
                settings::location(entry)
            ));
        }
    }
}
