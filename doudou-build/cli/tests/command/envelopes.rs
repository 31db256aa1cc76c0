//! The commands on the document of a doudou service with an envelope. `kinds.rs` compiles their
//! results.

use std::fs;

use crate::import::{assert_code, with_document};
use crate::support::{Folder, assert_has, repository};

const SERVICE: &str = "tests/http/cases/envelope/svc.rs";
pub(crate) const DOCUMENT: &str = "tests/http/cases/envelope/openapi-3.1.json";
const RELEASED: &str = "tests/http/tests/contract/released/documents/envelope.openapi.json";

pub(crate) fn read(path: &str) -> String {
    fs::read_to_string(repository().join(path)).unwrap()
}

/// Returns a project with this trait, and without a database.
fn with_service(service: &str) -> Folder {
    let folder = Folder::project("shop");
    folder.write("src/svc.rs", service);
    folder.write("src/shop.rs", "pub struct App;\nimpl crate::svc::Shop for App {}\n");
    folder
}

#[test]
fn a_new_project_gets_the_envelope_and_the_codes() {
    let mut folder = with_document(&read(DOCUMENT));
    folder.expect(0, "doudou new shop --from api.yaml", &["\n0 breaking changes"]);
    folder.enter("shop");
    assert_code(
        &folder,
        "src/svc.rs",
        &[
            r#"#[envelope(keys(code = "code", message = "msg", data = "data"),
               success(code = 0, message = "ok"), error(status = 401, code = 4010, message = "请先登录"),
               error_status = 200, keep_status(403, 413))]"#,
            "id: u64) -> Result<Book, ApiError>;",
            "get_tip(&self) -> Result<Option<Book>>;",
            "id: u64) -> Result<(), ApiError>;",
            r#"#[post("/callback")] #[envelope(false)]"#,
        ],
    );
    assert_code(
        &folder,
        "src/types.rs",
        &[
            r#"/// Too few copies are in stock. #[error("too few")] #[status(409, code = 1002)] TooFew {"#,
            "#[status(503, code = -1)] Closed,",
            r#"#[serde(rename = "parcelIds")] parcel_ids: Vec<u64>"#,
        ],
    );
}

#[test]
fn every_form_of_an_envelope_is_read_back() {
    let service = read(SERVICE);
    let declaration =
        &service[service.find("#[envelope(").unwrap()..service.find("#[security").unwrap()];
    for arguments in [
        r#"keys(code = "errno", data = "result"), success(code = 1)"#,
        r#"keys(code = "c", message = "m", data = "d"), success(code = 0), no_data = "absent""#,
        r#"keys(code = "c", data = "d"), success(code = 0), error_status = 200, no_data = "absent""#,
        r#"keys(code = "c", message = "m", data = "d"), success(code = 0, message = "\"ok\""),
           error(code = -7, message = "no"), error_status = 200, no_data = "{}""#,
    ] {
        let attributes = format!("#[envelope({arguments})]\n#[invalid(422)]\n");
        let folder = with_service(&service.replace(declaration, &attributes));
        let command =
            "doudou generate --doc ../api.json && cd .. && doudou new copy --from api.json";
        folder.expect(0, command, &["\n0 breaking changes"]);
        assert_code(&folder, "../copy/src/svc.rs", &[&attributes]);
    }
}

#[test]
fn variants_keep_their_order() {
    let folder = with_service(
        r#"#[doudou_rt::service]
        #[envelope(keys(code = "c", data = "d"), success(code = 0), error_status = 200, no_data = "absent")]
        pub trait Shop { #[status(201)] async fn add(&self) -> Result<u8, Failure>; }
        #[derive(Debug, thiserror::Error, doudou_rt::Problem)]
        pub enum Failure {
            #[error("")] #[status(404, code = 1)] NotFound,
            #[error("")] #[status(422, code = 2)] Invalid { reason: String },
        }"#,
    );
    let command = "doudou generate --doc ../api.json && cd .. && doudou new copy --from api.json";
    folder.expect(0, command, &["\n0 breaking changes"]);
}

#[test]
fn a_document_of_the_previous_release_lacks_only_hidden_statuses_and_messages() {
    let mut folder = with_document(&read(RELEASED));
    folder.expect(0, "doudou new shop --from api.yaml", &["doesn't show its real status"]);
    folder.enter("shop");
    assert_code(&folder, "src/svc.rs", &["error(status = 401, code = 4010), error_status = 200"]);
    let variants = [r#"#[status("default", code = 1001)]"#, "#[status(503, code = -1)]"];
    assert_code(&folder, "src/types.rs", &variants);
}

#[test]
fn an_import_opens_only_the_envelope_that_the_trait_has() {
    for (envelope, expected) in [
        (
            r#"#[envelope(keys(code = "code", message = "msg", data = "data"), success(code = 0))]"#,
            "-> Result<Option<Book>>",
        ),
        (
            r#"#[envelope(keys(code = "code", message = "msg", data = "data"), success(code = 1))]"#,
            "#[envelope(false)]",
        ),
        ("", "-> Result<GetTip200Body"),
    ] {
        let folder =
            with_service(&format!("#[doudou_rt::service]\n{envelope}\npub trait Shop {{}}\n"));
        folder.write("api.json", &read(DOCUMENT));
        let notes = folder.run(0, "doudou import api.json --only get_tip && cat IMPORT.md");
        assert_code(&folder, "src/svc.rs", &[expected]);
        assert_eq!(notes.contains("the trait lacks that"), !expected.contains("Book"), "{notes}");
    }
}

#[test]
fn a_client_keeps_its_types_unless_it_asks() {
    let folder = with_document(&read(RELEASED));
    folder.run(0, "doudou client api.yaml --name shop --only get_book,get_tip");
    let released = folder.read("shop-client/src/types.rs");

    folder.write("api.yaml", &read(&DOCUMENT.replace("-3.1", "")));
    let command = "doudou client api.yaml --name shop --only get_book,get_tip";
    folder.expect(0, &format!("{command} --infer"), &["`--envelope` would"]);
    assert_eq!(folder.read("shop-client/src/types.rs"), released);

    folder.run(0, &format!("{command} --envelope"));
    assert_code(&folder, "shop-client/src/lib.rs", &[r#"Envelope::new("code", "data""#]);
    assert!(!folder.read("shop-client/src/types.rs").contains("200Body"));

    folder.write("api.yaml", include_str!("../data/spring.yaml"));
    folder.expect(2, "doudou client api.yaml --envelope", &["no `x-envelope`", "`--infer`"]);
}

#[test]
fn another_status_of_a_variant_is_a_warning_of_diff() {
    let folder = with_service(&read(SERVICE));
    folder.run(0, "doudou generate --doc old.json");
    folder.replace("src/svc.rs", "status(409, code = 2001)", "status(410, code = 2001)");
    let output = folder.run(0, "doudou diff old.json");
    assert_has(&output, &["has the status 410 instead of 409", "[warning]", "0 breaking changes"]);
}
