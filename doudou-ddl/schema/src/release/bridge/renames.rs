//! Renames columns. While a version needs the old name, both columns exist and a trigger keeps them
//! equal.

use super::state::{Pair, blank, retype};
use crate::declared::{Column, Table};
use crate::release::difference::{Verdict, labels};
use crate::release::link::{Action, Link, Purpose, Stage};
use crate::release::rule::mentions;
use crate::release::version::Version;

/// Returns a table without the attributes that say how it came from an earlier one.
pub(in crate::release) fn without_history(table: &Table) -> Table {
    let mut table = Table { renamed_from: None, earlier_names: Vec::new(), ..table.clone() };
    for column in &mut table.columns {
        (column.renamed_from, column.earlier_names, column.fill) = (None, Vec::new(), None);
    }
    table
}

/// Whether a table has attributes that the planners alone would ignore.
pub(in crate::release) fn has_history(table: &Table) -> bool {
    !table.earlier_names.is_empty()
        || table.columns.iter().any(|it| it.fill.is_some() || !it.earlier_names.is_empty())
}

/// Makes each `rename_from` the latest of its names that exists.
pub(crate) fn choose_former_names(tables: &mut [Table], actual: &[Table]) {
    fn choose(former: &mut Option<String>, earlier: &[String], exists: impl Fn(&str) -> bool) {
        let found = former.iter().chain(earlier).find(|name| exists(name)).cloned();
        *former = found.or(former.take());
    }
    for table in tables.iter_mut().filter(|table| has_history(table)) {
        let find = |name: &str| {
            actual.iter().find(|it| it.name == name && it.namespace == table.namespace)
        };
        choose(&mut table.renamed_from, &table.earlier_names, |name| find(name).is_some());
        let Some(existing) = find(&table.name).or_else(|| find(table.renamed_from.as_ref()?))
        else {
            continue;
        };
        for column in &mut table.columns {
            choose(&mut column.renamed_from, &column.earlier_names, |name| {
                existing.column(name).is_some()
            });
        }
    }
}

/// Adds the `rename_from` of each unfinished rename to the tables, whose structs may have lost it.
pub(in crate::release) fn recall_renames(tables: &mut [Table], links: &[Link]) {
    for table in tables {
        let namespace = table.namespace.as_ref().map_or(String::new(), |it| format!("{it}."));
        let aliases = links.iter().filter(|it| matches!(it.purpose, Purpose::Alias { .. }));
        let mut former = aliases
            .filter(|it| it.target == table.name)
            .filter_map(|it| it.table.strip_prefix(&namespace));
        if let Some(former) = former.next() {
            table.renamed_from = Some(former.to_owned());
        }
    }
}

/// Adds a `rename_from` for each name that a version on another branch has renamed.
pub(in crate::release) fn undo_renames(tables: &mut [Table], versions: &[Version]) {
    let names: Vec<_> = tables.iter().map(|table| table.name.clone()).collect();
    for table in tables {
        let columns: Vec<_> = table.columns.iter().map(|column| column.name.clone()).collect();
        for used in Vec::from_iter(versions.iter().rev().filter_map(|version| version.table(table)))
        {
            if table.namespace.is_none() && !names.contains(&used.name) {
                table.renamed_from.get_or_insert_with(|| used.name.clone());
            }
            for other in used.columns.iter().filter(|it| !columns.contains(&it.name)) {
                let former = table
                    .columns
                    .iter_mut()
                    .find(|it| other.renamed_from.as_ref() == Some(&it.name));
                if let Some(column) = former {
                    column.renamed_from.get_or_insert_with(|| other.name.clone());
                }
            }
        }
    }
}

impl<'a> Pair<'a> {
    pub(super) fn rename(&mut self, own: &'a Column, old: &'a Column) {
        let change = format!("rename `{}` to `{}`", old.name, own.name);
        let needing = self.users(&old.name, |it| it.is_some());
        let is_linked = self.links.iter().any(|it| it.reads(&old.name) || it.writes(&old.name));
        if needing.is_empty() && !is_linked {
            self.need(change, Verdict::Now);
            let column = self.change(own, old);
            return self.table.columns.push(column);
        }
        if let Some(problem) = self.rename_problem(own, old) {
            // Without such a version, a link is in the way, which another one needs.
            let all: Vec<_> = self.users.iter().map(|it| it.0).collect();
            let user = match (&needing[..], &all[..]) {
                ([], []) => "a trigger".to_owned(),
                ([], users) | (users, _) => labels(users),
            };
            let steps = format!(
                "{user} uses the old name, and {problem}; to rename only the field, keep the \
                 column with `#[dd(name = \"{}\")]`",
                old.name
            );
            self.need(change, Verdict::Refused(steps));
            return self.table.columns.push(own.clone());
        }
        let purpose = Purpose::Rename { from: old.name.clone() };
        let number = self.link(&own.name).map_or(0, |link| link.number);
        self.keep_twins(own, old, &Link { number, ..Link::new(&self.table, &own.name, purpose) });
    }

