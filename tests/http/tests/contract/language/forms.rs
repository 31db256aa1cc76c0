//! Bodies that may be forms, tuple structs, and `#[from_problem]`.

use doudou_rt::Upload;
use doudou_rt::client::ClientError;
use doudou_rt::http::Method;
use serde_json::{Value, json};

use crate::language::generated::forms::api::{FormsClient, FormsMock, FormsServer, OPENAPI};
use crate::language::generated::forms::svc::{Forms, Owner, Pet, PetError};

const FORM: &str = "application/x-www-form-urlencoded";
const PARTS: &str = "multipart/form-data; boundary=b";

struct Defaults;

impl Forms for Defaults {}

fn client() -> FormsClient {
    FormsClient::from(doudou_rt::testing::client(FormsServer::new(Defaults)))
}

fn photo() -> Upload {
    Upload::new("a.png", "image/png", "PNG")
}

async fn post(media_type: &'static str, body: &str) -> Result<Value, ClientError<PetError>> {
    let request = doudou_rt::client::Client::from(client()).request(Method::POST).literal("/pet");
    request.text_body(body).media_type(media_type).send().await
}

fn parts(all: &[(&str, &str)]) -> String {
    let part = |&(name, text)| {
        ["--b\r\ncontent-disposition: form-data; name=", name, "\r\n\r\n", text, "\r\n"]
    };
    all.iter().flat_map(part).chain(["--b--\r\n"]).collect()
}

#[tokio::test]
async fn one_value_is_read_from_json_and_from_both_forms() {
    let pet = json!({"name": "7", "tags": [], "owners": [{"name": null, "ages": [3]}], "weight": [1.5, "kg"]});
    let form = "name=7&owners[0].ages=3&weight=[1.5,\"kg\"]";
    assert_eq!(post("application/json", &pet.to_string()).await.unwrap(), json!([pet, false]));
    assert_eq!(post(FORM, form).await.unwrap(), json!([pet, false]));
    let mut all = vec![("name", "7"), ("owners", r#"{"ages": [3]}"#), ("weight", r#"[1.5, "kg"]"#)];
    all.extend([
        ("photo; filename=a.png", "PNG"),
        ("unknown; filename=b.png", &"x".repeat(5000).leak()[..]),
    ]);
    assert_eq!(post(PARTS, &parts(&all)).await.unwrap(), json!([pet, true]));
}

#[tokio::test]
async fn the_client_sends_the_same_value_with_and_without_a_file() {
    for sent in [
        json!({"name": "null", "nickname": null, "tags": ["[1]"], "weight": [0.1, "kg"]}),
        json!({"name": "", "tags": [], "owners": [{"name": "a", "ages": [1, 2]}]}),
    ] {
        for file in [None, Some(photo())] {
            let pet = serde_json::from_value(sent.clone()).unwrap();
            let has_photo = file.is_some();
            let received = client().post_pet(pet, file).raw().await.unwrap().into_bytes();
            assert_eq!(
                serde_json::from_slice::<Value>(&received).unwrap(),
                json!([sent, has_photo])
            );
        }
    }
    let pet: Pet = serde_json::from_value(json!({"name": "a", "tags": []})).unwrap();
    assert_eq!(client().patch_pet(None, Vec::new()).await.unwrap(), "None 0");
    assert_eq!(client().patch_pet(None, vec![photo()]).await.unwrap(), "None 1");
    assert_eq!(client().patch_pet(Some(pet), vec![photo()]).await.unwrap(), "Some(\"a\") 1");
}

#[tokio::test]
async fn a_struct_can_be_only_a_form() {
    for (name, ages) in [(None, vec![]), (Some("a &b"), vec![1]), (Some("1"), vec![1, 2])] {
        let owner = || Owner { name: name.map(str::to_owned), ages: ages.clone() };
        assert_eq!(client().post_owner(owner()).await.unwrap(), owner());
        assert_eq!(client().put_owner(owner()).await.unwrap(), owner());
    }
    let request =
        || doudou_rt::client::Client::from(client()).request(Method::PUT).literal("/owner");
    let empty = request().send::<Owner, doudou_rt::Error>().await.unwrap();
    assert_eq!(empty, Owner { name: None, ages: Vec::new() });
    let refused = request().json(&empty).send::<Owner, doudou_rt::Error>().await.unwrap_err();
    assert_eq!(refused.status().unwrap(), 415);
}

#[tokio::test]
async fn a_rejection_has_the_body_of_the_variant_with_its_status() {
    for (form, expected) in [
        ("tags=a", "missing field `name`"),
        ("name=a&owners[0][ages]=x", "form field `owners[0][ages]`"),
        ("name=a&weight=[100,\"kg\"]", "form field `weight`"),
        ("name=a&weight=[1]", "form field `weight`"),
    ] {
        let error = post(FORM, form).await.unwrap_err();
        let ClientError::Service(PetError::Invalid(body)) = error else { panic!("{error:?}") };
        assert!(body.reason.contains(expected), "{form}: {body:?}");
    }
    let error = post("text/csv", "a").await.unwrap_err();
    let ClientError::Service(PetError::Other { status: 415, text, .. }) = error else {
        panic!("{error:?}")
    };
    assert!(text.contains("text/csv"), "{text}");

    // The narrower variant has no `#[from_problem]`.
    let error = post(PARTS, &parts(&[("name", &"a".repeat(5000))])).await.unwrap_err();
    assert!(matches!(&error, ClientError::Problem(problem) if problem.status == 413), "{error:?}");
}

#[tokio::test]
async fn the_document_and_the_mock_describe_all_of_it() {
    let document: Value = serde_json::from_str(OPENAPI).unwrap();
    let post = &document["paths"]["/pet"]["post"];
    let invalid = json!({"application/json": {"schema": {"$ref": "#/components/schemas/Reason"}}});
    assert_eq!(post["responses"]["400"]["content"], invalid);
    let parts = post["requestBody"]["content"]["multipart/form-data"].to_string();
    assert!(parts.contains("photo") && parts.contains("Pet"), "{parts}");
    assert_eq!(
        document["components"]["schemas"]["Weight"]["x-prefixItems"][1],
        json!({"type": "string"})
    );
    (0..20).for_each(|seed| _ = FormsMock::with_seed(seed).unwrap());
}

#[tokio::test]
async fn a_struct_without_nested_values_follows_the_same_rules() {
    for form in ["ages=3&ages=4", "ages[]=3&ages[]=4", "ages[1]=4&ages[0]=3"] {
        let request = doudou_rt::client::Client::from(client()).request(Method::POST);
        let call = request.literal("/owner").text_body(form).media_type(FORM);
        let owner = call.send::<Value, PetError>().await.unwrap();
        assert_eq!(owner["ages"], json!([3, 4]), "{form}");
    }
}

#[test]
fn the_client_omits_only_the_parts_that_the_server_implies() {
    let code = include_str!(concat!(env!("OUT_DIR"), "/language/forms_svc.rs"));
    let calls = code.lines().filter_map(|line| line.trim().strip_prefix(".implying"));
    let expected = [r#"(&[("tags", "[]")])"#, r#"(&[("name", "null"), ("ages", "[]")])"#];
    assert_eq!(calls.collect::<Vec<_>>(), expected);
}
