//! Calls every operation of a real Alertmanager. The cfg `newer` says that the document is newer.

use alerts_client::{AlertsClient, ClientError};
use serde_json::{from_value, json};

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let api = AlertsClient::new(&std::env::args().nth(1).ok_or("no URL")?)?;
    assert_eq!(json!(api.get_status().await?.cluster.status), "disabled");
    #[cfg(newer)]
    let receivers = api.get_receivers(Vec::new()).await?;
    #[cfg(not(newer))]
    let receivers = api.get_receivers().await?;
    assert_eq!(receivers[0].name, "nobody");

    let labels = json!({"alertname": "Disk", "host": "bücher"});
    api.post_alerts(from_value(json!([{"labels": labels}]))?).await?;
    let matchers = json!([{"name": "host", "value": "bücher", "isRegex": false}]);
    let mut silence = json!({
        "matchers": matchers, "createdBy": "Ada", "comment": "New disk",
        "startsAt": "2020-01-01T00:00:00+02:00", "endsAt": "2999-01-01T00:00:00+02:00",
    });
    let id = api.post_silences(from_value(silence.clone())?).await?.silence_id.ok_or("no id")?;
    assert_eq!(api.get_silence(id.parse()?).await?.comment, "New disk");
    assert!(json!(api.get_silences(Default::default()).await?).to_string().contains(&id));

    let alerts = api.get_alerts(Default::default()).await?;
    assert_eq!(json!(alerts[0].labels), labels);
    assert_eq!(alerts[0].status.silenced_by, [id.clone()]);
    #[cfg(newer)]
    assert!(alerts[0].status.muted_by.is_empty(), "the server doesn't know this required list");
    let groups = loop {
        // The server groups its alerts in the background.
        match api.get_alert_groups(Default::default()).await? {
            groups if groups.is_empty() => tokio::task::yield_now().await,
            groups => break groups,
        }
    };
    assert_eq!(json!(groups[0].alerts[0].labels), labels);
    api.delete_silence(id.parse()?).await?;

    silence["endsAt"] = "2019-01-01T00:00:00Z".into();
    let error = api.post_silences(from_value(silence.clone())?).await.unwrap_err();
    assert!(matches!(error, ClientError::Service(_)), "{error:?}");
    assert!(error.to_string().contains("start time must be before end time"), "{error}");
    // The document has no 422.
    silence["matchers"] = json!([]);
    let error = api.post_silences(from_value(silence)?).await.unwrap_err();
    assert!(error.to_string().contains("matchers in body should have at least 1"), "{error}");
    Ok(())
}
