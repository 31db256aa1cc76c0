//! `/go-doudou/`: documentation, OpenAPI, routes, settings, registry, metrics and health, for
//! operators.

mod accept;
mod access;
mod cluster;
mod document;
mod documentation;
mod endpoints;
mod filter;
mod frame;
mod health;
mod html;
#[cfg(feature = "jobs")]
mod jobs;
mod node;
mod overview;
mod requests;
mod routes;
mod settings;
pub(crate) mod single_page;
mod status;
mod swagger;
#[cfg(any(feature = "db-mysql", feature = "db-postgres", feature = "db-sqlite"))]
mod tables;
mod times;

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

pub(crate) use access::{Access, CLOSED};
use cluster::Cluster;
use document::Document;
use documentation::TryOut;
pub(crate) use endpoints::{Endpoints, READY};
use frame::Frame;
pub(crate) use health::{Check, Health};
use html::Html;
use http::header::{
    ALLOW, CACHE_CONTROL, CONTENT_SECURITY_POLICY, CONTENT_TYPE, HeaderName, HeaderValue, LOCATION,
    REFERRER_POLICY, VARY, X_CONTENT_TYPE_OPTIONS,
};
use http::request::Parts;
use http::{HeaderMap, Method, StatusCode};
use node::Node;
use serde_json::Value;
pub(crate) use status::{Failures, Sources, Watch};

use crate::config::Setting;
use crate::metrics::Metrics;
use crate::path::{RootPath, canonical};
use crate::registry::Registry;
use crate::{Body, Config, Description, Problem, Response, Route, config};

/// Prefix of all management paths.
pub(crate) const PREFIX: &str = "/go-doudou/";

/// The prefix without its slash. It redirects to the overview.
const BARE_PREFIX: &str = "/go-doudou";

/// The path of the page of the jobs.
const JOBS: &str = "/go-doudou/jobs";

/// The management routes. Metrics count a sub-path under its parent route.
const ROUTES: &[Route] = &[
    Route::new("GetOverview", "GET", PREFIX),
    Route::new("GetDoc", "GET", "/go-doudou/doc"),
    Route::new("GetOpenAPI", "GET", "/go-doudou/openapi.json"),
    Route::new("GetOpenAPIYaml", "GET", "/go-doudou/openapi.yaml"),
    Route::new("GetRoutes", "GET", "/go-doudou/routes"),
    Route::new("GetRequests", "GET", "/go-doudou/requests"),
    Route::new("GetConfig", "GET", "/go-doudou/config"),
    Route::new("GetRegistry", "GET", "/go-doudou/registry"),
    #[cfg(any(feature = "db-mysql", feature = "db-postgres", feature = "db-sqlite"))]
    Route::new("GetTables", "GET", "/go-doudou/tables"),
    // Only served by a server that runs jobs.
    #[cfg(feature = "jobs")]
    Route::new("GetJobs", "GET", JOBS),
    Route::new("Prometheus", "GET", "/go-doudou/prometheus"),
    Route::new("GetLive", "GET", "/go-doudou/health/live"),
    Route::new("GetReady", "GET", "/go-doudou/health/ready"),
    // Only served if there are several documents.
    Route::new("GetServiceOpenAPI", "GET", "/go-doudou/openapi/{service}.json"),
    Route::new("GetServiceOpenAPIYaml", "GET", "/go-doudou/openapi/{service}.yaml"),
];

/// Number of routes at the end of `ROUTES` that exist only with several OpenAPI documents.
const MULTI_DOCUMENT_ROUTES: usize = 2;

/// Returns the management routes for these services.
pub(crate) fn routes(services: &[Description]) -> &'static [Route] {
    let documents = services.iter().filter(|service| service.openapi.is_some()).count();
    if documents > 1 { ROUTES } else { &ROUTES[..ROUTES.len() - MULTI_DOCUMENT_ROUTES] }
}

/// The index in `routes` that a path belongs to.
pub(crate) fn route(routes: &[Route], path: &str) -> Option<usize> {
    routes.iter().position(|route| belongs_to(path, route))
}

