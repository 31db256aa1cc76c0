//! A credential belongs to one row of one table, and reaches only what it was made for.

use std::time::Duration;

use bookshop::dao::{account, book};
use bookshop::domain::{Account, Book};
use doudou_rt::db::Db;
use doudou_rt::logins::Sessions;
use doudou_rt::{Authenticate, Caller, Credentials, Result};
use doudou_rt::{Error, KeyPlace, Route, Scheme, codec, http::Request};
use doudou_test_support::numbers::Numbers;
use doudou_test_support::{mysql_server, postgres_server};
use serde_json::json;

use super::{databases, new_account, status};
use crate::tokens::hooks::statuses;

const HOUR: Duration = Duration::from_hours(1);
const KEY: Scheme = Scheme::ApiKey { place: KeyPlace::Header, name: "x-key" };
static ANY: Route = Route::new("any", "GET", "/").secured(&[KEY], &[]);

fn of_accounts(db: &Db) -> Sessions<Account> {
    Sessions::from_values(db, "shop", |row: &Account| (row.id, &row.password_hash), []).unwrap()
}

async fn opens(sessions: &impl Authenticate, route: &'static Route, key: &str) -> u16 {
    let parts = Request::get("/").header("x-key", key).body(()).unwrap().into_parts().0;
    let refusal = codec::admit(sessions, route, &parts).await.err();
    refusal.map_or(200, |refusal| refusal.into_response().status().into())
}

#[tokio::test]
async fn two_tables_share_no_credential() {
    for db in databases().await {
        let accounts = of_accounts(&db);
        let books = Sessions::from_values(&db, "books", |row: &Book| (row.id, &row.title), []);
        let books = books.unwrap();
        let id = new_account(&db, "", "").await;
        let key = accounts.create_key(id, "a", &[], HOUR).await.unwrap();
        let tokens = accounts.start(&db.get(id).await.unwrap()).await.unwrap();
        assert_eq!(db.insert(book::New { title: String::new(), price: 1 }).await.unwrap().id, id);
        assert_eq!(opens(&books, &ANY, &key).await, 401);
        assert_eq!(statuses(&books, &tokens.access_token).await[0], 401);
        assert!(books.keys(id).await.unwrap().is_empty());
        assert_eq!(opens(&accounts, &ANY, &key).await, 200);
    }
}

/// Takes its roles from the account's name, whatever `Sessions` says.
struct ByName(Sessions<Account>);

impl Authenticate for ByName {
    type Principal = Account;

    async fn authenticate(&self, sent: Credentials<'_>, caller: &Caller<'_>) -> Result<Account> {
        self.0.authenticate(sent, caller).await
    }

    fn has_role(&self, account: &Account, role: &str) -> bool {
        account.name == role
    }

    fn has_scope(&self, _: &Account, _: &str) -> bool {
        true
    }
}

#[tokio::test]
async fn a_wrapper_decides_the_roles_but_cannot_widen_a_key() {
    static SCOPED: Route = Route::new("scoped", "GET", "/").secured(&[KEY], &[]).scoped(&["read"]);
    for db in databases().await {
        let sessions = of_accounts(&db).with_roles(|account, _| account.name == "guest");
        let wrapper = ByName(sessions.clone());
        for (name, expected) in [("staff", 200), ("guest", 403)] {
            let id = new_account(&db, name, "").await;
            let tokens = sessions.start(&db.get(id).await.unwrap()).await.unwrap();
            assert_eq!(statuses(&wrapper, &tokens.access_token).await, [200, expected, 200]);
            let key = sessions.create_key(id, "a", &["write"], HOUR).await.unwrap();
            assert_eq!(opens(&wrapper, &SCOPED, &key).await, 403);
        }
    }
}

