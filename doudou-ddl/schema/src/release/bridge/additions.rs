//! Adds columns, and gives existing rows their values.

use super::Role;
use super::state::{Pair, blank};
use crate::capacity::Capacity;
use crate::declared::names::hash;
use crate::declared::{Column, Table};
use crate::is_required;
use crate::release::difference::{Verdict, labels};
use crate::release::link::{Action, Filling, Link, Purpose, Stage, Task};
use crate::release::rule::{Rule, mentions};
use crate::release::usage::zero;
use crate::release::version::Version;

impl<'a> Pair<'a> {
    pub(super) fn add(&mut self, own: &'a Column) {
        let (name, mut column) = (&own.name, own.clone());
        let change = format!("add the column `{name}`");
        if let Some(steps) = self.undone_rename(own).or_else(|| self.missed_rename(own)) {
            self.need(change, Verdict::Refused(steps));
            return self.table.columns.push(column);
        }
        if own.fill.is_some() {
            self.need(change, Verdict::Now);
            self.fill(own);
            return self.table.columns.push(blank(own));
        }
        let lacking = self.users(name, |it| it.is_none());
        let (mut verdict, mut caution) = (Verdict::Now, None);
        if let Some(old) = self.lookalike(own) {
            let advice = format!(
                "if it was `{old}`, write `#[dd(rename_from = \"{old}\")]` to keep the values"
            );
            match self.situation.role {
                Role::Command | Role::Development => caution = Some(advice),
                Role::Recorded | Role::Unrecorded => {
                    verdict = Verdict::Refused(format!(
                        "`{old}` has the same type and no field; {advice}; if it is new, give it a \
                         `fill` or a release of its own; if this version is the older one, run the newer"
                    ));
                }
            }
        } else if is_required(own) && !self.situation.has_steps {
            caution = Some(
                "rows without a value get zero or an empty one, unless the field has a `fill`"
                    .into(),
            );
        }
        let waits = Verdict::waits(&lacking).filter(|_| is_required(own));
        if waits.is_some() {
            column.default =
                zero(own, &self.capacity(own)).filter(|_| !is_constrained(self.own, name));
            if column.default.is_none() {
                verdict = Verdict::Refused(format!(
                    "{} inserts rows without it, and zero won't do for its type or its constraints; \
                     give the field a `fill` or a `default`, or make it an `Option`",
                    labels(&lacking)
                ));
            }
        }
        self.need(change, verdict).caution = caution;
        if let Some(waits) = waits.filter(|_| column.default.is_some()) {
            self.note(format!("remove the default of `{name}`"), waits);
        }
        self.table.columns.push(column);
    }

