//! Sends the recorded spans to an OpenTelemetry collector.
//!
//! The SDK's batch processor sends from its own thread, and drops spans while its queue is full.
//!
//! The spans are those of the recording instead of those of `tracing`, so the page and a collector
//! show the same. They are exported when their request ends. This is a cargo feature, because its
//! crates would slow down every build.

use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::time::{Duration, SystemTime};

use doudou_context::recording::{Entry, Exporter, Origin, Traced};
use opentelemetry::trace::{
    Event, SpanContext, SpanId, SpanKind, Status, TraceContextExt, TraceFlags, TraceId,
};
use opentelemetry::{Context, InstrumentationScope, Key, KeyValue};
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::error::OTelSdkResult;
use opentelemetry_sdk::trace::{
    BatchSpanProcessor, Config, SamplingDecision, SpanData, SpanEvents, SpanExporter, SpanLinks,
    SpanProcessor,
};
use tracing::instrument::WithSubscriber as _;
use tracing_subscriber::filter::LevelFilter;
use tracing_subscriber::layer::{self, Layer, SubscriberExt as _};

use super::Records;
use super::part::{Part, Span};
use super::subscriber::Line;
use crate::context::TraceContext;
use crate::context::redact::Redactor;
use crate::service::BoxFuture;

/// The time for which a stopping server waits for the collector.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(2);

/// The trace flag for a random trace id.
const RANDOM_TRACE_ID: u8 = 0b10;

#[derive(Debug)]
struct Otlp {
    records: Weak<Records>,
    processor: Arc<BatchSpanProcessor>,
    /// The sampler of `OTEL_TRACES_SAMPLER`, and the generator of ids.
    config: Config,
    scope: InstrumentationScope,
}

/// An exporter that logs the start and the end of an outage, instead of every lost batch.
#[derive(Debug)]
struct Collector {
    exporter: opentelemetry_otlp::SpanExporter,
    error: Arc<Mutex<Option<String>>>,
    rejection: Rejection,
    /// Takes the exporter's own log lines, which it writes for every batch.
    listener: tracing::Dispatch,
}

/// The collector's reason for rejecting a part of a batch. The exporter only logs it.
#[derive(Debug, Clone, Default)]
struct Rejection(Arc<Mutex<Option<String>>>);

impl<S: tracing::Subscriber> Layer<S> for Rejection {
    fn on_event(&self, event: &tracing::Event<'_>, _: layer::Context<'_, S>) {
        if event.metadata().name().ends_with("PartialSuccess") {
            let text = "the collector rejects spans:".to_owned();
            let mut line = Line { text, redactor: Redactor::new(Arc::default()) };
            event.record(&mut line);
            *self.0.lock().unwrap_or_else(PoisonError::into_inner) = Some(line.text);
        }
    }
}

impl SpanExporter for Collector {
    async fn export(&self, batch: Vec<SpanData>) -> OTelSdkResult {
        let error = match self.exporter.export(batch).with_subscriber(self.listener.clone()).await {
            Ok(()) => self.rejection.0.lock().unwrap_or_else(PoisonError::into_inner).take(),
            Err(error) => Some(doudou_text::secret::hide(&format!(
                "{error}. OTEL_EXPORTER_OTLP_ENDPOINT must name the collector's port for HTTP, \
                 usually 4318, not 4317 for gRPC; https needs the feature `client-tls`"
            ))),
        };
        let mut last = self.error.lock().unwrap_or_else(PoisonError::into_inner);
        match (&*last, &error) {
            (None, Some(error)) => {
                tracing::warn!(error, "spans are dropped until the collector takes them");
            }
            (Some(_), None) => tracing::info!("the collector takes spans again"),
            _ => {}
        }
        *last = error;
        Ok(())
    }

    fn set_resource(&mut self, resource: &Resource) {
        self.exporter.set_resource(resource);
    }
}

