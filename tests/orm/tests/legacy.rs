//! Soft deletes with numbers, and a join table without a primary key.

use doudou_db::Db;
use doudou_orm_tests::legacy::Vet;
use doudou_orm_tests::legacy_dao::vet_skill::{DEL_FLAG, SKILL, VET_ID};
use doudou_orm_tests::legacy_dao::{TABLES, vet};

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
