//! The public routes of a workspace, read from its source, and their forms for proxies.
//!
//! No path is rewritten: a service's root path is its prefix. Each proxy also sets [`HEADER`], on
//! which the service itself refuses its private routes.

mod conflicts;
pub(crate) mod forwarding;
pub(crate) mod kubernetes;
mod nginx;
mod pattern;
pub(crate) mod proxies;
mod traefik;

use std::collections::BTreeSet;
use std::fs;

use doudou_build::OpenApiVersion;
use doudou_build::model::Method;
use doudou_build::tooling::{Member, PublicApi};
use doudou_rt::Config;
use doudou_rt::http::{self, HeaderMap};
use regex::Regex;

use crate::outcome::{Failure, Result, failure};
use crate::project::{Declared, Package, Workspace, has_service};
use crate::{files, output};
pub(crate) use pattern::{Escapes, Pattern};

/// The default port of the public address.
pub(crate) const PORT: u16 = 8080;
/// The header that marks a request of the public address.
pub(crate) const HEADER: &str = "x-doudou-public";
/// The header in which a CORS preflight names the method that it asks for.
pub(crate) const PREFLIGHT_METHOD: &str = "Access-Control-Request-Method";
const TOOL_METADATA: &str = "/.well-known/oauth-protected-resource";

/// The services that expose methods, and their routes.
#[derive(Default)]
pub(crate) struct Table {
    servers: Vec<Server>,
    /// The public routes. The first match wins.
    pub(crate) routes: Vec<Route>,
}

/// The services of one package.
struct Server {
    package: String,
    version: String,
    root: String,
    services: Vec<Declared>,
}

#[derive(Clone)]
pub(crate) struct Route {
    pub(crate) package: String,
    pub(crate) verb: &'static str,
    /// The path, with the root path.
    pub(crate) path: Pattern,
    /// `Trait::method`, or a description of a route that the runtime adds.
    pub(crate) name: String,
    /// Whether a caller needs credentials.
    pub(crate) is_secured: bool,
    /// Whether the path is that of a gRPC method, which needs HTTP/2.
    pub(crate) is_rpc: bool,
    pub(crate) is_public: bool,
    /// The name of the trait; empty for a route that the runtime adds.
    service: String,
    /// The line that declares it, as `file:line:column`.
    location: String,
}

impl Route {
    /// Returns the methods that a proxy passes. `OPTIONS` is for CORS.
    pub(crate) fn methods(&self) -> Vec<&'static str> {
        if self.verb == "GET" { vec!["GET", "HEAD", "OPTIONS"] } else { vec![self.verb, "OPTIONS"] }
    }
}

/// Returns the method by which a request is routed. A CORS preflight follows the one that it asks for.
pub(crate) fn routed_method<'a>(method: &'a http::Method, headers: &'a HeaderMap) -> &'a str {
    match headers.get(PREFLIGHT_METHOD).and_then(|asked| asked.to_str().ok()) {
        Some(asked) if method == http::Method::OPTIONS => asked,
        _ => method.as_str(),
    }
}

/// Returns the HTTP routes of the methods that a package serves below `root`, public or not.
pub(crate) fn method_routes(package: &Package, root: String) -> Result<Vec<Route>> {
    let mut routes = Server::read(package, root, &[])?.routes(package)?;
    routes.retain(|route| !route.is_rpc && !route.service.is_empty());
    Ok(routes)
}

/// Whether a package may expose a method. The others aren't read, so their build scripts may do
/// what this command can't interpret.
pub(crate) fn is_marked(package: &Package) -> bool {
    let mark = Regex::new(r"\[\s*(cfg_attr[^\]]*,\s*)?expose\s*[\](),]");
    let has_mark = |text: String| mark.as_ref().is_ok_and(|mark| mark.is_match(&text));
    let sources = files::rust_files(package.declarations().folder());
    has_service(package.folder()) && sources.iter().flat_map(fs::read_to_string).any(has_mark)
}

