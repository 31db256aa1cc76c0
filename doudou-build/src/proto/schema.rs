//! A `.proto` file as plain data. The runtime's `service::rpc` explains the forms and labels.

use std::ops::RangeInclusive;

use heck::ToSnakeCase;

use crate::diagnostics::Span;
use crate::model::Method;

pub(super) struct Schema<'a> {
    /// The name of the service, without the package.
    pub(super) service: String,
    pub(super) rpcs: Vec<Rpc<'a>>,
    pub(super) types: Vec<Definition>,
}

pub(super) struct Rpc<'a> {
    pub(super) name: String,
    pub(super) method: &'a Method,
    /// The index of the method in the trait.
    pub(super) index: usize,
    /// The index of the request message in [`Schema::types`].
    pub(super) request: usize,
    /// The index of the response message in [`Schema::types`].
    pub(super) response: usize,
    /// The statuses of each result, and whether its body is JSON.
    pub(super) results: Vec<(RangeInclusive<u16>, bool)>,
    pub(super) is_stream: bool,
}

/// A message or an enum.
#[derive(Default)]
pub(super) struct Definition {
    pub(super) name: String,
    pub(super) docs: String,
    pub(super) form: Form,
    /// The fields of a message, or the values of an enum without their common prefix.
    pub(super) fields: Vec<Field>,
    /// The numbers that the file reserves.
    pub(super) retired: Vec<Numbered>,
    /// Whether only the previous file has it. It stays, for the sake of its numbers.
    pub(super) is_unused: bool,
}

#[derive(Debug, Default, Clone, PartialEq, Eq)]
pub(super) enum Form {
    #[default]
    Struct,
    /// A struct with omitted defaults. The `.proto` file shows it as a plain message.
    Sparse,
    Tuple,
    Wrapper,
    External,
    Internal(String),
    Adjacent(String, String),
    /// The key and the value of a map. The file doesn't show it.
    Entry,
    Enum {
        is_numeric: bool,
        other: Option<String>,
    },
}

#[derive(Clone)]
pub(super) struct Field {
    pub(super) name: String,
    /// The name in serde.
    pub(super) key: String,
    /// The names that the field may have in the previous file.
    pub(super) aliases: Vec<String>,
    pub(super) docs: String,
    pub(super) span: Span,
    pub(super) deprecated: bool,
    pub(super) read_only: bool,
    /// Whether HTTP callers never see the name, so that renaming it looks harmless.
    pub(super) is_nameless: bool,
    /// Whether every build gives it the same number, so that a release build accepts a file without it.
    pub(super) is_implied: bool,
    pub(super) label: Label,
    pub(super) kind: Kind,
    /// A negative value of an enum is stored as its bits.
    pub(super) number: u32,
    /// The JSON of a default that serde omits, and that a caller wouldn't assume.
    pub(super) omitted: Option<String>,
    /// Whether this is a result that has a custom serializer.
    pub(super) is_custom: bool,
    /// Set for a variant whose key ends in a sign, such as `A-`.
    pub(super) possible_names: Option<PossibleNames>,
}

/// The two names that a variant such as `A-` can have in the file.
#[derive(Clone)]
pub(super) struct PossibleNames {
    /// The key without its signs. The variant `A` gets the same name.
    pub(super) plain: String,
    /// The name in Rust, in snake case.
    pub(super) rust: String,
}

/// The number of a field that has none yet. It is `i32::MIN`, because an enum's value may be 0.
pub(super) const UNNUMBERED: u32 = 1 << 31;

impl Field {
    /// Creates a field that is named after its `key`, or after `rust` if that isn't made of words.
    pub(super) fn new(key: &str, rust: &str, span: Span, (label, kind): (Label, Kind)) -> Self {
        let is_words = key.starts_with(|first: char| first.is_ascii_alphabetic())
            && key.chars().all(|letter| letter.is_ascii_alphanumeric() || "_- .".contains(letter));
        Self {
            name: if is_words { key } else { rust }.to_snake_case(),
            key: key.to_owned(),
            aliases: Vec::new(),
            docs: String::new(),
            span,
            deprecated: false,
            read_only: false,
            is_nameless: false,
            is_implied: false,
            label,
            kind,
            number: UNNUMBERED,
            omitted: None,
            is_custom: false,
            possible_names: None,
        }
    }

