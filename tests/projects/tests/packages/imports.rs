//! Name resolution, tested through the generator without cargo.

use super::Package;

/// Generates a service that returns `ty`. `RIGHT` and `WRONG` in `items` declare a struct `T`.
/// Returns the document followed by the code, or the error.
fn generate(package: &Package, items: &str, ty: &str) -> Result<String, String> {
    let declaration =
        |field| format!("#[derive(Serialize, Deserialize)] pub struct T {{ pub {field}: u8 }}");
    let items =
        items.replace("RIGHT", &declaration("right")).replace("WRONG", &declaration("wrong"));
    let service = format!(
        "#[doudou_rt::service] pub trait S {{ async fn get(&self) -> doudou_rt::Result<{ty}>; }}"
    );
    package.write("src/svc.rs", &(items + &service));
    let builder =
        package.builder().extern_type("other::type::Id", doudou_build::ExternType::string());
    let output = builder.try_compile("svc.rs").map_err(|error| error.to_string())?;
    assert!(!output.diagnostics.has_errors(), "{}", output.diagnostics);
    Ok(output.files.iter().map(|(file, _)| std::fs::read_to_string(file).unwrap()).collect())
}

#[test]
fn names_resolve_as_in_rustc() {
    let package = Package::new("imports");
    for (items, path) in [
        ("use a::*; pub mod a { WRONG } RIGHT", "T"),
        ("use a::*; use b::T; pub mod a { WRONG } pub mod b { RIGHT }", "b::T"),
        ("use a::*; use b::*; pub mod a { struct T; } pub mod b { RIGHT }", "b::T"),
        ("use a::*; use b::*; mod a { use c::T; mod c { WRONG } } pub mod b { RIGHT }", "b::T"),
        ("use b::*; use a::*; pub mod a { pub mod b { RIGHT } }", "a::b::T"),
        ("use a::b::{self as c}; use c::*; pub mod a { pub mod b { RIGHT } }", "a::b::T"),
        ("use a::T; mod a { RIGHT } pub mod all { pub use super::a::*; }", "all::T"),
        ("use a::b::T; pub use a::b as c; mod a { pub mod b { RIGHT } }", "c::T"),
        ("use a::b::T; pub mod a { pub use b::T as U; pub(super) mod b { RIGHT } }", "a::U"),
        ("extern crate self as me; use me::svc::a::T; pub mod a { RIGHT }", "a::T"),
    ] {
        let text = generate(&package, items, "T").unwrap();
        assert!(
            text.contains("\"right\"") && text.contains(&format!("crate::svc::{path},")),
            "{items}"
        );
    }
    for (items, ty, path) in [
        ("use chrono::*; use doudou_rt::*;", "DateTime<Utc>", "::chrono::DateTime<::chrono::Utc>"),
        ("use a::*; mod a { pub use chrono::prelude::*; }", "NaiveDate", "::chrono::NaiveDate"),
        ("use uuid::{Uuid, uuid};", "Uuid", "<::uuid::Uuid"),
        ("use ::url::Url; mod url {}", "Url", "::url::Url"),
        ("use other::r#type::*;", "Id", "::other::r#type::Id"),
    ] {
        assert!(generate(&package, items, ty).unwrap().contains(path), "{items}");
    }
    for items in
        ["use self::T as U; use self::U as T;", "use a::*; mod a { use b::*; mod b { WRONG } }"]
    {
        assert!(
            generate(&package, items, "T").unwrap_err().contains("unknown type `T`"),
            "{items}"
        );
    }
}

#[test]
fn a_thousand_modules_can_import_each_other() {
    let modules = (0..1000).map(|n| {
        format!(
            "pub use m{n}::*; mod m{n} {{ use super::*; use chrono::*;
             #[derive(Serialize, Deserialize)]
             pub struct T{n} {{ pub day: NaiveDate, pub name: String, pub next: Vec<T{}> }} }}",
            (n + 1) % 1000
        )
    });
    let text = generate(&Package::new("thousand"), &modules.collect::<String>(), "T0").unwrap();
    assert!(text.contains("\"T999\""));
}

#[test]
fn an_unreadable_module_matters_only_if_the_service_uses_it() {
    let package = Package::new("unreadable");
    package.write("src/lib.rs", "mod other; mod absent; pub mod svc;");
    package.write("src/other.rs", "fn (");
    generate(&package, "RIGHT", "T").unwrap();
    let error = generate(&package, "", "crate::other::T").unwrap_err();
    assert!(error.contains("this file can't be parsed"), "{error}");
}
