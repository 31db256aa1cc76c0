//! The settings of a domain in its package's `Cargo.toml`.

use std::path::{Path, PathBuf};

use doudou_build::syntax::{
    Lints, Modules, dependency_features, dependency_names, package_settings,
};
use doudou_build::{Diagnostic, Span};
use doudou_model::Kind;
use doudou_model::mysql::model::Mapping;

use super::files::package_of;

const WIDE_COLUMNS: &str = "wide-columns";
const DISTRIBUTE_TENANTS: &str = "distribute-tenants";
const IGNORE_TABLES: &str = "ignore-tables";
/// The key for the tables that another program owns.
pub const EXTERNAL_TABLES: &str = "external-tables";
/// The key that remembers `--deleted` for `doudou crud`, which checks its value.
pub const CRUD_DELETED: &str = "crud-deleted";
/// Like [`CRUD_DELETED`], for `--live`.
pub const CRUD_LIVE: &str = "crud-live";
/// Like [`CRUD_DELETED`], for `--prefix`.
pub const CRUD_PREFIX: &str = "crud-prefix";
/// The key that remembers `--jackson` for `doudou import`, which checks its value.
pub const IMPORT_JACKSON: &str = "import-jackson";
/// The setting in which `doudou import` keeps its `--token-header`.
pub const IMPORT_TOKEN_HEADER: &str = "import-token-header";

/// Returns the names that the domain's package gives to the crates that export `Table`.
pub(super) fn derive_crates(domain: &Path) -> Vec<String> {
    dependency_names(&package_of(domain), &["doudou-rt", "doudou-ddl", "doudou-macros"])
}

/// Returns the name of doudou-rt in the code of a domain, if its package depends on that.
pub fn runtime_name(domain: &Path) -> Option<String> {
    dependency_names(&package_of(domain), &["doudou-rt"]).pop()
}

/// Whether the package of a domain, or of one of its files, depends on a crate.
pub fn depends_on(domain: &Path, name: &str) -> bool {
    !dependency_names(&package_of(domain), &[name]).is_empty()
}

/// Returns the database by whose rules the build checks the domain.
#[doc(hidden)]
#[must_use]
pub fn database(domain: &Path) -> Kind {
    Kind::of_features(enabled_features(domain))
}

/// Whether the package of a domain can use a database that rounds decimals.
pub(crate) fn rounds_decimals(domain: &Path) -> bool {
    Kind::any_rounds_decimals(enabled_features(domain))
}

/// Returns a test for the features of doudou-rt that the package of a domain enables.
fn enabled_features(domain: &Path) -> impl Fn(&str) -> bool {
    let package = package_of(domain);
    let mut features = dependency_features(&package, "doudou-rt");
    features.extend(
        dependency_features(&package, "doudou-db").iter().map(|feature| format!("db-{feature}")),
    );
    move |name| features.iter().any(|feature| feature == name)
}

/// Whether the package of a domain enables doudou-rt's feature `jobs`, and so needs their tables.
#[doc(hidden)]
#[must_use]
pub fn has_jobs(domain: &Path) -> bool {
    has_feature(domain, "jobs") || has_logins(domain) || has_topics(domain)
}

/// Whether the package of a domain enables doudou-rt's feature `logins` or `quotas`. They share a
/// table, and include `jobs`.
#[doc(hidden)]
#[must_use]
pub fn has_logins(domain: &Path) -> bool {
    has_feature(domain, "logins") || has_feature(domain, "quotas")
}

/// Whether the package of a domain enables doudou-rt's feature `topics`, which includes `jobs`.
#[doc(hidden)]
#[must_use]
pub fn has_topics(domain: &Path) -> bool {
    has_feature(domain, "topics")
}

fn has_feature(domain: &Path, name: &str) -> bool {
    dependency_features(&package_of(domain), "doudou-rt").iter().any(|feature| feature == name)
}

/// Returns the mapping that the domain's package chooses.
pub fn mapping(domain: &Path) -> Mapping {
    if has_wide_columns(domain) { Mapping::Wide } else { Mapping::Narrow }
}

/// Whether the package of a domain has wide columns: unless it sets `wide-columns = false`. The
/// domain need not exist.
#[must_use]
pub fn has_wide_columns(domain: &Path) -> bool {
    wide_columns(domain).unwrap_or(true)
}

/// Returns the value of `wide-columns` in the package of a domain, if it has that line.
pub(super) fn wide_columns(domain: &Path) -> Option<bool> {
    flag(domain, WIDE_COLUMNS)
}

