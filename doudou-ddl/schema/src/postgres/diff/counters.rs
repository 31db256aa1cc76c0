//! Creates and changes the sequences of identity and serial columns.

use super::Diff;
use super::columns::alter_column;
use super::step::{Slot, Step};
use crate::declared::Auto;
use crate::plan::{Change, Edit, Object, TableLock, Work};
use crate::postgres::model::{Column, Counter, Name, Sequence, Sql, Table, write};
use crate::postgres::names::{LEFTOVER, conventional, identifier, string};

/// Describes how a column gets its numbers, for a plan.
fn kind(counter: Option<&Counter>) -> &'static str {
    match counter.map(|counter| counter.kind) {
        Some(Auto::ByDefault) => "identity",
        Some(Auto::Always) => "identity, always",
        Some(Auto::Serial) => "serial",
        None => "plain",
    }
}

/// Returns a step on a sequence, which locks no table.
fn on_sequence(slot: Slot, sql: String, change: Change) -> Step {
    Step::new(slot, sql, [change]).unlocked()
}

fn is_serial(counter: &Counter) -> bool {
    counter.kind == Auto::Serial
}

/// Returns a change of a column that only `summary` describes.
fn column_change(column: &Column, summary: &str) -> Change {
    Change::new(Object::Column(&column.name), Edit::set(summary))
}

/// Returns a step with one clause of `ALTER COLUMN`, as a part of the change from one kind of
/// counter to another.
fn switch_kind(table: &Table, old: &Column, new: &Column, clause: &str) -> Step {
    let summary = format!("{} → {}", kind(old.counter.as_ref()), kind(new.counter.as_ref()));
    alter_column(table, &new.name, clause, column_change(new, &summary))
}

