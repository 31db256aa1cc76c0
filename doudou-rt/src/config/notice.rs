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
    let format = dotenv::files().var("GDD_LOG_FORMAT").and_then(|it| parse::log_format(it.trim()));
    let line = match format.unwrap_or_default() {
        LogFormat::Text => format!("warning: {}", OneLine(message)),
        LogFormat::Json => serde_json::json!({
            "timestamp": humantime::format_rfc3339_micros(SystemTime::now()).to_string(),
            "level": "WARN",
            "fields": { "message": message.to_string() },
            "target": NOTICE,
        })
        .to_string(),
    };
    let _ = writeln!(io::stderr(), "{line}");
}
