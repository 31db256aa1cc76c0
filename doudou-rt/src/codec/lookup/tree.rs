//! A prefix tree for routes that the hash table can't hold: those with a rest parameter, with text
//! beside a parameter, or with parameters and a trailing slash.
//!
//! Segments after a rest parameter are stored and matched from the right. Each node therefore
//! corresponds to one segment of a request, and a search visits it at most once.

use std::cmp::Ordering;
use std::collections::BTreeMap;

use crate::path::template::{PARAM, REST, capture, unnamed};

#[derive(Debug, Default)]
pub(super) struct Tree {
    literals: BTreeMap<String, Self>,
    /// Children for unnamed segments with parameters, with the most text first.
    patterns: Vec<(String, Self)>,
    rest: Option<Box<Self>>,
    /// Index of the resource whose path ends here.
    resource: Option<usize>,
}

/// A match of a rest parameter and the segments after it.
struct RestMatch {
    resource: usize,
    /// The number of parameters that have been matched, including the rest parameter.
    param_count: usize,
}

impl Tree {
    /// Whether the hash table can't hold the template.
    pub(super) fn is_needed(template: &str) -> bool {
        let is_special =
            |segment: &str| segment.is_empty() || (segment.contains('{') && segment != PARAM);
        template.contains('{') && unnamed(template).split('/').skip(1).any(is_special)
    }

    /// Whether a path in the tree may take precedence over a template of the hash table.
    pub(super) fn may_precede(&self, template: &str) -> bool {
        let mut node = self;
        for segment in template.split('/').skip(1) {
            let child = if segment.starts_with('{') {
                // A segment with text takes precedence over a plain parameter.
                if node.has_child_with_text() {
                    return true;
                }
                node.patterns.first().map(|(_, child)| child)
            } else {
                node.literals.get(segment)
            };
            let Some(child) = child else { break };
            node = child;
        }
        false
    }

    /// Whether a child is a literal that isn't empty, or a pattern other than a plain parameter.
    fn has_child_with_text(&self) -> bool {
        // A plain parameter sorts last, so the first pattern decides.
        self.literals.keys().any(|literal| !literal.is_empty())
            || self.patterns.first().is_some_and(|(pattern, _)| pattern != PARAM)
    }

    /// Adds a template and returns the slot for the index of its resource.
    pub(super) fn entry(&mut self, template: &str) -> &mut Option<usize> {
        let template = unnamed(template);
        let mut segments: Vec<&str> = template.split('/').skip(1).collect();
        if let Some(at) = segments.iter().position(|segment| *segment == REST) {
            segments[at + 1..].reverse();
        }

        let mut node = self;
        for segment in segments {
            node = node.child(segment);
        }
        &mut node.resource
    }

    /// Returns the child for a segment of an unnamed template, and adds it if it is missing.
    fn child(&mut self, segment: &str) -> &mut Self {
        if segment == REST {
            return self.rest.get_or_insert_default();
        }
        if !segment.contains('{') {
            return self.literals.entry(segment.to_owned()).or_default();
        }

        let position =
            self.patterns.binary_search_by(|(pattern, _)| by_precedence(pattern, segment));
        let at = position.unwrap_or_else(|at| {
            self.patterns.insert(at, (segment.to_owned(), Self::default()));
            at
        });
        let (_, child) = &mut self.patterns[at];
        child
    }

    /// Returns the resource of `path`, and stores as many parameters as fit into `values`.
    pub(super) fn find<'p>(&self, path: &'p str, values: &mut [&'p str]) -> Option<usize> {
        if path.is_empty() {
            return self.resource;
        }
        let path = path.strip_prefix('/')?;
        let (segment, after) = path.split_at(path.find('/').unwrap_or(path.len()));
        for (pattern, child) in self.children(segment) {
            let count = count_params(pattern).min(values.len());
            let (segment_values, later_values) = values.split_at_mut(count);
            if let Some(resource) = child.find(after, later_values) {
                capture(pattern, segment, |index, value| store(segment_values, index, value));
                return Some(resource);
            }
        }

        // A rest parameter has the lowest precedence.
        let rest_match = self.rest.as_ref()?.find_from_right(path, values)?;
        Some(rest_match.resource)
    }

    /// Matches a rest parameter and the segments after it, starting with the last segment.
    fn find_from_right<'p>(&self, path: &'p str, values: &mut [&'p str]) -> Option<RestMatch> {
        if let Some((before, segment)) = path.rsplit_once('/') {
            for (pattern, child) in self.children(segment) {
                if let Some(mut rest_match) = child.find_from_right(before, values) {
                    // The values of this segment follow those of the segments to its left.
                    let offset = rest_match.param_count;
                    capture(pattern, segment, |index, value| store(values, offset + index, value));
                    rest_match.param_count += count_params(pattern);
                    return Some(rest_match);
                }
            }
        }

        // The remaining path is the value of the rest parameter.
        if path.is_empty() {
            return None;
        }
        let resource = self.resource?;
        store(values, 0, path);
        Some(RestMatch { resource, param_count: 1 })
    }

    /// Returns the children that match a segment, in order of precedence. The pattern of a literal
    /// child is empty.
    fn children(&self, segment: &str) -> impl Iterator<Item = (&str, &Self)> {
        #[cfg(test)]
        super::tests::VISITS.with(|visits| visits.update(|count| count + 1));
        let patterns = self.patterns.iter().map(|(pattern, child)| (&**pattern, child));
        let matching =
            patterns.filter(move |(pattern, _)| capture(pattern, segment, |_, _| ()).is_some());
        let literal = self.literals.get(segment).map(|child| ("", child));
        literal.into_iter().chain(matching)
    }
}

/// Orders patterns by precedence: the one with more literal text first, then alphabetically.
fn by_precedence(one: &str, other: &str) -> Ordering {
    let text_length = |pattern: &str| pattern.len() - PARAM.len() * count_params(pattern);
    text_length(other).cmp(&text_length(one)).then(one.cmp(other))
}

fn count_params(pattern: &str) -> usize {
    pattern.matches('{').count()
}

fn store<'p>(values: &mut [&'p str], index: usize, value: &'p str) {
    if let Some(slot) = values.get_mut(index) {
        *slot = value;
    }
}
