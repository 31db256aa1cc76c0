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
    /// The most work that any of the clauses does on the rows.
    work: Work,
    /// Steps that follow the statement.
    after: Vec<Step>,
    /// The existing columns that become `NOT NULL`, each with its change.
    required: Vec<(String, Change)>,
}

impl Alter {
    /// Adds a clause, and the change that it makes.
    fn push(&mut self, clause: String, change: Change) {
        self.clauses.push(clause);
        self.changes.push(change);
    }
}

/// Returns a step with one clause of `ALTER TABLE … ALTER COLUMN`.
pub(super) fn alter_column(table: &Table, column: &str, clause: &str, change: Change) -> Step {
    let sql = format!("ALTER TABLE {} ALTER COLUMN {} {clause}", table.name, identifier(column));
    Step::new(Slot::Tables, sql, [change])
}

impl<'a> Diff<'a> {
    /// Renames, drops, adds and changes the columns of a table, and sets their comments.
    pub(super) fn plan_columns(&mut self, at: usize) {
        let (new, old) = self.pair(at);
        // A partition without fields has the columns of its parent, whose changes reach it.
        if new.borrows_columns && !self.changes_parents(at) {
            return;
        }

        self.rename_columns(at);

        let mut alter = Alter::default();
        if let Some(old) = old {
            self.drop_columns(at, old, &mut alter);
        }
        for column in &new.columns {
            let existing = self.surviving_column(at, &column.name);
            if self.follows_parent(at, column) {
                self.override_inherited_column(at, column, existing, &mut alter);
                continue;
            }
            // A new table gets its own columns from its `CREATE TABLE`.
            let Some(old) = old else { continue };
            match existing {
                Some(existing) => self.change_column(at, old, existing, column, &mut alter),
                None => self.add_column(at, old, column, &mut alter),
            }
        }
        self.finish_alter(at, alter);

        self.plan_column_comments(at);
    }

    /// Whether a column is changed through the parent table, because it is inherited and the table
    /// stays attached.
    fn follows_parent(&self, at: usize, column: &Column) -> bool {
        column.is_inherited && !self.changes_parents(at)
    }

