//! Pairs two lists of names.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use crate::naming::Case;

/// The names of a declared table or column.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Name<'a> {
    /// The declared name.
    pub name: &'a str,
    /// `rename_from`.
    pub renamed_from: Option<&'a str>,
}

impl<'a> Name<'a> {
    /// Borrows the two fields of a table or column.
    #[must_use]
    pub fn new(name: &'a str, renamed_from: Option<&'a String>) -> Self {
        Self { name, renamed_from: renamed_from.map(String::as_str) }
    }
}

/// A rename of a table or column.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Rename {
    /// The old name, as the database spells it.
    pub from: String,
    /// The new name, as it is declared.
    pub to: String,
}

impl Rename {
    pub(super) fn new(from: &str, to: &str) -> Self {
        Self { from: from.to_owned(), to: to.to_owned() }
    }
}

/// The result of pairing. All numbers are positions in the two lists.
pub(super) struct Pairing {
    /// For each declared name: the existing object that has it now.
    pub(super) namesakes: Vec<Option<usize>>,
    /// For each declared name: the other existing object that its `rename_from` names.
    pub(super) requested: Vec<Option<usize>>,
    /// For each declared name: the existing object that has it after the pending renames.
    pub(super) sources: Vec<Option<usize>>,
    /// The declared names whose rename is pending, in execution order. No cycle is among them.
    pub(super) pending: Vec<usize>,
}

impl Pairing {
    pub(super) fn new(declared: &[Name<'_>], existing: &[&str], case: Case) -> Self {
        let positions: HashMap<_, _> =
            existing.iter().enumerate().map(|(at, name)| (case.key(name), at)).collect();
        let find = |name: &str| positions.get(&*case.key(name)).copied();
        let namesakes: Vec<_> = declared.iter().map(|wanted| find(wanted.name)).collect();
        let mut claimed = BTreeSet::new();
        let requested: Vec<_> = (declared.iter().zip(&namesakes))
            .map(|(wanted, namesake)| {
                find(wanted.renamed_from?).filter(|old| Some(*old) != *namesake)
            })
            .map(|old| old.filter(|old| claimed.insert(*old)))
            .collect();

        let mut ready = BTreeSet::new();
        let mut waiting = BTreeMap::new();
        for (at, old) in requested.iter().enumerate().filter_map(|(at, old)| Some((at, (*old)?))) {
            if let Some(occupant) = namesakes[at] {
                waiting.insert(occupant, (at, old));
            } else {
                ready.insert((at, old));
            }
        }
        let mut pending = Vec::new();
        let mut freed = BTreeSet::new();
        while let Some((at, old)) = ready.pop_first() {
            ready.extend(waiting.remove(&old));
            pending.push(at);
            freed.insert(old);
        }
        let mut sources: Vec<_> =
            namesakes.iter().map(|namesake| namesake.filter(|at| !freed.contains(at))).collect();
        for &at in &pending {
            sources[at] = requested[at];
        }
        Self { namesakes, requested, sources, pending }
    }

    /// Returns the rename that the declared name at `at` requests.
    pub(super) fn rename(
        &self,
        at: usize,
        declared: &[Name<'_>],
        existing: &[&str],
    ) -> Option<Rename> {
        Some(Rename::new(existing[self.requested[at]?], declared[at].name))
    }

    /// Returns the existing objects, of `count`, that no declared name is paired with.
    pub(super) fn undeclared(&self, count: usize) -> Vec<usize> {
        let mut is_paired = vec![false; count];
        self.sources.iter().flatten().for_each(|at| is_paired[*at] = true);
        (0..count).filter(|at| !is_paired[*at]).collect()
    }
}

/// Returns the groups of declared names that trade places. In a group, each name is renamed from the
/// next one, and the last from the first.
pub(super) fn cycles(declared: &[Name<'_>], case: Case) -> Vec<Vec<usize>> {
    let renames =
        || declared.iter().enumerate().filter_map(|(at, name)| Some((at, name.renamed_from?)));
    let positions: HashMap<_, _> =
        renames().map(|(at, _)| (case.key(declared[at].name), at)).collect();
    let mut previous: BTreeMap<usize, usize> = renames()
        .filter_map(|(at, old)| Some((at, *positions.get(&*case.key(old))?)))
        .filter(|(new, old)| new != old)
        .collect();
    let mut cycles = Vec::new();
    // Each rename is followed once: a chain ends where an earlier one has passed.
    while let Some((first, mut old)) = previous.pop_first() {
        let mut chain = vec![first];
        while let Some(older) = previous.remove(&old) {
            chain.push(old);
            old = older;
        }
        cycles.extend(chain.iter().position(|at| *at == old).map(|start| chain.split_off(start)));
    }
    cycles
}
