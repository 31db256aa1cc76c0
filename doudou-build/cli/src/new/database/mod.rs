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
mod findings;
mod handlers;
mod resource;
mod secrets;
mod soft_delete;
mod source;
mod zone;

use std::collections::{BTreeSet, HashMap};

use doudou_ddl::emit::{File, emit_for_service, type_path};
use doudou_ddl::model::Mapping;
use doudou_schema::declared::names::same_name;
use doudou_schema::declared::{Column, Described, Index, Table, TableName};
use quote::ToTokens;
use syn::Item;

use super::application::{Application, Files, sync_statement};
use super::names::Names;
use crate::arguments::New;
use crate::arguments::crud::Conventions;
use crate::outcome::{Context, Result, failure};
use crate::output;
use crate::template::{fill, quoted, template};
use attributes::Insertions;
use bookkeeping::is_bookkeeping;
use conventions::{Recogniser, shared_prefix, warn_of_tenants};
pub(crate) use existing::crud;
use findings::Urgency;
use handlers::Layout;
use resource::{Field, Resource, Role, defaults_to_zero_date, is_date};
use soft_delete::{Marker, warn_of_marker};

const UNPROTECTED: &str = "the API reads and changes all rows, so it starts only in development \
    until you say who may call it: replace `#[undecided_access]` with \
    `#[security(bearer)] #[roles(\"ADMIN\")]`, or with `#[security(none)]`";

const BOOKKEEPING: &str = "it is the bookkeeping of a framework or a migration tool";

const LOCAL_ONLY: &str = "# The API has no authentication yet, so only this machine may call it.
GDD_HOST=127.0.0.1

";

const CHECK_TABLES: &str = "
# Startup compares your tables with src/domain/, and changes none of them.
DB_SYNC=check
";

/// The code that is generated for the tables.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Scope {
    /// The structs, and a service with CRUD methods.
    StructsAndRoutes,
    /// Only the structs.
    Structs,
}

/// A table that gets no routes or no struct.
struct LeftOut {
    table: String,
    urgency: Urgency,
    reason: String,
}

/// The tables to generate code for, by their full names.
struct Selection {
    /// The tables that `--tables` names. Empty without that option.
    chosen: Vec<String>,
    /// The chosen tables, or else all that aren't bookkeeping.
    wanted: Vec<String>,
    left_out: Vec<LeftOut>,
}

impl Selection {
    /// Selects among `tables`. `left_out` has the other tables, which no struct can declare.
    fn new(tables: &[Table], chosen: Vec<String>, mut left_out: Vec<LeftOut>) -> Self {
        let mut wanted = chosen.clone();
        if chosen.is_empty() {
            for table in tables {
                if is_bookkeeping(table) {
                    left_out.push(LeftOut {
                        table: name(table),
                        urgency: Urgency::Fact,
                        reason: BOOKKEEPING.to_owned(),
                    });
                } else {
                    wanted.push(name(table));
                }
            }
        }
        Self { chosen, wanted, left_out }
    }

    /// Fails if a table that `--tables` names is left out. Without that option, reports each table
    /// that is left out.
    fn report_left_out(&self, scope: Scope) -> Result<()> {
        let missing = match scope {
            Scope::StructsAndRoutes => "routes",
            Scope::Structs => "struct",
        };
        for LeftOut { table, urgency, reason } in &self.left_out {
            if self.chosen.contains(table) {
                return Err(
                    failure!("can't serve `{table}`: {reason}").help("remove it from --tables")
                );
            }
            if self.chosen.is_empty() {
                findings::add(*urgency, format!("No {missing} for `{table}`: {reason}"));
            }
        }
        Ok(())
    }
}

/// The files of `src/domain/`, and the tables among them that get routes.
struct Domain {
    files: Files,
    resources: Vec<Resource>,
}

/// The struct of a table in an emitted file.
#[derive(Default)]
struct RowStruct {
    /// The path of the struct, from `crate`.
    path: String,
    fields: Vec<Field>,
}

/// Returns a CRUD service for the tables of a database.
pub(super) fn application(url: &str, arguments: &New, names: &Names) -> Result<Application> {
    generate(url, arguments, names, Scope::StructsAndRoutes)
}

/// Returns only the structs and the settings for the tables of a database.
pub(super) fn domain(url: &str, arguments: &New, names: &Names) -> Result<Application> {
    generate(url, arguments, names, Scope::Structs)
}

