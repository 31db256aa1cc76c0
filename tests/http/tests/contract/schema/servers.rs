//! Generated servers check buffered values, so they need none of the exceptions for buffers.

use doudou_http_tests::cases::enums::svc::{Internal, Kind, Level, Untagged};
use doudou_http_tests::cases::{enums, flatten};
use doudou_rt::{Body, Result, Service};
use futures_util::FutureExt;
use http_body_util::BodyExt;

use crate::schema::types::{Described, Refusal};

struct Echo;

impl enums::svc::Enums for Echo {
    async fn post_all(&self, all: enums::svc::All) -> Result<enums::svc::All> {
        Ok(all)
    }

    async fn post_shape(&self, _: Internal) -> Result<Untagged> {
        unreachable!("only `/all` is requested")
    }

    async fn get_kind(&self, kind: Kind, _: Option<Level>) -> Result<Kind> {
        Ok(kind)
    }
}

impl flatten::svc::Flat for Echo {
    async fn post_all(&self, all: flatten::svc::All) -> Result<flatten::svc::All> {
        Ok(all)
    }

    async fn get_page(&self, _: flatten::svc::Query) -> Result<Vec<String>> {
        Ok(Vec::new())
    }
}

/// Sends a value to the server of its case. Returns `None` if no server here takes the type.
pub(crate) fn send(described: &Described, json: &str) -> Option<Result<(), Refusal>> {
    let request = http::Request::post("/all").header("content-type", "application/json");
    let request = request.body(Body::from(json.to_owned())).unwrap();
    let response = match (described.case, described.schema) {
        ("enums", "All") => enums::api::EnumsServer::new(Echo).call(request).now_or_never(),
        ("flatten", "All") => flatten::api::FlatServer::new(Echo).call(request).now_or_never(),
        _ => return None,
    };
    let (head, body) = response.unwrap().into_parts();
    let body = body.collect().now_or_never().unwrap().unwrap().to_bytes();
    Some(if head.status == 200 { Ok(()) } else { Err(Refusal::NotRead(format!("{body:?}"))) })
}
