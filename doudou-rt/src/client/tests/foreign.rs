//! Requests have the bytes that curl and `fetch` send, and the responses of other frameworks are read.

use http::Method;
use http_body_util::BodyExt;

use super::{answer, get, response};
use crate::client::{ClientError, Expected, Request, Variant};
use crate::codec::Lookup;
use crate::{Error, Route, Upload};

const NO_CONTENT: &str = "HTTP/1.1 204 No Content\r\n\r\n";

async fn head(method: Method, build: fn(Request) -> Request) -> String {
    let (client, server) = answer(NO_CONTENT);
    build(client.request(method)).send_empty::<Error>().await.unwrap();
    server.join().unwrap()
}

#[tokio::test]
async fn empty_content_has_a_length() {
    const ZERO: &str = "\r\ncontent-length: 0\r\n";
    for method in [Method::POST, Method::PUT, Method::PATCH] {
        assert!(head(method.clone(), |request| request).await.contains(ZERO));
        assert!(head(method, |request| request.form("a", &None::<u8>)).await.contains(ZERO));
    }
    assert!(head(Method::DELETE, |request| request.text_body("")).await.contains(ZERO));
    for method in [Method::GET, Method::HEAD, Method::DELETE] {
        assert!(!head(method, |request| request).await.contains("content-length"));
    }
}

#[tokio::test]
async fn a_header_is_one_line_and_a_cookie_is_encoded_only_if_necessary() {
    let sent = head(Method::GET, |request| {
        let request = request.header("X-Tags", &["a", "b"]).header("cookie", "own=1");
        request.cookie("a", "x+/y:5%==").cookie("b", "%41")
    })
    .await;
    for line in ["x-tags: a,b\r", "cookie: own=1; a=x+/y:5%==; b=%2541\r", "user-agent: doudou/"] {
        assert!(sent.contains(line), "{sent}");
    }
}

#[tokio::test]
async fn a_file_has_a_name_and_a_type_and_an_absent_field_has_no_part() {
    let request = get().implying(&[("a", "null"), ("b", "[]")]);
    let request = request.part_struct(&serde_json::json!({"a": null, "b": []}));
    let mut request = request.part_upload("f", Upload::new("", "", "1")).finish().unwrap();
    let body = request.body_mut().take().unwrap().collect().await.unwrap().to_bytes();
    let lines = str::from_utf8(&body).unwrap().lines().filter(|line| !line.starts_with("--"));
    let disposition = r#"Content-Disposition: form-data; name="f"; filename="blob""#;
    assert_eq!(
        lines.collect::<Vec<_>>(),
        [disposition, "Content-Type: application/octet-stream", "", "1"]
    );
}

#[tokio::test]
async fn no_content_is_none_but_never_an_invented_value() {
    let put = || answer(NO_CONTENT).0.request(Method::PUT);
    assert_eq!(put().send::<Option<u8>, Error>().await.unwrap(), None);
    assert_eq!(put().send::<u8, Error>().optional().await.unwrap(), None);
    let error = put().send::<Vec<u8>, Error>().await.unwrap_err().to_string();
    assert!(error.contains("`.optional()`"), "{error}");
}

#[tokio::test]
async fn an_undocumented_201_is_the_documented_200_if_its_body_fits() {
    const JSON: &str = "application/json";
    static EXPECTED: Expected = Expected {
        accept: JSON,
        variants: &[
            Variant { statuses: 200..=200, media_type: JSON, streamed: false },
            Variant { statuses: 200..=299, media_type: JSON, streamed: false },
        ],
    };
    for (status, body, expected) in
        [("201 A", "7", Some(7)), ("201 A", "{}", None), ("202 A", "7", None)]
    {
        let request = answer(response(status, body)).0.request(Method::PUT);
        let call = request.send_with::<Option<u8>, Error>(|answer| {
            if answer.variant::<Error>()? == 0 { answer.json() } else { Ok(None) }
        });
        assert_eq!(call.expecting(&EXPECTED).ok_or_created().await.unwrap(), expected, "{status}");
    }
}

#[tokio::test]
async fn a_decimal_part_is_a_number_whose_scale_released_servers_keep() {
    for (value, sent) in [("1.5", "1.5"), ("100", "100"), ("1.50", "01.50"), ("-0.10", "-00.10")] {
        let mut request = get().part_decimal("a", value).finish().unwrap();
        let body = request.body_mut().take().unwrap().collect().await.unwrap().to_bytes();
        assert_eq!(str::from_utf8(&body).unwrap().lines().nth(3), Some(sent));
    }
}

#[tokio::test]
async fn a_write_that_would_run_another_method_is_refused() {
    static ROUTES: Lookup = Lookup::new(&[
        Route::new("one", "DELETE", "/users/{name}"),
        Route::new("all", "DELETE", "/users/all"),
    ]);
    let (client, _server) = answer(NO_CONTENT);
    let delete = |name: &str| {
        let request = client.request(Method::DELETE).literal("/users/").path("name", name);
        request.check_route(&ROUTES, "one").send_empty::<Error>()
    };
    let error = delete("all").await.unwrap_err().to_string();
    assert!(error.ends_with("would run `all` instead of `one`"), "{error}");
    delete("ada").await.unwrap();
}

#[tokio::test]
async fn a_decoding_error_has_the_response_but_does_not_show_it() {
    let (client, _server) = answer(
        "HTTP/1.1 200 OK\r\nset-cookie: hunter2\r\ncontent-length: 17\r\n\r\n[1,{\"hunter2\":2}]",
    );
    let error = client.request(Method::GET).send::<Vec<u8>, Error>().await.unwrap_err();
    assert_eq!(error.body().unwrap(), r#"[1,{"hunter2":2}]"#);
    assert_eq!(error.headers().unwrap()["set-cookie"], "hunter2");
    assert!(!format!("{error} {error:?}").contains("hunter2"), "{error:?}");
    let ClientError::Decode { source, .. } = error else { panic!("{error}") };
    assert!(source.is_data() && source.line() == 1, "{source:?}");
}
