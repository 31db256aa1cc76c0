//! Rule violations as a service's own error type sees them.

use super::Violation;
use crate::codec::finding::{Location, ViolatedLimit};

/// The rules that a request violates: at least one and at most 100.
///
/// By default the response is a 400. To respond with an error of your own, implement
/// `From<Violations>` for the method's error enum, in the enum's module.
///
/// # Large values
///
/// garde keeps every violation in memory, at about 200 bytes each. A value with 1,000 or more items
/// and nested values is therefore validated in parts first. If those have more than 100 violations,
/// the rest is only counted, up to 100,000, and the `custom` rules of the large containers
/// themselves don't run.
///
/// This needs generated code to reach the items: through `pub` or `pub(crate)` fields of visible
/// types, without `cfg`, `dive(ctx)`, `adapt`, `rename` or a generic enum. Rules in `inner(…)` must
/// be built-in ones with literal or constant arguments. For other types, and for a handwritten
/// `Validate`, bound the memory with a `#[limit]`.
#[derive(Debug)]
pub struct Violations(pub(super) Vec<Violation>);

impl Violations {
    /// Returns the first violation.
    pub fn first(&self) -> &Violation {
        &self.0[0]
    }

    /// Returns all violations.
    pub fn all(&self) -> &[Violation] {
        &self.0
    }
}

impl ViolatedLimit {
    /// Reads the bound from garde's message, which is the only place that has it.
    fn of(rule: &str, message: &str) -> Option<Self> {
        let comparison = match rule {
            "length" => message.strip_prefix("length is ")?,
            "range" => message,
            _ => return None,
        };
        match comparison.split_once(" than ")? {
            ("lower", bound) => bound.parse().ok().map(Self::Min),
            ("greater", bound) => bound.parse().ok().map(Self::Max),
            _ => None,
        }
    }
}

impl Violation {
    pub(super) fn new(at: Location, rule: &'static str, detail: String) -> Self {
        Self { at, rule, bound: ViolatedLimit::of(rule, &detail), detail }
    }

    /// Returns the wire name of the parameter, or the path of the field with dots: `page.size`,
    /// `tags.0`. It is empty for a rule on a whole body.
    pub fn field(&self) -> String {
        let (parameter, pointer) = match &self.at {
            Location::Part { parameter, pointer, .. } => (Some(parameter), &**pointer),
            Location::Parameter { parameter, .. } => (parameter.as_ref(), ""),
            Location::Body { pointer } => (None, &**pointer),
        };
        crate::Problem::field_name(parameter.map(String::as_str), pointer)
    }

    /// Returns the name of the rule, such as `length` or `custom`.
    pub fn rule(&self) -> &'static str {
        self.rule
    }

    /// Returns the lower bound of `length` or `range`, if the value is below it.
    pub fn min(&self) -> Option<f64> {
        if let Some(ViolatedLimit::Min(bound)) = &self.bound { bound.as_f64() } else { None }
    }

    /// Returns the upper bound of `length` or `range`, if the value is above it.
    pub fn max(&self) -> Option<f64> {
        if let Some(ViolatedLimit::Max(bound)) = &self.bound { bound.as_f64() } else { None }
    }

    /// Returns garde's message, such as `greater than 100`.
    pub fn detail(&self) -> &str {
        &self.detail
    }
}
