//! Path templates as proxies match them.

use std::collections::BTreeSet;

use percent_encoding::percent_decode_str;

/// Stands for a parameter in [`Pattern::shape`]. A path has no braces in its text.
const PARAM: char = '{';
/// Stands for a rest parameter.
const REST: char = '}';
/// The precedence of a segment with a rest parameter, which is the lowest.
const REST_RANK: usize = 0;

#[derive(Clone)]
pub(crate) struct Pattern {
    /// The percent-encoded template, such as `/users/{id}`.
    pub(crate) text: String,
    /// The template with one character for each parameter.
    shape: String,
}

/// The form in which a proxy compares the escapes of a path.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Escapes {
    Kept,
    /// All escapes except delimiters may be decoded, as Traefik does.
    Either,
}

impl Pattern {
    pub(super) fn new(text: String) -> Self {
        // The parts alternate between literal text and the name of a parameter.
        let parts = text.split(['{', '}']).enumerate().map(|(index, part)| match index % 2 {
            0 => part.to_owned(),
            _ if part.starts_with('*') => REST.to_string(),
            _ => PARAM.to_string(),
        });
        Self { shape: parts.collect(), text }
    }

    pub(super) fn is_literal(&self) -> bool {
        !self.shape.contains([PARAM, REST])
    }

    /// Returns a regular expression for RE2 and PCRE, without anchors.
    ///
    /// A parameter excludes `?` and `#`, at which the server's path would end. Before text, it
    /// takes only whole escapes, or `/{a}1` would match `/%41`, which the server reads as `/A`.
    pub(crate) fn regex(&self, escapes: Escapes) -> String {
        let mut regex = String::new();
        let mut rest = &*self.shape;
        while let Some(first) = rest.chars().next() {
            // Take a whole run of escapes, which may encode one character, or else one character.
            let escape_count = rest.bytes().step_by(3).take_while(|byte| *byte == b'%').count();
            let length = if escape_count > 0 { 3 * escape_count } else { first.len_utf8() };
            let (text, after) = rest.split_at(length);
            rest = after;
            regex += &match first {
                REST => "[^/?#][^?#]*".to_owned(),
                PARAM if rest.is_empty() || rest.starts_with('/') => "[^/?#]+".to_owned(),
                PARAM => "(?:[^/?#%]|%[[:xdigit:]][[:xdigit:]])+".to_owned(),
                '%' if escapes == Escapes::Either => format!("(?:(?i:{text})|{})", decoded(text)),
                '%' => format!("(?i:{text})"),
                _ => regex::escape(text),
            };
        }
        regex
    }

    /// Whether some path matches both. It searches the product of their automata.
    pub(super) fn overlaps(&self, other: &Self) -> bool {
        // A state is a byte offset in each shape, up to which some text matches both.
        let mut seen = BTreeSet::new();
        let mut pending = vec![(0, 0)];
        while let Some((left_offset, right_offset)) = pending.pop() {
            let (left, right) = match (self.symbol(left_offset), other.symbol(right_offset)) {
                (None, None) => return true,
                (Some(left), Some(right)) => (left, right),
                _ => continue,
            };
            if !symbols_overlap(left, right) || !seen.insert((left_offset, right_offset)) {
                continue;
            }

            // Both consume one character. A parameter may then end, or consume further ones.
            pending.push((left_offset + 1, right_offset + 1));
            if is_parameter(left) {
                pending.push((left_offset, right_offset + 1));
            }
            if is_parameter(right) {
                pending.push((left_offset + 1, right_offset));
            }
        }
        false
    }

    /// Returns the byte of the shape at `offset`, or `None` at its end.
    fn symbol(&self, offset: usize) -> Option<char> {
        self.shape.as_bytes().get(offset).copied().map(char::from)
    }

    /// Whether a trait with both paths gives a request that matches both to this one.
    pub(crate) fn precedes(&self, other: &Self) -> bool {
        self.ranks() > other.ranks()
    }

    /// Returns the precedence of each segment, in the order in which the server compares them.
    fn ranks(&self) -> Vec<usize> {
        let mut ranks: Vec<_> = self.shape.split('/').map(rank).collect();
        // The segments after a rest parameter are compared from the end of the path.
        if let Some(rest) = ranks.iter().position(|rank| *rank == REST_RANK) {
            ranks[rest + 1..].reverse();
        }
        ranks
    }
}

/// Returns the precedence of a segment of a shape. A literal segment has the highest, and one with
/// a parameter ranks by the length of its literal text.
fn rank(segment: &str) -> usize {
    if segment.contains(REST) {
        REST_RANK
    } else if segment.contains(PARAM) {
        1 + segment.replace(PARAM, "").len()
    } else {
        usize::MAX
    }
}

fn is_parameter(symbol: char) -> bool {
    matches!(symbol, PARAM | REST)
}

/// Whether some character matches both symbols of two shapes.
fn symbols_overlap(left: char, right: char) -> bool {
    match (left, right) {
        (PARAM, '/') | ('/', PARAM) => false,
        _ => left == right || is_parameter(left) || is_parameter(right),
    }
}

/// Returns an expression for a run of escapes in which only the delimiters are still encoded.
fn decoded(escapes: &str) -> String {
    let spell = |symbol: char| {
        if ":/?#[]@!$&'()*+,;=%".contains(symbol) {
            format!("%{:02X}", u32::from(symbol))
        } else {
            format!("\\x{{{:X}}}", u32::from(symbol))
        }
    };
    percent_decode_str(escapes).decode_utf8_lossy().chars().map(spell).collect()
}
