//! Validates parameters and bodies against their `#[garde(…)]` rules.
//!
//! The rules have the features of the service's own dependency on garde. Its reports name Rust
//! fields, which generated tables translate to wire names.

mod checkable;
mod path;
mod survey;
mod violation;

pub use checkable::{Checkable, DefaultContext, Unchecked};
use path::components;
use survey::Overflow;
pub use survey::Survey;
pub use violation::Violations;

use super::finding::{Finding, InvalidRequest, Location, More, ViolatedLimit};
use super::{Place, Rejection, pointer};
use crate::ProblemType;
use garde::{Report, Validate};
use serde::Serialize;
use std::fmt;

/// Maximum number of violations listed in a response.
const MAX_LISTED: usize = 100;

/// Maps a type's Rust field names, which garde reports, to wire names.
///
/// The build script generates one table per type with rules. Tables may be recursive.
#[derive(Debug)]
pub struct Names {
    /// The Rust name and wire name of each field of the type.
    pub fields: &'static [Name],
}

/// Maps one field's Rust name to its wire name and its validation rules.
pub struct Name {
    /// The name in Rust, the index of a field without a name, or `*` for every element of a list
    /// and every key of a map.
    pub rust: &'static str,
    /// The wire name. Empty if the field adds no nesting level, like a flattened or newtype field.
    /// If both names are `*`, the index or key is kept.
    ///
    /// `\0` separates nested keys, such as a variant's name and its field.
    pub wire: &'static str,
    /// The names of the field's rules. If empty, any rule may apply.
    pub rules: &'static [&'static str],
    /// The table of the field's type.
    ///
    /// An index or key that is not in the table is kept, and the table applies to the element.
    pub inner: Option<&'static Names>,
}

impl Names {
    /// A table that stops the JSON pointer of a violation at the current field. Used where garde's
    /// path is ambiguous, as in enum variants.
    pub const END: &'static Self = &END;

    /// A table without fields, which keeps every index and key.
    pub const EMPTY: &'static Self = &NONE;

    /// Returns the field with this Rust name, or else the wildcard.
    fn find(&self, rust: &str) -> Option<&'static Name> {
        let field = |rust| self.fields.iter().find(|name| plain(name.rust) == rust);
        field(plain(rust)).or_else(|| field(EVERY))
    }
}

/// Strips the `r#` prefix.
fn plain(name: &str) -> &str {
    name.strip_prefix("r#").unwrap_or(name)
}

/// The wildcard that matches any index or key.
const EVERY: &str = "*";

static NONE: Names = Names { fields: &[] };
static END: Names =
    Names { fields: &[Name { rust: EVERY, wire: "", rules: &[], inner: Some(&END) }] };

impl fmt::Debug for Name {
    /// Omits `inner`, which may be recursive.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Name")
            .field("rust", &self.rust)
            .field("wire", &self.wire)
            .field("rules", &self.rules)
            .finish_non_exhaustive()
    }
}

/// Collects all rule violations of a request.
///
/// The rules are functions of [`garde`]. Some need a garde feature (`email`, `url`, `credit-card`,
/// `phone-number`, `regex`, `unicode`), which the service enables in its own dependency on garde.
///
/// ```
/// use doudou_rt::codec::{Findings, Place};
/// use doudou_rt::garde::rules::{length, range};
///
/// let name = "x";
/// let page = 0;
/// let mut findings = Findings::new();
/// findings.check(Place::Query, "name", "length", length::chars::apply(&name, (3, 20)));
/// findings.check(Place::Query, "page", "range", range::apply(&page, (Some(1), None)));
/// let response = findings.finish().unwrap_err().into_response();
/// assert_eq!(response.status(), 400);
/// ```
#[derive(Debug, Default)]
pub struct Findings {
    /// The violations that the response lists.
    listed: Vec<Violation>,
    /// Number of all violations, including those that aren't listed.
    count: usize,
    /// The result of a survey, which replaces the next validation.
    surveyed: Option<Overflow>,
}

impl Findings {
    /// Creates an empty collection.
    pub fn new() -> Self {
        Self::default()
    }

