//! `doudou new --database` and `doudou crud`: CRUD methods for tables.
//!
//! A new service calls `Db::release` only if its structs match the tables exactly. They don't where
//! SQLite's column types or zero dates are approximated.

mod attributes;
mod bookkeeping;
mod choices;
mod code;
mod conventions;
mod existing;
mod resource;
mod soft_delete;
mod source;
mod zone;

use std::collections::{BTreeSet, HashMap};

use doudou_ddl::emit::{File, emit_for_service, type_path};
use doudou_ddl::model::Mapping;
use doudou_schema::declared::names::same_name;
use doudou_schema::declared::{Described, Index, Table, TableName};
use quote::ToTokens;
use syn::Item;

use super::contents::{Application, Files, sync_statement};
use super::names::Names;
use crate::arguments::New;
use crate::outcome::{Context, Result, failure};
use crate::output;
use crate::template::{quoted, template};
use bookkeeping::is_bookkeeping;
use conventions::{Recogniser, shared_prefix};
pub(crate) use existing::crud;
use resource::{Field, Resource, Role, defaults_to_zero_date, is_date};
use soft_delete::{Marker, warn_of_marker};

const UNPROTECTED: &str =
    "the API reads and changes all rows, for any caller: add `#[security]` before you deploy it";

const BOOKKEEPING: &str = "it is the bookkeeping of a framework or a migration tool";

const LOCAL_ONLY: &str = "# The API has no authentication yet, so only this machine may call it.
GDD_HOST=127.0.0.1

";

const CHECK_TABLES: &str = "
# Startup compares your tables with src/domain/, and changes none of them.
DB_SYNC=check
";

/// Returns a CRUD service for the tables of a database.
pub(super) fn application(url: &str, arguments: &New, names: &Names) -> Result<Application> {
    generate(url, arguments, names, true)
}

/// Returns only the structs and the settings for the tables of a database.
pub(super) fn domain(url: &str, arguments: &New, names: &Names) -> Result<Application> {
    generate(url, arguments, names, false)
}

/// Whether a database has no tables.
pub(super) fn is_empty(url: &str) -> Result<bool> {
    let Ok((target, _)) = doudou_connect::Target::parse(url) else { return Ok(false) };
    let mut source = source::Source::open(&target)?;
    let is_empty = source.is_empty()?;
    source.close().map(|()| is_empty)
}

/// Returns a URL as a value of a `.env` file, with the name of its time zone. Single quotes prevent
/// the expansion of `$`.
pub(super) fn quoted_url(url: &str) -> String {
    format!("'{}'", zone::without_local(url, false).replace('\'', "%27"))
}

/// Returns the lines of the manifest that leave these tables to the program that made them.
fn external_tables(tables: &[&String]) -> String {
    let names = tables.iter().map(|name| format!("    {},\n", quoted(name)));
    format!(
        "# Another program migrates these tables, so no sync changes them. To take one over, remove it.\n\
         external-tables = [\n{}]\n",
        names.collect::<String>()
    )
}

