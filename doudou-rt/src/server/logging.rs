//! The default `tracing` subscriber.

use std::env;
use std::fmt::{self, Write};
use std::fs::{self, File, OpenOptions};
use std::io::{self, IsTerminal};
use std::path::Path;
use std::sync::Arc;

use tracing::field::{Field, Visit};
use tracing::{Event, Level, Subscriber};
use tracing_subscriber::EnvFilter;
use tracing_subscriber::field::{RecordFields, VisitOutput};
use tracing_subscriber::filter::Directive;
use tracing_subscriber::fmt::format::{DefaultVisitor, Writer};
use tracing_subscriber::fmt::writer::{BoxMakeWriter, MakeWriterExt};
use tracing_subscriber::fmt::{FmtContext, FormatEvent, FormatFields};
use tracing_subscriber::registry::LookupSpan;

use super::ServeError;
use crate::Config;
use crate::config::LogFormat;
use crate::context::redact::Redactor;
use crate::context::secrets::SecretNames;
use crate::error::Chain;
use crate::escape::Escaping;

/// The file in `GDD_LOG_PATH`.
const FILE: &str = "app.log";

/// Logs to the standard output, and to the file of `GDD_LOG_PATH`, unless the program has set up
/// its own logging.
pub(super) fn init(config: &Config, names: Arc<SecretNames>) -> Result<(), ServeError> {
    let filter = match env::var("RUST_LOG") {
        Ok(directives) if !directives.is_empty() => EnvFilter::new(directives),
        _ => {
            let filter = EnvFilter::default().add_directive(config.log_level.into());
            // Never make the cluster's log more verbose than the rest.
            if config.mem_log_disable && config.log_level > Level::WARN {
                let quiet = "doudou_rt::registry=warn".parse::<Directive>().ok();
                quiet.into_iter().fold(filter, EnvFilter::add_directive)
            } else {
                filter
            }
        }
    };
    let has_file = !config.log_path.as_os_str().is_empty();
    let writer = if has_file {
        BoxMakeWriter::new(io::stdout.and(Arc::new(open(&config.log_path)?)))
    } else {
        BoxMakeWriter::new(io::stdout)
    };
    // Both outputs get the same bytes, and a file must not contain colours.
    let colours = !has_file && io::stdout().is_terminal();
    let builder =
        tracing_subscriber::fmt().with_env_filter(filter).with_ansi(colours).with_writer(writer);
    // This fails if the program has installed a subscriber, which then stays.
    let installed = match config.log_format {
        LogFormat::Text => builder.fmt_fields(SafeFields(names)).try_init(),
        LogFormat::Json => {
            builder.json().map_event_format(|format| SafeJson(format, names)).try_init()
        }
    };
    if installed.is_err() && has_file {
        tracing::warn!("GDD_LOG_PATH has no effect: the program has set up its own logging");
    }
    Ok(())
}

/// Opens the log file for appending, and creates its directory if needed.
fn open(folder: &Path) -> Result<File, ServeError> {
    let file = folder.join(FILE);
    let open = || {
        fs::create_dir_all(folder)?;
        OpenOptions::new().append(true).create(true).open(&file)
    };
    open().map_err(|source| ServeError::LogFile { file: file.clone(), source })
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

/// Redacts and escapes the JSON format, which by itself escapes only characters below U+0020.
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
        Escaping::json_lines(writer).write_str(&Redactor::new(self.1.clone()).json_line(&line))
    }
}