impl Table {
    /// Reads and checks the routes. `build` returns the settings of a service, and the `cfg`
    /// options that it is compiled with.
    pub(crate) fn read(
        workspace: &Workspace,
        build: impl Fn(&Package) -> Result<(Config, Vec<String>)>,
    ) -> Result<Self> {
        let mut table = Self::default();
        for package in workspace.packages.iter().filter(|package| is_marked(package)) {
            let name = &package.name;
            if workspace.services().all(|service| service.id != package.id) {
                output::warning(format_args!(
                    "{name} has no program, so its `#[expose]` has no effect: declare the trait in \
                     the package that serves it"
                ));
                continue;
            }
            let (config, options) = build(package)?;
            let server = Server::read(package, config.route_root_path.to_string(), &options)?;
            let routes = server.routes(package)?;
            if !routes.iter().any(|route| route.is_public) {
                continue;
            }
            if !config.tls_cert.as_os_str().is_empty() {
                return Err(failure!(
                    "{name} has GDD_TLS_CERT, but the public address calls it over HTTP"
                )
                .help("remove the setting, and give the certificate to the proxy"));
            }
            table.routes.extend(routes);
            table.servers.push(server);
        }
        conflicts::check(&table.routes)?;
        table.routes.retain(|route| route.is_public);
        // Paths without parameters come first.
        table.routes.sort_by_key(|route| !route.path.is_literal());
        Ok(table)
    }

    /// Returns the public routes of a package.
    pub(crate) fn of<'a>(&'a self, package: &'a str) -> impl Iterator<Item = &'a Route> {
        self.routes.iter().filter(move |route| route.package == package)
    }

    /// Whether a package has a public gRPC method.
    pub(crate) fn has_rpcs(&self, package: &str) -> bool {
        self.of(package).any(|route| route.is_rpc)
    }

    /// Merges the services. The title doesn't use the folder's name, which differs between checkouts.
    pub(crate) fn api(&self) -> Result<PublicApi> {
        let members: Vec<_> = self.servers.iter().flat_map(Server::members).collect();
        let title = output::list(self.servers.iter().map(|server| &server.package));
        let mut versions: Vec<_> = self.servers.iter().map(|server| &server.version).collect();
        versions.dedup();
        PublicApi::merge(&title, &output::list(versions), &members)
            .map_err(|error| failure!("{error}"))
    }

    /// Returns the document of the public API: OpenAPI 3.1 if all services use that, else 3.0.
    pub(crate) fn document(&self) -> Result<String> {
        let mut services = self.servers.iter().flat_map(|server| &server.services);
        let all_use_3_1 = services.all(|service| service.document.contains("\"openapi\": \"3.1"));
        let version = if all_use_3_1 { OpenApiVersion::V3_1 } else { OpenApiVersion::V3_0 };
        Ok(self.api()?.document(version))
    }
}

impl Server {
    /// Reads the services of a package as they are with these `cfg` options.
    fn read(package: &Package, root: String, options: &[String]) -> Result<Self> {
        let mut services = Declared::read_with(package.folder(), None, options)?;
        services.retain(|service| service.has_server);
        Ok(Self { package: package.name.clone(), version: package.version.clone(), root, services })
    }

