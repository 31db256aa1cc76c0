//! The recipes of the guides to accounts, jobs and rate limits on a bad day: two callers come at
//! once, and something that they need fails.

use std::time::Duration;

use bookshop::accounts::{self, Accounts as _, App, MailsWorker};
use bookshop::chores::{self, ChoresWorker, Guests as _};
use bookshop::dao::account;
use bookshop::domain::Account;
use bookshop::reports::{self, api::ReportsClient};
use doudou_rt::db::Backend;
use doudou_rt::http::Request;
use doudou_rt::jobs::TestWorker;
use doudou_rt::logins::{Passwords, Tokens};
use doudou_rt::{Context, Error, Result, testing};
use tokio::join;

use super::{context, databases, status};

const PASSWORD: &str = "correct-horse";
const HOUR: Duration = Duration::from_hours(1);

/// A service with the account `ada`. Its mail server is down until the folder of its mailbox exists.
struct Shop {
    app: App,
    ada: Account,
    home: tempfile::TempDir,
}

impl Shop {
    async fn on_each_database() -> Vec<Self> {
        let mut shops = Vec::new();
        for db in databases().await {
            let home = tempfile::tempdir().unwrap();
            let values = [("LOGIN_HASH_KIB", "8")];
            let app = App {
                passwords: Passwords::from_values(&db, account::PASSWORD_HASH, values).unwrap(),
                mailbox: home.path().join("server/mail.txt"),
                ..accounts::app(&db).unwrap()
            };
            app.post_accounts("ada".into(), PASSWORD.into()).await.unwrap();
            let ada = db.find(account::NAME.eq("ada")).await.unwrap().unwrap();
            shops.push(Self { app, ada, home });
        }
        shops
    }

    /// Runs `work` while the database refuses one kind of write to a table, as in `INSERT ON book`.
    async fn during_failure<T>(&self, write: &str, work: impl Future<Output = T>) -> T {
        let db = &self.app.db;
        let body = match db.backend() {
            Backend::Sqlite => "BEGIN SELECT RAISE(ABORT, 'outage'); END",
            Backend::Postgres => {
                let function = "CREATE FUNCTION outage() RETURNS trigger LANGUAGE plpgsql \
                                AS 'BEGIN RAISE EXCEPTION ''outage''; END'";
                db.execute(function, ()).await.unwrap();
                "EXECUTE FUNCTION outage()"
            }
            _ => "SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = 'outage'",
        };
        let create = format!("CREATE TRIGGER outage BEFORE {write} FOR EACH ROW {body}");
        db.execute(&create, ()).await.unwrap();
        let result = work.await;
        let is_postgres = db.backend() == Backend::Postgres;
        let end = if is_postgres { "DROP FUNCTION outage CASCADE" } else { "DROP TRIGGER outage" };
        db.execute(end, ()).await.unwrap();
        result
    }

    /// Runs `work` while a table can't be read.
    async fn without_table<T>(&self, table: &str, work: impl Future<Output = T>) -> T {
        self.app.db.execute(&format!("ALTER TABLE {table} RENAME TO away"), ()).await.unwrap();
        let result = work.await;
        self.app.db.execute(&format!("ALTER TABLE away RENAME TO {table}"), ()).await.unwrap();
        result
    }

    async fn start(&self) -> Tokens {
        self.app.sessions.start(&self.ada).await.unwrap()
    }

    async fn works(&self, session: &Tokens) -> bool {
        let client = testing::client(accounts::server(self.app.clone()));
        let client =
            accounts::api::AccountsClient::from(client).with_api_key(&session.access_token);
        client.get_me().await.is_ok()
    }

    async fn log_in(&self, password: &str) -> Result<Vec<String>> {
        Ok(self.app.post_login(call(), "ada".into(), password.into()).await?.set_cookie)
    }

    async fn count(&self, rows: &str) -> i64 {
        self.app.db.query(&format!("SELECT count(*) FROM {rows}"), ()).await.unwrap()[0]
    }
}

fn call() -> Context {
    context(Request::post("/"))
}

/// Returns a request of the browser that has got these cookies.
fn with_cookies(set_cookie: &[String]) -> Context {
    let pairs: Vec<_> = set_cookie.iter().map(|line| line.split(';').next().unwrap()).collect();
    context(Request::post("/").header("cookie", pairs.join("; ")))
}

/// Returns the statuses of two simultaneous calls, the lower one first.
async fn twice<T>(call: impl AsyncFn() -> Result<T>) -> [u16; 2] {
    let code = |result: Result<T>| result.map_or_else(|error| error.status().as_u16(), |_| 200);
    let (one, other) = join!(call(), call());
    let mut statuses = [code(one), code(other)];
    statuses.sort_unstable();
    statuses
}

const FAILED: [u16; 2] = [500, 500];

