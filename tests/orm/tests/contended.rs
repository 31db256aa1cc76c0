//! A write returns the row that it wrote, although other sessions write the same row.

use std::sync::atomic::{AtomicBool, Ordering};

use doudou_test_tables::dao::{team, user};
use futures_util::future::join_all;

use crate::{all_urls, named, start};

const WRITERS: usize = 4;
const TURNS: usize = 50;

#[tokio::test]
async fn each_patch_and_upsert_returns_its_own_values() {
    let (urls, _guard) = all_urls().await;
    for url in urls {
        let db = &start(&url, &[]).await.unwrap();
        let id = db.insert(named("ada")).await.unwrap().id;
        let write = async |writer| {
            for turn in 0..TURNS {
                let email = format!("patch {writer} {turn}");
                let patched = db.patch(id, user::EMAIL.set(&*email)).await.unwrap();
                assert_eq!(patched.email, Some(email), "{url}");

                let email = format!("upsert {writer} {turn}");
                let row = named("ada").with(user::EMAIL.set(&*email));
                let upserted = db.upsert(row, user::unique::NAME_IDX).await.unwrap();
                assert_eq!(upserted.email, Some(email), "{url}");
            }
        };
        join_all((0..WRITERS).map(write)).await;
    }
}

#[tokio::test]
async fn each_insert_returns_its_row_without_a_later_change() {
    let (urls, _guard) = all_urls().await;
    for url in urls {
        let db = start(&url, &[]).await.unwrap();
        let parent = db.insert(team::New { name: "parent".into() }).await.unwrap().id;
        let is_done = AtomicBool::new(false);
        let insert = async {
            for turn in 0..WRITERS * TURNS {
                let inserted = db.insert(team::New { name: turn.to_string() }).await.unwrap();
                assert_eq!(inserted.parent_id, None, "{url}");
            }
            is_done.store(true, Ordering::Relaxed);
        };
        // On MySQL, this update waits for a new row, and gets it as soon as it is committed.
        let change_new_rows = async {
            while !is_done.load(Ordering::Relaxed) {
                db.update_where(team::ID.gt(parent), team::PARENT_ID.set(parent)).await.unwrap();
            }
        };
        tokio::join!(insert, change_new_rows);
    }
}
