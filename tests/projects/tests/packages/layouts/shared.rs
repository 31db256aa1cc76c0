//! Types of path dependencies, and of the crates that aren't read.

use doudou_build::{Builder, ExternType};
use serde_json::{Value, json};

use crate::packages::Package;

const WEIGHT: &str =
    "#[derive(serde::Serialize, serde::Deserialize)] pub struct Weight { pub grams: i32 }";

/// Creates a package whose service returns `ty`, and its dependency `units` with the code `library`.
fn package(name: &str, ty: &str, library: &str) -> Package {
    let service = format!(
        "#[doudou_rt::service] pub trait Depot {{ async fn get(&self) -> doudou_rt::Result<{ty}>; }}"
    );
    let package = Package::with(name, &service);
    package.edit("Cargo.toml", "[dependencies]", "[dependencies]\nunits = { path = \"units\" }");
    let manifest =
        "[package]\nname = \"units\"\nedition = \"2024\"\n[dependencies]\nserde = \"1\"\n";
    package.write("units/Cargo.toml", manifest);
    package.write("units/src/lib.rs", library);
    package
}

/// Returns the schemas of the document, and the warnings.
pub(super) fn generate(package: &Package, builder: &Builder) -> (Value, String) {
    let output = builder.try_compile("svc.rs").unwrap_or_else(|error| panic!("{error}"));
    let document = std::fs::read_to_string(package.dir.join("out/svc.openapi.json")).unwrap();
    (
        document.parse::<Value>().unwrap()["components"]["schemas"].take(),
        output.diagnostics.to_string(),
    )
}

#[test]
fn an_edit_of_a_dependency_regenerates() {
    let package = package("shared-edit", "units::Weight", "mod mass; pub use mass::*;");
    package.write("units/src/mass.rs", &format!("#[doc = include_str!(\"mass.md\")] {WEIGHT}"));
    package.write("units/src/mass.md", "Gross.");
    let file = package.check_ok().out_dir().join("svc.openapi.json");
    assert!(!package.check_ok().ran_the_script());
    for (source, old, new) in [("rs", "grams", "ounces"), ("md", "Gross", "Unpacked")] {
        package.edit(&format!("units/src/mass.{source}"), old, new);
        package.check_ok();
        assert!(std::fs::read_to_string(&file).unwrap().contains(new));
    }
}

#[test]
fn the_features_of_a_dependency_follow_from_the_manifests() {
    let fields = ["a", "b", "c"].map(|name| format!("#[cfg(feature = {name:?})] pub {name}: u8,"));
    for (entry, own, expected) in [
        ("", "", json!(["a"])),
        (", features = [\"b\"]", "", json!(["a", "b", "c"])),
        (", default-features = false, features = [\"c\"]", "", json!(["c"])),
        (
            ", optional = true",
            "on = [\"dep:units\", \"units?/c\"]\noff = [\"units/b\"]",
            json!(["a", "c"]),
        ),
    ] {
        let package = package(
            "shared-features",
            "units::Weight",
            &WEIGHT.replace("pub grams: i32", &fields.concat()),
        );
        let features = "[features]\ndefault = [\"a\"]\na = []\nb = [\"c\"]\nc = []\n[dep";
        package.edit("units/Cargo.toml", "[dep", features);
        package.edit("Cargo.toml", "\"units\"", &format!("\"units\"{entry}"));
        package.edit("Cargo.toml", "[workspace]", &format!("[features]\n{own}"));
        let builder = package.builder().cfg("feature = \"on\"", true);
        let (schemas, warnings) = generate(&package, &builder);
        assert_eq!(schemas["Weight"]["required"], expected, "{entry}");
        assert_eq!(warnings.contains("units/b"), expected[1] != "b", "{warnings}");
        let (schemas, warnings) = generate(&package, &builder.cfg("feature = \"units/b\"", true));
        assert!(schemas["Weight"]["properties"]["b"].is_object() && !warnings.contains("units/b"));
    }
}

#[test]
fn an_extern_type_wins_over_the_source_under_any_path() {
    let library = "mod mass { pub struct Weight(fn()); } pub use mass::Weight;
        #[derive(Serialize, Deserialize)] pub struct Parcel { pub weight: crate::mass::Weight }";
    let package = package("shared-extern", "units::Parcel", library);
    let builder = package.builder().extern_type("units::Weight", ExternType::integer());
    let (schemas, warnings) = generate(&package, &builder);
    assert_eq!(schemas["Parcel"]["properties"]["weight"]["type"], "integer");
    assert_eq!(warnings, "");
}

#[test]
fn an_error_enum_needs_a_crate_that_generates_its_responses() {
    let library = "#[derive(Problem, Error)] pub enum Lost { #[status(404)] Gone }";
    let package = package("shared-errors", "u8, units::Lost", library);
    let error = package.builder().try_compile("svc.rs").unwrap_err().to_string();
    assert!(error.contains("the crate of `Lost` doesn't generate its responses"), "{error}");
}

#[test]
fn the_advice_for_a_type_that_a_macro_declares_works() {
    let library = "mod ids { id!(Gross); } pub use ids::*;";
    for (ty, import) in [("units::Gross", ""), ("Gross", "use units::*;")] {
        let package = package("shared-advice", ty, library);
        package.edit("src/svc.rs", "#[", &format!("{import} #["));
        let error = package.builder().try_compile("svc.rs").unwrap_err().to_string();
        assert!(error.contains(r#".extern_type("id!", "#), "{error}");
        let described = package.builder().extern_type("id!", ExternType::string());
        assert_eq!(generate(&package, &described).1, "");
    }
}

#[test]
fn a_crate_that_the_root_renames_has_that_name_in_all_modules() {
    let library = format!(
        "extern crate self as own; {WEIGHT} pub mod mass {{ pub type Gross = ::own::Weight; }}"
    );
    let package = package("shared-renamed", "Gross", &library);
    package.edit("src/lib.rs", "pub mod svc;", "extern crate units as si; pub mod svc;");
    package.edit("src/svc.rs", "#[", "use si::mass::Gross; #[");
    assert_eq!(generate(&package, &package.builder()).0["Weight"]["required"], json!(["grams"]));
    let described = package.builder().extern_type("si::mass::Gross", ExternType::any());
    let (schemas, warnings) = generate(&package, &described);
    assert!(schemas["Weight"].is_null() && warnings.is_empty(), "{warnings}");
}

#[test]
fn a_declared_wire_type_is_optional_behind_an_alias_or_a_reexport() {
    let library = "pub use doudou_rt::Maybe; pub type Same<T> = T;
        pub type Folder = Same<Option<std::path::PathBuf>>;";
    for (ty, is_optional) in [("Folder", true), ("Maybe<char>", true), ("Same<char>", false)] {
        let package = package("shared-optional", "Label", library);
        let label = format!(
            "#[derive(Serialize, Deserialize, Schema)]
            pub struct Label {{ #[schema(as = \"String\")] pub text: units::{ty} }} #["
        );
        package.edit("src/svc.rs", "#[", &label);
        package.edit("src/svc.rs", "get(&self", "put(&self, label: Label");
        let label = &generate(&package, &package.builder()).0["Label"];
        assert_eq!(label["properties"]["text"]["nullable"] == true, is_optional, "{ty}");
        assert_eq!(label["required"].is_null(), is_optional, "{ty}");
    }
}
