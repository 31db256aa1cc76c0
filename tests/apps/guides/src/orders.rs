use doudou_rt::client::ClientCredentials;
use doudou_rt::{Context, Jwt, Result, Service};
use serde::Deserialize;

doudou_rt::include_service!(pub mod api, "orders");

#[doudou_rt::service]
#[security(bearer)]
#[scopes("orders:read")]
pub trait Orders {
    /// Lists the caller's orders.
    async fn get_orders(&self, context: Context<Customer>) -> Result<Vec<String>>;

    /// Refunds an order.
    #[post("/orders/{id}/refund")]
    #[scopes("orders:read", "orders:write")]
    #[roles("STAFF")]
    async fn refund(&self, id: u64) -> Result<u64>;
}

/// The claims that the methods need. A token may have more.
#[derive(Deserialize)]
pub struct Customer {
    /// The provider's id of the user.
    pub sub: String,
}

pub struct App;

impl Orders for App {
    async fn get_orders(&self, context: Context<Customer>) -> Result<Vec<String>> {
        Ok(vec![format!("Dune for {}", context.principal().sub)])
    }

    async fn refund(&self, id: u64) -> Result<u64> {
        Ok(id)
    }
}

/// `main` passes `Jwt::from_env()?`.
pub fn server(tokens: Jwt<Customer>) -> impl Service {
    api::OrdersServer::new(App, tokens)
}

/// `main` passes `ClientCredentials::from_env()?`.
pub fn client(url: &str, account: &ClientCredentials) -> Result<api::OrdersClient> {
    let account = account.scope("orders:read").parameter("resource", "https://orders.example.com");
    Ok(api::OrdersClient::new(url)?.with_client_credentials(account))
}

#[tokio::test]
async fn a_customer_reads_but_does_not_refund() {
    let claims = serde_json::json!({ "sub": "ada", "scope": "orders:read orders:write" });
    let ada = api::OrdersClient::from(doudou_rt::testing::signed_in(server(Jwt::test()), &claims));
    assert_eq!(ada.get_orders().await.unwrap(), ["Dune for ada"]);
    assert_eq!(ada.refund(7).await.unwrap_err().status().unwrap(), 403);
}
