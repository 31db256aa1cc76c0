//! A column in `sql` is the outer row's, also within a subquery on the same table.

use doudou_db::{Backend, Error, parent, sql};
use doudou_test_tables::library_dao::{book, shelf};

use crate::search::{on_all, titled};

#[tokio::test]
async fn every_spelling_of_a_subquery_sees_the_outer_row() {
    on_all(async |db| {
        db.insert(shelf::New { id: 2, title: "shelf".into() }).await.unwrap();
        let list = async |text: &str| {
            let columns = sql::<i64, _>(text, (shelf::ID,));
            db.list(shelf::all().sort(shelf::ID.asc()).select(columns)).await
        };
        let quoted = if db.backend() == Backend::MySql { "`shelf`" } else { "\"shelf\"" };
        for text in [
            "(SELECT count(*) FROM shelf WHERE id > ?)",
            "(SELECT count(shelf.id) FROM shelf WHERE shelf.id > ? AND title <> 'shelf.')",
            &format!("(SELECT count(*) FROM {quoted} WHERE {quoted}.id > ?)"),
            "(SELECT count(*) FROM shelf s WHERE s.id > ? AND s.id > shelf.id)",
            "(SELECT count(*) FROM shelf AS shelf WHERE shelf.id > ?)",
            "(SELECT count(*) FROM (SELECT id FROM shelf) shelf WHERE shelf.id > ?)",
            "(SELECT count(*) FROM shelf s JOIN shelf ON shelf.id = s.id WHERE s.id > ?)",
            "(SELECT count(*) FROM (shelf CROSS JOIN (SELECT 1 AS n) one) WHERE id > ?)",
            "(SELECT sum(CASE WHEN id > ? THEN 1 ELSE 0 END) FROM shelf)",
            "(SELECT count(*) FROM shelf WHERE id IN (SELECT id FROM shelf WHERE id > ?))",
            "(SELECT count(*) FROM shelf WHERE EXISTS (SELECT 1 FROM shelf s WHERE s.id = shelf.id AND s.id > ?))",
            "(SELECT count(*) FROM shelf WHERE id > ?) + shelf.id - (SELECT id FROM shelf s WHERE s.id = shelf.id)",
            "(SELECT count(*) FROM shelf WHERE id > ? UNION SELECT shelf.id FROM shelf WHERE id < 0)",
            "(WITH shelf AS (SELECT 1 AS id UNION SELECT 2) SELECT count(*) FROM shelf WHERE id > ?)",
        ] {
            assert_eq!(list(text).await.expect(text), [2, 1, 0], "{text}");
        }
        let whole_row = list("(SELECT count(shelf) FROM shelf WHERE id > ?)").await;
        assert!(matches!(whole_row, Err(Error::Unsupported(text)) if text.contains("alias")));
    })
    .await;
}

#[tokio::test]
async fn every_statement_sees_the_outer_row() {
    on_all(async |db| {
        db.tenant(2).insert(titled(9, "")).await.unwrap();
        let db = db.tenant(1);
        db.insert_many((1..=4).map(|id| titled(id, ""))).await.unwrap();
        let text = "(SELECT count(*) FROM book WHERE branch = {tenant} AND id > ?)";
        let later = || sql::<i64, _>(text, (book::ID,));
        let sorted = || book::all().sort(later().asc());
        assert_eq!(db.list(sorted().select(later())).await.unwrap(), [0, 1, 2, 3]);
        assert_eq!(db.list(later().eq(1).select(book::ID)).await.unwrap(), [3]);
        let groups = book::all().select((later() / 2, book::ID.max())).sort(book::ID.max().asc());
        assert_eq!(db.list(groups).await.unwrap(), [(Some(1), Some(2)), (Some(0), Some(4))]);
        let joined = db.list(later().eq(2).join(book::SHELF_ID)).await.unwrap();
        assert!(joined.iter().map(|(book, _)| book.id).eq([2]));
        let listed = db.list_with(sorted().limit(2), parent(book::SHELF_ID)).await.unwrap();
        assert!(listed.iter().map(|(book, _)| book.id).eq([4, 3]));
        let page = db.page_after(sorted(), None, 3).await.unwrap();
        let rest = db.page_after(sorted(), page.next.as_deref(), 3).await.unwrap();
        assert!(rest.items.iter().map(|book| book.id).eq([1]));
        let below = sql::<i64, _>("(SELECT count(*) FROM shelf WHERE id < ?)", (shelf::ID,));
        assert_eq!(
            db.list(book::SHELF_ID.has(below.eq(1)).select(book::ID)).await.unwrap(),
            [1, 3]
        );

        // MySQL changes a table that a subquery reads only if that is materialized.
        let copy = "(SELECT DISTINCT id FROM book WHERE branch = {tenant}) AS book";
        let count = |test| format!("(SELECT count(*) FROM {copy} WHERE book.id {test} ?)");
        let is_last = sql::<i32, _>(&count(">="), (book::ID,));
        let change =
            book::SHELF_ID.set_from(sql::<i32, _>(&format!("{} % 2", count("<")), (book::ID,)));
        db.update_where(book::ID.gt(0), [change]).await.unwrap();
        assert_eq!(db.list(book::all().select(book::SHELF_ID)).await.unwrap(), [0, 1, 0, 1]);
        assert_eq!(db.purge_where(is_last.eq(1)).await.unwrap(), 1);
        assert_eq!(db.list(book::all().select(book::ID)).await.unwrap(), [1, 2, 3]);
    })
    .await;
}
