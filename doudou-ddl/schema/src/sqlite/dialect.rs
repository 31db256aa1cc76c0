//! The SQL that keeps two versions of a table working.
//!
//! A trigger can't change the row that is being written, so these update it afterwards.

use doudou_model::sqlite::search::MARK;

use super::tokens::{code, identifier, is, list, string};
use crate::declared::{Column, TableName};
use crate::dialect::trigger::{Filling, Formula, Trigger, ValueOrigin, any};
use crate::dialect::{Dialect, Misfit};

/// The ends of the names of a trigger's parts.
const PARTS: [&str; 3] = ["insert", "update", "back"];

pub(crate) struct Sqlite;

impl Dialect for Sqlite {
    fn misfits(&self, field: &Column, stored: &Column) -> Vec<Misfit> {
        super::describe::rows::misfits(field, stored)
    }

    fn exact_text(&self, column: &str) -> String {
        format!("{column} COLLATE BINARY")
    }

    fn identifier(&self, name: &str) -> String {
        identifier(name)
    }

    fn string(&self, text: &str) -> String {
        string(text)
    }

    fn now(&self) -> &'static str {
        "CAST(unixepoch('subsec') * 1000 AS INTEGER)"
    }

    fn exists(&self, name: &TableName) -> String {
        format!("SELECT 1 FROM sqlite_schema WHERE name = {} COLLATE NOCASE", string(&name.name))
    }

    fn code_names(&self) -> &'static str {
        "SELECT name FROM sqlite_schema WHERE type = 'view'"
    }

    fn tables(&self) -> &'static str {
        "SELECT name FROM sqlite_schema WHERE type = 'table' AND rootpage > 0"
    }

    fn columns(&self) -> &'static str {
        "SELECT t.name, c.name FROM sqlite_schema t, pragma_table_info(t.name) c \
         WHERE t.type = 'table' AND t.rootpage > 0"
    }

    fn differs(&self, one: &str, other: &str) -> String {
        format!("({one} IS NOT {other} COLLATE BINARY)")
    }

    /// SQLite casts `'abc'` to 0. A text equals its cast only if all of it is a number. `RAISE` works
    /// only in triggers, so an invalid JSON path carries the error.
    fn strict(&self, sql: &str) -> String {
        let Some(NumericCast { before, value, ty, after }) = numeric_cast(sql) else {
            return sql.to_owned();
        };
        let value = format!("({})", self.strict(value));
        format!(
            "{before} CAST(CASE WHEN CAST({value} AS NUMERIC) <> {value} AND typeof({value}) = 'text' \
             THEN json_extract('0', 'a fill or down casts a text that is not a number') \
             ELSE {value} END {ty}{}",
            self.strict(after)
        )
    }

    fn literal(&self, column: &Column) -> String {
        format!("quote({})", identifier(&column.name))
    }

    fn has_one_writer(&self) -> bool {
        true
    }

    fn create(&self, trigger: &Trigger<'_>) -> String {
        let equalities: Vec<_> =
            trigger.key.iter().map(|column| format!("{0} = NEW.{0}", identifier(column))).collect();
        let key = if equalities.is_empty() {
            "rowid = NEW.rowid".to_owned()
        } else {
            equalities.join(" AND ")
        };
        let row = Row { table: self.table(trigger.table), key };

        let own = identifier(trigger.column);
        let parts = match trigger.source {
            ValueOrigin::Twin(twin) => row.twin_parts(&own, &identifier(twin)),
            ValueOrigin::Fill(filling) => row.fill_parts(&own, filling),
        };

        let mut sql = self.remove(&trigger.name, trigger.table);
        for (Part { event, body }, suffix) in parts.into_iter().zip(PARTS) {
            sql += &format!(
                "; CREATE TRIGGER {}_{suffix} AFTER {event} ON {} BEGIN {body} END",
                trigger.name, row.table
            );
        }
        sql
    }

    /// Only a twin has three parts, and only its part `update` names a column.
    fn working_trigger(&self, name: &str, table: &TableName) -> String {
        format!(
            "SELECT count(*) FROM sqlite_schema WHERE type = 'trigger' AND name GLOB '{name}_*' \
             AND tbl_name = {} COLLATE NOCASE HAVING count(*) = 2 + max(instr(sql, ' AFTER UPDATE OF ') > 0)",
            string(&table.name)
        )
    }

    fn unmanaged_objects(&self, table: &TableName, _: &str) -> String {
        format!(
            "SELECT type, name, iif(type = 'trigger' AND tbl_name = {} COLLATE NOCASE, 'unordered', 'code'), sql \
             FROM sqlite_schema WHERE rootpage = 0 AND name NOT GLOB 'doudou_link_*' \
             AND NOT instr(name, '{MARK}')",
            string(&table.name)
        )
    }

    fn triggers(&self, table: &TableName) -> String {
        format!(
            "SELECT name, sql FROM sqlite_schema WHERE type = 'trigger' AND tbl_name = {} COLLATE NOCASE \
             AND name NOT GLOB 'doudou_link_*' AND NOT instr(name, '{MARK}')",
            string(&table.name)
        )
    }

    fn utc(&self, milliseconds: &str) -> String {
        format!("datetime({milliseconds} / 1000, 'unixepoch')")
    }

    fn account(&self) -> &'static str {
        "''"
    }

    fn remove(&self, name: &str, _: &TableName) -> String {
        PARTS.map(|part| format!("DROP TRIGGER IF EXISTS {name}_{part}")).join("; ")
    }
}

