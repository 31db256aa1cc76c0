//! Pairs tables, and decides what happens to those without a struct.

use std::collections::{BTreeSet, HashMap};

use super::names::{Name, Pairing, Rename, cycles};
use super::scope::{Fate, Scope};

use crate::declared::names::is_ours;
use crate::naming::Case;
use crate::naming::Naming;

use crate::plan::{Conflict, Kept, Options, Plan};

/// The declared tables, paired with the existing ones.
#[derive(Debug)]
pub struct Tables {
    /// For each declared table: the position of its existing table, or `None` if it is new.
    pub sources: Vec<Option<usize>>,
    /// The pending renames, in execution order.
    pub renames: Vec<Rename>,
    /// The name and the `rename_from` of each declared table.
    declared: Vec<(String, Option<String>)>,
    undeclared: Vec<Undeclared>,
    /// The declared tables whose `rename_from` names form cycles.
    swapped: BTreeSet<String>,
}

/// An existing table without a struct.
#[derive(Debug)]
struct Undeclared {
    position: usize,
    name: String,
    /// The declared table that names this one in `rename_from`, but exists already.
    new_name: Option<String>,
}

impl Tables {
    /// Pairs the tables. A name that differs only in a case that `case` ignores is left as it is.
    #[must_use]
    pub fn pair(declared: &[Name<'_>], existing: &[&str], case: Case) -> Self {
        let pairing = Pairing::new(declared, existing, case);

        // For each existing table that a `rename_from` names, the name that is wanted for it.
        let mut new_names: HashMap<usize, &str> = HashMap::new();
        for (requested, table) in pairing.requested.iter().zip(declared) {
            if let Some(position) = *requested {
                new_names.insert(position, table.name);
            }
        }
        let undeclared =
            pairing.undeclared(existing.len()).into_iter().map(|position| Undeclared {
                position,
                name: existing[position].to_owned(),
                new_name: new_names.get(&position).map(|name| (*name).to_owned()),
            });

        let swapped = cycles(declared, case).into_iter().flatten();
        let owned_names = declared
            .iter()
            .map(|table| (table.name.to_owned(), table.renamed_from.map(str::to_owned)));
        Self {
            declared: owned_names.collect(),
            renames: pairing.renames(&pairing.pending, declared, existing),
            undeclared: undeclared.collect(),
            swapped: swapped.map(|at| declared[at].name.to_owned()).collect(),
            sources: pairing.sources,
        }
    }

    /// Pairs structs with described tables, by their keys.
    pub(crate) fn pair_declared(
        naming: &Naming,
        declared: &[crate::declared::Table],
        existing: &[crate::declared::Table],
    ) -> Self {
        use crate::naming::TableKey;

        let keys: Vec<_> =
            declared.iter().map(|own| (naming.of(own), naming.former(own).next())).collect();
        let names: Vec<_> = keys
            .iter()
            .map(|(key, former)| Name {
                name: key.as_str(),
                renamed_from: former.as_ref().map(TableKey::as_str),
            })
            .collect();
        let existing: Vec<_> = existing.iter().map(|table| naming.of(table)).collect();
        let existing: Vec<_> = existing.iter().map(TableKey::as_str).collect();
        Self::pair(&names, &existing, Case::Sensitive)
    }

    /// Returns the positions of the existing tables to drop, and adds the other tables without a
    /// struct to `kept`. `is_managed` selects the tables that count, such as those with the prefix.
    ///
    /// A table is a conflict if it would be dropped although a `rename_from` asks for its rows.
    pub fn prune(
        &self,
        is_managed: impl Fn(usize) -> bool,
        naming: &Naming,
        options: &Options,
        kept: &mut Vec<Kept>,
        conflicts: &mut Vec<Conflict>,
    ) -> Vec<usize> {
        let declared = self.declared.iter().map(|(name, old)| Name::new(name, old.as_ref()));
        let undeclared = self.undeclared.iter().map(|table| &*table.name);
        let scope = Scope::new(naming, options, declared, undeclared);

        let mut dropped = Vec::new();
        for undeclared in &self.undeclared {
            if !is_managed(undeclared.position) || is_ours(&undeclared.name) {
                continue;
            }
            let table = undeclared.name.clone();
            let blocked_rename = undeclared.new_name.as_ref().map(|new| {
                format!(
                    "it can't be renamed to `{new}`, which exists: drop or rename one of the two \
                     tables, or remove the `rename_from`"
                )
            });
            match (scope.fate(&table), blocked_rename) {
                (Fate::Ignored, None) => {}
                (Fate::Dropped, None) => dropped.push(undeclared.position),
                (Fate::Dropped, Some(message)) => conflicts.push(Conflict { table, message }),
                (_, Some(reason)) => kept.push(Kept { table, reason }),
                (Fate::Foreign(prefix), None) => kept.push(Kept::foreign(table, prefix)),
                (Fate::Kept, None) => {
                    let next = if options.shares_database {
                        "`sync --reverse` would write one"
                    } else {
                        "`--prune` would drop it"
                    };
                    kept.push(Kept { table, reason: format!("no struct declares it; {next}") });
                }
            }
        }
        dropped
    }

    /// Notes in the finished plan that tables whose names trade places count as renamed already,
    /// because nothing shows whether they are. If they aren't, the plan changes the wrong tables, so
    /// a change that may lose their values is a conflict.
    pub fn report_swaps(&self, plan: &mut Plan, conflicts: &mut Vec<Conflict>) {
        const ADVICE: &str = "tables aren't swapped in one run: rename through a third name, or \
                              remove the `rename_from` if that is done";
        let lossy: BTreeSet<&String> = (plan.statements.iter())
            .filter(|statement| statement.changes.iter().any(|change| change.allow.is_some()))
            .map(|statement| &statement.table)
            .collect();
        for table in self.swapped.iter().cloned() {
            if lossy.contains(&table) {
                conflicts.push(Conflict { table, message: ADVICE.to_owned() });
            } else {
                plan.kept.push(Kept { table, reason: ADVICE.to_owned() });
            }
        }
    }
}
