//! The `.proto` file, and the commands that use it. No project is compiled.

mod commands;
mod diff;
mod gateway;
mod lock;
mod refusals;

use doudou_build::Error;

use crate::support::Folder;

const PROTO: &str = "proto/shop/v1/shop.proto";
const SOURCE: &str = "src/svc.rs";
const SCRIPT: &str = r#"fn main() { doudou_build::configure().proto("proto/shop/v1/shop.proto").compile("svc.rs"); }"#;
const COMMIT: &str =
    "git init -q && git add . && git -c user.name=a -c user.email=a@b commit -qm a";

/// Creates a package whose `.proto` file is still missing.
fn project(methods: &str, types: &str) -> Folder {
    let folder = Folder::project("shop");
    folder.run(0, "rm -r src tests");
    folder.write("build.rs", SCRIPT);
    let library = "pub mod svc; doudou_rt::include_service!(pub mod api, \"svc\");
        pub struct App;\nimpl svc::Shop for App {}";
    folder.write("src/lib.rs", library);
    declare(&folder, methods, types);
    folder
}

/// Writes the trait. Each line of `types` without a derive gets serde's.
fn declare(folder: &Folder, methods: &str, types: &str) {
    let types: String = types
        .lines()
        .map(|line| {
            if line.contains("derive") {
                format!("{line}\n")
            } else {
                format!("#[derive(serde::Serialize, serde::Deserialize)] {line}\n")
            }
        })
        .collect();
    let service = format!("#[doudou_rt::service] pub trait Shop {{\n{methods}\n}}");
    folder.write(SOURCE, &format!("use doudou_rt::Result;\n{service}\n{types}"));
}

/// Runs the generator as the build script does. Returns the `.proto` file, or the errors.
fn build(folder: &Folder) -> Result<String, String> {
    let builder = doudou_build::configure().root(&folder.current).client(false).proto(PROTO);
    let found = match builder.out_dir(folder.home.path()).try_compile("svc.rs") {
        Ok(output) if !output.diagnostics.has_errors() => return Ok(folder.read(PROTO)),
        Ok(output) => output.diagnostics,
        Err(Error::Service(diagnostics)) => *diagnostics,
        Err(error) => return Err(error.to_string()),
    };
    Err(found.iter().map(|diagnostic| found.render(diagnostic)).collect())
}
