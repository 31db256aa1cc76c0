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

use super::findings;
use super::resource::{Field, Resource, Role};
use super::soft_delete::Marker;
use super::source::ReadOnlyConnection;
use crate::arguments::crud::Conventions;
use crate::outcome::Result;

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

/// Returns the role of a column whose name suggests the time of an insert or an update.
fn timestamp_role(column: &Column) -> Option<Role> {
    if is_named(column, CREATED, TIME) {
        Some(Role::Created)
    } else if is_named(column, UPDATED, TIME) {
        Some(Role::Updated)
    } else {
        None
    }
}

/// Whether the name suggests an audit column, such as `created_by`.
fn is_audit(column: &Column) -> bool {
    is_named(column, &[CREATED, UPDATED, DELETED].concat(), &[TIME, FLAG, &["by"]].concat())
}

/// Returns the position of the field that seems to hold the version for optimistic locking. Beside
/// `lock_version`, a `version` means something else.
fn version_position(table: &Table, fields: &[Field]) -> Option<usize> {
    let is_version = |Field { column, ty, role, .. }: &Field| {
        matches!(column.ty, Type::Int { .. })
            && is_named(column, &["version"], &["lock", "opt", "optimistic", "row"])
            && !is_generated_or_key(table, column)
            && !ty.contains("::")
            && *role == Role::Ordinary
    };
    let versions = (0..fields.len()).filter(|&position| is_version(&fields[position]));
    versions.max_by_key(|&position| fields[position].column.name.len())
}

pub(super) fn is_generated_or_key(table: &Table, column: &Column) -> bool {
    column.generated.is_some() || table.key_columns().any(|key| key == column.name)
}

/// Returns the name of a column for messages.
pub(super) fn place(table: &Table, column: &Column) -> String {
    format!("`{}.{}`", table.name, column.name)
}

/// Returns the first word of the tables' names, if all have the same.
pub(super) fn shared_prefix(names: &[&str]) -> Option<String> {
    let prefix = format!("{}_", names.first()?.split_once('_')?.0);
    let has_prefix = |name: &&str| {
        name.strip_prefix(&prefix).is_some_and(|rest| rest.starts_with(char::is_alphabetic))
    };
    if !names.iter().all(has_prefix) {
        return None;
    }
    // The first word of a single table counts only if it is a usual prefix.
    let is_usual = ["t_", "tb_", "tbl_"].contains(&&*prefix);
    if names.len() > 1 || is_usual { Some(prefix) } else { None }
}

/// Returns the unit of a Unix time since 1973.
pub(super) fn unit(time: &str) -> Option<Mark> {
    let digits = time.parse::<u64>().ok()?.checked_ilog10()? + 1;
    match digits {
        9 | 10 => Some(Mark::Seconds),
        12 | 13 => Some(Mark::Millis),
        18 | 19 => Some(Mark::Nanos),
        _ => None,
    }
}

pub(super) fn is_date_and_time(text: &str) -> bool {
    let start = chrono::NaiveDate::parse_and_remainder(text, "%F");
    start.is_ok_and(|(_, rest)| rest.contains(':'))
}

/// Returns chrono's format for times that are stored as these texts.
fn text_format(values: &[String]) -> String {
    let has = |letter: char| values.iter().any(|value| value.contains(letter));
    let separator = if has('T') { "T" } else { " " };
    let fraction = if has('.') { "%.3f" } else { "" };
    let zone = if has('Z') { "Z" } else { "" };
    format!("%F{separator}%T{fraction}{zone}")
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
                let is_iso_8601 = !format.contains(' ') || format.ends_with('Z');
                if is_iso_8601 { None } else { Some(Mark::Time) }
            }
            Self::Unix(unit) => Some(unit),
        }
    }
}

