//! Writes the desk's set.

use doudou_rt::jobs::{Priority, TestWorker};
use doudou_rt::{Result, Server, db::Db};
use futures_util::StreamExt as _;

use crate::api::DeskServer;
use crate::app::{AGES, App, CHANGES, KEY, PASSWORD, at, notes, publish};
use crate::dao::{account, ticket};
use crate::svc::ChoresJobs;

/// The positions, ids and tokens that callers have kept. They are valid only in their set.
#[derive(serde::Serialize, serde::Deserialize)]
pub struct Held {
    pub position: String,
    pub last_event_id: String,
    pub job: String,
    pub access: String,
    pub refresh: String,
    pub ended: String,
    pub reset: String,
    pub key: String,
    pub key_without_scope: String,
}

/// Fills an empty database.
pub async fn write(db: &Db) -> Result<Held> {
    let mut app = App::start(db, "1.0.0").await?;
    app.fails_steps = true;
    let [one, two] = [1_u64, 2].map(|org| db.tenant(org));
    for (db, number, subject, body) in [
        (&one, 1, "Otter", "eats green urchins"),
        (&two, 1, "Otter", "visits école"),
        (&one, 2, "Walrus", "urchins green otter"),
    ] {
        db.insert(ticket::New { number, subject: subject.into(), body: body.into() }).await?;
    }

    // All is stored in 2020, so it is old and due by any clock.
    let then = at("2020-02-01T00:00:00Z");
    let worker = TestWorker::starting_at(app.worker(), db, then).await;
    // The first round of events is handled. A step of tenant 1 fails, and keeps its turn.
    publish(db, 1).await?;
    ChoresJobs::step(1, 1).later(&one).key(KEY).await?;
    assert_eq!(worker.run_due().await.len(), 3);
    let position = CHANGES.position(&two).await?;

    // The second round has become jobs that wait, and a reader of tenant 1 has seen it.
    publish(db, 2).await?;
    TestWorker::starting_at(app.subscription(), db, then).await.run_due().await;
    let service = DeskServer::new(app.clone(), app.sessions.clone());
    let server = Server::new(service).listen("127.0.0.1:0").bind().await?;
    let url = format!("http://{}", server.local_addr());
    let handle = server.handle();
    let server = tokio::spawn(server.serve(std::future::pending()));
    let client = reqwest::Client::builder().no_proxy().build()?;
    let last_event_id = id_of_second_event(&client, &url).await?;

    // The subscription hasn't seen the third round. Reading its events gives them their positions.
    publish(db, 3).await?;
    let events = CHANGES.stream_all(&db.all_tenants(), Some("since-0".into())).await?;
    assert_eq!(events.take(6).count().await, 6);
    assert_eq!(notes(db).await?, "a1, b1");

    for (org, number) in [(2_u64, 1), (1, 2), (2, 2), (1, 3), (2, 3)] {
        ChoresJobs::step(org, number).later(&db.tenant(org)).key(KEY).await?;
    }
    ChoresJobs::rank("low".into()).later(&one).priority(Priority::Low).await?;
    ChoresJobs::rank("normal".into()).later(&one).await?;
    ChoresJobs::rank("high".into()).later(&one).priority(Priority::High).await?;
    let far = at("2121-01-01T00:00:00Z");
    ChoresJobs::remind("unique".into()).later(&one).at(far).unique(KEY).await?;
    let job = ChoresJobs::remind("cancelled".into()).later(&one).await?.unwrap().to_string();
    ChoresJobs::report(1).schedule(&one, KEY, "0 12 29 2 *").zone("Asia/Tokyo").key(KEY).await?;
    ChoresJobs::report(2).schedule(&two, KEY, "0 12 29 2 *").key(KEY).await?;

    let password_hash = app.passwords.hash(PASSWORD).await?;
    let ada = db.insert(account::New { name: "ada".into(), password_hash }).await?;
    let login = client
        .post(format!("{url}/login"))
        .header("content-type", "application/x-www-form-urlencoded")
        .body(format!("name=ada&password={PASSWORD}"));
    login.send().await?.error_for_status()?;
    let tokens = app.sessions.renew(&app.sessions.start(&ada).await?.refresh_token).await?;
    let ended = app.sessions.start(&ada).await?;
    app.sessions.end(&ended.refresh_token).await?;
    let held = Held {
        position,
        last_event_id,
        job,
        access: tokens.access_token,
        refresh: tokens.refresh_token,
        ended: ended.access_token,
        reset: app.sessions.single_use(ada.id, "reset", AGES).await?,
        key: app.sessions.create_key(ada.id, "script", &["read"], AGES).await?,
        key_without_scope: app.sessions.create_key(ada.id, "other", &["write"], AGES).await?,
    };
    handle.shutdown();
    server.await??;
    Ok(held)
}

/// Reads the events of tenant 1 as a browser does, and returns the id of `a2`.
async fn id_of_second_event(client: &reqwest::Client, url: &str) -> Result<String> {
    let request = client.get(format!("{url}/orgs/1/changes")).header("last-event-id", "since-0");
    let mut response = request.send().await?;
    let mut text = String::new();
    while !(text.contains("\"a2\"") && text.ends_with("\n\n")) {
        text += str::from_utf8(&response.chunk().await?.unwrap())?;
    }
    let event = text.split("\n\n").find(|event| event.contains("\"a2\"")).unwrap();
    Ok(event.lines().find_map(|line| line.strip_prefix("id: ")).unwrap().to_owned())
}