#[tokio::test]
async fn a_sign_up_creates_one_account() {
    for shop in Shop::on_each_database().await {
        let sign_up = async || shop.app.post_accounts("bo".into(), PASSWORD.into()).await;
        assert_eq!(shop.during_failure("INSERT ON account", twice(sign_up)).await, FAILED);
        assert_eq!(twice(sign_up).await, [200, 409]);
    }
}

#[tokio::test]
async fn a_login_a_renewal_and_a_logout_can_be_repeated() {
    for shop in Shop::on_each_database().await {
        let log_in = async || shop.log_in(PASSWORD).await;
        assert_eq!(shop.during_failure("INSERT ON doudou_logins", twice(log_in)).await, FAILED);
        assert_eq!(twice(log_in).await, [200, 200]);

        let cookies = log_in().await.unwrap();
        let renew = async || shop.app.post_renewal(with_cookies(&cookies)).await;
        assert_eq!(shop.during_failure("UPDATE ON doudou_logins", twice(renew)).await, FAILED);
        assert_eq!(twice(renew).await, [200, 200]);

        let log_out = async || shop.app.post_logout(with_cookies(&cookies)).await;
        assert_eq!(shop.during_failure("DELETE ON doudou_logins", twice(log_out)).await, FAILED);
        assert_eq!(twice(log_out).await, [200, 200]);
        assert_eq!(status(renew().await), 401);
    }
}

#[tokio::test]
async fn a_reset_link_goes_out_soon_after_a_mail_outage_and_at_most_five_times() {
    for shop in Shop::on_each_database().await {
        let Shop { app, home, .. } = &shop;
        let worker = TestWorker::new(MailsWorker::new(app.clone()), &app.db).await;
        let ask = async || app.post_reset("ada".into()).await;
        assert_eq!(twice(ask).await, [200, 200]);
        let attempts = worker.advance(Duration::from_secs(45)).await;
        assert!(attempts.len() > 5 && attempts.iter().all(|attempt| attempt.error.is_some()));

        std::fs::create_dir(home.path().join("server")).unwrap();
        worker.advance(Duration::from_mins(1)).await;
        assert_eq!(shop.count("doudou_logins WHERE kind = 'single-use'").await, 2);

        // Two instances share the work. The requests beyond the limit aren't kept for later.
        for name in ["ada"; 8].into_iter().chain(["nobody"]) {
            app.post_reset(name.into()).await.unwrap();
        }
        let other = TestWorker::new(MailsWorker::new(app.clone()), &app.db).await;
        join!(worker.run_due(), other.run_due());
        assert_eq!(shop.count("doudou_logins WHERE kind = 'single-use'").await, 5);
        assert_eq!(shop.count("doudou_jobs").await, 0);

        let token = std::fs::read_to_string(&app.mailbox).unwrap();
        app.post_password(token, "another-horse".into()).await.unwrap();
    }
}

#[tokio::test]
async fn a_reset_link_is_used_up_only_with_its_new_password() {
    for shop in Shop::on_each_database().await {
        let token = shop.app.sessions.single_use(shop.ada.id, "reset", HOUR).await.unwrap();
        let reset = async || shop.app.post_password(token.clone(), "another-horse".into()).await;
        assert_eq!(shop.during_failure("UPDATE ON account", twice(reset)).await, FAILED);
        assert_eq!(twice(reset).await, [200, 401]);
        shop.log_in("another-horse").await.unwrap();
    }
}

#[tokio::test]
async fn other_links_are_used_up_only_with_their_effect() {
    for shop in Shop::on_each_database().await {
        let App { db, sessions, .. } = &shop.app;
        let token = sessions.single_use(shop.ada.id, "confirm a@b.test", HOUR).await.unwrap();
        let confirm = async || {
            db.transaction(async |db| {
                let account = sessions.within(&db).redeem(&token, "confirm a@b.test").await?;
                Ok(db.patch(account.id, account::IS_ADMIN.set(true)).await?)
            })
            .await
        };
        assert_eq!(shop.during_failure("UPDATE ON account", twice(confirm)).await, FAILED);
        assert_eq!(twice(confirm).await, [200, 401]);

        let token = sessions.single_use(shop.ada.id, "login", HOUR).await.unwrap();
        let log_in = async || {
            db.transaction(async |db| {
                let sessions = sessions.within(&db);
                sessions.start(&sessions.redeem(&token, "login").await?).await
            })
            .await
        };
        assert_eq!(shop.during_failure("INSERT ON doudou_logins", twice(log_in)).await, FAILED);
        assert_eq!(twice(log_in).await, [200, 401]);
    }
}

#[tokio::test]
async fn one_device_stays_logged_in() {
    for shop in Shop::on_each_database().await {
        let old = shop.start().await;
        let log_in = async || shop.app.start_only_session(&shop.ada).await;
        assert_eq!(shop.during_failure("INSERT ON doudou_logins", twice(log_in)).await, FAILED);
        assert!(shop.works(&old).await);
        for _ in 0..20 {
            let (one, other) = join!(log_in(), log_in());
            assert_ne!(shop.works(&one.unwrap()).await, shop.works(&other.unwrap()).await);
        }
        assert!(!shop.works(&old).await);
    }
}

