//! Calls that would store or return something else than they say fail, and name the cause.

use doudou_db::{Backend, Condition, Db, Error, Insert, children, parent};
use doudou_orm_tests::clinic::{Fee, Patient, Referral};
use doudou_orm_tests::clinic_dao::{TABLES, doctor, fee, patient, referral, visit};
use doudou_orm_tests::reception::App;
use doudou_orm_tests::reception::api::{ReceptionClient, ReceptionServer};
use doudou_orm_tests::reception::{Admission, Contact};
use doudou_rt::Server;
use doudou_rt::client::ClientError;
use doudou_test_support::fails;
use doudou_test_support::orm::connect;
use doudou_test_tables::blog::Author;
use doudou_test_tables::blog_dao::{self, article, author, favorite};
use rust_decimal::Decimal;
use tokio::sync::Barrier;

use crate::all_urls;

pub(crate) async fn on_all(tables: doudou_db::Tables, test: impl AsyncFn(Db)) {
    let (urls, _guard) = all_urls().await;
    for url in urls {
        let db = connect(&url, &[]).await;
        db.sync(tables).await.unwrap();
        test(db).await;
    }
}

fn decimal(text: &str) -> Decimal {
    text.parse().unwrap()
}

#[tokio::test]
async fn a_write_that_an_empty_text_or_list_widens_to_every_row_fails() {
    on_all(blog_dao::TABLES, async |db| {
        db.insert(author::New { name: "Ada".into() }).await.unwrap();
        db.insert(article::New { title: "Notes".into(), author_id: 1 }).await.unwrap();
        let none = || article::ID.is_in(Vec::<i64>::new());
        let title = || article::TITLE.set("x");
        for widened in [
            none().not(),
            article::TITLE.starts_with(""),
            article::TITLE.like("%%"),
            article::ID.eq(7).or(article::TITLE.contains("")),
            article::AUTHOR_ID.has(author::NAME.ends_with("")),
            article::AUTHOR_ID.in_query(author::NAME.contains("").select(author::ID)),
        ] {
            fails!(db.delete_where(widened.clone()), Error::Invalid { .. }, "every_row()");
            fails!(db.purge_where(widened.clone()), Error::Invalid { .. });
            fails!(db.delete_returning(widened.clone()), Error::Invalid { .. });
            fails!(db.update_where(widened.clone(), title()), Error::Invalid { .. });
            fails!(db.update_returning(widened, title()), Error::Invalid { .. });
        }
        assert_eq!(db.count(article::TITLE.eq("Notes")).await.unwrap(), 1);

        for (meant, rows) in
            [(none(), 0), (none().not().and(article::ID.eq(1)), 1), (Condition::every_row(), 1)]
        {
            assert_eq!(db.update_where(meant, title()).await.unwrap(), rows);
        }
    })
    .await;
}

#[tokio::test]
async fn an_upsert_restores_a_row_only_if_it_sets_the_mark_or_leaves_no_old_value() {
    on_all(TABLES, async |pool| {
        pool.insert(doctor::New { id: 1 }).await.unwrap();
        let db = pool.tenant(1);
        let index = patient::unique::CLINIC_ID_EMAIL_IDX;
        let new = |email: &str| patient::New { email: email.into(), phone_number: "1".into() };
        let ada = db.insert(new("ada").with(patient::DOCTOR_ID.set(1))).await.unwrap();
        db.delete::<Patient>(ada.id).await.unwrap();

        fails!(db.upsert(new("ada"), index), Error::Duplicate(_));
        fails!(db.upsert_many([new("bob"), new("ada")], index), Error::Duplicate(_));
        fails!(db.upsert_with(new("ada"), index, patient::DOCTOR_ID.set(1)), Error::Duplicate(_));
        db.transaction(async |db| {
            fails!(db.upsert(new("ada"), index), Error::Duplicate(_));
            db.count(patient::all()).await.map(|live| assert_eq!(live, 0))
        })
        .await
        .unwrap();

        for (set, doctor) in
            [(patient::DELETED_AT.set(None), Some(1)), (patient::DOCTOR_ID.set(None), None)]
        {
            let restored = db.upsert(new("ada").with(set), index).await.unwrap();
            assert_eq!(
                (restored.id, restored.doctor_id, restored.deleted_at),
                (ada.id, doctor, None)
            );
            db.delete::<Patient>(ada.id).await.unwrap();
        }

        for _ in 0..2 {
            pool.upsert(referral::New { giver: 1, taker: 2 }, referral::unique::PRIMARY)
                .await
                .unwrap();
            pool.delete::<Referral>((1, 2)).await.unwrap();
        }
    })
    .await;
}

