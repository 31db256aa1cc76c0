//! Opening the database.

use std::path::{Path, PathBuf};

use doudou_rt::db::{self, Db, Options, SyncMode};
use example_svc::database::connect;
use example_svc::svc::{Dept, NewUser, PageQuery, User, Usersvc as _};
use example_svc::users::Users;

/// Returns the path of a database file in an empty folder of this name.
fn file(folder: &str) -> PathBuf {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(folder);
    if folder.exists() {
        std::fs::remove_dir_all(&folder).unwrap();
    }
    std::fs::create_dir_all(&folder).unwrap();
    folder.join("users.db")
}

async fn open(file: &Path) -> db::Result<Db> {
    let mut options = Options::new(&format!("sqlite://{}?mode=rwc", file.display()))?;
    options.sync = SyncMode::Apply;
    connect(options).await
}

async fn all_users(db: &Db) -> Vec<User> {
    Users::new(db.clone()).page_users(PageQuery::default()).await.unwrap().items
}

#[tokio::test]
async fn a_new_file_is_filled_once() {
    let file = file("filled_once");

    let db = open(&file).await.unwrap();
    let sample = all_users(&db).await;
    assert_eq!(sample.len(), 5);
    for user in sample {
        Users::new(db.clone()).delete_user(user.id).await.unwrap();
    }
    db.close().await;

    assert_eq!(all_users(&open(&file).await.unwrap()).await.len(), 0);
}

#[tokio::test]
async fn two_that_open_a_new_file_together_both_succeed() {
    let file = file("opened_together");
    let (one, other) = tokio::join!(open(&file), open(&file));
    assert_eq!(all_users(&one.unwrap()).await.len(), 5);
    assert_eq!(all_users(&other.unwrap()).await.len(), 5);
}

#[tokio::test]
async fn a_file_that_is_no_database_is_left_alone() {
    let file = file("no_database");
    let text = "a shopping list, and a longer one at that";
    std::fs::write(&file, text).unwrap();
    assert!(open(&file).await.is_err());
    assert_eq!(std::fs::read_to_string(&file).unwrap(), text);
}

#[tokio::test]
async fn a_database_of_version_0_1_0_keeps_every_row() {
    let file = file("released");
    std::fs::write(&file, include_bytes!("users-0.1.0.sqlite")).unwrap();
    let stored = [
        (1, "Ada", Some("ada@example.com"), Dept::Engineering, "2026-01-05T09:00:00Z"),
        (3, "Katherine", None, Dept::Sales, "2026-02-02T09:00:00Z"),
        (4, "Margaret", None, Dept::Support, "2026-03-02T09:00:00Z"),
        (5, "Radia", None, Dept::Engineering, "2026-03-09T09:00:00Z"),
        (6, "Émilie du Châtelet", Some("emilie@example.com"), Dept::Sales, "2026-12-18T15:20:11Z"),
        (7, "李雷", None, Dept::Support, "2026-12-18T15:20:11Z"),
    ];
    let stored = stored.map(|(id, name, email, dept, created_at)| User {
        id,
        name: name.to_owned(),
        email: email.map(str::to_owned),
        dept,
        created_at: created_at.to_owned(),
    });

    for next_id in [8, 9] {
        let db = open(&file).await.unwrap();
        assert_eq!(all_users(&db).await, stored);
        let users = Users::new(db);
        let hedy = NewUser { name: "Hedy".to_owned(), email: None, dept: Dept::Sales };
        assert_eq!(users.post_user(hedy).await.unwrap().id, next_id);
        users.delete_user(next_id).await.unwrap();
    }
}
