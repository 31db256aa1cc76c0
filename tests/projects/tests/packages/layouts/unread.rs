//! Code that the generator can't read still takes effect, or causes a warning.

use super::shared::generate;
use crate::packages::{Package, cargo};

#[test]
#[ignore = "compiles the runtime with other features; `tests/run --soak layouts` runs it"]
fn the_compiler_decides_what_is_validated() {
    let package = Package::with("unread-rules", include_str!("unread.rs.in"));
    let more = "[dependencies]\ntokio = { version = \"1\", features = [\"macros\"] }\n\
        garde = { version = \"*\", default-features = false, features = [\"derive\", \"email\", \"regex\", \"url\"] }";
    package.edit("Cargo.toml", "[dependencies]", more);
    let described = "extern_type(\"crate::svc::Described\", doudou_build::ExternType::integer())";
    package.edit("build.rs", "client(false)", described);
    let output = cargo(&package.dir, &["test", "--lib"]);
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert!(text.contains("ok. 1 passed") && !text.contains("warning"), "{text}");
}

fn with_type(name: &str, code: &str) -> Package {
    let service = "#[doudou_rt::service] pub trait Depot { async fn put(&self, parcel: Parcel) -> doudou_rt::Result<()>; }";
    Package::with(
        name,
        &format!("{service}\n{}", code.replace("SERDE", "#[derive(Serialize, Deserialize)]")),
    )
}

#[test]
fn what_is_not_read_gets_a_warning_at_its_line() {
    for (code, message) in [
        ("#[add_fields] SERDE pub struct Parcel {}", "the effect of `add_fields`"),
        ("#[derive(Wire)] pub struct Parcel {}", "doesn't derive serde's traits"),
        ("pub struct Parcel {} as_text!(Parcel);", "doesn't derive serde's traits"),
        ("#[doc = text!()] SERDE pub struct Parcel {}", "can't read this documentation"),
        ("SERDE #[cfg_attr(odd, serde(default))] pub struct Parcel {}", "`cfg(odd)`"),
    ] {
        let package = with_type("unread-warnings", code);
        let (_, warnings) = generate(&package, &package.builder());
        assert!(warnings.contains(message) && warnings.contains("svc.rs:2:"), "{code}: {warnings}");
    }
}

#[test]
fn a_conditional_or_handwritten_rule_that_never_runs_is_an_error_at_its_line() {
    for code in [
        "SERDE pub struct Parcel { #[cfg_attr(true, garde(email))] to: String }",
        "SERDE pub struct Parcel { id: Id } SERDE pub struct Id(u8); impl Validate for Id { fn validate_into() {} }",
    ] {
        let package = with_type("unread-unchecked", code);
        let error = package.builder().try_compile("svc.rs").unwrap_err().to_string();
        assert!(error.contains("never checked") && error.contains("svc.rs:2:"), "{code}: {error}");
    }
}

#[test]
fn attributes_without_an_effect_on_the_wire_get_no_warning() {
    let code = "SERDE #[cfg_attr(kani, derive(Arbitrary))] #[cfg_attr(true, derive(ToSchema))]
        pub struct Parcel { #[cfg_attr(true, schema(example = 1))] grams: u8 }";
    let package = with_type("unread-harmless", code);
    assert_eq!(generate(&package, &package.builder()).1, "");
}

#[test]
fn documentation_is_read_as_rustdoc_reads_it() {
    for docs in [
        "/** One.\r\n *\r\n * * Two.\r\n **/",
        "/**\n  One.\n\n  * Two.\n*/",
        "/// One.\n///\n#[doc = concat!(\"* \", stringify!(Two), \".\")]",
        "#[doc = include_str!(concat!(env!(\"CARGO_MANIFEST_DIR\"), \"/parcel.md\"))]",
    ] {
        let package = with_type("unread-docs", &format!("{docs} SERDE pub struct Parcel {{}}"));
        package.write("parcel.md", "\u{feff}One.\r\n\r\n* Two.\r\n");
        let (schemas, _) = generate(&package, &package.builder());
        assert_eq!(schemas["Parcel"]["description"], "One.\n\n* Two.", "{docs}");
    }
}

#[test]
fn a_mistake_under_a_condition_fails_the_build() {
    let route = "#[cfg_attr(true, get(\"/{nothing}\"))] async fn get_user";
    let package = Package::with(
        "unread-route",
        &crate::packages::SERVICE.replace("async fn get_user", route),
    );
    let errors = package.check().rendered();
    assert_eq!(errors.matches("no parameter is named `nothing`").count(), 1, "{errors}");
}

#[test]
#[ignore = "compiles the runtime with other features; `tests/run --soak layouts` runs it"]
fn conditional_rules_need_the_feature_garde() {
    let code = "use {doudou_rt::Result, serde::{Deserialize, Serialize}};
        SERDE #[cfg_attr(true, derive(garde::Validate))]
        pub struct Parcel { #[cfg_attr(true, garde(inner(range(min = 1))))] pub grams: Vec<i32> }";
    let package = with_type("unread-feature", code);
    let more = "[features]\nrules = [\"doudou-rt/garde\"]\n[dependencies]\n\
        garde = { version = \"*\", default-features = false, features = [\"derive\"] }";
    package.edit("Cargo.toml", "[dependencies]", more);
    package.edit("Cargo.toml", "doudou-rt = {", "doudou-rt = { default-features = false,");
    let check = package.check();
    assert!(!check.success && check.errors.contains("--features garde"), "{}", check.errors);
    assert_eq!(generate(&package, &package.builder().cfg("feature = \"rules\"", true)).1, "");

    // The manifest doesn't show a feature that comes from elsewhere.
    let check = package.run(&["check", "--features", "doudou-rt/garde"]);
    assert!(check.success, "{}{}", check.errors, check.rendered());
}

#[test]
fn a_handwritten_context_without_default_is_refused() {
    for derive in ["", "#[derive(Default)]"] {
        let code = "pub struct Limits; SERDE pub struct Parcel {}
            impl Validate for Parcel { type Context = Limits; fn validate_into() {} }";
        let package = with_type("unread-context", &format!("{derive} {code}"));
        let error = package.builder().try_compile("svc.rs").err().map(|error| error.to_string());
        let is_refused = error.as_ref().map(|error| error.contains("`Default` for `Limits`"));
        assert_eq!(is_refused, derive.is_empty().then_some(true), "{error:?}");
    }
}