/// SQL that is split at a cast to a number.
struct NumericCast<'a> {
    /// The text before `CAST`.
    before: &'a str,
    value: &'a str,
    /// `AS` and the type.
    ty: &'a str,
    /// The rest, from the cast's closing parenthesis.
    after: &'a str,
}

/// Splits SQL at its first cast to a number.
fn numeric_cast(sql: &str) -> Option<NumericCast<'_>> {
    let tokens = code(sql);
    let start = |token: &str| token.as_ptr().addr() - sql.as_ptr().addr();
    let is_cast = |at: &usize| is(tokens.get(*at), &["CAST"]) && is(tokens.get(at + 1), &["("]);
    (0..tokens.len()).filter(is_cast).find_map(|at| {
        let inner = list(&tokens[at..]).pop()?;
        let keyword = start(inner.iter().rfind(|token| is(Some(token), &["AS"]))?);
        let end = start(tokens.get(at + 2 + inner.len())?);
        let ty = sql.get(keyword..end)?;
        // SQLite takes any type without one of these words for a number.
        if ["char", "clob", "text", "blob"].iter().any(|word| ty.to_lowercase().contains(word)) {
            return None;
        }
        Some(NumericCast {
            before: &sql[..start(tokens[at])],
            value: &sql[start(inner[0])..keyword],
            ty,
            after: &sql[end..],
        })
    })
}

/// Returns the condition that an update changes the quoted column.
fn changes(column: &str) -> String {
    Sqlite.differs(&format!("NEW.{column}"), &format!("OLD.{column}"))
}

/// Returns the condition that a column differs from the result of its formula.
fn disagrees(formula: &Formula) -> String {
    Sqlite.differs(&identifier(&formula.column), &formula.enclosed())
}

/// Returns the condition that another trigger has yet to give an input of a `fill` its value.
/// `row` precedes each column: it is `OLD.`, or empty for the stored row.
fn lacks_input(filling: &Filling, row: &str) -> String {
    let cell = |column: &String| format!("{row}{}", identifier(column));
    let unfilled = filling.awaited.iter().map(|column| format!("{} IS NULL", cell(column)));
    let uncopied = filling
        .twins
        .iter()
        .map(|[new, old]| format!("{} IS NULL AND {} NOT NULL", cell(new), cell(old)));
    any(unfilled.chain(uncopied))
}

/// One of SQLite's triggers, of which several make up one of ours. Their order is that of [`PARTS`].
struct Part {
    event: String,
    body: String,
}

/// The row for which a trigger runs.
struct Row {
    table: String,
    /// The condition that finds it.
    key: String,
}

impl Row {
    fn update(&self, set: &str, condition: &str) -> String {
        format!("UPDATE {} SET {set} WHERE {} AND {condition};", self.table, self.key)
    }

