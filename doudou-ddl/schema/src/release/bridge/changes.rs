//! Pairs fields with columns, and changes the types, the nullability and the defaults of columns.

use super::Role;
use super::state::{Pair, blank, retype};
use crate::capacity::Capacity;
use crate::declared::names::hash;
use crate::declared::{Column, Type};
use crate::matching::{Columns, Name};
use crate::release::difference::{Unreadable, Verdict, labels};
use crate::release::link::{Action, Purpose, Stage};
use crate::release::usage::Inserts;

impl<'a> Pair<'a> {
    pub(super) fn columns(&mut self) {
        let (own, actual) = (self.own, self.actual);
        // A partition without fields has the columns of its parent.
        if own.columns.is_empty() {
            return;
        }
        let names: Vec<_> =
            own.columns.iter().map(|it| Name::new(&it.name, it.renamed_from.as_ref())).collect();
        let existing: Vec<_> = actual.columns.iter().map(|it| &*it.name).collect();
        let case = self.situation.kind.case();
        let differs = |field: usize, column: usize| {
            self.capacity(&own.columns[field]) != self.capacity(&actual.columns[column])
        };
        let Ok(pairs) = Columns::pair(&own.name, &names, &existing, case, differs) else {
            // The planner can tell more about swapped names, or reports the conflict.
            self.table.columns.clone_from(&own.columns);
            return;
        };
        for (column, source) in own.columns.iter().zip(&pairs.sources) {
            let link = self.link(&column.name).filter(|link| link.twin().is_some());
            match (source.map(|at| &actual.columns[at]), link) {
                (None, _) => self.add(column),
                (Some(old), _) if case.key(&old.name) != case.key(&column.name) => {
                    self.rename(column, old);
                }
                (Some(new), Some(link)) => self.continue_rename(column, new, link),
                (Some(old), None) => {
                    let column = self.change(column, old);
                    self.table.columns.push(column);
                }
            }
        }
        self.order_fills();
        pairs.undeclared.into_iter().for_each(|at| self.drop_column(at));
    }

    /// Returns the form that an existing column gets now.
    pub(super) fn change(&mut self, own: &'a Column, actual: &'a Column) -> Column {
        let mut column = own.clone();
        self.change_type(&mut column, actual);
        if let Some(link) = self.links.iter().find(|link| link.twin() == Some(&own.name)) {
            // This version is the one that the column's rename waits for.
            if link.stage >= Stage::Closing {
                let steps =
                    format!("it was renamed to `{}`; run a version that knows this", link.target);
                self.need(format!("use the column `{}`", own.name), Verdict::Refused(steps));
            }
            return Column { nullable: actual.nullable, default: actual.default.clone(), ..column };
        }
        if self.keeps_filling(own) {
            return blank(&column);
        }
        let is_key = self.own.key_columns().any(|it| it == own.name);
        match (actual.nullable, own.nullable) {
            (false, true) if !is_key && own.auto.is_none() => self.make_optional(own),
            (true, false) if own.generated.is_none() => self.require(own, &mut column),
            _ => {}
        }
        if !column.nullable || own.nullable {
            self.change_default(&mut column, actual);
        }
        column
    }

    pub(super) fn change_type(&mut self, column: &mut Column, actual: &Column) {
        let (name, was, is) = (column.name.clone(), self.capacity(actual), self.capacity(column));
        let (widens, narrows) = (!was.holds(&is), !is.holds(&was));
        if !widens && !narrows {
            return;
        }
        let is_other = |holds: &Capacity| !is.holds(holds);
        let needing = self.users(&actual.name, |it| it.is_some_and(|it| is_other(&it.holds)));
        let has_labels = matches!((&column.ty, &actual.ty), (Type::Enum { .. }, Type::Enum { .. }))
            && matches!((&was, &is), (Capacity::Labels(_), Capacity::Labels(_)))
            && column.sql_type.is_none();
        if widens && narrows && !has_labels {
            let verdict = match &needing[..] {
                [] => Verdict::Now,
                needing => Verdict::Refused(format!(
                    "{} uses the present type; add a field with another name and a `fill` that \
                     converts the values, and remove this one",
                    labels(needing)
                )),
            };
            self.need(format!("change `{name}` from {was} to {is}"), verdict);
            return;
        }
        if widens {
            let limited = |it: &Capacity| it.limits_reading() && !it.holds(&is);
            let limited = self.users(&actual.name, |it| it.is_some_and(|it| limited(&it.holds)));
            self.need(format!("widen `{name}` from {was} to {is}"), Verdict::Now).caution =
                (!limited.is_empty()).then(|| {
                    format!(
                        "{} can't read the new values, so write them only when it is gone",
                        labels(&limited)
                    )
                });
        }
        if !narrows {
            return;
        }
        let change = format!("narrow `{name}` from {was} to {is}");
        let Some(verdict) = self.delay_undoing(&needing, &name) else {
            self.note(change, Verdict::Now);
            return;
        };
        let table = self.actual.full_name();
        let difference = self.note(change, verdict);
        if is.limits_reading() {
            difference.caution =
                Some("this version can't read the values that only the wider type has".into());
            let (column, outside) = (actual.name.clone(), Some(is.clone()));
            difference.unreadable = Some(Unreadable { table, column, outside });
        }
        match (&mut column.ty, was, is) {
            (Type::Enum { labels, .. }, Capacity::Labels(mut all), Capacity::Labels(mut added))
                if has_labels =>
            {
                added.retain(|label| !all.contains(label));
                all.append(&mut added);
                *labels = all;
            }
            _ => retype(column, actual),
        }
    }

