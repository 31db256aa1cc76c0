//! `#[jobs]`, and its worker in a server. The package `tests/orm` tests the engine on each database.

mod page;

use std::sync::{Arc, Mutex};
use std::time::{Duration, SystemTime};

use doudou_rt::db::{Db, Tables};
use doudou_rt::jobs::{Attempt, GiveUp, Job, Run, Snooze, TestWorker};
use doudou_rt::{Body, Config, Description, Response, Result, ServeError, Server, Service, http};
use tokio::sync::Notify;

#[derive(Debug, thiserror::Error)]
#[error("the mail was refused")]
struct Refused(#[from] GiveUp);

#[doudou_rt::jobs(name = "shop")]
trait Chores {
    /// Its parameters have the names of variables in the generated code.
    async fn note(&self, jobs: String, r#type: Option<f64>, attempt: Attempt) -> Result<()>;

    #[job(attempts = 2, backoff = "1h", timeout = "1h", concurrency = 1, name = "log_in")]
    async fn sign_in(&self, user: String, password: String) -> Result<()> {
        Err(format!("<b>{user}</b> can't use {password}").into())
    }

    async fn mail(&self) -> Result<(), Refused> {
        Err(GiveUp::new("no such address").into())
    }

    #[schedule("0 3 * * *", zone = "Asia/Shanghai", missed = "last")]
    async fn nightly(&self, db: Db, attempt: Attempt) -> Result<()> {
        db.execute("INSERT INTO nights VALUES (?)", (attempt.number(),)).await?;
        if attempt.number() == 1 { Err("not yet".into()) } else { Ok(()) }
    }

    async fn slow(&self) -> Result<()>;

    #[cfg(any())]
    async fn absent(&self, value: Missing) -> Result<()>;
}

#[derive(Clone, Default)]
struct App {
    notes: Arc<Mutex<Vec<String>>>,
    has_begun: Arc<Notify>,
    may_end: Arc<Notify>,
}

impl Chores for App {
    async fn note(&self, text: String, number: Option<f64>, attempt: Attempt) -> Result<()> {
        assert_eq!(attempt.request_id(), attempt.id());
        self.notes.lock().unwrap().push(format!("{text} {number:?}"));
        Ok(())
    }

    async fn slow(&self) -> Result<()> {
        self.has_begun.notify_one();
        self.may_end.notified().await;
        self.notes.lock().unwrap().push("slow".into());
        Ok(())
    }
}

#[derive(Clone)]
struct Nothing;

impl Service for Nothing {
    fn descriptions() -> impl Iterator<Item = Description> {
        std::iter::empty()
    }

    fn route(_: &http::Method, _: &str) -> Option<usize> {
        None
    }

    async fn call(self, _: http::Request<Body>) -> Response {
        Response::default()
    }
}

const HOUR: Duration = Duration::from_hours(1);

async fn database() -> Db {
    let db = Db::test_on("sqlite::memory:", Tables::new(&[]).with_jobs()).await;
    db.execute("CREATE TABLE nights (attempt integer)", ()).await.unwrap();
    db
}

fn config(grace_timeout: Duration) -> Config {
    Config {
        host: "127.0.0.1".into(),
        port: 0,
        manage_enable: true,
        grace_timeout,
        ..Config::default()
    }
}

fn lines(runs: Vec<Run>) -> Vec<String> {
    runs.into_iter().map(|run| format!("{}: {}", run.kind, run.error.unwrap_or_default())).collect()
}

#[doudou_rt::jobs(name = "shop")]
trait Payments {
    #[job(attempts = 1, per_key = 2, on_failure = "alert")]
    async fn pay(&self, order: u32, waits: bool) -> Result<()> {
        Err(if waits { Snooze::Delay(HOUR).into() } else { format!("order {order}").into() })
    }

    #[job(keep = "2h")]
    async fn alert(&self, order: u32, attempt: Attempt) -> Result<()> {
        assert_eq!(attempt.failure(), Some(&*format!("order {order}")));
        Ok(())
    }
}

impl Payments for App {}

#[tokio::test]
async fn a_method_has_a_limit_per_key_a_snooze_and_a_hook() {
    let db = database().await;
    let jobs = TestWorker::new(PaymentsWorker::new(App::default()), &db).await;
    PaymentsJobs::pay(1, true).later(&db).key("ada").await.unwrap();
    jobs.run_due().await;
    PaymentsJobs::pay(2, false).later(&db).key("ada").await.unwrap();
    assert_eq!(
        lines(jobs.advance(HOUR).await),
        ["shop.pay: order 2", "shop.alert: ", "shop.pay: "]
    );
    assert_eq!(db.query::<u32>("SELECT count(*) FROM doudou_jobs", ()).await.unwrap(), [3]);
}

#[tokio::test]
async fn the_attributes_and_parameters_of_a_method_take_effect() {
    let db = database().await;
    let app = App::default();
    let worker = ChoresWorker::new(app.clone());
    let jobs = TestWorker::starting_at(worker, &db, SystemTime::UNIX_EPOCH).await;
    ChoresJobs::note("a".into(), Some(0.1)).later(&db).await.unwrap();
    ChoresJobs::sign_in("ada".into(), "x".into()).later(&db).await.unwrap();
    ChoresJobs::mail().later(&db).await.unwrap();
    let refused = "shop.log_in: <b>ada</b> can't use x";
    let first = ["shop.note: ", refused, "shop.mail: the mail was refused: no such address"];
    assert_eq!(lines(jobs.advance(HOUR / 2).await), first);
    assert_eq!(lines(jobs.advance(18 * HOUR).await), [refused]);
    assert_eq!(lines(jobs.advance(HOUR).await), ["shop.nightly: not yet", "shop.nightly: "]);
    assert_eq!(db.query::<u32>("SELECT attempt FROM nights", ()).await.unwrap(), [2]);
    assert_eq!(*app.notes.lock().unwrap(), ["a Some(0.1)"]);
}

#[tokio::test]
async fn the_jobs_of_other_versions_are_read_by_the_names_of_their_arguments() {
    let db = database().await;
    let app = App::default();
    let jobs =
        TestWorker::starting_at(ChoresWorker::new(app.clone()), &db, SystemTime::UNIX_EPOCH).await;
    for payload in [r#"{"jobs": "old", "gone": 1}"#, r#"{"jobs": 1}"#, "{}"] {
        let payload: serde_json::Value = payload.parse().unwrap();
        Job::new("shop.note", &payload).later(&db).await.unwrap();
    }
    let runs = lines(jobs.run_due().await);
    assert!(
        runs[1].contains("the argument `jobs`") && runs[2].contains("`jobs` is missing"),
        "{runs:?}"
    );
    assert_eq!(*app.notes.lock().unwrap(), ["old None"]);

    // This is the stored format, which later releases must read.
    ChoresJobs::note("é".into(), None).later(&db).await.unwrap();
    let sql = "SELECT kind, format, payload, context FROM doudou_jobs WHERE attempts = 0";
    let stored: Vec<(String, u8, String, String)> = db.query(sql, ()).await.unwrap();
    assert_eq!(
        stored,
        [("shop.note".into(), 1, r#"{"jobs":"é","type":null}"#.into(), "{}".into())]
    );
}

#[tokio::test]
async fn an_argument_that_could_not_be_read_back_is_refused() {
    #[doudou_rt::jobs]
    trait Sums {
        async fn add(&self, amount: f64) -> Result<()>;
    }
    let error = SumsJobs::add(f64::NAN).later(&database().await).await.unwrap_err();
    assert!(error.to_string().contains("`amount` of the job `doudou-rt.add`"), "{error}");
}

#[tokio::test]
async fn a_mistake_fails_the_start() {
    #[doudou_rt::jobs]
    trait Wrong {
        #[schedule("0 3 * * *", zone = "Berlin")]
        async fn night(&self) -> Result<()> {
            Ok(())
        }
    }
    impl Wrong for App {}
    let db = database().await;
    let app = App::default();
    let server = || {
        Server::new(Nothing).config(config(HOUR)).jobs(ChoresWorker::new(app.clone()), db.clone())
    };
    for (server, text) in [
        (server().jobs(WrongWorker::new(app.clone()), db.clone()), "`Berlin` is not a time zone"),
        (server().jobs(ChoresWorker::new(app.clone()), db.clone()), "a worker is added twice"),
    ] {
        let error = server.bind().await.unwrap_err();
        assert!(
            matches!(error, ServeError::Jobs(_)) && format!("{error:?}").contains(text),
            "{error:?}"
        );
    }
}

#[tokio::test]
async fn a_shutdown_waits_for_running_jobs_before_its_hooks() {
    for (grace, notes, stored) in [(HOUR, &["slow", "hook"][..], 0), (Duration::ZERO, &["hook"], 1)]
    {
        let db = database().await;
        let app = App::default();
        let hook = Arc::clone(&app.notes);
        let server = Server::new(Nothing)
            .config(config(grace))
            .jobs(ChoresWorker::new(app.clone()), db.clone())
            .on_shutdown(async move { hook.lock().unwrap().push("hook".into()) });
        let server = server.bind().await.unwrap();
        let handle = server.handle();
        ChoresJobs::slow().later(&db).await.unwrap();
        let finish = async {
            handle.stopping().await;
            if !grace.is_zero() {
                // Without jobs, the server would have ended by then.
                tokio::time::sleep(Duration::from_millis(200)).await;
                app.may_end.notify_one();
            }
        };
        tokio::join!(server.serve(app.has_begun.notified()), finish).0.unwrap();
        assert_eq!(*app.notes.lock().unwrap(), notes);
        let sql = "SELECT count(*) FROM doudou_jobs WHERE kind = 'shop.slow' AND lease IS NULL";
        assert_eq!(db.query::<u8>(sql, ()).await.unwrap(), [stored]);
    }
}

#[tokio::test]
async fn an_ignored_argument_is_reported_once() {
    let log = crate::log::Log::collect(tracing::Level::WARN);
    let db = database().await;
    let jobs = TestWorker::new(PaymentsWorker::new(App::default()), &db).await;
    let newer = serde_json::json!({ "order": 1, "waits": false, "coupon": "hunter2", "tip": null });
    // Neither an undecodable job nor a hook reads all of its arguments.
    for payload in [&newer, &newer, &serde_json::json!({ "order": "one", "waits": false })] {
        Job::new("shop.pay", payload).later(&db).await.unwrap();
    }
    jobs.run_due().await;
    let warnings = log.of("doudou_rt::jobs::arguments");
    assert!(warnings.len() == 1 && warnings[0]["argument"] == "coupon", "{warnings:?}");
    assert!(!log.text().contains("hunter2"));
}