/// Reads the database without changing it.
fn generate(url: &str, arguments: &New, names: &Names, has_routes: bool) -> Result<Application> {
    let (mut source, url, zone_setting) = source::open(url, arguments.conventions.local_time)?;
    let Described { mut tables, omitted, approximate } = source.describe("", Mapping::Wide)?;
    let mut left_out: Vec<_> =
        omitted.into_iter().map(|omitted| (omitted.table, omitted.reason)).collect();
    let all: Vec<String> = tables.iter().map(name).collect();
    let known: Vec<&String> = all.iter().chain(left_out.iter().map(|omitted| &omitted.0)).collect();
    output::line(format_args!("Found {}", output::count(known.len(), "table")));
    let mut metadata = external_tables(&known);
    let bookkeeping =
        tables.iter().filter(|table| is_bookkeeping(table)).map(|table| quoted(&name(table)));
    let bookkeeping = bookkeeping.collect::<Vec<_>>().join(", ");
    metadata
        .extend((!bookkeeping.is_empty()).then(|| format!("ignore-tables = [{bookkeeping}]\n")));
    let mut options = arguments.conventions.clone();
    let prefix = omitted_prefix(options.prefix.clone(), &tables);
    options.prefix = options.prefix.or(Some(prefix.clone()).filter(|prefix| !prefix.is_empty()));
    let chosen = arguments.tables.iter().map(|name| find_table(&known, name, &prefix));
    let chosen = chosen.collect::<Result<Vec<_>>>()?;
    let mut wanted = chosen.clone();
    if chosen.is_empty() {
        for table in &tables {
            if is_bookkeeping(table) {
                left_out.push((name(table), BOOKKEEPING.to_owned()));
            } else {
                wanted.push(name(table));
            }
        }
    }
    keep_with_references(&mut tables, &wanted);
    let optional = source.fit(&mut tables, "")?;
    let is_approximate = tables.iter().any(|table| approximate.contains(&table.name));
    let mut difference = is_approximate.then_some("only approximate the SQLite tables");
    let columns = tables.iter_mut().flat_map(|Table { columns, primary_key, .. }| {
        let is_key =
            |name: &str| primary_key.iter().flat_map(Index::columns).any(|column| column == name);
        columns.iter_mut().filter(move |column| !is_key(&column.name))
    });
    for column in columns {
        // Only an `Option` can read a zero date.
        if defaults_to_zero_date(column) && !column.nullable {
            column.nullable = true;
            difference = Some("have an `Option` for `NOT NULL` columns with zero dates");
        }
    }

    let emitted = emit_for_service(&prefix, &with_optional_dates(&tables, &optional));
    let mut features = source.features(&tables);
    options.check(&tables)?;
    let remembered = options.settings();
    let declared = source.zone.clone();
    let mut recogniser = Recogniser::new(options, Some(source), declared);
    let mut files = Files::new();
    let mut resources: Vec<Resource> = Vec::new();
    // The first files are those of the tables, in the same order.
    for (at, mut file) in emitted.into_iter().enumerate() {
        let table = tables.get(at);
        let markers = table.map_or(Ok(Vec::new()), |table| recogniser.markers(table));
        let (row, fields) = annotate(&mut file, table, markers.as_deref().unwrap_or_default())?;
        files.insert(format!("src/domain/{}", file.name), file.text);
        let Some(table) = table else { continue };
        recogniser.note_tenants(table);
        if !has_routes || !wanted.contains(&name(table)) {
            if let Err(reason) = markers {
                warn_of_marker(table, &reason);
            }
            continue;
        }
        let mut route = file.name.trim_end_matches(".rs").trim_end_matches('_').to_owned();
        while resources.iter().any(|other| other.name == route) {
            route += "_table";
        }
        let is_taken = |module: &str| resources.iter().any(|other| other.module == module);
        match markers.and_then(|_| Resource::new(table, route, row, fields, is_taken)) {
            Ok(mut resource) => {
                recogniser.stamp(table, &mut resource);
                resource.parts.push("comparable");
                resources.push(resource);
            }
            Err(reason) => left_out.push((name(table), reason.message)),
        }
    }
    for (table, reason) in left_out {
        if chosen.contains(&table) {
            return Err(failure!("can't serve `{table}`: {reason}").help("remove it from --tables"));
        } else if chosen.is_empty() {
            let missing = if has_routes { "routes" } else { "struct" };
            output::line(format_args!("No {missing} for `{table}`: {reason}"));
        }
    }
    let mut settings = template!("tables/env").to_owned();
    settings.extend(zone_setting.as_deref().map(zone::setting));
    if has_routes {
        if resources.is_empty() {
            return Err(failure!("the database has no table that can be served")
                .help("to start without tables, omit --database"));
        }
        output::note(UNPROTECTED);
        files.extend(code::service(&resources, names));
        settings.insert_str(0, LOCAL_ONLY);
    }
    recogniser.finish()?;
    let sync = if let Some(difference) = difference {
        output::note(format!(
            "the structs {difference}: change tables with SQL, not with `doudou ddl sync`"
        ));
        format!("// No `db.release`: the structs {difference}.")
    } else {
        files.insert(".env.prod".into(), CHECK_TABLES.to_owned());
        settings += CHECK_TABLES;
        sync_statement(names)
    };
    let crates = code::crates(&files.values().map(String::as_str).collect::<String>());
    features.extend(crates.iter().map(|(name, _)| *name).filter(|name| *name == "bigdecimal"));
    let dependencies = crates.iter().map(|(name, entry)| format!("{name} = {entry}\n")).collect();
    files.insert(".env.local".into(), format!("DATABASE_URL={}\n", quoted_url(&url)));
    metadata.extend((!remembered.is_empty()).then_some("# The options of `doudou crud`.\n"));
    metadata.extend(remembered.iter().flat_map(|(key, value)| [key, " = ", value, "\n"]));
    Ok(Application { files, dependencies, features, metadata, settings, sync })
}

