//! Makes the call of a case with the Rust client, and returns its outcome.

use doudou_rt::client::ClientError;
use serde_json::{Value, json};

fn failure<E>(error: &ClientError<E>) -> Value {
    match error.last() {
        ClientError::Problem(problem) => json!({"status": problem.status.as_u16(), "code": null}),
        _ => json!("failed"),
    }
}

fn json_of(value: impl serde::Serialize) -> Value {
    json!(value)
}

/// Calls a method with the named arguments of a case. With a conversion, it returns the outcome.
macro_rules! call {
    ($client:ident, $case:ident, $method:ident($($name:ident),*)) => {
        $client.$method($(from_value($case["args"][stringify!($name)].clone()).unwrap()),*).await
    };
    ($client:ident, $case:ident, $method:ident $names:tt, $convert:expr) => {
        match call!($client, $case, $method $names) {
            Ok(value) => json!({"result": $convert(value)}),
            Err(error) => failure(&error),
        }
    };
}

/// Defines a module with `call` for one of the generated services, whose types differ.
macro_rules! caller {
    ($name:ident, $service:ident) => {
        pub(super) mod $name {
            use serde_json::from_value;

            use super::{ClientError, Value, failure, json, json_of};
            use crate::language::generated::$service::api::ConformanceClient;
            use crate::language::generated::$service::svc::{Failure, Outcome, Text};

            pub(crate) async fn call(url: &str, case: &Value) -> Value {
                let client = ConformanceClient::new(url).unwrap();
                match case["call"].as_str().unwrap() {
                    "label" => call!(client, case, label(name), json_of),
                    "labels" => call!(client, case, labels(), json_of),
                    "remove" => call!(client, case, remove(name), json_of),
                    "clear" => call!(client, case, clear(), json_of),
                    "strip" => call!(client, case, strip(name, kind), json_of),
                    "retire" => call!(client, case, retire(number), json_of),
                    "store" => call!(client, case, store(path), json_of),
                    "lock" => call!(client, case, lock(path), json_of),
                    "describe" => call!(client, case, describe(path), json_of),
                    "search" => call!(client, case, search(text, ids, tags), json_of),
                    "mark" => call!(client, case, mark(note, flags, session), json_of),
                    "charge" => call!(client, case, charge(), json_of),
                    "decide" => call!(client, case, decide(), json_of_outcome),
                    "submit" => call!(client, case, submit(text, count), |text: Text| text.0),
                    "add" => match call!(client, case, add(note)) {
                        Ok(note) => json!({"result": note}),
                        Err(ClientError::Service(Failure::Taken)) => {
                            json!({"status": 409, "code": "Taken"})
                        }
                        Err(error) => failure(&error),
                    },
                    other => panic!("unknown method `{other}`"),
                }
            }

            fn json_of_outcome(outcome: Outcome) -> Value {
                match outcome {
                    Outcome::Made { total, ids } => {
                        json!({"kind": "Made", "status": 201, "total": total, "ids": ids})
                    }
                    Outcome::Same => json!({"kind": "Same", "status": 204}),
                }
            }
        }
    };
}

caller!(plain, conformance);
caller!(enveloped, conformance_envelope);
