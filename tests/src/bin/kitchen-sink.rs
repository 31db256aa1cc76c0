//! Serves the shop, a test service that uses every feature.

use doudou_rt::{ServeError, Server};
use doudou_tests::cases::kitchen_sink::api::ShopServer;
use doudou_tests::shop::{Door, Memory};

#[tokio::main]
async fn main() -> Result<(), ServeError> {
    Server::new(ShopServer::new(Memory::new(), Door)).run().await
}
