//! Generates the ORM of a domain from a build script.

mod placeholder;
mod references;
mod schema;
mod struct_paths;
mod table;
mod value;

use std::fmt::Write as _;
use std::panic::Location;
use std::path::{Path, PathBuf};

use doudou_build::Reporter;
use doudou_build::syntax::{Code, frame, script_error, write_if_changed};
use doudou_text::stack;

use crate::parse::bindings::{self, Bindings};
use crate::parse::{Diagnostics, ParseError};
use table::Mention;

/// Generates the ORM for the structs of a domain. Call it from `build.rs`.
///
/// `domain` is a folder or a file, relative to `src/` or else to the package. The code is written
/// to `OUT_DIR`, where `doudou_rt::include_tables!` finds it by the last part of the path.
///
/// ```no_run
/// # use doudou_ddl_codegen as doudou_ddl;
/// doudou_ddl::compile("domain");
/// ```
///
/// An error fails the build of the package, and is underlined in its file. This function never panics.
#[track_caller]
#[allow(clippy::print_stdout, reason = "cargo reads a build script's standard output")]
pub fn compile(domain: impl AsRef<Path>) {
    let package = std::env::var_os("CARGO_MANIFEST_DIR").map(PathBuf::from);
    let out = std::env::var_os("OUT_DIR").map(PathBuf::from);
    if let (Some(package), Some(out)) = (package, out) {
        let (domain, call) = (domain.as_ref(), Location::caller());
        print!("{}", stack::with_usual_size(|| run(&package, domain, &out, call)));
    } else {
        println!("cargo::error=OUT_DIR is not set; call doudou_ddl::compile from build.rs");
    }
}

/// Writes the generated file into the folder `out`, and returns the instructions for cargo.
/// `call` is the line of the build script that asks for that.
fn run(package: &Path, domain: &Path, out: &Path, call: &Location<'_>) -> String {
    let in_src = package.join("src").join(domain);
    let in_package = package.join(domain);
    let read = match bindings::read(&in_src) {
        Err(ParseError::NotFound { .. }) => bindings::read(&in_package),
        other => other,
    };
    let bindings = match read {
        Ok(bindings) => bindings,
        Err(ParseError::NotFound { .. }) => {
            let message = format!(
                "{} does not exist; create it, or change the argument of doudou_ddl::compile",
                in_src.display()
            );
            return script_error(&message, call);
        }
        Err(error) => return script_error(&error.to_string(), call),
    };

    let mut cargo = String::new();
    // The folder is watched too, because one without `mod.rs` gains tables by new files alone.
    let folder = [in_src, in_package].into_iter().find(|path| path.is_dir());
    for input in bindings.inputs.iter().chain(&folder) {
        let _ = writeln!(cargo, "cargo::rerun-if-changed={}", input.display());
    }
    cargo += &cargo_warnings(&bindings.diagnostics);

    let name = domain.file_stem().unwrap_or_default().display().to_string();
    for (file, text) in files(&bindings, &name, out) {
        if let Err(error) = write_if_changed(&file, text) {
            cargo += &script_error(&format!("cannot write {}: {error}", file.display()), call);
        }
    }
    cargo
}

/// Returns the generated files of the domain `name`, with their paths in `out`.
///
/// rustc reports the errors: after `cargo::error`, editors lose all generated code.
fn files(bindings: &Bindings, name: &str, out: &Path) -> Vec<(PathBuf, String)> {
    let diagnostics = &bindings.diagnostics;
    let file = out.join(format!("{name}.tables.rs"));
    if !diagnostics.has_errors() {
        return vec![(file, generate(bindings))];
    }

    let product = format!("the ORM of `{name}`");
    let is_syntax_error = |found: &&doudou_build::Diagnostic| found.reporter == Reporter::Rustc;
    let mut text = String::new();
    let mut for_compiler = placeholder::write(bindings);
    if let Some(cause) = diagnostics.iter().find(is_syntax_error) {
        // The other errors are mostly consequences of the missing part.
        text += &frame::unreadable(&product, diagnostics, cause);
        // With the last output, an editor keeps the tables of the file that can't be parsed.
        if let Ok(last) = std::fs::read_to_string(&file) {
            return vec![(file, text + &frame::without_errors(&last))];
        }
    } else {
        // Inside the macro below, these keep their order, because `doudou_db` is resolved by then.
        for error in diagnostics.for_build() {
            for_compiler += &frame::marked_error("doudou_db", diagnostics, error);
        }
        for_compiler += &frame::error_count(&product, diagnostics);
    }

    // An editor completes whatever was understood. rustc would find further errors in that code.
    let draft = format!("{name}.draft.rs");
    let _ = writeln!(
        text,
        "doudou_db::if_in_editor! {{ {{\n\
         ::core::include!(::core::concat!(::core::env!(\"OUT_DIR\"), \"/\", {draft:?}));\n\
         }} else {{\n{for_compiler}}} }}"
    );
    vec![(out.join(draft), queries(bindings).into_text()), (file, text)]
}

/// Returns a `cargo::warning` line for each warning.
fn cargo_warnings(diagnostics: &Diagnostics) -> String {
    let mut lines = String::new();
    for warning in diagnostics.warnings_by_cause() {
        let (span, _) = &warning.primary;
        let location = diagnostics.locate(*span);
        let help = warning.help.as_ref().map_or_default(|help| format!(": {help}"));
        let _ = writeln!(lines, "cargo::warning={location}: {}{help}", warning.message);
    }
    lines
}

/// Returns the ORM's code for a domain without errors.
fn generate(bindings: &Bindings) -> String {
    let mut code = queries(bindings);
    schema::write(&mut code, &bindings.tables);
    code.into_text()
}

/// Returns the part of the ORM that a user's code names. The domain may have errors.
fn queries(bindings: &Bindings) -> Code {
    let mut code = Code::default();
    code.push("// Generated by doudou-ddl. Edit the structs, not this file.\n\n");
    write_table_list(&mut code, bindings);

    let structs = struct_paths::collect(&bindings.tables);
    let mention = if bindings.forbids_doc_lints { Mention::Text } else { Mention::Link };
    // The rows of a partition without fields are read through its parent.
    for table in bindings.tables.iter().filter(|table| !table.fields.is_empty()) {
        table::write(&mut code, table, &structs, mention);
    }
    for value in &bindings.values {
        value::write(&mut code, value);
    }
    code
}

/// Writes the static `TABLES`: all tables, and the package's settings that a sync needs.
fn write_table_list(code: &mut Code, bindings: &Bindings) {
    code.docs("All tables of the domain, for `Db::sync` and `Db::test`.");
    code.push("pub static TABLES: doudou_db::Tables = doudou_db::Tables::new(&[");
    for table in &bindings.tables {
        code.push(&format!("&doudou_schema::{},", table.module.to_uppercase()));
    }

    let mut calls = String::new();
    if bindings.has_jobs {
        calls += ".with_jobs()";
    }
    if bindings.has_logins {
        calls += ".with_logins()";
    }
    if bindings.has_topics {
        calls += ".with_topics()";
    }
    if !bindings.external_tables.is_empty() {
        calls += &format!(".with_external(&{:?})", bindings.external_tables);
    }
    code.push(&format!("]){calls};"));
}

#[cfg(test)]
mod tests;
