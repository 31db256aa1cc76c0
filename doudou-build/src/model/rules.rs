//! Validation rules from `#[garde(…)]`.

use crate::diagnostics::Span;

/// The rules of a field or of a parameter.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct Rules {
    /// The rules, in order.
    pub all: Vec<Rule>,
    /// Whether the value's own rules are checked too: `#[garde(dive)]`.
    pub dive: bool,
}

impl Rules {
    /// Whether the rules reject `None`.
    #[must_use]
    pub fn is_required(&self) -> bool {
        self.all.iter().any(|rule| rule.kind == RuleKind::Required)
    }

    /// Whether the rules reject an empty string.
    #[must_use]
    pub fn refuse_empty_text(&self) -> bool {
        let refuses = |rule: &Rule| match &rule.kind {
            RuleKind::Length { min, .. } => min.is_some_and(|min| min > 0),
            RuleKind::Format(_) => true,
            RuleKind::Contains(text) | RuleKind::Prefix(text) | RuleKind::Suffix(text) => {
                !text.is_empty()
            }
            _ => false,
        };
        self.all.iter().any(refuses)
    }

    /// Whether the rules reject an empty list.
    #[must_use]
    pub fn refuse_empty(&self) -> bool {
        let refuses = |rule: &Rule| {
            matches!(rule.kind, RuleKind::Length { min: Some(1..), unit: LengthUnit::Items, .. })
        };
        self.all.iter().any(refuses)
    }
}

/// A garde validation rule.
#[derive(Debug, Clone, PartialEq)]
#[non_exhaustive]
pub struct Rule {
    /// The rule's name, such as `length`.
    pub name: String,
    /// The source text of the arguments, such as `chars, min = 1`.
    pub arguments: String,
    /// Span of the name.
    pub span: Span,
    /// The parsed constraint.
    pub kind: RuleKind,
}

/// The constraint that a rule imposes.
#[derive(Debug, Clone, PartialEq)]
#[non_exhaustive]
pub enum RuleKind {
    /// A length between two bounds.
    Length {
        /// The unit of the bounds.
        unit: LengthUnit,
        /// The inclusive minimum.
        min: Option<u64>,
        /// The inclusive maximum.
        max: Option<u64>,
    },
    /// A number between two bounds.
    Range {
        /// The inclusive minimum.
        min: Option<serde_json::Number>,
        /// The inclusive maximum.
        max: Option<serde_json::Number>,
    },
    /// A regular expression in ECMA-262 syntax. `None` if the pattern is not a literal or has no
    /// equivalent in that syntax.
    Pattern(Option<String>),
    /// A JSON Schema string format: `email`, `uri`, `ipv4` or `ipv6`; `ip` is either of the last
    /// two.
    Format(&'static str),
    /// A required substring.
    Contains(String),
    /// A required prefix.
    Prefix(String),
    /// A required suffix.
    Suffix(String),
    /// An ASCII-only string.
    Ascii,
    /// A string of Unicode letters and digits.
    Alphanumeric,
    /// An `Option` that must be `Some`.
    Required,
    /// Rules for each item of a list, or for the value of an `Option`.
    Inner(Vec<Rule>),
    /// A rule without a JSON Schema equivalent. It is enforced and mentioned in the description.
    Other,
}

/// The unit of a length rule.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum LengthUnit {
    /// Items of a list or entries of a map.
    Items,
    /// Characters (Unicode scalar values), as JSON Schema counts.
    Chars,
    /// Bytes, graphemes or UTF-16 units, which JSON Schema cannot express.
    Other(&'static str),
}

impl Rule {
    /// Whether this is the runtime's rule for lists without duplicates.
    pub(crate) fn is_unique(&self) -> bool {
        let path = self.arguments.replace(' ', "");
        self.name == "custom" && path.trim_start_matches("::") == "doudou_rt::unique"
    }
}
