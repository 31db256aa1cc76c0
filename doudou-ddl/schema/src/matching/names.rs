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
    /// Pairs the names. The names of a cycle stay with their namesakes.
    pub(super) fn new(declared: &[Name<'_>], existing: &[&str], case: Case) -> Self {
        let positions: HashMap<_, _> =
            existing.iter().enumerate().map(|(at, name)| (case.key(name), at)).collect();
        let find = |name: &str| positions.get(&*case.key(name)).copied();
        let namesakes: Vec<_> = declared.iter().map(|wanted| find(wanted.name)).collect();

        // If several names request the same existing object, the first one gets it.
        let mut requested = vec![None; declared.len()];
        let mut claimed = BTreeSet::new();
        for (at, wanted) in declared.iter().enumerate() {
            if let Some(old) = wanted.renamed_from.and_then(find)
                && namesakes[at] != Some(old)
                && claimed.insert(old)
            {
                requested[at] = Some(old);
            }
        }

        // An object that is renamed no longer belongs to the declared name that it has now.
        let pending = pending_renames(&namesakes, &requested);
        let freed: BTreeSet<usize> = pending.iter().filter_map(|&at| requested[at]).collect();
        let mut sources: Vec<_> =
            namesakes.iter().map(|namesake| namesake.filter(|at| !freed.contains(at))).collect();
        for &at in &pending {
            sources[at] = requested[at];
        }
        Self { namesakes, requested, sources, pending }
    }

    /// Returns the renames that the declared names at `positions` request.
    pub(super) fn renames(
        &self,
        positions: &[usize],
        declared: &[Name<'_>],
        existing: &[&str],
    ) -> Vec<Rename> {
        let mut renames = Vec::new();
        for &at in positions {
            if let Some(old) = self.requested[at] {
                renames.push(Rename::new(existing[old], declared[at].name));
            }
        }
        renames
    }

    /// Returns the source of the declared name at `at`, if that is its namesake.
    pub(super) fn unrenamed_source(&self, at: usize) -> Option<usize> {
        if self.sources[at] == self.namesakes[at] { self.sources[at] } else { None }
    }

    /// Returns the existing objects, of `count`, that no declared name is paired with.
    pub(super) fn undeclared(&self, count: usize) -> Vec<usize> {
        let mut is_paired = vec![false; count];
        self.sources.iter().flatten().for_each(|at| is_paired[*at] = true);
        (0..count).filter(|at| !is_paired[*at]).collect()
    }
}

/// Returns the declared names whose requested rename can run, in execution order.
///
/// A rename can run if its new name is unused, or once the object with that name is renamed itself.
/// The renames of a cycle wait for each other, so they aren't returned.
fn pending_renames(namesakes: &[Option<usize>], requested: &[Option<usize>]) -> Vec<usize> {
    let mut ready = BTreeSet::new();
    // The other renames, by the existing object that occupies their new name.
    let mut waiting = BTreeMap::new();
    for (at, old) in requested.iter().enumerate() {
        let Some(old) = *old else { continue };
        if let Some(occupant) = namesakes[at] {
            waiting.insert(occupant, (at, old));
        } else {
            ready.insert((at, old));
        }
    }

    let mut pending = Vec::new();
    while let Some((at, old)) = ready.pop_first() {
        pending.push(at);
        ready.extend(waiting.remove(&old));
    }
    pending
}

/// Returns the groups of declared names that trade places. In a group, each name is renamed from the
/// next one, and the last from the first.
pub(super) fn cycles(declared: &[Name<'_>], case: Case) -> Vec<Vec<usize>> {
    // Only a name with a `rename_from` can be part of a cycle.
    let mut positions = HashMap::new();
    for (at, wanted) in declared.iter().enumerate() {
        if wanted.renamed_from.is_some() {
            positions.insert(case.key(wanted.name), at);
        }
    }

    // For each of those names, the other one that it is renamed from.
    let mut previous: BTreeMap<usize, usize> = BTreeMap::new();
    for (at, wanted) in declared.iter().enumerate() {
        if let Some(old_name) = wanted.renamed_from
            && let Some(&old) = positions.get(&*case.key(old_name))
            && old != at
        {
            previous.insert(at, old);
        }
    }

    // Each rename is followed once: a chain ends where an earlier one has passed.
    let mut cycles = Vec::new();
    while let Some((first, mut old)) = previous.pop_first() {
        let mut chain = vec![first];
        while let Some(older) = previous.remove(&old) {
            chain.push(old);
            old = older;
        }
        // If the chain has led back into itself, the part from there on is a cycle.
        if let Some(start) = chain.iter().position(|&at| at == old) {
            cycles.push(chain.split_off(start));
        }
    }
    cycles
}
