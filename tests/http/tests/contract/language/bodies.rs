//! Text, binary and file bodies, and query structs.

use serde_json::json;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::language::generated::bodies::api::{BodiesClient, BodiesMock, BodiesServer};
use crate::language::generated::bodies::svc::{Bodies, Filter};
use crate::language::violations;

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
async fn an_html_page_is_not_a_reply_with_only_optional_headers() {
    assert_eq!(client().post_order().await.unwrap().location, None);
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let client = BodiesClient::new(&format!("http://{}", listener.local_addr().unwrap())).unwrap();
    tokio::spawn(async move {
        let (mut stream, _) = listener.accept().await.unwrap();
        stream.read_u8().await.unwrap();
        let page =
            "HTTP/1.1 200 OK\r\ncontent-type: text/html\r\ncontent-length: 10\r\n\r\n<p>Sign in";
        stream.write_all(page.as_bytes()).await.unwrap();
        // Closing with unread data would reset the connection.
        stream.read_to_end(&mut Vec::new()).await
    });
    let error = client.post_order().await.unwrap_err().to_string();
    assert!(error.ends_with("`text/html`, not an API response: <p>Sign in"), "{error}");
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
