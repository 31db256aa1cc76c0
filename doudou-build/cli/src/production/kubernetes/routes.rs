//! The `HTTPRoute`s of a release.
//!
//! Two versions answer during a rollout, and a path may be public in only one of them. So a route
//! is withdrawn before the first new pod starts, and added after the last one is ready.
//!
//! gRPC uses `HTTPRoute`s too, because a Gateway may refuse a `GRPCRoute` with the same host name.
//! It has its own routes and port, so a Gateway without HTTP/2 to backends still serves the rest.

use std::fs;

use serde_json::{Value, json};

use super::documents::{SERVICE, id, items, name};
use super::kubectl::Kubectl;
use super::loaded::Manifest;
use crate::gateway::{self, Table};
use crate::outcome::{Context, Result, failure};
use crate::output;
use crate::production::exposure::{host, is_dns_name, warn_of_untrusted_proxy};
use crate::production::service::{GENERATED, Service, System};

const KIND: &str = "httproutes.gateway.networking.k8s.io";
/// The start of a comment that notes a public route.
pub(super) const COMMENT: &str = "# Public: ";
const SETTINGS: &str =
    "set DOUDOU_GATEWAY=NAMESPACE/NAME and DOUDOU_HOST=shop.example.com in the profile";

/// The `appProtocol` that makes a Gateway use HTTP/2 without TLS.
const H2C: &str = "kubernetes.io/h2c";
const GRPC_PORT: u16 = 50051;

/// The ports of a Kubernetes service to which the public routes lead.
#[derive(Clone, Copy)]
pub(in crate::production) struct BackendPorts {
    pub(in crate::production) http: u16,
    pub(in crate::production) grpc: u16,
}

/// Returns the port for gRPC in a new Kubernetes service. Its two ports must differ.
pub(in crate::production) fn grpc_port(service: &Service<'_>) -> u16 {
    if service.port() == GRPC_PORT { GRPC_PORT + 1 } else { GRPC_PORT }
}

/// Returns the declaration of that port, as YAML.
pub(in crate::production) fn grpc_entry(service: &Service<'_>) -> String {
    format!("{{ name: grpc, port: {}, targetPort: http, appProtocol: {H2C} }}", grpc_port(service))
}

/// Returns the objects that send a service's public routes to the ports of its Kubernetes service.
pub(in crate::production) fn objects(
    table: &Table,
    service: &Service<'_>,
    ports: BackendPorts,
    namespace: Option<&str>,
) -> Result<Vec<Value>> {
    let (Some(gateway), Some(host)) = (&service.settings.gateway, host(service)?) else {
        return Err(failure!("the routes of {} need a Gateway and a host name", service.name)
            .help(SETTINGS));
    };
    let parent = parent_reference(gateway)?;

    let (rpcs, routes): (Vec<_>, Vec<_>) =
        table.of(&service.package.name).partition(|route| route.is_rpc);
    let mut rules = gateway::kubernetes::rules(&routes, &service.name, ports.http);
    rules.extend(gateway::kubernetes::rules(&rpcs, &service.name, ports.grpc));
    let objects = (1..).zip(rules).map(|(number, rules)| {
        let name = format!("{}-public-{number}", service.name);
        let mut metadata = json!({"name": name, "labels": {SERVICE: service.name}});
        if let Some(namespace) = namespace {
            metadata["namespace"] = namespace.into();
        }
        json!({
            "apiVersion": "gateway.networking.k8s.io/v1",
            "kind": "HTTPRoute",
            "metadata": metadata,
            "spec": {"parentRefs": [parent], "hostnames": [host], "rules": rules},
        })
    });
    Ok(objects.collect())
}

/// Converts the value of `DOUDOU_GATEWAY` to an item of a route's `parentRefs`.
fn parent_reference(gateway: &str) -> Result<Value> {
    let is_valid = gateway.split('/').all(is_dns_name);
    let mut parent = match gateway.split('/').collect::<Vec<_>>()[..] {
        [name] if is_valid => json!({"name": name}),
        [namespace, name] if is_valid => json!({"namespace": namespace, "name": name}),
        [namespace, name, listener] if is_valid => {
            json!({"namespace": namespace, "name": name, "sectionName": listener})
        }
        _ => {
            return Err(failure!("DOUDOU_GATEWAY: `{gateway}` is not the name of a Gateway")
                .help("write NAME, NAMESPACE/NAME or NAMESPACE/NAME/LISTENER"));
        }
    };
    // The server would add these defaults, and a GitOps tool would then see a difference.
    parent["group"] = "gateway.networking.k8s.io".into();
    parent["kind"] = "Gateway".into();
    Ok(parent)
}

/// Returns the comments with which `push` notes the public routes of an image in its manifest.
pub(super) fn comments(table: &Table, service: &Service<'_>) -> String {
    let line = |route: &gateway::Route| format!("{COMMENT}{} {}\n", route.verb, route.path.text);
    table.of(&service.package.name).map(line).collect()
}

/// Returns the checked routes of a new release.
pub(super) fn prepare(
    system: &System<'_>,
    table: &Table,
    service: &Service<'_>,
    manifest: &Manifest,
) -> Result<Vec<Value>> {
    let kubectl = manifest.own_kubectl();
    let is_exposing = table.of(&service.package.name).next().is_some();
    if is_exposing && service.settings.gateway.is_none() && exist(&kubectl, &service.name) {
        let delete = kubectl.advice(&format!("delete httproutes -l {SERVICE}={}", service.name));
        return Err(failure!("{} is published, but the profile has no Gateway", service.name)
            .help(format!("{SETTINGS}, or withdraw its routes: {delete}")));
    }
    let objects = of_manifest(system, table, service, manifest)?;
    if !objects.is_empty() {
        // Fail before anything is changed if the cluster lacks the Gateway API.
        live(&kubectl, &service.name)?;
    }
    Ok(objects)
}

