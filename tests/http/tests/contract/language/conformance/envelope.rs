//! The cases for a service with an envelope: all the plain ones, with their responses as that
//! service would send them, and those of `envelope.json`.

use serde_json::{Value, json};

/// The statuses that ask for another attempt, which a server never hides.
const RETRY_STATUSES: [u64; 2] = [429, 503];

pub(super) fn cases() -> Vec<Value> {
    let mut cases = super::cases();
    for case in &mut cases {
        // Its result is text, which has no envelope.
        if case["call"] == "submit" {
            continue;
        }
        if let Some(responses) = case.get_mut("responses").and_then(Value::as_array_mut) {
            responses.iter_mut().for_each(wrap);
        }
        if let Some(differences) = case["envelope"].as_object().cloned() {
            case.as_object_mut().unwrap().extend(differences);
        }
    }
    let own: Vec<Value> = serde_json::from_str(include_str!("envelope.json")).unwrap();
    cases.extend(own);
    cases
}

/// Wraps a JSON result, and an error without a body. Other responses stand for those of a proxy.
fn wrap(response: &mut Value) {
    let Some(status) = response["status"].as_u64() else { return };
    let body = response["body"].as_str().unwrap_or_default();
    let is_json = response["headers"]["content-type"] == "application/json";
    if status < 300 && is_json {
        let data = body.trim_start_matches('\u{feff}');
        let mark = &body[..body.len() - data.len()];
        response["body"] = json!(format!(r#"{mark}{{"code":0,"msg":"ok","data":{data}}}"#));
    } else if status >= 400 && body.is_empty() {
        response["body"] = json!(json!({"code": status, "msg": "no", "data": null}).to_string());
        response["headers"]["content-type"] = json!("application/json");
        if !RETRY_STATUSES.contains(&status) && response["headers"]["retry-after"].is_null() {
            response["headers"]["x-doudou-status"] = json!(status.to_string());
            response["status"] = json!(200);
        }
    }
}
