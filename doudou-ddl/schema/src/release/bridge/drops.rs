//! Keeps or drops the columns that the struct doesn't declare.

use super::Role;
use super::additions::is_constrained;
use super::state::Pair;
use crate::declared::Column;
use crate::is_required;
use crate::release::difference::{Verdict, labels};
use crate::release::link::{Action, Link};
use crate::release::usage::zero;

impl Pair<'_> {
    /// Decides about the existing column at a position.
    pub(super) fn drop_column(&mut self, at: usize) {
        let mut column = self.actual.columns[at].clone();
        let name = column.name.clone();
        let is_twin =
            |link: &&Link| link.twin() == Some(&name) && self.own.column(&link.target).is_some();
        if self.links.iter().any(is_twin) {
            return;
        }
        let verdict = self.drop_verdict(&name);
        self.note(format!("drop the column `{name}`"), verdict.clone());
        if verdict == Verdict::Now {
            return;
        }
        if is_required(&column) {
            self.accept_inserts(&mut column);
        }
        self.bridge.keeps_undeclared = true;
        let before = self.actual.columns[..at].iter().rev();
        let position = |it: &Column| self.table.columns.iter().position(|own| own.name == it.name);
        let at = before.filter_map(position).next().map_or(0, |at| at + 1);
        self.table.columns.insert(at, column);
    }

    fn drop_verdict(&mut self, name: &str) -> Verdict {
        let mut readers = self.situation.readers.clone();
        readers.retain(|it| it.table(self.own).is_some_and(|it| it.column(name).is_some()));
        if let Some(waits) = Verdict::waits(&readers) {
            return waits;
        }
        match self.situation.role {
            Role::Command => {}
            Role::Recorded => return Verdict::Left("needs `doudou ddl sync --allow-drop`".into()),
            Role::Unrecorded | Role::Development => {
                return Verdict::Left("another version may use it".into());
            }
        }
        if let Some(link) = self.link(name) {
            self.plan(link.clone(), Action::Forget);
            return Verdict::Next;
        }
        let planned = self.bridge.tasks.iter().map(|task| &task.link);
        if self.links.iter().copied().chain(planned).any(|link| link.reads(name)) {
            return Verdict::Next;
        }
        self.delay(&[], Some(name)).unwrap_or(Verdict::Now)
    }

    /// Lets this version insert rows without a value for a required column.
    fn accept_inserts(&mut self, column: &mut Column) {
        let name = column.name.clone();
        let picky = self.users(&name, |it| it.is_some_and(|it| !it.reads_zero));
        let readers = self.users(&name, |it| it.is_some_and(|it| !it.is_nullable));
        let zero = zero(column, &self.capacity(column));
        let zero = zero.filter(|_| picky.is_empty() && !is_constrained(self.actual, &name));
        let verdict = match zero {
            _ if self.situation.role == Role::Unrecorded => Verdict::Refused(
                "the column is required, and the struct lacks it; run a version that has the field, \
                 or give that field a `default` first"
                    .to_owned(),
            ),
            None if !readers.is_empty() => Verdict::Refused(format!(
                "{} needs a value in every row, and zero won't do for the column's type or its \
                 constraints; first release a version in which the field is an `Option` or has a \
                 `default`, then remove it",
                labels(&readers)
            )),
            zero => {
                (column.nullable, column.default) = (zero.is_none(), zero);
                Verdict::Now
            }
        };
        self.need(format!("accept inserts without `{name}`"), verdict);
    }
}
