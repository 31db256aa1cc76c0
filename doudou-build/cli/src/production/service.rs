//! The services of a workspace in one profile: their names, their cluster and their environment.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use doudou_rt::Config;
use doudou_rt::config::Mode;
use doudou_text::dotenv;

use super::database;
use super::settings::{self, PRODUCTION, Settings};
use crate::arguments::production::Scope;
use crate::outcome::{Result, failure};
use crate::project::{Package, Workspace};
use crate::{files, output, tools};

/// The default gossip port. It is below the range that Linux assigns to outgoing connections.
const GOSSIP_PORT: u16 = 7946;
/// Minimum time for load balancers to notice that a pod is stopping.
const SHUTDOWN_DELAY: Duration = Duration::from_secs(5);
/// Seconds between the end of the service's own timeouts and the kill.
const MARGIN_SECONDS: u64 = 5;

/// The comment in a manifest before its generated settings.
pub(super) const GENERATED: &str = "# Start of the generated settings.";

/// Environment variables by name.
pub(super) type Variables = BTreeMap<String, String>;

/// The kind of workload that runs a service on Kubernetes.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Kind {
    /// Standalone pods.
    Deployment,
    /// Nodes of a cluster.
    StatefulSet,
}

pub(super) struct System<'a> {
    pub(super) workspace: &'a Workspace,
    pub(super) profile: String,
    pub(super) services: Vec<Service<'a>>,
}

pub(super) struct Service<'a> {
    pub(super) package: &'a Package,
    /// The name of its image and its resources: a DNS label.
    pub(super) name: String,
    pub(super) settings: Settings,
    /// Whether the command applies to this service. The others are only its peers.
    is_chosen: bool,
    /// Whether the workspace has other services.
    has_peers: bool,
}

impl Kind {
    pub(super) const ALL: [Self; 2] = [Self::Deployment, Self::StatefulSet];

    /// Returns kubectl's name of the kind.
    pub(super) fn name(self) -> &'static str {
        if self == Self::Deployment { "deployment" } else { "statefulset" }
    }

    /// Returns the path of a package's manifest.
    pub(super) fn path(self, package: &Package) -> PathBuf {
        package.folder().join(format!("{}_{}.yaml", package.name, self.name()))
    }
}

impl<'a> System<'a> {
    /// Reads the services that the options select, and their peers.
    pub(super) fn of_scope(workspace: &'a Workspace, scope: &Scope) -> Result<Self> {
        let chosen = if scope.all { None } else { Some(workspace.select(&scope.selection)?) };
        Self::read(workspace, chosen, scope.profile.as_deref(), PRODUCTION)
    }

    /// Reads all services. Without `chosen`, the command applies to each. A `requested` profile
    /// must have a file, unlike the `default` one.
    pub(super) fn read(
        workspace: &'a Workspace,
        chosen: Option<&'a Package>,
        requested: Option<&str>,
        default: &str,
    ) -> Result<Self> {
        let profile = requested.unwrap_or(default);
        // `.env.local` belongs to a developer.
        if profile.is_empty() || !dotenv::is_profile(profile) || profile == "local" {
            return Err(failure!("--env: `{profile}` can't be the name of a profile")
                .help("use letters, digits, `-` and `_`, as in `staging`"));
        }

        let is_chosen = |package: &Package| chosen.is_none_or(|chosen| chosen.name == package.name);
        let mut packages: Vec<&Package> = workspace.services().collect();
        // The chosen package is included even if the workspace doesn't count it as a service.
        if let Some(chosen) = chosen
            && packages.iter().all(|package| package.name != chosen.name)
        {
            packages.push(chosen);
        }

        let mut services: Vec<Service<'_>> = Vec::new();
        for package in &packages {
            let name = package.name.to_lowercase().replace('_', "-").trim_matches('-').to_owned();
            if let Some(other) = services.iter().find(|other| other.name == name) {
                let both = format!("{} and {}", other.package.name, package.name);
                return Err(failure!("{both} would both be deployed as `{name}`")
                    .help(format!("change the name in {}", files::shown(&package.manifest_path))));
            }
            let settings = Settings::read(workspace, package, profile)?;
            let is_chosen = is_chosen(package);
            let has_peers = packages.len() > 1;
            services.push(Service { package, name, settings, is_chosen, has_peers });
        }
        if services.is_empty() {
            return Err(failure!("the workspace has no service").help("add one: doudou new NAME"));
        }
        if profile != default && !services.iter().any(|service| service.settings.exists) {
            let file = files::shown(&workspace.root.join(format!(".env.{profile}")));
            return Err(failure!("there is no profile `{profile}`")
                .help(format!("create {file} with its settings")));
        }

        let system = Self { workspace, profile: profile.to_owned(), services };
        for service in system.chosen() {
            service.settings.warn();
            database::warn_of_missing_driver(service.package, &service.settings);
            database::warn_of_local_zone(workspace, service.package, &service.settings);
            let unread = service.package.folder().join(".env.production");
            if requested.is_none() && default == PRODUCTION && unread.is_file() {
                let file = files::shown(&unread);
                output::warning(format_args!("{file} is read only with `--env production`"));
            }
        }
        Ok(system)
    }

