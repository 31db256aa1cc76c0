//! A phrase of a search, and the exact test for it.
//!
//! An index only narrows the rows down where its words differ from those of
//! [`doudou_model::declared::words`]. This test then decides, in the same way on every database.

use doudou_model::declared::words::{LETTERS, PIECE, SEPARATORS, class};

pub(crate) fn is_letter(letter: char) -> bool {
    LETTERS.iter().any(|range| range.contains(&letter))
}

pub(crate) fn is_separator(letter: char) -> bool {
    SEPARATORS.iter().any(|range| range.contains(&letter))
}

/// Returns the lower and the upper case of a letter. A letter that doesn't convert to one other
/// letter and back, such as `ς` or `ß`, is returned twice.
fn cases(letter: char) -> [char; 2] {
    let as_one_letter = |text: String| text.parse::<char>().ok();
    let lower = as_one_letter(letter.to_lowercase().collect()).unwrap_or(letter);
    let upper = match as_one_letter(lower.to_uppercase().collect()) {
        Some(upper) if upper.to_lowercase().eq([lower]) => upper,
        _ => lower,
    };
    if letter == lower || letter == upper { [lower, upper] } else { [letter; 2] }
}

/// The letters that a regular expression treats as equal.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Folding {
    /// The two [`cases`] of a letter, on which all databases agree.
    Pairs,
    /// Also Turkish `İ` and Greek `ς`, as in the index of a database's own tokenizer.
    Collation,
}

/// Words that must follow each other. The text has at least one, and no quote or control character.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Phrase {
    pub(crate) text: String,
    /// Whether the last word may go on.
    pub(crate) is_prefix: bool,
}

/// A part of a text that matches a phrase.
pub(crate) enum Step {
    /// One of two characters.
    Either([char; 2]),
    /// Any number of separators.
    Gap { is_required: bool },
    /// A character that is no letter.
    Boundary,
}

impl Phrase {
    /// Reads a phrase that may end with `*`.
    pub(crate) fn new(text: &str) -> Self {
        let stem = text.trim_end_matches('*');
        Self { text: stem.to_owned(), is_prefix: stem != text && !stem.ends_with(is_separator) }
    }

    /// Returns the parts between separators.
    pub(crate) fn words(&self) -> Vec<&str> {
        self.text.split(is_separator).filter(|word| !word.is_empty()).collect()
    }

    /// Returns each word of letters, and each run of other characters. A match contains them all.
    pub(crate) fn runs(&self) -> Vec<&str> {
        let mut runs = Vec::new();
        for mut rest in self.words() {
            while !rest.is_empty() {
                let has_letters = rest.starts_with(is_letter);
                let end = rest.find(|next| is_letter(next) != has_letters).unwrap_or(rest.len());
                runs.push(&rest[..end]);
                rest = &rest[end..];
            }
        }
        runs
    }

    /// Returns the keys that a match has in an index of words, and whether each is only a prefix.
    pub(crate) fn keys(&self) -> Vec<(String, bool)> {
        let mut keys = Vec::new();
        for run in self.runs() {
            let size = if run.starts_with(is_letter) { PIECE } else { 1 };
            let letters: Vec<_> = run.chars().collect();
            keys.extend(letters.chunks(size).map(|key| (key.iter().collect::<String>(), false)));
        }
        if let Some((_, is_prefix)) = keys.last_mut() {
            *is_prefix = self.is_prefix;
        }
        keys
    }

    /// Returns the parts of a match, in a text that has a boundary at each end.
    pub(crate) fn steps(&self) -> Vec<Step> {
        let mut steps = Vec::new();
        let mut had_letters: Option<bool> = None;
        for run in self.runs() {
            let has_letters = run.starts_with(is_letter);
            match had_letters {
                None if has_letters => steps.push(Step::Boundary),
                None => {}
                // Writers differ in whether they put a space between Chinese and a Latin word.
                Some(before) => steps.push(Step::Gap { is_required: before == has_letters }),
            }
            steps.extend(run.chars().map(|letter| Step::Either(cases(letter))));
            had_letters = Some(has_letters);
        }
        if had_letters == Some(true) && !self.is_prefix {
            steps.push(Step::Boundary);
        }
        steps
    }

    /// Returns the [`steps`](Self::steps) as a regular expression. `escape` writes a code point.
    pub(crate) fn pattern(&self, folding: Folding, escape: fn(u32) -> String) -> String {
        let write = |step| match step {
            Step::Either(['i' | 'İ', _]) if folding == Folding::Collation => "[iIİ]".to_owned(),
            Step::Either(['σ' | 'ς', _]) if folding == Folding::Collation => "[σςΣ]".to_owned(),
            Step::Either([lower, upper]) if lower == upper => lower.to_string(),
            Step::Either([lower, upper]) => format!("[{lower}{upper}]"),
            Step::Gap { is_required } => {
                format!("[{}]{}", class(SEPARATORS, escape), if is_required { '+' } else { '*' })
            }
            Step::Boundary => format!("[^{}]", class(LETTERS, escape)),
        };
        self.steps().into_iter().map(write).collect()
    }
}
