//! A tree of path segments that selects the services which may match a path.

use std::collections::HashMap;

use fnv::FnvBuildHasher;

/// A map with a fast, unkeyed hash. Clients can't provoke collisions, because they add no keys.
pub(super) type TextMap<T> = HashMap<&'static str, T, FnvBuildHasher>;

/// The declared paths that share a prefix. Services are listed in ascending order.
#[derive(Default)]
pub(super) struct Paths {
    literals: TextMap<Self>,
    /// The paths whose next segment contains a parameter.
    parameter: Option<Box<Self>>,
    /// The services with a path that ends here.
    ending: Vec<usize>,
    /// The services whose next parameter takes any number of segments.
    open: Vec<usize>,
}

impl Paths {
    /// Adds a path of a service. Services must be added in ascending order.
    pub(super) fn insert(&mut self, path: &'static str, service: usize) {
        let mut node = self;
        for segment in path.split('/').skip(1).take_while(|segment| !segment.contains("{*")) {
            node = if segment.contains('{') {
                node.parameter.get_or_insert_default()
            } else {
                node.literals.entry(segment).or_default()
            };
        }
        let services = if path.contains("{*") { &mut node.open } else { &mut node.ending };
        if services.last() != Some(&service) {
            services.push(service);
        }
    }

    /// Calls `visitor` with lists that together contain every service that matches the canonical
    /// `path`. The depth of the tree bounds the recursion.
    pub(super) fn visit(&self, path: &str, visitor: &mut impl FnMut(&[usize])) {
        if !self.open.is_empty() {
            visitor(&self.open);
        }
        let Some(path) = path.strip_prefix('/') else { return visitor(&self.ending) };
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
