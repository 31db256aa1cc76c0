//! Prometheus metrics for requests, connections and the process.
//!
//! `docs/reference/metrics.md` shows this table.
//!
//! | Metric | Type | Labels | Meaning |
//! |---|---|---|---|
//! | `response_status` | counter | `status` | Responses by HTTP status code. **Use this metric for the error rate.** |
//! | `http_requests_total` | counter | `path`, `method` | Requests that got a response. `path` is the route's pattern, such as `/books/{id}`, so the number of series (the cardinality) stays fixed. For a request that matches no route, `path` is `unmatched` and `method` is `any`. |
//! | `http_requests_failed_total` | counter | `path`, `method`, `status` | Requests that got a 429 or a 5xx status, without those for the management pages. |
//! | `http_response_time_seconds` | histogram | `path`, `method` | Latency, from the arrival of the request headers until the response headers are ready. `GDD_METRICS_BUCKETS` sets the buckets. |
//! | `http_requests_overloaded_total` | counter | `path`, `method`, `resource`, `outcome` | Requests affected by an overload. `outcome` is `shed` (rejected) or `delayed`. `resource` names the bottleneck: `pool` (the connection pool), `writer` (SQLite's single writer), `cpu`, `callee` (a service that this one calls), `login` (logging in to the database has stalled) or `database` (the database is unreachable). |
//! | `http_connections_open` | gauge | | Open connections. |
//! | `go_doudou_app_info` | gauge | `service`, `version`, `doudou_version`, `rust_version` | The value is always 1. |

mod process;
mod reading;
mod shared;

use std::sync::OnceLock;
use std::time::Duration;

use doudou_context::overload::{Resource, Verdict};
use http::StatusCode;
use process::Process;
use prometheus::core::Collector;
use prometheus::{
    Histogram, HistogramOpts, HistogramVec, IntCounter, IntCounterVec, IntGauge, IntGaugeVec, Opts,
    Registry, TextEncoder,
};
pub(crate) use reading::Reading;
pub(crate) use shared::shared;

use crate::service::version;
use crate::{Config, Description, Route};

/// Labels of unmatched requests. They share one series to bound the cardinality.
const UNMATCHED: [&str; 2] = ["unmatched", "any"];

/// The metrics of a server, in a registry of their own.
///
/// Each route's series are resolved once, so recording a request needs no hashing.
pub(crate) struct Metrics {
    registry: Registry,
    /// One entry per route, plus a last one for unmatched requests.
    routes: Box<[RouteSeries]>,
    by_status: IntCounterVec,
    overloaded: IntCounterVec,
    /// Counters for the statuses 100 to 999, created on first use.
    statuses: Box<[OnceLock<IntCounter>]>,
    connections: IntGauge,
}

/// The series of one route.
struct RouteSeries {
    requests: IntCounter,
    times: Histogram,
}

impl Metrics {
    /// Registers the metrics and creates the series of every route.
    pub(crate) fn new<'a>(
        config: &Config,
        services: &[Description],
        routes: impl Iterator<Item = &'a Route>,
    ) -> prometheus::Result<Self> {
        let labels = ["path", "method"];
        let requests = Opts::new("http_requests_total", "Requests that were answered.");
        let requests = IntCounterVec::new(requests, &labels)?;
        let times = HistogramOpts::new(
            "http_response_time_seconds",
            "Time from a request's head to its response's.",
        );
        let times = HistogramVec::new(times.buckets(config.metrics_buckets.clone()), &labels)?;
        let by_status = Opts::new("response_status", "Responses by their status.");
        let by_status = IntCounterVec::new(by_status, &["status"])?;
        let overloaded = Opts::new(
            "http_requests_overloaded_total",
            "Requests that an overload shed or delayed.",
        );
        let overloaded =
            IntCounterVec::new(overloaded, &["path", "method", "resource", "outcome"])?;
        let connections = IntGauge::new("http_connections_open", "Connections that are open.")?;

        let registry = Registry::new();
        registry.register(Box::new(requests.clone()))?;
        registry.register(Box::new(times.clone()))?;
        registry.register(Box::new(by_status.clone()))?;
        registry.register(Box::new(overloaded.clone()))?;
        registry.register(Box::new(connections.clone()))?;
        registry.register(Box::new(app_info(services)?))?;
        registry.register(Process::collector()?)?;

        // `with_label_values` would panic on invalid buckets.
        let series = |labels: [&str; 2]| -> prometheus::Result<_> {
            let times = times.get_metric_with_label_values(&labels)?;
            let requests = requests.get_metric_with_label_values(&labels)?;
            Ok(RouteSeries { requests, times })
        };
        Ok(Self {
            registry,
            routes: routes
                .map(|route| series([&config.route_root_path.join(route.path), route.method]))
                .chain([series(UNMATCHED)])
                .collect::<prometheus::Result<_>>()?,
            by_status,
            overloaded,
            statuses: (100..1000).map(|_| OnceLock::new()).collect(),
            connections,
        })
    }

    /// Registers an additional collector.
    pub(crate) fn show(&self, metrics: impl Collector + 'static) -> prometheus::Result<()> {
        self.registry.register(Box::new(metrics))
    }

    /// Counts a request of the route with this index.
    pub(crate) fn observe(&self, route: usize, status: StatusCode, elapsed: Duration) {
        let unmatched = self.routes.last();
        if let Some(series) = self.routes.get(route).or(unmatched) {
            series.requests.inc();
            series.times.observe(elapsed.as_secs_f64());
        }
        if let Some(counter) = self.statuses.get(usize::from(status.as_u16() - 100)) {
            counter.get_or_init(|| self.by_status.with_label_values(&[status.as_str()])).inc();
        }
    }

    /// Counts a request that has met an overload. `route` has its path and its method.
    pub(crate) fn observe_overload(
        &self,
        route: Option<[&str; 2]>,
        resource: Resource,
        verdict: Verdict,
    ) {
        let [path, method] = route.unwrap_or(UNMATCHED);
        let [resource, ..] = resource.texts();
        let outcome = if verdict == Verdict::Shed { "shed" } else { "delayed" };
        self.overloaded.with_label_values(&[path, method, resource, outcome]).inc();
    }

    /// Counts a connection as open until the returned guard is dropped.
    pub(crate) fn connection(&self) -> OpenConnection {
        self.connections.inc();
        OpenConnection(self.connections.clone())
    }

    /// All metrics in Prometheus's text format, those of the process among them.
    pub(crate) fn text(&self) -> prometheus::Result<String> {
        let mut families = self.registry.gather();
        families.extend(shared().gather());
        #[cfg(any(feature = "db-mysql", feature = "db-postgres", feature = "db-sqlite"))]
        families.extend(doudou_db::gather());
        TextEncoder::new().encode_to_string(&families)
    }
}

