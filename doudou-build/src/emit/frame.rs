//! The parts of a generated file around the service's code: header, errors and lint levels.
//!
//! Errors are calls of macros, one on each line. After `cargo::error=`, cargo would not report
//! `OUT_DIR`, and an editor would lose all generated code.

use crate::diagnostics::report::Report;
use crate::diagnostics::{Diagnostic, Diagnostics};
use crate::write::HEADER;

const ERROR: &str = "::core::compile_error!(";

/// The start of a call of the macro that prints a [`Report`].
const MARK: &str = "::__report_error!(";

/// Returns the first line of a generated file.
pub(crate) fn header(source: &str) -> String {
    let version = env!("CARGO_PKG_VERSION");
    format!("{HEADER}{version} from {source}. Changes here are lost.\n")
}

/// Returns code that fails the build with a short message.
#[must_use]
pub fn error(message: &str) -> String {
    format!("{ERROR}{message:?});\n")
}

/// Returns code that has rustc report an error at the user's own line. It doesn't fail the build:
/// [`error_count`] does. `runtime` is the path of the module that has the macro.
#[must_use]
pub fn marked_error(runtime: &str, diagnostics: &Diagnostics, error: &Diagnostic) -> String {
    format!("{runtime}{MARK}{:?});\n", Report::new(diagnostics, error).encode())
}

/// Returns code that fails the build if there are errors, and says in which files they are reported.
/// `product` says what can't be generated.
#[must_use]
pub fn error_count(product: &str, diagnostics: &Diagnostics) -> String {
    let files = diagnostics.for_build().map(|error| error.primary.0.file);
    let mut files: Vec<&str> = files.map(|file| diagnostics.sources.name(file)).collect();
    let errors = match files.len() {
        0 => return String::new(),
        1 => "the error".to_owned(),
        count => format!("the {count} errors"),
    };
    files.dedup();
    error(&format!("can't generate {product}: fix {errors} in {}", files.join(", ")))
}

/// Returns code that fails the build because a file can't be parsed. rustc normally rejects that file
/// too, but incomplete code must never build.
#[must_use]
pub fn unreadable(product: &str, diagnostics: &Diagnostics, cause: &Diagnostic) -> String {
    let at = diagnostics.locate(cause.primary.0);
    error(&format!("can't generate {product}: {at}: {}", cause.message))
}

/// Removes the errors from an earlier output, because they may be outdated.
#[must_use]
pub fn without_errors(text: &str) -> String {
    let is_error = |line: &&str| line.starts_with(ERROR) || line.contains(MARK);
    text.split_inclusive('\n').filter(|line| !is_error(line)).collect()
}

/// Makes generated code refer to the runtime by the name that Cargo.toml gives it.
pub(crate) fn rename_runtime(text: &str, name: &str) -> String {
    text.replace("::doudou_rt::", &format!("::{name}::"))
}

/// Replaces the list of each `#[allow(…)]` with the lints that `allowed` returns for it.
pub(crate) fn narrow_allowances(text: &str, allowed: impl Fn(&str) -> Vec<String>) -> String {
    let mut narrowed = String::new();
    for line in text.split_inclusive('\n') {
        let wanted =
            line.trim_ascii().strip_prefix("#[allow(").and_then(|rest| rest.strip_suffix(")]"));
        let Some(wanted) = wanted else {
            narrowed.push_str(line);
            continue;
        };
        let lints = allowed(wanted);
        if !lints.is_empty() {
            narrowed.push_str(&line.replace(wanted, &lints.join(", ")));
        }
    }
    narrowed
}

/// Allows lints on each top-level item. An inner attribute would break `include!`.
pub(crate) fn allow_on_items(text: &str, lints: &[String]) -> String {
    if lints.is_empty() {
        return text.to_owned();
    }
    let rows: String = lints.chunks(2).map(|row| format!("    {},\n", row.join(", "))).collect();
    let attribute = format!("#[allow(\n{rows})]\n");

    let mut annotated = String::new();
    for line in text.split_inclusive('\n') {
        if starts_top_level_item(line) {
            annotated.push_str(&attribute);
        }
        annotated.push_str(line);
    }
    annotated
}

/// Whether a line has an item's keyword without indentation.
fn starts_top_level_item(line: &str) -> bool {
    const KEYWORDS: [&str; 10] =
        ["async ", "const ", "enum ", "fn ", "impl", "mod ", "pub ", "static ", "struct ", "use "];
    KEYWORDS.iter().any(|keyword| line.starts_with(keyword))
}
