//! Finds and parses the values of fields, and collects all mistakes.

use std::ffi::OsString;
use std::fmt;

use doudou_text::dotenv::{Entry, Files};
use doudou_text::escape::OneLine;

use super::{Format, secret_file};
use crate::config::secret::unless_secret;
use crate::config::{ConfigError, Origin, Setting};

/// The declaration of a field.
#[derive(Debug)]
pub struct Field {
    /// The name of the variable.
    pub name: &'static str,
    /// The text of `#[default]`.
    pub default: Option<&'static str>,
    /// The doc comment, on one line.
    pub doc: &'static str,
}

/// The rules for reading and showing a field: its declaration, and the facts about its type.
struct FieldRules<'a> {
    field: &'a Field,
    /// The accepted form, worded to follow "must be".
    accepts: &'a str,
    is_secret: bool,
}

impl FieldRules<'_> {
    /// Whether a value of the field may appear in messages and on the management pages.
    fn may_show(&self, text: &str) -> bool {
        if text.is_empty() {
            return true;
        }
        !self.is_secret && !doudou_text::secret::is_confidential(self.field.name, text)
    }

    /// Describes the field for the management pages. Without an assignment, it has its default.
    fn setting(&self, assignment: Option<&Assignment>) -> Setting {
        let default = self.field.default.unwrap_or_default();
        let (text, origin) = match assignment {
            Some(assignment) => (assignment.text.as_str(), assignment.origin),
            None => (default, Origin::Default),
        };
        Setting {
            name: self.field.name,
            accepts: self.accepts.to_owned().into(),
            default: if self.may_show(default) { default } else { "…" },
            doc: self.field.doc,
            value: if self.may_show(text) { Some(text.to_owned()) } else { None },
            origin,
        }
    }

    /// Returns the message for an invalid value. `reason` is the type's explanation, or is empty.
    fn invalid_value(&self, label: &str, text: &str, reason: &str) -> String {
        let accepts = self.accepts;
        if !self.may_show(text) {
            // The type's explanation is omitted too, because it may quote the value.
            return format!("{label} must be {accepts}");
        }
        let separator = if reason.is_empty() { "" } else { ": " };
        let text = OneLine(text);
        let reason = OneLine(reason);
        format!("{label} is `{text}`, but must be {accepts}{separator}{reason}")
    }
}

/// The text of a variable, with its source.
struct Assignment {
    text: String,
    origin: Origin,
    /// The name for messages, such as `.env:3: SMTP_RELAY`.
    label: String,
    /// The position of the source in the order of precedence; 0 is the environment.
    rank: usize,
}

/// A required variable that is not set.
struct Missing {
    name: &'static str,
    /// The position of its message in [`Reader::mistakes`].
    mistake_index: usize,
}

/// Reads the fields of one struct.
pub struct Reader<'a> {
    environment: &'a dyn Fn(&str) -> Option<OsString>,
    files: &'a Files,
    settings: Vec<Setting>,
    pub(super) mistakes: Vec<String>,
    missing: Vec<Missing>,
}

impl fmt::Debug for Reader<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Reader").field("mistakes", &self.mistakes).finish_non_exhaustive()
    }
}

impl<'a> Reader<'a> {
    pub(super) fn new(environment: &'a dyn Fn(&str) -> Option<OsString>, files: &'a Files) -> Self {
        Self { environment, files, settings: Vec::new(), mistakes: Vec::new(), missing: Vec::new() }
    }

    /// Reads a field that needs a value. Returns `None` after a mistake.
    pub fn required<T>(&mut self, field: &Field, format: &Format<T>) -> Option<T> {
        let value = self.optional(field, format)?;
        if value.is_none() {
            let name = field.name;
            let advice = if format.is_secret {
                format!("set it, or name a file in {name}_FILE")
            } else {
                format!("set it to {}", format.accepts)
            };
            let summary = field.doc.split(". ").next().unwrap_or_default().trim_end_matches('.');
            let meaning = if summary.is_empty() { String::new() } else { format!(" ({summary})") };
            self.missing.push(Missing { name, mistake_index: self.mistakes.len() });
            self.mistakes.push(format!("{name} is not set; {advice}{meaning}"));
        }
        value
    }

