//! Generates `mod.rs`: module declarations and re-exports.

use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::fmt;

use super::render;

/// The lines of a `mod.rs`.
#[derive(Debug, Default)]
pub(super) struct Lines {
    modules: Vec<String>,
    /// Each module's name with its `pub use` line.
    uses: Vec<(String, String)>,
}

impl Lines {
    /// Adds a module with the types that it declares.
    pub(super) fn add(&mut self, module: &str, types: &BTreeSet<&str>) {
        self.modules.push(module.to_owned());
        self.uses.push((module.to_owned(), render::import("pub ", module, types)));
    }
}

impl fmt::Display for Lines {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut modules: Vec<_> = self.modules.iter().collect();
        modules.sort();
        for module in &modules {
            writeln!(f, "mod {module};")?;
        }
        let mut uses: Vec<_> = self.uses.iter().collect();
        uses.sort_by(|(one, _), (other, _)| order(one, other));
        if !uses.is_empty() {
            writeln!(f)?;
        }
        uses.iter().try_for_each(|(_, line)| writeln!(f, "{line}"))
    }
}

/// Compares imports as rustfmt's 2024 style does: numbers by value, underscores first. Modules are
/// sorted bytewise instead.
pub(super) fn order(one: &str, other: &str) -> Ordering {
    let mut a = one;
    let mut b = other;
    loop {
        let (Some(x), Some(y)) = (a.chars().next(), b.chars().next()) else {
            // If both names end here, they can differ only in leading zeros.
            return a.len().cmp(&b.len()).then_with(|| one.cmp(other));
        };

        if x.is_ascii_digit() && y.is_ascii_digit() {
            let (number_a, rest_a) = number(a);
            let (number_b, rest_b) = number(b);
            // Without leading zeros, the longer number is the larger one.
            let value_a = number_a.trim_start_matches('0');
            let value_b = number_b.trim_start_matches('0');
            let by_value = value_a.len().cmp(&value_b.len()).then_with(|| value_a.cmp(value_b));
            if by_value != Ordering::Equal {
                return by_value;
            }
            a = rest_a;
            b = rest_b;
            continue;
        }

        let by_char = rank(x).cmp(&rank(y));
        if by_char != Ordering::Equal {
            return by_char;
        }
        a = a.split_at(x.len_utf8()).1;
        b = b.split_at(y.len_utf8()).1;
    }
}

/// Orders the end of a path segment first, then underscores, then all other characters.
fn rank(c: char) -> (bool, bool, char) {
    (c != ':', c != '_', c)
}

/// Splits off the leading digits.
fn number(text: &str) -> (&str, &str) {
    let end = text.find(|c: char| !c.is_ascii_digit()).unwrap_or(text.len());
    text.split_at(end)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn imports_are_in_the_order_of_rustfmt() {
        let mut names = ["ab", "a_b", "a10", "a2", "a", "b", "a02"];
        names.sort_by(|one, other| order(one, other));
        assert_eq!(names, ["a", "a_b", "a02", "a2", "a10", "ab", "b"]);
    }
}
