//! Mistakes in declared tables, with places that the parser maps back to the source.

use std::ops::Range;

/// A part of a table.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Part {
    /// The table itself.
    Table,
    /// The column at this position.
    Column(usize),
    /// The index at this position of [`Table::keys`](super::Table::keys).
    Index(usize),
    /// A position as in `Index`, and that of one of its key parts.
    KeyPart(usize, usize),
    /// The foreign key at this position.
    ForeignKey(usize),
    /// The check at this position.
    Check(usize),
}

/// The declaration that a finding is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Place {
    /// The position of the table.
    pub table: usize,
    /// The part of the table.
    pub part: Part,
    /// The name of one of the part's attributes. Empty for the whole part.
    pub attribute: &'static str,
}

impl Place {
    pub(crate) fn table(table: usize) -> Self {
        Self { table, part: Part::Table, attribute: "" }
    }

    pub(crate) fn of(self, part: Part) -> Self {
        Self { part, attribute: "", ..self }
    }

    pub(crate) fn at(self, attribute: &'static str) -> Self {
        Self { attribute, ..self }
    }
}

/// An error or a warning.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Finding {
    /// Whether the table can be used anyway.
    pub is_warning: bool,
    /// The faulty declaration.
    pub place: Place,
    /// The faulty bytes of the attribute's SQL, if they are known.
    pub within: Option<Range<usize>>,
    /// The description of the mistake.
    pub message: String,
    /// A note beside `place`; may be empty.
    pub label: String,
    /// A related declaration, and a note beside it.
    pub also: Option<(Place, &'static str)>,
    /// The suggested fix.
    pub help: Option<String>,
    /// The position of the table that lacks a key, if that is the mistake. An unreadable attribute
    /// of that table may have declared the key.
    pub misses_key_of: Option<usize>,
}

impl Finding {
    pub(crate) fn error(place: Place, message: impl Into<String>) -> Self {
        Self {
            is_warning: false,
            place,
            within: None,
            message: message.into(),
            label: String::new(),
            also: None,
            help: None,
            misses_key_of: None,
        }
    }

    pub(crate) fn warning(place: Place, message: impl Into<String>) -> Self {
        Self { is_warning: true, ..Self::error(place, message) }
    }

    pub(crate) fn label(self, label: impl Into<String>) -> Self {
        Self { label: label.into(), ..self }
    }

    pub(crate) fn also(self, place: Place, label: &'static str) -> Self {
        Self { also: Some((place, label)), ..self }
    }

    pub(crate) fn help(self, help: impl Into<String>) -> Self {
        Self { help: Some(help.into()), ..self }
    }

    pub(crate) fn missing_key_of(self, table: Place) -> Self {
        Self { misses_key_of: Some(table.table), ..self }
    }
}

/// A problem that prevents planning.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("table `{table}`: {message}")]
pub struct Conflict {
    /// The table.
    pub table: String,
    /// The problem and a suggested fix.
    pub message: String,
}

impl Conflict {
    /// Reports a struct that would create a table under the name of a view.
    #[doc(hidden)]
    pub fn view(table: String) -> Self {
        let message =
            "a view with this name exists: add `#[dd(view)]` to read it, or rename the struct";
        Self { table, message: message.to_owned() }
    }
}