    pub(super) fn described(self, docs: &str, aliases: &[String]) -> Self {
        let aliases = aliases.iter().map(|alias| alias.to_snake_case()).collect();
        Self { docs: docs.to_owned(), aliases, ..self }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Label {
    Plain,
    Optional,
    OrNull,
    Nullable,
    /// The field that stands for `null`. It follows its `Nullable`.
    Null,
    Variant,
    UnitVariant,
    Repeated,
    Map,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    /// A type's name in the file, and its variant of the runtime's `Kind`.
    Known(&'static str, &'static str),
    /// An index into [`Schema::types`].
    Defined(usize),
}

impl Kind {
    pub(super) const STRING: Self = Self::Known("string", "String");
    pub(super) const BYTES: Self = Self::Known("bytes", "Base64");
    pub(super) const JSON: Self = Self::Known("string", "Json");
    pub(super) const DIGITS: Self = Self::Known("string", "Digits");
    pub(super) const EMPTY: Self = Self::Known("google.protobuf.Empty", "Message(&EMPTY)");
    /// The kind of an enum's values.
    pub(super) const VALUE: Self = Self::Known("value", "");
}

/// A field, value or reservation of the previous file.
#[derive(Clone)]
pub(super) struct Numbered {
    pub(super) numbers: RangeInclusive<u32>,
    /// Empty for a reservation that was written by hand.
    pub(super) name: String,
    pub(super) signature: String,
}

/// The strings that hold another type. A comment after the field names it, and so locks it.
pub(super) const TEXT_FORMATS: [(Kind, &str); 2] =
    [(Kind::JSON, "JSON"), (Kind::DIGITS, "integer")];

/// Formats the type that a number is locked to, such as `optional string (JSON)`.
pub(super) fn signature(spelled: &str, is_optional: bool, format: Option<&str>) -> String {
    let label = if is_optional { "optional " } else { "" };
    match format {
        Some(format) => format!("{label}{spelled} ({format})"),
        None => format!("{label}{spelled}"),
    }
}

/// The kinds of the two fields of a [`Form::Entry`].
struct EntryKinds {
    key: Kind,
    value: Kind,
}

impl Schema<'_> {
    pub(super) fn name_of(&self, kind: Kind) -> &str {
        match kind {
            Kind::Known(name, _) => name,
            Kind::Defined(index) => &self.types[index].name,
        }
    }

    /// Returns the type that a field's number is locked to. It includes the `optional` of a scalar,
    /// because a caller sends a zero only if the field is optional.
    pub(super) fn signature(&self, field: &Field) -> String {
        let is_scalar = matches!(field.kind, Kind::Known(name, _) if !name.contains('.'))
            && field.kind != Kind::VALUE;
        let is_optional = is_scalar && !matches!(field.label, Label::Plain | Label::Repeated);
        signature(&self.spell(field), is_optional, self.text_format(field))
    }

    /// Returns the name from [`TEXT_FORMATS`] for a field, or for the values of a map.
    pub(super) fn text_format(&self, field: &Field) -> Option<&'static str> {
        let value = match (field.label, field.kind) {
            (Label::Map, Kind::Defined(entry)) => self.entry_kinds(entry).value,
            (_, kind) => kind,
        };
        let (_, format) = TEXT_FORMATS.into_iter().find(|(kind, _)| *kind == value)?;
        Some(format)
    }

    fn entry_kinds(&self, entry: usize) -> EntryKinds {
        let fields = &self.types[entry].fields;
        EntryKinds { key: fields[0].kind, value: fields[1].kind }
    }

    /// Returns the type of a field as the file spells it, without `optional`.
    pub(super) fn spell(&self, field: &Field) -> String {
        match (field.label, field.kind) {
            (Label::Map, Kind::Defined(entry)) => {
                let EntryKinds { key, value } = self.entry_kinds(entry);
                format!("map<{}, {}>", self.name_of(key), self.name_of(value))
            }
            (Label::Repeated, kind) => format!("repeated {}", self.name_of(kind)),
            (_, kind) => self.name_of(kind).to_owned(),
        }
    }
}
