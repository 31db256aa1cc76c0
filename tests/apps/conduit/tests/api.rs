use std::time::Duration;

use conduit::articles::{api::ArticlesClient, svc::*};
use conduit::chores::ChoresWorker;
use conduit::comments::{api::CommentsClient, svc::*};
use conduit::users::{api::UsersClient, identify, svc::*};
use conduit::{App, dao, settings::Conduit};
use doudou_rt::logins::{Passwords, Sessions};
use doudou_rt::{KeyPlace, Maybe, Settings, client::Client, db::Db, jobs::TestWorker, testing};

async fn app() -> App {
    let db = Db::test(dao::TABLES).await;
    let passwords = Passwords::from_values(&db, dao::user::PASSWORD_HASH, []).unwrap();
    let sessions = Sessions::from_values(&db, "conduit", identify, []).unwrap();
    App { db, passwords, sessions, settings: Conduit::from_values([]).unwrap() }
}

/// Creates a user without the slow password hash, and returns a client with that user's token.
async fn user(app: &App, name: &str) -> Client {
    let username = name.to_owned();
    let email = format!("{name}@example.com");
    let new = dao::user::New { username, email, password_hash: String::new() };
    let tokens = app.sessions.start(&app.db.insert(new).await.unwrap()).await.unwrap();
    let header = format!("Token {}", tokens.access_token);
    testing::client(conduit::server(app)).with_api_key(KeyPlace::Header, "authorization", &header)
}

async fn publish(author: &Client, title: &str, tags: &[&str]) -> String {
    let tag_list = tags.iter().map(ToString::to_string).collect();
    let article =
        Draft { title: title.into(), description: "d".into(), body: "b".into(), tag_list };
    ArticlesClient::from(author.clone()).publish(OfArticle { article }).await.unwrap().article.slug
}

fn titles(list: &List) -> Vec<&str> {
    list.articles.iter().map(|article| &*article.title).collect()
}

#[tokio::test]
async fn articles_are_found_by_tag_author_favorite_and_feed() {
    let app = app().await;
    let ada = user(&app, "ada").await;
    let grace = user(&app, "grace").await;
    let engines = publish(&ada, "Engines", &["math", "history", "math"]).await;
    publish(&grace, "Compilers", &["history"]).await;
    let articles = ArticlesClient::from(grace.clone());
    articles.favorite(engines.clone()).await.unwrap();
    UsersClient::from(grace).follow("ada".into()).await.unwrap();

    let some = |text: &str| Some(text.to_owned());
    for (by, expected) in [
        (Search::default(), &["Compilers", "Engines"][..]),
        (Search { tag: some("math"), ..Search::default() }, &["Engines"]),
        (Search { tag: some("history"), author: some("grace"), favorited: None }, &["Compilers"]),
        (Search { favorited: some("ada"), ..Search::default() }, &[]),
    ] {
        assert_eq!(titles(&articles.search(by, Page::default()).await.unwrap()), expected);
    }
    assert_eq!(titles(&articles.get_feed(Page::default()).await.unwrap()), ["Engines"]);

    // A second favorite of the same user changes nothing.
    let seen = articles.favorite(engines).await.unwrap().article;
    assert_eq!((seen.favorited, seen.favorites_count, seen.author.following), (true, 1, true));
    assert_eq!(seen.tag_list, ["history", "math"]);
}

#[tokio::test]
async fn only_its_author_removes_a_comment() {
    let app = app().await;
    let ada = user(&app, "ada").await;
    let grace = user(&app, "grace").await;
    let slug = publish(&ada, "Engines", &[]).await;
    let ada = CommentsClient::from(ada);
    let grace = CommentsClient::from(grace);
    let body = OfComment { comment: Text { body: "Bravo".into() } };
    let id = grace.comment(slug.clone(), body).await.unwrap().comment.id;

    let error = ada.remove_comment(slug.clone(), id).await.unwrap_err();
    assert_eq!(error.status().unwrap(), 403);
    grace.remove_comment(slug.clone(), id).await.unwrap();
    assert!(ada.get_comments(slug).await.unwrap().comments.is_empty());
}

#[tokio::test]
async fn a_change_sets_keeps_or_clears_a_field() {
    let ada = UsersClient::from(user(&app().await, "ada").await);
    let poet = || Maybe::Value("Poet".to_owned());
    for (bio, stored) in
        [(poet(), Some("Poet")), (Maybe::Absent, Some("Poet")), (Maybe::Null, None)]
    {
        let user = UserChange { bio, ..UserChange::default() };
        assert_eq!(ada.change_user(OfUser { user }).await.unwrap().user.bio.as_deref(), stored);
    }
}

#[tokio::test]
async fn unused_tags_are_gone_the_next_day() {
    let app = app().await;
    let jobs = TestWorker::new(ChoresWorker::new(app.clone()), &app.db).await;
    let ada = user(&app, "ada").await;
    let slug = publish(&ada, "Engines", &["math", "draft"]).await;
    let ada = ArticlesClient::from(ada);
    let tag_list = Some(vec!["math".to_owned()]);
    ada.edit(slug, OfArticle { article: Edit { tag_list, ..Edit::default() } }).await.unwrap();
    assert_eq!(ada.get_tags().await.unwrap().tags.len(), 2);

    jobs.advance(Duration::from_hours(24)).await;
    assert_eq!(ada.get_tags().await.unwrap().tags, ["math"]);
}
