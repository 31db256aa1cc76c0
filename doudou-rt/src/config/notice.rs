//! Warnings that must be visible at every log level.

use std::fmt;
use std::io::{self, Write};
use std::time::SystemTime;

use tracing::Level;

use super::{LogFormat, dotenv, parse};
use crate::escape::OneLine;

/// The log target of notices. The default subscriber always enables it.
pub(crate) const NOTICE: &str = "doudou_rt::notice";

/// Logs a warning, or writes it to standard error if no subscriber accepts it.
pub(crate) fn notice(message: fmt::Arguments<'_>) {
    if tracing::enabled!(target: NOTICE, Level::WARN) {
        return tracing::warn!(target: NOTICE, "{message}");
    }
    let line = json_line(Level::WARN, &message.to_string())
        .unwrap_or_else(|| format!("warning: {}", OneLine(message)));
    let _ = writeln!(io::stderr(), "{line}");
}

/// Formats a log event without a subscriber. Returns `None` unless `GDD_LOG_FORMAT` is `json`.
pub(crate) fn json_line(level: Level, message: &str) -> Option<String> {
    let format = parse::log_format(dotenv::files().var("GDD_LOG_FORMAT")?.trim())?;
    let event = serde_json::json!({
        "timestamp": humantime::format_rfc3339_micros(SystemTime::now()).to_string(),
        "level": level.as_str(),
        "fields": { "message": message },
        "target": NOTICE,
    });
    (format == LogFormat::Json).then(|| event.to_string())
}
