//! A tree of path segments that selects the services which may match a path.

use std::collections::HashMap;

use fnv::FnvBuildHasher;

/// A map with a fast, unkeyed hash. Clients can't provoke collisions, because they add no keys.
pub(super) type TextMap<T> = HashMap<&'static str, T, FnvBuildHasher>;

/// The declared paths that share a prefix. Services are listed in ascending order.
#[derive(Default)]
pub(super) struct Paths {
    /// The paths whose next segment is a fixed text, by that text.
    literals: TextMap<Self>,
    /// The paths whose next segment contains a parameter.
    parameter: Option<Box<Self>>,
    /// The services with a path that ends here.
    ending: Vec<usize>,
    /// The services whose next parameter takes any number of segments, as `{*name}` does.
    with_rest: Vec<usize>,
}

impl Paths {
    /// Adds a path of a service. Services must be added in ascending order.
    pub(super) fn insert(&mut self, path: &'static str, service: usize) {
        let mut node = self;
        // The text before the leading slash is no segment.
        for segment in path.split('/').skip(1) {
            // A rest parameter may match anything, so the segments after it aren't indexed.
            if segment.contains("{*") {
                break;
            }
            node = if segment.contains('{') {
                node.parameter.get_or_insert_default()
            } else {
                node.literals.entry(segment).or_default()
            };
        }

        let services = if path.contains("{*") { &mut node.with_rest } else { &mut node.ending };
        // Several routes of a service may lead to the same node.
        if services.last() != Some(&service) {
            services.push(service);
        }
    }

    /// Calls `visitor` with lists that together contain every service that matches the canonical
    /// `path`. The depth of the tree bounds the recursion.
    pub(super) fn visit(&self, path: &str, visitor: &mut impl FnMut(&[usize])) {
        if !self.with_rest.is_empty() {
            visitor(&self.with_rest);
        }
        let Some(path) = path.strip_prefix('/') else {
            // No segment is left.
            visitor(&self.ending);
            return;
        };

        // The next segment may match both a fixed text and a parameter.
        let end = path.bytes().position(|byte| byte == b'/').unwrap_or(path.len());
        let (segment, rest) = path.split_at(end);
        if let Some(node) = self.literals.get(segment) {
            node.visit(rest, visitor);
        }
        if let Some(node) = &self.parameter {
            node.visit(rest, visitor);
        }
    }
}
