//! Serves the shop, a test service that uses every feature.

use doudou_http_tests::cases::kitchen_sink::api::ShopServer;
use doudou_http_tests::shop::{Door, Memory};
use doudou_rt::{ServeError, Server};

#[tokio::main]
async fn main() -> Result<(), ServeError> {
    Server::new(ShopServer::new(Memory::new(), Door)).run().await
}
