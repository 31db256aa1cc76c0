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

/// The text of a variable, with its source.
struct Found {
    text: String,
    origin: Origin,
    /// The name for messages, such as `.env:3: SMTP_RELAY`.
    label: String,
    /// The position of the source in the order of precedence; 0 is the environment.
    rank: usize,
}

/// Reads the fields of one struct.
pub struct Reader<'a> {
    environment: &'a dyn Fn(&str) -> Option<OsString>,
    files: &'a Files,
    settings: Vec<Setting>,
    pub(super) mistakes: Vec<String>,
    /// The required variables that are not set, each with its position in `mistakes`.
    missing: Vec<(&'static str, usize)>,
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
            let cure = if format.is_secret {
                format!("set it, or name a file in {name}_FILE")
            } else {
                format!("set it to {}", format.accepts)
            };
            let meaning = field.doc.split(". ").next().unwrap_or_default().trim_end_matches('.');
            let meaning = if meaning.is_empty() { String::new() } else { format!(" ({meaning})") };
            self.missing.push((name, self.mistakes.len()));
            self.mistakes.push(format!("{name} is not set; {cure}{meaning}"));
        }
        value
    }

    /// Reads an `Option`. Returns `None` after a mistake.
    pub fn optional<T>(&mut self, field: &Field, format: &Format<T>) -> Option<Option<T>> {
        self.read(field, &format.accepts, format.is_secret, format.parse)
    }

    /// Reads a `Vec`, which is empty without a value. Returns `None` after a mistake.
    pub fn list<T>(&mut self, field: &Field, format: &Format<T>) -> Option<Vec<T>> {
        let accepts = format!("a comma-separated list, each item {}", format.accepts);
        let parse = |text: &str| items(text).iter().map(|item| (format.parse)(item)).collect();
        self.read(field, &accepts, format.is_secret, parse).map(Option::unwrap_or_default)
    }

    /// Returns the struct and its fields, or all mistakes.
    pub(super) fn finish<T>(mut self, read: Option<T>) -> Result<(T, Vec<Setting>), ConfigError> {
        let is_field = |name: &str| {
            let name = name.strip_suffix("_FILE").unwrap_or(name);
            self.settings.iter().any(|setting| setting.name == name)
        };
        for &(name, at) in &self.missing {
            let mut others = self.files.entries.iter().filter(|(other, _)| !is_field(other));
            let is_near = |other: &str| strsim::osa_distance(&other.to_uppercase(), name) <= 1;
            if let Some((other, entry)) = others.find(|(other, _)| is_near(other)) {
                self.mistakes[at] += &format!("; {} sets {other} instead", entry.location());
            }
        }
        match read {
            Some(read) if self.mistakes.is_empty() => Ok((read, self.settings)),
            _ => Err(ConfigError::Settings { mistakes: self.mistakes }),
        }
    }

    fn read<T>(
        &mut self,
        field: &Field,
        accepts: &str,
        is_secret: bool,
        parse: impl Fn(&str) -> Result<T, String>,
    ) -> Option<Option<T>> {
        let Field { name, doc, default } = *field;
        let is_hidden = |text: &str| is_secret || doudou_text::secret::is_confidential(name, text);
        let shown = |text: &str| (text.is_empty() || !is_hidden(text)).then(|| text.to_owned());
        let parse = |label: &str, text: &str| {
            parse(text).map_err(|reason| match shown(text) {
                // The type's explanation may quote the value.
                None => format!("{label} must be {accepts}"),
                Some(text) => {
                    let separator = if reason.is_empty() { "" } else { ": " };
                    let text = OneLine(&text);
                    let reason = OneLine(&reason);
                    format!("{label} is `{text}`, but must be {accepts}{separator}{reason}")
                }
            })
        };
        let found = if is_secret { self.find_secret(name) } else { self.find(name, str::trim) };
        let (text, origin) = match &found {
            Ok(Some(found)) => (&*found.text, found.origin),
            _ => (default.unwrap_or_default(), Origin::Default),
        };
        self.settings.push(Setting {
            name,
            accepts: accepts.to_owned().into(),
            default: default.map_or("", |text| if shown(text).is_some() { text } else { "…" }),
            doc,
            value: shown(text),
            origin,
        });
        // A wrong default must fail in development too, where the variable may always be set.
        let label = format!("the `#[default]` of {name}");
        let value = default.map(|text| parse(&label, text)).transpose().and_then(|default| {
            found?.map_or(Ok(default), |found| parse(&found.label, &found.text).map(Some))
        });
        value.map_err(|mistake| self.mistakes.push(mistake)).ok()
    }

    /// Looks for `NAME` and `NAME_FILE`. The one from the earlier source wins.
    fn find_secret(&self, name: &str) -> Result<Option<Found>, String> {
        let value = self.find(name, |text| text.trim_matches(['\r', '\n']))?;
        let Some(file) = self.find(&format!("{name}_FILE"), str::trim)? else { return Ok(value) };
        match value {
            Some(value) if value.rank < file.rank => Ok(Some(value)),
            Some(value) if value.rank == file.rank => {
                Err(format!("{} and {name}_FILE are both set; remove one", value.label))
            }
            _ => match secret_file::read(&file.text) {
                Ok(text) => Ok(Some(Found { text, origin: Origin::SecretFile, ..file })),
                Err(reason) => {
                    // A text that is no path may be the secret itself, in the wrong variable.
                    let is_path = file.text.contains(['/', '\\', '.']);
                    let path = OneLine(if is_path { unless_secret(&file.text) } else { "…" });
                    Err(format!(
                        "{} names the file `{path}`, which can't be used: {reason}",
                        file.label
                    ))
                }
            },
        }
    }

    /// Looks a variable up. A blank one counts as unset.
    fn find(&self, name: &str, trim: fn(&str) -> &str) -> Result<Option<Found>, String> {
        let exported = (self.environment)(name).map(OsString::into_string).transpose();
        let exported = exported.map_err(|_| format!("{name} must be encoded as UTF-8"))?;
        let found = match self.files.entry(name, &|_| exported.clone()) {
            Some(entry @ Entry { value, file, .. }) => Found {
                text: trim(value).to_owned(),
                origin: Origin::File,
                label: format!("{}: {name}", entry.location()),
                rank: 1 + self.files.paths.iter().take_while(|path| *path != file).count(),
            },
            None => Found {
                text: trim(exported.as_deref().unwrap_or_default()).to_owned(),
                origin: Origin::Environment,
                label: name.to_owned(),
                rank: 0,
            },
        };
        Ok(Some(found).filter(|found| !found.text.trim().is_empty()))
    }
}

/// Splits a list at commas and line breaks. A list in brackets may have quoted items.
fn items(text: &str) -> Vec<String> {
    if let Ok(strings) = serde_json::from_str(text) {
        return strings;
    }
    // Brackets also enclose an IPv6 address, and each item of `[a],[b]`.
    let inner = text.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')).filter(|inner| {
        let closes_early = inner.matches(['[', ']']).next() == Some("]");
        !closes_early && inner.parse::<std::net::Ipv6Addr>().is_err()
    });
    let is_separator = |letter: char| letter == ',' || letter.is_whitespace();
    let mut rest = inner.unwrap_or(text).trim_start_matches(is_separator);
    let mut items = Vec::new();
    while !rest.is_empty() {
        let enclosed = |quote: char| inner.and(rest.strip_prefix(quote))?.split_once(quote);
        let (item, after) = enclosed('"').or_else(|| enclosed('\'')).unwrap_or_else(|| {
            let (item, after) = rest.split_once([',', '\n']).unwrap_or((rest, ""));
            (item.trim_end(), after)
        });
        items.push(item.to_owned());
        rest = after.trim_start_matches(is_separator);
    }
    items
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
