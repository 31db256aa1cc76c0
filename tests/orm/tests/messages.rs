//! The advice in the ORM's errors.

use doudou_db::{Db, Error, sql};
use doudou_test_support::fails;
use doudou_test_support::postgres_server;
use doudou_test_tables::dao::{TABLES, user};

use crate::named;

on_each!(a_filter_without_a_match_is_not_called_a_key);

async fn a_filter_without_a_match_is_not_called_a_key(db: Db) {
    fails!(db.one(user::NAME.eq("bob")), Error::NotFound { .. }, "matches this filter");
}

#[tokio::test]
async fn an_unknown_function_is_blamed_on_raw_sql() {
    for server in postgres_server::servers() {
        let db = Db::test_on(&server.url, TABLES).await;
        for expression in ["rand()", "true + 1"] {
            let query = user::all().select(sql::<f64, _>(expression, ()));
            fails!(db.list(query), Error::Schema(_), "if the query has raw SQL");
        }
    }
}

#[tokio::test]
async fn a_result_of_another_type_is_blamed_on_its_expression() {
    let db = Db::test_on("sqlite::memory:", TABLES).await;
    db.insert_many(["a", "b"].map(named)).await.unwrap();
    let changing = user::all().sort(sql::<f64, _>("random()", ()).asc());
    fails!(db.list(changing), Error::Decode { .. }, "`sql::<V, _>` expression");
    let misfit = user::all().sort(sql::<chrono::NaiveDate, _>("'soon'", ()).asc());
    fails!(db.list(misfit), Error::Decode { .. }, "`sql::<V, _>` expression");
    db.list(user::all().sort(sql::<i64, _>("random()", ()).asc())).await.unwrap();
}

#[tokio::test]
async fn an_error_of_postgres_has_its_hint_and_no_line_of_the_server() {
    for server in postgres_server::servers() {
        let db = Db::test_on(&server.url, TABLES).await;
        let error = db.execute("TRUNCATE team", ()).await.unwrap_err();
        let text = error.to_string();
        assert!(text.contains("constraint; hint: Truncate") && !text.contains("at line"), "{text}");
        let Error::Other(error) = error else { panic!("{text}") };
        let error = error.downcast::<sqlx::Error>().unwrap().into_database_error().unwrap();
        assert_eq!(error.downcast::<sqlx::postgres::PgDatabaseError>().code(), "0A000");
    }
}
