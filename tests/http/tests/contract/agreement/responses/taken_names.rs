//! A service keeps its names where the generator would use them for its own.

use doudou_http_tests::cases::taken_names::api::{OPENAPI, TillClient, TillMock, TillServer};
use doudou_http_tests::cases::taken_names::svc::{Payment, PaymentCard};
use doudou_http_tests::shop::Door;

use super::{Raw, with_json};
use crate::agreement::Running;

#[tokio::test]
async fn the_client_and_the_document_have_both_meanings_of_a_name() {
    let server = Running::start(TillServer::new(TillMock::new().unwrap(), Door)).await;
    let client = TillClient::new_(&server.url()).unwrap().with_bearer_("secret");
    client.discover().await.unwrap();
    client.pay(Payment::Card(PaymentCard { number: "1".into() })).await.unwrap();

    let pay = |body| with_json(server.raw("POST", "/pay").bearer_auth("secret"), body);
    for (request, operation, status) in [
        (server.raw("GET", "/discover").bearer_auth("secret"), "get /discover", 200),
        (server.raw("GET", "/discover"), "get /discover", 401),
        (pay(r#"{"type":"Card","content":{"number":"1"}}"#), "post /pay", 200),
        (pay(r#"{"type":"Card"}"#), "post /pay", 400),
    ] {
        assert_eq!(Raw::of(request).await.documented(OPENAPI, operation).status, status);
    }
}
