//! Recognises the soft deletes, timestamps and table prefixes of other frameworks.
//!
//! Names suggest a convention, and stored values decide its details. No convention changes the
//! definition of a table, which the other program may still use.

use std::collections::BTreeSet;

use doudou_ddl::parse::bindings::starts_at_zero;
use doudou_schema::declared::names::same_name;
use doudou_schema::declared::{Column, Table, Type};
use heck::ToSnakeCase;

use super::resource::{Field, Resource, Role};
use super::source::Source;
use crate::arguments::crud::Conventions;
use crate::outcome::{Failure, Result, failure};
use crate::output;

const DELETED: &[&str] =
    &["del", "delete", "deleted", "deletion", "discarded", "isdel", "isdelete", "isdeleted"];
const CREATED: &[&str] = &["create", "created", "creation", "inserted"];
const UPDATED: &[&str] = &["update", "updated", "modify", "modified"];
/// The words that may accompany those above, as in `gmt_create` and `is_deleted`.
const TIME: &[&str] = &["at", "on", "time", "date", "gmt", "last", "ts", "unix"];
const FLAG: &[&str] = &["is", "has", "flag", "flg", "mark", "state", "status", "soft", "logic"];

const TEXT_TIME: &str = " = \"time\"";
const LOCAL_NOW: &str = "chrono::Local::now().naive_local()";

/// Whether a name has one of `stems`, and otherwise only words of `others`.
fn is_named(column: &Column, stems: &[&str], others: &[&str]) -> bool {
    let name = column.name.to_snake_case();
    let rest = Vec::from_iter(name.split('_').filter(|word| !others.contains(word)));
    matches!(rest[..], [stem] if stems.contains(&stem))
}

pub(super) fn is_timestamp(column: &Column) -> bool {
    is_named(column, &[CREATED, UPDATED].concat(), TIME)
}

/// Whether a soft delete writes a time without a zone.
pub(super) fn deletes_without_zone(table: &Table, marker: usize) -> bool {
    let touched = table.columns.iter().filter(|column| column.is_touched());
    touched.chain([&table.columns[marker]]).any(|column| column.ty == Type::DateTime)
}

pub(super) fn report_marker(table: &Table, column: usize, attribute: &str) {
    let column = &table.columns[column].name;
    output::line(format_args!("Soft delete `{}.{column}`: {attribute}", table.name));
}

pub(super) fn warn_of_marker(table: &Table, reason: &Failure) {
    let table = &table.name;
    output::warning(format!("the struct of `{table}` has no soft delete: {}", reason.message));
}

/// Returns the first word of the tables' names, if all have the same.
pub(super) fn shared_prefix(names: &[&str]) -> Option<String> {
    let prefix = format!("{}_", names.first()?.split_once('_')?.0);
    let has_it = |name: &&str| {
        name.strip_prefix(&prefix).is_some_and(|it| it.starts_with(char::is_alphabetic))
    };
    let is_usual = ["t_", "tb_", "tbl_"].contains(&&*prefix);
    ((names.len() > 1 || is_usual) && names.iter().all(has_it)).then_some(prefix)
}

/// Returns the unit of a Unix time since 1973.
fn unit(time: &str) -> Option<&'static str> {
    match time.parse::<u64>().ok()?.checked_ilog10()? {
        8 | 9 => Some("seconds"),
        11 | 12 => Some("millis"),
        17 | 18 => Some("nanos"),
        _ => None,
    }
}

fn is_date_and_time(text: &str) -> bool {
    let start = chrono::NaiveDate::parse_and_remainder(text, "%F");
    start.is_ok_and(|(_, rest)| rest.contains(':'))
}

pub(super) struct Recogniser {
    options: Conventions,
    source: Option<Source>,
    /// Whether a column without a time zone gets times in UTC.
    assumes_utc: bool,
    /// The served tables without a soft delete.
    permanent: Vec<String>,
}

impl Recogniser {
    /// Fails if the options name a column that none of `tables` has.
    pub(super) fn new(
        options: Conventions,
        source: Option<Source>,
        tables: &[Table],
    ) -> Result<Self> {
        let exists = |name: &str| {
            tables.iter().flat_map(|it| &it.columns).any(|it| same_name(&it.name, name))
        };
        if let Some(name) = options.deleted.iter().find(|name| *name != "none" && !exists(name)) {
            return Err(
                failure!("none of these tables has a column `{name}`").help("correct --deleted")
            );
        }
        Ok(Self { options, source, assumes_utc: false, permanent: Vec::new() })
    }