/// Whether the package of a domain forbids a lint of rustdoc.
pub(super) fn forbids_doc_lints(domain: &Path) -> bool {
    const GROUP: &str = "rustdoc::all";
    Lints::read(&package_of(domain), domain, &[]).allowed(GROUP) != [GROUP]
}

/// Whether the package of a domain sets `distribute-tenants = true`.
pub(super) fn distributes_tenants(domain: &Path) -> bool {
    flag(domain, DISTRIBUTE_TENANTS) == Some(true)
}

fn flag(domain: &Path, name: &str) -> Option<bool> {
    let settings = package_settings(&package_of(domain));
    settings.iter().find(|(key, _)| key == name).map(|(_, value)| value == "true")
}

/// Returns the patterns of `ignore-tables` in the package of a domain. The domain need not exist.
#[must_use]
pub fn ignored_tables(domain: &Path) -> Vec<String> {
    list(domain, IGNORE_TABLES)
}

/// Returns the patterns of `external-tables` in the package of a domain.
#[must_use]
pub fn external_tables(domain: &Path) -> Vec<String> {
    list(domain, EXTERNAL_TABLES)
}

fn list(domain: &Path, name: &str) -> Vec<String> {
    let settings = package_settings(&package_of(domain)).into_iter();
    settings.filter(|(key, _)| key == name).map(|(_, value)| value).collect()
}

/// Returns the path of the manifest of a domain's package.
#[must_use]
pub fn manifest_path(domain: &Path) -> PathBuf {
    package_of(domain).join("Cargo.toml")
}

/// Reports invalid settings, and records the manifest as an input of the build script.
pub(super) fn check(domain: &Path, modules: &mut Modules) {
    let package = package_of(domain);
    if modules.sources.read(&package.join("Cargo.toml")).is_err() {
        return;
    }

    for (key, value) in package_settings(&package) {
        let Some(span) = modules.sources.setting(&package, &key) else { continue };
        modules.diagnostics.extend(check_setting(&key, &value, span));
    }
}

/// Returns the error or the warning for a setting, if it has one. A list is checked item by item.
fn check_setting(key: &str, value: &str, span: Span) -> Option<Diagnostic> {
    let is_bool = matches!(value, "true" | "false");
    match key {
        WIDE_COLUMNS | DISTRIBUTE_TENANTS => {
            if is_bool {
                return None;
            }
            let error = Diagnostic::error(format!("`{key}` is `{value}`"), span, "");
            Some(error.with_help("write `true` or `false`"))
        }
        IGNORE_TABLES | EXTERNAL_TABLES => {
            // These characters suggest `LIKE`, a regular expression, or several names in one text.
            let has_other_syntax = value.contains(['%', '?', '^', '|', '[', ',']);
            if has_other_syntax || (key == EXTERNAL_TABLES && is_bool) {
                let message = format!("`{value}` is no pattern for `{key}`");
                let help = "write a list of names in which `*` stands for any text: `[\"old_*\"]`";
                return Some(Diagnostic::error(message, span, "").with_help(help));
            }
            None
        }
        // The commands that read these settings check them.
        CRUD_DELETED | CRUD_LIVE | CRUD_PREFIX | IMPORT_JACKSON | IMPORT_TOKEN_HEADER => None,
        _ => Some(unknown_setting(key, span)),
    }
}

/// Reports an unknown key. That is a warning, unless the key resembles one that protects tables.
fn unknown_setting(key: &str, span: Span) -> Diagnostic {
    let message = format!("unknown setting `{key}`");
    // After a mere warning, `--prune` would drop the tables.
    if key.starts_with("ignore") && key.contains("table") {
        return Diagnostic::error(message, span, "").with_help(format!("write `{IGNORE_TABLES}`"));
    }
    // After a mere warning, a sync would alter them.
    if key.starts_with("extern") && key.contains("table") {
        return Diagnostic::error(message, span, "")
            .with_help(format!("write `{EXTERNAL_TABLES}`"));
    }

    let message = format!(
        "{message}: the settings are `{CRUD_DELETED}`, `{CRUD_LIVE}`, `{CRUD_PREFIX}`, \
         `{DISTRIBUTE_TENANTS}`, `{EXTERNAL_TABLES}`, `{IGNORE_TABLES}`, \
         `{IMPORT_JACKSON}`, `{IMPORT_TOKEN_HEADER}` and `{WIDE_COLUMNS}`"
    );
    Diagnostic::warning(message, span, "")
}