/// Starts to export. Returns a future that sends the last spans. A wrong setting is only logged,
/// because the service can work without traces.
pub(super) fn start(records: &Arc<Records>) -> Option<BoxFuture<()>> {
    warn_about_ignored_variables();

    let exporter = opentelemetry_otlp::SpanExporter::builder().with_http().build();
    let exporter = exporter.inspect_err(|error| {
        tracing::error!(%error, "no spans are exported; check the variables OTEL_EXPORTER_OTLP_*");
        *records.export_error.lock().unwrap_or_else(PoisonError::into_inner) =
            Some("the export didn't start; check the variables OTEL_EXPORTER_OTLP_*".to_owned());
    });
    let rejection = Rejection::default();
    let listener =
        tracing_subscriber::registry().with(rejection.clone()).with(LevelFilter::WARN).into();
    let error = records.export_error.clone();
    let collector = Collector { exporter: exporter.ok()?, error, rejection, listener };

    let mut processor = BatchSpanProcessor::builder(collector).build();
    processor.set_resource(&resource(&records.service));
    let processor = Arc::new(processor);
    records.recorder.export_to(Box::new(Otlp {
        records: Arc::downgrade(records),
        processor: processor.clone(),
        config: Config::default(),
        scope: InstrumentationScope::builder("doudou")
            .with_version(env!("CARGO_PKG_VERSION"))
            .build(),
    }));

    Some(Box::pin(async move {
        let end =
            tokio::task::spawn_blocking(move || processor.shutdown_with_timeout(FLUSH_TIMEOUT))
                .await;
        if let Ok(Err(error)) = end {
            tracing::warn!(%error, "the last spans didn't reach the collector");
        }
    }))
}

/// Logs a warning for each variable of OpenTelemetry that this export doesn't support.
fn warn_about_ignored_variables() {
    for name in std::env::vars_os().filter_map(|(name, _)| name.into_string().ok()) {
        let ends = ["_CERTIFICATE", "_CLIENT_KEY", "_LIMIT"];
        if name.starts_with("OTEL_") && ends.iter().any(|end| name.ends_with(end)) {
            tracing::warn!(
                "{name} has no effect on doudou's spans; send them to a local collector that applies it"
            );
        }
    }
}

/// Returns the resource of all spans. It is named `service`, unless the environment names it.
fn resource(service: &str) -> Resource {
    let mut builder = Resource::builder();
    let name = Resource::builder().build().get(&Key::from_static_str("service.name"));
    if name.is_none_or(|name| name.as_str().starts_with("unknown_service")) {
        builder = builder.with_service_name(service.to_owned());
    }
    builder.build()
}

impl Exporter for Otlp {
    fn begin(&self, parent: Option<&TraceContext>) -> Option<TraceContext> {
        let Config { sampler, id_generator: ids, .. } = &self.config;
        let remote = parent.map(|parent| span_context(parent, true));
        let trace = remote.as_ref().map_or_else(|| ids.new_trace_id(), SpanContext::trace_id);
        let context = remote.map(|remote| Context::new().with_remote_span_context(remote));
        let result =
            sampler.should_sample(context.as_ref(), trace, "", &SpanKind::Server, &[], &[]);
        let is_sampled = result.decision == SamplingDecision::RecordAndSample;

        // The caller's flag for a random trace id is passed on.
        let random_flag = parent.map_or(0, |parent| parent.flags() & RANDOM_TRACE_ID);
        let flags = random_flag | u8::from(is_sampled);
        let state = parent.and_then(|parent| parent.state()?.parse().ok());
        TraceContext::of_recorded_span(trace.to_bytes(), ids.new_span_id().to_bytes(), flags, state)
    }

    fn end(&self, entry: &Entry, traced: &Traced) {
        let Some(records) = self.records.upgrade() else { return };
        let part = records.part(entry, "");
        let start = SystemTime::now() - entry.start.elapsed();
        let converter = Converter { entry, traced, scope: &self.scope, start };

        // The root is at 0, and each span is one after its index. A log line becomes an event of
        // its parent, and leaves a `None`.
        let mut converted = vec![Some(converter.root(&part, records.scheme))];
        for (index, span) in part.spans.iter().enumerate() {
            let parent_position = span.parent.map_or(0, |parent| parent + 1);
            let data = match converted.get_mut(parent_position) {
                Some(Some(parent)) if span.kind == "log" => {
                    parent.events.events.push(converter.event(span));
                    None
                }
                Some(Some(parent)) => {
                    Some(converter.child(span, index, parent.span_context.span_id()))
                }
                Some(None) | None => None,
            };
            converted.push(data);
        }

        for span in converted.into_iter().flatten() {
            self.processor.on_end(span);
        }
    }
}

/// Converts the spans of one entry to the types of OpenTelemetry.
struct Converter<'a> {
    entry: &'a Entry,
    traced: &'a Traced,
    scope: &'a InstrumentationScope,
    /// The start of the entry by the system's clock.
    start: SystemTime,
}