impl Diff<'_> {
    /// Reserves and returns the stated name of a column's sequence, or else a free one. `own` counts
    /// as free.
    fn sequence_name(
        &mut self,
        table: &Name,
        column: &str,
        stated: Option<&Name>,
        own: Option<&Name>,
    ) -> Name {
        let name = match stated {
            Some(stated) => stated.clone(),
            None => self.free_sequence_name(table, column, own),
        };
        self.wanted_names.insert(name.clone());
        name
    }

    /// Returns the first free name among those that end with `seq`, `seq1`, `seq2` and so on.
    fn free_sequence_name(&self, table: &Name, column: &str, own: Option<&Name>) -> Name {
        let mut name = Sequence::usual_name(table, column);
        let mut number = 0;
        loop {
            let exists = self.compared.catalog.relations.contains_key(&name) && own != Some(&name);
            if !exists && !self.wanted_names.contains(&name) {
                return name;
            }
            number += 1;
            name = table.beside(&conventional(&table.name, column, &format!("seq{number}")));
        }
    }

    /// Returns a new column with the name of its sequence. Creates the sequence of a serial column,
    /// and adds the step that ties it to the column to `after`.
    pub(super) fn with_sequence(
        &mut self,
        at: usize,
        column: &Column,
        after: &mut Vec<Step>,
    ) -> Column {
        self.with_sequence_replacing(at, column, None, after)
    }

    /// Like [`with_sequence`](Self::with_sequence). `old` is the name of the column's present
    /// sequence, which the plan frees.
    fn with_sequence_replacing(
        &mut self,
        at: usize,
        column: &Column,
        old: Option<&Name>,
        after: &mut Vec<Step>,
    ) -> Column {
        let table = &self.wanted_table(at).name;
        let mut column = column.clone();
        let Some(Counter { kind, sequence }) = &mut column.counter else { return column };
        let name = self.sequence_name(table, &column.name, sequence.name.as_ref(), old);

        // The server creates the sequence of an identity column itself.
        if *kind == Auto::Serial {
            let object = Object::Sequence(&*name.name);

            // A struct may name a sequence that exists already, which is then used as it is.
            if old == Some(&name) || !self.compared.catalog.relations.contains_key(&name) {
                // Without `AS`, a sequence has 64 bits.
                let sql = format!("CREATE SEQUENCE {name} {}", sequence.options(64).join(" "));
                let created = Change::new(object, Edit::Add(String::new()));
                self.add(at, on_sequence(Slot::Sequences, sql.trim_end().into(), created));
            }

            let sql =
                format!("ALTER SEQUENCE {name} OWNED BY {table}.{}", identifier(&column.name));
            let owned = Change::new(object, Edit::Add(format!("owned by `{}`", column.name)));
            after.push(on_sequence(Slot::Tables, sql, owned));
            column.default = Some(Sql::new(write::next_value(&name)));
        }

        sequence.name = Some(name);
        column
    }

    /// Changes how an existing column gets its numbers. No number is handed out twice.
    pub(super) fn plan_counter(
        &mut self,
        at: usize,
        table: &Table,
        old: &Column,
        new: &Column,
        after: &mut Vec<Step>,
    ) {
        match (&old.counter, &new.counter) {
            (None, None) => {}
            (Some(old_counter), None) => self.remove_counter(at, table, old, new, old_counter),
            // The sequence stays unless an identity becomes serial, or the reverse.
            (Some(old_counter), Some(new_counter))
                if is_serial(old_counter) == is_serial(new_counter) =>
            {
                if old_counter.kind != new_counter.kind {
                    let clause = format!("SET {}", write::generation(new_counter.kind));
                    after.push(switch_kind(table, old, new, &clause));
                }
                self.alter_sequence(at, table, old, new, after);
            }
            (_, Some(new_counter)) => self.replace_counter(at, table, old, new, new_counter, after),
        }
    }

    /// Turns a column that has `counter` into a plain one.
    fn remove_counter(
        &mut self,
        at: usize,
        table: &Table,
        old: &Column,
        new: &Column,
        counter: &Counter,
    ) {
        let (Auto::Serial, Some(name)) = (counter.kind, &counter.sequence.name) else {
            self.add(at, switch_kind(table, old, new, "DROP IDENTITY"));
            return;
        };
        self.add(at, switch_kind(table, old, new, "DROP DEFAULT"));

        // The wanted default may go on drawing from the sequence.
        let is_still_used =
            new.default.as_ref().is_some_and(|default| default.text.contains(&name.name));
        let sql = if is_still_used {
            format!("ALTER SEQUENCE {name} OWNED BY NONE")
        } else {
            format!("DROP SEQUENCE {name}")
        };
        let released = column_change(new, "its sequence is released");
        self.add(at, on_sequence(Slot::Tables, sql, released));
    }

    /// Gives a column `counter` with a new sequence, in place of another kind of counter or of none.
    fn replace_counter(
        &mut self,
        at: usize,
        table: &Table,
        old: &Column,
        new: &Column,
        counter: &Counter,
        after: &mut Vec<Step>,
    ) {
        let old_name = old.counter.as_ref().and_then(|counter| counter.sequence.name.as_ref());
        let was_serial = old.counter.as_ref().is_some_and(is_serial);

        // The old sequence frees its name, and stays until its position has been copied.
        let spare = table.name.beside(&format!("{LEFTOVER}sequence_{}", self.steps.len()));
        if let Some(name) = old_name {
            let sql = format!("ALTER SEQUENCE {name} RENAME TO {}", identifier(&spare.name));
            let replaced = column_change(new, "its sequence is replaced");
            self.add(at, on_sequence(Slot::MoveAway, sql, replaced));
        }

        // Create the new sequence. A column can't have both an identity and a default.
        let column = self.with_sequence_replacing(at, new, old_name, after);
        if let Some(identity) = write::identity(&column) {
            if was_serial {
                after.push(switch_kind(table, old, new, "DROP DEFAULT"));
            }
            after.push(switch_kind(table, old, new, &format!("ADD {identity}")));
        }

        // Continue where the old numbers end. A plain column may have drawn them by its default.
        let drawn = match (old_name, &old.default) {
            (Some(_), _) => Some(write::next_value(&spare)),
            (None, Some(default)) if default.text.starts_with("nextval(") => {
                Some(default.text.clone())
            }
            (None, _) => None,
        };
        let sql = continuation(table, &column, &counter.sequence, drawn);
        let continued = column_change(new, "its numbers continue");
        after.push(Step::new(Slot::Tables, sql, [continued]).work(Work::Scan));

        // Remove the old counter. Only then can a serial column get its default.
        if was_serial {
            let dropped = column_change(new, "its old sequence goes");
            after.push(on_sequence(Slot::Tables, format!("DROP SEQUENCE {spare}"), dropped));
        } else if old.counter.is_some() {
            after.push(switch_kind(table, old, new, "DROP IDENTITY"));
        }
        if let Some(default) = &column.default {
            after.push(switch_kind(table, old, new, &format!("SET DEFAULT {default}")));
        }
    }

    /// Changes the name and the options of a sequence that its column keeps.
    fn alter_sequence(
        &mut self,
        at: usize,
        table: &Table,
        old: &Column,
        new: &Column,
        after: &mut Vec<Step>,
    ) {
        let (Some(old_counter), Some(new_counter)) = (&old.counter, &new.counter) else { return };
        let Some(old_name) = &old_counter.sequence.name else { return };
        let stated_name = new_counter.sequence.name.as_ref();

        // The usual name follows a rename of the table or the column.
        let is_renamed = table.stored != table.name || old.stored != old.name;
        let follows_rename =
            is_renamed && *old_name == Sequence::usual_name(&table.stored, &old.stored);
        let name = if stated_name.is_some() || follows_rename {
            self.sequence_name(&table.name, &new.name, stated_name, Some(old_name))
        } else {
            old_name.clone()
        };
        let object = Object::Sequence(&*name.name);
        if name != *old_name {
            let sql = format!("ALTER SEQUENCE {old_name} RENAME TO {}", identifier(&name.name));
            let edit = Edit::set(format!("renamed from `{}`", old_name.name));
            let renamed = Change { follows_rename: true, ..Change::new(object, edit) };
            self.add(at, on_sequence(Slot::RenameKeys, sql, renamed));
        }

        // The server resizes the sequence of an identity column when the column's type changes.
        let current = match new_counter.kind {
            Auto::Serial => old_counter.sequence.clone(),
            _ => old_counter.sequence.resized(new_counter.sequence.bits),
        };
        let options = new_counter.sequence.changes_from(&current).join(" ");
        if !options.is_empty() {
            let sql = format!("ALTER SEQUENCE {name} {options}");
            let step = Step::new(Slot::Tables, sql, [Change::new(object, Edit::set(options))]);
            after.push(step.lock(TableLock::ShareRowExclusive));
        }
    }
}

/// Returns the statement that moves a column's new sequence past its rows, and past the number that
/// `drawn` takes from its old sequence.
fn continuation(
    table: &Table,
    column: &Column,
    sequence: &Sequence,
    drawn: Option<String>,
) -> String {
    let name = column.counter.as_ref().and_then(|counter| counter.sequence.name.as_ref());
    let name = string(&name.map_or_default(Name::to_string));
    let (furthest, last) =
        if sequence.increment < 0 { ("least", "min") } else { ("greatest", "max") };
    let drawn = drawn.unwrap_or_else(|| sequence.first().to_string());
    format!(
        "SELECT setval({name}, {furthest}({drawn}, {last}({})::bigint + {}), false) FROM {}",
        identifier(&column.name),
        sequence.increment,
        table.name
    )
}