    /// Returns some values of a flag, a number or a text, and whether NULL is among them.
    fn sample(&mut self, table: &Table, column: &Column) -> (BTreeSet<String>, bool) {
        let is_ambiguous =
            matches!(column.ty, Type::Bool | Type::Int { .. } | Type::Char | Type::Text);
        let found =
            self.source.as_mut().filter(|_| is_ambiguous).map(|it| it.sample(table, column));
        let found = found.transpose().inspect_err(|failure| output::warning(&failure.message));
        let values = found.ok().flatten().unwrap_or_default();
        (values.iter().flatten().cloned().collect(), values.contains(&None))
    }

    /// Returns the position of the column that marks deleted rows, and its attribute. Fails if the
    /// table seems to have a soft delete that the ORM can't follow.
    pub(super) fn marker(&mut self, table: &Table) -> Result<Option<(usize, String)>> {
        let is_chosen = |name: &str| self.options.deleted.iter().any(|it| same_name(it, name));
        let columns = || table.columns.iter().enumerate();
        let mut found = Vec::from_iter(columns().filter(|it| is_chosen(&it.1.name)));
        if found.is_empty() && !is_chosen("none") {
            found.extend(columns().filter(|it| is_named(it.1, DELETED, &[TIME, FLAG].concat())));
        }
        let names = output::list(found.iter().map(|it| format!("`{}`", it.1.name)));
        match found[..] {
            [] => Ok(None),
            [(at, column)] if let Some(value) = self.mark(table, column) => {
                let is_local =
                    (value == TEXT_TIME || deletes_without_zone(table, at)) && self.is_local();
                let zone = if is_local { ", local_time" } else { "" };
                Ok(Some((at, format!("#[dd(deleted{value}{zone})]"))))
            }
            [_] => Err(failure!(
                "{names} seems to mark soft-deleted rows, but its live rows have neither the number \
                 0 nor a time of NULL; if it doesn't mark them, pass `--deleted none`"
            )),
            _ => Err(failure!(
                "each of {names} may mark soft-deleted rows; choose one with --deleted"
            )),
        }
    }

    /// Returns the text after `deleted` in a column's attribute.
    fn mark(&mut self, table: &Table, column: &Column) -> Option<String> {
        if column.generated.is_some()
            || column.is_touched()
            || table.key_columns().any(|key| key == column.name)
        {
            return None;
        }
        let place = format!("`{}.{}`", table.name, column.name);
        let (mut values, has_null) = self.sample(table, column);
        let names_time = !is_named(column, DELETED, FLAG) && is_named(column, DELETED, TIME);
        let is_text_time = column.ty == Type::Text
            && (names_time || !values.is_empty())
            && values.iter().all(|value| is_date_and_time(value));
        if is_text_time || matches!(column.ty, Type::DateTime | Type::Instant) {
            let value = if is_text_time { TEXT_TIME } else { "" };
            return (column.nullable && !column.has_default()).then(|| value.to_owned());
        }
        let has_zero = values.remove("0");
        // Without a default, only the rows can show that 0 means a live row.
        let shows_zero = has_zero
            || !has_null && (column.has_default() || values.is_empty() && !column.is_text());
        if !shows_zero || !starts_at_zero(column) {
            return None;
        }
        if has_null {
            output::warning(format!(
                "rows with NULL in {place} count as deleted, as in GORM and MyBatis-Plus"
            ));
        }
        let digit = values
            .last()
            .filter(|last| values.len() == 1 && matches!(last.parse::<u8>(), Ok(1..=9)));
        Some(match column.ty {
            Type::Bool if !column.nullable => String::new(),
            Type::Int { .. } if let Some(unit) = values.iter().find_map(|it| unit(it)) => {
                format!(" = {unit:?}")
            }
            Type::Int { bits: 32.., .. } if names_time && values.is_empty() => {
                output::warning(format!("no row shows the unit of {place}; seconds are assumed"));
                " = \"seconds\"".to_owned()
            }
            Type::Bool | Type::Int { .. } | Type::Char | Type::Text => {
                if digit.is_none() && !values.is_empty() {
                    output::warning(format!(
                        "a delete writes 1 into {place}, unlike the other program"
                    ));
                }
                format!(" = {}", digit.map_or("1", String::as_str))
            }
            _ => return None,
        })
    }

