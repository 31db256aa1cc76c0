//! Checks that the variables of a profile reach a service's container.

use serde_json::Value;

use super::documents::{items, text};
use super::kubectl::Kubectl;
use super::manifest::{self, GOSSIP_SECRET};
use super::secret::Secret;
use crate::outcome::{Result, failure};
use crate::production::access::{MANAGE_PASSWORD, lacks_password};
use crate::production::database;
use crate::production::service::{Kind, Service, System, Variables};
use crate::production::settings::{self, Settings};
use crate::{files, output, random};

/// Returns the entry of a variable in a container's `env`.
fn env_entry<'a>(container: &'a Value, name: &str) -> Option<&'a Value> {
    items(&container["env"]).filter(|variable| variable["name"] == name).last()
}

/// Plans a password for the management pages, unless something else may provide one. Says how to
/// read it.
pub(super) fn provide_password(
    service: &Service<'_>,
    secret: &mut Secret,
    container: &Value,
    kubectl: &Kubectl,
) -> Result<()> {
    let may_change = secret.is_managed() || secret.is_missing();
    let may_have_own =
        has_other_sources(service, container) || env_entry(container, MANAGE_PASSWORD).is_some();
    if !may_change || may_have_own || !lacks_password(service) {
        return Ok(());
    }
    if !secret.values.contains_key(MANAGE_PASSWORD) {
        secret.values.insert(MANAGE_PASSWORD.to_owned(), random::password()?);
    }
    let template = format!("'{{{{.data.{MANAGE_PASSWORD} | base64decode}}}}'");
    let command = kubectl.advice(&format!("get secret {} -o go-template={template}", secret.name));
    output::line(format_args!("  The password of /go-doudou/: {command}"));
    Ok(())
}

/// Refuses to start a service without its database, and names what else its pods will lack.
pub(super) fn check_secret(
    service: &Service<'_>,
    secret: &Secret,
    container: &Value,
    variables: &Variables,
) -> Result<()> {
    // A source whose content is unknown may provide any variable.
    if has_other_sources(service, container) {
        return Ok(());
    }
    let is_set = |name: &str| {
        // The generated seeds list only this workspace.
        let is_in_settings = variables.contains_key(name) && name != "GDD_MEM_SEED";
        secret.values.contains_key(name) || is_in_settings || env_entry(container, name).is_some()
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

    let has_database_file =
        secret.values.get("DATABASE_URL").is_some_and(|url| url.starts_with("sqlite:"));
    let has_data_volume = items(&container["volumeMounts"]).any(|mount| mount["name"] != "tmp");
    if has_database_file && !has_data_volume {
        output::warning(format_args!(
            "{} uses SQLite: each pod has its own data, and loses it when it is replaced",
            service.name
        ));
    }
    service.settings.note_missing(|name| is_set(name) || (name == "DATABASE_URL" && has_database));
    warn_of_overridden(service, secret);
    Ok(())
}

/// Whether a container's `envFrom` has a source other than the generated settings, the service's
/// secret and the gossip key.
fn has_other_sources(service: &Service<'_>, container: &Value) -> bool {
    let known_secrets = [&*service.name, GOSSIP_SECRET];
    items(&container["envFrom"]).any(|source| {
        !text(&source["configMapRef"]["name"]).starts_with(&service.settings_name())
            && !known_secrets.contains(&text(&source["secretRef"]["name"]))
    })
}

/// Warns of the public settings for which the secret has another value that no file sets.
fn warn_of_overridden(service: &Service<'_>, secret: &Secret) {
    for (name, entry) in &service.settings.public {
        if !service.settings.secret.contains_key(name)
            && secret.values.get(name).is_some_and(|value| *value != entry.value)
        {
            let place = settings::location(entry);
            let secret = &secret.name;
            output::warning(format_args!("{place}: the secret `{secret}` overrides {name}"));
        }
    }
}

/// Refuses public routes below another root path than the pods will have.
pub(super) fn check_root(service: &Service<'_>, file: &str, container: &Value) -> Result<()> {
    let root = service.settings.config.route_root_path.as_str();
    let Some(variable) = env_entry(container, "GDD_ROUTE_ROOT_PATH") else { return Ok(()) };
    if unescaped_value(variable).trim_end_matches('/') != root {
        return Err(failure!("{file} has another GDD_ROUTE_ROOT_PATH than the public routes")
            .help(format!("write `{root}` in its `env` and before the paths of its probes")));
    }
    Ok(())
}

/// Refuses seeds in the container's `env` that list the service, but omit a part of its cluster.
/// They replace the generated seeds, so the cluster could split.
pub(super) fn check_seeds<'a>(
    system: &System<'a>,
    service: &Service<'a>,
    file: &str,
    container: &Value,
) -> Result<()> {
    let Some(variable) = env_entry(container, "GDD_MEM_SEED") else { return Ok(()) };
    let listed = text(&variable["value"]);
    if !listed.contains(&format!("{}{}", service.name, manifest::NODES)) {
        return Ok(());
    }
    let wanted = system.seeds(service, manifest::NODES);
    let is_listed = |seed: &str| listed.split(',').any(|item| item.trim() == seed);
    let missing: Vec<&str> = wanted.split(',').filter(|seed| !is_listed(seed)).collect();
    if missing.is_empty() {
        return Ok(());
    }
    Err(failure!("GDD_MEM_SEED in {file} omits seeds of the service's cluster")
        .help(format!("add `,{}` to its value there", missing.join(","))))
}

/// Returns the value of an entry of `env`, in which `$$` stands for `$`.
fn unescaped_value(variable: &Value) -> String {
    text(&variable["value"]).replace("$$", "$")
}

/// Warns of the settings that have no effect, because the container's `env` overrides them.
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
        let Some(variable) = env_entry(container, name) else { continue };
        // The manifest has the parsed form of a committed value.
        let parsed = if secret.contains_key(name) {
            None
        } else {
            fixed.iter().find(|(fixed_name, _)| fixed_name == name).map(|(_, value)| value)
        };
        let wanted = parsed.unwrap_or(&entry.value);
        if variable.get("valueFrom").is_some() || unescaped_value(variable) != *wanted {
            let parts = if parsed.is_some() { ", with the ports and probes" } else { "" };
            output::warning(format_args!(
                "{}: {name} has no effect, because {file} sets it in `env`; change it there{parts}",
                settings::location(entry)
            ));
        }
    }
}