    /// Returns the existing column of this name, unless the plan drops it.
    fn surviving_column(&self, at: usize, name: &str) -> Option<&'a Column> {
        if self.states[at].dropped.contains(name) {
            return None;
        }
        self.existing_table(at)?.column(name)
    }

    fn rename_columns(&mut self, at: usize) {
        let table = self.wanted_table(at);
        for rename in &self.compared.pairs[at].renames {
            let from = identifier(&rename.from);
            let to = identifier(&rename.to);
            let sql = format!("ALTER TABLE {} RENAME COLUMN {from} TO {to}", table.name);
            let edit = Edit::Rename { from: rename.from.clone() };
            let renamed = Change::new(Object::Column(&rename.to), edit);
            self.add(at, Step::new(Slot::Renames, sql, [renamed]));
        }
    }

    /// Adds the collected clauses to the plan as one statement, and then the steps that follow it.
    fn finish_alter(&mut self, at: usize, mut alter: Alter) {
        // `NOT NULL` is planned last, because a table that is rewritten anyway gets it at once.
        self.states[at].is_locked |= alter.work == Work::Rewrite;
        for (column, change) in std::mem::take(&mut alter.required) {
            self.set_not_null(at, &column, change, &mut alter);
        }

        if !alter.clauses.is_empty() {
            let name = &self.wanted_table(at).name;
            let gap = if alter.clauses.len() == 1 { " " } else { "\n  " };
            let sql = format!("ALTER TABLE {name}{gap}{}", alter.clauses.join(",\n  "));
            self.add(at, Step::new(Slot::Tables, sql, alter.changes).work(alter.work));
        }
        for step in alter.after {
            self.add(at, step);
        }
    }

    /// Sets the comments that differ. A column that is dropped and added again has lost its comment.
    fn plan_column_comments(&mut self, at: usize) {
        let table = self.wanted_table(at);
        for Column { name, comment, .. } in &table.columns {
            let old_comment = self.surviving_column(at, name).map_or("", |old| &old.comment);
            if comment != old_comment {
                let target = format!("COLUMN {}.{}", table.name, identifier(name));
                self.plan_comment(at, Slot::Tables, &target, Some(name), old_comment, comment);
            }
        }
    }

    /// Whether a column can become the wanted generated one only by being dropped and added again.
    fn must_be_recreated(&self, at: usize, old: &Column, new: &Column) -> bool {
        let (new_table, Some(old_table)) = self.pair(at) else { return false };
        let Some(new_generated) = &new.generated else { return false };
        let Some(old_generated) = &old.generated else { return true };

        let becomes_stored = new_generated.is_stored && !old_generated.is_stored;
        if old_generated.expression != new_generated.expression
            || becomes_stored
            || self.changes_type(old, new)
        {
            return true;
        }

        // The server can't drop or convert a column while a generated one reads it.
        let inputs = expression::columns(&old_generated.expression.text);
        inputs.iter().any(|name| match (old_table.column(name), new_table.column(name)) {
            (Some(old_input), Some(new_input)) => self.changes_type(old_input, new_input),
            (Some(_), None) => true,
            (None, _) => false,
        })
    }

    /// Drops the columns of the existing `table` that are no longer wanted, or must be added again.
    fn drop_columns(&mut self, at: usize, table: &Table, alter: &mut Alter) {
        let mut columns: Vec<&Column> =
            table.columns.iter().filter(|column| !self.follows_parent(at, column)).collect();
        // A generated column must go before those that it is computed from.
        columns.sort_by_key(|column| column.generated.is_none());

        for column in columns {
            let wanted = self.wanted_table(at).column(&column.name);
            if wanted.is_none_or(|wanted| self.must_be_recreated(at, column, wanted)) {
                self.drop_column(at, table, column, wanted, alter);
            }
        }
    }

    /// Drops one column, and counts the values that are lost. `replacement` is the generated column
    /// that is added in its place, if there is one.
    fn drop_column(
        &mut self,
        at: usize,
        table: &Table,
        column: &Column,
        replacement: Option<&Column>,
        alter: &mut Alter,
    ) {
        let edit = match replacement {
            Some(_) => Edit::set("its values are computed anew"),
            None => Edit::Drop(column.ty.sql.clone()),
        };
        let mut removed = Change::new(Object::Column(&column.name), edit);
        let refusal = self.refusal_by_dependents(&removed, Needed::Column(table, column));

        if let Some(replacement) = replacement
            && column.generated.is_some()
        {
            // The values were computed before too, so only those that come out differently count.
            if let Some(counted) = self.with_recomputed_rows(at, column, replacement, &removed) {
                removed = counted;
            }
        } else {
            let query =
                format!("SELECT count({}) FROM {}", identifier(&column.stored), table.stored);
            let stake = self.count_dropped_rows(&table.name, query, "rows that hold a value");
            removed.at_stake = Some(stake);
            removed.risk = Risk::LosesData;
            removed.allow = Some(if replacement.is_some() { Allow::DataLoss } else { Allow::Drop });
        }

        alter.push(format!("DROP COLUMN {}", identifier(&column.name)), removed);
        alter.changes.extend(refusal);
        self.states[at].dropped.insert(column.name.clone());
    }

    /// Adds a column to the existing `table`.
    ///
    /// The default in `ADD COLUMN` gives the existing rows their value. Where they need another one
    /// than new rows, the column is added with that, and a later step sets the declared default.
    fn add_column(&mut self, at: usize, table: &Table, declared: &Column, alter: &mut Alter) {
        let name = &declared.name;
        let mut column = self.with_sequence(at, declared, &mut alter.after);
        let mut added = Change::new(Object::Column(name), Edit::Add(column.ty.sql.clone()));
        let is_computed = column.counter.is_some() || column.generated.is_some();

        // The existing rows get a zero in a required column. If its type has none, they block it.
        let lacks_value = column.is_required && column.default.is_none() && !is_computed;
        if lacks_value && self.has_rows(table) {
            if let Some(zero) = self.zero(&column) {
                added.invented = Some(zero.clone());
                column.default = Some(Sql::new(zero));
                let edit = Edit::Step("no default for new rows".into());
                let dropped = Change::new(Object::Column(name), edit);
                alter.after.push(alter_column(table, name, "DROP DEFAULT", dropped));
            } else {
                let cause = Cause::after_adding("rows without a value", name);
                added = self.with_violations(at, added, Some(count_where(table, "true")), cause);
            }
        }

        // This session is in UTC, but the existing rows must get the time in the declared zone.
        if let Some(default) = &declared.default
            && let Some(local) = self.local_default(&column.ty, &default.text)
        {
            column.default = Some(Sql::new(local));
            let edit = Edit::Step("the default for new rows".into());
            let restored = Change::new(Object::Column(name), edit);
            let clause = format!("SET DEFAULT {}", default.text);
            alter.after.push(alter_column(table, name, &clause, restored));
        }

        // The rows stay untouched unless each stores its own value, or the value must be checked.
        let is_volatile = column.default.as_ref().is_some_and(|default| self.is_volatile(default));
        let is_virtual = column.generated.as_ref().is_some_and(|generated| !generated.is_stored);
        let stores_computed_values = is_computed && !is_virtual;
        if stores_computed_values || is_volatile || column.ty.is_domain {
            alter.work = Work::Rewrite;
        } else if is_virtual && column.is_required {
            alter.work = alter.work.max(Work::Scan);
        }

        // The counts for keys and checks run before the column exists, and use this in its place.
        let future_value = if is_computed || is_volatile {
            None
        } else {
            let default = column.default.as_ref().map_or("NULL", |default| &default.text);
            Some(format!("({default})::{}", column.ty.sql))
        };
        self.states[at].values.insert(name.clone(), future_value);
        self.states[at].passed_on.insert(name.clone(), declared.clone());

        alter.push(format!("ADD COLUMN {}", write::column(&column)), added);
    }

    /// Returns the value that a required column without a default gets in existing rows, as SQL: the
    /// zero of its type, or the first label of its enum. Some types, such as dates, have none.
    fn zero(&self, column: &Column) -> Option<String> {
        if let Some(value) = zero(&column.ty) {
            return Some(value.to_owned());
        }
        let labels = self.compared.enums.get(column.ty.enumeration.as_ref()?)?;
        labels.first().map(|label| string(label))
    }

    /// Whether each row gets its own value from a default, because it calls a volatile function.
    fn is_volatile(&mut self, default: &Sql) -> bool {
        let names = list(functions(&default.text));
        let query = format!("SELECT FROM pg_proc WHERE provolatile = 'v' AND proname IN {names}");
        matches!(self.facts.ask(&query), Some(Ok(rows)) if !rows.is_empty())
    }

    /// Sets the default and nullability of an inherited column where they differ from the parent's.
    fn override_inherited_column(
        &mut self,
        at: usize,
        new: &Column,
        existing: Option<&Column>,
        alter: &mut Alter,
    ) {
        let in_parent =
            self.parents(at).find_map(|parent| self.wanted_table(parent).column(&new.name));

        // The parent's statement runs first. Find the column as that leaves it in this table: as
        // the statement sets it, or as it is now, or as a new table inherits it.
        let set_by_parent = self.states[at].passed_on.get(&new.name);
        let Some(mut old) = set_by_parent.or(existing).or(in_parent).cloned() else { return };
        if let Some(in_parent) = in_parent {
            // The child of a serial column draws from the parent's sequence.
            if in_parent.counter.is_some() && new.default.is_none() {
                old.default = None;
            }
            old.is_required |= in_parent.is_required;
        }

        self.change_default(at, &old, new, alter);
        if let Some(change) = self.change_nullability(at, &old, new, alter) {
            alter.required.push((new.name.clone(), change));
        }
    }
}
