//! The parts of an envelope that no generated code is needed for.

use doudou_rt::Problem;
use doudou_rt::codec::ErrorFormat;
use doudou_rt::envelope::{Code, Envelope, ErrorDefault, VariantCode};
use http_body_util::BodyExt;

use crate::log::Log;

const ENVELOPE: Envelope = Envelope::new("code", "data", Code::Integer(0))
    .with_message("msg", None)
    .with_defaults(&[ErrorDefault::new(None, None, Some("failed"))]);

async fn sent(problem: Problem) -> String {
    ErrorFormat::enable();
    let response = ErrorFormat::Envelope(&ENVELOPE).apply(problem.into_response());
    let body = response.into_body().collect().await.unwrap().to_bytes();
    String::from_utf8(body.into()).unwrap()
}

#[tokio::test]
async fn a_replaced_message_is_logged_unless_it_asks_for_another_attempt() {
    let log = Log::collect(tracing::Level::INFO);
    let body = sent(Problem::new(422).with_detail("the title is too long")).await;
    assert_eq!(body, r#"{"code":422,"msg":"failed","data":null}"#);
    sent(Problem::new(429).with_detail("slow down")).await;
    assert!(log.text().contains("the title is too long") && !log.text().contains("slow down"));
}

#[tokio::test]
async fn a_variant_of_another_envelope_keeps_only_a_code_that_means_failure_here() {
    for (code, status, expected) in [
        (Code::Integer(7), 409, r#"{"code":7,"#),
        (Code::Integer(0), 409, r#"{"code":409,"#),
        (Code::Text("A7"), 409, r#"{"code":409,"#),
        // A layer has changed the status.
        (Code::Integer(7), 410, r#"{"code":410,"#),
    ] {
        let variant = VariantCode::new("Late", 409, 409, code);
        let body = sent(Problem::new(status).with_code("Late").with_variant(variant)).await;
        assert!(body.starts_with(expected), "{code:?}: {body}");
    }
}