#[tokio::test]
async fn only_a_filter_omits_the_children_of_a_deleted_parent() {
    on_all(blog_dao::TABLES, async |db| {
        const AUTHOR: doudou_db::Column<doudou_test_tables::blog::Article, i64, Author> =
            article::AUTHOR_ID;
        for (id, name) in [(1, "Ada"), (2, "Bob")] {
            db.insert(author::New { name: name.into() }).await.unwrap();
            db.insert(article::New { title: name.into(), author_id: id }).await.unwrap();
            db.insert(favorite::New { article_id: id, reader_id: 1 }).await.unwrap();
        }
        let nested = || parent(favorite::ARTICLE_ID).with(parent(AUTHOR));
        let of_children = || children(AUTHOR).with(parent(AUTHOR));
        // These fail before any author is deleted, so that a first test shows it.
        fails!(
            db.list(article::all().join(AUTHOR)),
            Error::Unsupported(_),
            "`or_none()` on the column `author_id`"
        );
        fails!(
            db.list(favorite::all().join(favorite::ARTICLE_ID).then_join(AUTHOR)),
            Error::Unsupported(_)
        );
        fails!(db.list_with(article::all(), parent(AUTHOR)), Error::Unsupported(_));
        fails!(db.select_with(article::all(), article::ID, parent(AUTHOR)), Error::Unsupported(_));
        fails!(db.load(Vec::new(), parent(AUTHOR)), Error::Unsupported(_));
        fails!(db.list_with(favorite::all(), nested()), Error::Unsupported(_));
        fails!(db.list_with(author::all(), of_children()), Error::Unsupported(_));
        let either = AUTHOR.has(author::all()).or(article::ID.eq(2));
        fails!(db.list_with(either, parent(AUTHOR)), Error::Unsupported(_));

        db.delete::<Author>(2).await.unwrap();
        let kept = db.list_with(article::all(), parent(AUTHOR.or_none())).await.unwrap();
        assert_eq!(Vec::from_iter(kept.iter().map(|(_, author)| author.is_some())), [true, false]);
        assert_eq!(
            db.list_with(article::all(), parent(AUTHOR).with_deleted()).await.unwrap().len(),
            2
        );
        assert_eq!(db.list(article::all().with_deleted().join(AUTHOR)).await.unwrap().len(), 2);

        let live = || AUTHOR.has(author::all()).and(article::ID.gt(0));
        let page = db.page(live().join(AUTHOR), 1, 10).await.unwrap();
        let listed = db.list_with(live(), parent(AUTHOR)).await.unwrap();
        assert_eq!((page.total, page.items.len(), listed.len()), (1, 1, 1));
        assert_eq!(db.count(live()).await.unwrap(), 1);
        let of_live = || favorite::ARTICLE_ID.has(live());
        assert_eq!(db.list_with(of_live(), nested()).await.unwrap().len(), 1);
        assert_eq!(
            db.count(of_live().join(favorite::ARTICLE_ID).then_join(AUTHOR)).await.unwrap(),
            1
        );
        let of_children = children(AUTHOR).filter(live()).with(parent(AUTHOR));
        assert_eq!(db.list_with(author::all(), of_children).await.unwrap()[0].1.len(), 1);
    })
    .await;
}

#[tokio::test]
async fn a_setting_on_the_pool_fails_and_reaches_no_later_operation() {
    on_all(TABLES, async |db| {
        let statements: &[&str] = match db.backend() {
            Backend::MySql => {
                &["SET foreign_key_checks = 0", "SET @a = 1", "DO GET_LOCK('a', 0)", "USE mysql"]
            }
            Backend::Postgres => {
                &["SET session_replication_role = replica", "SELECT pg_advisory_lock(1)"]
            }
            _ => &["PRAGMA foreign_keys = OFF", "ATTACH ':memory:' AS other"],
        };
        for sql in statements.iter().chain(&["CREATE TEMPORARY TABLE picked (id int)"]) {
            fails!(db.execute(sql, ()), Error::Unsupported(_), "Db::connection");
        }
        if db.backend() == Backend::Sqlite {
            db.execute("PRAGMA foreign_keys = OFF; DELETE FROM visit", ()).await.unwrap();
        }
        for _ in 0..10 {
            fails!(db.insert(visit::New { doctor_id: 9 }), Error::ForeignKey { .. });
        }
    })
    .await;
}