    fn members(&self) -> impl Iterator<Item = Member<'_>> {
        let Self { package, root, services, .. } = self;
        services.iter().map(move |declared| Member { package, root, service: &declared.model })
    }

    /// Returns the public and the private routes.
    fn routes(&self, package: &Package) -> Result<Vec<Route>> {
        let root = &self.root;
        let folder = files::shown(package.folder());
        let mut routes = Vec::new();
        let mut tools = Vec::new();
        let mut mcp_location = None;
        for (member, declared) in self.members().zip(&self.services) {
            if mcp_location.is_none()
                && let Some(method) = member.exposes_tools()
            {
                mcp_location = Some(locate(declared, method, &folder));
            }
            let rpc_paths = match &declared.proto {
                Some(file) => {
                    let (proto, _diagnostics) = file.generate(declared)?;
                    proto.paths
                }
                None => Vec::new(),
            };

            for method in &declared.model.methods {
                let route = self.http_route(declared, method, &folder);
                // The server takes its root path alone for `/`.
                if method.path.segments.is_empty() && !root.is_empty() {
                    routes.push(Route { path: Pattern::new(root.clone()), ..route.clone() });
                }
                if let Some((_, path)) = rpc_paths.iter().find(|(name, _)| *name == method.name) {
                    // Many gRPC clients can't add a prefix, so the server answers with and without.
                    for prefix in BTreeSet::from(["", root.as_str()]) {
                        let path = Pattern::new(format!("{prefix}{path}"));
                        routes.push(Route { verb: "POST", path, is_rpc: true, ..route.clone() });
                    }
                }
                if method.tool.is_some() {
                    tools.push(route.clone());
                }
                routes.push(route);
            }
        }

        for rest in ["", "/", "/{*page}"] {
            let path = format!("{root}/go-doudou{rest}");
            routes.push(self.built_in(conflicts::ANY, path, "the management pages"));
        }
        routes.extend(self.tool_routes(&tools, mcp_location)?);
        Ok(routes)
    }

    /// Returns the route that a method declares. `folder` is the package's, as messages show it.
    fn http_route(&self, declared: &Declared, method: &Method, folder: &str) -> Route {
        let service = &declared.model.name;
        Route {
            package: self.package.clone(),
            verb: method.verb.as_str(),
            path: Pattern::new(format!("{}{}", self.root, method.path)),
            name: format!("{service}::{}", method.name),
            is_secured: !method.security.is_empty() && !method.anonymous,
            is_public: method.is_exposed(),
            is_rpc: false,
            service: service.clone(),
            location: locate(declared, method, folder),
        }
    }

    /// Returns the routes of the MCP endpoint. `mcp_location` is that of `#[expose(mcp)]`, without
    /// which the endpoint is private.
    fn tool_routes(&self, tools: &[Route], mcp_location: Option<String>) -> Result<Vec<Route>> {
        let path = format!("{}/mcp", self.root);
        let endpoint = |verb| Route {
            is_secured: tools.iter().all(|tool| tool.is_secured),
            ..self.built_in(verb, path.clone(), "the MCP endpoint")
        };
        let Some(location) = mcp_location else {
            return Ok(if tools.is_empty() { Vec::new() } else { vec![endpoint(conflicts::ANY)] });
        };
        if tools.is_empty() {
            return Err(failure!(
                "{location}: `#[expose(mcp)]`, but {} has no tools",
                self.package
            )
            .help("add `#[tool]` to a method, or write `#[expose]`"));
        }
        if let Some(private) = tools.iter().find(|tool| !tool.is_public) {
            let Route { location, name, .. } = private;
            return Err(failure!(
                "{location}: `#[expose(mcp)]` would publish the private tool {name}"
            )
            .help("one path reaches all tools: expose this method too, or remove its `#[tool]`"));
        }

        let mut routes = vec![endpoint("POST"), endpoint("GET"), endpoint("DELETE")];
        routes.push(self.built_in("GET", format!("{TOOL_METADATA}{path}"), "the MCP sign-in"));
        if self.root.is_empty() {
            routes.push(self.built_in("GET", TOOL_METADATA.to_owned(), "the MCP sign-in"));
        }
        for route in &mut routes {
            route.is_public = true;
            route.location.clone_from(&location);
        }
        Ok(routes)
    }

    /// Returns a private route of the runtime.
    fn built_in(&self, verb: &'static str, path: String, name: &str) -> Route {
        Route {
            package: self.package.clone(),
            verb,
            path: Pattern::new(path),
            name: name.to_owned(),
            is_secured: false,
            is_public: false,
            is_rpc: false,
            service: String::new(),
            location: self.package.clone(),
        }
    }
}

/// Returns the `file:line:column` of a method's route. The file begins with `folder`, which is the
/// package's as messages show it.
fn locate(declared: &Declared, method: &Method, folder: &str) -> String {
    let location = declared.diagnostics.locate(method.route_span);
    let has_folder = folder == "." || location.starts_with(&format!("{folder}/"));
    if has_folder { location } else { format!("{folder}/{location}") }
}

/// Returns the `cfg` options of an operating system.
pub(crate) fn target(family: &str, os: &str) -> Vec<String> {
    vec![family.to_owned(), format!("target_family = {family:?}"), format!("target_os = {os:?}")]
}

/// The failure of an option or a command that needs public routes.
pub(crate) fn nothing_exposed() -> Failure {
    failure!("no method is public")
        .help("put `#[expose]` on a method, or below `#[doudou_rt::service]`")
}