/// Returns the tables with nullable columns where rows have zero dates. [`annotate`] adds `not_null`.
fn with_optional_dates(tables: &[Table], optional: &BTreeSet<(TableName, String)>) -> Vec<Table> {
    let mut tables = tables.to_vec();
    for table in &mut tables {
        let owner = table.full_name();
        for column in &mut table.columns {
            column.nullable |= optional.contains(&(owner.clone(), column.name.clone()));
        }
    }
    tables
}

/// Returns the table prefix that structs and routes omit, and reports it.
fn omitted_prefix(given: Option<String>, tables: &[Table]) -> String {
    let names = tables.iter().filter(|table| !is_bookkeeping(table)).map(|table| &*table.name);
    let prefix = given.or_else(|| shared_prefix(&names.collect::<Vec<_>>())).unwrap_or_default();
    if !prefix.is_empty() {
        output::line(format_args!(
            "Table prefix `{prefix}`: structs and routes omit it; it needs no DB_PREFIX or `--pre`"
        ));
    }
    prefix
}

/// Adds serde and the soft delete to an emitted file. Returns the path and the fields of its struct.
fn annotate(
    file: &mut File,
    table: Option<&Table>,
    markers: &[Marker],
) -> Result<(String, Vec<Field>)> {
    let mut row = String::new();
    let mut fields = Vec::new();
    let mut insertions = Vec::new();
    for item in syn::parse_file(&file.text).context(&file.name)?.items {
        if let (Item::Struct(item), Some(table)) = (&item, table) {
            row = format!("crate::domain::{}", item.ident);
            for (written, column) in item.fields.iter().zip(&table.columns) {
                let ty = written.ty.to_token_stream().to_string().replace(' ', "");
                let has_zero_dates =
                    !column.nullable && is_date(column) && ty.starts_with("Option<");
                if has_zero_dates {
                    insertions.push(attributes::above(&written.vis, "#[dd(not_null)]"));
                }
                // The innermost name of `Option<Vec<Mood>>`.
                let of_enum = ty.rsplit('<').next().unwrap_or_default().trim_end_matches('>');
                let ty = type_path(&column.ty, &format!("crate::domain::{of_enum}"));
                let ty =
                    if column.nullable || has_zero_dates { format!("Option<{ty}>") } else { ty };
                let mut field =
                    Field::new(written.ident.to_token_stream().to_string(), &ty, column, table);
                if let Some(marker) = markers.iter().find(|marker| marker.at == fields.len()) {
                    field.role = if marker.is_deleted { Role::Deleted } else { Role::Ordinary };
                    field.is_set_on_delete = true;
                    marker.report(table);
                    insertions.push(attributes::above(&written.vis, &marker.attribute()));
                }
                fields.push(field);
            }
        }
        insertions.extend(attributes::serde(&item, &fields, None, |_| false));
    }
    insertions.sort();
    insertions.iter().rev().for_each(|(offset, text)| file.text.insert_str(*offset, text));
    Ok((row, fields))
}

/// Returns the name by which `--tables` chooses a table: `users` or `auth.users`.
fn name(table: &Table) -> String {
    table.full_name().to_string()
}

/// Returns a table's name as the database spells it. `name` may lack the `prefix`.
fn find_table(known: &[&String], name: &str, prefix: &str) -> Result<String> {
    let name = name.trim();
    let find = |name: &str| match known
        .iter()
        .filter(|candidate| same_name(candidate, name))
        .collect::<Vec<_>>()[..]
    {
        [only] => Some((*only).clone()),
        _ => known.iter().any(|candidate| *candidate == name).then(|| name.to_owned()),
    };
    find(name).or_else(|| find(&format!("{prefix}{name}"))).ok_or_else(|| {
        failure!("the database has no table `{name}`")
            .help(format!("it has: {}", output::list(known)))
    })
}

/// Removes all tables but the wanted ones, their parents and the targets of their foreign keys.
fn keep_with_references(tables: &mut Vec<Table>, wanted: &[String]) {
    let by_name: HashMap<_, _> = tables.iter().map(|table| (name(table), table)).collect();
    let mut kept = BTreeSet::new();
    let mut pending = wanted.to_vec();
    while let Some(name) = pending.pop() {
        if let Some(table) = by_name.get(&name)
            && kept.insert(name)
        {
            let parents = table
                .inherits
                .iter()
                .chain(table.partition_of.iter().map(|partition| &partition.0));
            let referenced = table.foreign_keys.iter().map(|key| &key.parent);
            pending.extend(parents.chain(referenced).map(ToString::to_string));
        }
    }
    tables.retain(|table| kept.contains(&name(table)));
}
