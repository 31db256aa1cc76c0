//! `doudou routes`, and the public routes of a profile for `compose` and `deploy`.

use std::collections::HashMap;
use std::time::Duration;

use doudou_text::yaml::Node;

use super::exposure::{host, warn_of_untrusted_proxy};
use super::kubernetes;
use super::kubernetes::routes::BackendPorts;
use super::service::{Service, System};
use super::settings::PRODUCTION;
use crate::arguments::gateway::{Format, Routes};
use crate::gateway::proxies::{self, Proxy, Upstream};
use crate::gateway::{self, Table, forwarding};
use crate::outcome::{Context, Result, failure};
use crate::project::Workspace;
use crate::{files, output};

/// The time that a proxy needs to notice a replica that stops or returns, with a margin.
const SHUTDOWN_DELAY: Duration = Duration::from_secs(3);

pub(super) fn routes(arguments: &Routes) -> Result<()> {
    check_options(arguments)?;
    let Routes { format, out, profile, listen, .. } = arguments;
    let workspace = Workspace::load()?;
    let system = System::read(&workspace, None, profile.as_deref(), PRODUCTION)?;
    let table = table(&system)?;
    if table.routes.is_empty() {
        return Err(gateway::nothing_exposed());
    }
    let text = match format {
        Format::Table => listing(&table),
        Format::Nginx => {
            let mut listen = listen.clone().unwrap_or_else(|| gateway::PORT.to_string());
            if listen.parse::<u16>().is_err() {
                listen = proxies::address(&listen).context("--listen")?;
            }
            if table.routes.iter().any(|route| route.is_rpc) {
                output::note("gRPC callers need HTTP/2; the end of the file says how to enable it");
            }
            user_proxy(&system, &table, arguments)?.nginx(&listen)
        }
        Format::Traefik => {
            let proxy = user_proxy(&system, &table, arguments)?;
            if !proxy.balancers.is_empty() {
                output::note(format_args!(
                    "start Traefik with --entrypoints.NAME.forwardedheaders.trustedips={}",
                    proxy.balancers.join(",")
                ));
            }
            proxy.traefik()
        }
        Format::Kubernetes => kubernetes_yaml(&system, &table)?,
        Format::Openapi => table.document()?,
        Format::Html => doudou_rt::documentation_page(&table.document()?),
        Format::Typescript => table.api()?.typescript(None).context("can't write the client")?,
    };
    match out {
        Some(file) => files::write(file, &format!("{}\n", text.trim_end()))?,
        None => output::line(text.trim_end()),
    }
    Ok(())
}

/// Refuses the options that don't apply to the chosen format.
fn check_options(arguments: &Routes) -> Result<()> {
    let Routes { format, upstream, web, listen, balancer, .. } = arguments;
    let is_proxy = matches!(format, Format::Nginx | Format::Traefik);
    if !is_proxy && (web.is_some() || !upstream.is_empty()) {
        return Err(failure!("--upstream and --web need `--format nginx` or `--format traefik`"));
    }
    if !is_proxy && !balancer.is_empty() {
        return Err(failure!("--balancer needs `--format nginx` or `--format traefik`"));
    }
    if *format != Format::Nginx && listen.is_some() {
        return Err(failure!("--listen needs `--format nginx`"));
    }
    Ok(())
}

/// Returns the `HTTPRoute`s of all services, as YAML documents.
fn kubernetes_yaml<'a>(system: &'a System<'a>, table: &'a Table) -> Result<String> {
    let mut documents = Vec::new();
    for service in exposing(system, table) {
        let namespace = service.settings.destination.namespace.as_deref();
        if table.has_rpcs(&service.package.name) {
            let port = kubernetes::routes::grpc_entry(service);
            output::note(format_args!("service/{} needs the port {port}", service.name));
        }
        let ports =
            BackendPorts { http: service.port(), grpc: kubernetes::routes::grpc_port(service) };
        let objects = kubernetes::routes::objects(table, service, ports, namespace)?;
        documents.extend(objects.into_iter().map(|object| Node::from(object).to_yaml()));
    }
    Ok(documents.join("---\n"))
}

/// Reads the routes of the images: release builds for Linux, with the default features.
pub(super) fn table(system: &System<'_>) -> Result<Table> {
    Table::read(system.workspace, |package| {
        let service = system.services.iter().find(|service| service.package.id == package.id);
        let Some(Service { settings, .. }) = service else {
            return Err(failure!("{} is no service", package.name));
        };
        if let Some(entry) = settings.secret.get("GDD_ROUTE_ROOT_PATH") {
            return Err(failure!(
                "{}: the public routes can't depend on a secret",
                super::settings::location(entry)
            )
            .help("set GDD_ROUTE_ROOT_PATH in the service's .env"));
        }
        Ok((settings.config.clone(), gateway::target("unix", "linux")))
    })
}

/// Lists the services that have public routes.
fn exposing<'a>(system: &'a System<'a>, table: &'a Table) -> impl Iterator<Item = &'a Service<'a>> {
    system.services.iter().filter(|service| table.of(&service.package.name).next().is_some())
}

