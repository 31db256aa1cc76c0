//! Parses the structs of a domain into the tables that they declare.
//!
//! ```
//! # use doudou_ddl_codegen as doudou_ddl;
//! # fn main() -> Result<(), Box<dyn std::error::Error>> {
//! # let file = std::env::temp_dir().join(format!("doudou-parse-{}.rs", std::process::id()));
//! # std::fs::write(&file, r#"
//! /// Accounts.
//! #[derive(Table)]
//! pub struct User {
//!     #[dd(pk, auto)]
//!     pub id: u64,
//!     #[dd(unique, type = "varchar(64)")]
//!     pub email: String,
//!     pub nick: Option<String>,
//! }
//! # "#)?;
//! let parsed = doudou_ddl::parse(&file, "app_")?;
//! # std::fs::remove_file(&file)?;
//! assert!(!parsed.diagnostics.has_errors(), "{}", parsed.diagnostics);
//! let user = parsed.schema.table("app_user").ok_or("no such table")?;
//! assert_eq!(user.comment, "Accounts.");
//! assert!(user.column("nick").is_some_and(|nick| nick.nullable));
//! # Ok(())
//! # }
//! ```
//!
//! A column has the name of its field, after `#[sqlx(rename)]` and `#[sqlx(rename_all)]`, because
//! sqlx reads it by that name. The column type follows from the field type:
//!
//! | Rust | MySQL |
//! |---|---|
//! | `bool` | `tinyint(1)` |
//! | `i8` to `i64`, `u8` to `u64` | `tinyint` to `bigint`, unsigned for `u…` |
//! | `f32`, `f64` | `float`, `double` |
//! | `String`, `char`, `Vec<u8>` | `varchar(255)`, `char(1)`, `blob` |
//! | `rust_decimal::Decimal` | `decimal(18,4)` |
//! | `NaiveDate`, `NaiveTime`, `TimeDelta`, `NaiveDateTime`, `DateTime<Utc>`, and time's | `date`, `time(6)`, `time(6)`, `datetime(6)`, `datetime(6)` |
//! | `Uuid` | `binary(16)` |
//! | `IpAddr` | `varchar(45)` |
//! | `serde_json::Value`, `Json<T>`, `#[sqlx(json)]`, any other `Vec<T>` | `json` |
//! | an enum of the domain | `enum('…')`, or the integer of its `#[repr]` |
//! | a struct of the domain with `#[sqlx(transparent)]` | what it holds |
//! | anything else | what `#[dd(type = "…")]` says |
//!
//! `CURRENT_TIMESTAMP` without a precision has that of its column.
//!
//! With `wide-columns = false` under `[package.metadata.doudou]` in `Cargo.toml`, a `Decimal` is
//! `decimal(6,2)`, a time of day or a duration is `time`, a `NaiveDateTime` is `datetime`, and a
//! `DateTime<Utc>` is `timestamp`.
//!
//! Only `Option` fields are nullable. Doc comments become SQL comments.
//!
//! # Conditional code
//!
//! - The program `doudou-ddl` evaluates `#[cfg]` and `#[cfg_attr]` for this machine's system and
//!   processor, with the package's default features. Another feature counts as off, with a warning
//!   until you set `CARGO_FEATURE_<NAME>` to 1 or 0. Set these as the service is built: its tables
//!   follow its own features. An option that only a build knows, such as `debug_assertions`, counts
//!   as off, with a warning.
//! - A feature that guards a type's derive of `Table`, `FromRow`, `Type` or `Value` counts as on in
//!   each `cfg_attr` of that type, so that its table is never pruned by mistake. A file's `#![cfg]`
//!   with an unknown option counts as true.

#[doc(hidden)]
pub mod bindings;
mod cascades;
mod definition;
mod distribution;
mod draft;
mod field;
mod files;
mod fills;
mod index;
mod key_part;
mod keys;
mod manifest;
mod names;
mod problem;
mod reader;
mod reference;
mod registry;
mod relations;
mod resolve;
mod settings;
mod spans;
mod sqlx;
#[cfg(feature = "commands")]
mod stored;
mod syntax;
mod table;
#[doc(hidden)]
pub mod tenants;
mod types;
mod unnamed;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

