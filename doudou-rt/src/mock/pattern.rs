//! Generates strings that match a regular expression.

use regex_syntax::hir::{Class, Hir, HirKind, Look, Repetition};

use super::random::Random;

/// Maximum number of random repetitions beyond the required ones.
const MAX_OPTIONAL: u32 = 4;

/// Maximum length of a generated string, in bytes.
const LONGEST: usize = 4096;

/// Returns a string that matches the pattern as a whole. Returns `None` if the pattern is invalid,
/// depends on surrounding text, or needs too long a string.
pub(super) fn text(pattern: &str, random: &mut Random) -> Option<String> {
    generate(&regex_syntax::parse(pattern).ok()?, None, random)
}

/// Generates a string that matches a parsed pattern. `extra` fixes the total number of optional
/// repetitions, which is otherwise random.
pub(super) fn generate(
    expression: &Hir,
    extra: Option<u32>,
    random: &mut Random,
) -> Option<String> {
    let mut text = Text { text: String::new(), ended: false, extra };
    text.push(expression, random)?;
    Some(text.text)
}

/// A text under construction.
struct Text {
    text: String,
    /// Whether an end anchor has been passed.
    ended: bool,
    /// The number of optional repetitions that remain to be made.
    extra: Option<u32>,
}

impl Text {
    /// Appends a match of `expression`. Returns `None` if none can follow the text so far.
    fn push(&mut self, expression: &Hir, random: &mut Random) -> Option<()> {
        match expression.kind() {
            HirKind::Empty => {}
            HirKind::Literal(literal) => self.push_str(std::str::from_utf8(&literal.0).ok()?)?,
            HirKind::Class(class) => {
                let c = one_of(class, random)?;
                self.push_str(c.encode_utf8(&mut [0; 4]))?;
            }
            HirKind::Look(Look::Start) if self.text.is_empty() => {}
            HirKind::Look(Look::End) => self.ended = true,
            HirKind::Look(_) => return None,
            HirKind::Repetition(repetition) => {
                let optional = self.optional_count(repetition, random);
                for _ in 0..repetition.min.saturating_add(optional) {
                    self.push(&repetition.sub, random)?;
                }
            }
            HirKind::Capture(capture) => self.push(&capture.sub, random)?,
            HirKind::Concat(parts) => parts.iter().try_for_each(|part| self.push(part, random))?,
            HirKind::Alternation(parts) => {
                let index = random.below(parts.len() as u64) as usize;
                self.push(parts.get(index)?, random)?;
            }
        }
        Some(())
    }

    /// Returns how often to repeat beyond the minimum: as much of `extra` as the repetition allows,
    /// or else a random number of times.
    fn optional_count(&mut self, repetition: &Repetition, random: &mut Random) -> u32 {
        let max = repetition.max.unwrap_or(repetition.min.saturating_add(MAX_OPTIONAL));
        let max_optional = max.saturating_sub(repetition.min).min(MAX_OPTIONAL);
        let random_count = random.below(u64::from(max_optional) + 1) as u32;
        let Some(extra) = &mut self.extra else { return random_count };

        let count = match repetition.max {
            Some(max) => (max - repetition.min).min(*extra),
            None => *extra,
        };
        *extra -= count;
        count
    }

    /// Appends text. Returns `None` after an end anchor, or if the result is too long.
    fn push_str(&mut self, text: &str) -> Option<()> {
        self.text.push_str(text);
        if self.ended || self.text.len() > LONGEST {
            return None;
        }
        Some(())
    }
}

/// Picks a character of a class, preferring printable ones.
fn one_of(class: &Class, random: &mut Random) -> Option<char> {
    let ranges: Vec<(u32, u32)> = match class {
        Class::Unicode(class) => {
            class.ranges().iter().map(|range| (range.start().into(), range.end().into())).collect()
        }
        Class::Bytes(class) => {
            let ranges = class.ranges().iter();
            ranges.map(|range| (range.start().into(), range.end().into())).collect()
        }
    };
    let (start, end) = printable_part(&ranges).or_else(|| ranges.first().copied())?;
    char::from_u32(start + random.below(u64::from(end - start) + 1) as u32)
}

/// Returns a part of the inclusive `ranges` that is printable ASCII, preferably letters or digits.
fn printable_part(ranges: &[(u32, u32)]) -> Option<(u32, u32)> {
    for (first, last) in [('a', 'z'), ('A', 'Z'), ('0', '9'), ('!', '~')] {
        for &(start, end) in ranges {
            let start = start.max(u32::from(first));
            let end = end.min(u32::from(last));
            if start <= end {
                return Some((start, end));
            }
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn generated_text_matches_its_pattern() {
        for pattern in [
            "^[A-Z]{2}$",
            "a|bc",
            r"^\d{3}-\d{4}$",
            "^x+y*z?$",
            r"^[\p{L}]+$",
            r"[^a-z]",
            r"^(?:\+49|0)[1-9]\d{2,8}$",
            "",
        ] {
            let compiled = regex::Regex::new(pattern).unwrap();
            for seed in 0..50 {
                let text = text(pattern, &mut Random::new(seed)).unwrap();
                assert!(compiled.is_match(&text), "{text:?} for {pattern}");
            }
        }
    }

    #[test]
    fn invalid_or_unsupported_patterns_generate_no_text() {
        for pattern in ["(", r"a\bb", "a^b", "a$b", "(a{1000}){1000}", r"[^\s\S]"] {
            assert_eq!(text(pattern, &mut Random::new(1)), None, "{pattern}");
        }
    }
}
