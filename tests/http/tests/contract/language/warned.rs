//! A warning at run time names its method, appears once, and spares correct requests.

use std::sync::{Arc, Mutex};

use doudou_rt::client::{Client, ClientError};
use doudou_rt::http::Method;
use tracing::span::{Attributes, Id, Record};
use tracing::{Event, Level, Metadata};

use super::generated::warned::api::{WarnedClient, WarnedServer};
use super::generated::warned::svc::Warned;

struct Defaults;

impl Warned for Defaults {}

/// Collects the warnings of this thread.
#[derive(Clone, Default)]
struct Warnings(Arc<Mutex<Vec<String>>>);

impl tracing::Subscriber for Warnings {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        *metadata.level() == Level::WARN
    }
    fn event(&self, event: &Event<'_>) {
        self.0.lock().unwrap().push(format!("{event:?}"));
    }
    fn new_span(&self, _: &Attributes<'_>) -> Id {
        Id::from_u64(1)
    }
    fn record(&self, _: &Id, _: &Record<'_>) {}
    fn record_follows_from(&self, _: &Id, _: &Id) {}
    fn enter(&self, _: &Id) {}
    fn exit(&self, _: &Id) {}
}

impl Warnings {
    /// Asserts that the only new warning has this text, or that there is none if it is empty.
    #[track_caller]
    fn expect(&self, expected: &str, case: &str) {
        let found = std::mem::take(&mut *self.0.lock().unwrap());
        assert_eq!(found.len(), usize::from(!expected.is_empty()), "{case}: {found:?}");
        assert!(
            found.concat().contains(expected) && !found.concat().contains("private"),
            "{case}: {found:?}"
        );
    }
}

fn parts(heads: &[&str]) -> String {
    let parts = heads.iter().enumerate().map(|(number, head)| {
        format!("--b\r\nContent-Disposition: form-data; name={head}\r\n\r\nprivate{number}\r\n")
    });
    parts.collect::<String>() + "--b--"
}

/// Sends a GET, or a POST if there is a body.
async fn send(client: &Client, target: &str, body: &str) -> Result<(), ClientError> {
    let media_type = match body.as_bytes() {
        [b'{' | b'[', ..] => "application/json",
        [b'-', ..] => "multipart/form-data; boundary=b",
        _ => "application/x-www-form-urlencoded",
    };
    let request = match body {
        "" => client.request(Method::GET).literal(target),
        _ => client.request(Method::POST).literal(target).text_body(body).media_type(media_type),
    };
    request.send_empty::<doudou_rt::Error>().await
}

#[tokio::test]
async fn different_values_for_one_parameter_are_refused() {
    let client = doudou_rt::testing::client(WarnedServer::new(Defaults));
    let assert_refused = |result: Result<(), ClientError>, name: &str| {
        let Err(ClientError::Problem(problem)) = result else { panic!("{name}: {result:?}") };
        let detail = problem.detail.unwrap_or_default();
        let expected = format!("`{name}`: it takes one value");
        assert!(problem.status == 400 && detail.contains(&expected), "{name}: {detail}");
    };
    for (target, body, name) in [
        ("/books?size=1&size=", "", "size"),
        ("/books?Lng=1&Lng=2", "", "Lng"),
        ("/kept?limit=1&limit=2", "", "limit"),
        ("/choices?id=1", "id=2", "id"),
        ("/photos", &parts(&["caption", "caption"]), "caption"),
        ("/photos?title=other", &parts(&["title"]), "title"),
        ("/users", "nick_name=a&nick_name=b", "nick_name"),
    ] {
        assert_refused(send(&client, target, body).await, name);
    }
    let request =
        client.request(Method::POST).literal("/choices").header("shop", "a").header("shop", "b");
    assert_refused(request.send_empty::<doudou_rt::Error>().await, "shop");
}

#[tokio::test]
async fn the_name_of_a_file_cannot_leave_its_folder() {
    let client = doudou_rt::testing::client(WarnedServer::new(Defaults));
    for name in ["..%2Fprivate", "%2Fetc%2Fpasswd", "a%2F..%2F..%2Fb", "..%5Cprivate"] {
        let refusal = send(&client, &format!("/files/{name}"), "").await.unwrap_err();
        assert_eq!(refusal.status().unwrap(), 400, "{name}");
        send(&client, &format!("/links/{name}"), "").await.unwrap();
    }
}

#[tokio::test]
async fn only_a_probable_mistake_is_reported() {
    // With a single subscriber, the thread that first reaches an event decides for all threads.
    let _second = tracing::Dispatch::new(tracing::subscriber::NoSubscriber::new());
    let warnings = Warnings::default();
    let _guard = tracing::subscriber::set_default(warnings.clone());
    let client = doudou_rt::testing::client(WarnedServer::new(Defaults));
    for (target, body, expected) in [
        ("/books?lang=a&site=b&max_price=1&Author=c&authors=d", "", ""),
        ("/books?autor=private", "", "`get_books` ignored `autor`, and got no `author`"),
        ("/books?szie=1", "", "`// doudou: keep szie`"),
        ("/books?size=&size=1&size=1", "", ""),
        ("/kept?autor=a&id=1&id=2&page=1&page=2", "", ""),
        ("/kept?auhtor=a", "", "`get_kept` ignored `auhtor`"),
        ("/choices?id=1", "id=1&agree=false&agree=on&ids=1&ids=2", ""),
        ("/photos", &parts(&["submit", "caption"]), ""),
        ("/photos", &parts(&["captoin"]), "`upload` ignored `captoin`"),
        ("/photos", &parts(&["file; filename=a"]), "`file`, and got no `photo`"),
        ("/photos?title=private0", &parts(&["title"]), ""),
        ("/users", r#"{"nickname": "a", "address2": "b", "nickName": null}"#, ""),
        ("/users", r#"{"nickName": "a", "nick_name": "a"}"#, ""),
        (
            "/users",
            r#"{"nickName": "private"}"#,
            "`add_user` ignored `nickName`, and got no `nick_name`",
        ),
        ("/users", "nick_name=a&nick_name=a", ""),
        ("/events", r#"[{"kind": "Noted", "Comment": "a"}]"#, ""),
        ("/events", r#"[{"kind": "Joined", "nik_name": "a"}]"#, "`add_events` ignored `nik_name`"),
        ("/refunds", r#"[{"amount": 5, "reason": "a"}, {"note": "a"}]"#, ""),
        ("/refunds", r#"[{"amuont": 5}]"#, "ignored `amuont`, and got no `amount`"),
        ("/files/1..2", "", ""),
        ("/files/%2FYQ%3D%3D/owner", "", ""),
        ("/users/a%2F..%2Fb", "", ""),
    ] {
        for _ in 0..2 {
            send(&client, target, body).await.unwrap();
        }
        warnings.expect(expected, &format!("{target} {body}"));
    }
    for (name, second, expected) in [("shop", "a", ""), ("via", "b", "take a `Vec<String>`")] {
        let request =
            client.request(Method::POST).literal("/choices").header(name, "a").header(name, second);
        request.send_empty::<doudou_rt::Error>().await.unwrap();
        warnings.expect(expected, second);
    }
    let client = WarnedClient::from(client);
    for _ in 0..2 {
        client.get_user("me".into()).await.unwrap();
        client.get_file("all".into()).await.unwrap();
    }
    warnings.expect("runs `get_files` instead of `get_file`", "another route");
}
