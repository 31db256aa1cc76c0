//! Writes new manifests from a service's settings.

use std::path::PathBuf;
use std::time::Duration;

use doudou_rt::Config;
use doudou_rt::config::Mode;

use crate::outcome::Result;
use crate::project::{Package, Workspace};
use crate::template::{fill, quoted, template};

/// The default gossip port. It is below the range that Linux assigns to outgoing connections.
const GOSSIP_PORT: u16 = 7946;
/// Minimum time for load balancers to notice that a pod is stopping.
const SHUTDOWN_DELAY: Duration = Duration::from_secs(5);
/// Seconds between the end of the service's own timeouts and the kill.
const MARGIN_SECONDS: u64 = 5;

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Kind {
    Deployment,
    StatefulSet,
}

impl Kind {
    pub(super) fn path(self, package: &Package) -> PathBuf {
        let kind = if self == Self::Deployment { "deployment" } else { "statefulset" };
        package.folder().join(format!("{}_{kind}.yaml", package.name))
    }
}

/// Returns the name of a package's image and resources: a DNS label.
pub(super) fn resource_name(package: &Package) -> String {
    package.name.to_lowercase().replace('_', "-").trim_matches('-').to_owned()
}

pub(super) fn render(
    kind: Kind,
    workspace: &Workspace,
    package: &Package,
    image: &str,
) -> Result<String> {
    let (config, name) = (package.settings()?, resource_name(package));
    let port = if config.port == 0 { Config::default().port } else { config.port };
    let seconds = |time: Duration| time.as_secs() + u64::from(time.subsec_nanos() > 0);
    let delay = seconds(config.shutdown_delay.max(SHUTDOWN_DELAY));
    let grace = seconds(config.grace_timeout);
    let root = config.route_root_path.as_str();
    let manage_port = config.manage_port.filter(|port| *port != 0);
    let gossip = gossip_port(&config).to_string();

    let mut ports = vec![format!("name: http, containerPort: {port}")];
    ports.extend(manage_port.map(|port| format!("name: manage, containerPort: {port}")));
    let mut variables = vec![
        ("GDD_PORT", port.to_string()),
        ("GDD_MANAGE_PORT", manage_port.map(|port| port.to_string()).unwrap_or_default()),
        ("GDD_ROUTE_ROOT_PATH", root.to_owned()),
        ("GDD_SERVICE_NAME", config.service_name.clone()),
        ("GDD_LOG_FORMAT", "json".to_owned()),
        ("GDD_SHUTDOWN_DELAY", format!("{delay}s")),
        ("GDD_GRACE_TIMEOUT", format!("{grace}s")),
    ];
    for name in ["DB_SYNC", "DB_PREFIX", "DB_TIMEOUT_MS"] {
        variables.extend(package.variable(name)?.map(|value| (name, value)));
    }
    let mut environment = Vec::new();
    if kind == Kind::StatefulSet {
        ports.push(format!("name: gossip-udp, containerPort: {gossip}, protocol: UDP"));
        ports.push(format!("name: gossip-tcp, containerPort: {gossip}, protocol: TCP"));
        // The pod's address, because its DNS name may not resolve yet when it starts.
        environment.push(
            "name: GDD_MEM_HOST, valueFrom: { fieldRef: { fieldPath: status.podIP } }".to_owned(),
        );
        variables.extend([
            ("GDD_MODE", "micro".to_owned()),
            ("GDD_MEM_CLUSTER", config.mem_cluster.clone()),
            ("GDD_MEM_PORT", gossip.clone()),
            ("GDD_MEM_SEED", seeds(workspace, package, &config)?),
        ]);
    }
    for (name, value) in variables.iter().filter(|(_, value)| !value.is_empty()) {
        // Kubernetes expands `$(NAME)` in values.
        environment.push(format!("name: {name}, value: {}", quoted(&value.replace('$', "$$"))));
    }

    let items = |items: &[String]| -> String {
        items.iter().map(|item| format!("\n            - {{ {item} }}")).collect()
    };
    let template = match kind {
        Kind::Deployment => template!("kubernetes/deployment.yaml"),
        Kind::StatefulSet => template!("kubernetes/statefulset.yaml"),
    };
    // kubectl reads YAML 1.1, in which these words are not strings.
    let is_keyword =
        ["y", "n", "yes", "no", "on", "off", "true", "false", "null"].contains(&&*name);
    Ok(fill(
        &[template, template!("kubernetes/shared.yaml")].concat(),
        &[
            ("name", &if is_keyword { quoted(&name) } else { name.clone() }),
            ("nodes", &format!("{name}-nodes")),
            ("image", image),
            ("port", &port.to_string()),
            ("gossip", &gossip),
            ("ports", &items(&ports)),
            ("environment", &items(&environment)),
            ("termination", &(delay + grace + MARGIN_SECONDS).to_string()),
            ("root", root),
            ("probe_port", if manage_port.is_some() { "manage" } else { "http" }),
        ],
    ))
}

fn gossip_port(config: &Config) -> u16 {
    if config.mem_port == 0 { GOSSIP_PORT } else { config.mem_port }
}

/// Lists the headless services of this package and of the workspace's other nodes of its cluster.
fn seeds(workspace: &Workspace, package: &Package, config: &Config) -> Result<String> {
    let seed = |package, config: &Config| {
        format!("{}-nodes:{}", resource_name(package), gossip_port(config))
    };
    let mut seeds = vec![seed(package, config)];
    for other in workspace.services().filter(|other| other.name != package.name) {
        let settings = other.settings()?;
        if settings.mode == Mode::Micro && settings.mem_cluster == config.mem_cluster {
            seeds.push(seed(other, &settings));
        }
    }
    Ok(seeds.join(","))
}
