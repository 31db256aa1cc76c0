//! The migration under way goes on and ends, no step repeats, and each job and call runs once.

use std::time::Duration;

use doudou_rt::db::Db;
use doudou_rt::jobs::TestWorker;
use doudou_rt::{Config, Result, Server};
use doudou_test_support::mysql_server::free_port;
use serde_json::Value;
use shop::api::ShopServer;
use shop::dao::{book, sale};
use shop::domain::Book;
use shop::svc::{ChoresJobs, ChoresWorker};
use shop::{App, CENTURY, at, first, first_dao, parcel};

use crate::sets::{Restored, Set, path, read};
use crate::wait::until;

const DOMAIN: &str = "programs/shop/src/domain.rs";

on_each_set!("shop");

async fn check(set: &Set, restored: &Restored) -> Result<()> {
    let token = read(&set.folder.join("shop.jwt"));
    let token = token.trim();
    assert_eq!(shop::tokens()?.verify(token).await?, shop::claims());

    // The next version starts.
    let db = restored.connect(&[]).await?;
    let app = App::start(&db, "2.1.0").await?;
    check_rows(&db).await?;
    check_versions(restored).await?;
    check_bridge(&db).await?;
    check_server(&db, &app, token).await?;
    check_later_jobs(&db, &app).await;
    db.close().await;

    // Both recorded versions start again.
    let db = restored.connect(&[]).await?;
    db.release(first_dao::TABLES, "shop", "1.0.0").await?;
    App::start(&db, "2.0.0").await?;
    check_rows(&db).await?;
    check_bridge(&db).await?;
    db.close().await;

    // The rename and the backfill end.
    restored.ddl(&path(DOMAIN), "sync --ignore-versions").await.ended(0);
    restored.ddl(&path(DOMAIN), "check").await.ended(0);
    let db = restored.connect(&[]).await?;
    App::start(&db, "2.1.0").await?;
    check_rows(&db).await?;
    assert!(db.get::<first::Book>(1).await.is_err(), "the old column remains");
    let id = db.insert(book::New { title: "Kim".into(), cents: 1, letters: 3 }).await?.id;
    db.patch(id, [book::CENTS.set(2)]).await?;
    db.close().await;
    Ok(())
}

async fn check_rows(db: &Db) -> Result<()> {
    // A step that ran again would have raised the first price.
    assert_eq!(db.list(book::ID.le(3).sort(book::ID.asc())).await?, shop::books());

    let stored = db.list(sale::all().with_deleted().sort(sale::ID.asc())).await?;
    assert_eq!(stored, shop::sales());
    for (found, wanted) in stored.iter().zip(shop::sales()) {
        assert_eq!(found.total.to_string(), wanted.total.to_string());
        // Arguments must be spelt as the stored values are.
        let filter = sale::TOKEN
            .eq(wanted.token)
            .and(sale::STAGE.eq(wanted.stage))
            .and(sale::TOTAL.eq(wanted.total))
            .and(sale::MADE_AT.eq(wanted.made_at))
            .and(sale::TOOK.eq(wanted.took))
            .and(sale::ADDRESS.eq(wanted.address));
        assert_eq!(db.count(filter).await?, u64::from(wanted.deleted_at.is_none()));
    }
    Ok(())
}

async fn check_versions(restored: &Restored) -> Result<()> {
    restored.ddl(&path(DOMAIN), "versions").await.ended(0).prints("1.0.0").prints("2.0.0");

    // A change would also wait for 2.0.0 if its record couldn't be read.
    let plan = restored.ddl(&path(DOMAIN), "plan --format json").await;
    let plan: Value = serde_json::from_str(&plan.out)?;
    let pending = plan["pending"].as_array().unwrap().iter();
    let awaited: String = pending
        .filter(|change| change["table"] == "book")
        .map(|change| change["waits_for"].to_string())
        .collect();
    assert!(awaited.contains("1.0.0") && !awaited.contains("2.0.0"), "{plan:#}");
    Ok(())
}

/// Checks that the triggers show each version's writes to the other.
async fn check_bridge(db: &Db) -> Result<()> {
    let price = async |id: u64| db.get::<first::Book>(id).await.unwrap().price;
    let cents_and_letters = async |id: u64| {
        let book = db.get::<Book>(id).await.unwrap();
        (book.cents, book.letters)
    };
    assert_eq!(price(1).await, 1001);

    let id = db.insert(first_dao::book::New { title: "Beloved".into(), price: 70 }).await?.id;
    assert_eq!(cents_and_letters(id).await, (70, 7));
    db.patch(id, [first_dao::book::PRICE.set(71)]).await?;
    assert_eq!(cents_and_letters(id).await, (71, 7));
    db.patch(id, [book::CENTS.set(72)]).await?;
    assert_eq!(price(id).await, 72);

    let id = db.insert(book::New { title: "Kim".into(), cents: 73, letters: 3 }).await?.id;
    assert_eq!(price(id).await, 73);
    db.execute("INSERT INTO book (title, price, cents) VALUES ('Ada', 74, 74)", ()).await?;
    assert_eq!(cents_and_letters(id + 1).await, (74, 3));
    Ok(())
}