    pub(super) fn chosen(&self) -> impl Iterator<Item = &Service<'a>> {
        self.services.iter().filter(|service| service.is_chosen)
    }

    /// Returns a service and the other nodes of its cluster.
    pub(super) fn cluster<'s>(&'s self, service: &'s Service<'a>) -> Vec<&'s Service<'a>> {
        let is_peer = |other: &&Service<'_>| {
            other.name != service.name
                && other.joins_cluster()
                && other.settings.config.mem_cluster == service.settings.config.mem_cluster
        };
        [service].into_iter().chain(self.services.iter().filter(is_peer)).collect()
    }

    /// Returns `GDD_MEM_SEED`: the service's cluster, and the profile's seeds.
    /// A service's host is its name with `suffix`.
    pub(super) fn seeds(&self, service: &Service<'a>, suffix: &str) -> String {
        let peers = self.cluster(service).into_iter();
        let peers =
            output::list(peers.map(|peer| format!("{}{suffix}:{}", peer.name, peer.gossip_port())));
        let of_profile =
            service.settings.public.get("GDD_MEM_SEED").map_or("", |entry| &entry.value);
        let lists = [peers.as_str(), of_profile];
        let mut seeds = Vec::new();
        for seed in lists.iter().flat_map(|list| list.split(',')).map(str::trim) {
            if !seed.is_empty() && !seeds.contains(&seed) {
                seeds.push(seed);
            }
        }
        seeds.join(",")
    }

    /// Returns the variables of a container that are not secret.
    pub(super) fn environment(&self, service: &Service<'a>) -> Variables {
        let Settings { public, inherited, .. } = &service.settings;
        let defaults = [
            ("GDD_ENV", &*self.profile),
            ("GDD_LOG_FORMAT", "json"),
            ("GDD_MANAGE_ENABLE", "on"),
            ("GDD_RECORD", "on"),
        ];
        let mut variables: Variables =
            defaults.iter().map(|(name, value)| ((*name).into(), (*value).into())).collect();
        variables.extend(settings::values(inherited));
        variables.insert("GDD_SHUTDOWN_DELAY".into(), format!("{}s", service.shutdown_delay()));
        variables.extend(settings::values(public));
        variables
    }
}

impl Service<'_> {
    /// Whether the service is a node of a cluster. Without `GDD_MODE`, the services of a workspace
    /// are, as under `doudou run --all`.
    pub(super) fn joins_cluster(&self) -> bool {
        let Settings { public, inherited, config, .. } = &self.settings;
        match public.get("GDD_MODE").or(inherited.get("GDD_MODE")) {
            Some(entry) if !entry.value.is_empty() => config.mode == Mode::Micro,
            _ => self.has_peers,
        }
    }

    /// Returns the kind of workload to deploy. A Deployment without generated settings
    /// stays in use until `GDD_MODE` says otherwise.
    pub(super) fn kind(&self) -> Kind {
        let is_node = match dotenv::process("GDD_MODE").filter(|mode| !mode.trim().is_empty()) {
            Some(exported) => exported.trim().eq_ignore_ascii_case("micro"),
            None if self.has_plain_manifest(Kind::Deployment) => {
                self.settings.config.mode == Mode::Micro
            }
            None => self.joins_cluster(),
        };
        if is_node { Kind::StatefulSet } else { Kind::Deployment }
    }

    /// Whether a manifest exists and has no generated settings.
    pub(super) fn has_plain_manifest(&self, kind: Kind) -> bool {
        fs::read_to_string(kind.path(self.package)).is_ok_and(|text| !text.contains(GENERATED))
    }

    /// Returns the name of the generated `ConfigMap` in the manifests.
    pub(super) fn settings_name(&self) -> String {
        format!("{}-settings", self.name)
    }

    pub(super) fn port(&self) -> u16 {
        match self.settings.config.port {
            0 => Config::default().port,
            port => port,
        }
    }

    pub(super) fn manage_port(&self) -> Option<u16> {
        self.settings.config.manage_port.filter(|port| *port != 0)
    }

    pub(super) fn gossip_port(&self) -> u16 {
        match self.settings.config.mem_port {
            0 => GOSSIP_PORT,
            port => port,
        }
    }

    /// Returns the seconds between SIGTERM and the kill.
    pub(super) fn termination_seconds(&self) -> u64 {
        self.shutdown_delay() + seconds(self.settings.config.grace_timeout) + MARGIN_SECONDS
    }

    fn shutdown_delay(&self) -> u64 {
        seconds(self.settings.config.shutdown_delay.max(SHUTDOWN_DELAY))
    }
}

/// Returns the options that select the same services and profile in another command.
pub(super) fn options(scope: &Scope) -> String {
    let mut options = String::new();
    if scope.all {
        options += " --all";
    } else if let Some(package) = &scope.selection.package {
        options += &format!(" -p {}", tools::shell_word(package));
    }
    if let Some(profile) = &scope.profile {
        options += &format!(" --env {}", tools::shell_word(profile));
    }
    options
}

/// Rounds up to whole seconds.
fn seconds(time: Duration) -> u64 {
    time.as_secs() + u64::from(time.subsec_nanos() > 0)
}
