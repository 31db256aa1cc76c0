//! The build script's part of the `language` tests: generates their services into
//! `OUT_DIR/language`. Only that test program includes them.

mod matrix;
mod table;
mod unions;

use std::path::Path;
use std::{fs, io};

/// Generates every service and `mod.rs`, which declares a module for each.
pub(crate) fn generate(package: &Path, out: &Path) -> io::Result<()> {
    let read = |file: &str| {
        println!("cargo::rerun-if-changed={file}");
        fs::read_to_string(package.join(file))
    };
    let fixture = |name: &str| read(&format!("tests/contract/language/services/{name}.rs"));
    let (matrix, calls) = matrix::generate();
    let mut services = examples(&read("../../docs/reference/service-language.md")?);
    services.push(("matrix".to_owned(), fixture("types")? + &matrix));
    for name in [
        "bodies",
        "conformance",
        "contract",
        "forms",
        "guards",
        "jackson",
        "lenient",
        "lenient_texts",
        "names",
        "queries",
        "results",
        "senders",
        "warned",
        "wire_types",
    ] {
        services.push((name.to_owned(), fixture(name)?));
    }
    services.push(("conformance_envelope".to_owned(), with_envelope(&fixture("conformance")?)));
    services.push(("strict_texts".to_owned(), fixture("lenient_texts")?.replace("#[lenient]", "")));
    services.push(("strict_unions".to_owned(), unions::source("")));
    services.push(("lenient_unions".to_owned(), unions::source("#[lenient]")));
    let mut modules = String::new();
    for (name, source) in services {
        let svc = out.join(&name).join("svc.rs");
        let api = out.join(format!("{name}_svc.rs"));
        fs::create_dir_all(out.join(&name))?;
        fs::write(&svc, source)?;
        let builder = doudou_build::configure().root(out).out_dir(out);
        let has_client = !name.ends_with("_unions");
        let builder = builder.client(has_client).mock(has_client);
        let builder = builder.module(format!("crate::language::generated::{name}::svc"));
        // An error fails the one test program, not the whole package.
        let api = match builder.try_compile(format!("{name}/svc.rs")) {
            Ok(_) => format!("include!({api:?});"),
            Err(error) => format!("compile_error!({:?});", error.to_string()),
        };
        modules += &format!(
            "pub mod {name} {{ #[path = {svc:?}] pub mod svc; pub mod api {{ {api} }} }}\n"
        );
    }
    fs::write(out.join("calls.rs"), calls)?;
    fs::write(out.join("mod.rs"), modules)
}

/// Gives the service of the conformance cases an envelope.
fn with_envelope(source: &str) -> String {
    let declared = r#"#[doudou_rt::service]
        #[envelope(
            keys(code = "code", message = "msg", data = "data"),
            success(code = 0, message = "ok"),
            error(status = 401, code = 4010),
            error_status = 200
        )]"#;
    source
        .replace("#[doudou_rt::service]", declared)
        .replace("#[status(409)]", "#[status(409, code = 1001)]")
}

/// Returns each Rust block of a page, named after its service trait in lower case.
fn examples(page: &str) -> Vec<(String, String)> {
    let blocks = page.split("```").skip(1).step_by(2);
    let examples = blocks.filter_map(|block| block.strip_prefix("rust")).map(|block| {
        let lines = block.lines().map(|line| line.strip_prefix("# ").unwrap_or(line));
        let source = lines.filter(|line| *line != "#").collect::<Vec<_>>().join("\n");
        let name = source.split("pub trait ").nth(1).and_then(|rest| rest.split(' ').next());
        (name.unwrap_or("example_without_a_service").to_lowercase(), source)
    });
    examples.collect()
}
