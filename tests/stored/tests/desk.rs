//! Tenants stay apart, readers and the subscription resume without a gap or a repeat, each job and
//! tick runs once and in order, and the credentials and the gRPC numbers stay valid.

use std::collections::BTreeSet;
use std::time::Duration;

use desk::api::DeskServer;
use desk::dao::note;
use desk::dao::ticket::{self, search::WORDS};
use desk::domain::Ticket;
use desk::svc::{Change, ChoresJobs};
use desk::{App, CHANGES, Held, KEY, PASSWORD, YEAR, at, notes};
use doudou_rt::db::{Db, Tenant};
use doudou_rt::jobs::{self, TestWorker};
use doudou_rt::{Config, EventStream, Result, Server};
use doudou_test_support::program::WAIT_TIMEOUT;
use futures_util::StreamExt as _;
use reqwest::{Client, RequestBuilder};

use crate::sets::{Database, Restored, Set, path, read, sets};
use crate::wait::until;

const ALL_NOTES: &str = "a1 a2 a3 a4, b1 b2 b3 b4";

on_each_set!("desk");

async fn check(set: &Set, restored: &Restored) -> Result<()> {
    let held: Held = serde_json::from_str(&read(&set.file("json")))?;

    // The next version starts.
    let db = restored.connect(&[]).await?;
    let app = App::start(&db, "1.1.0").await?;
    check_rows(&db).await?;
    check_events(&db, &held).await?;
    add_jobs(&db, &held).await?;

    let server = Server::new(DeskServer::new(app.clone(), app.sessions.clone()))
        .config(Config::default())
        .listen("127.0.0.1:0")
        .jobs(app.worker(), db.clone())
        .bind()
        .await?;
    let url = format!("http://{}", server.local_addr());
    let handle = server.handle();
    let server = tokio::spawn(server.serve(std::future::pending()));
    check_logins(&url, &app, &held).await?;
    check_grpc(&url, &app).await?;
    until(ALL_NOTES.to_owned(), async || notes(&db).await.unwrap()).await;
    until(13, async || ["step", "rank", "remind"].map(|job| app.runs_of(job)).concat().len()).await;
    handle.shutdown();
    server.await??;
    check_runs(&db, &app, &["other"]).await?;
    db.close().await;

    // The recorded version starts again.
    let db = restored.connect(&[]).await?;
    let mut recorded = App::start(&db, "1.0.0").await?;
    recorded.runs = app.runs;
    check_later_jobs(&db, &recorded).await?;
    db.close().await;
    Ok(())
}

async fn check_rows(db: &Db) -> Result<()> {
    let [one, two] = [1_u64, 2].map(|org| db.tenant(org));
    assert_eq!([one.count(ticket::all()).await?, two.count(ticket::all()).await?], [2, 1]);
    assert!(two.get::<Ticket>(1).await.is_err(), "another tenant's ticket can be read");
    let foreign = two.insert(note::New { ticket_id: 1, text: "x".into() }).await;
    assert!(foreign.is_err(), "another tenant's ticket takes a note");
    let new = || ticket::New { number: 2, subject: "Narwhal".into(), body: "dives".into() };
    assert!(one.insert(new()).await.is_err(), "a tenant's number can be used twice");

    let search = async |db: &Db<Tenant>, text: &str| {
        let tickets = db.list(WORDS.matches(text).sort(ticket::ID.asc())).await.unwrap();
        tickets.iter().map(|ticket| ticket.id).collect::<Vec<_>>()
    };
    assert_eq!(search(&one, "otter").await, [1, 3]);
    assert_eq!(search(&two, "otter").await, [2]);
    assert_eq!(search(&two, "école").await, [2]);
    assert_eq!(search(&one, "\"green urchins\"").await, [1]);

    // The index follows new writes.
    let id = two.insert(new()).await?.id;
    one.patch(3, [ticket::BODY.set("meets narwhal")]).await?;
    assert_eq!(search(&two, "narwhal").await, [id]);
    assert_eq!(search(&one, "narwhal").await, [3]);
    assert_eq!(search(&one, "otter").await, [1]);
    Ok(())
}

