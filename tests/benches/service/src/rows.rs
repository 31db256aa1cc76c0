//! Creates and fills the tables.

use conduit::dao::{article, article_tag, favorite, tag, user};
use doudou_rt::db::{Backend, Db, Options, SyncMode};

use crate::Result;
use crate::dao::{book, customer, line, purchase};

const USERS: u64 = 100;
const TAGS: u64 = 50;
const ARTICLES: u64 = 1000;
const CUSTOMERS: i64 = 1000;
const PURCHASES: i64 = 10_000;

pub async fn fill(url: &str) -> Result<()> {
    let mut options = Options::new(url)?;
    options.sync = SyncMode::Apply;
    let db = Db::connect_with(options).await?;
    db.sync(crate::dao::TABLES).await?;
    db.sync(conduit::dao::TABLES).await?;
    db.insert_many((0..10_000).map(|price| book::New { title: format!("Book {price}"), price }))
        .await?;
    db.insert_many((1..=CUSTOMERS).map(|id| customer::New { name: format!("Customer {id}") }))
        .await?;
    db.insert_many(
        (0..PURCHASES).map(|at| purchase::New { customer_id: at * 7 % CUSTOMERS + 1, total: 3750 }),
    )
    .await?;
    db.insert_many((0..3 * PURCHASES).map(|at| line::New {
        purchase_id: at / 3 + 1,
        product: format!("Book {at}"),
        quantity: 1,
    }))
    .await?;
    db.insert_many((0..USERS).map(|number| user::New {
        username: format!("user{number}"),
        email: format!("user{number}@example.com"),
        password_hash: "x".repeat(97),
    }))
    .await?;
    db.insert_many((0..TAGS).map(|number| tag::New { name: format!("tag{number:02}") })).await?;
    db.insert_many((0..ARTICLES).map(|number| article::New {
        slug: format!("article-{number}"),
        title: format!("Article {number}"),
        description: "A sentence that says what the article is about.".to_owned(),
        body: "Some words. ".repeat(80),
        author_id: number % USERS + 1,
    }))
    .await?;
    // Each article has three tags and five favorites.
    let links = |count, among| {
        (1..=ARTICLES).flat_map(move |id| (0..count).map(move |at| (id, (id + 7 * at) % among + 1)))
    };
    db.insert_many(
        links(3, TAGS).map(|(article_id, tag_id)| article_tag::New { article_id, tag_id }),
    )
    .await?;
    db.insert_many(
        links(5, USERS).map(|(article_id, user_id)| favorite::New { article_id, user_id }),
    )
    .await?;
    // Otherwise the plans would change when the server gets to it.
    match db.backend() {
        Backend::Postgres => db.execute("VACUUM ANALYZE", ()).await?,
        Backend::MySql => {
            let tables =
                "book, customer, purchase, line, user, tag, article, article_tag, favorite";
            db.execute(&format!("ANALYZE TABLE {tables}"), ()).await?
        }
        _ => 0,
    };
    db.close().await;
    Ok(())
}
