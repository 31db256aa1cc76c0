//! Error reports of the generator. The package `tests/orm` compiles and runs its output.

use std::fs;

use super::run;

/// Returns the instructions for cargo, followed by the generated text.
fn generate(name: &str, domain: Option<&str>) -> String {
    let manifest = "[dependencies]\nmy-rt = { package = \"doudou-rt\" }\nother = \"1\"";
    generate_in(manifest, name, domain)
}

fn generate_in(manifest: &str, name: &str, domain: Option<&str>) -> String {
    let package = std::env::temp_dir().join(format!("doudou-dao-{}-{name}", std::process::id()));
    fs::create_dir_all(package.join("src")).unwrap();
    fs::write(package.join("Cargo.toml"), manifest).unwrap();
    if let Some(domain) = domain {
        fs::write(package.join("src/domain.rs"), domain).unwrap();
    }
    let cargo = run(&package, "domain".as_ref(), &package, std::panic::Location::caller());
    let text = fs::read_to_string(package.join("domain.tables.rs")).unwrap_or_default();
    fs::remove_dir_all(&package).unwrap();
    cargo + &text
}

#[test]
fn errors_name_their_cause_and_location() {
    for (domain, expected) in [
        ("pub struct A { id: u8 }", "private field"),
        ("struct A { pub id: u8 }", "cannot name `A`"),
        ("pub struct A { pub b: B } enum B { C }", "cannot name `B`"),
        ("pub struct A { #[dd(tenant)] pub a: Option<u8> }", "each insert must set it"),
        ("pub struct A { #[dd(tenant)] pub a: f64 }", "not that of an id"),
        ("pub struct A { #[dd(tenant)] pub a: String }", "`acme` would see"),
        ("pub struct A { #[dd(tenant)] pub a: u8, #[dd(tenant)] pub b: u8 }", "has one already"),
        ("pub struct A { #[dd(tenant)] pub a: u8, #[dd(unique)] pub b: u8 }", "spans tenants"),
        (
            "pub struct A { #[dd(pk, tenant)] pub a: u8, #[dd(references(A.a))] pub b: u8 }",
            "another tenant",
        ),
        ("pub struct A { #[dd(local_time)] pub a: u8 }", "needs `deleted`"),
        ("pub struct A { #[dd(deleted = 0)] pub a: u8 }", "cannot mark deleted rows"),
        ("pub struct A { #[dd(deleted = 1, default = 1)] pub a: u8 }", "cannot mark deleted rows"),
        ("pub struct A { #[dd(deleted = \"millis\")] pub a: u32 }", "cannot mark deleted rows"),
        ("pub struct A { #[dd(deleted = \"time\")] pub a: String }", "cannot mark deleted rows"),
        ("pub struct A { #[dd(deleted)] pub id: u8 }", "cannot mark deleted rows"),
        ("pub struct A { #[dd(deleted)] pub a: bool, #[dd(deleted)] pub b: bool }", "already has"),
        ("pub struct A { #[dd(live = 1)] pub a: u8 }", "needs `deleted`"),
        ("pub struct A { #[dd(deleted, live = 1)] pub a: bool }", "state both values"),
        ("pub struct A { #[dd(deleted = 1, live = 1)] pub a: u8 }", "the other value"),
        ("pub struct A { #[dd(deleted = 1, live = 2)] pub a: u8 }", "`live = null`"),
        ("pub struct A { #[dd(deleted = 1, live = null)] pub a: u8 }", "use an `Option`"),
        ("pub struct A { #[dd(deleted = null)] pub a: u8 }", "use an `Option`"),
        ("pub struct A { #[dd(deleted = 0, live = null)] pub a: Option<u8> }", "live row too"),
        ("pub struct A { #[dd(deleted = 2, live = 1, default = 0)] pub a: u8 }", "default must"),
        ("pub struct A { #[dd(deleted = \"id\")] pub a: u8 }", "cannot hold the row's id"),
        ("pub struct A { #[dd(deleted = \"id\", live = 1)] pub a: u8 }", "would stay live"),
        ("pub struct A { #[dd(set_on_delete = \"seconds\")] pub a: u32 }", "needs a field with"),
        ("pub struct A { #[dd(set_on_delete)] pub a: u32 }", "cannot hold the current time"),
        ("pub struct A { #[dd(pkk)] pub id: u8 }", "`pkk`"),
        ("pub struct A { #[dd(embed)] pub a: A }", "itself"),
        (
            "pub struct A { pub a: u8 } pub mod b { \
             #[derive(Table)] #[dd(name = \"b\")] pub struct A { pub a: u8 } }",
            "share the generated module `a`",
        ),
    ] {
        let output = generate("errors", Some(&format!("#[derive(Table)] {domain}")));
        for part in ["compile_error!", "domain.rs:1:", "rerun-if-changed", expected] {
            assert!(output.contains(part), "{domain}: no {part:?} in {output}");
        }
    }
}

