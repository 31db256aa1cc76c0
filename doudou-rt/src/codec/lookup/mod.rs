//! Routing: maps a request to a service method and its path parameters.
//!
//! The first request builds a hash table of the routes. Routes therefore add no compile time, and
//! the cost of a look-up doesn't depend on their number. Paths that the table lacks are then
//! searched in a tree of the less common kinds of routes.

mod tree;

use std::borrow::Cow;
use std::sync::OnceLock;

use http::Method;

use self::tree::Tree;
use crate::Route;
use crate::path::canonical;
use crate::service::RouteError;

/// Number of path segments that are handled without allocating.
const STACK_SEGMENTS: usize = 8;

/// The verbs that routes have, in the order of [`Resource::operations`].
const VERBS: [&str; 6] = ["GET", "HEAD", "POST", "PUT", "DELETE", "PATCH"];

/// Tag of an empty slot in a [`Table`].
const FREE: u32 = 0;

/// Finds the methods of a service by their routes.
///
/// From left to right, a literal segment takes precedence over text with parameters, then over a
/// parameter, then over a rest parameter. The path is matched first; other paths aren't tried if it
/// lacks the HTTP method. Of two identical routes, the first wins. `HEAD` falls back to `GET`.
///
/// ```
/// use doudou_rt::Route;
/// use doudou_rt::codec::{Lookup, RouteError};
/// use doudou_rt::http::Method;
///
/// static LOOKUP: Lookup = Lookup::new(&[
///     Route::new("get_me", "GET", "/users/me"),
///     Route::new("get_posts", "GET", "/users/{id}/posts"),
/// ]);
/// assert_eq!(LOOKUP.find::<1>(&Method::GET, "/users/me"), Ok((0, [""])));
/// assert_eq!(LOOKUP.find::<1>(&Method::HEAD, "/users/me/posts"), Ok((1, ["me"])));
/// assert_eq!(LOOKUP.find::<1>(&Method::GET, "/users"), Err(RouteError::NotFound));
/// ```
#[derive(Debug)]
pub struct Lookup {
    routes: &'static [Route],
    index: OnceLock<Index>,
    /// For each route, the indexes of the segments that are parameters. `None` if a parameter isn't
    /// exactly one segment, so that only a search can find its value.
    positions: OnceLock<Vec<Option<Vec<usize>>>>,
}

impl Lookup {
    /// Creates a look-up that returns indexes into `routes`.
    #[must_use]
    pub const fn new(routes: &'static [Route]) -> Self {
        Self { routes, index: OnceLock::new(), positions: OnceLock::new() }
    }

