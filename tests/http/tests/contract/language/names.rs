//! Unusual names of methods, parameters, types and API keys.

use doudou_rt::{Authenticate, Body, Caller, Credentials, Result, Service, Upload};
use serde_json::Value;

use crate::language::generated::names::{api, svc};

struct Defaults;

impl svc::服务 for Defaults {}

struct AnyKey;

impl Authenticate for AnyKey {
    type Principal = ();

    async fn authenticate(&self, _: Credentials<'_>, _: &Caller<'_>) -> Result<()> {
        Ok(())
    }
}

fn client() -> api::服务Client {
    doudou_rt::testing::client(api::服务Server::new(Defaults, AnyKey)).into()
}

#[tokio::test]
async fn every_argument_reaches_its_parameter() {
    let client = &client();
    assert_eq!(client.get_用户(7).await.unwrap().a_été, 7);
    let file = Upload::new("文.txt", "text/plain", "a");
    assert_eq!(client.größe(0, Some(file), 2).await.unwrap(), [0, 1, 2]);
    assert_eq!(client.r#match(1, 2, 3, 4).await.unwrap(), [1, 2, 3, 4]);
    let locals = client.locals(1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11).await.unwrap();
    assert_eq!(locals, [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11]);
    assert_eq!(client.file(1, 2, 3, 4, None).await.unwrap().r#mod, [1, 2, 3, 4]);
    assert_eq!(client.answer(1, 2, 3, 4, 5).await.unwrap(), [1, 2, 3, 4, 5]);
    let calls = [
        client.file_header_0(),
        client.from(),
        client.into(),
        client.clone(),
        client.call(),
        client.with_seed(),
        client.grösse(),
        client.form_of_file(7),
        client.server(8),
    ];
    for (expected, call) in (0..).zip(calls) {
        assert_eq!(call.await.unwrap(), expected);
    }
}

#[tokio::test]
async fn each_api_key_has_its_own_setter() {
    assert_eq!(client().get_report().await.unwrap_err().status().unwrap(), 401);
    client().with_api_key_header_apikey("k").get_report().await.unwrap();
    client().with_api_key_query_apikey("k").get_report().await.unwrap();
    client().with_api_key_query___("k").get_secret().await.unwrap();
    client().with_api_key_query____2("k").get_secret().await.unwrap();
}

#[test]
fn the_document_has_valid_component_keys_and_serdes_field_names() {
    let document: Value = serde_json::from_str(api::OPENAPI).unwrap();
    let components = |kind: &str| document["components"][kind].as_object().unwrap();
    assert!(components("schemas").keys().all(|key| key.is_ascii()));
    assert_eq!(components("schemas")["U7528U6237"]["title"], "用户");
    assert_eq!(components("securitySchemes").len(), 4);
    // The mock follows the document's references and gives the result to serde.
    api::服务Mock::new().unwrap();
}

#[tokio::test]
async fn routes_on_one_path_may_name_its_parameters_differently() {
    let raw = doudou_rt::testing::client(api::服务Server::new(Defaults, AnyKey));
    let call = raw.request(http::Method::PUT).literal("/pairs/1/2");
    assert_eq!(call.send::<[u8; 2], doudou_rt::Error>().await.unwrap(), [2, 1]);
    assert_eq!(client().swapped_pair(1, 2).await.unwrap(), [1, 2]);
    assert!(api::OPENAPI.contains("/pairs/{a}/{b}") && !api::OPENAPI.contains("/pairs/{b}/{a}"));
}

/// The response is built in the request's header map.
#[tokio::test]
async fn no_request_header_appears_in_a_response() {
    for (path, status, expected) in [("/call", 200, &["content-type"][..]), ("/head", 204, &[])] {
        let request = http::Request::post(path).header("content-type", "text/plain");
        let request = request.header("cookie", "a=1").header("cookie", "b=2").body(Body::empty());
        let response = api::服务Server::new(Defaults, AnyKey).call(request.unwrap()).await;
        assert_eq!(response.status(), status);
        assert_eq!(response.headers().keys().collect::<Vec<_>>(), expected);
        assert!(response.headers().values().all(|value| value == "application/json"));
    }
}
