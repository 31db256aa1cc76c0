//! Warnings that must be visible at every log level.

use std::fmt;
use std::io::{self, Write};

use doudou_text::escape::OneLine;
use doudou_text::log::Line;
use tracing::Level;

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
    let level = level.as_str();
    let message = format_args!("{message}");
    Line { level, target: NOTICE, message, texts: &[], values: &[] }.json()
}