async fn check_events(db: &Db, held: &Held) -> Result<()> {
    let [one, two] = [1_u64, 2].map(|org| db.tenant(org));
    desk::publish(db, 4).await?;
    for (tenant, after, wanted) in [
        (&one, "since-0", "a1 a2 a3 a4"),
        (&two, "since-0", "b1 b2 b3 b4"),
        (&one, held.last_event_id.as_str(), "a3 a4"),
        (&two, held.position.as_str(), "b2 b3 b4"),
    ] {
        assert_events(CHANGES.stream(tenant, KEY, Some(after.to_owned())).await?, wanted).await;
    }
    let all = CHANGES.stream_all(&db.all_tenants(), Some("since-0".to_owned())).await?;
    assert_events(all, "a1 b1 a2 b2 a3 b3 a4 b4").await;
    Ok(())
}

/// Reads a stream up to the last wanted event.
async fn assert_events(mut stream: EventStream<Change>, wanted: &str) {
    let mut found: Vec<String> = Vec::new();
    while !found.last().is_some_and(|last| wanted.ends_with(last)) {
        let Ok(Some(change)) = tokio::time::timeout(WAIT_TIMEOUT, stream.next()).await else {
            break;
        };
        found.push(change.unwrap().text);
    }
    assert_eq!(found.join(" "), wanted);
}

/// Adds jobs that meet the stored keys and priorities, and cancels a stored one.
async fn add_jobs(db: &Db, held: &Held) -> Result<()> {
    let [one, two] = [1_u64, 2].map(|org| db.tenant(org));
    ChoresJobs::step(1, 4).later(&one).key(KEY).await?;
    ChoresJobs::step(2, 4).later(&two).key(KEY).await?;
    ChoresJobs::rank("new".into()).later(&one).await?;
    assert_eq!(ChoresJobs::remind("duplicate".into()).later(&one).unique(KEY).await?, None);
    assert!(ChoresJobs::remind("other".into()).later(&two).unique(KEY).await?.is_some());
    assert!(!jobs::cancel(&two, &held.job).await?, "another tenant cancels the job");
    assert!(jobs::cancel(&one, &held.job).await?);
    Ok(())
}

async fn check_runs(db: &Db, app: &App, reminders: &[&str]) -> Result<()> {
    assert_eq!(notes(db).await?, ALL_NOTES);
    assert_eq!([app.runs_of("step 1"), app.runs_of("step 2")], [["1", "2", "3", "4"]; 2]);
    assert_eq!(app.runs_of("rank"), ["high", "normal", "new", "low"]);
    assert_eq!(app.runs_of("remind"), reminders);
    Ok(())
}

/// Moves the clock to 2120, so that the ticks don't depend on today's date.
async fn check_later_jobs(db: &Db, app: &App) -> Result<()> {
    let worker = TestWorker::starting_at(app.worker(), db, at("2120-01-01T00:00:00Z")).await;
    // If the job of a schedule's last tick hasn't run yet, the next ticks wait up to 10 minutes.
    worker.advance(Duration::from_hours(1)).await;
    check_runs(db, app, &["other"]).await?;

    ChoresJobs::report(2).unschedule(&db.tenant(2_u64), KEY).await?;
    worker.advance(2 * YEAR).await;
    check_runs(db, app, &["other", "unique"]).await?;
    for (org, last_year, time) in [(1, 2120, "03:00"), (2, 2116, "12:00")] {
        let leap_years = (2020..=last_year).step_by(4).filter(|year| *year != 2100);
        let ticks: Vec<_> = leap_years.map(|year| format!("{year}-02-29 {time}")).collect();
        assert_eq!(app.runs_of(&format!("report {org}")), ticks);
    }
    Ok(())
}

/// Returns the body of a success, or else the status.
async fn outcome(request: RequestBuilder) -> String {
    let response = request.send().await.unwrap();
    if response.status().is_success() {
        response.json().await.unwrap()
    } else {
        response.status().as_str().to_owned()
    }
}

