//! Adds, drops and renames columns.

mod alter;

use super::Diff;
use super::conversion::zero;
use super::dependents::Needed;
use super::rows::count_where;
use super::step::{Slot, Step};
use crate::plan::{Allow, Cause, Change, Edit, Object, Risk, Work};
use crate::postgres::expression::{self, functions};
use crate::postgres::inspect::list;
use crate::postgres::model::{Column, Sql, Table, write};
use crate::postgres::names::{identifier, string};

/// The changes of one table's columns. They share an `ALTER TABLE`, so it is rewritten only once.
#[derive(Default)]
struct Alter {
    clauses: Vec<String>,
    changes: Vec<Change>,
    work: Work,
    /// Steps that follow the statement.
    after: Vec<Step>,
    /// The existing columns that become `NOT NULL`, each with its change.
    required: Vec<(String, Change)>,
}

impl Alter {
    fn push(&mut self, clause: String, changes: impl IntoIterator<Item = Change>) {
        self.clauses.push(clause);
        self.changes.extend(changes);
    }
}

/// Returns a step with one clause of `ALTER TABLE … ALTER COLUMN`.
pub(super) fn alter_column(table: &Table, column: &str, clause: &str, change: Change) -> Step {
    let sql = format!("ALTER TABLE {} ALTER COLUMN {} {clause}", table.name, identifier(column));
    Step::new(Slot::Tables, sql, [change])
}

