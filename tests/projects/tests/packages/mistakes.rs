//! Mistakes in the set-up of a package: each gives one message, which disappears with its cause.

use std::process::Command;

use doudou_build::ExternType;

use super::{Package, SERVICE, place};

#[track_caller]
fn assert_only_error(package: &Package, expected: &str) {
    let check = package.check();
    let text = check.rendered();
    assert!(check.found().len() == 1 && text.contains(expected), "{text}{}", check.errors);
}

fn script(package: &Package, body: &str) {
    package.write("build.rs", &format!("fn main() {{ use doudou_build::*; {body} }}"));
}

#[test]
fn each_missing_step_of_the_set_up_is_one_error() {
    let package = Package::with("set-up", SERVICE);
    std::fs::remove_file(package.dir.join("build.rs")).unwrap();
    package.edit("src/lib.rs", "pub mod svc;", "pub use usersvc::UsersvcServer;");
    assert_only_error(&package, "this package has no build.rs");
    script(&package, "");
    assert_only_error(&package, "add `doudou_build::compile(\"svc.rs\");` to build.rs");
    script(&package, r#"compile("svc.rs");"#);
    assert_only_error(&package, "add `pub mod svc;` to src/lib.rs");
    package.edit("src/lib.rs", "\"svc\");", "\"usersvc\");\npub mod svc;");
    assert_only_error(&package, "or write \"svc\"");
    package.edit("src/lib.rs", "\"usersvc\"", "\"svc.rs\"");
    package.check_ok();
}

#[test]
fn colliding_names_are_refused() {
    let package = Package::new("colliding");
    for file in ["src/a/svc.rs", "src/b/svc.rs", "src/a_svc.rs"] {
        package.write(file, SERVICE);
    }
    package.edit(
        "src/lib.rs",
        "pub mod svc;",
        "pub mod a { pub mod svc; } pub mod b { pub mod svc; }",
    );
    script(&package, r#"compile("a/svc.rs"); compile("b/svc.rs");"#);
    assert_only_error(&package, "write \"a_svc\" or \"b_svc\"");
    package.edit("build.rs", "b/svc", "a_svc");
    assert!(package.check().errors.contains("both generate a_svc.rs: add `.name("));
}

#[test]
fn errors_are_underlined_with_any_out_dir_and_never_outlive_their_cause() {
    let package = Package::with("stale", SERVICE);
    package.write("src/posts.rs", &SERVICE.replace("String", "std::time::Instant"));
    package.edit("src/lib.rs", "pub mod svc;", "pub mod posts; pub mod svc;");
    let both = r#"configure().yaml(true).compile("svc.rs"); configure().out_dir("gen").compile("posts.rs");"#;
    package.write("gen/.keep", "");
    script(&package, both);
    let check = package.check();
    assert_eq!(place(check.found()[0]), ("src/posts.rs", 5, 49));
    assert!(check.out_dir().join("svc.openapi.yaml").exists());

    script(&package, "");
    assert_only_error(&package, "build.rs doesn't generate \"svc\"");
    script(&package, r#"compile("svc.rs");"#);
    assert!(!package.check_ok().out_dir().join("svc.openapi.yaml").exists());
}

#[test]
fn the_manifests_are_watched() {
    let package = Package::with("manifests", SERVICE);
    package.edit("Cargo.toml", "edition", "license = \"MIT\"\nedition");
    package.check_ok();
    package.edit("Cargo.toml", "\"MIT\"", "\"Apache-2.0\"");
    let document = package.check_ok().out_dir().join("svc.openapi.json");
    assert!(std::fs::read_to_string(document).unwrap().contains("Apache-2.0"));

    package.edit("Cargo.toml", "[workspace]", "[workspace.package]\nlicense = \"MIT\"");
    package.write("member/Cargo.toml", "[package]\nname = \"member\"\nlicense.workspace = true");
    package.write("member/src/svc.rs", SERVICE);
    let output = package.builder().root(package.dir.join("member")).try_compile("svc.rs").unwrap();
    assert!(output.inputs.contains(&package.dir.join("Cargo.toml")));
}

#[test]
fn a_missing_module_of_the_crate_is_read_when_it_appears() {
    let package = Package::with("domain", &SERVICE.replace("String", "crate::domain::Book"));
    package.edit("src/lib.rs", "pub mod svc;", "pub mod domain; pub mod svc;");
    assert_eq!(package.check().found()[0]["code"]["code"], "E0583");
    package.write("src/domain/mod.rs", "pub type Book = String;");
    package.check_ok();
}

#[test]
fn a_wrong_option_says_what_to_write() {
    let package = Package::new("wrong-options");
    package.write("src/svc/mod.rs", &SERVICE.replace("String", "other::Id"));
    let with = |ty| package.builder().extern_type("other::Id", ty);
    let new = || with(ExternType::string());
    for (path, meant) in
        [("svc.rs", "svc/mod.rs"), ("svc", "svc/mod.rs"), ("lib", "lib.rs"), ("libs.rs", "lib.rs")]
    {
        let error = new().try_compile(path).unwrap_err().to_string();
        assert!(error.ends_with(&format!("did you mean `{meant}`?")), "{error}");
    }
    for (builder, expected) in [
        (new().module("crate::svc::"), "write `.module(\"crate::svc\")`"),
        (new().module("src/svc.rs"), "write `.module(\"crate::svc\")`"),
        (new().module("crate::api"), "write `.module(\"crate::svc\")`"),
        (new().module("crate::user-svc"), "write `.module(\"crate::user_svc\")`"),
        (new().name("../svc"), "use letters, digits"),
        (new().cfg("not(a)", true), "is not a cfg option"),
        (new().out_dir(package.dir.join("src/svc")).name("mod"), "would overwrite"),
        (new().type_attribute("UsersvcServer", "derive(Eq)"), "write `#[derive(Eq)]`"),
        (new().type_attribute("UsersvcServer", "#![must_use]"), "write `#[must_use]`"),
        (new().type_attribute("UsersvcClient", "#[derive(Eq)]"), "can't derive `Eq`"),
    ] {
        let error = builder.try_compile("svc/mod.rs").unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
    for (ty, expected) in [
        (ExternType::string().with_pattern("("), "`Id` is not a regular expression"),
        (ExternType::schema(r#"{"type": "strin"}"#), "`type` must be one of"),
    ] {
        let error = with(ty).try_compile("svc/mod.rs").unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn an_unknown_cfg_is_a_warning_until_its_value_is_given() {
    let service = SERVICE.replace("async fn delete", "#[cfg(has_items)] async fn delete");
    let package = Package::with("unknown-cfg", &service.replace("String", "crate::Used"));
    let set = r#"println!("cargo::rustc-cfg=has_items");"#;
    script(&package, &format!("if probe() {{ {set} }} if probe() {{ return; }} {set}"));
    package.write(
        "src/lib.rs",
        "pub mod svc; #[cfg(unrelated)] struct Unused;
         #[derive(Serialize, Deserialize)] pub struct Used { #[cfg(db = \"a\")] pub id: u8 }",
    );
    let output = package.builder().try_compile("svc.rs").unwrap();
    assert_eq!(output.warnings().count(), 2, "{}", output.diagnostics);
    assert!(output.diagnostics.to_string().contains("`.cfg(\"has_items\", true)`"));
    let builder = package.builder().cfg("has_items", true).cfg("db=\"a\"", false);
    let output = builder.try_compile("svc.rs").unwrap();
    assert_eq!((output.warnings().count(), output.service.unwrap().methods.len()), (0, 2));
}

#[test]
fn the_command_that_accepts_a_change_can_be_pasted() {
    for openapi in [true, false] {
        let package = Package::with("accept", SERVICE);
        let builder = package.builder().openapi(openapi).compatible_with("Ann's $api/v1.json");
        // First the baseline is missing, then it is outdated.
        for parameters in ["id: u64", "id: u64, shop: u64"] {
            package.write("src/svc.rs", &SERVICE.replace("id: u64", parameters));
            let error = builder.try_compile("svc.rs").unwrap_err().to_string();
            let command = error.split('`').find(|part| part.contains("cp '")).unwrap();
            assert!(Command::new("sh").args(["-c", command]).status().unwrap().success());
            builder.try_compile("svc.rs").unwrap();
        }
    }
}

#[test]
fn an_arc_in_the_constructor_of_a_server_gets_the_other_constructor() {
    let package = Package::with("shared", SERVICE);
    let call = "pub fn serve(app: std::sync::Arc<impl svc::Usersvc>) {
        drop(doudou_rt::Server::new(usersvc::UsersvcServer::new(app)));
    }";
    package.edit("src/lib.rs", "pub mod svc;", &format!("pub mod svc;\n{call}"));
    let text = package.check().rendered();
    assert!(text.contains("call `UsersvcServer::from` instead"), "{text}");
}
