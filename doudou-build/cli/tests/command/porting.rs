//! The import of Spring's and Gin's documents, in one step or several. `tests/tools/import`
//! compiles and runs such a result.

use serde_json::json;

use crate::import::{assert_code, with_document};
use crate::support::assert_has;

const SPRING: &str = include_str!("../data/spring.yaml");

#[test]
fn the_habits_of_spring_are_corrected_and_named() {
    let mut folder = with_document(SPRING);
    folder.expect(0, "doudou new shop --from api.yaml", &["\n0 breaking changes"]);
    folder.enter("shop");
    assert_code(
        &folder,
        "src/svc.rs",
        &[
            r#"keys(code = "resultCode", message = "message", data = "data"),
               success(code = 200, message = "success"), error_status = 200"#,
            "id: i64) -> Result<Goods>;",
            "-> Result<Vec<Order>>;",
            "#[form] ids: Vec<i64>",
            r#"#[post("/api/paid")] #[envelope(false)]"#,
        ],
    );
    assert!(!folder.read("src/svc.rs").contains("global"));
    assert_code(
        &folder,
        "src/types.rs",
        &[
            "{ pub created: Option<chrono::DateTime<chrono::FixedOffset>>,
               pub extra: Option<serde_json::Value>,
               pub id: Option<i64>,",
            r#"#[serde(default, with = "doudou_rt::jackson::decimal")]
               pub price: Option<rust_decimal::Decimal>, pub status: Option<i8>, pub weight: Option<f64>"#,
        ],
    );
    let report = folder.read("IMPORT.md");
    for (note, origin) in [
        ("Java's `Byte`", "Goods > status"),
        ("Java's `Object`", "Goods > extra"),
        ("Java's `BigDecimal`", "Goods > price"),
        ("format of times", "Order > paid"),
        ("long-as-string", "all 64-bit integers"),
        ("written as `null`", "all responses"),
        ("springfox adds", "all operations"),
        ("`#[form]` parameters", "POST /api/orders"),
        ("check `#[envelope]`", "all operations"),
        ("`#[envelope(false)]`", "POST /api/paid"),
    ] {
        let is_named =
            report.split("\n- ").any(|entry| entry.contains(note) && entry.contains(origin));
        assert!(is_named, "no `{note}` for `{origin}` in:\n{report}");
    }
}