    /// Records the result of a rule on a parameter.
    pub fn check(
        &mut self,
        place: Place,
        name: &str,
        rule: &'static str,
        result: Result<(), garde::Error>,
    ) {
        self.record(rule, result, &|| Location::parameter(place, name));
    }

    /// Records the result of a rule on the body, or on the list item that `indexes` lead to.
    pub fn check_body(&mut self, indexes: &[usize], rule: &'static str, result: garde::Result) {
        self.record(rule, result, &|| Location::Body { pointer: item_pointer(indexes) });
    }

    /// Records the result of a rule on a JSON part, or on the list item that `indexes` lead to.
    pub fn check_part(
        &mut self,
        name: &str,
        indexes: &[usize],
        rule: &'static str,
        result: garde::Result,
    ) {
        self.record(rule, result, &|| Location::part(name, item_pointer(indexes)));
    }

    /// Records the result of a rule on a whole struct of parameters.
    pub fn check_fields(&mut self, place: Place, rule: &'static str, result: garde::Result) {
        self.record(rule, result, &|| Location::Parameter { parameter: None, place });
    }

    /// Counts the violations in the parts of the value that is validated next, if it is large.
    ///
    /// If there are more than a response lists, they replace that validation, which would keep all
    /// of them in memory.
    pub fn survey<T: Validate<Context: Default>>(
        &mut self,
        value: &T,
        visit: impl Fn(&Survey<'_, T::Context>, &T),
    ) {
        self.surveyed = survey::run(&|survey| visit(survey, value));
    }

    /// Validates a parameter against the rules of its type.
    pub fn parameter<T: Validate<Context: Default>>(
        &mut self,
        place: Place,
        name: &str,
        value: &T,
        names: &'static Names,
    ) {
        if let Err(report) = self.validate(value) {
            self.report(&report, names, &|_| Location::parameter(place, name));
        }
    }

    /// Validates a JSON body against the rules of its type.
    pub fn body<T: Validate<Context: Default>>(&mut self, value: &T, names: &'static Names) {
        if let Err(report) = self.validate(value) {
            self.report(&report, names, &|segments| Location::Body {
                pointer: pointer_to(segments),
            });
        }
    }

    /// Validates a struct whose fields are parameters.
    pub fn fields<T: Validate<Context: Default>>(
        &mut self,
        place: Place,
        value: &T,
        names: &'static Names,
    ) {
        if let Err(report) = self.validate(value) {
            self.report(&report, names, &|segments| {
                let parameter = segments.first().map(|&name| name.to_owned());
                Location::Parameter { parameter, place }
            });
        }
    }

    /// Validates a JSON part of a multipart form.
    pub fn part<T: Validate<Context: Default>>(
        &mut self,
        name: &str,
        value: &T,
        names: &'static Names,
    ) {
        if let Err(report) = self.validate(value) {
            self.report(&report, names, &|segments| Location::part(name, pointer_to(segments)));
        }
    }

    /// Returns `Ok` if no violation was recorded.
    ///
    /// # Errors
    ///
    /// 400 if any rule was violated. The member `errors` lists up to 100 violations, each with its
    /// location, rule name (`custom` for user-defined rules) and detail, and the `min` or `max` that
    /// failed.
    pub fn finish(self) -> Result<(), Rejection> {
        if self.listed.is_empty() {
            return Ok(());
        }
        let more = if self.count < survey::MAX_COUNTED {
            More::Exactly(self.count - 1)
        } else {
            More::AtLeast(self.count - 1)
        };
        let findings = self.listed.into_iter().map(Finding::from).collect();
        Err(Rejection::of_invalid_request(InvalidRequest { findings, more }))
    }

    /// Returns `Ok` if no violation was recorded.
    ///
    /// # Errors
    ///
    /// Returns the service's own error for the violations.
    pub fn finish_as<E: ProblemType + From<Violations>>(self) -> Result<(), Rejection> {
        if self.listed.is_empty() {
            return Ok(());
        }
        Err(super::failed(E::from(Violations(self.listed))))
    }

    fn validate<T: Validate<Context: Default>>(&mut self, value: &T) -> Result<(), Report> {
        let Some(overflow) = self.surveyed.take() else { return value.validate() };
        self.count += overflow.unlisted;
        Err(overflow.listed)
    }

    fn record(&mut self, rule: &'static str, result: garde::Result, at: &dyn Fn() -> Location) {
        if let Err(error) = result {
            self.push(|| Violation::new(at(), rule, error.message().to_owned()));
        }
    }

    /// Records the violations of a report. `at` returns the location for a path of wire names.
    fn report(&mut self, report: &Report, names: &'static Names, at: &dyn Fn(&[&str]) -> Location) {
        for (path, error) in report.iter() {
            self.push(|| {
                let path = components(path);
                let (segments, rules) = on_the_wire(&path, names);
                let detail = error.message().to_owned();
                Violation::new(at(&segments), rule(&detail, rules), detail)
            });
        }
    }

    /// Counts a violation, and builds it only if the response has room for it.
    fn push(&mut self, finding: impl FnOnce() -> Violation) {
        self.count += 1;
        if self.listed.len() < MAX_LISTED {
            self.listed.push(finding());
        }
    }
}

/// One violated rule of a request.
#[derive(Debug, Serialize)]
pub struct Violation {
    #[serde(flatten)]
    at: Location,
    rule: &'static str,
    detail: String,
    #[serde(flatten)]
    bound: Option<ViolatedLimit>,
}

impl From<Violation> for Finding {
    fn from(Violation { at, rule, detail, bound }: Violation) -> Self {
        Self { rule: Some(rule), bound, ..Self::new(at, detail) }
    }
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.at, self.detail)
    }
}