/// Counts a connection as open until dropped.
pub(crate) struct OpenConnection(IntGauge);

impl Drop for OpenConnection {
    fn drop(&mut self) {
        self.0.dec();
    }
}

/// Builds the info gauge: one series per service, with the versions as labels.
fn app_info(services: &[Description]) -> prometheus::Result<IntGaugeVec> {
    let info = Opts::new("go_doudou_app_info", "The service and what it was built with.");
    let labels = ["service", "version", "doudou_version", "rust_version"];
    let info = IntGaugeVec::new(info, &labels)?;
    for service in services {
        let version = version::of(service);
        info.with_label_values(&[service.name, &version, version::DOUDOU, version::RUST]).set(1);
    }
    Ok(info)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_are_counted_by_template_and_by_status() {
        let route = Route::new("get_user", "GET", "/users/{id}");
        let metrics = Metrics::new(&Config::default(), &[], [&route].into_iter()).unwrap();
        metrics.observe(0, StatusCode::OK, Duration::from_millis(20));
        metrics.observe(0, StatusCode::OK, Duration::from_secs(60));
        metrics.observe(1, StatusCode::NOT_FOUND, Duration::ZERO);
        let text = metrics.text().unwrap();
        for line in [
            r#"http_requests_total{method="GET",path="/users/{id}"} 2"#,
            r#"http_requests_total{method="any",path="unmatched"} 1"#,
            r#"http_response_time_seconds_bucket{method="GET",path="/users/{id}",le="0.025"} 1"#,
            r#"http_response_time_seconds_bucket{method="GET",path="/users/{id}",le="+Inf"} 2"#,
            r#"http_response_time_seconds_count{method="GET",path="/users/{id}"} 2"#,
            r#"response_status{status="200"} 2"#,
            r#"response_status{status="404"} 1"#,
        ] {
            assert!(text.lines().any(|found| found == line), "{line}\n{text}");
        }
        assert!(!text.contains("status=\"500\""), "{text}");
    }

    #[test]
    fn the_buckets_are_those_of_the_settings() {
        let config = Config { metrics_buckets: vec![0.2, 3.0], ..Config::default() };
        let metrics = Metrics::new(&config, &[], [].into_iter()).unwrap();
        metrics.observe(0, StatusCode::OK, Duration::from_secs(1));
        let text = metrics.text().unwrap();
        // Client metrics are process-wide, so another test may have added some.
        let bounds: Vec<&str> = text
            .lines()
            .filter(|line| line.starts_with("http_response_time_seconds"))
            .filter_map(|line| line.split_once("le=\"")?.1.split_once('"'))
            .map(|(bound, _)| bound)
            .collect();
        assert_eq!(bounds, ["0.2", "3", "+Inf"]);
        let config = Config { metrics_buckets: vec![3.0, 0.2], ..Config::default() };
        assert!(Metrics::new(&config, &[], [].into_iter()).is_err());
    }

    #[test]
    fn a_connection_counts_until_it_is_dropped() {
        let metrics = Metrics::new(&Config::default(), &[], [].into_iter()).unwrap();
        let is_shown = |line| metrics.text().unwrap().lines().any(|found| found == line);
        let connections = [metrics.connection(), metrics.connection()];
        assert!(is_shown("http_connections_open 2"));
        drop(connections);
        assert!(is_shown("http_connections_open 0"));
    }

    #[test]
    fn the_names_and_versions_are_labels() {
        let openapi = Some(r#"{"info":{"title":"Users","version":"1.2"}}"#);
        let service = Description { name: "Users", routes: &[], openapi, peer: false };
        let metrics = Metrics::new(&Config::default(), &[service], [].into_iter()).unwrap();
        let doudou = version::DOUDOU;
        let rust = version::RUST;
        let expected = format!(
            "go_doudou_app_info{{doudou_version=\"{doudou}\",rust_version=\"{rust}\",\
             service=\"Users\",version=\"1.2\"}} 1"
        );
        let text = metrics.text().unwrap();
        assert!(text.lines().any(|line| line == expected), "{text}");
        assert!(rust.starts_with("1."), "{rust}");
    }
}