#[test]
fn one_option_writes_jacksons_formats_for_the_whole_api() {
    let folder = with_document(SPRING);
    for (index, time) in ["datetime", "iso-utc", "timestamp"].into_iter().enumerate() {
        let command =
            format!("doudou new s{index} --from api.yaml --jackson {time},long-as-string");
        folder.expect(0, &command, &["\n0 breaking changes"]);
        let time = format!(
            r#"with = "doudou_rt::jackson::{}")] pub paid: Option<chrono::NaiveDateTime>"#,
            time.replace('-', "_")
        );
        let parts = [
            &time,
            r#"long_as_string")] pub coupons: Option<Vec<i64>>"#,
            r#"long_as_string")] pub i64);"#,
        ];
        assert_code(&folder, &format!("s{index}/src/types.rs"), &parts);
        assert_code(
            &folder,
            &format!("s{index}/src/svc.rs"),
            &["since: Option<chrono::NaiveDateTime>"],
        );
    }
    let command = "doudou new plain --from api.yaml --jackson iso-local,non-null";
    folder.expect(0, command, &["\n0 breaking changes"]);
    let field = r#"is_none")] #[schema(nullable = false)] pub paid: Option<chrono::NaiveDateTime>"#;
    assert_code(&folder, "plain/src/types.rs", &[field]);
    assert_code(&folder, "plain/src/svc.rs", &[r#"no_data = "absent""#]);
    let command = "doudou new both --from api.yaml --jackson datetime,timestamp";
    folder.expect(2, command, &["both formats of times"]);
}

#[test]
fn a_client_keeps_its_types_unless_it_asks() {
    let folder = with_document(SPRING);
    folder.expect(0, "doudou client api.yaml", &["`--infer` would"]);
    let kept = [
        "pub struct ResultGoods",
        "pub status: Option<doudou_rt::Base64>",
        "pub price: Option<f64>",
    ];
    assert_code(&folder, "shop-client/src/types.rs", &kept);

    folder.run(0, "doudou client api.yaml --infer --jackson datetime");
    assert!(!folder.read("shop-client/src/types.rs").contains("ResultGoods"));
    assert_code(
        &folder,
        "shop-client/src/types.rs",
        &["pub status: Option<i8>", "jackson::datetime"],
    );
    assert_code(&folder, "shop-client/src/lib.rs", &[r#"Envelope::new("resultCode", "data""#]);
}

/// Returns a document of swag with an operation for each path. Each comes with its tag.
fn swag(paths: &[(String, &str)], response: &serde_json::Value) -> String {
    let envelope = json!({ "$ref": "#/definitions/response.Response" });
    let user = json!({ "properties": { "data": { "$ref": "#/definitions/model.User" } } });
    let operation = |tag: &str| {
        let responses =
            json!({ "200": { "description": "", "schema": { "allOf": [envelope, user] } } });
        json!({ "get": { "tags": [tag], "responses": responses } })
    };
    let paths: serde_json::Map<_, _> =
        paths.iter().map(|(path, tag)| (path.clone(), operation(tag))).collect();
    let definitions = json!({
        "response.Response": { "type": "object", "properties": response },
        "model.User": { "type": "object", "properties": { "name": { "type": "string" } } },
    });
    json!({ "swagger": "2.0", "info": { "contact": {} }, "paths": paths, "definitions": definitions }).to_string()
}

#[test]
fn swags_envelope_is_declared_only_if_it_has_nothing_else() {
    let paths = [("/user".to_owned(), "User")];
    let mut members = json!({
        "code": { "type": "integer" },
        "msg": { "type": "string", "example": "成功" },
        "data": {},
    });
    let folder = with_document(&swag(&paths, &members));
    folder.expect(0, "doudou new a --from api.yaml", &["\n0 breaking changes"]);
    assert_code(
        &folder,
        "a/src/svc.rs",
        &[r#"success(code = 0, message = "成功")"#, "Result<User>"],
    );

    members["time"] = json!({ "type": "integer" });
    folder.write("api.yaml", &swag(&paths, &members));
    folder.expect(0, "doudou new b --from api.yaml", &["\n0 breaking changes"]);
    assert!(!folder.read("b/src/svc.rs").contains("envelope"));
    assert_has(&folder.read("b/IMPORT.md"), &["keep their envelope as a struct"]);
}

#[test]
fn the_code_of_success_is_not_taken_from_an_error_or_a_list() {
    let paths = [("/user".to_owned(), "user-controller")];
    let mut members = json!({
        "code": { "type": "integer", "example": 500 },
        "msg": { "type": "string", "example": "failed" },
        "data": {},
    });
    let folder = with_document(&swag(&paths, &members));
    folder.run(0, "doudou new a --from api.yaml");
    // The tag doesn't make it a document of Spring, whose code is 200.
    assert_code(&folder, "a/src/svc.rs", &[r#"success(code = 0, message = "success")"#]);

    members["code"]["example"] = json!("1");
    folder.write("api.yaml", &swag(&paths, &members));
    folder.run(0, "doudou new text --from api.yaml");
    assert_code(&folder, "text/src/svc.rs", &["success(code = 1,"]);

    members["code"] = json!({ "type": "integer", "enum": [1, 2] });
    folder.write("api.yaml", &swag(&paths, &members));
    folder.expect(0, "doudou new b --from api.yaml", &["\n0 breaking changes"]);
    assert!(!folder.read("b/src/svc.rs").contains("envelope"));
}

#[test]
fn files_texts_and_classes_of_the_jdk_get_what_spring_sends() {
    let folder = with_document(include_str!("../data/springdoc.yaml"));
    folder.expect(0, "doudou new shop --from api.yaml", &["\n0 breaking changes", "at commas"]);
    let parts = [
        "file: doudou_rt::Upload",
        "files: Vec<doudou_rt::Upload>",
        "logo: Option<doudou_rt::Upload>",
        "#[body(bytes",
        "async fn remove(&self) -> Result<()>",
        "async fn export(&self) -> Result<doudou_rt::Download>",
        "async fn image(&self) -> Result<doudou_rt::Download>",
    ];
    assert_code(&folder, "shop/src/svc.rs", &parts);
    let fields =
        ["opens: Option<chrono::NaiveTime>", "updated: Option<chrono::DateTime<", "#[body(text)]"];
    assert_code(&folder, "shop/src/types.rs", &fields);
}

#[test]
fn a_schema_is_written_as_the_responses_of_a_later_import_need_it() {
    let mut folder = with_document(include_str!("../data/springdoc.yaml"));
    folder.run(0, "doudou new shop --from api.yaml --only save --jackson long-as-string");
    folder.enter("shop");
    assert_code(&folder, "src/types.rs", &[r#"long_as_string")] pub id"#]);
    folder.expect(0, "doudou import ../api.yaml --only list", &["\n0 breaking changes"]);
    assert!(!folder.read("IMPORT.md").contains("your type is kept"));

    folder.write("../api.yaml", &folder.read("../api.yaml").replace("opens:", "closes:"));
    folder.expect(0, "doudou import ../api.yaml", &["your type is kept"]);
    assert_has(&folder.read("src/shop.rs"), &["mod files;", "mod stores2;"]);
    assert_has(&folder.read("src/types/more.rs"), &["struct NotifyReply"]);
}

#[test]
fn an_addition_keeps_the_security_of_the_trait() {
    let mut folder = with_document(SPRING);
    folder.run(0, "doudou new shop --from api.yaml --only 订单接口");
    folder.enter("shop");
    let exposed = folder.read("src/svc.rs").replace("pub trait", "#[expose]\npub trait");
    folder.write("src/svc.rs", &exposed);
    let notes = ["has the trait's `#[security]`", "the trait has `#[expose]`"];
    folder.expect(0, "doudou import ../api.yaml", &notes);
    assert!(!folder.read("src/svc.rs").contains("security(none)"));
}

#[test]
fn chinese_tags_give_modules_that_are_named_after_their_paths() {
    let groups = [("user/order", "用户"), ("order", "订单"), ("type", "分类")];
    let paths = (0..30).map(|n| (format!("/api/v1/{}/a{n}", groups[n % 3].0), groups[n % 3].1));
    let folder = with_document(&swag(&paths.collect::<Vec<_>>(), &json!({})));
    folder.run(0, "doudou new shop --from api.yaml");
    assert_has(&folder.read("shop/src/shop.rs"), &["mod order;\nmod type_api;\nmod user;\n"]);
}

#[test]
fn further_operations_are_added_to_a_project() {
    let mut folder = with_document(SPRING);
    folder.run(0, "doudou new shop --from api.yaml --only 商品接口 --jackson datetime");
    folder.enter("shop");
    let edited =
        folder.read("src/shop.rs").replace("todo!(\"goods_using_get\")", "todo!(\"mine\")");
    folder.write("src/shop.rs", &edited);

    let printed = ["Imported 2 operations", "\n0 breaking changes", "need credentials"];
    folder.expect(0, "doudou import ../api.yaml --only 订单接口", &printed);
    assert_code(
        &folder,
        "src/shop.rs",
        &["mine", "orders::place_using_post(self, context, ids).await"],
    );
    assert_code(&folder, "src/svc.rs", &["#[security(none)] pub trait Shop"]);
    let types = folder.read("src/types/orders.rs");
    assert_has(&types, &["pub struct Order ", "Option<Goods>", "jackson::datetime"]);
    assert!(!types.contains("struct Goods"), "{types}");

    folder.expect(
        0,
        "doudou import ../api.yaml",
        &["has 3 operations already", "Imported 1 operation"],
    );
    assert_code(&folder, "src/svc.rs", &[r#"#[post("/api/paid")] #[envelope(false)]"#]);
    let before = folder.read("src/svc.rs");
    folder.expect(0, "doudou import ../api.yaml", &["has 4 operations already"]);
    assert_eq!(folder.read("src/svc.rs"), before);
    folder.run(0, "cargo fmt --check && doudou generate --check && doudou diff src/original.json");
}

#[test]
fn a_failed_addition_changes_no_file() {
    let mut folder = with_document(SPRING);
    folder.run(0, "doudou new shop --from api.yaml --only 商品接口");
    folder.enter("shop");
    // The new methods would use this type, which has no schema.
    folder.write(
        "src/types.rs",
        &(folder.read("src/types.rs") + "pub struct Order(std::fs::File);\n"),
    );
    let before = folder.run(0, "cat Cargo.toml IMPORT.md $(find src -type f | sort)");
    folder.expect(2, "doudou import ../api.yaml --only 订单接口", &["no file was changed"]);
    assert_eq!(folder.run(0, "cat Cargo.toml IMPORT.md $(find src -type f | sort)"), before);

    folder.replace("src/shop.rs", "for App", "for Other");
    folder.expect(2, "doudou import ../api.yaml", &["no `impl Shop for App`"]);
}

const PETS: &str = "openapi: 3.1.0
info: {title: Pets, version: '1'}
paths:
  /pet:
    get: &operation
      tags: [pet]
      security: [{token: []}]
      responses:
        '200': {description: '', content: {application/json: {schema: {$ref: '#/components/schemas/Pet'}}}}
    delete: {<<: *operation, operationId: remove}
components:
  securitySchemes: {token: {type: http, scheme: bearer}}
  schemas: {Pet: {type: object, properties: {nick: {type: string}}}}
";

#[test]
fn an_addition_respects_the_modules_and_types_of_any_project() {
    let folder = crate::support::Folder::project("shop");
    folder.write("pets.yaml", PETS);
    folder.replace("src/lib.rs", "pub mod svc;", "pub mod auth;\npub mod svc;\npub mod types;");
    folder.write("src/auth/mod.rs", "pub fn hash() {}\n");
    folder.write("src/types.rs", "pub struct Pet {\n    pub secret: String,\n}\n");
    folder.replace(
        "src/shop.rs",
        "use doudou_rt",
        "mod pet {}\n\nuse other_types::*;\nuse doudou_rt",
    );

    folder.expect(0, "doudou import pets.yaml --only get_pet", &["implement `Authenticate`"]);
    assert!(!folder.has("src/auth.rs"));
    let handlers = ["mod pet2;", "use crate::types::*;", "get_pet(&self) -> Result<PetModel>"];
    assert_code(&folder, "src/shop.rs", &handlers);

    folder.run(0, "doudou import pets.yaml");
    assert_code(&folder, "src/svc.rs", &["remove(&self) -> Result<PetModel>"]);
    assert_eq!(folder.run(0, "ls src/types"), "pet2.rs\n");
}

/// A document of springfox 3, with a tag for each operation.
fn springfox_document() -> String {
    let file = json!({"schema": {"type": "string", "format": "binary"}});
    let long = json!({"type": "integer", "format": "int64"});
    let token = json!({"name": "Token", "in": "header", "schema": {"type": "string"}});
    let operation = |name: &str, verb: &str, parameters| {
        let id = format!("{name}Using{verb}");
        json!({"operationId": id, "tags": [name], "parameters": parameters, "responses": {"200": {"description": "OK"}}})
    };
    let mut upload = operation("upload", "POST", json!([token]));
    upload["requestBody"] =
        json!({"content": {"application/json": file, "application/octet-stream": file}});
    let lists = json!([
        {"name": "ids", "in": "query", "required": true, "style": "form", "explode": true, "schema": long},
        {"name": "kinds", "in": "query", "required": true, "style": "pipeDelimited", "schema": {"type": "array", "items": long}},
        {"name": "page", "in": "query", "required": true, "style": "form", "schema": long},
        token,
    ]);
    let paths = json!({
        "/login": {"get": operation("login", "GET", json!([]))},
        "/settle": {"get": operation("settle", "GET", lists)},
        "/upload": {"post": upload},
    });
    json!({"openapi": "3.0.3", "info": {"title": "Shop", "version": "1"}, "paths": paths})
        .to_string()
}

#[test]
fn the_uploads_and_lists_of_springfox_are_corrected_and_named() {
    let mut folder = with_document(&springfox_document());
    folder.expect(0, "doudou new shop --from api.yaml", &["\n0 breaking changes"]);
    folder.enter("shop");
    assert_code(
        &folder,
        "src/svc.rs",
        &["ids: Vec<i64>", "kinds: Vec<i64>", "page: i64", "file: doudou_rt::Upload"],
    );
    assert!(!folder.read("src/svc.rs").contains("separator"));
    assert_has(
        &folder.read("IMPORT.md"),
        &["MultipartFile", "GET /settle > ids", "GET /settle > kinds"],
    );
}

#[test]
fn the_header_of_the_token_becomes_security_in_every_import() {
    let mut folder = with_document(&springfox_document());
    folder.expect(
        2,
        "doudou new shop --from api.yaml --token-header 'token: a'",
        &["no name of a header"],
    );
    folder.run(0, "doudou new shop --from api.yaml --only login,settle --token-header token");
    folder.enter("shop");
    assert_has(&folder.read("IMPORT.md"), &["needs no token", "GET /login"]);
    folder.run(0, "doudou import ../api.yaml");
    assert_has(&folder.read("src/auth.rs"), &["the header `token` is missing"]);
    assert!(!folder.read("src/svc.rs").contains("#[header"));

    folder.replace("src/svc.rs", "pub trait", "#[expose] pub trait");
    let routes = folder.run(0, "doudou routes");
    let open: Vec<_> = routes.lines().filter(|line| line.contains("anyone")).collect();
    assert!(
        routes.lines().count() == 3 && open.len() == 1 && open[0].contains("/login"),
        "{routes}"
    );
    folder.run(0, "cargo check");
}