    /// Continues the fill of an existing column. Returns whether the column must stay blank for it.
    fn keeps_filling(&mut self, own: &'a Column) -> bool {
        let link = self.link(&own.name).filter(|it| matches!(it.purpose, Purpose::Fill { .. }));
        let Some(link) = link else { return false };
        let lacking = self.without_value(own);
        let is_other = |sql: &str| !matches!(link.purpose, Purpose::Fill { hash: it, .. } if it == hash([sql]));
        let is_corrected = link.stage == Stage::Open && own.fill.as_deref().is_some_and(is_other);
        if is_corrected {
            let caution = "rows that have a value keep it; correct them in a `once_per_batch` step";
            self.note(format!("change the `fill` of `{}`", own.name), Verdict::Now).caution =
                Some(caution.to_owned());
        }
        match link.stage {
            Stage::Filling if own.fill.is_some() => self.fill(own),
            Stage::Open if is_corrected && !lacking.is_empty() => self.fill(own),
            Stage::Open if !lacking.is_empty() => self.await_writers(own, &lacking),
            _ => {
                self.plan(link.clone(), Action::Forget);
                self.await_writers(own, &[]);
            }
        }
        true
    }

    fn make_optional(&mut self, own: &Column) {
        let readers = self.users(&own.name, |it| it.is_some_and(|it| !it.is_nullable));
        self.need(format!("make `{}` optional", own.name), Verdict::Now).caution = (!readers
            .is_empty())
        .then(|| {
            format!("{} can't read NULL, so write `None` only when it is gone", labels(&readers))
        });
    }

    fn require(&mut self, own: &'a Column, column: &mut Column) {
        let (name, writers) = (&own.name, self.without_value(own));
        let is_filled = self.situation.filled.contains(&(self.table.name.clone(), name.clone()));
        if own.fill.is_some() && (!is_filled || !writers.is_empty()) {
            self.fill(own);
            *column = blank(column);
            return;
        }
        let verdict = match &writers[..] {
            _ if own.fill.is_some() => self.delay(&[], Some(name)),
            [_, ..] if self.situation.role != Role::Unrecorded => Some(Verdict::Refused(format!(
                "{} may write NULL, which this version can't read; say what NULL becomes with \
                 `#[dd(fill = \"…\")]`",
                labels(&writers)
            ))),
            _ => self.delay_undoing(&writers, name),
        };
        column.nullable = verdict.is_some();
        let unreadable =
            Unreadable { table: self.actual.full_name(), column: name.clone(), outside: None };
        self.note(format!("require `{name}`"), verdict.unwrap_or(Verdict::Now)).unreadable =
            column.nullable.then_some(unreadable);
    }

    fn change_default(&mut self, column: &mut Column, actual: &Column) {
        let (name, was, is) = (column.name.clone(), Inserts::of(actual), Inserts::of(column));
        if was == is {
            return;
        }
        if was == Inserts::Never || is == Inserts::Never {
            let writers = self.users(&name, |it| it.is_some_and(|it| it.inserts != is));
            let verdict = match &writers[..] {
                [] => Verdict::Now,
                writers => Verdict::Refused(format!(
                    "{} writes rows in the present way; add a field with another name, and remove this one",
                    labels(writers)
                )),
            };
            self.need(format!("change whether `{name}` is generated"), verdict);
        } else if is == Inserts::MayOmit {
            self.need(format!("give `{name}` a default"), Verdict::Now);
        } else {
            let omitting =
                self.users(&name, |it| it.is_none_or(|it| it.inserts == Inserts::MayOmit));
            let verdict = self.delay_undoing(&omitting, &name);
            if verdict.is_some() {
                (column.default, column.auto) = (actual.default.clone(), actual.auto);
                column.sequence.clone_from(&actual.sequence);
            }
            self.note(format!("remove the default of `{name}`"), verdict.unwrap_or(Verdict::Now));
        }
    }
}