/// The model: a key works until the ORM deletes its row, or gives its id to a new one.
#[tokio::test]
async fn a_key_survives_random_changes_of_its_row_but_not_the_reuse_of_its_id() {
    for db in databases().await {
        let sessions = of_accounts(&db);
        let mut numbers = Numbers(3);
        let id = new_account(&db, "first", "first").await;
        let mut keys = Vec::<(String, bool)>::new();
        for step in 0..120 {
            let text = format!("text {step}");
            let changed =
                Account { id, name: text.clone(), password_hash: text.clone(), is_admin: false };
            match numbers.next(8) {
                0 | 1 => keys.push((sessions.create_key(id, "a", &[], HOUR).await.unwrap(), true)),
                2 => _ = db.patch(id, account::PASSWORD_HASH.set(text)).await.unwrap(),
                3 => db.update(&changed).await.unwrap(),
                4 => {
                    _ = db.update_where(account::ID.eq(id), account::NAME.set(text)).await.unwrap()
                }
                5 => {
                    let sql = "UPDATE account SET name = ?, password_hash = ?";
                    db.execute(sql, (&*text, &*text)).await.unwrap();
                }
                6 => {
                    db.execute("DELETE FROM account", ()).await.unwrap();
                    db.insert(&changed).await.unwrap();
                    keys.iter_mut().for_each(|key| key.1 = false);
                }
                _ => {
                    db.delete::<Account>(id).await.unwrap();
                    db.insert_many([&changed]).await.unwrap();
                    keys.iter_mut().for_each(|key| key.1 = false);
                }
            }
            if numbers.next(3) == 0 {
                let listed = sessions.keys(id).await.unwrap().len();
                assert_eq!(listed, keys.iter().filter(|key| key.1).count(), "step {step}");
                for (key, works) in keys.iter().rev().take(4) {
                    assert_eq!(opens(&sessions, &ANY, key).await == 200, *works, "step {step}");
                }
            }
        }
    }
}

async fn details(db: &Db) -> Vec<serde_json::Value> {
    let sql = "SELECT detail FROM doudou_logins WHERE kind = 'api-key'";
    let all: Vec<String> = db.query(sql, ()).await.unwrap();
    all.iter().map(|text| serde_json::from_str(text).unwrap()).collect()
}

/// 0.1.11 stored digests of an account's unique values as `marks`, and 0.1.13 renamed that member to
/// `digests` when those values changed.
#[tokio::test]
async fn a_key_with_stored_digests_opens_its_account() {
    for db in databases().await {
        let sessions = of_accounts(&db);
        let id = new_account(&db, "ada", "salted").await;
        let key = sessions.create_key(id, "a", &[], HOUR).await.unwrap();
        let created = details(&db).await.remove(0);
        for member in ["marks", "digests"] {
            // Under an unknown tag, only the digest of the password proves the key's table.
            let digests = json!({"": created["marks"][""], "name": "other"});
            let stored = json!({"name": "a", "scopes": [], "table": "earlier", member: digests});
            let sql = "UPDATE doudou_logins SET detail = ? WHERE kind = 'api-key'";
            db.execute(sql, (stored.to_string(),)).await.unwrap();
            assert_eq!(opens(&sessions, &ANY, &key).await, 200, "{member}");
        }
    }
}

#[tokio::test]
async fn a_key_outlasts_the_rename_of_its_table_if_its_account_has_a_password() {
    let db = Db::test(bookshop::dao::TABLES).await;
    let sessions = of_accounts(&db);
    for (hash, expected) in [("salted", 200), ("", 401)] {
        db.execute("DELETE FROM doudou_logins", ()).await.unwrap();
        let id = new_account(&db, hash, hash).await;
        let key = sessions.create_key(id, "a", &[], HOUR).await.unwrap();
        let sql = "UPDATE doudou_logins SET detail = json_set(detail, '$.table', 'earlier')";
        db.execute(sql, ()).await.unwrap();
        assert_eq!(opens(&sessions, &ANY, &key).await, expected);
    }
}

#[tokio::test]
async fn a_change_of_an_account_does_not_keep_others_from_logging_in() {
    // SQLite has one writer at a time.
    for db in databases().await.into_iter().skip(1) {
        let sessions = of_accounts(&db);
        let ada = new_account(&db, "ada", "a").await;
        let eve = new_account(&db, "eve", "e").await;
        let change = db.transaction(async |inside| {
            let row: Account = inside.patch(ada, account::NAME.set("ida")).await?;
            inside.update(&Account { is_admin: true, ..row }).await?;
            let sessions = sessions.clone();
            let issue = tokio::spawn(async move { sessions.single_use(eve, "a", HOUR).await });
            Ok::<_, Error>(tokio::time::timeout(Duration::from_secs(20), issue).await)
        });
        assert_eq!(status(change.await.unwrap().expect("a gap is locked").unwrap()), 200);
    }
}

#[tokio::test]
async fn a_new_account_without_a_password_inherits_no_session() {
    for db in databases().await {
        let sessions = of_accounts(&db);
        let old: Account = db.get(new_account(&db, "ada", "").await).await.unwrap();
        let token = sessions.start(&old).await.unwrap().access_token;
        db.execute("DELETE FROM account", ()).await.unwrap();
        db.insert_returning_key(&Account { name: "eve".into(), ..old }).await.unwrap();
        assert_eq!(statuses(&sessions, &token).await[0], 401);
    }
}

