//! The implementation of the service and its jobs.

use std::sync::{Arc, Mutex};
use std::time::{Duration, SystemTime};

use chrono::{DateTime, Utc};
use doudou_rt::jobs::{Attempt, Worker};
use doudou_rt::logins::{Passwords, Sessions};
use doudou_rt::topics::{Topic, subscribe};
use doudou_rt::{Context, EventStream, Result, db::Db};
use tokio::time::sleep;

use crate::dao::{self, account, note};
use crate::domain::Account;
use crate::form::Form;
use crate::svc::{Change, Chores, ChoresJobs, ChoresWorker, Desk};

pub const YEAR: Duration = Duration::from_secs(365 * 86_400);
pub(crate) const AGES: Duration = YEAR.saturating_mul(200);
pub const CHANGES: Topic<Change> = Topic::new("desk.changes").keep(AGES);
/// Both tenants use it as the key of events and jobs, as a unique key, and as the name of a schedule.
pub const KEY: &str = "Kunde é/7";
pub const PASSWORD: &str = "only-for-this-fixture-é";

#[derive(Clone)]
pub struct App {
    db: Db,
    pub(crate) passwords: Passwords<Account>,
    pub sessions: Sessions<Account>,
    /// Whether the job `step` fails, which leaves it stored with an attempt.
    pub(crate) fails_steps: bool,
    /// A line for each call and job that has run.
    pub runs: Arc<Mutex<Vec<String>>>,
}

impl App {
    pub async fn start(db: &Db, version: &str) -> Result<Self> {
        db.release(dao::TABLES, "desk", version).await?;
        let all = db.all_tenants();
        let times = [
            ("SESSION_ACCESS_LIFETIME", "1000000h"),
            ("SESSION_IDLE_TIMEOUT", "1500000h"),
            ("SESSION_LIFETIME", "1500000h"),
        ];
        let sessions = Sessions::from_values(
            &all,
            "desk",
            |row: &Account| (row.id, &row.password_hash),
            times,
        )?;
        let passwords = Passwords::from_env(&all, account::PASSWORD_HASH)?;
        Ok(Self { db: db.clone(), passwords, sessions, fails_steps: false, runs: Arc::default() })
    }

    pub(crate) fn subscription(&self) -> Worker {
        let db = self.db.clone();
        let open = move |after| {
            let db = db.all_tenants();
            async move { CHANGES.stream_all(&db, after).await }
        };
        subscribe("desk.notes", open, ChoresJobs::record).from_oldest().into()
    }

    pub fn worker(&self) -> Worker {
        self.subscription().and(ChoresWorker::new(self.clone()))
    }

    /// Returns the rest of each run that begins with `prefix`.
    pub fn runs_of(&self, prefix: &str) -> Vec<String> {
        let runs = self.runs.lock().unwrap();
        runs.iter().filter_map(|run| Some(run.strip_prefix(prefix)?.trim().to_owned())).collect()
    }

    fn log(&self, run: String) -> Result<()> {
        self.runs.lock().unwrap().push(run);
        Ok(())
    }
}

impl Desk for App {
    async fn log_in(&self, call: Context, name: String, password: String) -> Result<String> {
        Ok(self.passwords.verify(&call, account::NAME.eq(name), &password).await?.name)
    }

    async fn me(&self, call: Context<Account>) -> Result<String> {
        Ok(call.into_principal().name)
    }

    async fn watch(&self, org: u64, last_event_id: Option<String>) -> Result<EventStream<Change>> {
        CHANGES.stream(&self.db.tenant(org), KEY, last_event_id).await
    }

    async fn echo(&self, form: Form) -> Result<Form> {
        self.log(format!("echo {form:?}"))?;
        Ok(form)
    }
}

impl Chores for App {
    async fn record(&self, db: Db, change: Change) -> Result<()> {
        db.tenant(change.org)
            .insert(note::New { ticket_id: change.org, text: change.text })
            .await?;
        Ok(())
    }

    async fn step(&self, org: u64, number: u32) -> Result<()> {
        if self.fails_steps {
            Err(std::io::Error::other("not today"))?;
        }
        // Steps that ran side by side would end in the opposite order.
        sleep(Duration::from_millis(100) * (4 - number)).await;
        self.log(format!("step {org} {number}"))
    }

    async fn rank(&self, text: String) -> Result<()> {
        self.log(format!("rank {text}"))
    }

    async fn remind(&self, text: String) -> Result<()> {
        self.log(format!("remind {text}"))
    }

    async fn report(&self, attempt: Attempt, org: u64) -> Result<()> {
        let tick = DateTime::<Utc>::from(attempt.tick().unwrap());
        self.log(format!("report {org} {}", tick.format("%F %R")))
    }
}

pub fn at(time: &str) -> SystemTime {
    time.parse::<DateTime<Utc>>().unwrap().into()
}

/// Publishes an event for each tenant: `a1` and `b1` in round 1.
pub async fn publish(db: &Db, round: u32) -> Result<()> {
    for (org, letter) in [(1_u64, 'a'), (2, 'b')] {
        let change = Change { org, text: format!("{letter}{round}") };
        CHANGES.publish(&db.tenant(org), KEY, &change).await?;
    }
    Ok(())
}

/// Returns the events that the subscription has handled, by tenant: `a1 a2, b1 b2`.
pub async fn notes(db: &Db) -> Result<String> {
    let rows = db.all_tenants().list(note::all().sort(note::ID.asc())).await?;
    let of = |org| {
        let texts: Vec<_> =
            rows.iter().filter(|row| row.org_id == org).map(|row| &*row.text).collect();
        texts.join(" ")
    };
    Ok(format!("{}, {}", of(1), of(2)))
}
