//! Finds the structs of a package's tables.

use std::fs;
use std::path::{Path, PathBuf};

use doudou_build::tooling::OtherPackage;
use doudou_ddl::parse::bindings;
use regex::Regex;

/// Returns the arguments of `doudou_ddl::compile` in a package's build script.
pub(crate) fn domains(package: &Path) -> Vec<PathBuf> {
    let Some(package) = OtherPackage::read(package) else { return Vec::new() };
    let (script_path, _) = package.script();
    let script = fs::read_to_string(script_path).unwrap_or_default();
    // As tokens, the script has no comments.
    let code = script.parse::<proc_macro2::TokenStream>().unwrap_or_default().to_string();
    let call =
        Regex::new(r#"doudou_ddl\s*::\s*compile\s*\(\s*"([^"]*)""#).expect("the pattern is valid");
    call.captures_iter(&code).map(|captures| captures[1].into()).collect()
}

/// Returns the file or folder that an argument of `doudou_ddl::compile` means.
pub(crate) fn domain_path(package: &Path, given: &Path) -> PathBuf {
    let in_src = package.join("src").join(given);
    let is_in_src = in_src.exists() || in_src.with_extension("rs").exists();
    if is_in_src { in_src } else { package.join(given) }
}

/// Returns the names of the modules that the ORM generates for a package's tables. The build
/// reports a domain that can't be read.
pub(crate) fn table_modules(package: &Path) -> Vec<String> {
    let mut modules = Vec::new();
    for given in domains(package) {
        if let Ok(parsed) = bindings::read(&domain_path(package, &given)) {
            modules.extend(parsed.tables.into_iter().map(|table| table.module));
        }
    }
    modules
}
