//! Excerpts of `concepts.md`, `faq.md`, `go-doudou.md` and `unsupported.md`, and the short examples
//! of `moving-an-api.md` and `from-axum.md`.

use doudou_rt::{Context, Result, Server, Service, db::Db};

use super::books_svc::Book;
use super::dao::note;

type User = String;

#[doudou_rt::service]
pub trait Bookshop {
    async fn get_book(&self, id: u64) -> Result<Book>;
}

#[doudou_rt::service]
pub trait Guarded {
    #[security(bearer)]
    #[roles("admin")]
    async fn delete_book(&self, context: Context<User>, id: u64) -> Result<()>;
}

#[doudou_rt::service]
pub trait Routes {
    async fn get_user_posts(&self) -> Result<Vec<String>>; // GET /user/posts
    async fn list_books(&self) -> Result<Vec<Book>>; // POST /list/books
    async fn get_book(&self, id: u64) -> Result<Book>; // GET /book?id=7

    #[get("/books/{id}")]
    async fn find_book(&self, id: u64) -> Result<Book>; // GET /books/7
}

#[doudou_rt::service]
pub trait Shop {
    async fn get_user(&self, id: i64) -> Result<User>;
}

#[doudou_rt::service]
#[lenient]
pub trait Pets {
    #[get("/pets/{id}")]
    async fn get_pet(&self, id: i64) -> Result<String>;
}

async fn query(db: Db) -> Result<()> {
    let notes = db.list(note::AUTHOR.eq("ada")).await?;
    Ok(())
}

async fn graphql() {}

async fn serve_graphql(service: impl Service) -> Result<()> {
    let server = Server::new(service);
    let routes = axum::Router::new().route("/graphql", axum::routing::post(graphql));
    let server = server.fallback(routes);
    Ok(server.run().await?)
}

async fn serve_old_routes(service: impl Service, app: axum::Router) -> Result<()> {
    let server = Server::new(service);
    let server = server.fallback(app);
    Ok(server.run().await?)
}
