use doudou_rt::client::ClientError;
use doudou_rt::{Error, Result, Service};

// If the bookshop is another crate, write `bookshop::` instead of `crate::`.
use crate::api::BookshopClient;
use crate::svc::BookError;

doudou_rt::include_service!(pub mod api, "quotes");

#[doudou_rt::service]
pub trait Quotes {
    /// Returns the price of several copies, in cents.
    async fn get_quote(&self, book: u64, copies: u32) -> Result<u64>;
}

pub struct App {
    shop: BookshopClient,
}

impl Quotes for App {
    async fn get_quote(&self, book: u64, copies: u32) -> Result<u64> {
        match self.shop.get_book(book).await {
            Ok(book) => Ok(u64::from(book.price) * u64::from(copies)),
            Err(ClientError::Service(BookError::NotFound)) => Err(Error::not_found("no such book")),
            Err(error) => Err(error.into()),
        }
    }
}

pub fn server() -> Result<impl Service> {
    // Reads the address from the variable BOOKSHOP.
    let shop = BookshopClient::from_env()?;
    Ok(api::QuotesServer::new(App { shop }))
}

#[tokio::test]
async fn a_quote_uses_the_price_of_the_shop() {
    use doudou_rt::{db::Db, testing};

    let db = Db::test(crate::dao::TABLES).await;
    let shop = crate::api::BookshopServer::new(crate::App { db });
    let shop = BookshopClient::from(testing::client(shop));
    shop.add_book(crate::svc::NewBook { title: "Emma".into(), price: 990 }).await.unwrap();

    let quotes = api::QuotesClient::from(testing::client(api::QuotesServer::new(App { shop })));
    assert_eq!(quotes.get_quote(1, 3).await.unwrap(), 2970);
}