/// Warns of the columns of a table that may hold its tenant.
pub(super) fn warn_of_tenants(table: &Table) {
    let is_own_key = |column: &Column| table.key_columns().eq([&*column.name]);
    // A bare `company` is usually a name in an address.
    let refers_to_organisation = |column: &Column| {
        is_named(column, ORGANISATION, ID) && !is_named(column, ORGANISATION, &[])
    };
    for column in table.columns.iter().filter(|column| !is_own_key(column)) {
        if is_named(column, TENANT, ID) || refers_to_organisation(column) {
            findings::warning(format!(
                "{} may hold the tenant, but queries reach the rows of all tenants: to limit them, \
                 see docs/guides/crud.md#tables-with-tenants",
                place(table, column)
            ));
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
    /// The results of [`Self::time_form`], by the full names of table and column.
    time_forms: BTreeMap<(String, String), Option<TimeForm>>,
}

impl Recogniser {
    pub(super) fn new(
        options: Conventions,
        source: Option<ReadOnlyConnection>,
        zone: Option<Zone>,
    ) -> Self {
        Self { options, source, assumes_utc: false, zone, time_forms: BTreeMap::new() }
    }

    /// Counts some values of a column, and compares those of an integer with the row's key.
    pub(super) fn sample(&mut self, table: &Table, column: &Column) -> Vec<Sampled> {
        let Some(source) = &mut self.source else { return Vec::new() };
        let key = match copied_key(table, column) {
            Some(position) if !column.is_text() => Some(&table.columns[position]),
            _ => None,
        };
        match source.sample(table, column, key) {
            Ok(sample) => sample,
            Err(failure) => {
                findings::warning(failure.message);
                Vec::new()
            }
        }
    }

    /// Finds the version, the timestamps and the tenant of a table, and warns of the columns that its methods
    /// don't maintain.
    pub(super) fn stamp(&mut self, table: &Table, resource: &mut Resource) {
        let has_soft_delete = resource.fields.iter().any(|field| field.role == Role::Deleted);
        if !has_soft_delete {
            findings::note(format!(
                "DELETE is permanent in `{}`: if a column marks deleted rows, name it with --deleted",
                table.name
            ));
        }
        if let Some(position) = version_position(table, &resource.fields) {
            let field = &mut resource.fields[position];
            field.role = Role::Version;
            findings::note(format!(
                "a PUT must send the stored value of {}, and raises it; if that is no version for \
                 optimistic locking, see docs/guides/crud.md#version-columns",
                field.place
            ));
        }
        for field in resource.fields.iter_mut().filter(|field| field.role != Role::Deleted) {
            let column = &field.column;
            if is_generated_or_key(table, column) {
                continue;
            }
            let place = place(table, column);
            if let Some(role) = timestamp_role(column)
                && let Some(now) = self.now(table, field)
            {
                let writes = if role == Role::Created { "inserts" } else { "inserts and updates" };
                findings::fact(format!("Timestamp {place}: set by {writes}"));
                let changes_on_delete = field.is_set_on_delete || column.is_touched();
                if role == Role::Updated && has_soft_delete && !changes_on_delete {
                    self.warn_of_stale_update_time(table, column);
                }
                field.role = role;
                field.now = Some(now);
            } else if is_named(column, TENANT, ID) {
                field.make_tenant();
            } else if is_audit(column) {
                findings::warning(format!(
                    "ordinary field {place}: callers set it, and no method maintains or checks it"
                ));
            } else if self.computes_local_time()
                && (column.is_touched() || column.defaults_to_now())
            {
                // The database would write UTC.
                field.now = self.now(table, field);
            }
        }
    }

    /// Warns that a soft delete leaves the time of the last update unchanged.
    fn warn_of_stale_update_time(&mut self, table: &Table, column: &Column) {
        let mut warning = format!("a soft delete doesn't set {}", place(table, column));
        if let Some(mark) = self.time_form(table, column).and_then(TimeForm::mark) {
            // The text of the attribute doesn't depend on the position.
            let attribute = Marker::set_on_delete(0, mark).attribute();
            warning += &format!("; put `{attribute}` on that field");
        }
        findings::warning(warning);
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
        if is_generated_or_key(table, column) {
            return None;
        }
        match column.ty {
            Type::DateTime | Type::Instant => return Some(TimeForm::Native),
            Type::Text | Type::Int { bits: 32.., .. } => {}
            _ => return None,
        }

        let values = self.sample(table, column).into_iter().filter_map(|sampled| sampled.value);
        let values: Vec<_> = values.filter(|value| value != "0").collect();
        // `updated` alone may be a counter or a flag.
        if values.is_empty() && is_named(column, &[CREATED, UPDATED].concat(), &[]) {
            return None;
        }
        if column.ty == Type::Text {
            if !values.iter().all(|value| is_date_and_time(value)) {
                return None;
            }
            return Some(TimeForm::Text(text_format(&values)));
        }
        if values.is_empty() {
            // A column of 32 bits needs no warning, because it can't hold a smaller unit.
            if matches!(column.ty, Type::Int { bits: 64, .. }) {
                let place = place(table, column);
                findings::warning(format!("no row shows the unit of {place}; seconds are assumed"));
            }
            return Some(TimeForm::Unix(Mark::Seconds));
        }
        values.iter().find_map(|value| unit(value)).map(TimeForm::Unix)
    }

    /// Returns the code for the current time, in the form that a column stores. Returns `None` if
    /// the column holds no times, or if the field's type is one of the project's own.
    fn now(&mut self, table: &Table, field: &Field) -> Option<String> {
        let Field { column, ty, .. } = field;
        let form = self.time_form(table, column)?;
        if ty.starts_with("crate::") {
            return None;
        }
        Some(match form {
            TimeForm::Native if column.ty == Type::DateTime && self.is_local() => {
                if !ty.ends_with("NaiveDateTime") {
                    return None;
                }
                LOCAL_NOW.to_owned()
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

    /// Reports the time zone, and closes the connection. Fails if the rows of `tables` need a declared
    /// zone.
    pub(super) fn finish(mut self, tables: &[&Table]) -> Result<()> {
        let mismatch = self.source.as_mut().and_then(|source| source.zone_mismatch(tables));
        self.assumes_utc &= !self.source.as_ref().is_some_and(|source| source.confirms_utc);
        self.report_zone(mismatch)?;
        self.source.map_or(Ok(()), ReadOnlyConnection::close)
    }
}