/// Replays the recorded answer, and lets a real worker run the jobs and calls that are due.
async fn check_server(db: &Db, app: &App, token: &str) -> Result<()> {
    let address = format!("127.0.0.1:{}", free_port());
    let url = format!("http://{address}");
    let (_, deliveries) = shop::calls(&url, token)?;
    let server = Server::new(ShopServer::new(app.clone(), shop::tokens()?))
        .config(Config { manage_enable: true, ..Config::default() })
        .listen(address)
        .jobs(ChoresWorker::new(app.clone()), db.clone())
        .jobs(deliveries, db.clone())
        .bind()
        .await?;
    let handle = server.handle();
    let server = tokio::spawn(server.serve(std::future::pending()));

    let replay = shop::pay(&url, token, 500).await?;
    assert_eq!(replay.status(), 200);
    assert_eq!(replay.headers()["content-type"], "application/json");
    assert_eq!(replay.headers()["idempotent-replayed"], "true");
    assert_eq!(replay.text().await?, "\"500 ¢ for order 1, paid during `write`\"");
    assert_eq!(shop::pay(&url, token, 501).await?.status(), 422);
    let duplicate = ChoresJobs::remind("duplicate".into()).later(db).unique("Kunde é 7").await?;
    assert_eq!(duplicate, None);

    // Only the two reminders aren't due.
    let unfinished = async || {
        let jobs = listed(&url, &["waiting", "running"]).await;
        jobs.iter().map(|job| job["kind"].as_str().unwrap().to_owned()).collect::<Vec<_>>()
    };
    until(vec!["case-stored-work.remind".to_owned(); 2], unfinished).await;
    let [failed] = &listed(&url, &["failed"]).await[..] else { panic!("not one failed job") };
    assert_eq!(failed["kind"], "case-stored-work.mail");
    assert_eq!(failed["attempts"], 1);
    assert!(failed["arguments"].to_string().contains("nobody"), "{failed}");
    assert!(failed["errors"].to_string().contains("the address is invalid"), "{failed}");

    handle.shutdown();
    Ok(server.await??)
}

/// Returns the jobs in these states, from the management page.
async fn listed(url: &str, states: &[&str]) -> Vec<Value> {
    let client = reqwest::Client::builder().no_proxy().build().unwrap();
    let response = client.get(format!("{url}/go-doudou/jobs.json")).send().await.unwrap();
    let page: Value = response.json().await.unwrap();
    let mut jobs = Vec::new();
    for database in page["databases"].as_array().unwrap() {
        for state in states {
            jobs.extend(database[state].as_array().into_iter().flatten().cloned());
        }
    }
    jobs
}

/// Moves the clock to 2120, so that the ticks don't depend on today's date.
async fn check_later_jobs(db: &Db, app: &App) {
    const SECOND: Duration = Duration::from_secs(1);
    let delayed_until = at("2020-02-29T02:00:00Z") + CENTURY;
    let worker = ChoresWorker::new(app.clone());
    let jobs = TestWorker::starting_at(worker, db, delayed_until - SECOND).await;
    jobs.run_due().await;

    // The stored call of `pay` had arrived before, so it doesn't run.
    let mut wanted = vec![
        format!("pack {} {:?}", u64::MAX, parcel()),
        "restock Ulysses".to_owned(),
        format!("ship north 1/é [\"a&b\", \"c\"] 4 {:?}", parcel()),
        "tick 2020-02-29 attempt 2".to_owned(),
    ];
    let leap_years = (2024..2120).step_by(4).filter(|year| *year != 2100);
    wanted.extend(leap_years.map(|year| format!("tick {year}-02-29 attempt 1")));
    assert_eq!(app.take_runs(), wanted);

    jobs.advance(SECOND).await;
    assert_eq!(app.take_runs(), ["remind delayed"]);
    jobs.advance(Duration::from_hours(400 * 24)).await;
    assert_eq!(app.take_runs(), ["remind unique", "tick 2120-02-29 attempt 1"]);
}
