//! The modules of `doudou_rt::jackson` write what Jackson writes, and the document says so.

use doudou_rt::client::ClientError;
use doudou_rt::http::{Method, Request};
use doudou_rt::{Body, Description, Response, Service, testing};
use http_body_util::BodyExt as _;

use crate::documents::{Direction, Document};
use crate::language::generated::jackson::api::{OrdersClient, OrdersMock, OrdersServer};
use crate::language::generated::jackson::svc::{Bill, Filter, Order, Orders, Parcel};

struct Defaults;

impl Orders for Defaults {}

/// Returns the body of the response, or `None` after a 400.
async fn post(json: &str) -> Option<String> {
    let request = Request::post("/order").header("content-type", "application/json");
    let request = request.body(Body::from(json.to_owned())).unwrap();
    let response = OrdersServer::new(Defaults).call(request).await;
    let status = response.status();
    let body = response.into_body().collect().await.unwrap().to_bytes();
    assert!(status == 200 || status == 400, "{json}: {body:?}");
    (status == 200).then(|| String::from_utf8(body.into()).unwrap())
}

#[tokio::test]
async fn each_format_reads_jacksons_spellings_and_writes_its_own() {
    let description = OrdersServer::<Defaults>::descriptions().next().unwrap();
    let document = Document::new(description.openapi.unwrap());
    for (name, sent, written) in [
        ("id", "9007199254740993", Some(r#""9007199254740993""#)),
        ("id", r#""-9007199254740993""#, Some(r#""-9007199254740993""#)),
        ("id", r#""1.5""#, None),
        ("id", r#""""#, None),
        ("items", r#"[1,"18446744073709551615"]"#, Some(r#"["1","18446744073709551615"]"#)),
        ("owner", r#""""#, Some("null")),
        ("price", r#""19.90""#, Some("19.90")),
        ("price", "1234567890123.45678901", Some("1234567890123.45678901")),
        ("price", "0.12345678901234567890123456789012", None),
        ("created", r#""2026-01-31 10:00:00""#, Some(r#""2026-01-31 10:00:00""#)),
        ("created", r#""2026-01-31T10:00:00.9+08:00""#, Some(r#""2026-01-31 02:00:00""#)),
        ("created", "1769853600000", Some(r#""2026-01-31 10:00:00""#)),
        ("created", "1769853600", None),
        ("created", r#""2026-02-30 10:00:00""#, None),
        ("created", "null", Some("null")),
        ("paid", r#""2026-01-31 10:00:00""#, Some(r#""2026-01-31 10:00:00""#)),
        ("sent", r#""2026-01-31T10:00:00.5+08:00""#, Some(r#""2026-01-31T02:00:00.500+00:00""#)),
        ("born", "1769853600", Some("1769853600")),
        ("born", "-1", Some("-1")),
        ("born", r#""1970-01-02""#, Some("86400000")),
    ] {
        let body = post(&format!(r#"{{"{name}":{sent}}}"#)).await;
        assert_eq!(body.is_some(), written.is_some(), "{name}: {sent}");
        let Some((body, written)) = body.zip(written) else { continue };
        let members = body.replace('}', ",");
        assert!(members.contains(&format!(r#""{name}":{written},"#)), "{name}: {sent} in {body}");
        let value = body.parse().unwrap();
        let differences =
            document.differences("/components/schemas/Order", &value, Direction::Answer);
        assert_eq!(differences, [""; 0]);
    }
}

#[tokio::test]
async fn the_client_and_the_mock_use_the_formats() {
    let time = "2026-01-31T10:00:00".parse().ok();
    let price = "19.9".parse().ok();
    let order =
        Order { id: i64::MAX, price, created: time, sent: time, born: time, ..Order::default() };
    let client = OrdersClient::from(testing::client(OrdersServer::new(Defaults)));
    assert_eq!(client.post_order(order.clone()).await.unwrap(), order);
    let price = "1234567890123.45678901".parse().unwrap();
    assert_eq!(client.get_price(Filter { price }).await.unwrap(), price);
    for seed in 0..20 {
        let mock = OrdersServer::new(OrdersMock::with_seed(seed).unwrap());
        OrdersClient::from(testing::client(mock)).post_order(order.clone()).await.unwrap();
    }
}

/// A service in another language, which answers every request with this JSON.
#[derive(Clone)]
struct Foreign(&'static str);

impl Service for Foreign {
    fn descriptions() -> impl Iterator<Item = Description> {
        std::iter::empty()
    }

    fn route(_: &Method, _: &str) -> Option<usize> {
        None
    }

    fn call(self, _: Request<Body>) -> impl Future<Output = Response> + Send {
        std::future::ready(Response::new(self.0.into()))
    }
}

fn foreign(json: &'static str) -> OrdersClient {
    testing::client(Foreign(json)).into()
}

#[tokio::test]
async fn the_client_reads_a_decimal_from_a_number_exactly_or_fails() {
    let amount = "12345678901234.5678".parse().unwrap();
    let price = |json| foreign(json).get_price(Filter { price: amount });
    assert_eq!(price("12345678901234.5678").await.unwrap(), amount);
    let order = foreign(r#"{"price": 12345678901234.5678}"#).post_order(Order::default());
    assert_eq!(order.await.unwrap().price, Some(amount));
    let bill = foreign(r#"{"amount": 12345678901234.5678, "state": "Paid"}"#).get_bill();
    assert_eq!(bill.await.unwrap(), Bill::Paid { amount });

    let long = price("0.12345678901234567890123456789012").await;
    assert!(matches!(long, Err(ClientError::Decode { .. })), "{long:?}");
    let bill = foreign(r#"{"state": "Paid", "amount": 0.12345678901234567890123456789012}"#);
    assert!(matches!(bill.get_bill().await, Err(ClientError::Decode { .. })));
    // PHP writes an empty object so.
    assert_eq!(foreign("[]").post_order(Order::default()).await.unwrap(), Order::default());
}

#[tokio::test]
async fn the_client_sends_no_nan_as_null() {
    for weight in [f64::NAN, f64::INFINITY] {
        let error = foreign("null").post_parcel(Parcel { weight: Some(weight) }).await.unwrap_err();
        assert!(
            matches!(&error, ClientError::Request(text) if text.contains("/weight")),
            "{error}"
        );
    }
}

#[test]
fn a_module_refuses_another_type() {
    let source = include_str!("services/jackson.rs").replace("pub id: i64", "pub id: String");
    let diagnostics = super::generate(doudou_build::configure(), &source).unwrap_err().to_string();
    assert!(
        diagnostics.contains("`jackson::long_as_string` can't write this type"),
        "{diagnostics}"
    );
}
