//! Terminal output. Styles are removed when the stream is not a terminal, and write errors are
//! ignored so that a closed pipe doesn't interrupt the work.

use std::fmt::Display;
use std::io::Write;

use anstyle::{AnsiColor, Style};

use crate::outcome::Failure;

const BOLD: Style = Style::new().bold();
const RED: Style = AnsiColor::Red.on_default().bold();

/// Prints a line to standard output.
pub(crate) fn line(text: impl Display) {
    let _ = writeln!(anstream::stdout().lock(), "{text}");
}

/// Prints a bold line to standard output.
pub(crate) fn bold(text: impl Display) {
    line(format_args!("{BOLD}{text}{BOLD:#}"));
}

/// Prints a line to standard error.
pub(crate) fn diagnostic(text: impl Display) {
    let _ = writeln!(anstream::stderr().lock(), "{text}");
}

pub(crate) fn note(text: impl Display) {
    diagnostic(format_args!("{BOLD}note:{BOLD:#} {text}"));
}

pub(crate) fn warning(text: impl Display) {
    diagnostic(format_args!("{BOLD}warning:{BOLD:#} {text}"));
}

pub(crate) fn failure(failure: &Failure) {
    diagnostic(format_args!("{RED}error:{RED:#} {}", failure.message));
    if let Some(help) = &failure.help {
        diagnostic(format_args!("{BOLD}help:{BOLD:#} {help}"));
    }
}

/// Prints a status line of `doudou run`.
pub(crate) fn status(text: impl Display) {
    bold(format_args!("{} {text}", time_of_day()));
}

/// Prints a status line of `doudou run` in red.
pub(crate) fn alert(text: impl Display) {
    line(format_args!("{RED}{} {text}{RED:#}", time_of_day()));
}

fn time_of_day() -> impl Display {
    chrono::Local::now().format("%H:%M:%S")
}

/// Formats a number and a regular noun: `1 error`, `2 errors`.
pub(crate) fn count(number: usize, noun: &str) -> String {
    format!("{number} {noun}{}", if number == 1 { "" } else { "s" })
}

/// Joins items with commas.
pub(crate) fn list(items: impl IntoIterator<Item = impl Display>) -> String {
    items.into_iter().map(|item| item.to_string()).collect::<Vec<_>>().join(", ")
}