impl Diff<'_> {
    pub(super) fn plan_columns(&mut self, at: usize) {
        let (new, old) = self.pair(at);
        let follows = old.is_none_or(|old| old.parents == new.parents && old.bound == new.bound);
        if new.borrows_columns && follows {
            return;
        }
        for rename in &self.compared.pairs[at].renames {
            let from = identifier(&rename.from);
            let to = identifier(&rename.to);
            let sql = format!("ALTER TABLE {} RENAME COLUMN {from} TO {to}", new.name);
            let edit = Edit::Rename { from: rename.from.clone() };
            self.add(
                at,
                Step::new(Slot::Renames, sql, [Change::new(Object::Column(&rename.to), edit)]),
            );
        }
        let mut alter = Alter::default();
        if let Some(old) = old {
            self.drop_columns(at, old, follows, &mut alter);
        }
        let mut comments = Vec::new();
        for column in &new.columns {
            let existing = old.and_then(|old| old.column(&column.name));
            let existing = existing.filter(|_| !self.states[at].dropped.contains(&column.name));
            match (old, existing) {
                _ if column.is_inherited && follows => {
                    self.override_column(at, column, existing, &mut alter);
                }
                (Some(old), Some(existing)) => {
                    self.alter_column(at, old, [existing, column], &mut alter);
                }
                (Some(old), None) => self.add_column(at, old, column, &mut alter),
                (None, _) => {}
            }
            comments.push((column, existing.map_or("", |column| &column.comment)));
        }
        self.states[at].is_locked |= alter.work == Work::Rewrite;
        for (column, change) in std::mem::take(&mut alter.required) {
            self.require(at, &column, change, &mut alter);
        }
        if !alter.clauses.is_empty() {
            let gap = if alter.clauses.len() == 1 { " " } else { "\n  " };
            let sql = format!("ALTER TABLE {}{gap}{}", new.name, alter.clauses.join(",\n  "));
            self.add(at, Step::new(Slot::Tables, sql, alter.changes).work(alter.work));
        }
        alter.after.into_iter().for_each(|step| self.add(at, step));
        for (Column { name, comment, .. }, old) in
            comments.into_iter().filter(|(column, old)| column.comment != *old)
        {
            let target = format!("COLUMN {}.{}", new.name, identifier(name));
            self.plan_comment(at, Slot::Tables, &target, Some(name), [old, comment]);
        }
    }

    /// Whether a column can become the wanted generated one only by being added again.
    fn is_computed_anew(&self, at: usize, old: &Column, new: &Column) -> bool {
        let (table, Some(existing)) = self.pair(at) else { return false };
        let (was, is) = match (&old.generated, &new.generated) {
            (Some(was), Some(is)) => (was, is),
            (_, is) => return is.is_some(),
        };
        let changes = |name: &String| match (existing.column(name), table.column(name)) {
            (Some(old), Some(new)) => self.changes_type(old, new),
            (old, _) => old.is_some(),
        };
        was.expression != is.expression
            || is.is_stored && !was.is_stored
            || self.changes_type(old, new)
            || expression::columns(&was.expression.text).iter().any(changes)
    }

    fn drop_columns(&mut self, at: usize, table: &Table, follows: bool, alter: &mut Alter) {
        let new = self.wanted_table(at);
        // A generated column must go before those that it is computed from.
        let mut columns: Vec<_> =
            table.columns.iter().filter(|column| !(column.is_inherited && follows)).collect();
        columns.sort_by_key(|column| column.generated.is_none());
        for column in columns {
            let wanted = new.column(&column.name);
            if wanted.is_some_and(|wanted| !self.is_computed_anew(at, column, wanted)) {
                continue;
            }
            let object = Object::Column(&*column.name);
            let mut removed = match wanted {
                Some(_) => Change::new(object, Edit::set("its values are computed anew")),
                None => Change::new(object, Edit::Drop(column.ty.sql.clone())),
            };
            let blocked = self.refusal_by_dependents(&removed, Needed::Column(table, column));
            if wanted.is_none() || column.generated.is_none() {
                let query =
                    format!("SELECT count({}) FROM {}", identifier(&column.stored), table.stored);
                removed.at_stake =
                    Some(self.count_dropped_rows(&table.name, query, "rows that hold a value"));
                removed.risk = Risk::LosesData;
                removed.allow = Some(if wanted.is_some() { Allow::DataLoss } else { Allow::Drop });
            } else if let Some(counted) =
                wanted.and_then(|wanted| self.recomputed(at, [column, wanted], &removed))
            {
                removed = counted;
            }
            alter.push(
                format!("DROP COLUMN {}", identifier(&column.name)),
                [removed].into_iter().chain(blocked),
            );
            self.states[at].dropped.insert(column.name.clone());
        }
    }

    fn add_column(&mut self, at: usize, table: &Table, declared: &Column, alter: &mut Alter) {
        let mut column = self.with_sequence(at, declared, &mut alter.after);
        let name = &declared.name;
        let mut added = Change::new(Object::Column(name), Edit::Add(column.ty.sql.clone()));
        let is_computed = column.counter.is_some() || column.generated.is_some();
        if column.is_required && column.default.is_none() && !is_computed && self.has_rows(table) {
            if let Some(zero) = self.zero(&column) {
                added.invented = Some(zero.clone());
                column.default = Some(Sql::new(zero));
                let dropped =
                    Change::new(Object::Column(name), Edit::Step("no default for new rows".into()));
                alter.after.push(alter_column(table, name, "DROP DEFAULT", dropped));
            } else {
                let what = Cause::after_adding("rows without a value", name);
                added = self.with_violations(at, added, Some(count_where(table, "true")), what);
            }
        }
        if let Some(default) = &declared.default
            && let Some(local) = self.local_default(&column.ty, &default.text)
        {
            column.default = Some(Sql::new(local));
            let restored =
                Change::new(Object::Column(name), Edit::Step("the default for new rows".into()));
            alter.after.push(alter_column(
                table,
                name,
                &format!("SET DEFAULT {}", default.text),
                restored,
            ));
        }
        let is_volatile = column.default.as_ref().is_some_and(|default| self.is_volatile(default));
        let is_virtual = column.generated.as_ref().is_some_and(|generated| !generated.is_stored);
        if is_computed && !is_virtual || is_volatile || column.ty.is_domain {
            alter.work = Work::Rewrite;
        } else if is_virtual && column.is_required {
            alter.work = alter.work.max(Work::Scan);
        }
        let default = column.default.as_ref().map_or("NULL", |default| &default.text);
        let value =
            (!is_computed && !is_volatile).then(|| format!("({default})::{}", column.ty.sql));
        self.states[at].values.insert(name.clone(), value);
        self.states[at].passed_on.insert(name.clone(), declared.clone());
        alter.push(format!("ADD COLUMN {}", write::column(&column)), [added]);
    }

    /// Returns the value that a required column without a default gets in existing rows.
    fn zero(&self, column: &Column) -> Option<String> {
        let first_label = || {
            let labels = self.compared.enums.get(column.ty.enumeration.as_ref()?)?;
            labels.first().map(|label| string(label))
        };
        zero(&column.ty).map(str::to_owned).or_else(first_label)
    }

    /// Whether each row gets its own value from a default.
    fn is_volatile(&mut self, default: &Sql) -> bool {
        let names = list(functions(&default.text));
        let query = format!("SELECT FROM pg_proc WHERE provolatile = 'v' AND proname IN {names}");
        matches!(self.facts.ask(&query), Some(Ok(rows)) if !rows.is_empty())
    }

    /// Sets the default and nullability of an inherited column where they differ from the parent's.
    fn override_column(
        &mut self,
        at: usize,
        new: &Column,
        existing: Option<&Column>,
        alter: &mut Alter,
    ) {
        let parent =
            self.parents(at).find_map(|parent| self.wanted_table(parent).column(&new.name));
        let old = self.states[at].passed_on.get(&new.name).or(existing).or(parent);
        let Some(mut old) = old.cloned() else { return };
        // The child of a serial column draws from the parent's sequence.
        if parent.is_some_and(|parent| parent.counter.is_some()) && new.default.is_none() {
            old.default = None;
        }
        old.is_required |= parent.is_some_and(|parent| parent.is_required);
        self.default(at, [&old, new], false, alter);
        if let Some(change) = self.nullability(at, [&old, new], alter) {
            alter.required.push((new.name.clone(), change));
        }
    }
}