    /// Returns the index of the matching route and its path parameters, padded with empty strings.
    /// The path must be [canonical], and no route may have more than `N` parameters.
    ///
    /// # Errors
    /// Fails if no route matches the path and the HTTP method.
    pub fn find<'p, const N: usize>(
        &'static self,
        method: &Method,
        path: &'p str,
    ) -> Result<(usize, [&'p str; N]), RouteError> {
        let mut values = [""; N];
        let operation = self.search(method, path, &mut values)?;
        Ok((operation, values))
    }

    /// Returns the index of the matching route. The path needn't be canonical.
    pub fn route(&'static self, method: &Method, path: &str) -> Option<usize> {
        // A path that equals a literal route is already canonical.
        match self.index().find_literal(path) {
            Some(resource) => resource.choose(method).ok(),
            None => self.route_canonical(method, path),
        }
    }

    /// Returns the name of the matching route.
    #[cfg(feature = "client")]
    pub(crate) fn name(&'static self, method: &Method, path: &str) -> Option<&'static str> {
        self.route(method, path).map(|index| self.routes[index].name)
    }

    #[inline(never)]
    fn route_canonical(&'static self, method: &Method, path: &str) -> Option<usize> {
        match canonical(path) {
            // The path is unchanged, so the caller has already tried the literal routes.
            Cow::Borrowed(path) => self.index().search(method, path, &mut []).ok(),
            Cow::Owned(path) => self.search(method, &path, &mut []).ok(),
        }
    }

    fn index(&'static self) -> &'static Index {
        self.index.get_or_init(|| Index::new(self.routes))
    }

    fn search<'p>(
        &'static self,
        method: &Method,
        path: &'p str,
        values: &mut [&'p str],
    ) -> Result<usize, RouteError> {
        let index = self.index();
        match index.find_literal(path) {
            Some(resource) => resource.choose(method),
            None => index.search(method, path, values),
        }
    }
}

impl Index {
    /// Searches the routes that have path parameters.
    #[inline(never)] // Keeps the segment array off the stack for literal paths.
    fn search<'p>(
        &'static self,
        method: &Method,
        path: &'p str,
        values: &mut [&'p str],
    ) -> Result<usize, RouteError> {
        let mut on_stack = [""; STACK_SEGMENTS];
        let mut on_heap = Vec::new();
        let buffer = if self.max_segments <= STACK_SEGMENTS {
            &mut on_stack[..self.max_segments]
        } else {
            on_heap.resize(self.max_segments, "");
            &mut on_heap[..]
        };
        let segments = split(path, buffer);

        for layout in self.layouts(segments.len()) {
            if let Some(resource) = self.find_with_layout(layout, segments) {
                for (value, &at) in values.iter_mut().zip(&layout.params) {
                    *value = segments[at];
                }
                return resource.choose(method);
            }
        }
        self.search_tree(method, path, values)
    }

    #[cold]
    #[inline(never)]
    fn search_tree<'p>(
        &'static self,
        method: &Method,
        path: &'p str,
        values: &mut [&'p str],
    ) -> Result<usize, RouteError> {
        let Some(tree) = &self.tree else { return Err(RouteError::NotFound) };
        let resource = tree.find(path, values).ok_or(RouteError::NotFound)?;
        self.resources[resource].choose(method)
    }
}

/// The routing table.
#[derive(Debug)]
struct Index {
    /// Indexes of resources, by the hash of the whole path or of its literal segments.
    table: Table,
    resources: Vec<Resource>,
    /// Layouts with parameters, indexed by segment count and sorted by precedence.
    layouts: Vec<Vec<Layout>>,
    /// The number of segments of the longest path with parameters.
    max_segments: usize,
    /// The routes that the table can't hold, and those that they may take precedence over.
    tree: Option<Tree>,
}

/// The positions of literals and parameters in a path.
#[derive(Debug)]
struct Layout {
    /// For each segment, whether it is a parameter.
    is_param: Vec<bool>,
    /// The indexes of the literal segments.
    literals: Vec<usize>,
    /// The indexes of the parameters.
    params: Vec<usize>,
    /// Hash seed that distinguishes this layout from others.
    seed: u64,
}

/// The routes that share a path.
#[derive(Debug, Default)]
struct Resource {
    path: &'static str,
    /// Hash seed of the path's [`Layout`]; `None` for a path without parameters.
    layout: Option<u64>,
    /// The fixed segments of a path with parameters.
    literals: Vec<&'static str>,
    /// The index of the route for each of the [`VERBS`].
    operations: [Option<usize>; VERBS.len()],
    /// The value of the `allow` header.
    allow: String,
}

impl Index {
    fn new(routes: &'static [Route]) -> Self {
        let (tree_routes, table_routes): (Vec<_>, Vec<_>) =
            routes.iter().enumerate().partition(|(_, route)| Tree::is_needed(route.path));
        let max_segments = table_routes
            .iter()
            .filter_map(|(_, route)| segments_with_params(route))
            .map(|segments| segments.len())
            .max()
            .unwrap_or(0);
        let mut index = Self {
            table: Table::new(routes.len()),
            resources: Vec::new(),
            layouts: std::iter::repeat_with(Vec::new).take(max_segments + 1).collect(),
            max_segments,
            tree: None,
        };

        for (operation, route) in tree_routes {
            index.add_to_tree(operation, route);
        }
        for (operation, route) in table_routes {
            // The table is searched first, so it must not hold a route that should lose to one in
            // the tree.
            if index.tree.as_ref().is_some_and(|tree| tree.may_precede(route.path)) {
                index.add_to_tree(operation, route);
            } else {
                index.add_to_table(operation, route);
            }
        }

        index.resources.iter_mut().for_each(Resource::finish);
        for layouts in &mut index.layouts {
            // `false` sorts first, so from left to right, a literal precedes a parameter.
            layouts.sort_by(|a, b| a.is_param.cmp(&b.is_param));
        }
        index
    }

    fn add_to_tree(&mut self, operation: usize, route: &'static Route) {
        let entry = self.tree.get_or_insert_default().entry(route.path);
        let at = *entry.get_or_insert_with(|| {
            self.resources.push(Resource::default());
            self.resources.len() - 1
        });
        self.resources[at].add(operation, route.method);
    }

    fn add_to_table(&mut self, operation: usize, route: &'static Route) {
        let mut resource = Resource { path: route.path, ..Resource::default() };
        let path_hash = match segments_with_params(route) {
            None => hash(route.path),
            Some(segments) => {
                let layout = self.get_or_add_layout(&segments);
                resource.layout = Some(layout.seed);
                resource.literals = layout.literals.iter().map(|&at| segments[at]).collect();
                layout.hash(&segments)
            }
        };

        let existing = self.table.find(path_hash, |at| self.resources[at].has_same_path(&resource));
        let at = existing.unwrap_or_else(|| {
            let at = self.resources.len();
            self.resources.push(resource);
            self.table.insert(path_hash, at);
            at
        });
        self.resources[at].add(operation, route.method);
    }

    /// Returns the layout of a path with parameters.
    fn get_or_add_layout(&mut self, segments: &[&str]) -> &Layout {
        let is_param: Vec<bool> = segments.iter().map(|segment| is_param(segment)).collect();
        let layouts = &mut self.layouts[segments.len()];
        let existing = layouts.iter().position(|layout| layout.is_param == is_param);
        let at = existing.unwrap_or_else(|| {
            layouts.push(Layout::new(is_param));
            layouts.len() - 1
        });
        &layouts[at]
    }

    /// Finds the resource for a path without parameters.
    #[inline(always)]
    fn find_literal(&self, path: &str) -> Option<&Resource> {
        let is_match = |at: usize| {
            let resource = &self.resources[at];
            is_same(resource.path, path) && resource.layout.is_none()
        };
        self.table.find(hash(path), is_match).map(|at| &self.resources[at])
    }

    fn layouts(&self, segments: usize) -> &[Layout] {
        self.layouts.get(segments).map_or(&[], |layouts| layouts)
    }

    /// Finds the resource of `layout` whose literal segments match those in `segments`.
    fn find_with_layout(&self, layout: &Layout, segments: &[&str]) -> Option<&Resource> {
        let is_match = |at: usize| {
            let resource = &self.resources[at];
            if resource.layout != Some(layout.seed) {
                return false;
            }
            let mut literals = resource.literals.iter().zip(&layout.literals);
            literals.all(|(literal, &position)| *literal == segments[position])
        };
        self.table.find(layout.hash(segments), is_match).map(|at| &self.resources[at])
    }
}

impl Layout {
    fn new(is_param: Vec<bool>) -> Self {
        let (params, literals): (Vec<usize>, Vec<usize>) =
            (0..is_param.len()).partition(|&at| is_param[at]);
        let seed = is_param.iter().fold(1, |seed, &bit| mix(seed << 1 | u64::from(bit)));
        Self { is_param, literals, params, seed }
    }

    /// Hashes the segments that are literals in this layout.
    fn hash(&self, segments: &[&str]) -> u64 {
        self.literals.iter().fold(self.seed, |sum, &at| mix(sum ^ hash(segments[at])))
    }
}

impl Resource {
    /// Whether two resources have the same path, apart from the names of its parameters.
    fn has_same_path(&self, other: &Self) -> bool {
        match self.layout {
            Some(_) => self.layout == other.layout && self.literals == other.literals,
            None => other.layout.is_none() && self.path == other.path,
        }
    }

    /// Adds the route with the index `operation`, unless an earlier one has its verb.
    fn add(&mut self, operation: usize, verb: &str) {
        let Some(at) = VERBS.iter().position(|known| *known == verb) else { return };
        if self.operations[at].is_none() {
            self.operations[at] = Some(operation);
            self.allow.push_str(verb);
            self.allow.push_str(", ");
        }
    }

    /// Adds the fallback from `HEAD` to `GET` and completes the `allow` header.
    fn finish(&mut self) {
        if let [get @ Some(_), head @ None, ..] = &mut self.operations {
            *head = *get;
            self.allow = self.allow.replacen("GET, ", "GET, HEAD, ", 1);
        }
        self.allow.push_str("OPTIONS");
    }

    /// Returns the index of the route for an HTTP method.
    fn choose(&'static self, method: &Method) -> Result<usize, RouteError> {
        // These are indexes into `VERBS`. Any other method gets one that is out of range.
        let verb = match *method {
            Method::GET => 0,
            Method::HEAD => 1,
            Method::POST => 2,
            Method::PUT => 3,
            Method::DELETE => 4,
            Method::PATCH => 5,
            _ => VERBS.len(),
        };
        let operation = self.operations.get(verb).copied().flatten();
        operation.ok_or_else(|| RouteError::method(method, &self.allow))
    }
}

/// A hash table with open addressing, at most a quarter full.
#[derive(Debug)]
struct Table {
    slots: Vec<Slot>,
}

#[derive(Debug, Clone, Copy)]
struct Slot {
    /// A part of the hash, or [`FREE`].
    tag: u32,
    value: u32,
}

impl Table {
    fn new(values: usize) -> Self {
        let slots = (4 * values).next_power_of_two().max(4);
        Self { slots: vec![Slot { tag: FREE, value: 0 }; slots] }
    }

    /// Returns the first value with this hash that satisfies `is_match`.
    #[inline(always)]
    fn find(&self, hash: u64, is_match: impl Fn(usize) -> bool) -> Option<usize> {
        let mut at = hash as usize;
        loop {
            let slot = self.slots[at & (self.slots.len() - 1)];
            if slot.tag == tag(hash) && is_match(slot.value as usize) {
                return Some(slot.value as usize);
            }
            if slot.tag == FREE {
                return None;
            }
            at = at.wrapping_add(1);
        }
    }

    fn insert(&mut self, hash: u64, value: usize) {
        let mask = self.slots.len() - 1;
        let mut at = hash as usize & mask;
        while self.slots[at].tag != FREE {
            at = (at + 1) & mask;
        }
        self.slots[at] = Slot { tag: tag(hash), value: u32::try_from(value).unwrap_or(u32::MAX) };
    }
}

/// Returns the upper half of a hash, adjusted to differ from [`FREE`].
fn tag(hash: u64) -> u32 {
    (hash >> 32) as u32 | 1
}

/// A fast, unkeyed hash. Callers can't provoke long probe chains, because the table holds only the
/// routes.
#[inline]
fn hash(text: &str) -> u64 {
    let sum = words(text).fold(text.len() as u64, |sum, word| mix(sum ^ word));
    mix(sum ^ last_word(text))
}

/// Compares short texts faster than a call of `memcmp`.
#[inline(always)]
fn is_same(one: &str, other: &str) -> bool {
    one.len() == other.len()
        && last_word(one) == last_word(other)
        && words(one).zip(words(other)).all(|(one, other)| one == other)
}

/// The whole groups of eight bytes.
#[inline(always)]
fn words(text: &str) -> impl Iterator<Item = u64> {
    text.as_bytes().as_chunks().0.iter().map(|word| u64::from_le_bytes(*word))
}

/// The last eight bytes, or all bytes of a shorter text.
#[inline(always)]
fn last_word(text: &str) -> u64 {
    let bytes = text.as_bytes();
    if let Some(last) = bytes.last_chunk::<8>() {
        return u64::from_le_bytes(*last);
    }
    match (bytes.first_chunk::<4>(), bytes.last_chunk::<4>()) {
        // The two halves overlap.
        (Some(first), Some(last)) => {
            u64::from(u32::from_le_bytes(*first)) << 32 | u64::from(u32::from_le_bytes(*last))
        }
        _ => bytes.iter().fold(0, |word, &byte| word << 8 | u64::from(byte)),
    }
}

/// Mixes a hash so that every output bit depends on every input bit.
#[inline]
fn mix(number: u64) -> u64 {
    let product = u128::from(number ^ 0x9e37_79b9_7f4a_7c15) * 0xd134_2543_de82_ef95;
    (product >> 64) as u64 ^ product as u64
}

/// Returns the segments of a route's path, or `None` if it has no parameters.
fn segments_with_params(route: &'static Route) -> Option<Vec<&'static str>> {
    let segments: Vec<_> = route.path.split('/').skip(1).collect();
    let has_params = segments.iter().any(|segment| is_param(segment));
    if has_params { Some(segments) } else { None }
}

fn is_param(segment: &str) -> bool {
    segment.starts_with('{')
}

/// Splits a path at its slashes. Returns an empty slice if a segment is empty or if `segments` is
/// too short, because no route of the table can match then.
fn split<'s, 'p>(path: &'p str, segments: &'s mut [&'p str]) -> &'s [&'p str] {
    let Some(mut rest) = path.strip_prefix('/') else { return &[] };
    for count in 0..segments.len() {
        let end = rest.bytes().position(|byte| byte == b'/').unwrap_or(rest.len());
        let (segment, after) = rest.split_at(end);
        if segment.is_empty() {
            return &[];
        }
        segments[count] = segment;
        match after.get(1..) {
            Some(after) => rest = after,
            None => return &segments[..=count],
        }
    }
    &[]
}

/// Returns the entry of an operation in a generated table. The crate that includes the generated
/// code may forbid `clippy::indexing_slicing`.
#[inline]
pub fn entry<T>(table: &[T], operation: usize) -> &T {
    &table[operation]
}

mod resolve;
#[cfg(test)]
mod tests;