/// Whether a database has no tables. False for a text that is no valid URL.
pub(super) fn is_empty(url: &str) -> Result<bool> {
    let Ok((target, _)) = doudou_connect::Target::parse(url) else { return Ok(false) };
    let mut source = source::ReadOnlyConnection::open(&target)?;
    let is_empty = source.is_empty()?;
    source.close()?;
    Ok(is_empty)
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

/// Returns the line of the manifest that makes a sync ignore the bookkeeping among `tables`, or an
/// empty string if there is none.
fn ignored_tables(tables: &[Table]) -> String {
    let names: Vec<_> = tables
        .iter()
        .filter(|table| is_bookkeeping(table))
        .map(|table| quoted(&name(table)))
        .collect();
    if names.is_empty() {
        return String::new();
    }
    format!("ignore-tables = [{}]\n", names.join(", "))
}

/// Returns the lines of the manifest that remember the options for a later `doudou crud`, or an
/// empty string if there are none.
fn remembered_options(options: &Conventions) -> String {
    let settings = options.settings();
    if settings.is_empty() {
        return String::new();
    }
    let mut lines = "# The options of `doudou crud`.\n".to_owned();
    for (key, value) in settings {
        lines += &format!("{key} = {value}\n");
    }
    lines
}

/// Generates the code and the settings for the tables of a database, and prints what it finds.
/// Reads the database without changing it.
fn generate(url: &str, arguments: &New, names: &Names, scope: Scope) -> Result<Application> {
    let generated = generate_files(url, arguments, names, scope);
    let report = findings::print_short();
    let mut application = generated?;
    if let Some(report) = report {
        output::line(format_args!("{} has the full lists", findings::REPORT));
        application.files.insert(findings::REPORT.into(), report);
    }
    Ok(application)
}

fn generate_files(url: &str, arguments: &New, names: &Names, scope: Scope) -> Result<Application> {
    let source::Opened { connection: mut source, project_url, zone_setting } =
        source::open(url, arguments.conventions.local_time)?;
    let Described { mut tables, omitted, approximate } = source.describe("", Mapping::Wide)?;
    let undeclarable: Vec<_> = omitted
        .into_iter()
        .map(|omitted| LeftOut {
            table: omitted.table,
            urgency: Urgency::Missing,
            reason: omitted.reason,
        })
        .collect();

    let mut all_names: Vec<String> = tables.iter().map(name).collect();
    all_names.extend(undeclarable.iter().map(|left_out| left_out.table.clone()));
    let known: Vec<&String> = all_names.iter().collect();
    output::line(format_args!("Found {}", output::count(known.len(), "table")));

    let mut options = arguments.conventions.clone();
    let prefix = omitted_prefix(options.prefix.clone(), &tables);
    // A prefix that was detected is remembered like one that was given.
    if options.prefix.is_none() && !prefix.is_empty() {
        options.prefix = Some(prefix.clone());
    }
    let metadata =
        external_tables(&known) + &ignored_tables(&tables) + &remembered_options(&options);

    let chosen = arguments
        .tables
        .iter()
        .map(|name| find_table(&known, name, &prefix))
        .collect::<Result<Vec<_>>>()?;
    let mut selection = Selection::new(&tables, chosen, undeclarable);
    keep_with_references(&mut tables, &selection.wanted);

    let optional_columns = source.fit(&mut tables, "")?;
    let has_zero_date_defaults = make_zero_date_columns_nullable(&mut tables);
    // How the structs differ from the tables. The text follows "the structs".
    let difference = if has_zero_date_defaults {
        Some("have an `Option` for `NOT NULL` columns with zero dates")
    } else if tables.iter().any(|table| approximate.contains(&table.name)) {
        Some("only approximate the SQLite tables")
    } else {
        None
    };

    let emitted = emit_for_service(&prefix, &with_optional_dates(&tables, &optional_columns));
    let mut features = source.features(&tables);
    options.check(&tables)?;
    let declared_zone = source.zone.clone();
    let confirms_utc = source.confirms_utc;
    let mut recogniser = Recogniser::new(options, Some(source), declared_zone);
    let Domain { mut files, mut resources } =
        annotate_domain(emitted, &tables, scope, &mut selection, &mut recogniser)?;
    selection.report_left_out(scope)?;

    let mut settings = template!("tables/env").to_owned();
    if let Some(zone_name) = &zone_setting {
        settings += &zone::setting(zone_name);
    } else if confirms_utc {
        settings += zone::CONFIRMATION;
    }
    let mut layout_note = String::new();
    if scope == Scope::StructsAndRoutes {
        if resources.is_empty() {
            return Err(failure!("the database has no table that can be served")
                .help("to start without tables, omit --database"));
        }
        findings::add(Urgency::Access, UNPROTECTED.to_owned());
        let layout = Layout::of_new_project(resources.len(), &names.module);
        files.extend(code::service(&mut resources, names, layout));
        if layout == Layout::FilePerTable {
            layout_note = fill(template!("tables/layout.md.in"), &[("module", &names.module)]);
        }
        settings.insert_str(0, LOCAL_ONLY);
    }
    recogniser.finish(&tables.iter().collect::<Vec<_>>())?;

    let sync = if let Some(difference) = difference {
        findings::note(format!(
            "the structs {difference}: change tables with SQL, not with `doudou ddl sync`"
        ));
        format!("// No `db.release`: the structs {difference}.")
    } else {
        files.insert(".env.prod".into(), CHECK_TABLES.to_owned());
        settings += CHECK_TABLES;
        sync_statement(names)
    };

    let all_code: String = files.values().map(String::as_str).collect();
    let mut dependencies = String::new();
    for (name, entry) in code::crates(&all_code) {
        dependencies += &format!("{name} = {entry}\n");
        // doudou-rt supports this crate's type only with the feature of the same name.
        if name == "bigdecimal" {
            features.push(name);
        }
    }

    files.insert(".env.local".into(), format!("DATABASE_URL={}\n", quoted_url(&project_url)));
    Ok(Application { files, dependencies, features, metadata, settings, sync, layout_note })
}

/// Makes each `NOT NULL` column nullable whose default is a zero date, because only an `Option` can
/// read that. Columns of the primary key stay. Returns whether a column was changed.
fn make_zero_date_columns_nullable(tables: &mut [Table]) -> bool {
    let mut has_changed = false;
    for Table { columns, primary_key, .. } in tables {
        for column in columns {
            let is_key = primary_key.iter().flat_map(Index::columns).any(|key| key == column.name);
            if !is_key && !column.nullable && defaults_to_zero_date(column) {
                column.nullable = true;
                has_changed = true;
            }
        }
    }
    has_changed
}

/// [Annotates](annotate) the `emitted` files. If routes are generated, it also describes each wanted
/// table as a resource, or adds it to those that `selection` leaves out.
fn annotate_domain(
    emitted: Vec<File>,
    tables: &[Table],
    scope: Scope,
    selection: &mut Selection,
    recogniser: &mut Recogniser,
) -> Result<Domain> {
    let mut files = Files::new();
    let mut resources: Vec<Resource> = Vec::new();
    for (position, mut file) in emitted.into_iter().enumerate() {
        let path = format!("src/domain/{}", file.name);
        // The first files are those of the tables, in the same order.
        let Some(table) = tables.get(position) else {
            annotate(&mut file, None, &[])?;
            files.insert(path, file.text);
            continue;
        };

        // If the form of a soft delete is unknown, the table gets a struct without it, and no routes.
        let markers = recogniser.markers(table);
        let row = annotate(&mut file, Some(table), markers.as_deref().unwrap_or_default())?;
        files.insert(path, file.text);
        warn_of_tenants(table);

        // A table that isn't wanted is here because a wanted one refers to it.
        if scope == Scope::Structs || !selection.wanted.contains(&name(table)) {
            if let Err(reason) = markers {
                warn_of_marker(table, &reason);
            }
            continue;
        }

        let route = route_name(&file.name, &resources);
        let is_taken = |module: &str| resources.iter().any(|other| other.module == module);
        let secret_key = row.fields.iter().find(|field| field.is_secret_key);
        let checked = secret_key.map_or(markers, |field| Err(field.secret_key_refusal()));
        match checked.and_then(|_| Resource::new(table, route, row.path, row.fields, is_taken)) {
            Ok(mut resource) => {
                recogniser.stamp(table, &mut resource);
                // This lets the generated test compare whole rows.
                resource.parts.push("comparable");
                resources.push(resource);
            }
            Err(reason) => {
                selection.left_out.push(LeftOut {
                    table: name(table),
                    urgency: Urgency::Missing,
                    reason: reason.message,
                });
            }
        }
    }
    Ok(Domain { files, resources })
}

/// Derives a table's name in routes from the name of its file. None of `resources` has that name.
fn route_name(file_name: &str, resources: &[Resource]) -> String {
    let mut route = file_name.trim_end_matches(".rs").trim_end_matches('_').to_owned();
    while resources.iter().any(|other| other.name == route) {
        route += "_table";
    }
    route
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

/// Returns the table prefix that structs and routes omit, and reports it. It is the `given` one, or
/// else the one that all tables share, or else empty.
fn omitted_prefix(given: Option<String>, tables: &[Table]) -> String {
    let prefix = given.unwrap_or_else(|| {
        let names: Vec<&str> = tables
            .iter()
            .filter(|table| !is_bookkeeping(table))
            .map(|table| &*table.name)
            .collect();
        shared_prefix(&names).unwrap_or_default()
    });
    if !prefix.is_empty() {
        output::line(format_args!(
            "Table prefix `{prefix}`: structs and routes omit it; it needs no DB_PREFIX or `--pre`"
        ));
    }
    prefix
}

/// Adds the attributes of serde and of the soft delete to an emitted file, and returns the struct of
/// `table`. For a file without a table, such as that of an enum, the result is empty.
fn annotate(file: &mut File, table: Option<&Table>, markers: &[Marker]) -> Result<RowStruct> {
    let mut row = RowStruct::default();
    let mut insertions = Insertions::new();
    for item in syn::parse_file(&file.text).context(&file.name)?.items {
        if let (Item::Struct(item), Some(table)) = (&item, table) {
            row.path = format!("crate::domain::{}", item.ident);
            for (written, column) in item.fields.iter().zip(&table.columns) {
                let position = row.fields.len();
                let marker = markers.iter().find(|marker| marker.position == position);
                row.fields.push(annotate_field(written, column, table, marker, &mut insertions));
            }
        }
        insertions.extend(attributes::serde(&item, &row.fields, None, |_| false));
    }

    // Inserting from the end keeps the earlier offsets valid.
    insertions.sort();
    for (offset, text) in insertions.iter().rev() {
        file.text.insert_str(*offset, text);
    }
    Ok(row)
}

/// Describes the emitted field of a column, and adds the `#[dd(…)]` attributes that it lacks to
/// `insertions`. `marker` is set if a soft delete writes the column.
fn annotate_field(
    written: &syn::Field,
    column: &Column,
    table: &Table,
    marker: Option<&Marker>,
    insertions: &mut Insertions,
) -> Field {
    let written_type = written.ty.to_token_stream().to_string().replace(' ', "");
    // Such a field was emitted as an `Option` because of `with_optional_dates`.
    let has_zero_dates = !column.nullable && is_date(column) && written_type.starts_with("Option<");
    if has_zero_dates {
        insertions.push(attributes::above(&written.vis, "#[dd(not_null)]"));
    }

    // If the column has an enum, its name is the innermost one, as in `Option<Vec<Mood>>`.
    let enum_name = written_type.rsplit('<').next().unwrap_or_default().trim_end_matches('>');
    let inner_type = type_path(&column.ty, &format!("crate::domain::{enum_name}"));
    let is_option = column.nullable || has_zero_dates;
    let ty = if is_option { format!("Option<{inner_type}>") } else { inner_type };
    let mut field = Field::new(written.ident.to_token_stream().to_string(), &ty, column, table);

    if let Some(marker) = marker {
        field.role = if marker.is_deleted { Role::Deleted } else { Role::Ordinary };
        field.is_set_on_delete = true;
        marker.report(table);
        insertions.push(attributes::above(&written.vis, &marker.attribute()));
    }
    field
}

/// Returns the name by which `--tables` chooses a table: `users` or `auth.users`.
fn name(table: &Table) -> String {
    table.full_name().to_string()
}

/// Returns a table's name as the database spells it. `name` may lack the `prefix`.
fn find_table(known: &[&String], name: &str, prefix: &str) -> Result<String> {
    let name = name.trim();
    let found = spelling_of(known, name).or_else(|| spelling_of(known, &format!("{prefix}{name}")));
    found.ok_or_else(|| {
        failure!("the database has no table `{name}`")
            .help(format!("it has: {}", output::list(known)))
    })
}

/// Returns the known name that equals `name` in any letter case. If several do, only the exact
/// spelling counts.
fn spelling_of(known: &[&String], name: &str) -> Option<String> {
    let candidates: Vec<&String> =
        known.iter().copied().filter(|candidate| same_name(candidate, name)).collect();
    if let [only] = candidates[..] {
        return Some(only.clone());
    }
    known.iter().copied().find(|candidate| candidate.as_str() == name).cloned()
}

/// Removes all tables but the wanted ones, their parents and the targets of their foreign keys.
fn keep_with_references(tables: &mut Vec<Table>, wanted: &[String]) {
    let by_name: HashMap<_, _> = tables.iter().map(|table| (name(table), table)).collect();
    let mut kept = BTreeSet::new();
    let mut pending = wanted.to_vec();
    while let Some(next) = pending.pop() {
        let Some(table) = by_name.get(&next) else { continue };
        let is_first_visit = kept.insert(next);
        if !is_first_visit {
            continue;
        }
        pending.extend(table.inherits.iter().map(ToString::to_string));
        if let Some((parent, _)) = &table.partition_of {
            pending.push(parent.to_string());
        }
        pending.extend(table.foreign_keys.iter().map(|key| key.parent.to_string()));
    }
    tables.retain(|table| kept.contains(&name(table)));
}
