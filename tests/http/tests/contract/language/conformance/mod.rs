//! The Rust client and the TypeScript client pass the same cases, which are in `cases.json`.
//!
//! | member | meaning |
//! |---|---|
//! | `call`, `args` | a method of `services/conformance.rs`, and its arguments |
//! | `request`, `headers`, `body` | what each attempt must send; a header of `null` must be absent |
//! | `responses` | one for each attempt; `"closed"` breaks the connection |
//! | `outcome` | a `result`, the `status` and `code` of an error, `"failed"`, or `"refused"` if nothing may be sent |
//! | `typescript` | an exception: its `reason`, and the members that differ for that client |

mod server;

use std::collections::BTreeSet;
use std::sync::mpsc::Receiver;

use doudou_rt::client::ClientError;
use serde_json::{Value, from_value, json};

use self::server::Received;
use crate::language::generated::conformance::api::ConformanceClient;
use crate::language::generated::conformance::svc::{Failure, Outcome};

fn cases() -> Vec<Value> {
    serde_json::from_str(include_str!("cases.json")).unwrap()
}

/// Starts a server for each case.
fn servers(cases: &[Value]) -> (Vec<String>, Vec<Receiver<Received>>) {
    cases.iter().map(|case| server::start(case["responses"].clone())).unzip()
}

/// Asserts that each case has sent its requests, and has its outcome.
#[track_caller]
fn check(cases: &[Value], requests: &[Receiver<Received>], outcomes: Vec<Value>) {
    assert_eq!(outcomes.len(), cases.len());
    let mut failures = String::new();
    for ((case, requests), outcome) in cases.iter().zip(requests).zip(outcomes) {
        let requests = Vec::from_iter(requests.try_iter());
        let outcome =
            if outcome == "failed" && requests.is_empty() { json!("refused") } else { outcome };
        let is_expected = |request: &Received| {
            let mut headers = case["headers"].as_object().into_iter().flatten();
            case["request"] == request.line
                && case.get("body").is_none_or(|body| *body == request.body)
                && headers.all(|(name, value)| json!(request.headers.get(name)) == *value)
                && request.headers.contains_key("idempotency-key") == (case["call"] == "charge")
        };
        let keys = BTreeSet::from_iter(
            requests.iter().map(|request| request.headers.get("idempotency-key")),
        );
        if outcome != case["outcome"]
            || requests.len() != case["responses"].as_array().map_or(0, Vec::len)
            || !requests.iter().all(is_expected)
            || keys.len() > 1
        {
            failures += &format!("{case}\n  gave {outcome} after {requests:?}\n");
        }
    }
    assert!(failures.is_empty(), "{failures}");
}

fn failure<E>(error: &ClientError<E>) -> Value {
    match error.last() {
        ClientError::Problem(problem) => json!({"status": problem.status.as_u16(), "code": null}),
        _ => json!("failed"),
    }
}

async fn call_rust(url: &str, case: &Value) -> Value {
    let client = ConformanceClient::new(url).unwrap();
    macro_rules! call {
        ($method:ident($($name:ident),*)) => {
            client.$method($(from_value(case["args"][stringify!($name)].clone()).unwrap()),*).await
        };
        ($method:ident $names:tt, $convert:expr) => {
            call!($method $names).map_or_else(|error| failure(&error), |value| json!({"result": $convert(value)}))
        };
    }
    match case["call"].as_str().unwrap() {
        "label" => call!(label(name), json_of),
        "labels" => call!(labels(), json_of),
        "remove" => call!(remove(name), json_of),
        "clear" => call!(clear(), json_of),
        "strip" => call!(strip(name, kind), json_of),
        "retire" => call!(retire(number), json_of),
        "store" => call!(store(path), json_of),
        "lock" => call!(lock(path), json_of),
        "describe" => call!(describe(path), json_of),
        "search" => call!(search(text, ids, tags), json_of),
        "mark" => call!(mark(note, flags, session), json_of),
        "charge" => call!(charge(), json_of),
        "decide" => call!(decide(), json_of_outcome),
        "submit" => call!(submit(text, count))
            .map_or_else(|error| failure(&error), |text| json!({"result": text.0})),
        "add" => match call!(add(note)) {
            Ok(note) => json!({"result": note}),
            Err(ClientError::Service(Failure::Taken)) => json!({"status": 409, "code": "Taken"}),
            Err(error) => failure(&error),
        },
        other => panic!("unknown method `{other}`"),
    }
}

fn json_of(value: impl serde::Serialize) -> Value {
    json!(value)
}

fn json_of_outcome(outcome: Outcome) -> Value {
    match outcome {
        Outcome::Made { total, ids } => {
            json!({"kind": "Made", "status": 201, "total": total, "ids": ids})
        }
        Outcome::Same => json!({"kind": "Same", "status": 204}),
    }
}

#[tokio::test]
async fn the_rust_client_passes_every_case() {
    let cases = cases();
    let (urls, requests) = servers(&cases);
    let calls = urls.iter().zip(&cases).map(|(url, case)| call_rust(url, case));
    check(&cases, &requests, futures_util::future::join_all(calls).await);
}

mod typescript {
    use std::path::Path;
    use std::process::Command;

    use serde_json::json;

    #[test]
    #[ignore = "needs `tests/run typescript`"]
    fn the_client_passes_every_case_or_its_exception() {
        let mut cases = super::cases();
        for case in &mut cases {
            let Some(exception) = case["typescript"].as_object().cloned() else { continue };
            assert!(exception["reason"].is_string(), "{case}");
            case.as_object_mut().unwrap().extend(exception);
        }
        let folder = tempfile::tempdir().unwrap();
        let services =
            Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/contract/language/services");
        let builder =
            doudou_build::configure().root(services).module("crate::svc").out_dir(folder.path());
        builder.typescript(folder.path().join("client.ts")).try_compile("conformance.rs").unwrap();
        std::fs::write(folder.path().join("run.mjs"), include_str!("run.mjs")).unwrap();

        let (urls, requests) = super::servers(&cases);
        let calls = urls.iter().zip(&cases);
        let calls = calls
            .map(|(url, case)| json!({"url": url, "call": case["call"], "args": case["args"]}));
        let node =
            Path::new(env!("CARGO_TARGET_TMPDIR")).with_file_name("tools/validate/venv/bin/node");
        let calls = json!(Vec::from_iter(calls)).to_string();
        let output =
            Command::new(node).args(["run.mjs", &calls]).current_dir(&folder).output().unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        super::check(&cases, &requests, serde_json::from_slice(&output.stdout).unwrap());
    }
}