    /// Reads an `Option`. Returns `None` after a mistake.
    pub fn optional<T>(&mut self, field: &Field, format: &Format<T>) -> Option<Option<T>> {
        let rules = FieldRules { field, accepts: &format.accepts, is_secret: format.is_secret };
        self.read(&rules, format.parse)
    }

    /// Reads a `Vec`, which is empty without a value. Returns `None` after a mistake.
    pub fn list<T>(&mut self, field: &Field, format: &Format<T>) -> Option<Vec<T>> {
        let accepts = format!("a comma-separated list, each item {}", format.accepts);
        let parse = |text: &str| items(text).iter().map(|item| (format.parse)(item)).collect();
        let rules = FieldRules { field, accepts: &accepts, is_secret: format.is_secret };
        self.read(&rules, parse).map(Option::unwrap_or_default)
    }

    /// Returns the struct and its fields, or all mistakes.
    pub(super) fn finish<T>(mut self, read: Option<T>) -> Result<(T, Vec<Setting>), ConfigError> {
        // Misspellings are sought only now, when the names of all fields are known.
        for missing in &self.missing {
            if let Some(hint) = self.misspelling_hint(missing.name) {
                self.mistakes[missing.mistake_index].push_str(&hint);
            }
        }
        match read {
            Some(read) if self.mistakes.is_empty() => Ok((read, self.settings)),
            _ => Err(ConfigError::Settings { mistakes: self.mistakes }),
        }
    }

    /// Returns an addition to the message about a missing variable, if a `.env` file sets a similar
    /// name that belongs to no field.
    fn misspelling_hint(&self, missing: &str) -> Option<String> {
        let (name, entry) = self.files.entries.iter().find(|(name, _)| {
            !self.is_field(name) && strsim::osa_distance(&name.to_uppercase(), missing) <= 1
        })?;
        Some(format!("; {} sets {name} instead", entry.location()))
    }

    /// Whether `name` is the `NAME` or the `NAME_FILE` of a field that has been read.
    fn is_field(&self, name: &str) -> bool {
        let name = name.strip_suffix("_FILE").unwrap_or(name);
        self.settings.iter().any(|setting| setting.name == name)
    }

    /// Like [`try_read`](Self::try_read), but records a mistake and then returns `None`.
    fn read<T>(
        &mut self,
        rules: &FieldRules<'_>,
        parse: impl Fn(&str) -> Result<T, String>,
    ) -> Option<Option<T>> {
        match self.try_read(rules, parse) {
            Ok(value) => Some(value),
            Err(mistake) => {
                self.mistakes.push(mistake);
                None
            }
        }
    }

    /// Adds a field to the settings, and parses its variable or else its default. Returns `None` if
    /// it has neither.
    fn try_read<T>(
        &mut self,
        rules: &FieldRules<'_>,
        parse: impl Fn(&str) -> Result<T, String>,
    ) -> Result<Option<T>, String> {
        let name = rules.field.name;
        let lookup =
            if rules.is_secret { self.find_secret(name) } else { self.find(name, str::trim) };
        let assignment = lookup.as_ref().ok().and_then(Option::as_ref);
        self.settings.push(rules.setting(assignment));

        let parse_value = |label: &str, text: &str| {
            parse(text).map_err(|reason| rules.invalid_value(label, text, &reason))
        };
        // A wrong default must fail in development too, where the variable may always be set.
        let default = match rules.field.default {
            Some(text) => Some(parse_value(&format!("the `#[default]` of {name}"), text)?),
            None => None,
        };
        match lookup? {
            Some(assignment) => parse_value(&assignment.label, &assignment.text).map(Some),
            None => Ok(default),
        }
    }

    /// Looks for `NAME` and `NAME_FILE`. The one from the earlier source wins.
    fn find_secret(&self, name: &str) -> Result<Option<Assignment>, String> {
        let value = self.find(name, |text| text.trim_matches(['\r', '\n']))?;
        let Some(file) = self.find(&format!("{name}_FILE"), str::trim)? else { return Ok(value) };
        match value {
            Some(value) if value.rank < file.rank => Ok(Some(value)),
            Some(value) if value.rank == file.rank => {
                Err(format!("{} and {name}_FILE are both set; remove one", value.label))
            }
            _ => read_secret_file(file).map(Some),
        }
    }

