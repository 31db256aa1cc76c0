//! Rule violations as a service's own error type sees them.

use super::{Location, Violation};

/// The rules that a request violates: at least one and at most 100.
///
/// By default the response is a 400. To respond with an error of your own, implement
/// `From<Violations>` for the method's error enum, in the enum's module.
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

impl Violation {
    /// Returns the wire name of the parameter, or the path of the field with dots: `page.size`,
    /// `tags.0`. It is empty for a rule on a whole body.
    pub fn field(&self) -> String {
        let (parameter, pointer) = match &self.at {
            Location::Part { parameter, pointer, .. } => (Some(parameter), &**pointer),
            Location::Parameter { parameter, .. } => (parameter.as_ref(), ""),
            Location::Body { pointer } => (None, &**pointer),
        };
        let keys = pointer.split('/').skip(1).map(|key| key.replace("~1", "/").replace("~0", "~"));
        parameter.cloned().into_iter().chain(keys).collect::<Vec<_>>().join(".")
    }

    /// Returns the name of the rule, such as `length` or `custom`.
    pub fn rule(&self) -> &'static str {
        self.rule
    }

    /// Returns the lower bound of `length` or `range`, if the value is below it.
    pub fn min(&self) -> Option<&str> {
        self.bound("lower than ")
    }

    /// Returns the upper bound of `length` or `range`, if the value is above it.
    pub fn max(&self) -> Option<&str> {
        self.bound("greater than ")
    }

    /// garde reports a bound only in its message.
    fn bound(&self, comparison: &str) -> Option<&str> {
        match self.rule {
            "length" => self.detail.strip_prefix("length is ")?.strip_prefix(comparison),
            "range" => self.detail.strip_prefix(comparison),
            _ => None,
        }
    }

    /// Returns garde's message, such as `greater than 100`.
    pub fn detail(&self) -> &str {
        &self.detail
    }
}
