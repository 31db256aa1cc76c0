//! The SQL that keeps two versions of a table working.
//!
//! A trigger can't change the row that is being written, so these update it afterwards.

use super::tokens::{identifier, string};
use crate::declared::{Column, TableName};
use crate::dialect::{Dialect, Misfit, Source, Trigger};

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

    fn differs(&self, one: &str, other: &str) -> String {
        format!("({one} IS NOT {other} COLLATE BINARY)")
    }

    fn literal(&self, column: &Column) -> String {
        format!("quote({})", identifier(&column.name))
    }

    fn has_one_writer(&self) -> bool {
        true
    }

    fn create(&self, trigger: &Trigger<'_>) -> String {
        let (table, own) = (self.table(trigger.table), identifier(trigger.column));
        let key = trigger.key.iter().map(|it| format!("{0} = NEW.{0}", identifier(it)));
        let key = Some(Vec::from_iter(key).join(" AND ")).filter(|key| !key.is_empty());
        let row = key.unwrap_or_else(|| "rowid = NEW.rowid".to_owned());
        let changes =
            |column: &str| self.differs(&format!("NEW.{column}"), &format!("OLD.{column}"));
        // Each part has its event, the assignments, and the condition for them.
        let parts = match &trigger.source {
            Source::Twin(twin) => {
                let twin = identifier(twin);
                let (differ, value) =
                    (self.differs(&own, &twin), format!("coalesce({own}, {twin})"));
                let copy = |from: &str, to: &str| {
                    let condition = format!("{} AND {differ}", changes(from));
                    (format!("UPDATE OF {from}"), format!("{to} = {from}"), condition)
                };
                let both = format!("{own} = {value}, {twin} = {value}");
                vec![
                    ("INSERT".to_owned(), both, differ.clone()),
                    copy(&twin, &own),
                    copy(&own, &twin),
                ]
            }
            Source::Expression { sql, foreign, awaited, is_required, .. } => {
                // Triggers run in no defined order. The update of an awaited input starts this one again.
                let ready: String =
                    awaited.iter().map(|it| format!(" AND {} NOT NULL", identifier(it))).collect();
                let arrived = awaited.iter().map(|it| format!("OLD.{} IS NULL", identifier(it)));
                let arrived: Vec<_> = arrived.chain([u8::from(*is_required).to_string()]).collect();
                let mut reasons = vec![format!("{own} IS NULL AND ({})", arrived.join(" OR "))];
                reasons.extend(foreign.iter().map(|column| changes(&identifier(column))));
                let set = format!("{own} = ({sql}\n)");
                vec![
                    ("INSERT".to_owned(), set.clone(), format!("{own} IS NULL{ready}")),
                    ("UPDATE".to_owned(), set, format!("({}){ready}", reasons.join(" OR "))),
                ]
            }
        };
        let create = parts.into_iter().zip(PARTS).map(|((event, set, condition), part)| {
            format!(
                "; CREATE TRIGGER {}_{part} AFTER {event} ON {table} \
                 BEGIN UPDATE {table} SET {set} WHERE {row} AND {condition}; END",
                trigger.name
            )
        });
        self.remove(&trigger.name, trigger.table) + &String::from_iter(create)
    }

    fn remove(&self, name: &str, _: &TableName) -> String {
        PARTS.map(|part| format!("DROP TRIGGER IF EXISTS {name}_{part}")).join("; ")
    }
}
