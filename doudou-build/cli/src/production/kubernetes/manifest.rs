//! Writes new manifests, and keeps the image and the generated settings of existing ones current.

use std::ops::Range;
use std::path::PathBuf;

use doudou_text::yaml::Node;
use serde_json::json;

use super::image_edit::replace_image;
use super::routes;
use crate::files::{self, TextFile};
use crate::gateway::Table;
use crate::outcome::Result;
use crate::output;
use crate::production::service::{GENERATED, Kind, Service, System, Variables};
use crate::production::settings::PRODUCTION;
use crate::template::{fill, quoted, template};

/// The secret with the key that all nodes of a namespace share.
pub(super) const GOSSIP_SECRET: &str = "doudou-gossip";
/// The suffix of the headless service that lists the nodes of a service.
pub(super) const NODES: &str = "-nodes";
/// The comment after the generated settings.
const END: &str = "# End of the generated settings.";

/// A pending change of a manifest.
pub(in crate::production) enum Edit {
    Create(PathBuf, String),
    Update(TextFile),
}

impl Edit {
    pub(in crate::production) fn save(self) -> Result<()> {
        match self {
            Self::Create(path, text) => {
                files::write(&path, &text)?;
                output::line(format_args!("Created {}", files::shown(&path)));
            }
            Self::Update(file) => {
                let path = file.path.clone();
                let before = file.text.clone();
                file.save()?;
                let is_changed = TextFile::read(&path)?.text != before;
                let verb = if is_changed { "Updated" } else { "No change in" };
                output::line(format_args!("{verb} {}", files::shown(&path)));
            }
        }
        Ok(())
    }
}

/// Plans the changes that point both manifests of a service to an image.
pub(in crate::production) fn plan<'a>(
    system: &System<'a>,
    table: &Table,
    service: &Service<'a>,
    image: &str,
) -> Result<Vec<Edit>> {
    Kind::ALL.into_iter().map(|kind| plan_edit(system, table, service, kind, image)).collect()
}

/// Plans the creation or the update of one manifest.
fn plan_edit<'a>(
    system: &System<'a>,
    table: &Table,
    service: &Service<'a>,
    kind: Kind,
    image: &str,
) -> Result<Edit> {
    let path = kind.path(service.package);
    let settings = config_map(system, table, service, kind);
    if !path.exists() {
        return Ok(Edit::Create(path, render(table, service, kind, image, &settings)));
    }

    let mut file = TextFile::read(&path)?;
    if let Some(range) = generated_range(&file.text) {
        let old = &file.text[range.clone()];
        // The first line names the profile that wrote the settings.
        let is_same_profile = old.lines().next() == settings.lines().next();
        let new = if system.profile == PRODUCTION || is_same_profile {
            settings
        } else {
            // Another profile's push changes only the routes, which belong to the image.
            with_routes(old, &routes::comments(table, service))
        };
        file.replace(range, new.trim_end());
    }
    replace_image(&mut file, &service.name, image)?;
    Ok(Edit::Update(file))
}

/// Returns the place of the generated settings in a manifest, including both marker comments.
fn generated_range(text: &str) -> Option<Range<usize>> {
    let start = text.find(GENERATED)?;
    let length = text[start..].find(END)? + END.len();
    Some(start..start + length)
}

/// Returns generated settings in which `comments` replace the comments that note public routes.
fn with_routes(settings: &str, comments: &str) -> String {
    let mut text = String::new();
    for line in settings.lines() {
        if !line.starts_with(routes::COMMENT) && line != END {
            text.push_str(line);
            text.push('\n');
        }
    }
    text + comments + END
}

/// Returns the data of the generated `ConfigMap`.
pub(super) fn settings<'a>(system: &System<'a>, service: &Service<'a>, kind: Kind) -> Variables {
    let mut variables = system.environment(service);
    // The manifest sets these itself.
    variables.retain(|name, _| !["GDD_MODE", "GDD_MEM_PORT"].contains(&&**name));
    variables.retain(|name, _| fixed(service, kind).iter().all(|(fixed, _)| fixed != name));
    if kind == Kind::StatefulSet {
        variables.insert("GDD_MEM_SEED".to_owned(), system.seeds(service, NODES));
        // A pod that hasn't joined gets no calls, so a rollout must wait for it. The only service of
        // a cluster has no callers, and a single pod of it would wait at each start.
        if system.cluster(service).len() > 1 {
            variables.entry("GDD_MEM_JOIN_WAIT".to_owned()).or_insert_with(|| "30s".to_owned());
        }
    }
    variables
}

