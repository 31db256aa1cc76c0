//! Typed reads of views.

use doudou_db::{Error, children};
use doudou_test_support::fails;
use doudou_test_tables::library::{Spine, Total};
use doudou_test_tables::library_dao::{TABLES, book, shelf, spine, total};

use crate::search::{on_all, titled};

#[tokio::test]
async fn views_have_relations_tenants_and_cursors() {
    on_all(async |db| {
        for view in [
            "spine AS SELECT id, branch, shelf_id FROM book",
            "total AS SELECT shelf_id AS id, count(*) AS books FROM book GROUP BY shelf_id",
        ] {
            db.all_tenants().execute(&format!("CREATE VIEW {view}"), ()).await.unwrap();
        }
        db.sync(TABLES).await.unwrap();
        for id in 0..5 {
            db.tenant(id / 3).insert(titled(id, "a")).await.unwrap();
        }
        assert_eq!(db.get::<Total>(0).await.unwrap().books, 3);
        assert_eq!(db.one(shelf::ID.has(total::BOOKS.lt(3))).await.unwrap().id, 1);
        let db = db.tenant(0);
        fails!(db.get::<Spine>(3), Error::NotFound { .. });
        let first = db.page_after(spine::all(), None, 2).await.unwrap();
        let second = db.page_after(spine::all(), first.next.as_deref(), 2).await.unwrap();
        assert!(first.items.iter().chain(&second.items).map(|spine| spine.id).eq(0..3));
        let shelves = db.list_with(shelf::all(), children(spine::SHELF_ID)).await.unwrap();
        assert!(shelves.iter().map(|(_, spines)| spines.len()).eq([2, 1]));
        assert_eq!(db.purge_where(book::ID.eq(0)).await.unwrap(), 1);
        assert_eq!(db.list(spine::ID.has(book::all()).join(spine::ID)).await.unwrap().len(), 2);
    })
    .await;
    let schema = TABLES.schema("");
    assert!(schema.views.iter().map(|view| &view.name).eq(["total", "spine"]));
    assert_eq!(
        schema.table("book").unwrap().indexes.len(),
        1,
        "a view adds no index for its tenant"
    );
}

#[tokio::test]
async fn errors_say_that_migrations_leave_views_alone() {
    on_all(async |db| {
        fails!(db.list(total::all()), Error::Schema(_), "run its `CREATE VIEW`");
        fails!(db.list(shelf::ID.has(total::BOOKS.lt(3))), Error::Schema(_), "`CREATE VIEW`");
        let view = "CREATE VIEW total AS SELECT id FROM shelf";
        db.all_tenants().execute(view, ()).await.unwrap();
        fails!(db.list(total::all()), Error::Schema(_), "if the view `total` lacks the column");
    })
    .await;
}