#[tokio::test]
async fn accounts_can_be_written_without_the_table_of_logins() {
    for db in databases().await {
        let _sessions = of_accounts(&db);
        db.execute("DROP TABLE doudou_logins", ()).await.unwrap();
        let id = new_account(&db, "ada", "").await;
        let rename = db.transaction(async |db| db.patch(id, account::NAME.set("eve")).await);
        assert_eq!(rename.await.unwrap().name, "eve");
    }
}

#[tokio::test]
async fn a_write_of_an_account_takes_no_snapshot_for_its_transaction() {
    // SQLite has one writer at a time.
    for db in databases().await.into_iter().skip(1) {
        let _sessions = of_accounts(&db);
        let books = db.transaction(async |inside| {
            let id = new_account(&inside, "ada", "").await;
            inside.patch(id, account::NAME.set("eve")).await?;
            let db = db.clone();
            let other = async move { db.insert(book::New { title: "a".into(), price: 1 }).await };
            tokio::spawn(other).await.unwrap()?;
            inside.count(book::all()).await
        });
        assert_eq!(books.await.unwrap(), 1);
    }
}

#[tokio::test]
async fn accounts_can_be_written_without_a_privilege_for_the_table_of_logins() {
    const GRANT: &str = "GRANT SELECT, INSERT, UPDATE ON account TO {}";
    let check = async |owner: &str, account: &str| {
        let db = Db::connect(account).await.unwrap();
        let _sessions = of_accounts(&db);
        let id = new_account(&db, "ada", "").await;
        let rename = db.transaction(async |db| db.patch(id, account::NAME.set("eve")).await);
        rename.await.unwrap();
        let stored: Account = Db::connect(owner).await.unwrap().get(id).await.unwrap();
        assert_eq!(stored.name, "eve");
    };
    let create = async |url: String| Db::connect(&url).await?.sync(bookshop::dao::TABLES).await;
    for server in mysql_server::servers() {
        let database = server.database("few").await;
        create(database.url.clone()).await.unwrap();
        check(&database.url, &database.account(GRANT).await.url).await;
    }
    for server in postgres_server::servers() {
        let database = server.database("few").await;
        create(database.url.clone()).await.unwrap();
        check(&database.url, &database.account(GRANT).await).await;
    }
}

#[tokio::test]
async fn a_key_with_scopes_passes_only_methods_that_ask_for_one() {
    // Only the endpoint of MCP is exempt, and not a method with its name and path.
    static MCP: Route = Route::mcp().secured(&[KEY], &[]);
    static LIKE_MCP: Route = Route::new("mcp", "POST", "/mcp").secured(&[KEY], &[]);
    static SCOPED: Route = ANY.scoped(&["read"]);
    let db = Db::test(bookshop::dao::TABLES).await;
    let sessions = of_accounts(&db);
    let id = new_account(&db, "ada", "").await;
    for (scopes, expected) in [(&["read"][..], [403, 200, 403, 200]), (&[], [200, 200, 200, 403])] {
        let key = sessions.create_key(id, "a", scopes, HOUR).await.unwrap();
        for (route, expected) in [&ANY, &MCP, &LIKE_MCP, &SCOPED].into_iter().zip(expected) {
            assert_eq!(opens(&sessions, route, &key).await, expected, "{scopes:?}");
        }
    }
}

#[tokio::test]
async fn one_check_stops_every_use_of_a_disabled_account() {
    let db = Db::test(bookshop::dao::TABLES).await;
    let sessions = of_accounts(&db).with_check(|account| {
        if account.is_admin { Err(Error::forbidden("disabled")) } else { Ok(()) }
    });
    let id = new_account(&db, "ada", "").await;
    let key = sessions.create_key(id, "a", &[], HOUR).await.unwrap();
    let tokens = sessions.start(&db.get(id).await.unwrap()).await.unwrap();
    let link = sessions.single_use(id, "reset", HOUR).await.unwrap();
    for (is_disabled, expected) in [(true, 403), (false, 200)] {
        let row = db.patch(id, account::IS_ADMIN.set(is_disabled)).await.unwrap();
        let found = [
            opens(&sessions, &ANY, &key).await,
            statuses(&sessions, &tokens.access_token).await[0],
            status(sessions.start(&row).await),
            status(sessions.renew(&tokens.refresh_token).await),
            status(sessions.single_use(id, "other", HOUR).await),
            status(sessions.redeem(&link, "reset").await),
            status(sessions.create_key(id, "b", &[], HOUR).await),
        ];
        assert_eq!(found, [expected; 7]);
    }
}
