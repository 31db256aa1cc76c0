use doudou_rt::{Result, Service};

doudou_rt::include_service!(pub mod api, "stock");

#[doudou_rt::service]
pub trait Stock {
    /// Reserves copies of a book.
    async fn post_reservation(
        &self,
        book: u64,
        #[garde(range(min = 1, max = 10))] copies: u32,
    ) -> Result<(), StockError>;
}

#[derive(Debug, thiserror::Error, doudou_rt::Problem)]
pub enum StockError {
    /// Too few copies are in stock.
    #[error("only {left} copies are left")]
    #[status(409)]
    TooFew { left: u32 },

    /// Without `#[status]`, the caller gets a bare 500 and the log gets the cause.
    #[error("the warehouse file is unreadable")]
    Warehouse(#[from] std::io::Error),
}

pub struct App;

impl Stock for App {
    async fn post_reservation(&self, book: u64, copies: u32) -> Result<(), StockError> {
        let left = copies_in_stock(book)?;
        if copies > left {
            return Err(StockError::TooFew { left });
        }
        Ok(())
    }
}

/// Stands in for a warehouse that fails for every book but the first.
fn copies_in_stock(book: u64) -> std::io::Result<u32> {
    if book == 1 { Ok(3) } else { Err(std::io::ErrorKind::PermissionDenied.into()) }
}

pub fn server() -> impl Service {
    api::StockServer::new(App)
}

#[tokio::test]
async fn the_client_gets_the_variant() {
    use doudou_rt::client::ClientError;

    let stock = api::StockClient::from(doudou_rt::testing::client(server()));
    let error = stock.post_reservation(1, 5).await.unwrap_err();
    assert!(matches!(error, ClientError::Service(StockError::TooFew { left: 3 })));
}