#[tokio::test]
async fn a_changed_password_keeps_only_the_session_of_its_last_change() {
    for shop in Shop::on_each_database().await {
        let App { db, passwords, sessions, .. } = &shop.app;
        let old = shop.start().await;
        let change = async || {
            passwords.verify(&call(), account::ID.eq(shop.ada.id), PASSWORD).await?;
            let hash = passwords.hash("another-horse").await?;
            db.transaction(async |db| {
                let account = db.patch(shop.ada.id, account::PASSWORD_HASH.set(hash)).await?;
                sessions.within(&db).start(&account).await
            })
            .await
        };
        assert_eq!(shop.during_failure("UPDATE ON account", twice(change)).await, FAILED);
        assert!(shop.works(&old).await);

        let (one, other) = join!(change(), change());
        let mut working = 0;
        for session in [one, other, Ok(old)].into_iter().flatten() {
            working += usize::from(shop.works(&session).await);
        }
        assert_eq!(working, 1, "{:?}", db.backend());
    }
}

#[tokio::test]
async fn a_logout_on_all_devices_a_block_and_a_deletion_end_every_session() {
    for mut shop in Shop::on_each_database().await {
        let id = shop.ada.id;
        let session = shop.start().await;
        let end_all = async || shop.app.sessions.end_all(id).await;
        assert_eq!(shop.during_failure("DELETE ON doudou_logins", twice(end_all)).await, FAILED);
        assert_eq!(twice(end_all).await, [200, 200]);
        assert!(!shop.works(&session).await);

        // An administrator stands for a blocked account.
        shop.app.sessions = shop.app.sessions.clone().with_check(|user| {
            if user.is_admin { Err(Error::forbidden("blocked")) } else { Ok(()) }
        });
        let session = shop.start().await;
        shop.app.db.patch(id, account::IS_ADMIN.set(true)).await.unwrap();
        assert!(!shop.without_table("account", shop.works(&session)).await);
        assert_eq!(twice(async || shop.log_in(PASSWORD).await).await, [403, 403]);
        shop.app.db.patch(id, account::IS_ADMIN.set(false)).await.unwrap();

        let delete = async || Ok(shop.app.db.delete::<Account>(id).await?);
        assert_eq!(shop.during_failure("DELETE ON doudou_logins", twice(delete)).await, FAILED);
        assert!(shop.works(&session).await);
        assert_eq!(twice(delete).await, [200, 404]);
        assert!(!shop.works(&session).await);
    }
}

#[tokio::test]
async fn a_guest_gets_one_welcome_and_is_removed_despite_failures() {
    for shop in Shop::on_each_database().await {
        let db = &shop.app.db;
        let chores = || chores::App { db: db.clone() };
        let one = TestWorker::new(ChoresWorker::new(chores()), db).await;
        let other = TestWorker::new(ChoresWorker::new(chores()), db).await;
        let successes = async |time| {
            let (one, other) = join!(one.advance(time), other.run_due());
            let runs = one.into_iter().chain(other);
            runs.filter(|run| run.kind.ends_with("send_welcome") && run.error.is_none()).count()
        };

        let sign_up = async || chores().post_guest("guest".into()).await;
        assert_eq!(shop.during_failure("INSERT ON doudou_jobs", twice(sign_up)).await, FAILED);
        assert_eq!(twice(sign_up).await, [200, 409]);
        assert_eq!(shop.without_table("account", successes(Duration::from_secs(10))).await, 0);
        assert_eq!(successes(Duration::from_mins(1)).await, 1);

        shop.during_failure("DELETE ON account", successes(25 * HOUR)).await;
        assert_eq!(shop.count("account").await, 2);
        successes(24 * HOUR).await;
        assert_eq!(shop.count("account").await, 1);
    }
}

#[tokio::test]
async fn a_failed_report_doesnt_use_up_the_hour() {
    for shop in Shop::on_each_database().await {
        let App { db, sessions, .. } = &shop.app;
        let token = shop.start().await.access_token;
        let key = sessions.create_key(shop.ada.id, "script", &[], HOUR).await.unwrap();
        let client = ReportsClient::from(testing::client(reports::server(db, sessions.clone())));
        let code = async |client: ReportsClient| {
            client
                .post_reports()
                .await
                .map_or_else(|error| error.status().unwrap().as_u16(), |_| 200)
        };
        let user = || client.clone().with_bearer(&token);
        assert_eq!(shop.without_table("book", code(user())).await, 500);
        let (one, other) = join!(code(user()), code(client.clone().with_api_key(&key)));
        assert_eq!([one.min(other), one.max(other)], [200, 429]);
    }
}
