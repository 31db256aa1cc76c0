//! Divides a large API into modules by the first tag of each operation.

use std::collections::{BTreeMap, BTreeSet};

use doudou_build::syntax::escape;
use doudou_text::windows::is_reserved_here;

use super::model::{Api, Method, reachable};
use super::names::snake;

/// Number of operations from which an API is divided.
const DIVIDE_FROM: usize = 30;

/// Names that the code uses for crates and other modules, and that a module can't have.
#[rustfmt::skip]
const RESERVED: &[&str] = &[
    "aux", "bytes", "chrono", "con", "core", "crate", "doudou_rt", "garde", "imported", "mod", "nul",
    "prn", "self", "serde", "serde_json", "serde_repr", "std", "super", "thiserror", "uuid",
];

/// The indices of the methods in each module. The other methods stay in the parent module.
pub(super) struct Modules(pub(super) BTreeMap<String, Vec<usize>>);

impl Modules {
    /// Divides an API, unless it is small.
    pub(super) fn of(api: &Api) -> Self {
        let Self(mut modules) = Self::by_tag(api);
        if api.methods.len() < DIVIDE_FROM || modules.len() < 2 {
            modules.clear();
        }
        Self(modules)
    }

    /// Divides an API of any size.
    pub(super) fn by_tag(api: &Api) -> Self {
        let mut by_tag: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
        for (index, method) in api.methods.iter().enumerate() {
            if !method.tag.is_empty() {
                by_tag.entry(&method.tag).or_default().push(index);
            }
        }

        // Several tags may lead to the same module.
        let mut modules: BTreeMap<String, Vec<usize>> = BTreeMap::new();
        for methods in by_tag.into_values() {
            if let Some(name) = name_for(api, methods[0]) {
                modules.entry(name).or_default().extend(methods);
            }
        }
        modules.values_mut().for_each(|methods| methods.sort_unstable());
        Self(modules)
    }

    /// Returns the module of a method.
    pub(super) fn find(&self, method: usize) -> Option<&str> {
        let (name, _) = self.0.iter().find(|(_, methods)| methods.contains(&method))?;
        Some(name.as_str())
    }

    /// Returns the types that only one module uses, by that module.
    pub(super) fn types(&self, api: &Api) -> BTreeMap<&str, BTreeSet<usize>> {
        // `None` stands for the parent module.
        let mut roots = BTreeMap::from([(None, api.error_format.into_iter().collect::<Vec<_>>())]);
        for (index, method) in api.methods.iter().enumerate() {
            roots.entry(self.find(index)).or_default().extend(method.types());
        }

        // A type that a second module uses belongs to the parent.
        let mut owners: BTreeMap<usize, Option<&str>> = BTreeMap::new();
        for (module, roots) in roots {
            for id in reachable(roots, |id: usize| api.types[id].field_types()) {
                owners.entry(id).and_modify(|owner| *owner = None).or_insert(module);
            }
        }

        let mut types: BTreeMap<_, BTreeSet<_>> = BTreeMap::new();
        for (id, owner) in owners {
            if let Some(module) = owner {
                types.entry(module).or_default().insert(id);
            }
        }
        types
    }
}

/// Returns the name of the module for a method's tag. rustc finds the file of a module only by an
/// ASCII name, so a tag such as a Chinese one gives way to a segment of the method's path.
fn name_for(api: &Api, index: usize) -> Option<String> {
    let method = &api.methods[index];
    let is_usable = |name: &String| name.is_ascii() && name.len() <= 100;
    let mut name = snake(&method.tag);
    if method.tag.is_empty() || !is_usable(&name) {
        name = distinctive_segment(api, method).map(snake).filter(is_usable)?;
    }
    if RESERVED.contains(&&*name) || is_reserved_here(&name) || escape(&name) != name {
        name += "_api";
    }
    Some(name)
}

/// Returns the segment at which a method's path leaves the paths of all other tags, or else its last.
fn distinctive_segment<'a>(api: &Api, method: &'a Method) -> Option<&'a str> {
    let shared_with = |other: &Method| {
        segments(method).zip(segments(other)).take_while(|(own, foreign)| own == foreign).count()
    };
    let others = api.methods.iter().filter(|other| other.tag != method.tag);
    let shared = others.map(shared_with).max().unwrap_or(0);
    segments(method).nth(shared).or_else(|| segments(method).last())
}

/// Lists the literal segments of a method's path, without `api` and versions such as `v1`.
fn segments(method: &Method) -> impl Iterator<Item = &str> {
    let is_version = |segment: &str| segment.trim_end_matches(char::is_numeric) == "v";
    let all = method.origin.split('/').skip(1);
    all.filter(move |segment| {
        !matches!(*segment, "" | "api") && !segment.contains('{') && !is_version(segment)
    })
}
