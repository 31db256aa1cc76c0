//! Recognises the timestamps, tenant columns and table prefixes of other frameworks.
//!
//! Names suggest a convention, and stored values decide its details. No convention changes the
//! definition of a table, which the other program may still use.

use std::collections::BTreeMap;

use doudou_connect::Zone;
use doudou_ddl::parse::bindings::{Mark, copied_key};
use doudou_schema::declared::{Column, Table, Type};
use doudou_schema::reverse::Sampled;
use heck::ToSnakeCase;

use super::resource::{Field, Resource, Role};
use super::soft_delete::Marker;
use super::source::ReadOnlyConnection;
use crate::arguments::crud::Conventions;
use crate::outcome::Result;
use crate::output;

pub(super) const DELETED: &[&str] =
    &["del", "delete", "deleted", "deletion", "discarded", "isdel", "isdelete", "isdeleted"];
const CREATED: &[&str] = &["create", "created", "creation", "inserted"];
pub(super) const UPDATED: &[&str] = &["update", "updated", "modify", "modified"];
const TENANT: &[&str] = &["tenant", "tenantid"];
/// Names of tenants that are often ordinary references too.
const ORGANISATION: &[&str] =
    &["community", "company", "corp", "org", "organisation", "organization", "workspace"];
/// The words that may accompany those above, as in `gmt_create` and `is_deleted`.
pub(super) const TIME: &[&str] = &["at", "on", "time", "date", "gmt", "last", "ts", "unix"];
pub(super) const FLAG: &[&str] =
    &["is", "has", "flag", "flg", "mark", "state", "status", "soft", "logic"];
const ID: &[&str] = &["id", "code", "key", "no", "uuid"];

const LOCAL_NOW: &str = "chrono::Local::now().naive_local()";

/// Whether a name has one of `stems`, and otherwise only words of `others`.
pub(super) fn is_named(column: &Column, stems: &[&str], others: &[&str]) -> bool {
    let name = column.name.to_snake_case();
    let rest: Vec<_> = name.split('_').filter(|word| !others.contains(word)).collect();
    matches!(rest[..], [stem] if stems.contains(&stem))
}

pub(super) fn is_timestamp(column: &Column) -> bool {
    is_named(column, &[CREATED, UPDATED].concat(), TIME)
}

/// Returns the name of a column for messages.
pub(super) fn place(table: &Table, column: &Column) -> String {
    format!("`{}.{}`", table.name, column.name)
}

/// Returns the first word of the tables' names, if all have the same.
pub(super) fn shared_prefix(names: &[&str]) -> Option<String> {
    let prefix = format!("{}_", names.first()?.split_once('_')?.0);
    let has_it = |name: &&str| {
        name.strip_prefix(&prefix).is_some_and(|rest| rest.starts_with(char::is_alphabetic))
    };
    let is_usual = ["t_", "tb_", "tbl_"].contains(&&*prefix);
    ((names.len() > 1 || is_usual) && names.iter().all(has_it)).then_some(prefix)
}

/// Returns the unit of a Unix time since 1973.
pub(super) fn unit(time: &str) -> Option<Mark> {
    match time.parse::<u64>().ok()?.checked_ilog10()? {
        8 | 9 => Some(Mark::Seconds),
        11 | 12 => Some(Mark::Millis),
        17 | 18 => Some(Mark::Nanos),
        _ => None,
    }
}

pub(super) fn is_date_and_time(text: &str) -> bool {
    let start = chrono::NaiveDate::parse_and_remainder(text, "%F");
    start.is_ok_and(|(_, rest)| rest.contains(':'))
}

/// The form in which a column stores a time.
#[derive(Clone)]
pub(super) enum TimeForm {
    Native,
    /// A text in this format of chrono.
    Text(String),
    /// A Unix time in this unit.
    Unix(Mark),
}

impl TimeForm {
    /// Returns the value with which a soft delete writes this form. The ORM writes no ISO 8601 text.
    pub(super) fn mark(self) -> Option<Mark> {
        match self {
            Self::Native => Some(Mark::Time),
            Self::Text(format) => {
                (format.contains(' ') && !format.ends_with('Z')).then_some(Mark::Time)
            }
            Self::Unix(unit) => Some(unit),
        }
    }
}

