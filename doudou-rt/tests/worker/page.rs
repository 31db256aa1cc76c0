//! The management page and the metrics.

use std::future::pending;
use std::time::Duration;

use doudou_rt::client::outbox;
use doudou_rt::db::Db;
use doudou_rt::jobs::{Job, Worker};
use doudou_rt::{Error, Server, http, testing};
use serde_json::{Value, json};

use crate::worker::{App, ChoresJobs, ChoresWorker, HOUR, Nothing, config, database};

struct Pages {
    client: reqwest::Client,
    url: String,
}

impl Pages {
    async fn serve(worker: impl Into<Worker>, db: &Db) -> Self {
        let server = Server::new(Nothing).config(config(HOUR));
        let server = server.jobs(worker, db.clone()).bind().await.unwrap();
        let url = format!("http://{}/go-doudou/", server.local_addr());
        tokio::spawn(server.serve(pending()));
        let client = reqwest::Client::builder()
            .no_proxy()
            .redirect(reqwest::redirect::Policy::none())
            .build()
            .unwrap();
        Self { client, url }
    }

    async fn text(&self, path: &str) -> String {
        self.client.get(format!("{}{path}", self.url)).send().await.unwrap().text().await.unwrap()
    }

    async fn post(&self, path: &str, headers: &[(&str, &str)]) -> u16 {
        let request = self.client.post(format!("{}jobs/{path}", self.url));
        let request =
            headers.iter().fold(request, |request, (name, value)| request.header(*name, *value));
        request.send().await.unwrap().status().as_u16()
    }