pub use doudou_build::{Diagnostic, Diagnostics, Severity};
pub use files::ParseError;
#[doc(hidden)]
pub use manifest::{
    CRUD_DELETED, CRUD_LIVE, CRUD_PREFIX, EXTERNAL_TABLES, IMPORT_JACKSON, IMPORT_TOKEN_HEADER,
    depends_on, external_tables, manifest_path, mapping, runtime_name,
};
pub use manifest::{database, has_jobs, has_logins, has_topics, has_wide_columns, ignored_tables};
pub use names::{column_name, snake_case};
#[doc(inline)]
pub use registry::{ATTRIBUTES, AttributeSpec, Target, attributes_table};

#[cfg(feature = "commands")]
#[doc(hidden)]
pub use stored::StoredTypes;
#[doc(hidden)]
pub use types::enum_type_name;

use doudou_model::declared::Schema;
use doudou_model::parallel;
use doudou_model::{Kind, declared};
use draft::Draft;
use problem::Problem;
use reader::{Reader, Struct};

/// The result of parsing a domain.
#[derive(Debug, Default)]
pub struct Parsed {
    /// The declared tables. Complete only if there are no errors.
    pub schema: Schema,
    /// Source location of each table's struct, such as `src/domain/user.rs:12:12`.
    pub places: BTreeMap<String, String>,
    /// All errors and warnings.
    pub diagnostics: Diagnostics,
    /// Position of each table's struct, for editing it.
    #[doc(hidden)]
    pub sites: BTreeMap<String, Site>,
    /// The files that were read.
    #[doc(hidden)]
    pub files: Vec<PathBuf>,
}

/// The position of a struct in its source file.
#[derive(Debug)]
#[doc(hidden)]
pub struct Site {
    /// The source file.
    pub file: PathBuf,
    /// Byte offset of the struct's name.
    pub at: usize,
    /// The struct's name.
    pub ident: String,
    /// Pairs of field name (without `r#`) and column name. Embedded fields are omitted.
    pub fields: Vec<(String, String)>,
    /// Whether the struct has `shared`.
    pub is_shared: bool,
    /// Whether one of its fields has `deleted`, also in an embedded struct.
    pub has_soft_delete: bool,
}

impl Site {
    /// Describes the struct of a draft, whose name is at byte `at` of `file`.
    fn new(structure: &Struct, draft: &Draft, file: PathBuf, at: usize) -> Self {
        let fields = structure
            .columns()
            .map(|(field, column)| (field.to_owned(), column.to_owned()))
            .collect();
        // Unlike the struct, the draft also has the columns of embedded structs.
        let has_soft_delete =
            draft.spans.columns.iter().any(|spans| spans.get("deleted").is_some());
        Self {
            file,
            at,
            ident: structure.ident.clone(),
            fields,
            is_shared: structure.settings.is_shared,
            has_soft_delete,
        }
    }
}

/// Checks the drafts against the rules of a database, and moves their tables out of them.
///
/// `rounds_decimals` says whether the domain may run on a database that rounds a decimal without a
/// stated type.
fn check(
    drafts: &mut [Draft],
    kind: Kind,
    rounds_decimals: bool,
    problems: &mut Vec<Problem>,
) -> Vec<declared::Table> {
    tenants::check(drafts, kind, problems);
    distribution::check(drafts, problems);
    fills::check(drafts, kind, problems);
    cascades::check(drafts, problems);
    for draft in &*drafts {
        warn_about_columns(draft, kind, rounds_decimals, problems);
    }

    let tables: Vec<_> = drafts.iter_mut().map(|draft| std::mem::take(&mut draft.table)).collect();
    let findings = kind.check(&tables);
    problems.extend(draft::locate_findings(findings, drafts));
    tables
}

/// Warns of each decimal column that rounds to two places, and of each renamed enum variant whose
/// stored rows no migration changes.
fn warn_about_columns(
    draft: &Draft,
    kind: Kind,
    rounds_decimals: bool,
    problems: &mut Vec<Problem>,
) {
    let table = &draft.table;
    let has_narrow_decimals = rounds_decimals && !table.has_wide_columns() && !table.is_view;
    for (column, spans) in table.columns.iter().zip(&draft.spans.columns) {
        if has_narrow_decimals && column.ty == declared::Type::Decimal && column.sql_type.is_none()
        {
            let message = format!(
                "`{}` is a `decimal(6,2)`, which rounds 0.075 to 0.08; state its digits with \
                 `#[dd(type = \"decimal(19,4)\")]`, or set `wide-columns = true` under \
                 `[package.metadata.doudou]`",
                column.name
            );
            problems.push(Problem::warning(spans.whole, message));
        }
        if !column.renamed_labels.is_empty() && !kind.stores_labels(column) {
            let message = format!(
                "`{}` is no enum in the database, so a variant's `rename_from` doesn't change its rows",
                column.name
            );
            let help = "update them in a step of the release";
            problems.push(Problem::warning(spans.whole, message).help(help));
        }
    }
}

