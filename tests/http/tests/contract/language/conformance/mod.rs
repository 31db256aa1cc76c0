//! The Rust client and the TypeScript client pass the same cases, which are in `cases.json`.
//!
//! | member | meaning |
//! |---|---|
//! | `call`, `args` | a method of `services/conformance.rs`, and its arguments |
//! | `request`, `headers`, `body` | what each attempt must send; a header of `null` must be absent |
//! | `responses` | one for each attempt; `"closed"` breaks the connection |
//! | `outcome` | a `result`, the `status` and `code` of an error, `"failed"`, or `"refused"` if nothing may be sent |
//! | `typescript` | an exception: its `reason`, and the members that differ for that client |
//! | `envelope` | the members that differ if the service has an envelope |

mod envelope;
mod rust;
mod server;

use std::collections::BTreeSet;
use std::sync::mpsc::Receiver;

use futures_util::future::join_all;
use serde_json::{Value, json};

use self::server::Received;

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
        let requests: Vec<_> = requests.try_iter().collect();
        let outcome =
            if outcome == "failed" && requests.is_empty() { json!("refused") } else { outcome };
        let is_expected = |request: &Received| {
            let mut headers = case["headers"].as_object().into_iter().flatten();
            case["request"] == request.line
                && case.get("body").is_none_or(|body| *body == request.body)
                && headers.all(|(name, value)| json!(request.headers.get(name)) == *value)
                && request.headers.contains_key("idempotency-key") == (case["call"] == "charge")
        };
        let keys: BTreeSet<_> =
            requests.iter().map(|request| request.headers.get("idempotency-key")).collect();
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

#[tokio::test]
async fn the_rust_client_passes_every_case() {
    let cases = cases();
    let (urls, requests) = servers(&cases);
    let calls = urls.iter().zip(&cases).map(|(url, case)| rust::plain::call(url, case));
    check(&cases, &requests, join_all(calls).await);
}

#[tokio::test]
async fn the_rust_client_passes_every_case_with_an_envelope() {
    let cases = envelope::cases();
    let (urls, requests) = servers(&cases);
    let calls = urls.iter().zip(&cases).map(|(url, case)| rust::enveloped::call(url, case));
    check(&cases, &requests, join_all(calls).await);
}

mod typescript {
    use std::path::Path;
    use std::process::Command;

    use serde_json::{Value, json};

    #[test]
    #[ignore = "needs `tests/run typescript`"]
    fn the_client_passes_every_case_or_its_exception() {
        run("conformance", super::cases());
    }

    #[test]
    #[ignore = "needs `tests/run typescript`"]
    fn the_client_passes_every_case_with_an_envelope() {
        run("conformance_envelope", super::envelope::cases());
    }

    /// Generates the client of a service that the build script has written, and makes the calls.
    fn run(service: &str, mut cases: Vec<Value>) {
        for case in &mut cases {
            let Some(exception) = case["typescript"].as_object().cloned() else { continue };
            assert!(exception["reason"].is_string(), "{case}");
            case.as_object_mut().unwrap().extend(exception);
        }
        let folder = tempfile::tempdir().unwrap();
        let root = Path::new(env!("OUT_DIR")).join("language").join(service);
        let builder =
            doudou_build::configure().root(root).module("crate::svc").out_dir(folder.path());
        builder.typescript(folder.path().join("client.ts")).try_compile("svc.rs").unwrap();
        std::fs::write(folder.path().join("run.mjs"), include_str!("run.mjs")).unwrap();

        let (urls, requests) = super::servers(&cases);
        let calls = urls.iter().zip(&cases);
        let calls = calls
            .map(|(url, case)| json!({"url": url, "call": case["call"], "args": case["args"]}));
        let node =
            Path::new(env!("CARGO_TARGET_TMPDIR")).with_file_name("tools/validate/venv/bin/node");
        let calls = json!(calls.collect::<Vec<_>>()).to_string();
        let output =
            Command::new(node).args(["run.mjs", &calls]).current_dir(&folder).output().unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        super::check(&cases, &requests, serde_json::from_slice(&output.stdout).unwrap());
    }
}
