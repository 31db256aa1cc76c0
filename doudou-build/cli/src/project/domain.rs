//! Finds the structs of a package's tables.

use std::fs;
use std::path::{Path, PathBuf};

use doudou_build::tooling::OtherPackage;
use regex::Regex;

/// Returns the arguments of `doudou_ddl::compile` in a package's build script.
pub(crate) fn domains(package: &Path) -> Vec<PathBuf> {
    let script =
        OtherPackage::read(package).and_then(|package| fs::read_to_string(package.script().0).ok());
    let script = script.unwrap_or_default();
    // As tokens, the script has no comments.
    let code = script.parse::<proc_macro2::TokenStream>().unwrap_or_default().to_string();
    let call =
        Regex::new(r#"doudou_ddl\s*::\s*compile\s*\(\s*"([^"]*)""#).expect("the pattern is valid");
    call.captures_iter(&code).map(|found| found[1].into()).collect()
}