/// Returns the routes that lead to the image of a manifest. This needs no cluster.
pub(super) fn of_manifest(
    system: &System<'_>,
    table: &Table,
    service: &Service<'_>,
    manifest: &Manifest,
) -> Result<Vec<Value>> {
    let wanted = comments(table, service);
    if wanted.is_empty() {
        return Ok(Vec::new());
    }
    if service.settings.gateway.is_none() {
        output::note(format_args!(
            "to publish the exposed methods of {}, {SETTINGS}",
            service.name
        ));
        return Ok(Vec::new());
    }
    check_pushed(manifest, &wanted)?;
    let ports = backend_ports(table, service, manifest)?;
    let objects = objects(table, service, ports, manifest.own_kubectl().namespace())?;
    warn_of_untrusted_proxy(system, service);
    Ok(objects)
}

/// Refuses a route that `push` hasn't noted in the manifest: the image may still have the method
/// without the checks that were added with `#[expose]`. `wanted` is the result of [`comments`].
fn check_pushed(manifest: &Manifest, wanted: &str) -> Result<()> {
    let text = fs::read_to_string(&manifest.file).context(&manifest.file)?;
    // `push` notes the routes in the generated settings, which a manifest may lack.
    if !text.contains(GENERATED) {
        return Ok(());
    }
    let missing = wanted.lines().find(|comment| text.lines().all(|line| line != *comment));
    if let Some(comment) = missing
        && let Some((_, route)) = comment.split_once(": ")
    {
        return Err(failure!("{route} isn't public in the image of {}", manifest.file)
            .help("run `doudou push` first"));
    }
    Ok(())
}

/// Reads the ports of the Kubernetes service in a manifest.
fn backend_ports(
    table: &Table,
    service: &Service<'_>,
    manifest: &Manifest,
) -> Result<BackendPorts> {
    let backend_id = format!("service/{}", service.name);
    let backend = manifest.documents.iter().find(|document| id(document) == backend_id);
    let ports = || backend.into_iter().flat_map(|backend| items(&backend["spec"]["ports"]));
    let number = |port: &Value| u16::try_from(port["port"].as_u64()?).ok();

    let http = ports().find(|port| port["name"] == "http").or_else(|| ports().next());
    let Some(http) = http.and_then(number) else {
        return Err(failure!("{} has no {backend_id}", manifest.file)
            .help("add one: the public routes lead to it"));
    };
    let grpc = ports().find(|port| port["appProtocol"] == H2C).and_then(number);
    if grpc.is_none() && table.has_rpcs(&service.package.name) {
        let file = &manifest.file;
        return Err(failure!("{file}: {backend_id} has no port for the public gRPC methods")
            .help(format!("add this to its `ports`: {}", grpc_entry(service))));
    }
    Ok(BackendPorts { http, grpc: grpc.unwrap_or(http) })
}

/// Lists the `HTTPRoute`s of a service in the cluster.
fn live(kubectl: &Kubectl, service: &str) -> Result<Vec<Value>> {
    let json = kubectl.capture(&["get", KIND, "-l", &format!("{SERVICE}={service}"), "-o", "json"]);
    let json = json.map_err(|failure| {
        failure.help(
            "public routes need the Gateway API in the cluster, and the right to change HTTPRoutes",
        )
    })?;
    Ok(items(&json.parse::<Value>().unwrap_or_default()["items"]).cloned().collect())
}

/// Whether a service has routes, as far as the cluster tells.
pub(super) fn exist(kubectl: &Kubectl, service: &str) -> bool {
    live(kubectl, service).is_ok_and(|objects| !objects.is_empty())
}

/// Removes each live route that `next` doesn't have.
pub(super) fn withdraw(kubectl: &Kubectl, service: &str, next: &[Value]) -> Result<()> {
    let rules = next.iter().flat_map(|object| items(&object["spec"]["rules"]));
    let kept: Vec<_> = rules.flat_map(|rule| items(&rule["matches"])).collect();
    for object in live(kubectl, service)? {
        let mut rules: Vec<_> = items(&object["spec"]["rules"]).cloned().collect();
        for rule in &mut rules {
            let conditions = items(&rule["matches"]).filter(|condition| kept.contains(condition));
            let conditions: Value = conditions.cloned().collect();
            rule["matches"] = conditions;
        }
        // A rule without conditions would match every request.
        rules.retain(|rule| rule["matches"] != json!([]));
        if rules.is_empty() {
            kubectl.run(&["delete", KIND, name(&object)])?;
        } else if object["spec"]["rules"] != json!(rules) {
            let patch = json!({"spec": {"rules": rules}}).to_string();
            kubectl.capture(&["patch", KIND, name(&object), "--type=merge", "-p", &patch])?;
        }
    }
    Ok(())
}

/// Applies the routes of a release whose pods are ready.
pub(super) fn publish(kubectl: &Kubectl, service: &str, routes: &[Value]) -> Result<()> {
    let Some(first) = routes.first() else { return Ok(()) };
    kubectl.apply("routes.yaml", routes)?;
    for object in live(kubectl, service)? {
        if routes.iter().all(|route| name(route) != name(&object)) {
            kubectl.run(&["delete", KIND, name(&object)])?;
        }
    }
    let describe = kubectl.advice(&format!("describe httproute {}", name(first)));
    output::line(format_args!("To see whether the Gateway accepts the routes: {describe}"));
    Ok(())
}
