//! `generate`, `diff` and `name`.

use crate::support::{Folder, assert_has, before_and_after, styles};

const SERVICE: &str = "use doudou_rt::Result;
use crate::domain::Book;
#[doudou_rt::service]
pub trait Shop {
    async fn get_book(&self, #[query] book_id: u64) -> Result<Book>;
    async fn get_books(&self, r#type: String, page: u8) -> Result<Vec<Book>>;
    #[cfg(feature = \"extra\")]
    async fn get_extra(&self) -> Result<u8>;
}
";

fn shop() -> Folder {
    let folder = Folder::project("shop");
    folder.write("src/svc.rs", SERVICE);
    folder.write("src/shop.rs", "pub struct App;\nimpl crate::svc::Shop for App {}\n");
    folder
}

#[test]
fn only_missing_methods_are_added() {
    let folder = shop();
    for marked in styles(
        "// Größe 书
mod inner {
    use crate::{domain::Book as Volume, svc::Shop as Api};
    type Answer<T> = Result<T, doudou_rt::Error>;
    impl Api for App {
        async   fn get_book(&self, _: u64)->Answer<Volume> { todo!(\"}\") } // é
«
        async fn get_books(
            &self,
            r#type: String,
            page: u8,
        ) -> doudou_rt::Result<Vec<crate::domain::Book>> {
            let _ = (r#type, page);
            todo!(\"get_books\")
        }
»    }
    #[cfg(test)]
    impl Api for Fake {}
}",
    ) {
        let (before, after) = before_and_after(&marked);
        folder.write("src/shop.rs", &before);
        assert_eq!(folder.run(1, "doudou generate --check"), "src/shop.rs  lacks get_books\n");
        assert_eq!(folder.read("src/shop.rs"), before);
        assert_eq!(folder.run(0, "doudou generate"), "src/shop.rs:8  + get_books\n");
        assert_eq!(folder.read("src/shop.rs"), after);
        folder.run(0, "doudou generate --check");
    }
}

#[test]
fn an_edition_in_the_manifest_has_no_effect_and_no_warning() {
    let folder = Folder::project("shop");
    folder.replace("src/domain/book.rs", "price: u32", "price: rust_decimal::Decimal");
    let manifest = folder.read("Cargo.toml");
    let service = folder.read("src/svc.rs");
    let guarded = "#[security(bearer)]\n    async fn get_me(&self) -> doudou_rt::Result<u8>;";
    let outputs = |settings: &str| {
        folder.write("Cargo.toml", &format!("{manifest}\n{settings}"));
        folder.write("src/svc.rs", &service);
        let accepted = folder.run(0, "doudou generate --check && doudou ddl plan");
        assert!(!accepted.contains("warning"), "{settings}: {accepted}");
        // Beside a guarded method, the others must declare their access.
        folder.replace("src/svc.rs", "pub trait Shop {", &format!("pub trait Shop {{\n{guarded}"));
        let refused = folder.run(2, "doudou generate --check");
        assert_has(&refused, &["#[security(none)]"]);
        [accepted, refused]
    };
    let without_line = outputs("");
    for edition in ["2027", "1999"] {
        let line = format!("[package.metadata.doudou]\nedition = \"{edition}\"\n");
        assert_eq!(outputs(&line), without_line, "{edition}");
    }
}

#[test]
fn the_findings_of_a_build_are_reported() {
    let folder = shop();
    let method = "async fn get_sum(&self, from: u8, to: u8) -> doudou_rt::Result<u8>";
    let service = format!("#[doudou_rt::service] pub trait Shop {{ #[get(\"/:id\")] {method}; }}");
    let swapped = method.replace("from: u8, to", "to: u8, from");
    folder.write("src/svc.rs", &service);
    folder.write(
        "src/shop.rs",
        &format!("impl crate::svc::Shop for App {{ {swapped} {{ Ok(1) }} }}"),
    );
    let output = folder.run(2, "doudou generate --check");
    assert!(output.contains("`:id`") && output.contains("swapped"), "{output}");
}

#[test]
fn one_cause_gets_one_warning_and_a_macro_can_be_declared_harmless() {
    let folder = shop();
    let mut service = "#[doudou_rt::service]
        pub trait Shop { async fn get_all(&self) -> doudou_rt::Result<T7>; }
        pub type T0 = u8;\n"
        .to_owned();
    for number in 1..=7 {
        let other = if number == 7 { "#[other] #[response(A)]" } else { "" };
        service += &format!(
            "#[typeshare::typeshare] {other} #[derive(serde::Serialize, serde::Deserialize)] \
             pub struct T{number} {{ pub a: T{} }}\n",
            number - 1
        );
    }
    folder.write("src/svc.rs", &service);
    let output = folder.run(0, "doudou generate");
    assert_eq!(output.matches("the effect of `typeshare`").count(), 1, "{output}");
    let places =
        "(7 places; also src/svc.rs:5:3, src/svc.rs:6:3, src/svc.rs:7:3, src/svc.rs:8:3, …)";
    assert_has(&output, &[places, r#"add `.harmless_macro("typeshare")` in build.rs"#]);

    let harmless =
        r#"configure().harmless_macro("typeshare::typeshare").harmless_macro("response")"#;
    folder.replace("build.rs", "configure()", harmless);
    let output = folder.run(0, "doudou generate");
    assert_eq!(output.matches("warning:").count(), 1, "{output}");
    assert_has(&output, &["the effect of `other`"]);
}

#[test]
fn implementations_are_found_and_compared() {
    let folder = shop();
    folder.write("src/main.rs", "use shop::svc::*;\nimpl Shop for Other {}\n");
    folder.expect(2, "doudou generate", &["--impl: App, Other"]);
    folder.expect(2, "doudou generate --impl Third", &["add `impl Shop for Third {}`"]);
    folder.expect(2, "doudou generate --service Mall", &["--service: Shop"]);
    folder.replace(
        "Cargo.toml",
        "[dependencies]",
        "[features]\ndefault = [\"extra\"]\nextra = []\n[dependencies]",
    );
    folder.expect(
        0,
        "doudou generate --impl Other",
        &["src/main.rs:3  + get_book\n", "+ get_extra"],
    );
    assert_has(&folder.read("src/main.rs"), &["Result<shop::domain::Book>"]);
    folder.replace("src/svc.rs", "book_id: u64", "book_id: String");
    folder.replace("src/svc.rs", "get_books", "get_all");
    let report = [
        "get_book differs from src/svc.rs:5",
        "+ async fn get_book(&self, book_id: String)",
        "get_books is not in",
    ];
    folder.expect(1, "doudou generate --impl Other --check", &report);
    folder.replace("src/svc.rs", "page: u8", "page: Missing");
    folder.expect(2, "doudou generate", &["`Missing`", "the service has 1 error"]);
}

#[test]
fn the_document_follows_the_build_script() {
    let folder = shop();
    folder.replace("src/svc.rs", "page: u8", "page: other::Id");
    folder.replace("src/domain/book.rs", "pub price", "#[cfg(big)] pub price");
    folder.write(
        "build.rs",
        r#"use doudou_build::{configure, Case, ExternType, OpenApiVersion, RouteStyle};
        const FILES: [&str; 1] = ["svc.rs"];
        fn main() {
            let mut builder = configure().case(Case::Snake).mock(cfg!(test)).cfg("big", true);
            builder = builder.extern_type("other::Id", ExternType::string().with_format("ulid"));
            for file in FILES {
                builder.clone().route_style(RouteStyle::Method)
                    .openapi_version(OpenApiVersion::V3_1).compile(file);
            }
        }"#,
    );
    folder.run(0, "doudou generate --doc && doudou generate --doc api/shop.yaml");
    assert_has(
        &folder.read("shop_openapi3.json"),
        &["3.1.", "0.1.0", "book_id", "/shop/book", "ulid", "price"],
    );
    folder.expect(
        0,
        "doudou diff shop_openapi3.json api/shop.yaml",
        &["0 breaking changes, 0 compatible"],
    );
    folder.replace("build.rs", "Case::Snake", "Case::LowerCamel");
    folder.expect(1, "doudou generate --doc --check", &["shop_openapi3.json is out of date"]);
    folder.expect(1, "doudou diff api/shop.yaml", &["bookId"]);
    folder.replace(
        "build.rs",
        "for file",
        "if large() { builder = builder.case(Case::Snake) } for file",
    );
    folder.expect(2, "doudou generate", &["build.rs:6: can't evaluate"]);
    folder.replace("build.rs", "Case::LowerCamel", "choose()");
    folder.expect(2, "doudou generate", &["build.rs:4: can't evaluate `case(…)`"]);
}

#[test]
fn a_client_replaces_only_generated_files() {
    let folder = shop();
    let notes = ["--handler:", "-o:", "Case::Snake", "RouteStyle::Method", "from_env(\"URL\")"];
    folder.expect(0, "doudou svc http --handler -c go -o --doc --case snake -r 1 -e URL", &notes);
    assert!(folder.has("shop_openapi3.json") && folder.has("client/src/lib.rs"));
    folder.write("client/Cargo.toml", "# mine");
    folder.run(0, "doudou generate -c client");
    assert_eq!(folder.read("client/Cargo.toml"), "# mine");
    folder.expect(2, "doudou generate -c .", &["contains another crate"]);
    folder.expect(2, "doudou generate -c api.js", &["a Rust crate"]);
}

#[test]
fn a_typescript_client_is_written_where_the_command_or_the_build_script_says() {
    let folder = Folder::project("shop");
    for (command, file) in [
        ("generate --client ts", "api.ts"),
        ("generate -c web/src/shop.ts", "web/src/shop.ts"),
        ("svc http client -p web -e URL", "web/api.ts"),
        ("svc http client -l go", "client/src/lib.rs"),
    ] {
        folder.run(0, &format!("doudou {command}"));
        assert_has(&folder.read(file), &["ShopClient {"]);
    }
    let call = r#"doudou_build::configure().typescript("ui/a.ts").compile("svc.rs")"#;
    folder.write("build.rs", &format!("fn main() {{ {call}; }}"));
    folder.expect(1, "doudou generate -c ts --check", &["ui/a.ts is out of date"]);
    assert!(!folder.has("ui"));
    folder.run(0, "cd src && doudou svc http client");
    assert_eq!(folder.read("ui/a.ts"), folder.read("api.ts"));
    folder.write("ui/a.ts", "// mine");
    folder.expect(2, "doudou svc http -c typescript", &["ui/a.ts exists and was not generated"]);
}

#[test]
fn revisions_are_compared() {
    let folder = Folder::workspace(&["shop"]);
    let commit = "git add . && git -c user.name=a -c user.email=a@example.com commit -m a";
    folder.expect(2, "git init && doudou diff", &["needs a first commit"]);
    folder.run(0, commit);
    folder.replace("shop/src/domain/book.rs", "pub id: u64,", "pub id: u64, pub year: u16,");
    folder.expect(0, "doudou diff", &["0 breaking changes, 1 compatible"]);
    folder.replace("shop/src/svc.rs", "/books/{id}", "/book/{id}");
    let status = folder.run(0, "git add . && git status --short");
    folder.expect(1, "cd shop/src && doudou diff", &["src/svc.rs:14", "1 breaking change,"]);
    assert_eq!(folder.run(0, "git status --short"), status);
    folder.run(0, &format!("{commit} && doudou diff"));
    folder.run(1, "doudou diff HEAD~1 HEAD");
    folder.expect(2, "doudou diff missing.json", &["can't read missing.json"]);
}

#[test]
fn packages_are_followed_through_a_reorganisation() {
    let folder = Folder::workspace(&["users", "orders", "stock"]);
    let commit = "git add . && git -c user.name=a -c user.email=a@example.com commit -m a";
    folder.run(0, &format!("git init && doudou link orders users && {commit}"));
    // `users` moves, a new package takes its folder, and `stock` gets another name.
    folder.run(0, "mkdir services && git mv users services");
    folder.replace("Cargo.toml", "\"users\"", "\"services/users\"");
    folder.replace("Cargo.toml", "users/client", "services/users/client");
    folder.replace("orders/Cargo.toml", "../users", "../services/users");
    folder.run(
        0,
        "doudou new mail && mv mail users && sed -i.bak 's/\"mail\"/\"users\"/' Cargo.toml",
    );
    folder.replace("stock/Cargo.toml", "\"stock\"", "\"depot\"");
    folder.expect(0, "doudou diff -p mail", &["mail is new"]);
    folder.expect(0, "doudou diff --all", &["mail is new", "0 breaking changes"]);

    for service in ["services/users", "stock"] {
        folder.replace(&format!("{service}/src/svc.rs"), "/books/{id}", "/book/{id}");
    }
    folder.expect(1, "doudou diff -p users", &["1 breaking change,"]);
    folder.run(0, "rm -r orders");
    folder.replace("Cargo.toml", "\"orders\",", "");
    let found = [
        "\nservices/users/src/svc.rs:",
        "\nstock/src/svc.rs:",
        "`orders` was removed",
        "3 breaking",
    ];
    folder.expect(1, "doudou diff --all", &found);
    folder.expect(1, &format!("{commit} && doudou diff --all HEAD~1 HEAD"), &found);
    folder.expect(2, "doudou diff --all a.json", &["not documents"]);
}

#[test]
fn naming_changes_only_attributes() {
    let folder = Folder::empty();
    for marked in styles(
        r#"// Größe 书
#[derive(serde::Serialize)]
struct A {
    /// Número.
    «#[serde(rename = "pageNo")]
    »pub(crate)  page_no : u32, // é
    #[serde(rename = "ID")] user_id: u32,
    #[serde(flatten)] more_fields: Option<B>,
    #[serde(with = "x")]
    «#[serde(default, skip_serializing_if = "Option::is_none")]
    »r#type: Option<u8>,
}
mod m { #[derive(Deserialize)] struct B { «#[serde(rename = "aB")] »a_b: u8 } }
#[derive(Serialize)] #[serde(rename_all = "UPPERCASE")] struct C { c_d: u8 }
#[derive(Serialize)] #[serde(default)] struct D { d: Option<u8> }
struct Plain { e_f: u8 }"#,
    ) {
        let (before, after) = before_and_after(&marked);
        folder.write("vo/deep/a.rs", &before);
        folder.expect(
            0,
            "doudou name -f vo -o",
            &["2 fields named, 1 omitted when `None`, 2 kept", "Plain"],
        );
        folder.expect(0, "doudou name -f vo/deep/a.rs -o", &["0 fields named"]);
        assert_eq!(folder.read("vo/deep/a.rs"), after);
        folder.run(0, "doudou name -f vo -s snake --overwrite");
        let snake =
            after.replace("pageNo", "page_no").replace("ID", "user_id").replace("aB", "a_b");
        assert_eq!(folder.read("vo/deep/a.rs"), snake.replace("UPPERCASE", "snake_case"));
    }
    let before = folder.read("vo/deep/a.rs");
    for (text, error) in [
        ("struct {}", "invalid Rust"),
        ("#[derive(Serialize)] struct A { a_1: u8, a1: u8 }", "both be `a1`"),
    ] {
        folder.write("vo/z.rs", text);
        folder.expect(2, "doudou name -f vo --overwrite", &["vo/z.rs:1", error]);
        assert_eq!(folder.read("vo/deep/a.rs"), before);
    }
}

#[test]
fn the_document_replaces_no_other_file() {
    let folder = Folder::project("shop");
    folder.write("shop.yaml", "services:\n  openapi:\n    image: openapi:3.1");
    folder.write("package.json", r#"{"scripts": {"openapi": "tsc"}}"#);
    for file in ["src/svc.rs", "svc.rs", "Cargo.toml", "shop.yaml", "package.json", "-"] {
        folder.expect(2, &format!("doudou generate --doc {file}"), &["takes the file to write"]);
    }
    folder.expect(2, "doudou svc http -c python", &["an OpenAPI generator"]);
    let output = folder.run(0, "doudou svc http --doc=true --handler=false");
    assert_eq!(output, "Wrote shop_openapi3.json\n");
}

#[test]
fn the_options_of_the_build_script_apply() {
    let folder = Folder::project("shop");
    folder.write(
        "api/svc.rs",
        "#[doudou_rt::service]
        pub trait Accounts {
            async fn post_login(&self, login: Login) -> doudou_rt::Result<()>;
        }
        #[derive(serde::Deserialize)]
        pub struct Login { pub password: String }",
    );
    folder.write("src/lib.rs", "#[path = \"../api/svc.rs\"] pub mod svc;");
    folder.run(0, "rm -r src/main.rs tests");
    let script = |options: &str| {
        let call = format!("doudou_build::configure().root(\"api\"){options}.compile(\"svc.rs\")");
        folder.write("build.rs", &format!("fn main() {{ {call}; }}"));
    };
    script(".client(false).openapi(false).mock(true).name(\"login\").typescript(\"api.ts\")");
    folder.run(0, "doudou generate --doc doc.json && doudou generate --doc doc.yaml");
    assert_has(&folder.read("doc.json"), &["/login"]);
    folder.run(0, "doudou generate -c ts && test -f api/api.ts");

    // A value that isn't known leaves the default.
    script(".client(std::env::var(\"CLIENT\").is_ok())");
    folder.expect(2, "doudou generate --doc doc.json", &["the generated client needs `Serialize`"]);
}

#[test]
fn a_client_crate_imports_the_adapters_of_its_fields() {
    let folder = Folder::project("shop");
    folder.write(
        "src/svc.rs",
        "use serde_with::{DisplayFromStr, DurationSeconds, serde_as};
        #[doudou_rt::service]
        pub trait Shop {
            async fn get_item(&self) -> doudou_rt::Result<Item>;
        }
        #[serde_as]
        #[derive(serde::Serialize, serde::Deserialize)]
        pub struct Item { #[serde_as(as = \"Vec<DisplayFromStr>\")] pub ids: Vec<u64> }",
    );
    folder.replace("Cargo.toml", "[dependencies]", "[dependencies]\nserde_with = \"3\"");
    folder.run(0, "doudou generate -c sdk");
    let code = folder.read("sdk/src/lib.rs");
    assert!(code.contains("use serde_with::DisplayFromStr;"), "{code}");
    assert!(!code.contains("DurationSeconds"), "{code}");
}
