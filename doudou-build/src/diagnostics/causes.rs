//! Merges the warnings that have the same cause into one warning.

use std::collections::HashMap;

use super::{Diagnostic, Diagnostics, Severity};

/// Number of further places that a warning names.
const NAMED_PLACES: usize = 4;

impl Diagnostics {
    /// Returns the warnings to print. Those with the same message and help become one, which has
    /// their count and their first places in its message.
    #[doc(hidden)]
    #[must_use]
    pub fn warnings_by_cause(&self) -> Vec<Diagnostic> {
        let mut groups: Vec<Vec<&Diagnostic>> = Vec::new();
        let mut positions = HashMap::new();
        for warning in self.iter().filter(|diagnostic| diagnostic.severity == Severity::Warning) {
            let cause = (&warning.message, &warning.help);
            let position = *positions.entry(cause).or_insert(groups.len());
            if position == groups.len() {
                groups.push(Vec::new());
            }
            groups[position].push(warning);
        }
        groups.iter().map(|group| self.folded(group[0], &group[1..])).collect()
    }

    /// Returns the `first` warning, with the count and the places of the `others` in its message.
    fn folded(&self, first: &Diagnostic, others: &[&Diagnostic]) -> Diagnostic {
        let mut warning = first.clone();
        if others.is_empty() {
            return warning;
        }
        let named = others.iter().take(NAMED_PLACES);
        let mut places: Vec<_> = named.map(|other| self.locate(other.primary.0)).collect();
        if others.len() > NAMED_PLACES {
            places.push("…".to_owned());
        }
        let count = others.len() + 1;
        warning.message += &format!(" ({count} places; also {})", places.join(", "));
        warning
    }
}
