//! Compares the document and the diagnostics of every case in `tests/http/cases` with its golden files.
//!
//! `DOUDOU_BLESS=1` updates the golden files. Review the diff before committing.

use std::fmt::Write as _;
use std::path::{Path, PathBuf};

use doudou_build::{Error, Reporter};
use tempfile::tempdir;

fn cases() -> PathBuf {
    // In a build for Windows on Linux, this gives the path its drive.
    let package = std::path::absolute(env!("CARGO_MANIFEST_DIR")).unwrap();
    package.with_file_name("http").join("cases")
}

fn names() -> Vec<String> {
    let mut names: Vec<String> = std::fs::read_dir(cases())
        .unwrap()
        .map(|entry| entry.unwrap())
        .filter(|entry| entry.path().join("svc.rs").is_file())
        .map(|entry| entry.file_name().into_string().unwrap())
        .collect();
    names.sort();
    names
}

fn copy_folder(from: &Path, to: &Path) {
    std::fs::create_dir(to).unwrap();
    for entry in std::fs::read_dir(from).unwrap().map(Result::unwrap) {
        let copy = to.join(entry.file_name());
        if entry.path().is_dir() {
            copy_folder(&entry.path(), &copy);
        } else {
            _ = std::fs::copy(entry.path(), copy).unwrap();
        }
    }
}

/// Runs the generator on a case. Returns the JSON and YAML documents, if any, and the diagnostics
/// with their reporters.
fn run(name: &str) -> ([Option<String>; 2], String) {
    let out = tempdir().unwrap();
    let result = doudou_test_support::cases::builder(&cases(), name)
        .out_dir(out.path())
        .try_compile(format!("{name}/svc.rs"));
    let mut findings = String::new();
    let diagnostics = match result {
        Ok(output) => output.diagnostics,
        Err(Error::Service(diagnostics)) => *diagnostics,
        Err(error) => {
            return (
                [None, None],
                format!("{error}\n").replace(&*cases().to_string_lossy(), "cases"),
            );
        }
    };
    for diagnostic in diagnostics.iter() {
        let by = match diagnostic.reporter {
            Reporter::Rustc => "rustc",
            Reporter::Build => "the build script",
        };
        writeln!(findings, "{}\n(told by {by})\n", diagnostics.render(diagnostic)).unwrap();
    }
    let findings = findings.replace(&*out.path().to_string_lossy(), "OUT_DIR");
    let findings = findings.replace(&format!("'{}", cases().display()), "'cases");
    let findings = findings.replace("OUT_DIR\\", "OUT_DIR/").replace("'cases\\", "'cases/");
    let document = |ending| {
        std::fs::read_to_string(out.path().join(format!("{name}_svc.openapi.{ending}"))).ok()
    };
    (["json", "yaml"].map(document), findings)
}

/// The cases whose documents are written in both versions of OpenAPI.
const IN_BOTH_VERSIONS: [&str; 12] = [
    "constraints",
    "defaults",
    "enums",
    "envelope",
    "external",
    "flatten",
    "generics",
    "kitchen_sink",
    "ordinary",
    "replies",
    "serde_names",
    "types",
];

/// The document of a case in OpenAPI 3.1.
fn newer(name: &str) -> Option<String> {
    let out = tempdir().unwrap();
    let builder = doudou_test_support::cases::builder(&cases(), name).out_dir(out.path());
    let builder = builder.openapi_version(doudou_build::OpenApiVersion::V3_1);
    builder.try_compile(format!("{name}/svc.rs")).unwrap();
    std::fs::read_to_string(out.path().join(format!("{name}_svc.openapi.json"))).ok()
}

/// Compares with the golden file, or updates it when blessing. Returns the difference, if any.
fn compare(file: &Path, found: Option<&str>) -> Option<String> {
    let expected = std::fs::read_to_string(file).ok();
    if expected.as_deref() == found {
        return None;
    }
    if std::env::var_os("DOUDOU_BLESS").is_some() {
        match found {
            Some(text) => std::fs::write(file, text).unwrap(),
            None => std::fs::remove_file(file).unwrap(),
        }
        return None;
    }
    let expected = expected.unwrap_or_default();
    let found = found.unwrap_or_default();
    let line = expected.lines().zip(found.lines()).take_while(|(a, b)| a == b).count();
    let at = |text: &str| text.lines().skip(line).take(5).collect::<Vec<_>>().join("\n");
    Some(format!(
        "{} differs from line {} on\n--- blessed\n{}\n--- found\n{}\n",
        file.display(),
        line + 1,
        at(&expected),
        at(found)
    ))
}