pub(super) struct Recogniser {
    pub(super) options: Conventions,
    source: Option<ReadOnlyConnection>,
    /// Whether a column without a time zone gets times in UTC.
    pub(super) assumes_utc: bool,
    /// The database's declared time zone.
    pub(super) zone: Option<Zone>,
    /// The served tables without a soft delete.
    permanent: Vec<String>,
    /// The flags whose value in deleted rows is assumed.
    pub(super) assumed_flags: Vec<String>,
    /// The columns that may hold a tenant, each with its tables.
    tenants: BTreeMap<String, Vec<String>>,
    /// The results of [`Self::time_form`], by the full names of table and column.
    time_forms: BTreeMap<(String, String), Option<TimeForm>>,
}

impl Recogniser {
    pub(super) fn new(
        options: Conventions,
        source: Option<ReadOnlyConnection>,
        zone: Option<Zone>,
    ) -> Self {
        Self {
            options,
            source,
            assumes_utc: false,
            zone,
            permanent: Vec::new(),
            assumed_flags: Vec::new(),
            tenants: BTreeMap::new(),
            time_forms: BTreeMap::new(),
        }
    }

    /// Counts some values of a column, and compares those of an integer with the row's key.
    pub(super) fn sample(&mut self, table: &Table, column: &Column) -> Vec<Sampled> {
        let key =
            copied_key(table, column).filter(|_| !column.is_text()).map(|at| &table.columns[at]);
        let found = self.source.as_mut().map(|source| source.sample(table, column, key));
        let found = found.transpose().inspect_err(|failure| output::warning(&failure.message));
        found.ok().flatten().unwrap_or_default()
    }

    /// Notes the columns of a table that may hold its tenant, for [`Self::finish`].
    pub(super) fn note_tenants(&mut self, table: &Table) {
        let is_own_key = |column: &Column| table.key_columns().eq([&*column.name]);
        // A bare `company` is usually a name in an address.
        let refers = |column: &Column| {
            is_named(column, ORGANISATION, ID) && !is_named(column, ORGANISATION, &[])
        };
        for column in table.columns.iter().filter(|column| !is_own_key(column)) {
            if is_named(column, TENANT, ID) || refers(column) {
                let tables = self.tenants.entry(column.name.clone()).or_default();
                tables.push(format!("`{}`", table.name));
            }
        }
    }

