//! Pairs the columns of one table.

use std::cmp::Ordering;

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
    /// Fails if nothing shows whether a swap has been done.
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

    /// Pairs the columns, and also returns the conflict for the first swap that can't be decided.
    /// The columns of such a swap keep their names.
    fn with_conflict(
        table: &str,
        declared: &[Name<'_>],
        existing: &[&str],
        case: Case,
        differs: impl Fn(usize, usize) -> bool,
    ) -> (Self, Option<Conflict>) {
        let mut pairing = Pairing::new(declared, existing, case);
        let mut swaps = Vec::new();
        let mut kept = Vec::new();
        let mut conflict = None;

        for cycle in cycles(declared, case) {
            // Only a cycle whose old columns all exist looks the same before and after its swap.
            if cycle.iter().any(|&at| pairing.requested[at].is_none()) {
                continue;
            }
            let names: Vec<_> =
                cycle.iter().map(|&at| format!("`{}`", declared[at].name)).collect();
            let names = names.join(" and ");

            let as_is = distance(&pairing, &cycle, &pairing.namesakes, &differs);
            let swapped = distance(&pairing, &cycle, &pairing.requested, &differs);
            match swapped.cmp(&as_is) {
                Ordering::Less => {
                    for &at in &cycle {
                        pairing.sources[at] = pairing.requested[at];
                    }
                    swaps.push(pairing.renames(&cycle, declared, existing));
                }
                Ordering::Greater => {
                    let reason =
                        format!("{names} appear to be swapped already: remove their `rename_from`");
                    kept.push(Kept { table: table.to_owned(), reason });
                }
                Ordering::Equal => {
                    let message = format!(
                        "can't tell whether {names} are swapped already: put each field at its old \
                         column's position"
                    );
                    conflict.get_or_insert(Conflict { table: table.to_owned(), message });
                }
            }
        }

        let columns = Self {
            undeclared: pairing.undeclared(existing.len()),
            respelled: respellings(&pairing, declared, existing),
            kept,
            chains: pairing.renames(&pairing.pending, declared, existing),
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

/// Returns a rename for each column that is paired with its namesake, but is declared in another
/// letter case.
fn respellings(pairing: &Pairing, declared: &[Name<'_>], existing: &[&str]) -> Vec<Rename> {
    let mut renames = Vec::new();
    for (at, column) in declared.iter().enumerate() {
        if let Some(source) = pairing.unrenamed_source(at)
            && existing[source] != column.name
        {
            renames.push(Rename::new(existing[source], column.name));
        }
    }
    renames
}

/// Measures how far the table is from its struct if the columns of a cycle come from the existing
/// ones in `choice`.
///
/// Each column of the cycle that differs from its source counts 1. So does a wrong order among those
/// columns and the ones that keep their names.
fn distance(
    pairing: &Pairing,
    cycle: &[usize],
    choice: &[Option<usize>],
    differs: impl Fn(usize, usize) -> bool,
) -> usize {
    let mut old_positions: Vec<_> =
        (0..pairing.sources.len()).map(|at| pairing.unrenamed_source(at)).collect();
    for &at in cycle {
        old_positions[at] = choice[at];
    }
    let is_in_order = old_positions.iter().flatten().is_sorted();

    let different = cycle.iter().filter(|&&at| choice[at].is_none_or(|old| differs(at, old)));
    different.count() + usize::from(!is_in_order)
}
