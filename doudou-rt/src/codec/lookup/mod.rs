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
const FEW: usize = 8;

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
    /// The parameter positions of each route, unless only a search can find its values.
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
        match self.index().fixed(path) {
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
        match index.fixed(path) {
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
        let mut few = [""; FEW];
        let mut many = Vec::new();
        let segments = if self.longest <= FEW {
            &mut few[..self.longest]
        } else {
            many.resize(self.longest, "");
            &mut many[..]
        };
        let segments = split(path, segments);
        for layout in self.layouts(segments.len()) {
            if let Some(resource) = self.layoutd(layout, segments) {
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
        let found = self.tree.as_ref().and_then(|tree| tree.find(path, values));
        self.resources[found.ok_or(RouteError::NotFound)?].choose(method)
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
    longest: usize,
    /// The routes that the table can't hold, and those that they may take precedence over.
    tree: Option<Tree>,
}

/// The positions of literals and parameters in a path.
#[derive(Debug)]
struct Layout {
    /// For each segment, whether it is a parameter.
    is_param: Vec<bool>,
    literals: Vec<usize>,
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
    operations: [Option<usize>; VERBS.len()],
    allow: String,
}

impl Index {
    fn new(routes: &'static [Route]) -> Self {
        let (special, ordinary): (Vec<_>, Vec<_>) =
            routes.iter().enumerate().partition(|(_, route)| Tree::is_needed(route.path));
        let longest = ordinary.iter().filter_map(|(_, route)| Some(segments(route)?.len())).max();
        let longest = longest.unwrap_or(0);
        let mut index = Self {
            table: Table::new(routes.len()),
            resources: Vec::new(),
            layouts: std::iter::repeat_with(Vec::new).take(longest + 1).collect(),
            longest,
            tree: None,
        };
        for (number, route) in special {
            index.add_to_tree(number, route);
        }
        for (number, route) in ordinary {
            match &index.tree {
                Some(tree) if tree.may_precede(route.path) => index.add_to_tree(number, route),
                _ => index.add(number, route),
            }
        }
        index.resources.iter_mut().for_each(Resource::finish);
        for layouts in &mut index.layouts {
            layouts.sort_by(|a, b| a.is_param.cmp(&b.is_param));
        }
        index
    }

    fn add_to_tree(&mut self, number: usize, route: &'static Route) {
        let at = *self.tree.get_or_insert_default().entry(route.path).get_or_insert_with(|| {
            self.resources.push(Resource::default());
            self.resources.len() - 1
        });
        self.resources[at].add(number, route.method);
    }

    fn add(&mut self, number: usize, route: &'static Route) {
        let (hash, layout, literals) = match segments(route) {
            None => (hash(route.path), None, Vec::new()),
            Some(segments) => {
                let layout = self.layout(&segments);
                let literals: Vec<_> = layout.literals.iter().map(|&at| segments[at]).collect();
                (layout.hash(&segments), Some(layout.seed), literals)
            }
        };
        let same = self.table.find(hash, |at| {
            let other = &self.resources[at];
            other.layout == layout
                && other.literals == literals
                && (layout.is_some() || other.path == route.path)
        });
        let at = same.unwrap_or_else(|| {
            let path = route.path;
            let operations = [None; VERBS.len()];
            let allow = String::new();
            self.resources.push(Resource { path, layout, literals, operations, allow });
            self.table.insert(hash, self.resources.len() - 1);
            self.resources.len() - 1
        });
        self.resources[at].add(number, route.method);
    }

    /// The layout of a path with parameters.
    fn layout(&mut self, segments: &[&str]) -> &Layout {
        let is_param: Vec<bool> = segments.iter().map(|segment| is_param(segment)).collect();
        let layouts = &mut self.layouts[segments.len()];
        let at =
            layouts.iter().position(|layout| layout.is_param == is_param).unwrap_or_else(|| {
                let place =
                    |wanted| (0..segments.len()).filter(|&at| is_param[at] == wanted).collect();
                let seed = is_param.iter().fold(1, |seed, &bit| mix(seed << 1 | u64::from(bit)));
                let literals = place(false);
                let params = place(true);
                layouts.push(Layout { literals, params, seed, is_param: is_param.clone() });
                layouts.len() - 1
            });
        &layouts[at]
    }

    /// Finds the resource for a path without parameters.
    #[inline(always)]
    fn fixed(&self, path: &str) -> Option<&Resource> {
        let is = |at: usize| {
            let resource = &self.resources[at];
            is_same(resource.path, path) && resource.layout.is_none()
        };
        self.table.find(hash(path), is).map(|at| &self.resources[at])
    }

    fn layouts(&self, segments: usize) -> &[Layout] {
        self.layouts.get(segments).map_or(&[], |layouts| layouts)
    }

    /// Finds the resource of `layout` whose literal segments match those in `segments`.
    fn layoutd(&self, layout: &Layout, segments: &[&str]) -> Option<&Resource> {
        let is = |at: usize| {
            let resource = &self.resources[at];
            resource.layout == Some(layout.seed)
                && resource
                    .literals
                    .iter()
                    .zip(&layout.literals)
                    .all(|(text, &at)| *text == segments[at])
        };
        self.table.find(layout.hash(segments), is).map(|at| &self.resources[at])
    }
}

impl Layout {
    fn hash(&self, segments: &[&str]) -> u64 {
        self.literals.iter().fold(self.seed, |sum, &at| mix(sum ^ hash(segments[at])))
    }
}

impl Resource {
    fn add(&mut self, number: usize, verb: &str) {
        if let Some(at) = VERBS.iter().position(|known| *known == verb) {
            let operation = &mut self.operations[at];
            if operation.is_none() {
                *operation = Some(number);
                self.allow.push_str(verb);
                self.allow.push_str(", ");
            }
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

    fn choose(&'static self, method: &Method) -> Result<usize, RouteError> {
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

    /// Returns the first value with this hash that satisfies `is`.
    #[inline(always)]
    fn find(&self, hash: u64, is: impl Fn(usize) -> bool) -> Option<usize> {
        let mut at = hash as usize;
        loop {
            let slot = self.slots[at & (self.slots.len() - 1)];
            if slot.tag == tag(hash) && is(slot.value as usize) {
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
    mix(words(text).fold(text.len() as u64, |sum, word| mix(sum ^ word)) ^ last_word(text))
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
    match (bytes.last_chunk(), bytes.first_chunk(), bytes.last_chunk()) {
        (Some(last), ..) => u64::from_le_bytes(*last),
        (None, Some(first), Some(last)) => {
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

/// The segments of a path with parameters.
fn segments(route: &'static Route) -> Option<Vec<&'static str>> {
    let segments: Vec<_> = route.path.split('/').skip(1).collect();
    segments.iter().any(|segment| is_param(segment)).then_some(segments)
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