/// Formats the routes in aligned columns, sorted by path.
fn listing(table: &Table) -> String {
    let mut routes: Vec<_> = table.routes.iter().collect();
    routes.sort_by_key(|route| &route.path.text);
    let path_width = routes.iter().map(|route| route.path.text.len()).max().unwrap_or(0);
    let package_width = routes.iter().map(|route| route.package.len()).max().unwrap_or(0);

    let mut text = String::new();
    for route in routes {
        let verb = if route.is_rpc { "gRPC" } else { route.verb };
        let access = if route.is_secured { "credentials" } else { "anyone" };
        text += &format!(
            "{verb:6} {:path_width$}  {:package_width$}  {access:11}  {}\n",
            route.path.text, route.package, route.name
        );
    }
    text
}

/// Describes a proxy for any host name. `addresses` lists the replicas of a service.
pub(super) fn proxy<'a>(
    system: &'a System<'a>,
    table: &'a Table,
    web: Option<&str>,
    addresses: impl Fn(&Service<'_>) -> Vec<String>,
) -> Result<Proxy<'a>> {
    let web = web.map(proxies::address).transpose().context("--web")?;
    if let Some(web) = &web {
        let numeric = |address: &str| address.replace("localhost:", "127.0.0.1:");
        for service in &system.services {
            if addresses(service).iter().any(|address| numeric(address) == numeric(web)) {
                return proxies::refuse_as_web(&service.name);
            }
        }
    }

    let upstreams = exposing(system, table).map(|service| Upstream {
        package: &service.package.name,
        addresses: addresses(service),
        health: readiness_check(service),
    });
    Ok(Proxy { table, upstreams: upstreams.collect(), host: None, web, balancers: Vec::new() })
}

/// Returns the path of a service's readiness check and its management port, if the check is on.
fn readiness_check(service: &Service<'_>) -> Option<(String, Option<u16>)> {
    let switch = service.settings.value("GDD_HEALTH_ENABLE").unwrap_or_default().to_lowercase();
    if ["off", "false", "f", "no", "0"].contains(&switch.trim()) {
        return None;
    }
    let path = format!("{}/go-doudou/health/ready", service.settings.config.route_root_path);
    Some((path, service.manage_port()))
}

/// Describes a proxy that the user runs, and warns of the settings that the services lack for it.
fn user_proxy<'a>(
    system: &'a System<'a>,
    table: &'a Table,
    arguments: &Routes,
) -> Result<Proxy<'a>> {
    let names: Vec<_> = exposing(system, table).map(|service| &*service.package.name).collect();
    let replicas = parse_upstreams(&arguments.upstream, &names)?;
    let mut proxy = proxy(system, table, arguments.web.as_deref(), |service| {
        match replicas.get(&service.package.name) {
            Some(addresses) => addresses.clone(),
            None => vec![format!("127.0.0.1:{}", service.port())],
        }
    })?;
    for text in &arguments.balancer {
        proxy.balancers.push(forwarding::network(text).context(format_args!("--balancer {text}"))?);
    }
    if proxy.balancers.is_empty() {
        output::note(
            "the proxy replaces or removes forwarding headers such as X-Forwarded-Prefix; if a \
             load balancer in front of it sets them, name it with --balancer",
        );
    }
    check_distinct_addresses(&proxy.upstreams)?;

    let mut hosts = Vec::new();
    for service in exposing(system, table) {
        hosts.push(host(service)?);
        warn_of_untrusted_proxy(system, service);
        if service.settings.config.shutdown_delay < SHUTDOWN_DELAY {
            output::warning(format_args!(
                "a restart of {} can lose requests: set GDD_SHUTDOWN_DELAY={SHUTDOWN_DELAY:?} in .env.{}",
                service.name, system.profile
            ));
        }
    }
    proxy.host = hosts.pop().flatten();
    if hosts.iter().any(|host| *host != proxy.host) {
        return Err(failure!("the services differ in DOUDOU_HOST")
            .help(format!("set it once, in the workspace's .env.{}", system.profile)));
    }
    Ok(proxy)
}

/// Parses the values of `--upstream` into the addresses of each package. `names` are the packages
/// with public routes.
fn parse_upstreams(values: &[String], names: &[&str]) -> Result<HashMap<String, Vec<String>>> {
    let mut replicas: HashMap<String, Vec<String>> = HashMap::new();
    for text in values {
        let Some((name, list)) = text.split_once('=').filter(|(name, _)| names.contains(name))
        else {
            return Err(failure!("--upstream: `{text}` names no service with public routes")
                .help(format!("write SERVICE=HOST:PORT for one of: {}", names.join(", "))));
        };
        for address in list.split(',') {
            let address =
                proxies::address(address.trim()).context(format_args!("--upstream {text}"))?;
            replicas.entry(name.to_owned()).or_default().push(address);
        }
    }
    Ok(replicas)
}

fn check_distinct_addresses(upstreams: &[Upstream<'_>]) -> Result<()> {
    let mut owners = HashMap::new();
    for Upstream { package, addresses, .. } in upstreams {
        for address in addresses {
            if let Some(other) = owners.insert(address, package) {
                return Err(failure!("{other} and {package} have the same address")
                    .help("give each its own GDD_PORT or --upstream"));
            }
        }
    }
    Ok(())
}
