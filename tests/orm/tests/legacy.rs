//! The soft deletes of other frameworks, and a join table without a primary key.

use std::time::Duration;

use doudou_db::{Db, Insert};
use doudou_orm_tests::legacy::{Article, IdIsDeleted, Vet};
use doudou_orm_tests::legacy_dao::vet_skill::{DEL_FLAG, SKILL, VET_ID};
use doudou_orm_tests::legacy_dao::{self, TABLES, article, id_is_deleted, null_is_live, vet};
use doudou_rt::logins::Sessions;

#[tokio::test]
async fn numbers_mark_deleted_rows_and_links() {
    let (urls, _guard) = crate::all_urls().await;
    for url in urls {
        let db = Db::connect(&url).await.unwrap().without_returning();
        db.sync(TABLES).await.unwrap();
        assert_eq!(db.insert(vet::New { id: 1 }).await.unwrap().deleted_at, Some(0));
        db.insert_many([2, 3].map(|id| vet::New { id })).await.unwrap();
        db.patch(3, vet::DELETED_AT.set(None)).await.unwrap();
        db.delete::<Vet>(2).await.unwrap();
        assert_eq!(db.list(vet::all().select(vet::ID)).await.unwrap(), [1]);
        let deleted = db.list(vet::ID.eq(2).with_deleted()).await.unwrap();
        assert_eq!(deleted[0].deleted_at.unwrap().ilog10(), 12);
        let restored = db.upsert(vet::New { id: 2 }, vet::unique::PRIMARY).await.unwrap();
        assert_eq!(restored.deleted_at, Some(0));

        let links = || VET_ID.eq(1).with_deleted().sort(SKILL.asc()).select(DEL_FLAG);
        for (skills, flags) in [(&[1][..], "0"), (&[2, 2], "20"), (&[1, 3], "020")] {
            db.set_links(VET_ID, 1, SKILL, skills).await.unwrap();
            assert_eq!(db.list(links()).await.unwrap().concat(), flags);
        }
        assert_eq!(db.count(VET_ID.eq(1)).await.unwrap(), 2);
    }
}

/// Deletes rows in each way and restores one. `$live` and `$deleted` are the marks of row 2.
macro_rules! check_form {
    ($db:ident, $table:ident, $live:expr, $deleted:expr) => {{
        use legacy_dao::$table::{ID, MARK, New, all, unique};
        let db = &$db;
        let table = stringify!($table);
        let ids = async || db.list(all().sort(ID.asc()).select(ID)).await.unwrap();
        assert_eq!(db.insert(New { id: 1 }).await.unwrap().mark, $live, "{table}");
        db.insert_many([2, 3, 4].map(|id| New { id })).await.unwrap();
        assert_eq!(db.delete_where(ID.eq(3).or(ID.eq(4))).await.unwrap(), 2, "{table}");
        assert_eq!(db.delete_returning(ID.ge(2)).await.unwrap()[0].mark, $deleted, "{table}");
        assert_eq!(ids().await, [1], "{table}");
        assert_eq!(db.count(all().with_deleted()).await.unwrap(), 4, "{table}");
        assert_eq!(db.upsert(New { id: 2 }, unique::PRIMARY).await.unwrap().mark, $live, "{table}");
        db.update_where(ID.eq(4).with_deleted(), MARK.set($live)).await.unwrap();
        assert_eq!(ids().await, [1, 2, 4], "{table}");
    }};
}

#[tokio::test]
async fn each_form_of_a_mark_hides_and_restores_rows() {
    let (urls, _guard) = crate::all_urls().await;
    for url in urls {
        let db = Db::connect(&url).await.unwrap();
        db.sync(TABLES).await.unwrap();
        check_form!(db, null_is_live, None::<bool>, Some(true));
        check_form!(db, null_or_zero_is_live, Some(0_i16), Some(2));
        check_form!(db, one_is_live, true, false);
        check_form!(db, text_one_is_live, "1", "0");
        check_form!(db, null_is_deleted, Some(1_u8), None);
        check_form!(db, id_is_deleted, 0_u64, 2);

        db.patch(1, null_is_live::MARK.set(false)).await.unwrap();
        assert_eq!(db.count(null_is_live::ID.le(2)).await.unwrap(), 2);
        // The marks are unsigned and wider than the ids.
        let marks = id_is_deleted::all().with_deleted().select(id_is_deleted::MARK);
        let marked = null_is_live::ID.in_query(marks).with_deleted().select(null_is_live::ID);
        assert_eq!(db.list(marked).await.unwrap(), [3]);
    }
}

#[tokio::test]
async fn a_delete_writes_a_flag_and_times() {
    let (urls, _guard) = crate::all_urls().await;
    for url in urls {
        let db = Db::connect(&url).await.unwrap();
        db.sync(TABLES).await.unwrap();
        let new = db.insert(Insert::new([article::ID.set(1)])).await.unwrap();
        assert_eq!(
            (new.is_del, new.deleted_on, new.modified_on, new.updated_at),
            (false, 0, 0, None)
        );
        db.delete::<Article>(1).await.unwrap();
        let [old] = &db.list(article::all().with_deleted()).await.unwrap()[..] else { panic!() };
        assert_eq!((old.is_del, old.deleted_on.ilog10(), old.modified_on.ilog10()), (true, 9, 12));
        assert!(old.updated_at.is_some());

        let restored = db.upsert(article::New { id: 1 }, article::unique::PRIMARY).await.unwrap();
        assert_eq!((restored.deleted_on, restored.modified_on), (0, old.modified_on));
        // Only the flag decides.
        db.patch(1, article::DELETED_ON.set(5_u32)).await.unwrap();
        db.get::<Article>(1).await.unwrap();
    }
}

#[tokio::test]
async fn upsert_many_clears_the_time_of_deletion_only_in_the_rows_that_it_restores() {
    let (urls, _guard) = crate::all_urls().await;
    for url in urls {
        let db = Db::connect(&url).await.unwrap();
        db.sync(TABLES).await.unwrap();
        for rows in [[(1, false), (2, true)], [(3, true), (4, false)]] {
            for (id, _) in rows {
                db.insert(article::New { id }).await.unwrap();
                db.delete::<Article>(id).await.unwrap();
            }
            let rows = rows.map(|(id, is_del)| {
                Insert::new([article::ID.set(id), article::IS_DEL.set(is_del)])
            });
            for stored in db.upsert_many(rows, article::unique::PRIMARY).await.unwrap() {
                assert_eq!(stored.deleted_on != 0, stored.is_del, "{stored:?}");
            }
        }
    }
}

#[tokio::test]
async fn a_delete_that_copies_the_id_ends_the_logins_of_an_account() {
    let db = Db::test(TABLES).await;
    let sessions =
        Sessions::from_values(&db, "a", |row: &IdIsDeleted| (row.id, "hash"), []).unwrap();
    db.insert(id_is_deleted::New { id: 7 }).await.unwrap();
    sessions.create_key(7, "script", &[], Duration::MAX).await.unwrap();
    db.delete::<IdIsDeleted>(7).await.unwrap();
    assert_eq!(db.query::<i64>("SELECT count(*) FROM doudou_logins", ()).await.unwrap(), [0]);
}
