//! Each kind of declared response on the wire, in the document, in the client and in the mock.

use doudou_http_tests::cases::responses::api::{
    OPENAPI, ResponsesClient, ResponsesMock, ResponsesServer,
};
use doudou_http_tests::cases::responses::svc::{
    Failure, File, Image, Item, Outcome, Responses, Text,
};
use doudou_rt::client::ClientError;
use doudou_rt::registry::StaticList;
use doudou_rt::{Download, Result, testing};
use futures_util::StreamExt;

use super::{Raw, declared};
use crate::agreement::Running;

const ITEM: Item = Item { code: 7 };

/// Returns the result with the requested index.
pub(super) struct Results(pub(super) Vec<Result<Outcome, Failure>>);

impl Responses for Results {
    async fn get_outcome(&self, case: u8) -> Result<Outcome, Failure> {
        self.0[usize::from(case)].clone()
    }

    async fn get_file(&self, case: u8) -> Result<File> {
        let content = |file| File::Content { digest: "d".into(), file };
        let endless = futures_util::stream::pending::<std::io::Result<&[u8]>>();
        Ok(match case {
            0 => content(Download::new("abcd")),
            1 => content(Download::stream(endless, None).with_content_type("application/zip")),
            2 => File::Progress([ITEM].into_iter().collect()),
            _ => File::Pending(ITEM),
        })
    }

    async fn get_text(&self) -> Result<Text> {
        Ok(Text { etag: Some("\"1\"".into()), text: "hé\n".into() })
    }

    async fn get_image(&self) -> Result<Image> {
        Ok(Image { content_type: "image/png".into(), data: "png".into() })
    }

    async fn get_choices(&self) -> Result<Vec<String>> {
        Ok(vec!["a".into()])
    }
}

fn strings(lines: &str) -> Vec<String> {
    lines.split(" | ").map(str::to_owned).collect()
}

