//! `doudou routes`, and the public routes of a profile for `compose` and `deploy`.

use std::time::Duration;

use doudou_text::yaml::Node;

use super::exposure::{host, warn_of_untrusted_proxy};
use super::kubernetes;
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
    let Routes { format, out, profile, upstream, web, listen, balancer } = arguments;
    if !matches!(format, Format::Nginx | Format::Traefik) && (web.is_some() || !upstream.is_empty())
    {
        return Err(failure!("--upstream and --web need `--format nginx` or `--format traefik`"));
    }
    if !matches!(format, Format::Nginx | Format::Traefik) && !balancer.is_empty() {
        return Err(failure!("--balancer needs `--format nginx` or `--format traefik`"));
    }
    if *format != Format::Nginx && listen.is_some() {
        return Err(failure!("--listen needs `--format nginx`"));
    }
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
            own_proxy(&system, &table, arguments)?.nginx(&listen)
        }
        Format::Traefik => {
            let proxy = own_proxy(&system, &table, arguments)?;
            if !proxy.balancers.is_empty() {
                output::note(format_args!(
                    "start Traefik with --entrypoints.NAME.forwardedheaders.trustedips={}",
                    proxy.balancers.join(",")
                ));
            }
            proxy.traefik()
        }
        Format::Kubernetes => {
            let mut documents = Vec::new();
            for service in exposing(&system, &table) {
                let namespace = service.settings.destination.namespace.as_deref();
                if table.has_rpcs(&service.package.name) {
                    let port = kubernetes::routes::grpc_entry(service);
                    output::note(format_args!("service/{} needs the port {port}", service.name));
                }
                let ports = [service.port(), kubernetes::routes::grpc_port(service)];
                let objects = kubernetes::routes::objects(&table, service, ports, namespace)?;
                documents.extend(objects.into_iter().map(|object| Node::from(object).to_yaml()));
            }
            documents.join("---\n")
        }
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

/// Reads the routes of the images: release builds for Linux, with the default features.
pub(super) fn table(system: &System<'_>) -> Result<Table> {
    Table::read(system.workspace, |package| {
        let service = system.services.iter().find(|service| service.package.id == package.id);
        let settings = &service.ok_or_else(|| failure!("{} is no service", package.name))?.settings;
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

fn exposing<'a>(system: &'a System<'a>, table: &'a Table) -> impl Iterator<Item = &'a Service<'a>> {
    system.services.iter().filter(|service| table.of(&service.package.name).next().is_some())
}

fn listing(table: &Table) -> String {
    let mut routes: Vec<_> = table.routes.iter().collect();
    routes.sort_by_key(|route| &route.path.text);
    let paths = routes.iter().map(|route| route.path.text.len()).max().unwrap_or(0);
    let packages = routes.iter().map(|route| route.package.len()).max().unwrap_or(0);
    let lines = routes.into_iter().map(
        |gateway::Route { verb, path, package, name, is_secured, is_rpc, .. }| {
            let verb = if *is_rpc { "gRPC" } else { verb };
            let access = if *is_secured { "credentials" } else { "anyone" };
            format!("{verb:6} {:paths$}  {package:packages$}  {access:11}  {name}\n", path.text)
        },
    );
    lines.collect()
}

/// Describes a proxy for any host name. `addresses` lists the replicas of a service.
pub(super) fn proxy<'a>(
    system: &'a System<'a>,
    table: &'a Table,
    web: Option<&str>,
    addresses: impl Fn(&Service<'_>) -> Vec<String>,
) -> Result<Proxy<'a>> {
    let web = web.map(proxies::address).transpose().context("--web")?;
    let numeric = |address: &String| address.replace("localhost:", "127.0.0.1:");
    let is_web = |address: &String| Some(numeric(address)) == web.as_ref().map(numeric);
    if let Some(service) =
        system.services.iter().find(|service| addresses(service).iter().any(is_web))
    {
        return proxies::refuse_as_web(&service.name);
    }
    let upstreams = exposing(system, table).map(|service| {
        let switch = service.settings.value("GDD_HEALTH_ENABLE").unwrap_or_default().to_lowercase();
        let has_check = !["off", "false", "f", "no", "0"].contains(&switch.trim());
        let path = format!("{}/go-doudou/health/ready", service.settings.config.route_root_path);
        let health = has_check.then_some((path, service.manage_port()));
        Upstream { package: &service.package.name, addresses: addresses(service), health }
    });
    Ok(Proxy { table, upstreams: upstreams.collect(), host: None, web, balancers: Vec::new() })
}

/// Describes a proxy that the user runs, and warns of the settings that the services lack for it.
fn own_proxy<'a>(
    system: &'a System<'a>,
    table: &'a Table,
    arguments: &Routes,
) -> Result<Proxy<'a>> {
    let names: Vec<_> = exposing(system, table).map(|service| &*service.package.name).collect();
    let mut replicas = Vec::new();
    for text in &arguments.upstream {
        let (name, list) =
            text.split_once('=').filter(|(name, _)| names.contains(name)).ok_or_else(|| {
                failure!("--upstream: `{text}` names no service with public routes")
                    .help(format!("write SERVICE=HOST:PORT for one of: {}", names.join(", ")))
            })?;
        for address in list.split(',') {
            replicas.push((
                name,
                proxies::address(address.trim()).context(format_args!("--upstream {text}"))?,
            ));
        }
    }
    let mut proxy = proxy(system, table, arguments.web.as_deref(), |service| {
        let own = replicas.iter().filter(|(name, _)| *name == service.package.name);
        let own: Vec<_> = own.map(|(_, address)| address.clone()).collect();
        if own.is_empty() { vec![format!("127.0.0.1:{}", service.port())] } else { own }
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
    let mut owners = std::collections::HashMap::new();
    for Upstream { package, addresses, .. } in &proxy.upstreams {
        if let Some(other) = addresses.iter().find_map(|address| owners.insert(address, package)) {
            return Err(failure!("{other} and {package} have the same address")
                .help("give each its own GDD_PORT or --upstream"));
        }
    }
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