/// Returns the variables that other parts of a manifest depend on. An empty value is the default.
pub(super) fn fixed(service: &Service<'_>, kind: Kind) -> Vec<(&'static str, String)> {
    let mut variables = vec![
        ("GDD_PORT", service.port().to_string()),
        ("GDD_MANAGE_PORT", service.manage_port().map_or_default(|port| port.to_string())),
        ("GDD_ROUTE_ROOT_PATH", service.settings.config.route_root_path.as_str().to_owned()),
    ];
    if kind == Kind::StatefulSet {
        variables.push(("GDD_MODE", "micro".to_owned()));
        variables.push(("GDD_MEM_PORT", service.gossip_port().to_string()));
    }
    variables
}

/// Returns the generated part of a manifest: the `ConfigMap`, between its marker comments.
fn config_map<'a>(system: &System<'a>, table: &Table, service: &Service<'a>, kind: Kind) -> String {
    let data = Node::from(json!({"data": settings(system, service, kind)})).to_yaml();
    let routes = routes::comments(table, service);
    let secret = output::list(service.settings.confidential());
    let secret = if secret.is_empty() { secret } else { format!("# From the Secret: {secret}\n") };
    format!(
        "{GENERATED} Change them in .env.{}.\n{secret}\
         apiVersion: v1\nkind: ConfigMap\nmetadata: {{ name: {} }}\n{data}{routes}{END}\n",
        system.profile,
        service.settings_name()
    )
}

/// Returns a new manifest. `settings` is its generated part.
pub(super) fn render(
    table: &Table,
    service: &Service<'_>,
    kind: Kind,
    image: &str,
    settings: &str,
) -> String {
    // kubectl reads YAML 1.1, in which these words are not strings.
    let keywords = ["y", "n", "yes", "no", "on", "off", "true", "false", "null"];
    let name = &service.name;
    let name = if keywords.contains(&&**name) { quoted(name) } else { name.clone() };
    let port = service.port();
    let manage_port = service.manage_port();
    let gossip = service.gossip_port();

    let mut ports = vec![format!("name: http, containerPort: {port}")];
    ports.extend(manage_port.map(|port| format!("name: manage, containerPort: {port}")));
    let mut sources = vec![format!("configMapRef: {{ name: {} }}", service.settings_name())];
    let mut environment = Vec::new();
    for (name, value) in fixed(service, kind) {
        // Kubernetes expands `$(NAME)` in values.
        environment.push(format!("name: {name}, value: {}", quoted(&value.replace('$', "$$"))));
    }
    if kind == Kind::StatefulSet {
        ports.push(format!("name: gossip-udp, containerPort: {gossip}, protocol: UDP"));
        ports.push(format!("name: gossip-tcp, containerPort: {gossip}, protocol: TCP"));
        sources.push(format!("secretRef: {{ name: {GOSSIP_SECRET} }}"));
        // The pod's address, because its DNS name may not resolve yet when it starts.
        environment.push(
            "name: GDD_MEM_HOST, valueFrom: { fieldRef: { fieldPath: status.podIP } }".to_owned(),
        );
    }
    sources.push(format!("secretRef: {{ name: {name} }}"));

    let items = |items: &[String]| -> String {
        items.iter().map(|item| format!("\n            - {{ {item} }}")).collect()
    };
    let template = match kind {
        Kind::Deployment => template!("kubernetes/deployment.yaml"),
        Kind::StatefulSet => template!("kubernetes/statefulset.yaml"),
    };
    let has_rpcs = table.has_rpcs(&service.package.name);
    let grpc = if has_rpcs { format!(", {}", routes::grpc_entry(service)) } else { String::new() };
    fill(
        &[template, template!("kubernetes/shared.yaml")].concat(),
        &[
            ("name", &name),
            ("nodes", &format!("{}{NODES}", service.name)),
            ("settings", settings),
            ("image", image),
            ("port", &port.to_string()),
            ("grpc", &grpc),
            ("gossip", &gossip.to_string()),
            ("ports", &items(&ports)),
            ("sources", &items(&sources)),
            ("environment", &items(&environment)),
            ("termination", &service.termination_seconds().to_string()),
            ("root", service.settings.config.route_root_path.as_str()),
            ("probe_port", if manage_port.is_some() { "manage" } else { "http" }),
        ],
    )
}
