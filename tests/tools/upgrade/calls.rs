//! The clients that the previous release has written call its new project, built with today's crates.

use bookstall::{App, api::BookstallServer, dao};
use doudou_rt::client::{Client, ClientError};
use doudou_rt::db::Db;

async fn connect() -> Client {
    doudou_rt::testing::client(BookstallServer::new(App { db: Db::test(dao::TABLES).await }))
}

#[tokio::test]
async fn a_generated_client_gets_results_and_errors() {
    use bookstall_client::svc::{BookError, NewBook};

    let shop = bookstall_client::BookstallClient::from(connect().await);
    let emma = shop.add_book(NewBook { title: "Emma".into(), price: 990 }).await.unwrap();
    assert_eq!(shop.get_book(emma.id).await.unwrap().price, 990);
    assert_eq!(shop.get_books(Some("mm".into())).await.unwrap().len(), 1);
    let error = shop.get_book(7).await.unwrap_err();
    assert!(matches!(error, ClientError::Service(BookError::NotFound)), "{error:?}");
}

#[tokio::test]
async fn an_imported_client_gets_results_and_errors() {
    use imported_client::types::NewBook;

    let shop = imported_client::ImportedClient::from(connect().await);
    let emma = shop.add_book(NewBook { title: "Emma".into(), price: 990 }).await.unwrap();
    assert_eq!(shop.get_book(emma.id).await.unwrap().price, 990);
    assert_eq!(shop.get_books(Some("mm".into())).await.unwrap().len(), 1);
    let error = shop.get_book(7).await.unwrap_err();
    assert!(matches!(error, ClientError::Service(_)), "{error:?}");
    assert_eq!(error.status().map(u16::from), Some(404));
}
