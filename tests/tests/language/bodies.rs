//! Text, binary and file bodies, and query structs.

use serde_json::json;

use crate::generated::bodies::api::{BodiesClient, BodiesMock, BodiesServer};
use crate::generated::bodies::svc::{Bodies, Filter};
use crate::violations;

struct Defaults;

impl Bodies for Defaults {}

pub(crate) fn non_empty(filter: &Filter, (): &()) -> garde::Result {
    if filter.ids.is_empty() { Err(garde::Error::new("empty")) } else { Ok(()) }
}

fn client() -> BodiesClient {
    BodiesClient::from(doudou_rt::testing::client(BodiesServer::new(Defaults)))
}

#[tokio::test]
async fn bytes_arrive_with_the_content_type_that_the_caller_gave() {
    let seen = client().put_bytes("image/png".into(), vec![0, 255]).await.unwrap();
    assert_eq!(seen, "image/png [0, 255]");
}

#[tokio::test]
async fn violations_name_their_location() {
    let client = client();
    for (error, expected) in [
        (
            client.put_bytes("a/b".into(), vec![]).await.err(),
            json!({"pointer": "", "rule": "length"}),
        ),
        (client.put_text("é".into()).await.err(), json!({"pointer": "", "rule": "ascii"})),
        (
            client.put_files(vec![]).await.err(),
            json!({"in": "part", "parameter": "files", "rule": "length"}),
        ),
        (
            client.get_filters(Filter { ids: vec![] }).await.err(),
            json!({"in": "query", "rule": "custom"}),
        ),
        (
            client.get_filters(Filter { ids: vec![0] }).await.err(),
            json!({"in": "query", "parameter": "id", "rule": "range"}),
        ),
    ] {
        assert_eq!(violations(&error.unwrap()), [expected]);
    }
}

#[test]
fn the_mock_sees_through_an_alias_of_a_stream() {
    BodiesMock::new().unwrap();
}
