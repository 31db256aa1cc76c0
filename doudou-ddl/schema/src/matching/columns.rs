//! Pairs the columns of one table.

use super::names::{Name, Pairing, Rename, cycles};
use crate::naming::Case;
use crate::plan::{Conflict, Kept};

/// The declared columns of a table, paired with the existing ones.
#[derive(Debug)]
pub struct Columns {
    /// For each declared column: the position of its existing column, or `None` if it is new.
    pub sources: Vec<Option<usize>>,
    /// The positions of the existing columns that no field declares.
    pub undeclared: Vec<usize>,
    /// The columns whose name changes only in a case that the database ignores.
    pub respelled: Vec<Rename>,
    /// Notes on swaps that appear to be done.
    pub kept: Vec<Kept>,
    /// The pending renames outside cycles, in execution order.
    chains: Vec<Rename>,
    /// The pending cycles. Each rename frees the new name of the next one.
    swaps: Vec<Vec<Rename>>,
}

impl Columns {
    /// Pairs the columns of `table`.
    ///
    /// Names that trade places are swapped if that brings the table closer to its struct, in the
    /// columns' definitions or their order. `differs` tells whether the declared and the existing
    /// column at two positions differ in more than their names.
    ///
    /// # Errors
    /// Nothing shows whether a swap has been done.
    pub fn pair(
        table: &str,
        declared: &[Name<'_>],
        existing: &[&str],
        case: Case,
        differs: impl Fn(usize, usize) -> bool,
    ) -> Result<Self, Conflict> {
        let (columns, conflict) = Self::with_conflict(table, declared, existing, case, differs);
        conflict.map_or(Ok(columns), Err)
    }

    /// Like [`pair`](Self::pair), but a swap counts as done if nothing shows whether it is.
    pub fn pair_despite_conflict(
        declared: &[Name<'_>],
        existing: &[&str],
        case: Case,
        differs: impl Fn(usize, usize) -> bool,
    ) -> Self {
        Self::with_conflict("", declared, existing, case, differs).0
    }

    fn with_conflict(
        table: &str,
        declared: &[Name<'_>],
        existing: &[&str],
        case: Case,
        differs: impl Fn(usize, usize) -> bool,
    ) -> (Self, Option<Conflict>) {
        let mut conflict = None;
        let mut pairing = Pairing::new(declared, existing, case);
        let renames = |pairing: &Pairing, all: &[usize]| -> Vec<Rename> {
            all.iter().filter_map(|at| pairing.rename(*at, declared, existing)).collect()
        };
        let mut swaps = Vec::new();
        let mut kept = Vec::new();
        for cycle in cycles(declared, case) {
            if cycle.iter().any(|at| pairing.requested[*at].is_none()) {
                continue;
            }
            let names: Vec<_> =
                cycle.iter().map(|at| format!("`{}`", declared[*at].name)).collect();
            let table = table.to_owned();
            let names = names.join(" and ");
            let [as_is, swapped] = [&pairing.namesakes, &pairing.requested]
                .map(|choice| distance(&pairing, &cycle, choice, &differs));
            if swapped < as_is {
                cycle.iter().for_each(|at| pairing.sources[*at] = pairing.requested[*at]);
                swaps.push(renames(&pairing, &cycle));
            } else if as_is < swapped {
                let reason =
                    format!("{names} appear to be swapped already: remove their `rename_from`");
                kept.push(Kept { table, reason });
            } else {
                let message = format!(
                    "can't tell whether {names} are swapped already: put each field at its old \
                     column's position"
                );
                conflict.get_or_insert(Conflict { table, message });
            }
        }
        let respelled = declared.iter().enumerate().filter_map(|(at, Name { name, .. })| {
            let old = existing
                [pairing.sources[at].filter(|source| pairing.namesakes[at] == Some(*source))?];
            (old != *name).then(|| Rename::new(old, name))
        });
        let columns = Self {
            undeclared: pairing.undeclared(existing.len()),
            respelled: respelled.collect(),
            kept,
            chains: renames(&pairing, &pairing.pending),
            swaps,
            sources: pairing.sources,
        };
        (columns, conflict)
    }

    /// Returns the pending renames, for a database that makes them all at once.
    pub fn renames(&self) -> impl Iterator<Item = &Rename> {
        self.chains.iter().chain(self.swaps.iter().flatten())
    }

    /// Returns the pending renames as steps, each to a name that is unused by then. A swap passes
    /// through the unused name `spare`.
    #[must_use]
    pub fn steps(&self, spare: &str) -> Vec<Rename> {
        let mut steps = self.chains.clone();
        for (first, rest) in self.swaps.iter().filter_map(|cycle| cycle.split_first()) {
            steps.push(Rename::new(&first.from, spare));
            steps.extend_from_slice(rest);
            steps.push(Rename::new(spare, &first.to));
        }
        steps
    }
}

/// Counts the columns of a cycle that differ from their source in `choice`, plus 1 if the columns
/// that keep their names and those of the cycle are out of order.
fn distance(
    pairing: &Pairing,
    cycle: &[usize],
    choice: &[Option<usize>],
    differs: impl Fn(usize, usize) -> bool,
) -> usize {
    let mut order: Vec<_> = (pairing.sources.iter().zip(&pairing.namesakes))
        .map(|(source, namesake)| source.filter(|_| source == namesake))
        .collect();
    cycle.iter().for_each(|at| order[*at] = choice[*at]);
    let different = cycle.iter().filter(|at| choice[**at].is_none_or(|old| differs(**at, old)));
    different.count() + usize::from(!order.iter().flatten().is_sorted())
}
