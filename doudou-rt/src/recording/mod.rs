//! Reads the recorded requests of this node and of its cluster. `doudou-context` records them.

mod filter;
mod lines;
mod members;
pub(crate) mod origins;
#[cfg(feature = "otlp")]
mod otlp;
mod part;
mod peers;
mod subscriber;
mod waterfall;

use std::sync::{Arc, Mutex};

use doudou_context::recording::{Entry, Origin, Recorder};
use filter::Filter;
pub(crate) use lines::{Millis, REPEATED, Row, short_sql};
pub(crate) use members::List;
use part::{MissingPart, Part};
pub(crate) use part::{Summary, cut};
pub(crate) use peers::{Peers, Question};
pub(crate) use subscriber::RecordingLayer;
pub(crate) use waterfall::Waterfall;

use crate::config::host_name;
use crate::context::secrets::SecretNames;
use crate::service::BoxFuture;
use crate::{Config, Route};

/// Maximum number of entries of one request id that a node returns.
const MAX_PARTS: usize = 200;

/// Maximum bytes of span texts that a node returns for one request id.
const MAX_TEXT: usize = 1 << 20;

/// The recorder of a server, and the facts that turn its entries into redacted text.
pub(crate) struct Records {
    pub(crate) recorder: Arc<Recorder>,
    service: String,
    /// `METHOD /pattern` of each route.
    pub(crate) routes: Vec<String>,
    secret_names: Arc<SecretNames>,
    scheme: &'static str,
    cluster: Option<Arc<Peers>>,
    /// The reason why the collector didn't take the last spans.
    pub(crate) export_error: Arc<Mutex<Option<String>>>,
}

impl Records {
    /// Creates a recorder that keeps `limit` bytes.
    pub(crate) fn new(
        config: &Config,
        limit: usize,
        service: String,
        routes: &[&Route],
        cluster: Option<Arc<Peers>>,
    ) -> Arc<Self> {
        let root = &config.route_root_path;
        Arc::new(Self {
            recorder: Recorder::new(&service, limit),
            service,
            routes: routes
                .iter()
                .map(|route| format!("{} {}", route.method, root.join(route.path)))
                .collect(),
            secret_names: Arc::new(SecretNames::new(&config.log_redact, routes)),
            scheme: if config.tls_cert.as_os_str().is_empty() { "http" } else { "https" },
            cluster,
            export_error: Arc::default(),
        })
    }

    /// Whether spans go to a collector, which needs a recorder even if that keeps nothing. Warns if
    /// the environment names one that this program can't use.
    pub(crate) fn are_exported() -> bool {
        let is_wanted = names_a_collector();
        // A program with the `otel` layer has an exporter of its own.
        if is_wanted && !cfg!(any(feature = "otlp", feature = "otel")) {
            tracing::warn!(
                "OTEL_EXPORTER_OTLP_ENDPOINT is set, but doudou sends no spans without its feature; \
                 run `cargo add doudou-rt -F otlp`, or set OTEL_TRACES_EXPORTER=none"
            );
        }
        is_wanted && cfg!(feature = "otlp")
    }

    /// Starts the export, if it is wanted. Returns a future that sends the last spans.
    pub(crate) fn export(self: &Arc<Self>) -> Option<BoxFuture<()>> {
        #[cfg(feature = "otlp")]
        if names_a_collector() {
            return otlp::start(self);
        }
        None
    }

    /// Returns the name of this node.
    fn node(&self) -> String {
        self.cluster
            .as_ref()
            .map_or_else(host_name, |cluster| cluster.registry.members().this.to_string())
    }

    pub(crate) fn route(&self, index: usize) -> &str {
        self.routes.get(index).map_or("unmatched", String::as_str)
    }

    /// Returns the route of a request, or the kind of a job.
    pub(crate) fn title(&self, entry: &Entry) -> String {
        match entry.origin {
            Origin::Request { route, .. } => self.route(route).to_owned(),
            Origin::Job { .. } => format!("job {}", entry.text(entry.name)),
        }
    }

    /// Returns this node's matching requests and jobs, from the newest. One beyond the limit tells
    /// that there are more.
    fn own_list(&self, filter: &Filter) -> Vec<Summary> {
        let node = self.node();
        if !filter.covers(&self.service, &node) {
            return Vec::new();
        }

        let mut summaries = Vec::new();
        for recording in self.recorder.recordings() {
            let entry = recording.entry();
            if filter.matches(&entry, || self.title(&entry)) {
                summaries.push(self.summary(&entry, &node));
            }
            if summaries.len() > filter.limit {
                break;
            }
        }
        summaries
    }

    /// Returns this node's newest entries with a request id, from the oldest of them.
    fn parts(&self, id: &str) -> Vec<Part> {
        let node = self.node();
        let mut bytes = 0;
        let mut parts = Vec::new();
        for recording in self.recorder.recordings() {
            let entry = recording.entry();
            if entry.text(entry.id) != id {
                continue;
            }
            if parts.len() < MAX_PARTS && bytes < MAX_TEXT {
                let part = self.part(&entry, &node);
                // A span has about 150 bytes of JSON beside its text.
                bytes += part.spans.iter().map(|span| span.name.len() + 150).sum::<usize>();
                parts.push(part);
            } else if let Some(oldest) = parts.last_mut() {
                oldest.earlier += 1;
            }
        }
        parts.reverse();
        parts
    }

    /// Returns the waterfall of a request id, or `None` if no node remembers it.
    pub(crate) async fn waterfall(&self, id: &str) -> Option<Waterfall> {
        let gathered = self.gather(id).await;
        let why_missing = |origin: &str| gathered.why_missing(origin);
        let waterfall = Waterfall::new(self, &gathered.parts, &why_missing)?;
        Some(Waterfall { notes: gathered.notes(), ..waterfall })
    }

    /// Returns the waterfall of one entry, without the parts of its callees.
    pub(crate) fn own_waterfall(&self, entry: &Entry) -> Option<Waterfall> {
        Waterfall::new(self, &[self.part(entry, "")], &|_| MissingPart::default())
    }
}

/// Whether the environment asks for an export, by the variables that OpenTelemetry specifies.
fn names_a_collector() -> bool {
    let get = |name| std::env::var(name).unwrap_or_default().trim().to_ascii_lowercase();
    let endpoints = ["OTEL_EXPORTER_OTLP_ENDPOINT", "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT"];
    let has_endpoint = endpoints.into_iter().any(|name| !get(name).is_empty());
    let is_disabled = get("OTEL_SDK_DISABLED") == "true";
    let exporters = get("OTEL_TRACES_EXPORTER");
    let uses_otlp =
        exporters.is_empty() || exporters.split(',').any(|exporter| exporter.trim() == "otlp");
    has_endpoint && !is_disabled && uses_otlp
}