    /// Returns the existing columns that the previous version used, and that no field takes.
    fn orphans(&self) -> impl Iterator<Item = &'a Column> {
        let is_declared = |name: &String| {
            self.own
                .columns
                .iter()
                .any(|it| it.name == *name || it.renamed_from.as_ref() == Some(name))
        };
        let previous: Vec<_> =
            self.situation.previous.iter().filter_map(|it| it.table(self.own)).collect();
        let was_used = move |name: &str| {
            let mut tables = previous.iter().chain(self.users.iter().map(|it| &it.1));
            previous.is_empty() || tables.any(|table| table.column(name).is_some())
        };
        self.actual.columns.iter().filter(move |it| !is_declared(&it.name) && was_used(&it.name))
    }

    /// Returns the column that a new one may have been before a rename that the struct doesn't state.
    fn lookalike(&self, own: &Column) -> Option<&'a str> {
        let mut orphans = self.orphans().filter(|_| own.generated.is_none());
        let found = orphans
            .find(|it| it.nullable == own.nullable && self.capacity(it) == self.capacity(own));
        found.map(|it| &*it.name)
    }

    /// Returns the cure if a recorded version has given the column another name.
    fn undone_rename(&self, own: &Column) -> Option<String> {
        let tables = self.situation.known.iter().filter_map(|version| version.table(self.own));
        let mut renamed = tables
            .flat_map(|table| &table.columns)
            .filter(|it| it.renamed_from.as_ref() == Some(&own.name));
        let is_taken = |name: &String| {
            self.own
                .columns
                .iter()
                .any(|it| it.name == *name || it.renamed_from.as_ref() == Some(name))
        };
        let name =
            &renamed.find(|it| self.actual.column(&it.name).is_some() && !is_taken(&it.name))?.name;
        Some(format!(
            "it was renamed to `{name}`; to rename it back, write `#[dd(rename_from = \"{name}\")]`"
        ))
    }

    /// Returns the cure if the database may have skipped the release that gave a column its previous name.
    fn missed_rename(&self, own: &Column) -> Option<String> {
        let (former, holds) = (own.renamed_from.as_ref()?, self.capacity(own));
        let is_related = |it: &Capacity| it.holds(&holds) || holds.holds(it);
        let old = &self.orphans().find(|it| is_related(&self.capacity(it)))?.name;
        (self.situation.role != Role::Development).then(|| {
            format!(
                "no column has a name in its `rename_from`, and `{old}` has no field; if that is an \
                 earlier name, write `rename_from = [\"{former}\", \"{old}\"]`; otherwise remove `rename_from`"
            )
        })
    }

    /// Returns the running versions that may write a row without a value for the column.
    pub(super) fn without_value(&self, own: &Column) -> Vec<&'a Version> {
        self.users(&own.name, |it| it.is_none_or(|it| it.is_nullable && !own.nullable))
    }

    /// Notes that a blank column gets its declared form when these versions are gone.
    pub(super) fn await_writers(&mut self, own: &Column, writers: &[&Version]) {
        let change = match own.nullable {
            true => format!("stop filling `{}`", own.name),
            false => format!("require `{}`", own.name),
        };
        self.note(change, Verdict::waits(writers).unwrap_or(Verdict::Next));
    }

    /// Plans the `fill` of a column that is blank.
    pub(super) fn fill(&mut self, own: &'a Column) {
        let (name, sql) = (&own.name, own.fill.clone().unwrap_or_default());
        let (writers, link) = (self.without_value(own), self.link(name));
        let is_missing = |it: &&Column| self.actual.column(&it.name).is_none();
        let is_new = link.map_or(is_missing(&own), |it| {
            matches!(it.purpose, Purpose::Fill { is_new: true, .. })
        });
        let columns = self.actual.columns.iter().chain(self.own.columns.iter().filter(is_missing));
        let inputs: Vec<_> = columns.filter(|it| mentions(&sql, &it.name)).collect();
        let hidden = inputs.iter().find(|it| !self.situation.kind.shows_to_triggers(it));
        let problem = match hidden {
            Some(input) => {
                Some(format!("a trigger can't read `{}`, which the database computes", input.name))
            }
            None if !own.has_plain_default() => {
                Some("the column's default is an expression".to_owned())
            }
            None => None,
        };
        let verdict = match problem.filter(|_| !writers.is_empty()) {
            Some(problem) => Verdict::Refused(format!(
                "{} writes rows without it, and {problem}; release the field as an `Option` \
                 without a `fill` first",
                labels(&writers)
            )),
            None => Verdict::Now,
        };
        self.need(format!("fill `{name}`"), verdict);
        if !own.nullable || !writers.is_empty() {
            self.await_writers(own, &writers);
        }
        let names = |test: &dyn Fn(Option<&Column>) -> bool| {
            let inputs =
                inputs.iter().filter(|it| it.name != *name && test(self.own.column(&it.name)));
            inputs.map(|it| it.name.clone()).collect()
        };
        let hash = hash([&*sql]);
        let is_linked = |it: &Column| it.fill.is_some() || it.renamed_from.is_some();
        let filling = Filling {
            is_required: !own.nullable,
            // An earlier attempt may have left a trigger, which only the end of the link removes.
            needs_trigger: !writers.is_empty() || link.is_some_and(|link| link.has_trigger),
            foreign: names(&|field| is_new && field.is_none()),
            awaited: names(&|field| field.is_some_and(|it| !it.nullable && is_linked(it))),
            sql,
        };
        // Once a version has run on the column, it has values that no fill may replace.
        let is_new = is_new && link.is_none_or(|link| link.stage == Stage::Filling);
        let purpose = Purpose::Fill {
            inputs: inputs.iter().map(|it| it.name.clone()).collect(),
            is_new,
            hash,
        };
        let (number, has_trigger) = (link.map_or(0, |link| link.number), filling.needs_trigger);
        let link = Link { number, has_trigger, ..Link::new(&self.table, name, purpose) };
        self.plan(link, Action::Fill(filling));
        self.unfilled.push(name);
    }

    /// Puts each task behind those that fill its inputs.
    pub(super) fn order_fills(&mut self) {
        let mut rest = std::mem::take(&mut self.bridge.tasks);
        while !rest.is_empty() {
            let is_ready = |task: &Task| {
                let mut others = rest.iter().filter(|other| other.link.target != task.link.target);
                !others.any(|other| task.link.reads(&other.link.target))
            };
            let next = rest.iter().position(is_ready).unwrap_or(0);
            self.bridge.tasks.push(rest.remove(next));
        }
    }
}

/// Whether a constraint may reject the same value in every row of a column.
pub(super) fn is_constrained(table: &Table, column: &str) -> bool {
    Rule::all(table).any(|rule| rule.restricts() && rule.uses(column))
}
