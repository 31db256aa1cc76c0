//! Creates and changes the sequences of identity and serial columns.

use super::Diff;
use super::columns::alter_column;
use super::step::{Slot, Step};
use crate::declared::Auto;
use crate::plan::{Change, Edit, Object, TableLock, Work};
use crate::postgres::model::{Column, Counter, Name, Sequence, Sql, Table, write};
use crate::postgres::names::{LEFTOVER, conventional, identifier, string};

fn kind(counter: Option<&Counter>) -> &'static str {
    match counter.map(|counter| counter.kind) {
        Some(Auto::ByDefault) => "identity",
        Some(Auto::Always) => "identity, always",
        Some(Auto::Serial) => "serial",
        None => "plain",
    }
}

fn on_sequence(slot: Slot, sql: String, change: Change) -> Step {
    Step::new(slot, sql, [change]).unlocked()
}

impl Diff<'_> {
    /// Returns the stated name of a column's sequence, or else a free one. `own` counts as free.
    fn sequence_name(
        &mut self,
        table: &Name,
        column: &str,
        stated: Option<&Name>,
        own: Option<&Name>,
    ) -> Name {
        let numbered = (1..).map(|number| {
            table.beside(&conventional(&table.name, column, &format!("seq{number}")))
        });
        let is_free = |name: &Name| {
            let exists = self.compared.catalog.relations.contains_key(name) && own != Some(name);
            !exists && !self.wanted_names.contains(name)
        };
        let free =
            || [Sequence::usual_name(table, column)].into_iter().chain(numbered).find(is_free);
        let name = stated.cloned().or_else(free).unwrap_or_default();
        self.wanted_names.insert(name.clone());
        name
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
        if *kind == Auto::Serial {
            let added = |reason| Change::new(Object::Sequence(&name.name), Edit::Add(reason));
            let sql = [format!("CREATE SEQUENCE {name}"), sequence.options(64).join(" ")].join(" ");
            if old == Some(&name) || !self.compared.catalog.relations.contains_key(&name) {
                self.add(
                    at,
                    on_sequence(Slot::Sequences, sql.trim_end().into(), added(String::new())),
                );
            }
            let sql =
                format!("ALTER SEQUENCE {name} OWNED BY {table}.{}", identifier(&column.name));
            after.push(on_sequence(
                Slot::Tables,
                sql,
                added(format!("owned by `{}`", column.name)),
            ));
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
        [old, new]: [&Column; 2],
        after: &mut Vec<Step>,
    ) {
        let was = old.counter.as_ref();
        let is = new.counter.as_ref();
        if was.is_none() && is.is_none() {
            return;
        }
        let changed = |reason: &str| Change::new(Object::Column(&new.name), Edit::set(reason));
        let transition = changed(&format!("{} → {}", kind(was), kind(is)));
        let alter = |clause: &str| alter_column(table, &new.name, clause, transition.clone());
        if let (Some(was), Some(is)) = (was, is)
            && (was.kind == Auto::Serial) == (is.kind == Auto::Serial)
        {
            if was.kind != is.kind {
                after.push(alter(&format!("SET {}", write::generation(is.kind))));
            }
            return self.alter_sequence(at, table, [old, new], after);
        }
        let old_name = was.and_then(|counter| counter.sequence.name.as_ref());
        let is_serial = was.is_some_and(|counter| counter.kind == Auto::Serial);
        let Some(is) = is else {
            let Some(name) = old_name.filter(|_| is_serial) else {
                return self.add(at, alter("DROP IDENTITY"));
            };
            self.add(at, alter("DROP DEFAULT"));
            let sql =
                if new.default.as_ref().is_some_and(|default| default.text.contains(&name.name)) {
                    format!("ALTER SEQUENCE {name} OWNED BY NONE")
                } else {
                    format!("DROP SEQUENCE {name}")
                };
            return self
                .add(at, on_sequence(Slot::Tables, sql, changed("its sequence is released")));
        };
        // The old sequence frees its name, and stays until its position has been copied.
        let spare = table.name.beside(&format!("{LEFTOVER}sequence_{}", self.steps.len()));
        if let Some(name) = old_name {
            let sql = format!("ALTER SEQUENCE {name} RENAME TO {}", identifier(&spare.name));
            self.add(at, on_sequence(Slot::MoveAway, sql, changed("its sequence is replaced")));
        }
        let column = self.with_sequence_replacing(at, new, old_name, after);
        if let Some(identity) = write::identity(&column) {
            after.extend(is_serial.then(|| alter("DROP DEFAULT")));
            after.push(alter(&format!("ADD {identity}")));
        }
        let drawn = old.default.as_ref().filter(|default| default.text.starts_with("nextval("));
        let drawn = old_name.map(|_| write::next_value(&spare)).or(drawn.map(Sql::to_string));
        let sql = continuation(table, &column, &is.sequence, drawn);
        let step = Step::new(Slot::Tables, sql, [changed("its numbers continue")]);
        after.push(step.work(Work::Scan));
        if is_serial {
            after.push(on_sequence(
                Slot::Tables,
                format!("DROP SEQUENCE {spare}"),
                changed("its old sequence goes"),
            ));
        } else if was.is_some() {
            after.push(alter("DROP IDENTITY"));
        }
        after.extend(column.default.map(|default| alter(&format!("SET DEFAULT {default}"))));
    }

    fn alter_sequence(
        &mut self,
        at: usize,
        table: &Table,
        [old, new]: [&Column; 2],
        after: &mut Vec<Step>,
    ) {
        let (Some(was), Some(is)) = (&old.counter, &new.counter) else { return };
        let Some(mut name) = was.sequence.name.clone() else { return };
        let changed = |name: &Name, reason: String| {
            Change::new(Object::Sequence(&name.name), Edit::set(reason))
        };
        // The usual name follows a rename of the table or the column.
        let is_renamed = (&table.stored, &old.stored) != (&table.name, &old.name);
        if is.sequence.name.is_some()
            || is_renamed && name == Sequence::usual_name(&table.stored, &old.stored)
        {
            let wanted =
                self.sequence_name(&table.name, &new.name, is.sequence.name.as_ref(), Some(&name));
            if wanted != name {
                let sql = format!("ALTER SEQUENCE {name} RENAME TO {}", identifier(&wanted.name));
                let renamed = changed(&wanted, format!("renamed from `{}`", name.name));
                let renamed = Change { follows_rename: true, ..renamed };
                self.add(at, on_sequence(Slot::RenameKeys, sql, renamed));
                name = wanted;
            }
        }
        let current = match is.kind {
            Auto::Serial => was.sequence.clone(),
            _ => was.sequence.resized(is.sequence.bits),
        };
        let options = is.sequence.changes_from(&current).join(" ");
        if !options.is_empty() {
            let step = Step::new(
                Slot::Tables,
                format!("ALTER SEQUENCE {name} {options}"),
                [changed(&name, options)],
            );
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
    let name = string(&name.map(Name::to_string).unwrap_or_default());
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
