//! Calls the examples of `docs/reference/service-language.md`: generated client, generated server, generated mock.

use doudou_rt::Upload;
use futures_util::StreamExt;
use serde_json::json;

use crate::language::generated::{accounts, events, files, ledger, notes, people, stock, usersvc};

macro_rules! client {
    ($module:ident, $client:ident, $server:ident, $mock:ident $(, $auth:expr)?) => {{
        let server = $module::api::$server::new($module::api::$mock::new().unwrap() $(, $auth)?);
        $module::api::$client::from(doudou_rt::testing::client(server))
    }};
}

#[tokio::test]
async fn routes() {
    let users = client!(usersvc, UsersvcClient, UsersvcServer, UsersvcMock);
    users.page_users(1).await.unwrap();
    users.get_user(1).await.unwrap();
    users.list_posts(1).await.unwrap();
    users.rename(1, "a".into()).await.unwrap();
    users.import(vec!["a".into()]).await.unwrap();
    users.set_name(1, "a".into()).await.unwrap();
    users.remove(1).await.unwrap();
    users.is_there(1).await.unwrap();
}

#[tokio::test]
async fn parameters() {
    let client = client!(notes, NotesClient, NotesServer, NotesMock);
    let note = || notes::svc::Note { text: "a".into() };
    let file = || Upload::new("a.txt", "text/plain", "a");
    client.post_note("a".into(), None, Some(true), note()).await.unwrap();
    client.put_text(1, "a".repeat(64 << 10)).await.unwrap();
    let error = client.put_text(1, "a".repeat(65 << 10)).await.unwrap_err();
    assert_eq!(error.status().unwrap(), 413);
    client.put_data(1, vec![1]).await.unwrap();
    client.post_files("a".into(), note(), file(), vec![file()]).await.unwrap();
}

#[tokio::test]
async fn lists_defaults_and_bodies() {
    use crate::language::generated::photos;
    let client = client!(photos, PhotosClient, PhotosServer, PhotosMock);
    client.get_photos(vec![1, 2], 5).await.unwrap();
    client.delete_photos(None).await.unwrap();
    client.upload("a/b.png".into(), "image/png".into(), vec![1]).await.unwrap();
}

#[tokio::test]
async fn results() {
    let client = client!(files, FilesClient, FilesServer, FilesMock);
    assert!(!client.post_file("a".into()).await.unwrap().location.is_empty());
    client.get_file(1).await.unwrap();
    client.get_changes().await.unwrap().next().await.unwrap().unwrap();
    client!(stock, StockClient, StockServer, StockMock).get_item(1).await.unwrap();
}

#[tokio::test]
async fn statuses_and_errors() {
    use crate::language::generated::{articles, search, wiki};

    let client = client!(wiki, WikiClient, WikiServer, WikiMock);
    assert!(matches!(client.put_page("a".into()).await, Ok(wiki::svc::Saved::Updated(_))));
    assert!(!client.get_page("a".into()).await.unwrap().0.is_empty());
    assert!(!client.sign_in("a".into()).await.unwrap().location.is_empty());
    client!(articles, ArticlesClient, ArticlesServer, ArticlesMock)
        .post_article("a".into())
        .await
        .unwrap();
    let error = client!(search, SearchClient, SearchServer, SearchMock).get_hits(101).await;
    assert!(
        matches!(error, Err(doudou_rt::client::ClientError::Service(failure)) if failure.body.code == 400)
    );
}

#[tokio::test]
async fn the_document() {
    let client = client!(people, PeopleClient, PeopleServer, PeopleMock);
    let person = client.get_person(7).await.unwrap();
    assert_eq!((&*person.name, person.key), ("Ada", 0x00c0_ffee));
    client.get_statistics().await.unwrap();
}

#[tokio::test]
async fn rules() {
    let client = client!(accounts, AccountsClient, AccountsServer, AccountsMock);
    client.post_account(1, "Ada".into()).await.unwrap();
    let error = client.post_account(0, String::new()).await.unwrap_err();
    assert_eq!(crate::language::violations(&error).len(), 2);
    let links = vec![accounts::svc::Link { target: "a".into() }];
    let error = client.put_profile(accounts::svc::Profile { title: "a".into(), links }).await;
    let expected = json!({"pointer": "/links/0/target", "rule": "prefix"});
    assert_eq!(crate::language::violations(&error.unwrap_err()), [expected]);
}

#[tokio::test]
async fn security() {
    let client = client!(ledger, LedgerClient, LedgerServer, LedgerMock, ledger::svc::Tokens);
    client.get_status().await.unwrap();
    let error = client.clone().with_api_key("wrong").post_entry(1).await.unwrap_err();
    assert_eq!(error.status().unwrap(), 401);
    client.with_bearer("a-long-random-token").post_entry(1).await.unwrap();
}

#[tokio::test]
async fn types() {
    client!(events, EventsClient, EventsServer, EventsMock).get_events().await.unwrap();
    assert!(events::api::OPENAPI.contains("\"PageEvent\""));
}
