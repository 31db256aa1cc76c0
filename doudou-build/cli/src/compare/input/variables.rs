//! The variables of an `.http` file: `@name = value`, and `{{name}}`.

use std::collections::HashMap;

use chrono::{SecondsFormat, Utc};

/// Maximum number of replacements in one text. It ends variables that contain each other.
const MAX_REPLACEMENTS: usize = 10_000;

#[derive(Default)]
pub(super) struct Variables<'a>(HashMap<&'a str, &'a str>);

/// The name of a variable without a value.
pub(super) struct Unknown(pub(super) String);

impl<'a> Variables<'a> {
    /// Reads a line if it is a definition. Returns whether it is.
    pub(super) fn define(&mut self, line: &'a str) -> bool {
        let Some((name, value)) = line.strip_prefix('@').and_then(|rest| rest.split_once('='))
        else {
            return false;
        };
        self.0.insert(name.trim(), value.trim());
        true
    }

    /// Replaces the variables in a text, and those in their values.
    pub(super) fn fill(&self, text: &str) -> Result<String, Unknown> {
        self.fill_text(text, false)
    }

    /// Like [`fill`](Self::fill), but a variable at the start needs no value. It is the base URL,
    /// which an editor keeps in another file, and which the command replaces anyway.
    pub(super) fn fill_url(&self, url: &str) -> Result<String, Unknown> {
        self.fill_text(url, true)
    }

    fn fill_text(&self, text: &str, is_url: bool) -> Result<String, Unknown> {
        let mut text = text.to_owned();
        let mut searched = 0;
        for _ in 0..MAX_REPLACEMENTS {
            let Some(offset) = text[searched..].find("{{") else { return Ok(text) };
            let start = searched + offset;
            let Some(length) = text[start..].find("}}") else { return Ok(text) };
            let end = start + length + "}}".len();
            let name = text[start + "{{".len()..start + length].trim();

            let value = match self.value(name) {
                Some(value) => value,
                None if is_url && is_in_host(&text[..start], &text[end..]) => "host".to_owned(),
                None => return Err(Unknown(name.to_owned())),
            };
            text.replace_range(start..end, &value);
            // The value may have variables too.
            searched = start;
        }
        Err(Unknown("a variable that contains itself".to_owned()))
    }

    /// Returns the value of a variable. Both services get the same random one.
    fn value(&self, name: &str) -> Option<String> {
        Some(match name {
            "$uuid" | "$guid" | "$random.uuid" => uuid(),
            "$timestamp" => Utc::now().timestamp().to_string(),
            "$isoTimestamp" => Utc::now().to_rfc3339_opts(SecondsFormat::Millis, true),
            "$randomInt" => rand::random_range(0..1000).to_string(),
            _ => (*self.0.get(name)?).to_owned(),
        })
    }
}

/// Whether a variable with these texts before and after it is in the host of a URL.
fn is_in_host(before: &str, after: &str) -> bool {
    let after_scheme = before.split_once("://").map_or(before, |(_, rest)| rest);
    // In `{{base}}books`, nothing shows where the host ends.
    let ends_clearly = after.starts_with(['/', '?', ':', '.', '-']);
    !after_scheme.contains(['/', '?']) && ends_clearly
}

/// Returns a random UUID of version 4.
fn uuid() -> String {
    let hex = format!("{:032x}", rand::random::<u128>());
    format!("{}-{}-4{}-8{}-{}", &hex[..8], &hex[8..12], &hex[13..16], &hex[17..20], &hex[20..])
}