#[test]
fn documents_and_findings_are_as_blessed() {
    let mut differences = String::new();
    for name in names() {
        let (documents, findings) = run(&name);
        let dir = cases().join(&name);
        // Invalid cases keep no document, so that the validators do not check it.
        let [json, yaml] = documents.map(|document| document.filter(|_| !name.starts_with("bad_")));
        let findings = Some(findings).filter(|findings| !findings.is_empty());
        let newer = Some(&*name).filter(|name| IN_BOTH_VERSIONS.contains(name)).and_then(newer);
        let found = [
            ("openapi.json", json),
            ("openapi.yaml", yaml),
            ("openapi-3.1.json", newer),
            ("diagnostics.txt", findings),
        ];
        for (file, text) in found {
            differences.extend(compare(&dir.join(file), text.as_deref()));
        }
    }
    assert!(differences.is_empty(), "{differences}\nDOUDOU_BLESS=1 blesses what is found");
}

#[test]
fn every_good_case_is_compiled() {
    let compiled = std::fs::read_to_string(cases().join("mod.rs")).unwrap();
    for name in names().iter().filter(|name| !name.starts_with("bad_")) {
        assert!(compiled.contains(&format!("case!({name}")), "`{name}` is missing in cases/mod.rs");
    }
}

#[test]
fn every_bad_case_is_refused_with_a_place_in_its_source() {
    for name in names().iter().filter(|name| name.starts_with("bad_")) {
        let (_, findings) = run(name);
        assert!(findings.contains("error: "), "{name}: {findings}");
        assert!(findings.contains("svc.rs:") || findings.contains("vo.rs:"), "{name}: {findings}");
    }
}

#[test]
fn the_same_input_gives_the_same_bytes_wherever_it_stands() {
    let homes = [tempdir().unwrap(), tempdir().unwrap()];
    for home in &homes {
        copy_folder(&cases(), &home.path().join("cases"));
    }
    for name in names().iter().filter(|name| !name.starts_with("bad_")) {
        let outputs = homes.each_ref().map(|home| {
            let out = tempdir().unwrap();
            let builder = doudou_test_support::cases::builder(&home.path().join("cases"), name)
                .out_dir(out.path());
            let output = builder.try_compile(format!("{name}/svc.rs")).unwrap();
            let texts = output.files.iter().map(|(path, _)| std::fs::read(path).unwrap());
            texts.collect::<Vec<_>>()
        });
        assert_eq!(outputs[0], outputs[1], "{name}");
    }
}

#[test]
fn a_second_run_rewrites_nothing() {
    let out = tempdir().unwrap();
    let run = || {
        doudou_test_support::cases::builder(&cases(), "types")
            .out_dir(out.path())
            .try_compile("types/svc.rs")
            .unwrap()
    };
    assert!(run().files.iter().all(|(_, changed)| *changed));
    assert!(run().files.iter().all(|(_, changed)| !*changed));
}

#[test]
fn a_syntax_error_keeps_the_last_good_output() {
    let out = tempdir().unwrap();
    let home = tempdir().unwrap();
    let write = |text: &str| std::fs::write(home.path().join("svc.rs"), text).unwrap();
    let run =
        || doudou_build::configure().root(home.path()).out_dir(out.path()).try_compile("svc.rs");
    let generated = || std::fs::read_to_string(out.path().join("svc.rs")).unwrap();

    write("#[doudou_rt::service] pub trait A { async fn get_x(&self -> Result<u8>; }");
    assert!(!run().unwrap().diagnostics.iter().next().unwrap().message.is_empty());
    assert!(!generated().contains("AServer"), "nothing good was there yet");

    write("#[doudou_rt::service] pub trait A { async fn get_x(&self) -> Result<u8>; }");
    run().unwrap();
    let good = generated();
    assert!(good.contains("AServer"));

    let broken = "#[doudou_rt::service] pub trait A { async fn get_x(&self) -> Result<u8>; ";
    write(broken);
    run().unwrap();
    assert_eq!(generated(), good);

    write(
        "#[doudou_rt::service] pub trait A { async fn get_x(&self) -> Result<Nowhere>; \
         async fn get_y(&self) -> Result<B>; } pub struct B { pub b: Nowhere }",
    );
    run().unwrap_err();
    assert!(generated().contains("compile_error!"));
    write(broken);
    run().unwrap();
    assert!(!generated().contains("compile_error!"), "an old mistake isn't told beside a new one");
}

