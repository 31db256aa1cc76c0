//! The client reads responses as other frameworks write them.

use doudou_http_tests::cases::api_omicron::api::NexusClient;
use doudou_http_tests::cases::responses::api::ResponsesClient;
use doudou_http_tests::cases::responses::svc::{Failure, File, Item, Outcome};
use doudou_rt::client::ClientError;
use doudou_rt::{Body, Description, Response, Service, http, testing};

use super::declared;
use crate::agreement::Running;

/// A server with a fixed status, header lines and body. Its path `/accept` echoes that header, and
/// `/login` is a page.
#[derive(Clone)]
struct Fixed {
    status: u16,
    /// A line `name: value` for each header.
    headers: &'static str,
    body: Vec<u8>,
}

impl Service for Fixed {
    fn descriptions() -> impl Iterator<Item = Description> {
        std::iter::empty()
    }

    fn route(_: &http::Method, _: &str) -> Option<usize> {
        None
    }

    async fn call(self, request: http::Request<Body>) -> Response {
        let Self { status, headers, body } = match request.uri().path() {
            "/accept" => Self {
                status: 200,
                headers: "",
                body: request.headers()["accept"].as_bytes().into(),
            },
            "/login" => Self { status: 200, headers: HTML, body: "<html>".into() },
            _ => self,
        };
        let headers = headers.lines().filter_map(|line| line.split_once(": "));
        let response = headers
            .fold(http::Response::builder(), |builder, (name, value)| builder.header(name, value));
        response.status(status).body(body.into()).unwrap()
    }
}

const HTML: &str = "content-type: text/html";

fn client(status: u16, headers: &'static str, body: impl Into<Vec<u8>>) -> ResponsesClient {
    testing::client(Fixed { status, headers, body: body.into() }).into()
}

#[tokio::test]
async fn common_deviations_are_accepted() {
    let lists =
        Outcome::Lists { set_cookie: Vec::new(), link: vec!["</a,b>".into(), "</c>".into()] };
    for (status, headers, body, expected) in [
        (200, HTML, r#"{"code":7}"#, Ok(Outcome::Found(Item { code: 7 }))),
        (200, "content-type: Text/CSV;header=absent", "a", Ok(Outcome::Table("a".into()))),
        (204, "link: </a,b> , </c>,", "", Ok(lists)),
        (302, "location: /a", "<html>Found</html>", Ok(Outcome::Moved(302, "/a".into()))),
        (404, HTML, "<html>", Err(Failure::Gone)),
        (422, HTML, "1", Err(Failure::Refused { status: 422, body: 1.into() })),
        (422, HTML, "<html>", Err(Failure::Other(422, "<html>".into()))),
    ] {
        assert_eq!(client(status, headers, body).get_outcome(0).await.map_err(declared), expected);
    }
    let latin = client(203, "content-type: text/plain; charset=ISO-8859-1", b"h\xe9");
    assert_eq!(latin.get_text().await.unwrap().text, "hé");
    assert!(matches!(client(206, "digest: d", "a").get_file(0).await, Ok(File::Content { .. })));
}

#[tokio::test]
async fn other_responses_are_not_mistaken_for_variants() {
    let error = client(203, "", "").get_outcome(0).await.unwrap_err();
    assert!(error.to_string().ends_with("203: the method doesn't declare this status"), "{error}");
    assert!(matches!(client(200, "", b"\xe9").get_text().await, Err(ClientError::Decode { .. })));
    for (status, headers, body, is_declared) in [
        (404, "content-type: application/problem+json", "{}".to_owned(), false),
        (500, "", "a".repeat(64 << 10), true),
        (500, "", "a".repeat((64 << 10) + 1), false),
    ] {
        let error = client(status, headers, body).get_outcome(0).await.unwrap_err();
        assert_eq!(matches!(error, ClientError::Service(_)), is_declared, "{status}");
    }
}

#[tokio::test]
async fn a_forwarded_problem_omits_the_received_headers() {
    let error = client(403, "set-cookie: a=1", "[1]").get_text().await.unwrap_err();
    let ClientError::Problem(problem) = error else { panic!("{error:?}") };
    assert_eq!(problem.json(), Some([1]));
    assert_eq!(problem.headers().unwrap()["set-cookie"], "a=1");
    assert!(!format!("{problem:?}").contains("a=1"));
    assert!(problem.into_response().headers().values().eq(["application/problem+json"]));
}

#[tokio::test]
async fn an_undeclared_redirect_is_followed_unless_it_leads_to_a_page() {
    for (location, expected) in
        [("location: /accept", Some("text/plain")), ("location: /login", None)]
    {
        let server =
            Running::start(Fixed { status: 302, headers: location, body: Vec::new() }).await;
        let text = ResponsesClient::new(&server.url()).unwrap().get_text().await;
        assert_eq!(text.ok().map(|body| body.text).as_deref(), expected);
    }
}

#[tokio::test]
async fn an_envelope_may_have_the_media_type_of_problem_details() {
    for (body, is_declared) in [(r#"{"message": "a", "request_id": "b"}"#, true), ("{}", false)] {
        let server = Fixed {
            status: 400,
            headers: "content-type: application/problem+json",
            body: body.into(),
        };
        let result = NexusClient::from(testing::client(server)).project_delete("a".into()).await;
        assert_eq!(matches!(result, Err(ClientError::Service(_))), is_declared, "{body}");
    }
}
