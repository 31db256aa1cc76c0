//! Results without data, and results that a client couldn't read.

use doudou_build::OpenApiVersion;
use doudou_rt::StreamError;
use doudou_rt::client::ClientError;
use futures_util::StreamExt;
use serde_json::json;

use crate::language::generated::results::api::{ResultsClient, ResultsMock, ResultsServer};
use crate::language::generated::results::svc::{Answer, Outcome, Results};

struct Defaults;

impl Results for Defaults {}

fn client(service: impl Results) -> ResultsClient {
    doudou_rt::testing::client(ResultsServer::new(service)).into()
}

#[tokio::test]
async fn an_envelope_can_hold_the_unit_type() {
    for client in [client(Defaults), client(ResultsMock::new().unwrap())] {
        client.post_nothing(Answer { value: (), extra: None }).await.unwrap();
        client.post_outcome(Outcome::Done(())).await.unwrap();
        client.get_flat().await.unwrap();
    }
    for (version, null) in [
        (OpenApiVersion::V3_0, json!({"enum": [null]})),
        (OpenApiVersion::V3_1, json!({"type": "null"})),
    ] {
        let folder = tempfile::tempdir().unwrap();
        let script = folder.path().join("api.ts");
        let builder = doudou_build::configure().openapi_version(version).typescript(&script);
        let document =
            crate::language::generate(builder, include_str!("services/results.rs")).unwrap();
        let schemas = &document["components"]["schemas"];
        assert_eq!(schemas["AnswerUnit"]["properties"]["value"], null);
        assert_eq!(schemas["AnswerUnit"]["properties"]["extra"], null);
        assert_eq!(schemas["OutcomeUnitDone"]["required"], json!(["status"]));
        assert_eq!(schemas["OutcomeUnitDone"]["additionalProperties"], false);
        assert_eq!(schemas["FlatUnit"]["required"], json!(["code"]));
        assert!(std::fs::read_to_string(script).unwrap().contains("  value: null;"));
    }
}

#[tokio::test]
async fn a_number_that_json_lacks_is_an_error_unless_it_is_optional() {
    let client = client(Defaults);
    assert_eq!(client.get_mean(1.0).await.unwrap().extra, None);
    let error = client.get_mean(0.0).await.unwrap_err();
    assert!(matches!(&error, ClientError::Problem(problem) if problem.status == 500), "{error:?}");
    let events: Vec<_> = client.get_means().await.unwrap().collect().await;
    assert!(matches!(events[..], [Ok(1.0), Err(StreamError::Problem(_))]), "{events:?}");
}

#[tokio::test]
async fn a_line_break_in_raw_json_does_not_end_an_event() {
    let mut events = client(Defaults).get_raw().await.unwrap();
    assert_eq!(events.next().await.unwrap().unwrap().get(), "[  1]");
}