fn item_pointer(indexes: &[usize]) -> String {
    indexes.iter().map(|index| format!("/{index}")).collect()
}

fn pointer_to(segments: &[&str]) -> String {
    let mut pointer = String::new();
    segments.iter().for_each(|segment| pointer::push(&mut pointer, segment));
    pointer
}

/// Translates a garde path to wire names and returns the rules of its last field.
fn on_the_wire<'p>(
    path: &'p [String],
    mut names: &'static Names,
) -> (Vec<&'p str>, &'static [&'static str]) {
    let mut segments = Vec::new();
    let mut rules: &[_] = &[];
    for component in path {
        let Some(name) = names.find(component) else {
            segments.push(component.as_str());
            continue;
        };
        match (name.rust, name.wire) {
            (_, "") => {}
            (EVERY, EVERY) => segments.push(component),
            (_, wire) => segments.extend(wire.split('\0')),
        }
        rules = name.rules;
        names = name.inner.unwrap_or(&NONE);
    }
    (segments, rules)
}

/// Prefixes of garde's messages with their rule names. More specific prefixes come first.
const MESSAGES: &[(&str, &str)] = &[
    ("length is lower than ", "length"),
    ("length is greater than ", "length"),
    ("lower than ", "range"),
    ("greater than ", "range"),
    ("does not match pattern /", "pattern"),
    ("does not match ", "matches"),
    ("does not contain \"", "contains"),
    ("value does not begin with \"", "prefix"),
    ("does not end with \"", "suffix"),
    ("not a valid email: ", "email"),
    ("not a valid url: ", "url"),
    ("not a valid IP address", "ip"),
    ("not a valid IPv4 address", "ipv4"),
    ("not a valid IPv6 address", "ipv6"),
    ("not a valid credit card number: ", "credit_card"),
    ("not a valid phone number", "phone_number"),
    ("not ascii", "ascii"),
    ("not alphanumeric", "alphanumeric"),
    ("not set", "required"),
];

/// Returns the rule that produced a message, limited to `rules` unless that is empty.
fn rule(message: &str, rules: &[&str]) -> &'static str {
    let is_known = |rule| rules.is_empty() || rules.contains(rule);
    let mut messages = MESSAGES.iter();
    let found = messages.find(|(start, rule)| message.starts_with(start) && is_known(rule));
    found.map_or("custom", |(_, rule)| rule)
}

#[cfg(test)]
mod tests;