#[tokio::test]
async fn every_variant_is_sent_as_declared_and_restored() {
    const COOKIES: &str = "a=1; Expires=Thu, 01 Jan 1970 00:00:00 GMT | b=2";
    const LINKS: &str = r#"</a?ids=1,2>; title="a\", b" | </b>"#;
    const CHALLENGES: &str = "Bearer realm=a, scope=b | Basic";
    let lists = Outcome::Lists { set_cookie: strings(COOKIES), link: strings(LINKS) };
    let created = Outcome::Created { location: "/7".into(), response: ITEM };
    let limited = r#"429 application/problem+json {"type":"about:blank","title":"Too Many Requests","status":429,"detail":"slow down","code":"Limited","limit":5}"#;
    #[rustfmt::skip]
    let rows = [
        (Ok(created), r#"201 application/vnd.item+json {"code":7}"#, Some(("location", "/7"))),
        (Ok(Outcome::Found(ITEM)), r#"200 application/json {"code":7}"#, None),
        (Ok(Outcome::Table("a,b".into())), "200 text/csv; charset=utf-8 a,b", None),
        (Ok(Outcome::Raw(b"ab".into())), "202 application/octet-stream ab", None),
        (Ok(lists.clone()), "204", Some(("set-cookie", COOKIES))),
        (Ok(lists), "204", Some(("link", LINKS))),
        (Ok(Outcome::Moved(307, "/text".into())), "307", Some(("location", "/text"))),
        (Ok(Outcome::Unchanged), "304", None),
        (Err(Failure::Other(501, "ab".into())), "501 application/octet-stream ab", None),
        (Err(Failure::Refused { status: 400, body: 1.into() }), "400 application/json 1", None),
        (Err(Failure::Refused { status: 418, body: 1.into() }), "418 application/json 1", None),
        (Err(Failure::Gone), "404", None),
        (Err(Failure::Explained(r#"{"code":7}"#.into())), r#"404 text/plain; charset=utf-8 {"code":7}"#, None),
        (Err(Failure::Replaced(ITEM)), r#"404 application/json {"code":7}"#, None),
        (Err(Failure::Unknown { www_authenticate: strings(CHALLENGES) }), "401", Some(("www-authenticate", CHALLENGES))),
        (Err(Failure::Conflict(ITEM)), r#"409 application/problem+json {"code":7}"#, None),
        (Err(Failure::Limited { retry_after: 0, limit: 5 }), limited, Some(("retry-after", "0"))),
    ];
    let service = ResponsesServer::new(Results(rows.iter().map(|row| row.0.clone()).collect()));
    let server = Running::start(service.clone()).await;
    let clients = [
        ResponsesClient::new(&server.url()).unwrap(),
        ResponsesClient::discover(server.url().parse::<StaticList>().unwrap()).unwrap(),
        testing::client(service).into(),
    ];
    for (case, (result, line, header)) in (0..).zip(rows) {
        let raw = Raw::of(server.raw("GET", &format!("/outcome?case={case}"))).await;
        let raw = raw.documented(OPENAPI, "get /outcome");
        assert_eq!(raw.line(), line);
        if let Some((name, lines)) = header {
            assert_eq!(raw.header(name), lines);
        }
        for client in &clients {
            let found = client.get_outcome(case).await;
            let found = found.inspect_err(|error| assert_eq!(error.status().unwrap(), raw.status));
            assert_eq!(found.map_err(declared), result);
        }
    }
    let invalid = Raw::of(server.raw("GET", "/outcome")).await.documented(OPENAPI, "get /outcome");
    assert!(invalid.line().starts_with("400 application/problem+json"));
}

#[tokio::test]
async fn a_response_that_cannot_be_sent_as_declared_is_a_500() {
    let results = vec![
        Ok(Outcome::Moved(200, "/".into())),
        Ok(Outcome::Moved(302, "/\r\nx: y".into())),
        Ok(Outcome::Lists { set_cookie: Vec::new(), link: strings("</a>, </b>") }),
        Err(Failure::Other(200, "".into())),
        Err(Failure::Unknown { www_authenticate: strings("a\nb") }),
    ];
    let client =
        ResponsesClient::from(testing::client(ResponsesServer::new(Results(results.clone()))));
    for (case, result) in (0..).zip(results) {
        let found = client.get_outcome(case).await;
        assert!(
            matches!(found, Err(ClientError::Problem(problem)) if problem.status == 500),
            "{result:?}"
        );
    }
}

#[tokio::test]
async fn structs_send_text_and_bytes() {
    let server = Running::start(ResponsesServer::new(Results(Vec::new()))).await;
    let raw = Raw::of(server.raw("GET", "/text")).await.documented(OPENAPI, "get /text");
    assert_eq!([raw.line(), raw.header("etag")], ["200 text/plain; charset=utf-8 hé\n", "\"1\""]);
    assert_eq!(Raw::of(server.raw("GET", "/image")).await.line(), "200 image/png png");
    let client = ResponsesClient::new(&server.url()).unwrap();
    assert_eq!(client.get_text().await.unwrap().text, "hé\n");
    assert_eq!(client.get_image().await.unwrap().data, "png");
    assert_eq!(client.get_choices().await.unwrap(), ["a"]);
}

#[tokio::test]
async fn only_the_variants_with_streams_are_streamed() {
    let server = Running::start(ResponsesServer::new(Results(Vec::new()))).await;
    let raw = Raw::of(server.raw("GET", "/file?case=0").header("range", "bytes=1-2")).await;
    assert_eq!(raw.documented(OPENAPI, "get /file").line(), "206 application/x-tar bc");
    let client = ResponsesClient::new(&server.url()).unwrap();
    let Ok(File::Content { digest, file }) = client.get_file(0).await else { panic!() };
    assert_eq!((&*digest, file.bytes().await.unwrap()), ("d", "abcd".into()));
    let Ok(File::Content { file: endless, .. }) = client.get_file(1).await else { panic!() };
    assert_eq!(endless.content_type(), "application/zip");
    let Ok(File::Progress(mut events)) = client.get_file(2).await else { panic!() };
    assert_eq!(events.next().await.unwrap().unwrap(), ITEM);
    assert!(matches!(client.get_file(3).await, Ok(File::Pending(ITEM))));
}

#[tokio::test]
async fn the_mock_returns_the_first_variant() {
    let client =
        ResponsesClient::from(testing::client(ResponsesServer::new(ResponsesMock::new().unwrap())));
    let outcome = client.get_outcome(0).await;
    assert!(matches!(outcome, Ok(Outcome::Created { location, .. }) if location == "/items/7"));
    let file = client.get_file(0).await;
    assert!(
        matches!(file, Ok(File::Content { file, .. }) if file.content_type() == "application/x-tar")
    );
    assert!(!client.get_text().await.unwrap().text.is_empty());
    assert_eq!(client.get_image().await.unwrap().content_type, "image/example");
    client.get_choices().await.unwrap();
}
