//! Reports the error that ends a program.

use std::fmt::Debug;
use std::io::{self, Write};
use std::process::ExitCode;

use tracing::Level;

use crate::config::json_line;
use crate::server::ServeError;

/// Converts the result of a program to its exit code, and writes an error to standard error.
///
/// This equals returning the result from `main`, except that a text has no quotes, and the error is
/// a JSON log line with `GDD_LOG_FORMAT=json`.
///
/// ```no_run
/// # async fn serve() -> doudou_rt::Result<()> { Ok(()) }
/// #[tokio::main]
/// async fn main() -> std::process::ExitCode {
///     doudou_rt::exit_code(serve().await)
/// }
/// ```
pub fn exit_code(result: Result<(), impl Debug>) -> ExitCode {
    let Err(error) = result else { return ExitCode::SUCCESS };
    let error = format!("{error:?}");
    // A text, boxed or not, is printed as a string literal.
    let error = serde_json::from_str(&error).unwrap_or(error);
    let line = json_line(Level::ERROR, &error).unwrap_or_else(|| format!("Error: {error}"));
    let _ = writeln!(io::stderr(), "{line}");
    ExitCode::FAILURE
}

/// Adds an error to a JSON log before the subscriber is installed.
pub(crate) fn log_early(error: &ServeError) {
    if let Some(line) = json_line(Level::ERROR, &format!("the start failed: {error:?}")) {
        let _ = writeln!(io::stdout(), "{line}");
    }
}
