//! The tokens and API keys of accounts.

use std::time::Duration;

use doudou_db::Db;
use doudou_rt::logins::Sessions;
use doudou_test_support::orm::all_urls;
use doudou_test_tables::dao::{self, team, user};
use doudou_test_tables::domain::{Team, User};

use crate::named;

const HOUR: Duration = Duration::from_hours(1);

fn of_teams(db: &Db, name: &str) -> Sessions<Team> {
    Sessions::from_values(db, name, |team: &Team| (team.id, ""), []).unwrap()
}

fn of_users(db: &Db) -> Sessions<User> {
    Sessions::from_values(db, "shop", |user: &User| (user.id, ""), []).unwrap()
}

#[tokio::test]
async fn two_tables_of_one_pool_cannot_share_a_name() {
    let db = Db::test(dao::TABLES.with_logins()).await;
    let _users = [of_users(&db), of_users(&db)];
    let teams = Sessions::from_values(&db, "shop", |team: &Team| (team.id, ""), []);
    assert!(teams.unwrap_err().to_string().contains("give one of them another name"));
    of_teams(&db, "teams");
}

/// Two programs may still give one name to different tables.
#[tokio::test]
async fn a_token_has_72_characters_and_opens_no_other_table() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let url = format!("sqlite://{}", file.path().display());
    let db = doudou_test_support::orm::connect(&url, &[("DB_SYNC", "apply")]).await;
    db.sync(dao::TABLES.with_logins()).await.unwrap();
    let user = db.insert(named("ada")).await.unwrap();
    db.insert(team::New { name: "ada".into() }).await.unwrap();
    let users = of_users(&db);
    let teams = of_teams(&Db::connect(&url).await.unwrap(), "shop");
    let tokens = users.start(&user).await.unwrap();
    let link = users.single_use(user.id, "reset", HOUR).await.unwrap();
    assert_eq!(
        [&tokens.access_token, &tokens.refresh_token, &link].map(String::len),
        [72, 137, 72]
    );
    assert_eq!(teams.renew(&tokens.refresh_token).await.unwrap_err().status(), 401);
    assert_eq!(teams.redeem(&link, "reset").await.unwrap_err().status(), 401);
    users.renew(&tokens.refresh_token).await.unwrap();
    users.redeem(&link, "reset").await.unwrap();
}

#[tokio::test]
async fn startup_warns_of_keys_whose_account_is_gone() {
    let (urls, _guard) = all_urls().await;
    for url in urls {
        let db = doudou_test_support::orm::connect(&url, &[("DB_SYNC", "apply")]).await;
        db.sync(dao::TABLES.with_logins()).await.unwrap();
        let users = of_users(&db);
        for name in ["ada", "eve", "ida"] {
            let id = db.insert(named(name)).await.unwrap().id;
            users.create_key(id, "a", &[], HOUR).await.unwrap();
        }
        // These keys belong to another table, and lose their account too.
        let team = db.insert(team::New { name: "gone".into() }).await.unwrap().id;
        for name in ["teams", "shop"] {
            let teams = of_teams(&Db::connect(&url).await.unwrap(), name);
            teams.create_key(team, "a", &[], HOUR).await.unwrap();
        }
        db.execute("DELETE FROM team", ()).await.unwrap();
        let other = Db::connect(&url).await.unwrap();
        other.purge_where(user::ID.eq(2)).await.unwrap();
        // A soft-deleted row keeps its id.
        other.delete::<User>(3).await.unwrap();

        // With a single subscriber, tracing asks the thread that first reaches an event for all threads.
        let _second = tracing::Dispatch::new(tracing::subscriber::NoSubscriber::new());
        let file = tempfile::NamedTempFile::new().unwrap();
        let logger = tracing_subscriber::fmt().with_writer(file.reopen().unwrap()).finish();
        let _logger = tracing::subscriber::set_default(logger);
        let _restarted = of_users(&other);
        let expected = "`user` has no row for the API keys of these accounts: 2.";
        let logged = async {
            while !std::fs::read_to_string(&file).unwrap().contains(expected) {
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
        };
        tokio::time::timeout(Duration::from_secs(30), logged).await.expect("no warning");
    }
}
