//! Likely mistakes get one message, which names the feature to use.

use doudou_build::Severity::{Error, Warning};
use doudou_build::{Severity, configure};

/// Compiles only if an import that an attribute needs counts as used.
#[deny(unused_imports)]
#[allow(dead_code, reason = "compiling is the test")]
mod imports {
    use std::collections::BTreeSet;
    use std::f64::consts::PI;
    use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
    use std::time::Duration;

    #[doudou_rt::service]
    #[errors(Duration)]
    trait Service {
        async fn turn(
            &self,
            #[garde(inner(range(min = MIN, max = PI)))] by: Vec<f64>,
        ) -> Result<(), u8>;
        #[cfg(false)]
        async fn disabled(&self, #[garde(range(max = MISSING))] by: u8) -> Result<(), u8>;
    }

    #[deny(dead_code)]
    const MIN: f64 = 0.0;

    #[derive(doudou_rt::Schema)]
    #[schema(as = "[IpAddr; 2]")]
    struct Pair;

    #[derive(doudou_rt::Schema)]
    struct Fields<T> {
        #[schema(required, as = "BTreeSet<Ipv4Addr>")]
        nested: Option<u8>,
        #[schema(as = "Vec<T>")]
        generic: T,
        #[schema(as = "no_dependency::Id")]
        qualified: u8,
    }