/// Reads the tables that the structs of a domain declare.
///
/// `domain` is a single file or a folder. If the folder has a `mod.rs`, or a file of the same name
/// beside it, the module tree is read as rustc reads it, and a file without a `mod` declaration
/// causes a warning. Otherwise every file of the folder is read.
///
/// Each struct that derives `Table` is a table. Its name is `prefix` plus the struct name in snake
/// case, or plus `#[dd(name = "…")]`. [`ATTRIBUTES`] lists the attributes. Errors in the structs
/// are collected in [`Parsed::diagnostics`]. They include what MySQL can't hold.
///
/// # Errors
///
/// There is no such folder or file, or it can't be read.
pub fn parse(domain: &Path, prefix: &str) -> Result<Parsed, ParseError> {
    declare(domain, prefix, Kind::MySql)
}

/// Like [`parse`], with the rules of any database.
///
/// A table with a namespace is `namespace.name` in [`Parsed::places`].
#[doc(hidden)]
pub fn declare(domain: &Path, prefix: &str, kind: Kind) -> Result<Parsed, ParseError> {
    let mut reader = Reader::new(domain, files::Syntax::Discard)?;
    let structs = reader.tables();
    let mut drafts = table::assemble(&mut reader, &structs, prefix);
    let tables = check(&mut drafts, kind, kind.rounds_decimals(), &mut reader.problems);

    // The block moves the whole reader, so that only `structs` still refers to the structs.
    let Reader { mut modules, problems, .. } = { reader };
    let located_problems = problem::locate_all(problems, &mut modules);

    // These lists have the same order as `structs`, `drafts` and `tables`.
    let names: Vec<_> = tables.iter().map(|table| table.full_name().to_string()).collect();
    let spans: Vec<_> =
        structs.iter().map(|(_, structure)| structure.place.locate(&modules)).collect();

    let path_of = |module| modules.sources.path(modules.file(module)).map(Path::to_owned);
    let files: BTreeSet<PathBuf> = modules.ids().filter_map(path_of).collect();
    let mut sites = BTreeMap::new();
    for (index, (_, structure)) in structs.iter().enumerate() {
        let Some(file) = path_of(structure.place.module) else { continue };
        let site = Site::new(structure, &drafts[index], file, spans[index].range().start);
        sites.insert(names[index].clone(), site);
    }
    parallel::discard(structs);

    let reads_zero = collect_reads_zero(&tables, &drafts);
    parallel::discard(drafts);

    let diagnostics = Diagnostics::new(modules.sources, located_problems);
    let mut places = BTreeMap::new();
    for (name, span) in names.into_iter().zip(spans) {
        places.insert(name, diagnostics.locate(span));
    }

    let (tables, views) = declared::split_views(tables);
    let schema = Schema {
        tables,
        views,
        ignored_tables: ignored_tables(domain),
        external_tables: external_tables(domain),
        has_errors: diagnostics.has_errors(),
        reads_zero,
    };
    Ok(Parsed { schema, places, diagnostics, sites, files: files.into_iter().collect() })
}

/// Builds [`Schema::reads_zero`]. `tables` are those that [`check`] took out of `drafts`.
fn collect_reads_zero(
    tables: &[declared::Table],
    drafts: &[Draft],
) -> BTreeMap<(String, String), bool> {
    let mut by_column = BTreeMap::new();
    for (table, draft) in tables.iter().zip(drafts) {
        for (column, reads_zero) in table.columns.iter().zip(&draft.reads_zero) {
            if let Some(reads_zero) = *reads_zero {
                by_column.insert((table.full_name().to_string(), column.name.clone()), reads_zero);
            }
        }
    }
    by_column
}