    /// Whether a column without a time zone gets local time.
    pub(super) fn is_local(&mut self) -> bool {
        self.assumes_utc = !self.options.local_time;
        self.options.local_time
    }

    /// Finds the timestamps of a table, and warns of the columns that its methods don't maintain.
    pub(super) fn stamp(&mut self, table: &Table, resource: &mut Resource) {
        if resource.fields.iter().all(|field| field.role != Role::Deleted) {
            self.permanent.push(format!("`{}`", table.name));
        }
        for field in resource.fields.iter_mut().filter(|field| field.role != Role::Deleted) {
            let column = &field.column;
            if column.generated.is_some() || table.key_columns().any(|key| key == column.name) {
                continue;
            }
            let place = format!("`{}.{}`", table.name, column.name);
            let stamp = [
                (CREATED, Role::Created, "inserts"),
                (UPDATED, Role::Updated, "inserts and updates"),
            ]
            .into_iter()
            .find(|(stems, ..)| is_named(column, stems, TIME));
            let is_version =
                matches!(column.ty, Type::Int { .. }) && is_named(column, &["version"], &["lock"]);
            let is_audit = is_named(
                column,
                &[CREATED, UPDATED, DELETED].concat(),
                &[TIME, FLAG, &["by"]].concat(),
            );
            if let Some((_, role, writes)) = stamp
                && let Some(now) = self.now(table, field)
            {
                output::line(format_args!("Timestamp {place}: set by {writes}"));
                field.role = role;
                field.now = Some(now);
            } else if is_version || is_audit {
                output::warning(format!(
                    "{place} is an ordinary field: callers set it, and no method maintains or checks it"
                ));
            } else if self.options.local_time && (column.is_touched() || column.defaults_to_now()) {
                // The database would write UTC.
                field.now = self.now(table, field);
            }
        }
    }

    /// Returns the code for the current time, in the form that a column stores.
    fn now(&mut self, table: &Table, field: &Field) -> Option<String> {
        let Field { column, ty, .. } = field;
        let (mut values, _) = self.sample(table, column);
        values.remove("0");
        // `updated` alone may be a counter or a flag.
        let is_bare = is_named(column, &[CREATED, UPDATED].concat(), &[]);
        Some(match column.ty {
            _ if ty.starts_with("crate::") => return None,
            Type::DateTime if self.is_local() => {
                ty.ends_with("NaiveDateTime").then_some(LOCAL_NOW)?.to_owned()
            }
            Type::DateTime | Type::Instant => "db::now()".to_owned(),
            _ if is_bare && values.is_empty() => return None,
            Type::Text if values.iter().all(|value| is_date_and_time(value)) => {
                let has = |letter: char| values.iter().any(|value| value.contains(letter));
                let part = |letter, text, otherwise| if has(letter) { text } else { otherwise };
                let format =
                    ["%F", part('T', "T", " "), "%T", part('.', "%.3f", ""), part('Z', "Z", "")];
                let zone = if !has('Z') && self.is_local() { "Local" } else { "Utc" };
                format!("chrono::{zone}::now().format({:?}).to_string()", format.concat())
            }
            Type::Int { bits: 32.., .. } => {
                let method = match values.iter().find_map(|value| unit(value)) {
                    Some("millis") => "timestamp_millis()",
                    Some("nanos") => "timestamp_nanos_opt().unwrap_or(i64::MAX)",
                    Some(_) => "timestamp()",
                    None if values.is_empty() => {
                        output::warning(format!(
                            "no row shows the unit of `{}.{}`; seconds are assumed",
                            table.name, column.name
                        ));
                        "timestamp()"
                    }
                    None => return None,
                };
                let cast = if ty == "i64" { String::new() } else { format!(" as {ty}") };
                format!("chrono::Utc::now().{method}{cast}")
            }
            _ => return None,
        })
    }

    /// Prints the assumptions that concern several tables, and closes the connection.
    pub(super) fn finish(self) -> Result<()> {
        if !self.permanent.is_empty() {
            output::note(format!(
                "DELETE is permanent in {}: if a column marks deleted rows, name it with --deleted",
                output::list(&self.permanent)
            ));
        }
        if self.assumes_utc {
            output::warning(
                "timestamps without a time zone are written in UTC: if another program writes local \
                 time, as GORM does with `loc=Local`, generate the code with --local-time instead",
            );
        } else if self.options.local_time {
            output::note(
                "timestamps are in local time: give all programs that write them the same `TZ`",
            );
        }
        self.source.map_or(Ok(()), Source::close)
    }
}