    #[derive(doudou_rt::Schema)]
    enum Variants {
        One(#[schema(as = "Ipv6Addr")] u8),
    }
}

const TAKES: &str = "async fn m(&self, s: S) -> Result<()>";
const RETURNS: &str = "async fn m(&self) -> Result<S>";
const FAILS: &str = "async fn m(&self) -> Result<(), E>";

/// Attributes of the trait, its method, other items, and the expected severity and text.
#[rustfmt::skip]
const MISTAKES: &[(&str, &str, &str, Severity, &str)] = &[
    ("", "#[status(200)] #[status(201)] async fn m(&self) -> Result<u8>", "", Error, "only one `#[status]`"),
    ("", TAKES, "#[derive(Serialize, Deserialize)] #[lenient] pub struct S {}", Error, "put it on the trait"),
    ("", TAKES, "#[schema(rename = \"a b\")] #[derive(Serialize, Deserialize, Schema)] pub struct S {}", Error, "no name for a schema"),
    ("", TAKES, "#[serde(deny_unknown_fields)] pub struct S { #[serde(skip_deserializing)] pub a: u8 }", Warning, "refuses with a 400"),
    ("#[lenient(false)]", RETURNS, "pub struct S {}", Error, "takes no arguments"),
    ("", TAKES, "pub struct S { #[default(20)] pub a: u8 }", Error, "`#[serde(default)]`"),
    ("", TAKES, "const P: &str = \"a\"; #[derive(Serialize, Deserialize, Validate)] pub struct S { #[garde(pattern(P))] pub a: String }", Error, "the pattern itself"),
    ("", "#[status(200, 201)] async fn m(&self) -> Result<u8>", "", Error, "one variant per status"),
    ("", FAILS, "pub enum E { #[status(404)] #[status(410)] A }", Error, "only one `#[status]`"),
    ("", FAILS, "pub enum E { #[status(302)] A }", Error, "a variant of a result enum"),
    ("", FAILS, "pub enum E { #[status(404)] A(u8) }", Error, "mark one as the `#[body]`"),
    ("", RETURNS, "#[derive(Schema)] pub enum S { #[status(200)] A, #[status(404)] B }", Error, "`E` in `Result<T, E>`"),
    ("", "#[body(text)] async fn m(&self) -> Result<String>", "", Error, "struct Text("),
    ("", "#[errors(E)] async fn m(&self) -> Result<u8>", "", Error, "`E` in `Result<T, E>`"),
    ("#[errors(E)]", FAILS, "#[derive(Debug, thiserror::Error, Problem)] pub enum E { #[status(404)] A }", Error, "is an error enum"),
    ("#[errors(E)]", RETURNS, "pub struct S {} #[derive(Serialize)] pub struct E {}", Error, "Deserialize"),
    ("#[errors(E)]", RETURNS, "pub struct S {} #[derive(Deserialize)] pub struct E {}", Error, "Serialize"),
    ("", "async fn m(&self, #[query(default = 3)] a: u8) -> Result<()>", "", Error, "`#[default(…)]`"),
    ("", "async fn m(&self, #[form(\"a\", explode = false)] a: Vec<u8>) -> Result<()>", "", Error, "`#[form(separator"),
    ("", "async fn m(&self, #[form] s: S) -> Result<()>", "pub struct S {}", Error, "one `#[form]` parameter per field"),
    ("", "async fn m(&self, a: mime::Mime) -> Result<()>", "", Error, "ExternType::string()"),
    ("", "async fn m(&self, #[schema(as = \"String\")] a: u8) -> Result<()>", "", Error, "in a newtype"),
    ("", "#[get(\"/{a=**}\")] async fn m(&self, a: String) -> Result<()>", "", Error, "`{*name}`"),
    ("", "#[get(\"/{a*}\")] async fn m(&self, a: String) -> Result<()>", "", Error, "`{*name}`"),
    ("", TAKES, "pub struct S { #[serde(default, deserialize_with = \"f\")] pub a: Option<Option<u8>> }", Error, "doudou_rt::patch"),
    ("", TAKES, "pub struct S { #[serde(default, skip_serializing_if = \"Maybe::is_absent\")] pub a: doudou_rt::Maybe<Option<u8>> }", Warning, "remove the innermost"),
];

#[test]
fn each_mistake_gets_one_message_with_its_fix() {
    let mut failures = Vec::new();
    for &(attributes, method, items, severity, text) in MISTAKES {
        let source =
            format!("#[doudou_rt::service] {attributes} pub trait T {{ {method}; }} {items}");
        let all = crate::language::severity::diagnostics_of(configure(), &source);
        let found: Vec<_> = all
            .iter()
            .map(|diagnostic| (diagnostic.severity, &diagnostic.message, &diagnostic.help))
            .collect();
        if found.len() != 1 || found[0].0 != severity || !format!("{found:?}").contains(text) {
            failures.push(format!("{source}\n{found:?}"));
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n\n"));
}

#[test]
fn a_beginner_gets_the_cure() {
    const SERVICE: &str = "use doudou_rt::Result;\nuse crate::model::Book;
        #[doudou_rt::service] #[lenient] pub trait Books { async fn get(&self) -> Result<Book>; }
        // A `dyn Books` is impossible.
        pub fn show(books: &impl Books, shelf: &dyn BooksShelf, other: &dyn shop::Books) {}";
    for (right, wrong, cure) in [
        ("", "", ""),
        ("use doudou_rt::Result;", "use crate::made_by_a_macro::Result;", ""),
        ("use crate::model::Book;", "", "write `use crate::model::Book;`"),
        ("use doudou_rt::Result;", "", "write `use doudou_rt::Result;`"),
        (
            "#[doudou_rt::service] #[lenient]",
            "#[lenient] #[doudou_rt::service]",
            "below `#[service]`",
        ),
        ("impl Books", "dyn Books", "take a type parameter `S: Books`"),
    ] {
        let home = tempfile::tempdir().unwrap();
        let out = tempfile::tempdir().unwrap();
        let source = home.path().join("src");
        std::fs::create_dir(&source).unwrap();
        for (file, text) in [
            ("../Cargo.toml", "[package]\nname = \"books\""),
            ("lib.rs", "mod model; mod svc; doudou_rt::include_service!(mod api, \"svc\");"),
            ("model.rs", "#[derive(Serialize, Deserialize)] pub struct Book {}"),
            ("svc.rs", &SERVICE.replace(right, wrong)),
        ] {
            std::fs::write(source.join(file), text).unwrap();
        }
        let found = match configure().root(home.path()).out_dir(out.path()).try_compile("svc.rs") {
            Err(doudou_build::Error::Service(diagnostics)) => *diagnostics,
            result => result.unwrap().diagnostics,
        };
        assert_eq!(found.iter().count(), usize::from(!cure.is_empty()), "{cure}\n{found}");
        assert!(found.to_string().contains(cure), "{found}");
    }
}