#[tokio::test]
async fn a_statement_that_only_resembles_a_setting_runs_on_the_pool() {
    on_all(TABLES, async |db| {
        let statements: &[&str] = match db.backend() {
            Backend::MySql => &["CREATE PROCEDURE hold() SELECT GET_LOCK('a', 0) INTO @held"],
            Backend::Postgres => &[
                "CREATE TABLE temp (id int)",
                "WITH one AS (SELECT 1) INSERT INTO temp TABLE one",
                "SELECT set_config('work_mem', '8MB', 'yes')",
            ],
            _ => &[],
        };
        for sql in statements {
            db.execute(sql, ()).await.unwrap();
        }
    })
    .await;
}

#[tokio::test]
async fn a_decimal_is_rounded_only_to_a_stated_scale() {
    on_all(TABLES, async |db| {
        let new = |id: &str, exact| fee::New { id: id.into(), exact: decimal(exact) };
        let first = new("1", "0.123400").with(fee::ROUNDED.set(decimal("0.005")));
        let first = db.insert(first).await.unwrap();
        assert_eq!((first.exact, first.rounded), (decimal("0.1234"), decimal("0.01")));

        let fine = decimal("0.12341");
        if db.backend() == Backend::Postgres {
            assert_eq!(db.insert(new("2", "0.12341")).await.unwrap().exact, fine);
            return;
        }
        fails!(db.insert(new("2", "0.12341")), Error::Invalid { .. }, "more than 4 decimal places");
        fails!(db.insert_many([new("2", "1"), new("3", "0.00004321")]), Error::Invalid { .. });
        fails!(db.upsert(new("2", "0.12341"), fee::unique::EXACT_IDX), Error::Invalid { .. });
        fails!(db.patch("1".into(), fee::EXACT.set(fine)), Error::Invalid { .. });
        fails!(db.patch("1".into(), fee::EXACT.increase(fine)), Error::Invalid { .. });
        assert_eq!(db.list(fee::all().select(fee::EXACT)).await.unwrap(), [first.exact]);
    })
    .await;
}

#[tokio::test]
async fn a_text_with_a_fraction_names_no_row_of_an_integer_key() {
    on_all(TABLES, async |db| {
        let new = |id: &str, exact: i32| fee::New { id: id.into(), exact: exact.into() };
        db.insert(new("50", 1)).await.unwrap();
        for id in ["50.2", "49.5"] {
            fails!(
                db.upsert(new(id, 2), fee::unique::PRIMARY),
                Error::Invalid { .. },
                "whole number"
            );
            fails!(
                db.upsert_many([new("7", 3), new(id, 2)], fee::unique::PRIMARY),
                Error::Invalid { .. }
            );
            fails!(db.insert_or_ignore(new(id, 2)), Error::Invalid { .. });
            fails!(db.get::<Fee>(id.into()), Error::NotFound { .. });
        }
        assert_eq!(db.list(fee::all().select(fee::EXACT)).await.unwrap(), [Decimal::ONE]);
    })
    .await;
}

#[tokio::test]
async fn an_upsert_names_the_field_whose_parent_is_missing() {
    on_all(TABLES, async |db| {
        let orphan = Insert::new([visit::ID.set(1), visit::DOCTOR_ID.set(9)]);
        let upsert = db.upsert(orphan, visit::unique::PRIMARY);
        fails!(upsert, Error::ForeignKey { field: Some("doctor_id"), .. });
    })
    .await;
}

#[tokio::test]
async fn a_refusal_names_the_field_of_the_request_and_not_the_tenant() {
    on_all(TABLES, async |db| {
        let backend = db.backend();
        let server = Server::new(ReceptionServer::new(App(db, Barrier::new(1))));
        let bound = server.listen("127.0.0.1:0").bind().await.unwrap();
        let client = ReceptionClient::new(&format!("http://{}", bound.local_addr())).unwrap();
        tokio::spawn(bound.serve(std::future::pending()));
        let admit = |email: &str, phone: &str, doctor_id| {
            let contact = Contact { email: email.into(), phone_number: phone.into() };
            client.admit(Admission { contact, doctor_id })
        };
        admit("ada", "1", None).await.unwrap();

        for (call, field, detail) in [
            (admit("ada", "2", None), "contact.email", "another patient has the same email"),
            (
                admit("bob", "123456789", None),
                "contact.phoneNumber",
                "invalid value for `phoneNumber`: it is",
            ),
            (admit("bob", "2", Some(9)), "doctorId", "`doctorId` refers to something"),
        ] {
            let Err(ClientError::Problem(problem)) = call.await else {
                panic!("{backend:?}: {field}")
            };
            let fields: Vec<_> = problem.violations().into_iter().map(|(field, _)| field).collect();
            assert_eq!(fields, [field], "{backend:?}: {problem:?}");
            assert!(
                problem.detail.as_ref().unwrap().starts_with(detail),
                "{backend:?}: {problem:?}"
            );
        }
    })
    .await;
}
