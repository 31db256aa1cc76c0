//! Translates an OpenAPI 3 document to the model.

mod bodies;
mod direction;
mod envelope;
mod errors;
mod merged;
mod objects;
mod operations;
mod parameters;
mod pattern;
mod responses;
mod scalars;
mod security;
mod stated_envelope;
mod types;
mod unions;

use std::collections::{HashMap, VecDeque};

use serde_json::Value;

use super::Loaded;
use super::document::{resolve, text};
use super::model::{Api, Definition, Spelling, Target, WRITES_NULL};
use super::names::pascal;
use direction::OneWay;
pub(super) use envelope::{allow_null_data, has_larger_envelope, recognise};
use merged::{Merged, Merger};
pub(super) use operations::{VERBS, method_name};
pub(super) use stated_envelope::stated;

/// Returns the API of a document. `name` is the name of the trait.
pub(super) fn api(loaded: &Loaded, name: &str, target: Target) -> Api {
    let Loaded { document, corrections, envelope } = loaded;
    let stated = envelope.as_ref().filter(|envelope| envelope.is_stated);
    let opened = stated.map(|envelope| stated_envelope::open(document, envelope));
    let document = opened.as_ref().unwrap_or(document);
    let info = &document["info"];
    let mut reader = Reader {
        document,
        merger: Merger::new(document),
        one_way: OneWay::new(document),
        known: HashMap::new(),
        pending: VecDeque::new(),
        api: Api {
            target,
            name: name.to_owned(),
            docs: paragraphs([text(&info["title"]), text(&info["description"])]),
            methods: Vec::new(),
            types: Vec::new(),
            error_format: None,
            envelope: envelope.clone(),
            writes_null: document[WRITES_NULL] == true,
            spelling: Spelling::default(),
            corrections: corrections.count(),
            notes: corrections.clone(),
        },
    };
    reader.operations();
    reader.share_errors();
    reader.api
}

struct Reader<'a> {
    document: &'a Value,
    merger: Merger<'a>,
    one_way: OneWay<'a>,
    /// The declared types, by a text that identifies their schema.
    known: HashMap<String, usize>,
    /// Declared types whose fields are still to be read. The queue makes recursive schemas finite.
    pending: VecDeque<(usize, Merged, Site)>,
    api: Api,
}

/// The place at which a schema is used.
#[derive(Clone, Default)]
struct Site {
    /// The name for a type that is declared here.
    name: String,
    /// The last part of the name. Equal schemas with the same last part share a type.
    last: String,
    /// The place as notes show it.
    origin: String,
    in_request: bool,
    /// Number of inline schemas around this one.
    depth: usize,
}

impl Site {
    fn new(name: String, origin: &str, in_request: bool) -> Self {
        Self { last: name.clone(), name, origin: origin.to_owned(), in_request, depth: 0 }
    }

    /// Returns the site of a property, parameter or variant.
    fn member(&self, name: &str) -> Self {
        let origin = format!("{} > {name}", self.origin);
        Self { origin, last: name.to_owned(), ..self.part(&pascal(name)) }
    }

    /// Returns the site of an unnamed part, such as the items of a list.
    fn part(&self, suffix: &str) -> Self {
        Self { name: format!("{}{suffix}", self.name), depth: self.depth + 1, ..self.clone() }
    }
}

impl<'a> Reader<'a> {
    fn is_service(&self) -> bool {
        self.api.target == Target::Service
    }

    fn note(&mut self, site: &Site, text: impl Into<String>) {
        self.api.notes.add(&site.origin, text);
    }

    /// Notes a constraint without a rule. A client checks no constraints, so it needs no note.
    fn unchecked(&mut self, site: &Site, constraint: &str) {
        if self.is_service() {
            self.note(site, format!("not checked: {constraint}"));
        }
    }

    /// Follows references, and notes a broken one.
    fn resolve(&mut self, value: &'a Value, site: &Site) -> Option<&'a Value> {
        resolve(self.document, value).map_err(|note| self.note(site, note)).ok()
    }

    /// Returns the type with this key, and whether it had to be added.
    fn declare(&mut self, key: String, site: &Site) -> (usize, bool) {
        let next = self.api.types.len();
        let id = *self.known.entry(key).or_insert(next);
        if id == next {
            let name = site.name.clone();
            let origin = site.origin.clone();
            self.api.types.push(Definition { name, origin, ..Definition::default() });
        }
        (id, id == next)
    }
}

/// Joins the texts that are neither empty nor repeated.
fn paragraphs<'t>(texts: impl IntoIterator<Item = &'t str>) -> String {
    let mut texts: Vec<_> =
        texts.into_iter().map(str::trim).filter(|text| !text.is_empty()).collect();
    texts.dedup();
    texts.join("\n\n")
}
