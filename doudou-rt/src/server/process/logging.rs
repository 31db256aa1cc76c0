//! The default `tracing` subscriber.

use std::env;
use std::fmt::{self, Write};
use std::io::{self, IsTerminal};
use std::sync::{Arc, OnceLock};

use doudou_text::escape::Escaping;
use doudou_text::{dotenv, log};
use tracing::field::{Field, Visit};
use tracing::{Event, Level, Subscriber};
use tracing_subscriber::EnvFilter;
use tracing_subscriber::field::{RecordFields, VisitOutput};
use tracing_subscriber::filter::Directive;
use tracing_subscriber::fmt::format::{DefaultVisitor, Writer};
use tracing_subscriber::fmt::writer::{BoxMakeWriter, MakeWriterExt};
use tracing_subscriber::fmt::{FmtContext, FormatEvent, FormatFields};
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::registry::LookupSpan;
use tracing_subscriber::util::SubscriberInitExt;

use crate::Config;
use crate::config::process::non_empty;
use crate::config::{LogFormat, NOTICE, changed_variables, notice};
use crate::context::Current;
use crate::context::redact::Redactor;
use crate::context::secrets::SecretNames;
use crate::error::Chain;
use crate::recording::RecordingLayer;
use crate::server::ServeError;

/// The settings with which the subscriber was installed.
static INSTALLED: OnceLock<Config> = OnceLock::new();

/// Sets up the logging of [`Server::run`](crate::Server::run) at once, so that earlier lines aren't
/// lost. Call it first in `main`, unless the program installs its own `tracing` subscriber.
///
/// The settings come from [`Config::from_env`]. If they are invalid, this function does nothing,
/// and `run` reports the error.
///
/// The ORM, and a cluster node that warns about its settings, may log before any subscriber is
/// installed. Those lines go to standard error and to the log file, with the format and the level
/// that the environment or `.env` sets. **Secrets in them are not redacted.**
///
/// ```
/// doudou_rt::init_logging();
/// tracing::info!("connecting to the database");
/// ```
///
#[doc = include_str!("logging.md")]
pub fn init_logging() {
    if let Ok(config) = Config::from_env() {
        let _ = init(&config, Arc::new(SecretNames::new(&config.log_redact, &[])));
    }
}

/// Logs to the standard output, and to the file of `GDD_LOG_PATH`, unless the program has set up
/// its own logging.
pub(crate) fn init(config: &Config, names: Arc<SecretNames>) -> Result<(), ServeError> {
    if let Some(first) = INSTALLED.get() {
        if !has_same_log_settings(first, config) {
            notice(format_args!(
                "the log settings of this server's `Config` have no effect, because `init_logging` \
                 or another server has set up logging; set the variables GDD_LOG_* instead"
            ));
        }
        return Ok(());
    }

    let (filter, warnings) = filter(config);
    let has_file = !config.log_path.as_os_str().is_empty();
    let writer = if has_file {
        let file = log::open(&config.log_path).map_err(|source| ServeError::LogFile {
            file: config.log_path.join(log::FILE),
            source,
        })?;
        BoxMakeWriter::new(io::stdout.and(Arc::new(file)))
    } else {
        BoxMakeWriter::new(io::stdout)
    };
    // Both outputs get the same bytes, and a file must not contain colours.
    let colours = !has_file && io::stdout().is_terminal();
    let builder =
        tracing_subscriber::fmt().with_env_filter(filter).with_ansi(colours).with_writer(writer);

    let recording = RecordingLayer(names.clone());
    // This fails if the program has installed a subscriber, which then stays.
    let installed = match config.log_format {
        LogFormat::Text => {
            let builder = builder.fmt_fields(SafeFields(names));
            let builder = builder.map_event_format(|format| TextWithId(format.with_ansi(colours)));
            builder.finish().with(recording).try_init()
        }
        LogFormat::Json => {
            let builder = builder.json().map_event_format(|format| SafeJson(format, names));
            builder.finish().with(recording).try_init()
        }
    };

    if installed.is_ok() {
        INSTALLED.get_or_init(|| config.clone());
        for warning in warnings {
            notice(format_args!("{warning}"));
        }
    } else {
        let subscriber_variables = ["GDD_LOG_LEVEL", "GDD_LOG_FORMAT", "GDD_LOG_PATH"];
        for name in changed_variables(config).filter(|name| subscriber_variables.contains(name)) {
            tracing::warn!("{name} has no effect: the program has set up its own logging");
        }
    }
    Ok(())
}

fn has_same_log_settings(first: &Config, second: &Config) -> bool {
    first.log_level == second.log_level
        && first.log_format == second.log_format
        && first.log_path == second.log_path
        && first.log_redact == second.log_redact
}

