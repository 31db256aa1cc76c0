//! `doudou new --from` and `doudou client`. `tests/tools/import` compiles and runs their results.

use std::io::ErrorKind;
use std::net::TcpListener;

use serde_json::json;

use crate::support::{Folder, assert_has, styles};

const LIBRARY: &str = include_str!("../data/library.yaml");
const AWKWARD: &str = include_str!("../data/awkward.yaml");

fn with_document(text: &str) -> Folder {
    let folder = Folder::empty();
    folder.write("api.yaml", text);
    folder
}

/// Like `assert_has`, for a file whose whitespace is ignored.
#[track_caller]
fn assert_code(folder: &Folder, file: &str, parts: &[&str]) {
    let code = folder.read(file);
    let dense = |text: &str| text.replace(char::is_whitespace, "");
    for part in parts {
        assert!(dense(&code).contains(&dense(part)), "no `{part}` in:\n{code}");
    }
}

#[test]
fn a_document_becomes_a_compatible_service() {
    let mut folder = with_document(LIBRARY);
    folder.expect(
        0,
        "doudou new shelf --from api.yaml",
        &["Imported 3 operations", "\n0 breaking changes"],
    );
    folder.enter("shelf");
    assert_code(
        &folder,
        "src/svc.rs",
        &[
            "#[errors(Error)] pub trait Shelf {",
            r#"/// Lists the books. #[get("/books")] async fn list_books("#,
            "#[query] #[default(20)] #[garde(range(max = 100))] limit: i32",
            r#"#[query(separator = ",")] ids: Vec<i64>"#,
            "#[body] body: BookInput) -> Result<BooksAddReply, ApiError>",
            "#[security(bearer)] async fn delete_books_by_book_id(&self, context: Context<Principal>",
        ],
    );
    assert_code(
        &folder,
        "src/types.rs",
        &[
            r#"/// The title on the cover. #[garde(length(chars, max = 20))] #[example("Emma")]"#,
            r#"pub struct Isbn(#[garde(pattern("^[0-9]+$"))] pub String);"#,
            "-> BookCoverType { BookCoverType::Soft }",
            "pub topic: Maybe<String>",
        ],
    );
    assert_has(&folder.read("Cargo.toml"), &[r#"features = ["derive", "regex", "url"]"#]);
    assert_has(&folder.read("README.md"), &[":6060/v1/go-doudou/doc"]);
    assert_has(&folder.read("build.rs"), &["  .compatible_with(\"src/original.json\")"]);
    folder.run(0, "cargo fmt --check && doudou generate --check && doudou diff ../api.yaml");
    folder.expect(2, "doudou new . --from ../api.yaml", &["already has code"]);
}

#[test]
fn approximations_and_omissions_are_named() {
    let folder = with_document(AWKWARD);
    folder.expect(0, "doudou new odd --from api.yaml", &["Imported 3 operations", "IMPORT.md"]);
    let report = folder.read("odd/IMPORT.md");
    for (note, origin) in [
        ("operation left out: a service can't", "OPTIONS /things"),
        ("operation left out: it upgrades", "GET /socket"),
        ("same route", "GET /same/{b}"),
        ("`application/xml` as a second format", "POST /things"),
        ("the status `999`", "POST /things"),
        ("parameters/Missing` is remote, missing or circular", "POST /things"),
        ("OAuth scopes", "POST /things"),
        ("several required credentials", "POST /things"),
        ("unsupported scheme", "POST /things"),
        ("its keys aren't fixed", "> labels"),
        ("left out", "> not a header"),
        ("default left out", "> type"),
        ("`regex` crate", "> context"),
        ("rules left out", "Result > -1"),
        ("instead of a tuple", "Result > pair"),
        ("without a type", "Result > mixed"),
        ("`contentEncoding`", "Result > image"),
        ("variants overlap", "Result > either"),
        ("circular", "Loop"),
        ("no finite value", "Endless"),
    ] {
        let is_named = report.split("\n- ").any(|it| it.contains(note) && it.contains(origin));
        assert!(is_named, "no `{note}` for `{origin}` in:\n{report}");
    }
    assert_code(
        &folder,
        "odd/src/svc.rs",
        &[
            r#"#[query("filter[age]")] filter_age: Option<f64>"#,
            "/files/{*path}",
            "EventStream<Cat>",
            "Result<doudou_rt::Download>",
        ],
    );
    assert_code(
        &folder,
        "odd/src/types.rs",
        &[
            "pub parent: Maybe<Box<ResultModel>>",
            "pub plus_1: Option<i32>",
            "LessEqual,",
            r#"pattern("^4|^6")"#,
            "Cat(#[garde(dive)] CatFields),",
            "Low = -1,",
        ],
    );
    assert_has(&folder.read("odd/build.rs"), &["// .compatible_with"]);
}

#[test]
fn only_references_to_files_below_the_document_are_followed() {
    let (folder, listener) = (Folder::empty(), TcpListener::bind("127.0.0.1:0").unwrap());
    listener.set_nonblocking(true).unwrap();
    let url = format!("http://{}/pet.json", listener.local_addr().unwrap());
    let properties = json!({
        "near": {"$ref": "models/pet.yaml"},
        "above": {"$ref": "../private.yaml"},
        "remote": {"$ref": url},
    });
    let operation = json!({"responses": {"200": {"schema": {"properties": properties}}}});
    let document = json!({"swagger": "2.0", "paths": {"/pets": {"get": operation}}});
    folder.write("spec/api.json", &styles(&format!("{document:#}"))[1]);
    folder.write("spec/models/pet.yaml", "properties: {owner: {$ref: 'people.yaml#/Owner'}}");
    folder.write("spec/models/people.yaml", "Owner: {properties: {pet: {$ref: pet.yaml}}}");
    folder.write("private.yaml", "properties: {secret: {}}");
    folder.expect(0, "doudou client spec/api.json", &["../private.yaml", &url]);
    let fields = ["near: Option<Pet>", "owner: Option<Owner>", "above: Option<serde_json::Value>"];
    assert_code(&folder, "api-client/src/types.rs", &fields);
    folder.expect(2, &format!("doudou client {url}"), &["doesn't download"]);
    assert_eq!(listener.accept().unwrap_err().kind(), ErrorKind::WouldBlock);
}

#[test]
fn a_client_replaces_only_its_own_files() {
    let folder = with_document(LIBRARY);
    folder.write("Cargo.toml", "[workspace]\n");
    let start = r#"library_client::LibraryClient::new("https://library.example/v1")"#;
    folder.expect(0, "doudou client api.yaml", &[start]);
    assert_has(&folder.read("Cargo.toml"), &["library-client"]);
    assert!(!folder.read("library-client/Cargo.toml").contains("garde"));
    folder.write("library-client/Cargo.toml", "# mine");
    folder.replace("api.yaml", "listBooks", "findBooks");
    folder.run(0, "doudou client api.yaml");
    assert_has(&folder.read("library-client/src/lib.rs"), &["pub fn find_books(", "BASE_URL"]);
    assert_eq!(folder.read("library-client/Cargo.toml"), "# mine");

    folder.run(0, "doudou client api.yaml --name BookShelf -o sdk --doudou https://git.example/d");
    assert_has(&folder.read("sdk/Cargo.toml"), &["\"book-shelf-client\"", "git.example"]);
    folder.expect(0, "doudou svc http client -f api.yaml -o -e BOOKS", &["Wrote client", "BOOKS"]);
    folder.expect(0, "doudou svc http client --file api.yaml -l go -p books", &["Wrote books"]);
    folder.write("sdk/src/types.rs", "// mine");
    folder.write("empty.yaml", "openapi: 3.1.0");
    for (command, message) in [
        ("client api.yaml -o sdk", "another crate"),
        ("client api.yaml -o .", "another crate"),
        ("client api.yaml --name 1st", "not a valid name"),
        ("client missing.json", "can't read missing.json"),
        ("svc http client -f api.yaml -l ts", "only Rust"),
        ("new types --from api.yaml", "reserved"),
        ("new none --from empty.yaml", "no operation"),
    ] {
        folder.expect(2, &format!("doudou {command}"), &[message]);
    }
    assert!(!folder.has("none"));
}