async fn check_logins(url: &str, app: &App, held: &Held) -> Result<()> {
    let client = Client::builder().no_proxy().build()?;
    let log_in = |password: &str| {
        let request = client.post(format!("{url}/login"));
        let request = request.header("content-type", "application/x-www-form-urlencoded");
        outcome(request.body(format!("name=ada&password={password}")))
    };
    let me = || client.get(format!("{url}/me"));
    assert_eq!(log_in(PASSWORD).await, "ada");
    assert_eq!(log_in("something-else").await, "401");

    assert_eq!(outcome(me().bearer_auth(&held.access)).await, "ada");
    let cookie = format!("__Host-session={}", held.access);
    assert_eq!(outcome(me().header("cookie", cookie)).await, "ada");
    assert_eq!(outcome(me().bearer_auth(&held.ended)).await, "401");

    assert_eq!(outcome(me().header("x-api-key", &held.key)).await, "ada");
    assert_eq!(outcome(me().header("x-api-key", &held.key_without_scope)).await, "403");
    let keys = app.sessions.keys(1).await?;
    let script = keys.iter().find(|key| key.name == "script").unwrap();
    app.sessions.revoke_key(1, &script.id).await?;
    assert_eq!(outcome(me().header("x-api-key", &held.key)).await, "401");

    let renewed = app.sessions.renew(&held.refresh).await?;
    assert_eq!(outcome(me().bearer_auth(&renewed.access_token)).await, "ada");
    assert_eq!(app.sessions.redeem(&held.reset, "reset").await?.name, "ada");
    app.sessions.end_all(1).await?;
    assert_eq!(outcome(me().bearer_auth(&held.access)).await, "401");
    Ok(())
}

/// Calls as a gRPC client that was made from a set's `desk.proto`.
async fn check_grpc(url: &str, app: &App) -> Result<()> {
    let fields: [&[u8]; 7] = [
        b"\x0a\x02Hi",
        b"\x18\x03",
        b"\x22\x02\x08\x3c",
        b"\x2a\x03\x01\xac\x02",
        b"\x30\x00",
        b"\x38\xfe\xff\xff\xff\xff\xff\xff\xff\xff\x01",
        b"\x42\x05\x12\x03555",
    ];
    let size = u8::try_from(fields.concat().len())?;
    let head = [0, 0, 0, 0, size + 2, 0x0a, size];
    let client = Client::builder().no_proxy().http2_prior_knowledge().build()?;
    let request = client
        .post(format!("{url}/desk.v1.DeskService/Echo"))
        .header("content-type", "application/grpc")
        .header("te", "trailers")
        .body([&head[..], &fields.concat()].concat());
    let answer = request.send().await?.bytes().await?;

    let form = "Form { contact: Phone(\"555\"), balance: -2, floor: Some(0), marks: [1, 300], \
                due: 1970-01-01T00:01:00Z, level: High, subject: \"Hi\" }";
    assert_eq!(app.runs_of("echo"), [form]);
    // The fields may come in any order.
    let has = |field: &[u8]| answer.windows(field.len()).any(|bytes| bytes == field);
    assert!(answer.starts_with(&head) && fields.into_iter().all(has), "{answer:?}");
    Ok(())
}

/// Returns the declarations that callers depend on, each with its message, enum or service.
fn declarations(proto: &str) -> BTreeSet<String> {
    let mut owner = "";
    let mut found = BTreeSet::new();
    for line in proto.lines() {
        // Without comments, options and bodies.
        let line = line.split("//").next().unwrap().split([';', '[', '{']).next().unwrap().trim();
        match line.split_once(' ') {
            Some(("message" | "enum" | "service", name)) => owner = name,
            Some(("import" | "option", _)) | None => {}
            Some(_) => _ = found.insert(format!("{owner}: {line}")),
        }
    }
    found
}

/// The build keeps the package's file up to date, which began as that of the oldest set.
#[test]
fn the_build_keeps_the_numbers_of_each_proto_file() {
    let built = declarations(&read(&path("programs/desk/proto/desk/v1/desk.proto")));
    for set in sets("desk", Database::Sqlite) {
        let stored = declarations(&read(&set.folder.join("desk.proto")));
        assert!(stored.contains("Form: Contact contact = 8"), "{stored:?}");
        let lost: Vec<_> = stored.difference(&built).collect();
        assert!(lost.is_empty(), "{:?}: {lost:?}", set.release);
    }
}