impl Converter<'_> {
    /// Returns the time that is `millis` after the start of the entry.
    fn time(&self, millis: f64) -> SystemTime {
        self.start + Duration::from_secs_f64(millis / 1000.0)
    }

    /// Returns the span of the request or the job itself.
    fn root(&self, part: &Part, scheme: &'static str) -> SpanData {
        let (name, span_kind, attributes) = describe_root(self.entry, part, scheme);
        let parent = self.traced.parent;
        SpanData {
            span_context: span_context(&self.traced.own, false),
            parent_span_id: parent.map_or(SpanId::INVALID, |id| SpanId::from_bytes(id.to_bytes())),
            parent_span_is_remote: parent.is_some(),
            span_kind,
            name: name.into(),
            start_time: self.start,
            end_time: self.time(part.summary.duration_ms),
            attributes,
            dropped_attributes_count: 0,
            events: SpanEvents::default(),
            links: SpanLinks::default(),
            status: status(part.summary.failed),
            instrumentation_scope: self.scope.clone(),
        }
    }

    /// Converts `span`, which has this index in the entry.
    fn child(&self, span: &Span, index: usize, parent_span_id: SpanId) -> SpanData {
        let (name, span_kind, attributes) = describe(span, self.entry.spans[index].system);
        SpanData {
            span_context: span_context(&self.traced.span(index), false),
            parent_span_id,
            parent_span_is_remote: false,
            span_kind,
            name: name.to_owned().into(),
            start_time: self.time(span.start_ms),
            end_time: self.time(span.start_ms + span.duration_ms),
            attributes,
            dropped_attributes_count: 0,
            events: SpanEvents::default(),
            links: SpanLinks::default(),
            status: status(is_error(span)),
            instrumentation_scope: self.scope.clone(),
        }
    }

    /// Converts a log line.
    fn event(&self, line: &Span) -> Event {
        Event::new(line.name.clone(), self.time(line.start_ms), Vec::new(), 0)
    }
}

/// Whether a span is exported as an error. Unlike for the root, a 4xx status counts too.
fn is_error(span: &Span) -> bool {
    span.failed || span.status.is_some_and(|status| status >= 400)
}

fn span_context(trace: &TraceContext, is_remote: bool) -> SpanContext {
    SpanContext::new(
        TraceId::from_bytes(trace.trace_id().to_bytes()),
        SpanId::from_bytes(trace.parent_id().to_bytes()),
        TraceFlags::new(trace.flags()),
        is_remote,
        trace.state().and_then(|state| state.parse().ok()).unwrap_or_default(),
    )
}

fn status(failed: bool) -> Status {
    if failed { Status::error("") } else { Status::Unset }
}

/// Returns the attributes of an HTTP status, and of a failure.
fn outcome(status: Option<u16>, failed: bool) -> impl Iterator<Item = KeyValue> {
    let code = status.map(|status| KeyValue::new("http.response.status_code", i64::from(status)));
    let error = match status {
        _ if !failed => None,
        Some(status) => Some(KeyValue::new("error.type", status.to_string())),
        None => Some(KeyValue::new("error.type", "_OTHER".to_owned())),
    };
    code.into_iter().chain(error)
}

/// Returns the name, kind and attributes of a request or a job, as the semantic conventions say.
fn describe_root(
    entry: &Entry,
    part: &Part,
    scheme: &'static str,
) -> (String, SpanKind, Vec<KeyValue>) {
    let summary = &part.summary;
    let name = entry.text(entry.name).into_owned();
    let mut attributes = vec![KeyValue::new("doudou.request_id", summary.id.clone())];
    attributes.extend(outcome(summary.status, summary.failed));
    let Origin::Request { peer, .. } = entry.origin else {
        return (name, SpanKind::Consumer, attributes);
    };
    let path = summary.path.as_deref().and_then(|path| path.split('?').next()).unwrap_or_default();
    let route = summary.route.split_once(' ').map(|(_, route)| route);
    attributes.extend(route.map(|route| KeyValue::new("http.route", route.to_owned())));
    attributes.extend([
        method(&name),
        KeyValue::new("url.path", path.to_owned()),
        KeyValue::new("url.scheme", scheme),
        KeyValue::new("client.address", peer.to_canonical().to_string()),
    ]);
    // Without a route the method is the caller's text, which must not become a name.
    let name = route.map_or_else(|| "HTTP".to_owned(), |route| format!("{name} {route}"));
    (name, SpanKind::Server, attributes)
}

/// Returns the attribute for a method. The conventions have one value for all unknown ones.
fn method(name: &str) -> KeyValue {
    let mut known = "CONNECT DELETE GET HEAD OPTIONS PATCH POST PUT QUERY TRACE".split(' ');
    KeyValue::new("http.request.method", known.find(|known| *known == name).unwrap_or("_OTHER"))
}

