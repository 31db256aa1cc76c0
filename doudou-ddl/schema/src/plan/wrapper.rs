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
        let is_name = |name: &&str| {
            !name.is_empty() && name.chars().all(|letter| letter.is_ascii_alphabetic())
        };
        let rest = wrapper.arguments([""; 7]).join(" ");
        let mut names = rest.split('{').skip(1).filter_map(|text| Some(text.split_once('}')?.0));
        let missing = PLACEHOLDERS[..3].iter().find(|name| !wrapper.mentions(name));
        Err(Error::Options(match (names.find(is_name), missing) {
            (Some("PASSWORD"), _) => {
                "other users can see arguments, so there is no {PASSWORD}: the tool gets the \
                password in the variable MYSQL_PWD"
                    .to_owned()
            }
            (Some(name), _) => format!("{{{name}}} is unknown: use {}", PLACEHOLDERS.join(", ")),
            (None, Some(name)) => format!("the command lacks {name}"),
            (None, None) => return Ok(wrapper),
        }))
    }

    pub(crate) fn mentions(&self, text: &str) -> bool {
        self.words.iter().any(|word| word.contains(text))
    }

    /// Returns the words with the values of [`PLACEHOLDERS`]. A value is never split or expanded again.
    pub(crate) fn arguments(&self, values: [&str; 7]) -> Vec<String> {
        let expand = |piece: &str| {
            let mut all = PLACEHOLDERS.iter().zip(values);
            let expanded =
                all.find_map(|(name, value)| Some([piece.strip_suffix(name)?, value].concat()));
            expanded.unwrap_or_else(|| piece.to_owned())
        };
        self.words.iter().map(|word| word.split_inclusive('}').map(expand).collect()).collect()
    }
}
