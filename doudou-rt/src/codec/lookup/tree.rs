//! A prefix tree for routes that the hash table can't hold: those with a rest parameter, with text
//! beside a parameter, or with parameters and a trailing slash.
//!
//! Segments after a rest parameter are stored and matched from the right. Each node therefore
//! corresponds to one segment of a request, and a search visits it at most once.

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

impl Tree {
    /// Whether the hash table can't hold the template.
    pub(super) fn is_needed(template: &str) -> bool {
        let is_special =
            |segment: &str| segment.is_empty() || segment.contains('{') && segment != PARAM;
        template.contains('{') && unnamed(template).split('/').skip(1).any(is_special)
    }

    /// Whether a path in the tree may take precedence over a template of the hash table.
    pub(super) fn may_precede(&self, template: &str) -> bool {
        let mut node = self;
        for segment in template.split('/').skip(1) {
            let has_text = || node.literals.keys().any(|text| !text.is_empty());
            let child = match node.patterns.first() {
                _ if !segment.starts_with('{') => node.literals.get(segment),
                first if has_text() || first.is_some_and(|pattern| pattern.0 != PARAM) => {
                    return true;
                }
                first => first.map(|(_, child)| child),
            };
            let Some(child) = child else { break };
            node = child;
        }
        false
    }

    /// Adds a template and returns the slot for the index of its resource.
    pub(super) fn entry(&mut self, template: &str) -> &mut Option<usize> {
        let template = unnamed(template);
        let mut segments: Vec<&str> = template.split('/').skip(1).collect();
        if let Some(at) = segments.iter().position(|segment| *segment == REST) {
            segments[at + 1..].reverse();
        }
        &mut segments.into_iter().fold(self, Self::child).resource
    }

    fn child(&mut self, segment: &str) -> &mut Self {
        if segment == REST {
            return self.rest.get_or_insert_default();
        }
        if !segment.contains('{') {
            return self.literals.entry(segment.to_owned()).or_default();
        }
        let text = |pattern: &str| pattern.len() - PARAM.len() * params(pattern);
        let order = |other: &str| text(segment).cmp(&text(other)).then(other.cmp(segment));
        let at = self.patterns.binary_search_by(|(other, _)| order(other)).unwrap_or_else(|at| {
            self.patterns.insert(at, (segment.to_owned(), Self::default()));
            at
        });
        &mut self.patterns[at].1
    }

    /// Returns the resource of `path`, and stores as many parameters as fit into `values`.
    pub(super) fn find<'p>(&self, path: &'p str, values: &mut [&'p str]) -> Option<usize> {
        if path.is_empty() {
            return self.resource;
        }
        let path = path.strip_prefix('/')?;
        let (segment, after) = path.split_at(path.find('/').unwrap_or(path.len()));
        for (pattern, child) in self.children(segment) {
            let (own, later) = values.split_at_mut(params(pattern).min(values.len()));
            if let Some(resource) = child.find(after, later) {
                capture(pattern, segment, |index, value| store(own, index, value));
                return Some(resource);
            }
        }
        Some(self.rest.as_ref()?.find_from_right(path, values)?.0)
    }

    /// Matches a rest parameter and the segments after it. Returns the resource and the number of
    /// parameters.
    fn find_from_right<'p>(&self, path: &'p str, values: &mut [&'p str]) -> Option<(usize, usize)> {
        if let Some((before, segment)) = path.rsplit_once('/') {
            for (pattern, child) in self.children(segment) {
                if let Some((resource, count)) = child.find_from_right(before, values) {
                    capture(pattern, segment, |index, value| store(values, count + index, value));
                    return Some((resource, count + params(pattern)));
                }
            }
        }
        let resource = self.resource.filter(|_| !path.is_empty())?;
        store(values, 0, path);
        Some((resource, 1))
    }

    /// Returns the children that match a segment, in order of precedence. The pattern of a literal
    /// child is empty.
    fn children(&self, segment: &str) -> impl Iterator<Item = (&str, &Self)> {
        #[cfg(test)]
        super::tests::VISITS.with(|visits| visits.update(|count| count + 1));
        let patterns = self.patterns.iter().map(|(pattern, child)| (&**pattern, child));
        let matching =
            patterns.filter(move |(pattern, _)| capture(pattern, segment, |_, _| ()).is_some());
        self.literals.get(segment).map(|child| ("", child)).into_iter().chain(matching)
    }
}

fn params(pattern: &str) -> usize {
    pattern.matches('{').count()
}

fn store<'p>(values: &mut [&'p str], index: usize, value: &'p str) {
    if let Some(slot) = values.get_mut(index) {
        *slot = value;
    }
}