    /// Returns the statements that set columns, or fail if a required one would be `NULL`.
    fn compute(&self, formulas: &[Formula], condition: &str) -> String {
        let set: Vec<_> = formulas
            .iter()
            .map(|formula| format!("{} = {}", identifier(&formula.column), formula.enclosed()))
            .collect();
        let check_values = self.reject_null(formulas, condition, Formula::enclosed);
        let update = self.update(&set.join(", "), condition);
        // The `OR IGNORE` of a statement applies to its triggers, so the update may be skipped.
        let check_columns =
            self.reject_null(formulas, condition, |formula| identifier(&formula.column));
        [check_values, update, check_columns].concat()
    }

    /// Returns the statements that fail if the `value` of a required column's formula is `NULL`.
    fn reject_null(
        &self,
        formulas: &[Formula],
        condition: &str,
        value: fn(&Formula) -> String,
    ) -> String {
        let Self { table, key } = self;
        let mut sql = String::new();
        for formula in formulas.iter().filter(|formula| formula.is_required) {
            sql += &format!(
                " SELECT RAISE(ABORT, {}) FROM {table} WHERE {key} AND {condition} AND {} IS NULL; ",
                string(&formula.null_error()),
                value(formula)
            );
        }
        sql
    }

    /// Returns the parts that keep two quoted columns equal.
    fn twin_parts(&self, own: &str, twin: &str) -> Vec<Part> {
        let differ = Sqlite.differs(own, twin);
        let copy = |from: &str, to: &str| {
            let condition = format!("{} AND {differ}", changes(from));
            let body = self.update(&format!("{to} = {from}"), &condition);
            Part { event: format!("UPDATE OF {from}"), body }
        };
        let both = format!("{own} = coalesce({own}, {twin}), {twin} = coalesce({own}, {twin})");
        let insert = Part { event: "INSERT".to_owned(), body: self.update(&both, &differ) };
        vec![insert, copy(twin, own), copy(own, twin)]
    }

    /// Returns the parts that compute the quoted column `own` from its `fill`, and the removed
    /// columns from their `down`.
    ///
    /// Triggers run in no defined order, so this one waits for the inputs that others give their
    /// values. Their update starts it again.
    fn fill_parts(&self, own: &str, filling: &Filling) -> Vec<Part> {
        let Filling { value, removed, down, .. } = filling;
        let is_ready = format!("NOT {}", lacks_input(filling, ""));
        let mut is_missing = format!("{own} IS NULL");
        // An old version has changed an input, and has left this column as it was.
        let mut is_outdated = format!(
            "{} AND NOT {}",
            any(removed.iter().map(|column| changes(&identifier(column)))),
            changes(own)
        );

        let mut insert = String::new();
        let mut update = String::new();
        if !down.is_empty() {
            // Neither direction runs if the row agrees already, so the two don't undo each other.
            let old_disagrees = any(down.iter().map(disagrees));
            is_outdated += &format!(" AND {old_disagrees}");
            if !value.is_required {
                is_missing += &format!(" AND {old_disagrees}");
            }
            let required = down.iter().filter(|old| old.is_required);
            let lacks_old =
                any(required.map(|old| format!("NEW.{} IS NULL", identifier(&old.column))));
            insert = self.compute(down, &format!("(NEW.{own} NOT NULL OR {lacks_old})"));
            update = self.compute(down, &format!("{} AND {}", changes(own), disagrees(value)));
        }

        // `NULL` is a valid value of an optional column. So an update fills that only if the row was
        // still waiting for an input.
        let is_due =
            if value.is_required { "TRUE".to_owned() } else { lacks_input(filling, "OLD.") };
        let value = std::slice::from_ref(value);
        insert += &self.compute(value, &format!("{is_missing} AND {is_ready}"));
        update += &self.compute(
            value,
            &format!("({is_missing} AND {is_due} OR {is_outdated}) AND {is_ready}"),
        );
        vec![
            Part { event: "INSERT".to_owned(), body: insert },
            Part { event: "UPDATE".to_owned(), body: update },
        ]
    }
}