/// Whether `path` is that of the route, of its JSON form, or of a resource that its page loads.
fn belongs_to(path: &str, route: &Route) -> bool {
    if let Some((before_parameter, rest)) = route.path.split_once('{') {
        let (_, after_parameter) = rest.split_once('}').unwrap_or_default();
        return path.starts_with(before_parameter) && path.ends_with(after_parameter);
    }
    // All pages are below the overview, so its own paths have to be listed.
    if route.path == PREFIX {
        let rest = path.strip_prefix(BARE_PREFIX);
        return matches!(rest, Some("" | "/" | "/style.css" | "/status.json"));
    }
    let Some(rest) = path.strip_prefix(route.path) else { return false };
    rest.is_empty() || rest == ".json" || rest.starts_with('/')
}

/// Serves the paths under [`PREFIX`], bypassing the service and its layers.
///
/// All pages but that of the jobs are read-only.
pub(crate) struct Manage {
    pub(crate) access: Access,
    root: RootPath,
    frame: Frame,
    services: Vec<Description>,
    documents: Vec<Document>,
    try_out: TryOut,
    settings: Vec<Setting>,
    node: Node,
    /// The cluster view; `None` in standalone mode.
    cluster: Option<Cluster>,
    watch: Option<Arc<Watch>>,
    metrics: Arc<Metrics>,
    health: Arc<Health>,
    /// Whether the health endpoints are enabled.
    serves_health: bool,
    #[cfg(feature = "jobs")]
    queues: Vec<crate::jobs::Queue>,
}

impl Manage {
    /// Creates the pages for the services at `address`. `has_own_port` says that the pages are on
    /// another port. `registry` is set in a cluster.
    pub(crate) fn new(
        config: &Config,
        services: &[Description],
        address: SocketAddr,
        has_own_port: bool,
        metrics: Arc<Metrics>,
        health: Arc<Health>,
        registry: Option<Registry>,
    ) -> Self {
        let service = crate::registry::service_name(config, services);
        Self {
            access: Access::new(config, has_own_port),
            root: config.route_root_path.clone(),
            frame: Frame::new(service.clone()),
            services: services.to_vec(),
            documents: document::all(
                services,
                &config.route_root_path,
                config.manage_port.is_some(),
            ),
            try_out: TryOut::new(services, config.manage_port.is_some()),
            settings: config::settings(config),
            node: Node::new(config, service, services, address),
            cluster: registry.map(|registry| Cluster::new(registry, config.mem_cluster.clone())),
            watch: None,
            metrics,
            health,
            serves_health: config.health_enable,
            #[cfg(feature = "jobs")]
            queues: Vec::new(),
        }
    }

    /// Adds the page and the metrics of jobs, if there are any.
    #[cfg(feature = "jobs")]
    pub(crate) fn with_jobs(mut self, queues: Vec<crate::jobs::Queue>) -> Self {
        self.frame.has_jobs = queues.iter().any(crate::jobs::Queue::has_worker);
        Self { queues, ..self }
    }

    /// Returns all metrics in Prometheus's text format.
    async fn metrics(&self) -> prometheus::Result<String> {
        let text = self.metrics.text()?;
        #[cfg(feature = "jobs")]
        let text = text
            + &prometheus::TextEncoder::new()
                .encode_to_string(&crate::jobs::gather(&self.queues).await?)?;
        Ok(text)
    }

    /// Shows the status and the recorded requests.
    pub(crate) fn with_watch(self, watch: Option<Arc<Watch>>) -> Self {
        Self { watch, ..self }
    }

    /// Whether `path` is a management path.
    pub(crate) fn owns(path: &str) -> bool {
        path.strip_prefix(BARE_PREFIX).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
    }

    /// Returns the status for a caller that may not see the pages.
    #[cfg(feature = "grpc")]
    pub(crate) fn refusal_status(&self, head: &Parts, peer: IpAddr) -> Option<StatusCode> {
        self.access.refuse(head, peer).map(|response| response.status())
    }

    /// Answers a request from `peer`.
    pub(crate) async fn answer(&self, head: Parts, peer: IpAddr) -> Response {
        let method = &head.method;
        let path = head.uri.path();
        let refusal = self.access.refuse(&head, peer);
        let is_read = matches!(*method, Method::GET | Method::HEAD);
        let mut response = match (path.strip_prefix(PREFIX), refusal) {
            // No challenge here: it would cover `/`, and browsers would send the password to the
            // service too (RFC 7617, section 2.2).
            (None, _) if is_read => to_first_page(),
            (None, _) => method_not_allowed(),
            (Some(_), Some(refusal)) => refusal,
            #[cfg(feature = "jobs")]
            (Some(place), None) if let Some(action) = place.strip_prefix("jobs/") => {
                jobs::act(&self.queues, action, &head).await
            }
            (Some(place), None) => match self.resource(place, &head).await {
                Some(_) if !is_read => method_not_allowed(),
                Some(response) => response,
                None => not_found("there is no such page"),
            },
        };
        protect(response.headers_mut());
        response
    }