    /// Finds the timestamps and the tenant of a table, and warns of the columns that its methods don't maintain.
    pub(super) fn stamp(&mut self, table: &Table, resource: &mut Resource) {
        let has_soft_delete = resource.fields.iter().any(|field| field.role == Role::Deleted);
        if !has_soft_delete {
            self.permanent.push(format!("`{}`", table.name));
        }
        for field in resource.fields.iter_mut().filter(|field| field.role != Role::Deleted) {
            let column = &field.column;
            if column.generated.is_some() || table.key_columns().any(|key| key == column.name) {
                continue;
            }
            let place = place(table, column);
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
                if role == Role::Updated
                    && has_soft_delete
                    && !field.is_set_on_delete
                    && !column.is_touched()
                {
                    let cure = self.time_form(table, column).and_then(TimeForm::mark).map(|mark| {
                        format!(
                            "; put `{}` on that field",
                            Marker::set_on_delete(0, mark).attribute()
                        )
                    });
                    output::warning(format!(
                        "a soft delete doesn't set {place}{}",
                        cure.unwrap_or_default()
                    ));
                }
                field.role = role;
                field.now = Some(now);
            } else if is_named(column, TENANT, ID) {
                field.make_tenant();
            } else if is_version || is_audit {
                output::warning(format!(
                    "{place} is an ordinary field: callers set it, and no method maintains or checks it"
                ));
            } else if self.computes_local_time()
                && (column.is_touched() || column.defaults_to_now())
            {
                // The database would write UTC.
                field.now = self.now(table, field);
            }
        }
    }

    /// Returns the form of the times in a column, or `None` if it has other values.
    pub(super) fn time_form(&mut self, table: &Table, column: &Column) -> Option<TimeForm> {
        let key = (super::name(table), column.name.clone());
        if !self.time_forms.contains_key(&key) {
            let form = self.read_time_form(table, column);
            self.time_forms.insert(key.clone(), form);
        }
        self.time_forms[&key].clone()
    }

    fn read_time_form(&mut self, table: &Table, column: &Column) -> Option<TimeForm> {
        match column.ty {
            _ if column.generated.is_some()
                || table.key_columns().any(|key| key == column.name) =>
            {
                return None;
            }
            Type::DateTime | Type::Instant => return Some(TimeForm::Native),
            Type::Text | Type::Int { bits: 32.., .. } => {}
            _ => return None,
        }
        let values = self.sample(table, column).into_iter().filter_map(|sampled| sampled.value);
        let values: Vec<_> = values.filter(|value| value != "0").collect();
        // `updated` alone may be a counter or a flag.
        if values.is_empty() && is_named(column, &[CREATED, UPDATED].concat(), &[]) {
            None
        } else if column.ty == Type::Text {
            let has = |letter: char| values.iter().any(|value| value.contains(letter));
            let part = |letter, text, otherwise| if has(letter) { text } else { otherwise };
            let format =
                ["%F", part('T', "T", " "), "%T", part('.', "%.3f", ""), part('Z', "Z", "")];
            values
                .iter()
                .all(|value| is_date_and_time(value))
                .then(|| TimeForm::Text(format.concat()))
        } else if values.is_empty() {
            // 32 bits hold no smaller unit.
            if matches!(column.ty, Type::Int { bits: 64, .. }) {
                let place = place(table, column);
                output::warning(format!("no row shows the unit of {place}; seconds are assumed"));
            }
            Some(TimeForm::Unix(Mark::Seconds))
        } else {
            values.iter().find_map(|value| unit(value)).map(TimeForm::Unix)
        }
    }

    /// Returns the code for the current time, in the form that a column stores.
    fn now(&mut self, table: &Table, field: &Field) -> Option<String> {
        let Field { column, ty, .. } = field;
        Some(match self.time_form(table, column).filter(|_| !ty.starts_with("crate::"))? {
            TimeForm::Native if column.ty == Type::DateTime && self.is_local() => {
                ty.ends_with("NaiveDateTime").then_some(LOCAL_NOW)?.to_owned()
            }
            TimeForm::Native => "db::now()".to_owned(),
            TimeForm::Text(format) => {
                let is_local =
                    !format.ends_with('Z') && self.formats_local_time(&place(table, column));
                let zone = if is_local { "Local" } else { "Utc" };
                format!("chrono::{zone}::now().format({format:?}).to_string()")
            }
            TimeForm::Unix(unit) => {
                let method = match unit {
                    Mark::Millis => "timestamp_millis()",
                    Mark::Nanos => "timestamp_nanos_opt().unwrap_or(i64::MAX)",
                    _ => "timestamp()",
                };
                let cast = if ty == "i64" { String::new() } else { format!(" as {ty}") };
                format!("chrono::Utc::now().{method}{cast}")
            }
        })
    }

    /// Prints the assumptions that concern several tables, and closes the connection.
    pub(super) fn finish(mut self) -> Result<()> {
        if !self.permanent.is_empty() {
            output::note(format!(
                "DELETE is permanent in {}: if a column marks deleted rows, name it with --deleted",
                output::list(&self.permanent)
            ));
        }
        if !self.assumed_flags.is_empty() {
            output::note(format!(
                "no row shows the value that a delete writes into {}: if the other program needs \
                 another one, pass it, as in `--deleted del_flag=2`",
                output::list(&self.assumed_flags)
            ));
        }
        for (column, tables) in &self.tenants {
            output::warning(format!(
                "`{column}` may hold the tenant in {}, but queries reach the rows of all tenants: \
                 to limit them, see docs/guides/crud.md#tables-with-tenants",
                output::list(tables)
            ));
        }
        let mismatch = self.source.as_mut().and_then(ReadOnlyConnection::zone_mismatch);
        self.report_zone(mismatch);
        self.source.map_or(Ok(()), ReadOnlyConnection::close)
    }
}
