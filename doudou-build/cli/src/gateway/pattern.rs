//! Path templates as proxies match them.

use std::collections::BTreeSet;

use percent_encoding::percent_decode_str;

/// Stands for a parameter in [`Pattern::shape`]. A path has no braces in its text.
const PARAM: char = '{';
/// Stands for a rest parameter.
const REST: char = '}';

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
            let escaped = 3 * rest.bytes().step_by(3).take_while(|byte| *byte == b'%').count();
            let text;
            (text, rest) = rest.split_at(escaped.max(first.len_utf8()));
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
        let shapes = [self.shape.as_bytes(), other.shape.as_bytes()];
        let mut seen = BTreeSet::new();
        let mut pending = vec![[0, 0]];
        while let Some(at) = pending.pop() {
            let next = [0, 1].map(|side| shapes[side].get(at[side]).copied().map(char::from));
            let repeats = next.map(|symbol| matches!(symbol, Some(PARAM | REST)));
            match next {
                [None, None] => return true,
                [None, _] | [_, None] | [Some(PARAM), Some('/')] | [Some('/'), Some(PARAM)] => {}
                [one, other] if (one == other || repeats.contains(&true)) && seen.insert(at) => {
                    pending.push([at[0] + 1, at[1] + 1]);
                    pending.extend(repeats[0].then_some([at[0], at[1] + 1]));
                    pending.extend(repeats[1].then_some([at[0] + 1, at[1]]));
                }
                _ => {}
            }
        }
        false
    }

    /// Whether a trait with both paths gives a request that matches both to this one.
    pub(crate) fn precedes(&self, other: &Self) -> bool {
        self.ranks() > other.ranks()
    }

    /// Returns the precedence of each segment, in the order in which the server compares them.
    fn ranks(&self) -> Vec<usize> {
        let mut ranks: Vec<_> = self
            .shape
            .split('/')
            .map(|segment| match segment {
                _ if segment.contains(REST) => 0,
                _ if segment.contains(PARAM) => 1 + segment.replace(PARAM, "").len(),
                _ => usize::MAX,
            })
            .collect();
        if let Some(rest) = ranks.iter().position(|rank| *rank == 0) {
            ranks[rest + 1..].reverse();
        }
        ranks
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