#[test]
fn a_wrong_method_is_left_out_and_the_rest_is_generated() {
    let out = tempdir().unwrap();
    let home = tempdir().unwrap();
    let text = "#[doudou_rt::service] pub trait A { async fn get_x(&self, x: Nowhere) -> Result<u8>; async fn get_y(&self) -> Result<u8>; fn z(); }";
    std::fs::write(home.path().join("svc.rs"), text).unwrap();
    let error = doudou_build::configure()
        .root(home.path())
        .out_dir(out.path())
        .try_compile("svc.rs")
        .unwrap_err();
    assert!(error.to_string().contains("unknown type `Nowhere`"), "{error}");
    let generated = std::fs::read_to_string(out.path().join("svc.rs")).unwrap();
    assert!(generated.contains("service.get_y()") && !generated.contains("service.get_x("));
    // Outside a build script, the generated code reports the errors of the trait too.
    assert!(generated.contains("unknown type `Nowhere`"), "{generated}");
    assert!(generated.contains("compile_error!(\"can't generate `A`: fix the error in svc.rs\")"));
}

#[test]
fn a_service_that_another_version_generated_is_not_included() {
    let out = tempdir().unwrap();
    let builder = doudou_test_support::cases::builder(&cases(), "minimal").out_dir(out.path());
    builder.try_compile("minimal/svc.rs").unwrap();
    let include = || doudou_build::syntax::inclusion(Some(out.path()), "minimal_svc");
    include().unwrap();

    let header = "// @generated by doudou-build 0.1.13 from svc.rs. Changes here are lost.\n";
    std::fs::write(out.path().join("minimal_svc.rs"), header).unwrap();
    let error = include().unwrap_err();
    assert!(error.contains("doudou-build 0.1.13") && error.contains("the same version"), "{error}");
}

#[test]
fn files_that_are_not_there_are_named() {
    let home = tempdir().unwrap();
    let builder = doudou_build::configure().root(home.path()).out_dir(home.path());
    let error = builder.try_compile("svc.rs").unwrap_err().to_string();
    assert!(
        error.contains("doesn't exist: create ") && error.replace('\\', "/").contains("src/svc.rs"),
        "{error}"
    );

    std::fs::create_dir(home.path().join("src")).unwrap();
    for path in ["svc.rs", "src/svc.rs"] {
        std::fs::write(home.path().join(path), "").unwrap();
    }
    let error = builder.try_compile("svc.rs").unwrap_err().to_string();
    assert!(error.contains("remove one of them"), "{error}");

    let error = doudou_build::configure()
        .root(home.path())
        .out_dir(home.path().join("nowhere"))
        .try_compile("src/svc.rs");
    assert!(error.unwrap_err().to_string().contains("can't be written"));
}

#[test]
fn an_attribute_for_a_type_that_is_not_generated_is_refused() {
    let out = tempdir().unwrap();
    let builder = doudou_test_support::cases::builder(&cases(), "minimal")
        .out_dir(out.path())
        .type_attribute("PingerClint", "#[x]");
    let error = builder.try_compile("minimal/svc.rs").unwrap_err().to_string();
    assert!(error.contains("did you mean `PingerClient`?"), "{error}");
}

#[test]
fn a_mock_needs_no_document_for_callers() {
    let out = tempdir().unwrap();
    let builder =
        doudou_test_support::cases::builder(&cases(), "minimal").out_dir(out.path()).mock(true);
    builder.clone().openapi(false).try_compile("minimal/svc.rs").unwrap();
    assert!(!out.path().join("minimal_svc.openapi.json").exists());
    assert!(out.path().join("minimal_svc.mock.json").exists());

    let generated = || std::fs::read_to_string(out.path().join("minimal_svc.rs")).unwrap();
    builder.type_attribute("PingerMock", "#[x]").try_compile("minimal/svc.rs").unwrap();
    assert!(generated().contains("#[x]\n#[derive(Debug, Clone)]\npub struct PingerMock {"));
    doudou_test_support::cases::builder(&cases(), "minimal")
        .out_dir(out.path())
        .try_compile("minimal/svc.rs")
        .unwrap();
    assert!(!generated().contains("PingerMock"), "off by default");
}

#[test]
fn yaml_without_the_document_is_refused() {
    let out = tempdir().unwrap();
    let builder = doudou_test_support::cases::builder(&cases(), "minimal").out_dir(out.path());
    let error = builder.clone().yaml(true).openapi(false).try_compile("minimal/svc.rs");
    let error = error.unwrap_err().to_string();
    assert!(error.contains("remove `.openapi(false)` or `.yaml(true)`"), "{error}");

    builder.clone().yaml(true).try_compile("minimal/svc.rs").unwrap();
    let generated = || std::fs::read_to_string(out.path().join("minimal_svc.rs")).unwrap();
    let constant = "pub const OPENAPI_YAML: &str = include_str!(\"minimal_svc.openapi.yaml\");";
    assert!(generated().contains(constant));
    builder.try_compile("minimal/svc.rs").unwrap();
    assert!(!generated().contains("OPENAPI_YAML"), "off by default");
}

