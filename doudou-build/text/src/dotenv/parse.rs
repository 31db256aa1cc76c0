//! Splits a file into assignments.

use std::io;
use std::path::Path;

use super::value::{Value, ValueReader, first_line, is_blank};
use super::{Entry, Environment, Error, Files};
use crate::encoding::{INVALID, decode};

/// Maximum number of bytes that the variables of a file expand to. Each `A=$A$A` doubles a value.
const EXPANSION_LIMIT: usize = 16 << 20;

impl Files {
    /// Parses the content of the file at `path`. The last assignment to a name wins.
    pub fn parse(path: &Path, bytes: &[u8], environment: Environment<'_>) -> Self {
        let invalid = |reason: String| io::Error::new(io::ErrorKind::InvalidData, reason);
        let text = match decode(bytes) {
            Ok(text) => text,
            Err(reason) => return Self::unreadable(path, invalid(reason.to_owned())),
        };

        let mut files = Self { paths: vec![path.to_owned()], ..Self::default() };
        let mut rest = text.as_str();
        let mut line = 1;
        let mut budget = EXPANSION_LIMIT;
        while !rest.is_empty() {
            let start = rest;
            let reader = ValueReader::new(&files.entries, environment, &mut budget);
            let parsed = statement(&mut rest, reader, environment);
            if budget == 0 {
                let reason = format!("its variables expand to over 16 MiB in line {line}");
                return Self::unreadable(path, invalid(reason));
            }

            match parsed {
                Some(Statement::Empty) => {}
                Some(Statement::Assignment(_, value)) if value.text.contains(INVALID) => {
                    let reason = format!(
                        "line {line} is not UTF-8 but a legacy encoding such as Windows-1252 or \
                         GBK; save the file as UTF-8"
                    );
                    files.error.get_or_insert(Error::Unreadable(path.to_owned(), invalid(reason)));
                }
                Some(Statement::Assignment(name, value)) => files.assign(name, value, path, line),
                None => {
                    files.error.get_or_insert(Error::Line(path.to_owned(), line));
                }
            }

            // Go to the next line. A quoted value may have spanned several.
            rest = rest.split_once('\n').map_or("", |(_, next_lines)| next_lines);
            let consumed = &start[..start.len() - rest.len()];
            line += consumed.matches('\n').count();
        }
        files
    }

    fn assign(&mut self, name: &str, value: Value, path: &Path, line: usize) {
        let Value { text, warnings, is_truncated } = value;
        let mut warnings: Vec<String> = warnings.into_iter().map(str::to_owned).collect();
        if let Some(earlier) = self.entries.get(name) {
            warnings.push(format!("is also set in line {}; the last line applies", earlier.line));
        }
        if name == super::profile::ZONE && text.is_empty() {
            warnings.push("is empty, so times are in UTC unless the URL declares a zone".into());
        }
        let file = path.to_owned();
        let entry = Entry { value: text, file, line, is_truncated, warnings };
        self.entries.insert(name.to_owned(), entry);
    }
}

enum Statement<'a> {
    Empty,
    Assignment(&'a str, Value),
}

/// Parses a statement and advances `rest` into its last line. Returns `None` if it is malformed.
fn statement<'a>(
    rest: &mut &'a str,
    reader: ValueReader<'_>,
    environment: Environment<'_>,
) -> Option<Statement<'a>> {
    // Concatenated files have byte order marks in the middle.
    let text = rest.trim_start_matches(|c| is_blank(c) || c == '\u{feff}');
    let is_at_end = |text: &str| first_line(text).is_empty() || text.starts_with('#');
    if is_at_end(text) {
        return Some(Statement::Empty);
    }
    let (name, after) = match split_name(text) {
        ("export", after) if !after.starts_with('=') => split_name(after),
        other => other,
    };
    if name.is_empty() || after.starts_with("://") {
        return None;
    }
    // Docker takes a name without a value from the environment.
    if is_at_end(after) {
        return if environment(name).is_some() { Some(Statement::Empty) } else { None };
    }
    *rest = after.strip_prefix(['=', ':'])?;
    Some(Statement::Assignment(name, reader.read(rest)?))
}

/// Returns the name at the start of `text`, and the text after it and any blanks.
fn split_name(text: &str) -> (&str, &str) {
    let after = text.trim_start_matches(|c: char| c.is_alphanumeric() || "_.-".contains(c));
    (&text[..text.len() - after.len()], after.trim_start_matches(is_blank))
}
