//! Terminal output. Results go to stdout, everything else to stderr.

use std::io::{self, IsTerminal as _, Write as _};

use anstyle::{AnsiColor, Color as AnyColor, Style};

use super::arguments::Color;

const fn colored(color: AnsiColor) -> Style {
    Style::new().fg_color(Some(AnyColor::Ansi(color)))
}

/// Style for additions.
pub(crate) const GREEN: Style = colored(AnsiColor::Green);
/// Style for modifications and warnings.
pub(crate) const YELLOW: Style = colored(AnsiColor::Yellow);
/// Style for removals, refusals and errors.
pub(crate) const RED: Style = colored(AnsiColor::Red);
/// Style for table names.
pub(crate) const BOLD: Style = Style::new().bold();
/// Style for SQL and remarks.
pub(crate) const DIM: Style = Style::new().dimmed();

/// Sets the colour mode of the process.
pub(crate) fn set_color(color: Color) {
    match color {
        Color::Auto => anstream::ColorChoice::Auto,
        Color::Always => anstream::ColorChoice::Always,
        Color::Never => anstream::ColorChoice::Never,
    }
    .write_global();
}

/// Prints text that may hold colours.
pub(crate) fn print(text: &str) -> io::Result<()> {
    let mut out = anstream::stdout().lock();
    out.write_all(text.as_bytes())?;
    out.flush()
}

/// Prints text unmodified.
pub(crate) fn print_raw(text: &str) -> io::Result<()> {
    let mut out = io::stdout().lock();
    out.write_all(text.as_bytes())?;
    out.flush()
}

/// Prints a line to stderr, ignoring write errors.
pub(crate) fn tell(text: &str) {
    let _ = writeln!(anstream::stderr().lock(), "{text}");
}

/// Whether a person can answer a question.
pub(crate) fn can_ask() -> bool {
    io::stdin().is_terminal() && io::stderr().is_terminal()
}

/// Asks for confirmation. Only `y` and `yes` confirm.
pub(crate) fn confirm(question: &str) -> io::Result<bool> {
    let mut err = anstream::stderr().lock();
    write!(err, "{question} [y/N] ")?;
    err.flush()?;
    drop(err);
    let mut answer = String::new();
    io::stdin().read_line(&mut answer)?;
    Ok(matches!(&*answer.trim().to_lowercase(), "y" | "yes"))
}

/// Prints warnings to stderr, even with `--quiet`.
pub(crate) fn warn(warnings: impl IntoIterator<Item = String>) {
    for warning in warnings {
        tell(&format!("{YELLOW}warning{YELLOW:#}: {}", tame(&warning)));
    }
}

/// Prints an error message to stderr.
pub(crate) fn tell_error(message: &str) {
    tell(&format!("{RED}error{RED:#}: {}", tame(message)));
}

/// Replaces control characters other than newlines, so that the terminal doesn't interpret them.
pub(crate) fn tame(text: &str) -> String {
    let tame = |c: char| match c {
        '\n' => c,
        '\t' => ' ',
        // Unicode has a visible symbol for each of these, from U+2400 on.
        '\0'..='\x1f' => char::from_u32(0x2400 + u32::from(c)).unwrap_or('\u{fffd}'),
        _ if c.is_control() => '\u{fffd}',
        _ => c,
    };
    text.chars().map(tame).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn terminal_control_characters_are_replaced() {
        assert_eq!(tame("a\x1b[31mb\nc\td\u{9b}"), "a␛[31mb\nc d\u{fffd}");
    }
}
