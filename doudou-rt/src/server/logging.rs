//! The default `tracing` subscriber.

use std::fs::{self, File, OpenOptions};
use std::io::{self, IsTerminal};
use std::path::Path;
use std::sync::Arc;
use std::{env, fmt};

use tracing::{Event, Level, Subscriber};
use tracing_subscriber::EnvFilter;
use tracing_subscriber::field::RecordFields;
use tracing_subscriber::filter::Directive;
use tracing_subscriber::fmt::format::{DefaultFields, Writer};
use tracing_subscriber::fmt::writer::{BoxMakeWriter, MakeWriterExt};
use tracing_subscriber::fmt::{FmtContext, FormatEvent, FormatFields};
use tracing_subscriber::registry::LookupSpan;

use super::ServeError;
use crate::Config;
use crate::config::LogFormat;
use crate::escape::Escaping;

/// The file in `GDD_LOG_PATH`.
const FILE: &str = "app.log";

/// Logs to the standard output, and to the file of `GDD_LOG_PATH`, unless the program has set up
/// its own logging.
pub(super) fn init(config: &Config) -> Result<(), ServeError> {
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
        LogFormat::Text => builder.fmt_fields(EscapedFields).try_init(),
        LogFormat::Json => builder.json().map_event_format(EscapedJson).try_init(),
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

/// Formats the fields of events and spans as text, with control characters escaped.
struct EscapedFields;

impl<'w> FormatFields<'w> for EscapedFields {
    fn format_fields<R: RecordFields>(&self, writer: Writer<'w>, fields: R) -> fmt::Result {
        DefaultFields::new().format_fields(Writer::new(&mut Escaping::text(writer)), fields)
    }
}

/// Wraps the JSON format, which by itself escapes only the control characters below U+0020.
struct EscapedJson<F>(F);

impl<S, N, F> FormatEvent<S, N> for EscapedJson<F>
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
        self.0.format_event(context, Writer::new(&mut Escaping::json_lines(writer)), event)
    }
}