#[test]
fn a_document_to_compare_with_is_watched_and_must_be_there() {
    let home = tempdir().unwrap();
    let out = tempdir().unwrap();
    let write = |method: &str| {
        let text = format!("#[doudou_rt::service] pub trait A {{ {method} }}");
        std::fs::write(home.path().join("svc.rs"), text).unwrap();
    };
    let builder = doudou_build::configure().root(home.path()).out_dir(out.path());
    let run = || builder.clone().compatible_with("api.json").try_compile("svc.rs");
    let generated = out.path().join("svc.openapi.json");
    let kept = home.path().join("api.json");

    write("async fn get_x(&self) -> Result<u8>;");
    let error = run().unwrap_err();
    let way_out = format!("create it with `cp '{}' '{}'`", generated.display(), kept.display());
    assert!(error.to_string().contains(&way_out), "{error}");
    std::fs::copy(&generated, &kept).unwrap();
    let output = run().unwrap();
    assert!(output.inputs.contains(&kept), "{:?}", output.inputs);
    assert!(output.diagnostics.iter().next().is_none());

    write("async fn get_x(&self) -> Result<u16>;");
    let error = run().unwrap_err().to_string();
    assert!(error.contains("the maximum is 65535 now, it was 255"), "{error}");
    std::fs::copy(&generated, &kept).unwrap();
    run().unwrap();

    // An invalid method must not be reported as removed.
    write("async fn get_x(&self, x: Nowhere) -> Result<u16>;");
    let error = run().unwrap_err().to_string();
    assert!(error.contains("Nowhere") && !error.contains("was removed"), "{error}");

    write("async fn get_x(&self) -> Result<u16>;");
    std::fs::write(&kept, "{").unwrap();
    let error = run().unwrap_err().to_string();
    assert!(error.contains("api.json: the old document isn't JSON"), "{error}");
}

#[test]
fn a_mock_implements_the_trait_only_when_it_has_every_method() {
    let out = tempdir().unwrap();
    let home = tempdir().unwrap();
    let generated = |method: &str| {
        let text = format!(
            "#[doudou_rt::service] pub trait A {{ async fn get_y(&self) -> Result<u8>; {method} }}"
        );
        std::fs::write(home.path().join("svc.rs"), text).unwrap();
        let builder = doudou_build::configure().root(home.path()).out_dir(out.path()).mock(true);
        // Errors also appear in the generated code.
        let _ = builder.try_compile("svc.rs");
        std::fs::read_to_string(out.path().join("svc.rs")).unwrap()
    };
    assert!(generated("").contains("impl crate::svc::A for AMock {"));
    for wrong in ["fn z();", "async fn get_x(&self, x: Nowhere) -> Result<u8>;"] {
        let text = generated(wrong);
        assert!(text.contains("pub struct AMock {") && !text.contains("for AMock {"), "{text}");
    }
}

#[test]
fn anyhow_in_an_implementation_is_reported_only_where_it_cannot_compile() {
    for (import, output, body, expected) in [
        ("use anyhow::{Context, Result};", "Result<u8>", "", Some("`Result`")),
        ("", "Result<u8>", "if true { anyhow::bail!(); }", Some("`bail`")),
        ("use anyhow::ensure;", "Result<u8>", "ensure!(true);", Some("`ensure`")),
        ("use anyhow::Result;", "Result<u8, Error>", "bail!();", None),
        ("use anyhow::Result as Any;", "Result<u8>", "async { anyhow::bail!() }.await?;", None),
    ] {
        let [home, out] = [tempdir().unwrap(), tempdir().unwrap()];
        let service =
            "#[doudou_rt::service] pub trait A { async fn get_x(&self) -> doudou_rt::Result<u8>; }";
        let code = format!(
            "{import} impl A for App {{ async fn get_x(&self) -> {output} {{ {body} Ok(1) }} }}"
        );
        std::fs::create_dir(home.path().join("src")).unwrap();
        for (file, text) in
            [("svc.rs", service), ("app.rs", &code), ("lib.rs", "mod app; pub mod svc;")]
        {
            std::fs::write(home.path().join("src").join(file), text).unwrap();
        }
        let builder = doudou_build::configure().root(home.path()).out_dir(out.path());
        let found = builder.try_compile("svc.rs").unwrap().diagnostics;
        let names = found.iter().filter_map(|diagnostic| diagnostic.message.split(' ').next());
        assert_eq!(names.collect::<Vec<_>>(), expected.into_iter().collect::<Vec<_>>(), "{code}");
    }
}