    /// Returns the reason why a column can't exist under both names.
    fn rename_problem(&self, own: &Column, old: &Column) -> Option<&'static str> {
        let name = &old.name;
        let keys = self.situation.wanted.iter().flat_map(|table| &table.foreign_keys);
        let mut referenced =
            keys.filter(|key| key.parent == self.own.full_name()).flat_map(|key| &key.references);
        let mut expressions = (self.actual.columns.iter())
            .filter_map(|column| Some(&column.generated.as_ref()?.expression))
            .chain(&self.actual.partition_by);
        let is_computed =
            |it: &Column| it.auto.is_some() || it.generated.is_some() || it.on_update.is_some();
        Some(if self.own.column(name).is_some() || self.actual.column(&own.name).is_some() {
            "one of the names passes to another column"
        } else if self
            .links
            .iter()
            .any(|it| it.writes(name) || it.twin() == Some(name) && it.target != own.name)
        {
            "an earlier change of the column lasts until the versions that need it are gone"
        } else if self.actual.key_columns().any(|it| it == name)
            || referenced.any(|it| *it == own.name)
        {
            "a key can't exist twice"
        } else if is_computed(own) || is_computed(old) || expressions.any(|sql| mentions(sql, name))
        {
            "the database computes the column, or computes something from it"
        } else if own.nullable != old.nullable {
            "the same release changes whether it is optional"
        } else if !own.has_plain_default()
            || own.nullable && (own.has_default() || old.has_default())
        {
            "its default hides which of the two names an insert has set"
        } else {
            return None;
        })
    }

    /// Continues a rename whose new column exists.
    pub(super) fn continue_rename(&mut self, own: &'a Column, new: &'a Column, link: &'a Link) {
        let old = link.twin().and_then(|name| self.actual.column(name));
        match old.filter(|old| self.own.column(&old.name).is_none()) {
            Some(old) if link.stage < Stage::Closing => self.keep_twins(own, old, link),
            Some(old) if link.stage == Stage::Closing => {
                // Without the trigger, inserts must work without the old column.
                let mut column = own.clone();
                self.change_type(&mut column, new);
                let mut old = Column { nullable: true, ..old.clone() };
                retype(&mut old, &column);
                self.table.columns.extend([old, column]);
                self.bridge.keeps_undeclared = true;
                self.plan(link.clone(), Action::Detach);
            }
            old => {
                if let Some(old) = old {
                    self.bridge
                        .stale
                        .insert((self.table.name.to_lowercase(), old.name.to_lowercase()));
                }
                let column = self.change(own, new);
                self.table.columns.push(Column { renamed_from: None, ..column });
                self.plan(link.clone(), Action::Forget);
            }
        }
    }

    /// Declares a column under both names, with one type.
    fn keep_twins(&mut self, own: &'a Column, old: &'a Column, link: &Link) {
        let (mut new, mut twin) = (blank(own), old.clone());
        self.change_type(&mut new, old);
        retype(&mut twin, &new);
        twin.nullable |= !self.situation.kind.triggers_precede_checks();
        self.table.columns.extend([twin, new]);
        self.bridge.keeps_undeclared = true;

        let needing = self.users(&old.name, |it| it.is_some());
        let change = format!("rename `{}` to `{}`", old.name, own.name);
        let is_filling = link.stage <= Stage::Filling;
        self.note(change, Verdict::waits(&needing).unwrap_or(Verdict::Next)).is_needed = is_filling;
        let is_read = self.links.iter().any(|it| it.number != link.number && it.reads(&old.name));
        if is_filling {
            self.unfilled.push(&own.name);
            self.plan(Link { stage: Stage::Filling, ..link.clone() }, Action::Copy);
        } else if needing.is_empty() && !is_read {
            self.plan(link.clone(), Action::Close);
        }
    }
}
