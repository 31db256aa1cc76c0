//! Compiles the scripts and the client of every golden case with `tsc`.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::OnceLock;

use doudou_build::{Builder, configure};

pub(super) fn in_package(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(path)
}

fn tool(path: &str) -> PathBuf {
    Path::new(env!("CARGO_TARGET_TMPDIR")).with_file_name("tools/validate").join(path)
}

/// Runs Node.js and returns its output.
pub(super) fn node(folder: &Path, arguments: &[&str]) -> String {
    let mut command = Command::new(tool("venv/bin/node"));
    let output = command.args(arguments).current_dir(folder).env_remove("FORCE_COLOR").output();
    let output = output.expect("`tests/run typescript` installs Node.js");
    let [out, errors] =
        [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).unwrap());
    assert!(output.status.success(), "in {}:\n{out}{errors}", folder.display());
    out
}

/// Returns the TypeScript blocks of the manual as one script.
pub(super) fn manual() -> String {
    let page = fs::read_to_string(in_package("../../docs/guides/typescript.md")).unwrap();
    page.split("```").filter_map(|block| block.strip_prefix("ts\n")).collect()
}

/// Returns the folder with the sources and their JavaScript. It is kept for inspection.
pub(super) fn compiled() -> &'static Path {
    static FOLDER: OnceLock<PathBuf> = OnceLock::new();
    FOLDER.get_or_init(|| {
        let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("typescript");
        // The folder doesn't exist in the first run.
        let _ = fs::remove_dir_all(&folder);
        write_clients(&folder.join("clients"));
        for script in
            fs::read_dir(in_package("tests/processes/browser/typescript/scripts")).unwrap()
        {
            let script = script.unwrap();
            fs::copy(script.path(), folder.join(script.file_name())).unwrap();
        }
        let manual = manual().replace("./api.ts", "./clients/kitchen_sink.ts");
        fs::write(folder.join("manual.ts"), manual).unwrap();
        node(&folder, &[tool("node_modules/.bin/tsc").to_str().unwrap()]);
        folder
    })
}

fn write_clients(folder: &Path) {
    let out = tempfile::tempdir().unwrap();
    let write = |name: &str, builder: Builder, source: &str| {
        let path = folder.join(format!("{name}.ts"));
        let builder = builder.mock(false).out_dir(out.path());
        builder
            .name(name)
            .typescript(&path)
            .try_compile(source)
            .map_err(|error| error.to_string())
            .unwrap();
        fs::read_to_string(path).unwrap()
    };
    let cases = in_package("cases");
    for case in fs::read_dir(&cases).unwrap() {
        let name = case.unwrap().file_name().into_string().unwrap();
        let source = format!("{name}/svc.rs");
        if cases.join(&source).is_file() && !name.starts_with("bad_") {
            write(&name, doudou_test_support::cases::builder(&cases, &name), &source);
        }
    }
    write("example", configure().root(in_package("../../example-svc")), "svc.rs");
    let services = in_package("tests/processes/browser/typescript/services");
    let builder = configure().root(&services).module("crate::svc");
    write("wrapped", builder.clone(), "wrapped.rs");
    let probe = write("probe", builder.clone(), "probe.rs");

    let source = fs::read_to_string(services.join("probe.rs")).unwrap();
    fs::write(out.path().join("svc.rs"), with_colliding_types(&source, &probe)).unwrap();
    write("colliding", builder.clone().root(out.path()), "svc.rs");

    let method = "#[get(\"/{*path}\")] async fn get_file(&self, path: String) -> Result<u8>;";
    let source = format!("#[doudou_rt::service] pub trait Site {{ {method} }}");
    fs::write(out.path().join("svc.rs"), source).unwrap();
    write("site", builder.root(out.path()), "svc.rs");
}

/// Adds an enum to a service for each word in the shared part of its client: keywords, globals
/// and the client's own names. An enum is both a type and a value in TypeScript.
fn with_colliding_types(source: &str, client: &str) -> String {
    let (_, shared) = client.split_once("// The rest of this file").unwrap();
    let words: BTreeSet<_> = shared.split(|c: char| !c.is_ascii_alphanumeric()).collect();
    let words = words.into_iter().filter(|word| word.starts_with(char::is_alphabetic));
    let derive = "#[derive(serde::Serialize, serde::Deserialize)]";
    let mut types = String::new();
    let mut fields = String::new();
    for (index, word) in words.filter(|word| !["super", "Problem"].contains(word)).enumerate() {
        types += &format!("{derive} pub enum r#{word} {{ A }}\n");
        fields += &format!("#[serde(rename = {word:?})] pub f{index}: words::r#{word},\n");
    }
    let head = "pub trait Probe {";
    source.replace(head, &format!("{head} async fn get_words(&self) -> Result<Words>;"))
        + &format!("pub mod words {{ {types} }} {derive} pub struct Words {{ {fields} }}")
}
