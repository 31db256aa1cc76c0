//! Calls a server that deviates from newer.yaml. It answers `?echo=STATUS BODY` with that response.

use newer_client::types::*;
use newer_client::{ClientError, NewerClient};
use serde_json::json;

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let api = NewerClient::new(&std::env::args().nth(1).ok_or("no URL")?)?;

    assert!(api.list_names("200 null".into()).await?.is_empty());
    let job = api.get_job(r#"202 {"steps": null, "labels": {"a": null}, "new": 1}"#.into()).await?;
    assert_eq!(json!(job), json!({"steps": [], "labels": {"a": []}}));

    assert!(api.get_job("200 {}".into()).await?.steps.is_empty(), "the server is older");

    let steps = json!([{"kind": "stop"}, {"kind": "retry", "times": 2}]);
    let newer = json!({"state": "paused", "level": 3, "steps": steps, "outcome": {"ok": "maybe"}});
    let job = api.get_job(format!("200 {newer}")).await?;
    assert_eq!(json!(job), newer);
    assert_eq!(job.state, Some(JobState::UnknownValue("paused".into())));
    assert!(matches!(job.steps[..], [Step::Stop, Step::Unknown(_)]));
    let job = api.get_job(r#"200 {"steps": [], "outcome": {"ok": false, "new": 1}}"#.into()).await?;
    assert!(matches!(job.outcome, Some(JobOutcome::Failed(_))), "{job:?}");

    let wrong = r#"{"steps": [{"kind": "wait", "until": "2020-01-02T03:04:05"}, {"kind": "stop"}]}"#;
    let error = api.get_job(format!("200 {wrong}")).await.unwrap_err();
    assert!(error.to_string().contains("at `/steps/0/until`: the date, time or offset"), "{error}");
    assert_eq!(error.body().ok_or("no body")?, wrong);
    assert_eq!(error.headers().ok_or("no headers")?["content-type"], "application/json");
    let raw = api.get_job(format!("200 {wrong}")).raw().await?;
    assert_eq!(raw.headers["content-type"], "application/json");
    assert_eq!(raw.into_bytes(), wrong);

    for response in [r#"422 {"message": "no title"}"#, r#"500 {"error": "no title"}"#] {
        let error = api.get_job(response.into()).await.unwrap_err();
        assert!(matches!(error, ClientError::Service(_)), "{error:?}");
        assert!([format!("{error}"), format!("{error:?}")].iter().all(|it| it.contains("no title")));
    }
    assert!(matches!(api.put_job("201 {}".into()).await?, PutJobReply::Ok(_)));
    let accepted = api.put_job("202 later".into()).await?;
    assert!(matches!(accepted, PutJobReply::Undocumented { status: 202, body } if body == "later"));

    let form = SendFormForm { to: "a b".into(), form: Some(1), ..Default::default() };
    assert_eq!(api.send_form(form).await?.0, "To=a+b&form=1");
    Ok(())
}
