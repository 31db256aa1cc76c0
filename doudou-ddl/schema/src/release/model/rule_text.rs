//! The text that identifies an index or a constraint, such as `unique index (email)`.
//!
//! Version records store it, so its format must never change. It omits the name and tuning options.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::expression::mentions;
use crate::declared::IndexKind;

/// The kind of an index or constraint.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum RuleKind {
    Index(IndexKind),
    Foreign,
    Check,
    Exclusion,
    /// A kind that a later release has recorded.
    Unknown,
}

/// The words with which the text of each kind begins.
const KINDS: [(RuleKind, &str); 8] = [
    (RuleKind::Index(IndexKind::Primary), "primary key"),
    (RuleKind::Index(IndexKind::Unique), "unique index"),
    (RuleKind::Index(IndexKind::Plain), "index"),
    (RuleKind::Index(IndexKind::Fulltext), "full-text index"),
    (RuleKind::Index(IndexKind::Spatial), "spatial index"),
    (RuleKind::Foreign, "foreign key"),
    (RuleKind::Check, "check"),
    (RuleKind::Exclusion, "exclusion"),
];

impl RuleKind {
    /// Returns the word before the condition of a partial index, or the parent of a foreign key.
    fn joint(self) -> Option<&'static str> {
        match self {
            Self::Index(_) => Some("where"),
            Self::Foreign => Some("to"),
            Self::Check | Self::Exclusion | Self::Unknown => None,
        }
    }
}

/// The stored text with its parts. The parts are parsed from the text, so only the text decides
/// comparisons.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(from = "String", into = "String")]
pub(crate) struct RuleText {
    text: String,
    pub(crate) kind: RuleKind,
    /// The columns or the SQL between the parentheses.
    body: String,
    /// The condition of a partial index, or the parent of a foreign key.
    tail: Option<String>,
}

impl From<String> for RuleText {
    fn from(text: String) -> Self {
        let (words, rest) = text.split_once(" (").unwrap_or(("", &text));
        let known = KINDS.iter().find(|(_, kind_words)| *kind_words == words);
        let kind = known.map_or(RuleKind::Unknown, |(kind, _)| *kind);

        // The rest is `body) joint tail`, or only `body)`.
        let (body, tail) = if let Some(joint) = kind.joint()
            && let Some((body, tail)) = rest.split_once(&format!(") {joint} "))
        {
            (body, Some(tail.to_owned()))
        } else {
            (rest.strip_suffix(')').unwrap_or(rest), None)
        };
        Self { kind, body: body.to_owned(), tail, text }
    }
}

impl From<RuleText> for String {
    fn from(rule: RuleText) -> Self {
        rule.text
    }
}

impl fmt::Display for RuleText {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

impl RuleText {
    pub(crate) fn new(kind: RuleKind, body: &str, tail: Option<&str>) -> Self {
        let words = KINDS.iter().find(|(own, _)| *own == kind).map_or("", |(_, words)| words);
        let text = match (kind.joint(), tail) {
            (Some(joint), Some(tail)) => format!("{words} ({body}) {joint} {tail}"),
            _ => format!("{words} ({body})"),
        };
        Self::from(text)
    }

    pub(crate) fn as_str(&self) -> &str {
        &self.text
    }

    /// Returns the condition of a partial index.
    fn condition(&self) -> Option<&str> {
        if self.kind == RuleKind::Foreign { None } else { self.tail.as_deref() }
    }

    /// Returns the table that a foreign key refers to.
    pub(crate) fn parent(&self) -> Option<&str> {
        if self.kind == RuleKind::Foreign { self.tail.as_deref() } else { None }
    }

    /// Returns the text of this foreign key with another name for its parent.
    pub(crate) fn with_parent(&self, parent: &str) -> Self {
        Self::new(RuleKind::Foreign, &self.body, Some(parent))
    }

    /// Whether it uses a column of its own table.
    pub(crate) fn uses(&self, column: &str) -> bool {
        mentions(&self.body, column) || self.condition().is_some_and(|sql| mentions(sql, column))
    }

    /// Whether it has SQL that the server reformats, apart from the condition of a partial index.
    pub(crate) fn has_expressions(&self) -> bool {
        match self.kind {
            RuleKind::Check | RuleKind::Exclusion => true,
            RuleKind::Foreign => false,
            // The text has names without quotes, so only a parenthesis shows an expression.
            RuleKind::Index(_) | RuleKind::Unknown => self.body.contains('('),
        }
    }

    /// Returns the plain index that stands in for a postponed unique one. Other rules stay the same.
    pub(crate) fn without_uniqueness(&self) -> Self {
        match self.kind {
            RuleKind::Index(IndexKind::Unique) => {
                Self::new(RuleKind::Index(IndexKind::Plain), &self.body, self.condition())
            }
            _ => self.clone(),
        }
    }

    /// Whether an existing rule may be a recorded one. The conditions of partial indexes aren't
    /// compared, because the server reformats them.
    pub(crate) fn may_be(&self, recorded: &Self) -> bool {
        if self.condition().is_some() && recorded.condition().is_some() {
            self.kind == recorded.kind && self.body == recorded.body
        } else {
            self == recorded
        }
    }

    /// Whether `key` is a foreign key on the columns of this foreign key or plain index.
    pub(crate) fn has_columns_of(&self, key: &Self) -> bool {
        matches!(self.kind, RuleKind::Foreign | RuleKind::Index(IndexKind::Plain))
            && self.condition().is_none()
            && key.kind == RuleKind::Foreign
            && key.body == self.body
    }

    /// Returns the text without the quotes, parentheses, spaces and casts that a server adds.
    pub(crate) fn bare(&self) -> String {
        let text = self.text.to_lowercase().replace(['`', '"', '(', ')', ' '], "");
        text.replace("!=", "<>").replace("::text", "")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> RuleText {
        serde_json::from_value(text.into()).unwrap()
    }

    #[test]
    fn a_recorded_text_keeps_its_bytes_and_gives_its_parts() {
        for (text, kind, has_expressions) in [
            ("primary key (a, b)", RuleKind::Index(IndexKind::Primary), false),
            ("unique index (a) where (b is null)", RuleKind::Index(IndexKind::Unique), false),
            ("index (lower(a)) where b", RuleKind::Index(IndexKind::Plain), true),
            ("foreign key (a) to t (1)", RuleKind::Foreign, false),
            ("check (a in (select (1) where b))", RuleKind::Check, true),
            ("vector index (a)", RuleKind::Unknown, false),
        ] {
            let rule = read(text);
            assert_eq!((rule.kind, rule.has_expressions()), (kind, has_expressions), "{text}");
            assert_eq!(serde_json::to_value(&rule).unwrap(), text);
            assert!(rule.uses("a"), "{text}");
        }
    }

    #[test]
    fn the_words_of_the_format_and_the_parent_are_no_columns() {
        for column in ["key", "to", "author"] {
            assert!(!read("foreign key (author_id) to author").uses(column), "{column}");
        }
    }
}