#[test]
fn a_change_of_the_manifest_reruns_the_build_script() {
    let output = generate("manifest", Some(""));
    assert!(output.lines().any(|line| line.ends_with("Cargo.toml")), "{output}");
}

#[test]
fn one_mistake_gives_one_error() {
    const DOMAIN: &str = r#"
        pub struct Audit { pub author: String }
        #[derive(Table)] #[dd(unique(columns(author, slug)))]
        pub struct Post {
            #[dd(pk, auto)] pub id: i64,
            #[dd(unique)] pub slug: String,
            #[dd(embed)] pub audit: Audit,
            #[dd(deleted)] pub gone: bool,
        }
        #[derive(Table)] pub struct Tag { #[dd(pk)] pub code: u32 }
        #[derive(Table)] #[dd(pk(id))]
        pub struct Reply { #[dd(auto)] pub id: i64, #[dd(references(Post.id))] pub post: i64,
            #[dd(references(Tag.code))] pub tag: u32, #[dd(references(Post.slug))] pub of: String }
        #[derive(Table)]
        pub struct Vote { #[dd(references(Post.id))] pub post: i64,
            #[dd(references(Tag.code))] pub tag: u32, #[dd(references(Post.slug))] pub of: String }"#;
    let errors = |domain: &str| {
        let output = generate("one", Some(domain));
        output
            .lines()
            .filter(|line| line.contains("__report_error!"))
            .map(str::to_owned)
            .collect::<Vec<_>>()
    };
    assert_eq!(errors(DOMAIN), [""; 0]);
    let long = format!("#[dd(unique, name = \"{}\")] pub slug", "a".repeat(65));
    for (right, wrong) in [
        ("pk, auto", "pkk, auto"),
        ("pk, auto", "auto"),
        ("pk, auto", "pk auto"),
        ("#[dd(unique)]", "#[dd(uniqe)]"),
        ("#[dd(unique)]", ""),
        ("#[dd(unique)] pub slug", &long),
        ("pk(id)", "pk(idd)"),
        ("pub slug: String", "pub slug: Strng"),
        ("pub code: u32", "pub code: u64"),
        ("pub code: u32", "pub code: &'static str"),
        ("pub gone: bool", "pub gone: Bool"),
        ("pub gone: bool", "pub gone: bool, pub author: String, pub AUTHOR: String"),
        ("audit: Audit", "audit: Audi"),
        ("struct Tag {", "struct Tag<T> {"),
        ("#[derive(Table)] pub struct Tag", "pub struct Tag"),
        ("pub struct Tag", "struct Tag"),
        ("pub struct Vote", "#[dd(name = \"post\")] pub struct Vote"),
        (
            "pub struct Audit",
            "pub mod a { #[derive(Table)] pub struct Vote { pub a: u8 } } pub struct Audit",
        ),
        ("Tag.code", "Post.gone"),
    ] {
        let errors = errors(&DOMAIN.replacen(right, wrong, 1));
        assert_eq!(errors.len(), 1, "{wrong}: {errors:#?}");
    }
}

#[test]
fn a_missing_domain_is_named() {
    let output = generate("missing", None);
    assert!(output.starts_with("cargo::error=") && output.contains("domain does not exist"));
}

#[test]
fn a_renamed_runtime_is_recognised() {
    let domain = "use my_rt::{Table, db::Json};
        #[derive(Table)] pub struct A { pub a: Json<u8> }
        #[derive(other::Table)] pub struct B { pub b: u8 }
        pub mod globbed {
            use my_rt::db::*;
            #[derive(my_rt::Table)] pub struct C { pub c: Json<u8> }
        }";
    let output = generate("renamed", Some(domain));
    for part in ["Column<A, ::my_rt::db::Json<u8>>", "Column<C, db::Json<u8>>"] {
        assert!(output.contains(part), "{output}");
    }
    assert!(!output.contains("mod b") && !output.contains("doudou_rt"), "{output}");
}

#[test]
fn known_types_of_a_glob_import_get_their_full_paths() {
    for (module, name, path) in [
        ("chrono", "TimeDelta", "::chrono::TimeDelta"),
        ("time", "Date", "::time::Date"),
        ("time", "Time", "::time::Time"),
        ("time", "OffsetDateTime", "::time::OffsetDateTime"),
        ("time", "PrimitiveDateTime", "::time::PrimitiveDateTime"),
        ("time", "UtcDateTime", "::time::UtcDateTime"),
        ("bigdecimal", "BigDecimal", "::bigdecimal::BigDecimal"),
        ("sqlx::types", "JsonValue", "::serde_json::Value"),
    ] {
        let domain = format!(
            "use {module}::*; #[derive(Table)] pub struct A {{ #[dd(type = \"text\")] pub a: {name} }}"
        );
        let output = generate("glob", Some(&domain));
        assert!(output.contains(&format!("Column<A, {path}>")), "{output}");
    }
}

#[test]
fn the_build_checks_by_the_databases_that_the_package_enables() {
    let long = r#"#[derive(Table)] pub struct A { #[dd(type = "text", unique)] pub a: String }"#;
    let native = r#"#[derive(Table)] pub struct A { #[dd(type = "citext")] pub a: String }"#;
    for (dependency, builds) in [
        (r#"doudou-rt = { features = ["db"] }"#, [false, false]),
        (r#"doudou-rt = { features = ["db-sqlite", "db-mysql"] }"#, [false, false]),
        (r#"doudou-rt = { features = ["db-sqlite"] }"#, [true, false]),
        (r#"rt = { package = "doudou-rt", features = ["db", "db-postgres"] }"#, [true, true]),
        ("doudou-rt = \"1\"\n[features]\nserver = [\"doudou-rt/db-postgres\"]", [true, true]),
        (r#"doudou-db = { features = ["postgres"] }"#, [true, true]),
    ] {
        let manifest = format!("[dependencies]\n{dependency}");
        let output = [long, native].map(|source| generate_in(&manifest, "features", Some(source)));
        assert_eq!(output.map(|code| !code.contains("compile_error!")), builds, "{dependency}");
    }
}

#[test]
fn a_narrow_decimal_is_a_warning_if_any_enabled_database_rounds_it() {
    let table = "#[derive(Table)] pub struct A { pub a: rust_decimal::Decimal }";
    for (features, warns) in [(r#""db-postgres""#, false), (r#""db", "db-postgres""#, true)] {
        let manifest = format!("[dependencies]\ndoudou-rt = {{ features = [{features}] }}");
        let manifest = format!("{manifest}\n[package.metadata.doudou]\nwide-columns = false");
        let output = generate_in(&manifest, "decimals", Some(table));
        assert_eq!(output.contains("rounds 0.075"), warns, "{features}");
    }
}

#[test]
fn a_struct_with_the_tenant_column_states_whether_it_is_shared() {
    let known = "#[derive(Table)] pub struct Org { #[dd(pk, tenant)] pub id: u8 }
        #[derive(Table)] pub struct A { #[dd(tenant)] pub owner: u8 } #[derive(Table)]";
    for (other, is_refused) in [
        ("pub struct B { pub owner: u8 }", true),
        ("pub struct B { #[dd(references(Org.id))] pub parent: u8 }", true),
        ("#[dd(view)] pub struct B { pub org_id: Option<u8> }", true),
        ("#[dd(shared)] pub struct B { #[dd(references(Org.id))] pub owner: u8 }", false),
        ("pub struct B { #[dd(references(Org.id, across_tenants))] pub owner: u8 }", false),
        ("#[dd(view)] pub struct B { pub total: u8 }", true),
        ("#[dd(view, shared)] pub struct B { pub total: u8 }", false),
        ("pub struct B { pub id: u8 }", false),
    ] {
        let output = generate("shared", Some(&format!("{known} {other}")));
        assert_eq!(output.contains("compile_error!"), is_refused, "{output}");
        assert_eq!(
            output.contains("every tenant would see all rows of `B`"),
            is_refused,
            "{other}"
        );
    }
}

#[test]
fn a_column_links_to_its_field_unless_rustdoc_may_refuse_the_link() {
    const DOMAIN: &str = "pub mod r#type { #[derive(Table)] pub struct Kind { pub r#ref: u8 } }";
    let manifest = "[package]\nname = \"links\"\n";
    let linked = generate_in(manifest, "links", Some(DOMAIN));
    assert!(linked.contains("declared by [`crate::domain::type::Kind::ref`]."), "{linked}");

    let strict = format!("{manifest}[lints.rustdoc]\nprivate_intra_doc_links = \"forbid\"\n");
    let plain = generate_in(&strict, "links", Some(DOMAIN));
    assert!(plain.contains("declared by `crate::domain::type::Kind::ref`."), "{plain}");
}
