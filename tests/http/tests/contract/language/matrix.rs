//! Every type in every location: the value comes back, or the generator says what to write.

use std::fmt::Debug;
use std::pin::{Pin, pin};

use doudou_rt::client::{Call, ClientError};
use serde::de::DeserializeOwned;
use serde_json::json;

use crate::language::generated::matrix::api::{MatrixClient, MatrixMock, MatrixServer};
use crate::language::generated::matrix::svc::*;

/// The `Debug` output of a call's result.
type Outcome = Result<String, Box<ClientError>>;

/// One generated method: a type in one or more locations.
#[derive(Debug)]
struct Cell<'a> {
    ty: &'a str,
    locations: &'a [&'a str],
    valid: &'a [&'a str],
    invalid: Option<(&'a str, &'a str)>,
    /// Whether multipart parts of this type are text, which has no JSON pointer.
    scalar_parts: bool,
}

impl Cell<'_> {
    fn check(&self, show: fn(&str) -> String, call: &dyn Fn(&str) -> Outcome) {
        for json in self.valid {
            let returned = call(json).unwrap_or_else(|error| panic!("{self:?}: {error:?}"));
            assert_eq!(returned, show(json), "{self:?}");
        }
        let Some((json, violation)) = self.invalid else { return };
        let (rule, pointer) = violation.split_at(violation.find('/').unwrap_or(violation.len()));
        let expected = self.locations.iter().map(|&location| {
            let name = doudou_build::model::lower_camel(&format!("in_{location}"));
            match location {
                "body" => json!({"pointer": pointer, "rule": rule}),
                "header" => json!({"in": location, "parameter": "in-header", "rule": rule}),
                "part" if !self.scalar_parts => {
                    json!({"in": location, "parameter": name, "pointer": pointer, "rule": rule})
                }
                _ => json!({"in": location, "parameter": name, "rule": rule}),
            }
        });
        let found = crate::language::violations(&call(json).expect_err(self.ty));
        assert_eq!(found, expected.collect::<Vec<_>>(), "{self:?}");
    }
}

pub(crate) fn parse<T: DeserializeOwned>(json: &str) -> T {
    serde_json::from_slice(json.as_bytes()).unwrap()
}

fn show<T: DeserializeOwned + Debug>(json: &str) -> String {
    format!("{:?}", parse::<T>(json))
}

fn run<T: Debug>(call: Call<T, doudou_rt::Error>) -> Outcome {
    block_on(pin!(async { Ok(format!("{:?}", call.await?)) }))
}

/// Takes a trait object so that the runtime is compiled once, not once per type.
fn block_on(call: Pin<&mut dyn Future<Output = Outcome>>) -> Outcome {
    tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap().block_on(call)
}

pub(crate) fn assert_all_equal(values: &[&dyn Debug]) {
    let shown: Vec<_> = values.iter().map(|value| format!("{value:?}")).collect();
    assert!(shown.iter().all(|value| *value == shown[0]), "{shown:?}");
}

pub(crate) fn even(number: &i8, (): &()) -> garde::Result {
    if number % 2 == 0 { Ok(()) } else { Err(garde::Error::new("odd")) }
}

#[test]
#[allow(unused_variables, reason = "a call without parameters ignores its value")]
fn accepted_values_come_back_and_violations_name_their_location() {
    let client = MatrixClient::from(doudou_rt::testing::client(MatrixServer::new(Echo)));
    include!(concat!(env!("OUT_DIR"), "/language/calls.rs"));
}

#[test]
fn the_mock_has_a_value_for_every_type() {
    MatrixMock::new().unwrap();
}

#[test]
fn all_other_cells_are_rejected_with_help() {
    let types = include_str!("services/types.rs");
    for row in crate::language::table::rows() {
        for location in row.locations(false) {
            let method = match location {
                "reply" => format!("async fn m(&self) -> Result<Reply<{}>>;", row.ty),
                _ => format!("async fn m(&self, {}) -> Result<()>;", row.parameter(location)),
            };
            let route = if location == "path" { "#[post(\"/{in_path}\")]" } else { "" };
            let source =
                format!("{types} #[doudou_rt::service] pub trait T {{ {route} {method} }}");
            let found =
                crate::language::generate(doudou_build::configure(), &source).expect_err(&method);
            let is_helpful = |found: &doudou_build::Diagnostic| {
                found.help.is_some() && !found.message.starts_with("unknown")
            };
            assert!(found.iter().all(is_helpful), "{method}: {found}");
        }
    }
}