/// Replaces the string literals in a statement, which raw SQL may have. The dialects differ in
/// their escapes, so one `?` replaces everything from the first literal to the last.
fn without_texts(sql: &str, system: &str) -> String {
    let other_quote = find_other_quote(sql, system);
    let first_quote = [sql.find('\''), other_quote].into_iter().flatten().min();
    let Some(start) = first_quote else { return sql.to_owned() };

    // The text after the last `'` is kept only if it is sure to be outside of a literal. The
    // statement may have escaped quotes, or be cut off within a literal.
    let is_closed = sql.matches('\'').count().is_multiple_of(2)
        && !sql.contains(['\\', '…'])
        && other_quote.is_none();
    let rest = match sql.rsplit_once('\'') {
        Some((_, rest)) if is_closed => rest,
        _ => "",
    };
    format!("{}?{rest}", &sql[..start])
}

/// Returns the position of the first character other than `'` that may begin a string literal.
fn find_other_quote(sql: &str, system: &str) -> Option<usize> {
    for (at, mark) in sql.match_indices(['$', '"']) {
        let begins_literal = if mark == "$" {
            // `$tag$` begins a literal, but `$1` is a placeholder.
            !sql[at + 1..].starts_with(char::is_numeric)
        } else {
            // `"` begins one in the systems that quote names with backticks.
            matches!(system, "MySQL" | "MariaDB")
        };
        if begins_literal {
            return Some(at);
        }
    }
    None
}

/// Replaces the numbers in a statement, but not those in names and placeholders.
fn without_numbers(sql: &str) -> String {
    let is_separator = |letter: char| !letter.is_alphanumeric() && !"_$?.".contains(letter);
    let mut redacted = String::with_capacity(sql.len());
    for piece in sql.split_inclusive(is_separator) {
        let word = piece.trim_end_matches(is_separator);
        let separator = &piece[word.len()..];
        let is_number = word.trim_start_matches('.').starts_with(char::is_numeric);
        redacted.push_str(if is_number { "?" } else { word });
        redacted.push_str(separator);
    }
    redacted
}

/// Returns the name, kind and attributes of a span.
fn describe<'a>(span: &'a Span, system: &str) -> (&'a str, SpanKind, Vec<KeyValue>) {
    let first_word = span.name.split_whitespace().next().unwrap_or_default();
    let mut attributes: Vec<_> = outcome(span.status, is_error(span)).collect();
    match &*span.kind {
        "call" => {
            attributes.push(method(first_word));
            if let Some(origin) = span.origin() {
                add_origin(&mut attributes, origin);
            }
            (first_word, SpanKind::Client, attributes)
        }
        "statement" => {
            attributes.push(KeyValue::new("db.system.name", system.to_ascii_lowercase()));
            attributes.push(KeyValue::new(
                "db.query.text",
                without_numbers(&without_texts(&span.name, system)),
            ));
            (first_word, SpanKind::Client, attributes)
        }
        _ => (&span.name, SpanKind::Internal, attributes),
    }
}

/// Adds the attributes for the origin `SCHEME://HOST:PORT` of a call.
fn add_origin(attributes: &mut Vec<KeyValue>, origin: &str) {
    // Only the callee knows which parts of its paths are secret. Its span has the path.
    attributes.push(KeyValue::new("url.full", format!("{origin}/REDACTED")));

    let Some((_scheme, authority)) = origin.split_once("://") else { return };
    let Some((host, port)) = authority.rsplit_once(':') else { return };
    let host = host.trim_matches(['[', ']']).to_owned();
    attributes.push(KeyValue::new("server.address", host));
    if let Ok(port) = port.parse::<i64>() {
        attributes.push(KeyValue::new("server.port", port));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn strings_of_statements_and_unknown_methods_are_not_exported() {
        for (sql, exported) in [
            ("SELECT a FROM t WHERE b = $1", "SELECT a FROM t WHERE b = $1"),
            ("SELECT a FROM t WHERE b = 'o''hara' LIMIT 1", "SELECT a FROM t WHERE b = ? LIMIT 1"),
            ("SELECT 'a', 'cut off", "SELECT ?"),
            ("SELECT $pw$secret$pw$", "SELECT ?"),
            ("SELECT 'a', \"secret\"", "SELECT ?"),
            ("SELECT $$secret$$", "SELECT ?"),
        ] {
            assert_eq!(without_texts(sql, "MySQL"), exported);
        }
        assert_eq!(
            without_numbers("t1.a = $1 AND pin IN (4711,-1.5e3)"),
            "t1.a = $1 AND pin IN (?,-?)"
        );
        assert_eq!(["GET", "get"].map(|name| method(name).value.to_string()), ["GET", "_OTHER"]);
    }
}
