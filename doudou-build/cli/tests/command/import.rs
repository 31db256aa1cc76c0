//! `doudou new --from` and `doudou client`. `tests/tools/import` compiles and runs their results.

use std::io::ErrorKind;
use std::net::TcpListener;

use serde_json::json;

use crate::support::{Folder, assert_has, styles};

const LIBRARY: &str = include_str!("../data/library.yaml");
const AWKWARD: &str = include_str!("../data/awkward.yaml");

pub(crate) fn with_document(text: &str) -> Folder {
    let folder = Folder::empty();
    folder.write("api.yaml", text);
    folder
}

/// Like `assert_has`, for a file whose whitespace is ignored.
#[track_caller]
pub(crate) fn assert_code(folder: &Folder, file: &str, parts: &[&str]) {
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
            r#"/// Lists the books. #[get("/books")] #[security(none)] async fn list_books("#,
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
    assert_has(&folder.read("Cargo.toml"), &["[lints.cargo]\nunused_dependencies = \"allow\""]);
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
        ("parameters/Missing` has no target", "POST /things"),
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
        let is_named =
            report.split("\n- ").any(|entry| entry.contains(note) && entry.contains(origin));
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
fn only_references_to_files_in_the_current_folder_are_followed() {
    let folder = Folder::empty();
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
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
    folder.expect(0, "cd spec && doudou client api.json", &["`../private.yaml` leaves the", &url]);
    let fields = ["near: Option<Pet>", "owner: Option<Owner>", "above: Option<serde_json::Value>"];
    assert_code(&folder, "spec/api-client/src/types.rs", &fields);
    folder.expect(0, "doudou client spec/api.json", &["Read private.yaml"]);
    assert_code(&folder, "api-client/src/types.rs", &["above: Option<Private>"]);
    folder.expect(0, "HOME=$PWD doudou client spec/api.json", &["leaves the"]);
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

#[test]
fn swagger_2_may_be_split_over_files() {
    let folder = with_document(
        "swagger: '2.0'\nhost: pets.example\nschemes: [http, https]\n\
         paths: {$ref: paths.yaml}\ndefinitions: {Tag: {properties: {label: {type: string}}}}",
    );
    let again = "{$ref: 'pets.yaml#/get/responses/200/schema'}";
    folder.write(
        "paths.yaml",
        &format!("/pets: {{$ref: pets.yaml, put: {{responses: {{200: {{schema: {again}}}}}}}}}"),
    );
    folder.write(
        "pets.yaml",
        "get:\n  parameters: [$ref: 'parts.yaml#/limit', $ref: 'parts.yaml#/ids']\n  \
         responses: {200: {schema: {$ref: pet/index.yaml}}}",
    );
    folder.write(
        "parts.yaml",
        "limit: {name: limit, in: query, type: integer}\n\
         ids: {name: ids, in: header, type: array, collectionFormat: pipes, items: {type: integer}}",
    );
    folder.write("pet/index.yaml", "properties: {tag: {$ref: '../api.yaml#/definitions/Tag'}}");
    folder.expect(
        0,
        "doudou client api.yaml",
        &["2 operations", "https://pets", "`pipeDelimited`"],
    );
    assert_code(&folder, "api-client/src/lib.rs", &["limit: Option<i64>"]);
    assert_eq!(folder.read("api-client/src/lib.rs").matches("Call<crate::types::Pet,").count(), 2);
    assert_code(&folder, "api-client/src/types.rs", &["pub struct Pet {", "tag: Option<Tag>"]);
    assert!(!folder.read("api-client/src/types.rs").contains("Pet2"));
}

#[test]
fn what_is_the_same_on_the_wire_is_not_reported() {
    let folder = with_document(include_str!("../data/exact.yaml"));
    folder.write("cat.yaml", "{required: [kind], properties: {kind: {type: string}}}");
    folder.write(
        "dog/schema.yaml",
        "{required: [kind], properties: {kind: {type: string}, age: {}}}",
    );
    folder.expect(0, "doudou new exact --from - < api.yaml", &["\n0 breaking changes"]);
    let report = folder.read("exact/IMPORT.md");
    let notes = report.split("\n## ").nth(1).unwrap();
    assert_eq!(notes.matches("\n- ").count(), 1, "{report}");
    assert_has(notes, &["also the body of the runtime's own errors"]);
    assert_code(
        &folder,
        "exact/src/svc.rs",
        &[
            "#[errors(ErrorReply)]",
            "ErrorReply(message.to_owned())",
            r#"#[delete("/pets/{name}")] async fn delete_pets_by_name(&self, name: String"#,
            r#"#[body(media_type = "application/json; version=2")]"#,
            r#"#[form("photos", multipart)] photos: Vec<doudou_rt::Upload>"#,
            r#"#[form("scan", multipart)] scan: Option<doudou_rt::Upload>"#,
            r#"#[form("title", multipart)] title: String"#,
            "#[query] query: GetPetsQuery",
            r#""text/plain"])] body: Login, #[form] face: Option<doudou_rt::Upload>"#,
            r#"-urlencoded", "multipart/form-data"])] form: PostMessagesForm"#,
        ],
    );
    assert_code(
        &folder,
        "exact/src/types.rs",
        &[
            r#"#[serde(rename_all = "snake_case", tag = "kind")] pub enum Pet { Cat, Dog("#,
            r#"#[serde(rename = "1.10")]"#,
            "chrono::DateTime<chrono::FixedOffset>",
            r#"Events(#[body] doudou_rt::EventStream<Pet>)"#,
            "pub limit: Option<i64>",
            "pub struct LoginPlace(pub String, pub f64);",
            "#[status(400)] #[from_problem] BadRequest(",
        ],
    );
}

#[test]
fn sloppy_documents_keep_their_check() {
    let list = json!({"type": "array", "items": {"type": "string", "pattern": "^[0-9]+$"}});
    let parameters = json!([
        {"name": "X-Session-Token", "in": "header", "schema": {"type": "string"}},
        {"name": "ids", "in": "query", "schema": {"oneOf": [{"type": "string"}, list]}},
    ]);
    let get = json!({"security": [{"sessionToken": []}], "parameters": parameters, "responses": {"204": {}}});
    let folder =
        with_document(&json!({"openapi": "3.0.3", "paths": {"/a": {"get": get}}}).to_string());
    let notes = ["taken to be the header `X-Session-Token`", "type of the items", "\n0 breaking"];
    folder.expect(0, "doudou new sloppy --from api.yaml", &notes);
    assert_code(&folder, "sloppy/src/svc.rs", &[r#"api_key(header = "X-Session-Token")"#]);

    let get = json!({"responses": {"200": {"schema": {"type": "object"}}}});
    let produces = ["application/json", "text/plain", "application/xml"];
    let document = json!({"swagger": "2.0", "produces": produces, "paths": {"/a": {"get": get}}});
    folder.write("api.yaml", &document.to_string());
    folder.expect(0, "doudou new old --from api.yaml", &["`application/xml`", "\n1 breaking"]);
}

#[test]
fn differences_that_the_check_cannot_see_are_noted() {
    let folder = with_document(
        "openapi: 3.0.3
paths:
  /a:
    put:
      parameters:
        - {name: size, in: query, allowEmptyValue: true, schema: {type: integer, maximum: 1.0e+30}}
        - {name: name, in: query, schema: {$ref: '#/components/schemas/Name', type: integer}}
      responses: {204: {}, 400: {content: {application/json: {schema: {type: string}}}}}
    post:
      requestBody:
        content:
          multipart/form-data:
            schema: {properties: {meta: {type: object}}, additionalProperties: true}
            encoding: {meta: {contentType: application/xml, headers: {X-A: {}}}}
      responses: {204: {}, 422: {}, 500: {content: {application/json: {schema: {type: integer}}}}}
components: {schemas: {Name: {type: string}}}",
    );
    let notes = ["allowEmptyValue", "64 bits", "no fixed name", "instead of `application/xml`"];
    folder.expect(0, "doudou new odd --from api.yaml", &notes);
    let notes = ["headers of a part", "not the 422", "lack the body of the response `500`"];
    assert_has(&folder.read("odd/IMPORT.md"), &notes);
    assert_code(&folder, "odd/src/svc.rs", &["name: Option<String>"]);
}

#[test]
fn the_habits_of_swag_are_corrected_and_counted() {
    let mut folder = with_document(
        "swagger: '2.0'
info: {title: Labels, version: '1', contact: {}}
paths:
  /labels:
    get:
      parameters: [{in: body, name: state, schema: {type: integer}}]
      responses: {200: {schema: {$ref: '#/definitions/app.Response'}}}
    post:
      parameters:
        - {in: body, name: title, required: true, schema: {type: string}}
        - {in: body, name: author, schema: {type: integer}}
      responses: {204: {}}
definitions:
  app.Response: {type: object, properties: {data: {type: object}}}
  app.Unused: {type: object, properties: {data: {type: object}}}",
    );
    let counts =
        ["with 4 places", "\n0 breaking changes against the document, after 4 corrections"];
    folder.expect(0, "doudou new labels --from api.yaml", &counts);
    folder.enter("labels");
    assert_has(
        &folder.read("IMPORT.md"),
        &[
            "one object, so they aren't read from the query string\n  - `POST /labels`",
            "Response > data",
        ],
    );
    assert_code(
        &folder,
        "src/svc.rs",
        &["#[query] state: Option<i64>", "-urlencoded\", \"multipart/"],
    );
    let fields =
        ["pub title: String", "pub author: Option<i64>", "data: Option<serde_json::Value>"];
    assert_code(&folder, "src/types.rs", &fields);

    folder.run(0, "doudou generate --check");
    folder.replace("src/types.rs", "pub title: String", "pub title: bool");
    folder.expect(1, "doudou generate --check", &["breaking change", "against src/original.json"]);
    folder.expect(
        0,
        "doudou generate --doc src/original.json && doudou generate --check",
        &["up to date"],
    );
}

#[test]
fn the_habits_of_go_doudou_are_corrected() {
    let document = "openapi: 3.0.2
info: {title: Usersvc, version: v20220709}
paths:
  /page:
    post:
      requestBody: {required: true, content: {application/json: {schema: {$ref: '#/components/schemas/Page'}}}}
      responses: {200: {content: {application/json: {schema: {$ref: '#/components/schemas/PageRet'}}}}}
  /sign/up:
    post:
      requestBody:
        required: true
        content:
          application/x-www-form-urlencoded:
            schema: {required: [a], properties: {a: &text {type: string}, b: *text, c: *text, d: *text}}
      responses: {204: {}}
components:
  schemas:
    Page: {required: [orders, size], properties: {orders: {type: array, items: *text}, size: {type: integer}}}
    PageRet: {required: [items], properties: {items: {type: object}}}";
    let folder = with_document(document);
    folder.expect(0, "doudou new users --from api.yaml", &["\n0 breaking", "PageRet > items"]);
    let fields = [
        "orders: Option<Vec<String>>",
        "#[serde(default)] pub size: i64",
        "items: serde_json::Value",
    ];
    assert_code(&folder, "users/src/types.rs", &fields);
    assert_code(&folder, "users/src/svc.rs", &["#[form] a: String"]);
    // A client sends all fields, as the document asks.
    folder.run(0, "doudou client api.yaml");
    assert_code(
        &folder,
        "usersvc-client/src/types.rs",
        &["orders: Vec<String>", "items: serde_json::Value"],
    );

    folder.write("api.yaml", &document.replace("v20220709", "v1"));
    folder.expect(0, "doudou new other --from api.yaml", &["with 0 places"]);
    assert_code(&folder, "other/src/types.rs", &["orders: Vec<String>", "items: BTreeMap<"]);
}

#[test]
fn parts_that_no_parser_sees_are_named() {
    let folder = with_document(
        r#"{"swagger": "2.0", "basePath": "/a b", "paths": {
            "/a": {"put": {"responses": {"204": {}}}},
            "/a": {"get": {"responses": {"204": {}}}, "POST": {"responses": {}}, "link": {"responses": {}}}
        }}"#,
    );
    let notes =
        ["repeated key (paths > /a)", "lower case (POST /a)", "(LINK /a)", "GDD_ROUTE_ROOT_PATH"];
    folder.expect(0, "doudou new odd --from api.yaml", &notes);
}

#[test]
fn a_part_of_a_document_can_be_chosen() {
    let folder =
        with_document(&LIBRARY.replace("    delete:\n", "    delete:\n      tags: [Old Books]\n"));
    folder.expect(0, "doudou client api.yaml --only listBooks,old-books", &["2 operations"]);
    assert!(!folder.read("library-client/src/types.rs").contains("BookInput"));
    folder.expect(
        0,
        "doudou new shelf --from api.yaml --only books_add",
        &["1 operation", "\n0 breaking"],
    );
    folder.expect(
        2,
        "doudou client api.yaml --only loans",
        &["no tag or operation `loans`", "`Old Books`"],
    );
}

#[test]
fn invalid_requests_get_a_422_if_the_document_has_no_400() {
    let folder = with_document(&LIBRARY.replace("409:", "422:"));
    folder.expect(0, "doudou new shelf --from api.yaml", &["\n0 breaking changes"]);
    assert_code(&folder, "shelf/src/svc.rs", &["#[invalid(422)] pub trait"]);
}

#[test]
fn other_formats_get_a_hint() {
    for (text, hint) in [
        (r#"{"info": {"_postman_id": "1"}, "item": []}"#, "postman-to-openapi"),
        ("asyncapi: 3.0.0", "an AsyncAPI document"),
        ("<!doctype html><html><title>Swagger: UI</title>", "a web page"),
        ("openapi: 3.1.0\ninfo: [type query", "invalid YAML"),
    ] {
        with_document(text).expect(2, "doudou client api.yaml", &[hint]);
    }
}

#[test]
fn the_scopes_of_one_alternative_are_checked() {
    for (security, expected, is_exact) in [
        ("[{token: [read, write]}]", Some(r#"#[scopes("read", "write")]"#), true),
        ("[{token: []}]\n      x-scopes: [read]", Some(r#"#[scopes("read")]"#), true),
        ("[{token: [read, a]}, {token: [b, read]}]", Some(r#"#[scopes("a", "read")]"#), false),
        ("[{token: [admin]}, {token: [write]}]", Some(r#"#[scopes("admin")]"#), false),
        ("[{token: [read, write]}, {token: [read]}]", Some(r#"#[scopes("read")]"#), false),
        ("[{token: [read, two words]}]", Some(r#"#[scopes("read")]"#), false),
        ("[{token: [read]}, {}]", None, false),
    ] {
        let folder = with_document(&LIBRARY.replace("[{token: []}]", security));
        folder.expect(0, "doudou new shelf --from api.yaml", &["breaking change"]);
        let code = folder.read("shelf/src/svc.rs");
        let found = code.lines().map(str::trim).find(|line| line.starts_with("#[scopes"));
        assert_eq!(found, expected, "{security}");
        assert_eq!(
            folder.read("shelf/IMPORT.md").contains("OAuth scopes"),
            !is_exact,
            "{security}"
        );
    }
}

#[test]
fn equal_errors_share_an_enum_with_a_readable_name() {
    let mut paths = json!({});
    for (name, statuses) in [
        ("getPet", ["400", "404"]),
        ("getOwner", ["404", "400"]),
        ("removeVisit", ["400", "404"]),
        ("listPets", ["400", "500"]),
        ("listOwners", ["400", "500"]),
        ("addPet", ["400", "409"]),
        ("register", ["400", "409"]),
    ] {
        let mut responses = json!({"204": {}});
        for status in statuses {
            responses[status] = json!({"description": format!("{status} of {name}")});
        }
        let example = if name == "register" { "b" } else { "a" };
        let schema = json!({"properties": {"message": {"type": "string", "example": example}}});
        responses["400"] = json!({"description": "Invalid", "schema": schema});
        paths[format!("/{name}")] = json!({"post": {"operationId": name, "responses": responses}});
    }
    let folder = with_document(&json!({"swagger": "2.0", "paths": paths}).to_string());
    folder.expect(0, "doudou new clinic --from api.yaml", &["\n0 breaking changes"]);
    let types = folder.read("clinic/src/types.rs");
    let enums: Vec<_> = types.lines().filter_map(|line| line.strip_prefix("pub enum ")).collect();
    assert_eq!(enums, ["ApiError {", "ConflictError {", "ListError {"]);
    assert!(types.contains("/// Invalid") && !types.contains("404 of"), "{types}");
    assert_code(&folder, "clinic/src/svc.rs", &[r#"Error 404: 404 of getPet #[post("/getPet")]"#]);

    folder.run(0, "doudou client api.yaml");
    assert_code(&folder, "api-client/src/types.rs", &["pub type GetPetError = ApiError;"]);
}

#[test]
fn the_manifest_keeps_the_clock_that_the_tables_need() {
    let table = "CREATE TABLE pet (id INTEGER PRIMARY KEY, deleted_at DATETIME)";
    let folder = crate::database::with_sqlite_file(table);
    folder.write("library.yaml", include_str!("../data/library.yaml"));
    folder.run(0, "doudou new pets --from library.yaml --database *.db --local-time");
    folder.expect(0, "grep chrono pets/Cargo.toml", &["\"clock\""]);
}
