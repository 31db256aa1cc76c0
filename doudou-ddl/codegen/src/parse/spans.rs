//! The source of each part of a table, for reporting the findings about it.

use doudou_model::declared::{Part, Place};

use super::problem::SourceSpan;
use super::syntax::Item;

/// The source of one declaration and of its attributes.
#[derive(Debug, Clone)]
pub(super) struct Spans {
    pub(super) whole: SourceSpan,
    attributes: Vec<(String, SourceSpan)>,
}

impl Spans {
    pub(super) fn new(whole: SourceSpan) -> Self {
        Self { whole, attributes: Vec::new() }
    }

    pub(super) fn set(&mut self, attribute: &str, span: SourceSpan) {
        self.attributes.push((attribute.to_owned(), span));
    }

    pub(super) fn record(&mut self, item: &Item) {
        self.set(&item.name, item.value_place());
    }

    /// Adds the attributes of another declaration of the same thing.
    pub(super) fn merge(&mut self, other: &Self) {
        self.attributes.extend_from_slice(&other.attributes);
    }

    pub(super) fn get(&self, attribute: &str) -> Option<SourceSpan> {
        self.attributes.iter().find(|(name, _)| name == attribute).map(|(_, span)| *span)
    }

    /// Returns the span of an attribute, or that of the whole declaration if it is absent.
    pub(super) fn of(&self, attribute: &str) -> SourceSpan {
        if let Some(span) = self.get(attribute) {
            return span;
        }
        // These properties can also be written as SQL, in `extra` or in `options`.
        if matches!(attribute, "auto" | "comment" | "default" | "on_update")
            && let Some(span) = self.get("extra").or(self.get("options"))
        {
            return span;
        }
        self.whole
    }
}

/// The source of a table, in the order of its parts.
#[derive(Debug)]
pub(super) struct TableSpans {
    pub(super) table: Spans,
    pub(super) columns: Vec<Spans>,
    /// The primary key and the other indexes, each with its key parts.
    pub(super) keys: Vec<(Spans, Vec<Spans>)>,
    pub(super) foreign_keys: Vec<Spans>,
    pub(super) checks: Vec<Spans>,
}

impl TableSpans {
    /// Returns the span of the part and the attribute that a finding is about.
    pub(super) fn of(&self, place: Place) -> SourceSpan {
        let spans = match place.part {
            Part::Table => None,
            Part::Column(at) => self.columns.get(at),
            Part::Index(at) => self.keys.get(at).map(|(index, _)| index),
            Part::KeyPart(at, part) => self.keys.get(at).and_then(|(_, parts)| parts.get(part)),
            Part::ForeignKey(at) => self.foreign_keys.get(at),
            Part::Check(at) => self.checks.get(at),
        };
        spans.unwrap_or(&self.table).of(place.attribute)
    }
}
