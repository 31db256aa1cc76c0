//! The command template for an online schema change tool.

use super::Error;

/// The placeholders. A template needs the first three.
const PLACEHOLDERS: [&str; 7] =
    ["{SCHEMA}", "{TABLE}", "{CLAUSES}", "{HOST}", "{PORT}", "{SOCKET}", "{USER}"];

/// A program that makes the changes of large tables, such as pt-online-schema-change.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Wrapper {
    /// The least size of a table's rows and indexes for which it is used, in bytes. Default: 0.
    pub min_size: u64,
    words: Vec<String>,
}

impl Wrapper {
    /// Takes the program and its arguments.
    ///
    /// # Errors
    /// A placeholder is missing or unknown.
    pub fn new(words: Vec<String>) -> Result<Self, Error> {
        let wrapper = Self { min_size: 0, words };

        // Once the known placeholders are removed, any word in braces is an unknown one.
        let rest = wrapper.arguments([""; 7]).join(" ");
        if let Some(name) = first_placeholder(&rest) {
            let message = if name == "PASSWORD" {
                "other users can see arguments, so there is no {PASSWORD}: the tool gets the \
                password in the variable MYSQL_PWD"
                    .to_owned()
            } else {
                format!("{{{name}}} is unknown: use {}", PLACEHOLDERS.join(", "))
            };
            return Err(Error::Options(message));
        }

        if let Some(name) = PLACEHOLDERS[..3].iter().find(|name| !wrapper.mentions(name)) {
            return Err(Error::Options(format!("the command lacks {name}")));
        }
        Ok(wrapper)
    }

    pub(crate) fn mentions(&self, text: &str) -> bool {
        self.words.iter().any(|word| word.contains(text))
    }

    /// Returns the words with the values of [`PLACEHOLDERS`]. A value is never split or expanded again.
    pub(crate) fn arguments(&self, values: [&str; 7]) -> Vec<String> {
        self.words.iter().map(|word| expand(word, &values)).collect()
    }
}

/// Returns the first word of `text` that stands in braces and has only letters.
fn first_placeholder(text: &str) -> Option<&str> {
    for after_brace in text.split('{').skip(1) {
        if let Some((name, _)) = after_brace.split_once('}')
            && !name.is_empty()
            && name.chars().all(|letter| letter.is_ascii_alphabetic())
        {
            return Some(name);
        }
    }
    None
}

/// Replaces the [`PLACEHOLDERS`] in a word by their `values`.
fn expand(word: &str, values: &[&str; 7]) -> String {
    let mut expanded = String::new();
    // Each piece has at most one placeholder, which is its end.
    for piece in word.split_inclusive('}') {
        let replaced = PLACEHOLDERS
            .iter()
            .zip(values)
            .find_map(|(name, value)| Some([piece.strip_suffix(*name)?, *value].concat()));
        expanded.push_str(replaced.as_deref().unwrap_or(piece));
    }
    expanded
}