    /// Waits until the value at a pointer into the JSON page has this text, and returns the page.
    async fn until(&self, pointer: &str, expected: &str) -> Value {
        for _ in 0..6000 {
            let page =
                self.text("jobs.json").await.parse::<Value>().unwrap()["databases"][0].take();
            let found = page.pointer(pointer).unwrap_or(&Value::Null).to_string();
            if found == expected {
                return page;
            }
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        panic!("{pointer} is not {expected}: {}", self.text("jobs.json").await);
    }
}

#[tokio::test]
async fn an_operator_sees_retries_and_cancels_jobs() {
    let db = database().await;
    let pages = Pages::serve(ChoresWorker::new(App::default()), &db).await;
    let origin = pages.url.replace("/go-doudou/", "");

    let id = ChoresJobs::sign_in("ada".into(), "hunter2".into()).later(&db).await.unwrap().unwrap();
    pages.until("/waiting/0/errors/0/attempt", "1").await;
    let retry = format!("{id}/retry");
    let cancel = format!("{id}/cancel");
    assert_eq!(pages.post(&retry, &[("origin", &origin), ("accept", "text/html")]).await, 303);
    pages.until("/failed/0/attempts", "2").await;
    let foreign = Job::new("other.job", &"its own secret").later(&db);
    foreign.at(std::time::SystemTime::now() - HOUR).await.unwrap();
    ChoresJobs::slow().later(&db).await.unwrap();
    let page = pages.until("/running/0/kind", "\"shop.slow\"").await;
    assert_eq!(page["failed"][0]["arguments"], r#"{"password":"***","user":"ada"}"#);
    assert_eq!(page["failed"][0]["errors"][1]["error"], "<b>ada</b> can't use ***");
    assert!(page["schedules"][0]["nextTick"].as_str().unwrap().ends_with("T19:00:00Z"), "{page}");
    let html = pages.text("jobs").await;
    assert!(html.contains("&lt;b&gt;ada") && html.contains("other.job"), "{html}");
    assert!(!html.contains("hunter2") && !html.contains("own secret"), "{html}");
    assert!(!pages.text("jobs?kind=shop.slow").await.contains(&id));
    assert!(pages.text("").await.contains("href=\"jobs\""));

    assert_eq!(page["errors"][0]["jobs"], 1);
    let mut overview = String::new();
    for _ in 0..1200 {
        overview = pages.text("").await;
        if overview.contains("other.job</b> is late") {
            break;
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    assert!(overview.contains("is late") && overview.contains("&lt;b&gt;ada"), "{overview}");

    let metrics = pages.text("prometheus").await;
    let value = |series: &str| {
        let line = metrics.lines().find_map(|line| line.strip_prefix(series));
        line.unwrap_or_else(|| panic!("{series} in {metrics}")).trim().parse::<f64>().unwrap()
    };
    assert_eq!(value(r#"job_stored{kind="shop.log_in",state="failed"}"#), 1.0);
    assert_eq!(value(r#"job_stored{kind="shop.mail",state="due"}"#), 0.0);
    assert!(value(r#"job_oldest_due_seconds{kind="other.job"}"#) > 3000.0);
    assert!(value(r#"job_attempts_total{kind="shop.log_in",outcome="failed"}"#) >= 1.0);

    for header in
        [("sec-fetch-site", "cross-site"), ("origin", "null"), ("origin", "http://a.test")]
    {
        assert_eq!(pages.post(&cancel, &[header]).await, 403);
    }
    assert!(pages.text(&format!("jobs/{cancel}")).await.contains("405"));
    assert_eq!(pages.post("failed/retry?kind=shop.log_in", &[]).await, 200);
    pages.until("/failed/0", "null").await;
    assert_eq!((pages.post(&cancel, &[]).await, pages.post(&cancel, &[]).await), (200, 404));

    ChoresJobs::mail().later(&db).await.unwrap();
    pages.until("/failed/0/kind", "\"shop.mail\"").await;
    assert_eq!(pages.post("failed/cancel?kind=shop.mail", &[]).await, 200);
    pages.until("/failed/0", "null").await;
}

#[tokio::test]
async fn the_arguments_of_a_stored_call_are_redacted() {
    let db = database().await;
    let (client, delivery) = outbox("shop.accounts", testing::client(Nothing));
    let pages = Pages::serve(delivery, &db).await;
    let post = || client.request(http::Method::POST).literal("/users");
    for request in [
        post().json(&json!({ "user": { "name": "ada", "password": "hunter2" } })),
        post().form("name", "ada").form("password", "hunter2"),
        post().query("name", "ada").query("token", "hunter2"),
        post().query("name", "ada").text_body("password=hunter2"),
    ] {
        request.send_empty::<Error>().later(&db).delay(HOUR).await.unwrap();
    }
    let page = pages.until("/kinds/0/delayed", "4").await.to_string();
    assert_eq!(page.matches(r#"\"ada\""#).count(), 4, "{page}");
    // The second text is the last body in base64.
    assert!(!page.contains("hunter2") && !page.contains("cGFzc3dvcmQ9aHVudGVyMg"), "{page}");
}

#[tokio::test]
async fn an_operator_pauses_a_method_and_cancels_the_jobs_of_a_key() {
    let db = database().await;
    let pages = Pages::serve(ChoresWorker::new(App::default()), &db).await;
    assert_eq!(pages.post("all/pause?kind=shop.typo", &[]).await, 404);
    assert_eq!(pages.post("all/pause?kind=shop.log_in", &[]).await, 200);
    for key in ["ada", "bob"] {
        // The page reads only the start of this password.
        ChoresJobs::sign_in(key.into(), "hunter2 ".repeat(999)).later(&db).key(key).await.unwrap();
    }
    ChoresJobs::mail().schedule(&db, "<i>", "@yearly").await.unwrap();
    assert_eq!(
        pages.until("/kinds/0/paused", "true").await["scheduled"][0]["schedule"]["name"],
        "<i>"
    );
    let html = pages.text("jobs").await;
    assert!(
        html.contains("Resume")
            && html.contains("…</code>")
            && !html.contains("hunter2")
            && !html.contains("<i>"),
        "{html}"
    );
    assert_eq!(pages.post("waiting/cancel?kind=shop.log_in&kye=ada", &[]).await, 400);
    assert_eq!(pages.post("waiting/cancel?kind=shop.log_in&key=ada", &[]).await, 200);
    assert_eq!(pages.post("all/resume?kind=shop.log_in", &[]).await, 200);
    let page = pages.until("/waiting/0/errors/0/attempt", "1").await;
    assert!(page["waiting"][0]["key"] == "bob" && page["waiting"][1].is_null(), "{page}");
    assert!(pages.text("prometheus").await.contains("job_oldest_retried_seconds{"));
}

#[tokio::test]
async fn a_key_is_selected_within_its_tenant() {
    let db = database().await;
    let pages = Pages::serve(ChoresWorker::new(App::default()), &db).await;
    let mut ids = Vec::new();
    for tenant in [1, 2] {
        let job = Job::new("other", &()).later(&db.tenant(tenant)).key(7);
        ids.extend(job.await.unwrap());
    }
    assert_eq!(pages.post("waiting/cancel?kind=other&tenant=1", &[]).await, 400);
    assert_eq!(pages.post("waiting/cancel?kind=other&tenant=1&key=7", &[]).await, 200);
    let sql = "SELECT id FROM doudou_jobs WHERE kind = 'other'";
    assert_eq!(db.query::<String>(sql, ()).await.unwrap(), ids[1..]);
}