    /// Looks a variable up. A blank one counts as unset.
    fn find(&self, name: &str, trim: fn(&str) -> &str) -> Result<Option<Assignment>, String> {
        let exported = (self.environment)(name).map(OsString::into_string).transpose();
        let exported = exported.map_err(|_| format!("{name} must be encoded as UTF-8"))?;
        let assignment = match self.files.entry(name, &|_| exported.clone()) {
            Some(entry @ Entry { value, file, .. }) => Assignment {
                text: trim(value).to_owned(),
                origin: Origin::File,
                label: format!("{}: {name}", entry.location()),
                rank: 1 + self.files.paths.iter().take_while(|path| *path != file).count(),
            },
            None => Assignment {
                text: trim(exported.as_deref().unwrap_or_default()).to_owned(),
                origin: Origin::Environment,
                label: name.to_owned(),
                rank: 0,
            },
        };
        if assignment.text.trim().is_empty() { Ok(None) } else { Ok(Some(assignment)) }
    }
}

/// Replaces the path in an assignment of `NAME_FILE` with the content of that file.
fn read_secret_file(file: Assignment) -> Result<Assignment, String> {
    match secret_file::read(&file.text) {
        Ok(text) => Ok(Assignment { text, origin: Origin::SecretFile, ..file }),
        Err(reason) => {
            // A text that is no path may be the secret itself, in the wrong variable.
            let is_path = file.text.contains(['/', '\\', '.']);
            let path = OneLine(if is_path { unless_secret(&file.text) } else { "…" });
            Err(format!("{} names the file `{path}`, which can't be used: {reason}", file.label))
        }
    }
}

/// Splits a list at commas and line breaks. A list in brackets may have quoted items.
fn items(text: &str) -> Vec<String> {
    if let Ok(strings) = serde_json::from_str(text) {
        return strings;
    }

    let bracketed = strip_list_brackets(text);
    let is_separator = |letter: char| letter == ',' || letter.is_whitespace();
    let mut rest = bracketed.unwrap_or(text).trim_start_matches(is_separator);
    let mut items = Vec::new();
    while !rest.is_empty() {
        if bracketed.is_some()
            && let Some((item, after)) = split_quoted(rest)
        {
            items.push(item.to_owned());
            rest = after;
        } else {
            let (item, after) = rest.split_once([',', '\n']).unwrap_or((rest, ""));
            items.push(item.trim_end().to_owned());
            rest = after;
        }
        rest = rest.trim_start_matches(is_separator);
    }
    items
}

/// Returns the text between the brackets that enclose a whole list, if it has such brackets.
fn strip_list_brackets(text: &str) -> Option<&str> {
    let inner = text.strip_prefix('[')?.strip_suffix(']')?;
    // Brackets also enclose an IPv6 address, and each item of `[a],[b]`.
    let closes_early = inner.matches(['[', ']']).next() == Some("]");
    let is_address = inner.parse::<std::net::Ipv6Addr>().is_ok();
    if closes_early || is_address { None } else { Some(inner) }
}

/// Returns the item in single or double quotes at the start of `text`, and the text after it.
fn split_quoted(text: &str) -> Option<(&str, &str)> {
    let quote = text.chars().next().filter(|first| matches!(first, '"' | '\''))?;
    text[1..].split_once(quote)
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_list_may_be_in_brackets() {
        for (text, expected) in [
            ("a b, 'c',\r\n", &["a b", "'c'"][..]),
            (r#"["a,\"", "b"]"#, &["a,\"", "b"]),
            ("[a, 1 ,'b, c']", &["a", "1", "b, c"]),
            ("[]", &[]),
            ("[::1]", &["[::1]"]),
            ("[::1],[::2]", &["[::1]", "[::2]"]),
            ("[[::1]:80]", &["[::1]:80"]),
        ] {
            assert_eq!(super::items(text), expected, "{text}");
        }
    }
}
