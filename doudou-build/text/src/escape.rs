//! Escaping of characters that could forge a log line or reorder the text around them.

use std::fmt::{self, Display, Write};

/// Whether `c` is a control character, a Unicode line separator or a bidirectional override.
pub fn needs_escape(c: char) -> bool {
    c.is_control() || matches!(c, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// Displays a value on one line, with Rust escapes such as `\n` and `\u{1b}`.
#[derive(Debug)]
pub struct OneLine<T>(pub T);

impl<T: Display> Display for OneLine<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(Escaping::text(f), "{}", self.0)
    }
}

/// A writer that escapes every character for which [`needs_escape`] is true.
#[derive(Debug)]
pub struct Escaping<W> {
    inner: W,
    escape: fn(&mut W, char) -> fmt::Result,
}

impl<W: Write> Escaping<W> {
    /// Writes Rust escapes.
    pub fn text(inner: W) -> Self {
        Self { inner, escape: |inner, c| write!(inner, "{}", c.escape_default()) }
    }

    /// Writes JSON escapes. The input must be compact JSON lines; their line feeds are kept.
    pub fn json_lines(inner: W) -> Self {
        let escape = |inner: &mut W, c| match c {
            '\n' => inner.write_char(c),
            _ => write!(inner, "\\u{:04x}", u32::from(c)),
        };
        Self { inner, escape }
    }
}

impl<W: Write> Write for Escaping<W> {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        let mut written = 0;
        for (at, c) in text.char_indices().filter(|(_, c)| needs_escape(*c)) {
            self.inner.write_str(&text[written..at])?;
            (self.escape)(&mut self.inner, c)?;
            written = at + c.len_utf8();
        }
        self.inner.write_str(&text[written..])
    }
}