    /// Serves `place`, which is a path without [`PREFIX`]. Returns `None` if it doesn't exist.
    async fn resource(&self, place: &str, head: &Parts) -> Option<Response> {
        Some(match place {
            "" => self.overview().await,
            "status.json" => {
                json_response(&serde_json::json!(status::Status::read(self.watch.as_ref()?).await))
            }
            "style.css" => frame::style(),
            "config/filter.js" => filter::script(),
            "requests/live.js" => requests::script(),
            "doc" => documentation::html(&self.frame, &self.documents, &self.try_out).await,
            "openapi.json" | "openapi.yaml" => match self.documents.first() {
                Some(document) if place.ends_with("json") => document.unnamed.json(),
                Some(document) => document.unnamed.yaml(),
                None => not_found("the service has no OpenAPI document"),
            },
            "prometheus" => match self.metrics().await {
                Ok(text) => with_type("text/plain; version=0.0.4; charset=utf-8", text),
                Err(error) => Problem::internal(&error).into_response(),
            },
            _ => match self.html_or_json(place, head).await {
                None => return self.part(place, &head.headers),
                Some(response) => response,
            },
        })
    }

    /// Serves a page as HTML or JSON, depending on `Accept` or a `.json` suffix.
    async fn html_or_json(&self, place: &str, head: &Parts) -> Option<Response> {
        let name = place.strip_suffix(".json").unwrap_or(place);
        let has_json_suffix = name != place;
        let as_json = has_json_suffix || accept::prefers_json(&head.headers);
        let mut response = match (name, as_json) {
            ("routes", true) => json_response(&routes::json(&self.services, &self.root)),
            ("routes", false) => {
                self.page(name, ROUTES_INTRO, &routes::html(&self.services, &self.root))
            }
            ("requests", as_json) => {
                let query = head.uri.query().unwrap_or_default();
                let records =
                    self.watch.as_ref().and_then(|watch| watch.sources.records.as_deref());
                requests::answer(records, &self.frame, query, as_json).await
            }
            ("config", true) => {
                json_response(&settings::json(&config::all_settings(&self.settings)))
            }
            ("config", false) => self.page(
                name,
                CONFIG_INTRO,
                &settings::html(&config::all_settings(&self.settings)),
            ),
            #[cfg(any(feature = "db-mysql", feature = "db-postgres", feature = "db-sqlite"))]
            ("tables", true) => json_response(&tables::Tables::read().await.json()),
            #[cfg(any(feature = "db-mysql", feature = "db-postgres", feature = "db-sqlite"))]
            ("tables", false) => {
                self.page(name, tables::INTRO, &tables::Tables::read().await.html())
            }
            #[cfg(feature = "jobs")]
            ("jobs", as_json) => {
                let views = jobs::read(&self.queues, head).await;
                if views.is_empty() {
                    return None;
                }
                if as_json {
                    json_response(&jobs::json(&views))
                } else {
                    jobs::page(&self.frame, &views)
                }
            }
            ("registry", as_json) => match &self.cluster {
                Some(cluster) if as_json => cluster.json(),
                Some(cluster) => cluster.page(&self.frame),
                None => {
                    let state = self.health.verdict().await.state;
                    if as_json {
                        json_response(&self.node.json(state))
                    } else {
                        self.page(name, REGISTRY_INTRO, &self.node.html(state))
                    }
                }
            },
            _ => return None,
        };
        if !has_json_suffix {
            response.headers_mut().insert(VARY, HeaderValue::from_static("accept"));
        }
        Some(response)
    }

    fn page(&self, name: &str, introduction: &'static str, content: &Html) -> Response {
        self.frame.page(name, &Html::paragraph(&Html::fixed(introduction)), content)
    }