/// Builds the filter from `RUST_LOG` or the level. Also returns warnings about what it ignored.
fn filter(config: &Config) -> (EnvFilter, Vec<String>) {
    let mut warnings: Vec<String> = Vec::new();
    let rust_log = non_empty("RUST_LOG").unwrap_or_default();
    let mut directives = if !rust_log.is_empty() && log::overrides_rust_log(&dotenv::process) {
        warnings
            .push("RUST_LOG has no effect: GDD_LOG_LEVEL in the environment overrides it".into());
        Vec::new()
    } else {
        valid_directives(&rust_log, &mut warnings)
    };

    let is_exported = env::var_os("RUST_LOG").is_some_and(|value| !value.is_empty());
    let has_global_level = directives.iter().any(|directive| directive.parse::<Level>().is_ok());
    if directives.is_empty() {
        directives.push(if config.is_log_disabled() { "off" } else { config.log_level.as_str() });
        // Never make the cluster's log more verbose than the rest.
        if config.mem_log_disable && config.log_level > Level::WARN {
            directives.push("doudou_rt::registry=warn");
        }
    } else if config.log_level != Level::INFO {
        warnings.push("GDD_LOG_LEVEL has no effect: RUST_LOG overrides it".into());
    } else if !is_exported && !has_global_level {
        warnings.push(
            "RUST_LOG in a .env file applies, and hides even the errors of other targets; add a \
             level for them, like `info,my_crate=debug`"
                .into(),
        );
    }
    (EnvFilter::new(format!("{},{NOTICE}=warn", directives.join(","))), warnings)
}

/// Returns the valid directives of `RUST_LOG`, and adds a warning for each invalid one.
fn valid_directives<'a>(rust_log: &'a str, warnings: &mut Vec<String>) -> Vec<&'a str> {
    let mut directives = Vec::new();
    for directive in rust_log.split(',').map(str::trim).filter(|directive| !directive.is_empty()) {
        match directive.parse::<Directive>() {
            Ok(_) => directives.push(directive),
            Err(error) => warnings.push(format!("ignoring `{directive}` in RUST_LOG: {error}")),
        }
    }
    directives
}

/// Formats the fields of events and spans as text, redacted and with control characters escaped.
struct SafeFields(Arc<SecretNames>);

impl<'w> FormatFields<'w> for SafeFields {
    fn format_fields<R: RecordFields>(&self, writer: Writer<'w>, fields: R) -> fmt::Result {
        let mut writer = Escaping::text(writer);
        let mut visitor = Redacting {
            inner: DefaultVisitor::new(Writer::new(&mut writer), true),
            redactor: Redactor::new(self.0.clone()),
            buffer: String::new(),
        };
        fields.record(&mut visitor);
        visitor.inner.finish()
    }
}

/// Redacts each field separately, so that a caller's text in one field cannot hide the next.
struct Redacting<'w> {
    inner: DefaultVisitor<'w>,
    redactor: Redactor,
    buffer: String,
}

impl Visit for Redacting<'_> {
    fn record_str(&mut self, field: &Field, value: &str) {
        self.inner.record_str(field, &self.redactor.log_field(field.name(), value));
    }

    fn record_error(&mut self, field: &Field, error: &(dyn std::error::Error + 'static)) {
        self.record_debug(field, &format_args!("{}", Chain(error)));
    }

    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        self.buffer.clear();
        // If the value's `Debug` fails, the text so far is logged.
        let _ = write!(self.buffer, "{value:?}");
        let value = self.redactor.log_field(field.name(), &self.buffer);
        self.inner.record_debug(field, &format_args!("{value}"));
    }
}

/// Returns the id and the tenant of the current request, unless the event has fields for them.
fn missing_fields(event: &Event<'_>) -> Vec<(&'static str, String)> {
    let current = Current::get();
    let fields = [("request_id", current.request_id()), ("tenant", current.tenant.as_deref())];
    let mut missing = Vec::new();
    for (name, value) in fields {
        if let Some(value) = value
            && event.fields().all(|field| field.name() != name)
        {
            missing.push((name, value.to_owned()));
        }
    }
    missing
}

/// Adds the id of the current request to the text format.
struct TextWithId<F>(F);

impl<S, N, F> FormatEvent<S, N> for TextWithId<F>
where
    S: Subscriber + for<'a> LookupSpan<'a>,
    N: for<'a> FormatFields<'a> + 'static,
    F: FormatEvent<S, N>,
{
    fn format_event(
        &self,
        context: &FmtContext<'_, S, N>,
        mut writer: Writer<'_>,
        event: &Event<'_>,
    ) -> fmt::Result {
        let missing = missing_fields(event);
        if missing.is_empty() {
            return self.0.format_event(context, writer, event);
        }
        let mut line = String::new();
        self.0.format_event(context, Writer::new(&mut line), event)?;
        writer.write_str(line.trim_end_matches('\n'))?;
        for (name, value) in &missing {
            write!(writer, " {name}={value:?}")?;
        }
        writeln!(writer)
    }
}

/// Adds the id of the current request to the JSON format. Redacts and escapes that format, which by
/// itself escapes only characters below U+0020.
struct SafeJson<F>(F, Arc<SecretNames>);

impl<S, N, F> FormatEvent<S, N> for SafeJson<F>
where
    S: Subscriber + for<'a> LookupSpan<'a>,
    N: for<'a> FormatFields<'a> + 'static,
    F: FormatEvent<S, N>,
{
    fn format_event(
        &self,
        context: &FmtContext<'_, S, N>,
        writer: Writer<'_>,
        event: &Event<'_>,
    ) -> fmt::Result {
        let mut line = String::new();
        self.0.format_event(context, Writer::new(&mut line), event)?;
        // Each field is inserted at the start of the object, so the last one goes first.
        for (name, value) in missing_fields(event).into_iter().rev() {
            let Some((head, fields)) = line.split_once("\"fields\":{") else { break };
            let value = serde_json::Value::from(value);
            let comma = if fields.starts_with('}') { "" } else { "," };
            line = format!("{head}\"fields\":{{\"{name}\":{value}{comma}{fields}");
        }
        Escaping::json_lines(writer).write_str(&Redactor::new(self.1.clone()).json_line(&line))
    }
}