    /// Serves the resources that the documentation and registry pages load.
    fn part(&self, path: &str, headers: &HeaderMap) -> Option<Response> {
        if let Some(part) = path.strip_prefix("registry/") {
            return self.cluster.as_ref()?.part(part, headers);
        }
        if let Some(asset) = path.strip_prefix("doc/") {
            return documentation::asset(asset, &self.documents, &self.try_out);
        }

        // A single document is served only as `openapi.json` and `openapi.yaml`.
        if self.documents.len() <= 1 {
            return None;
        }
        let path = canonical(path);
        for document in &self.documents {
            if document.path("json") == path {
                return Some(document.named.json());
            }
            if document.path("yaml") == path {
                return Some(document.named.yaml());
            }
        }
        None
    }
}

const ROUTES_INTRO: &str = "The routes of the service, in declaration order. Also as \
                          <a href=\"routes.json\">JSON</a>.";

const CONFIG_INTRO: &str = "Every variable that the service reads, with its value at startup. \
                           Secrets aren’t shown. Also as <a href=\"config.json\">JSON</a>.";

const REGISTRY_INTRO: &str = "This service runs standalone (<code>GDD_MODE=mono</code>): there is no \
                             cluster, so only this node is listed. Also as \
                             <a href=\"registry.json\">JSON</a>.";

/// The default content security policy, which allows nothing.
const POLICY: &str = "default-src 'none'; base-uri 'none'; form-action 'none'; \
                      frame-ancestors 'none'";

/// Adds headers against MIME sniffing, framing, cross-origin reads and caching.
fn protect(headers: &mut HeaderMap) {
    let policy = HeaderName::from_static("cross-origin-resource-policy");
    let opener = HeaderName::from_static("cross-origin-opener-policy");
    headers.insert(X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
    headers.insert(REFERRER_POLICY, HeaderValue::from_static("no-referrer"));
    headers.insert(policy, HeaderValue::from_static("same-origin"));
    headers.insert(opener, HeaderValue::from_static("same-origin"));
    headers.entry(CONTENT_SECURITY_POLICY).or_insert(HeaderValue::from_static(POLICY));
    headers.entry(CACHE_CONTROL).or_insert(HeaderValue::from_static("no-store"));
}

/// Redirects to the overview. The URL is relative, so it works under a root path.
fn to_first_page() -> Response {
    let mut response = Response::default();
    *response.status_mut() = StatusCode::PERMANENT_REDIRECT;
    response.headers_mut().insert(LOCATION, HeaderValue::from_static("go-doudou/"));
    response
}

fn json_response(json: &Value) -> Response {
    with_type("application/json", json.to_string())
}

fn with_type(content_type: &'static str, body: impl Into<Body>) -> Response {
    with_headers([(CONTENT_TYPE, content_type)], body)
}

fn with_headers<const N: usize>(
    headers: [(HeaderName, &'static str); N],
    body: impl Into<Body>,
) -> Response {
    let mut response = Response::new(body.into());
    for (name, value) in headers {
        response.headers_mut().insert(name, HeaderValue::from_static(value));
    }
    response
}

fn not_found(detail: &str) -> Response {
    Problem::new(404).with_detail(detail).into_response()
}

fn method_not_allowed() -> Response {
    let mut response = Problem::new(405).into_response();
    response.headers_mut().insert(ALLOW, HeaderValue::from_static("GET, HEAD"));
    response
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn page_paths_map_to_their_routes() {
        for (path, expected) in [
            ("/go-doudou", Some("GetOverview")),
            ("/go-doudou/", Some("GetOverview")),
            ("/go-doudou/style.css", Some("GetOverview")),
            ("/go-doudou/doc", Some("GetDoc")),
            ("/go-doudou/doc/start.js", Some("GetDoc")),
            ("/go-doudou/openapi.yaml", Some("GetOpenAPIYaml")),
            ("/go-doudou/config.json", Some("GetConfig")),
            ("/go-doudou/registry/fragment", Some("GetRegistry")),
            ("/go-doudou/openapi/Users.json", Some("GetServiceOpenAPI")),
            ("/go-doudou/openapi/Users.yaml", Some("GetServiceOpenAPIYaml")),
            ("/go-doudou/health/ready", Some("GetReady")),
            ("/go-doudou/docs", None),
            ("/go-doudou/nothing", None),
            ("/go-doudou//", None),
        ] {
            let found = route(ROUTES, path).map(|index| ROUTES[index].name);
            assert_eq!(found, expected, "{path}");
        }
        assert!(!Manage::owns("/go-doudous") && !Manage::owns("/go-doudo"));
    }
}
