//! The examples of the pages on clients and service discovery.

pub mod users_svc;

use std::time::Duration;

use doudou_registries::{Consul, Nacos};
use doudou_rt::client::{Client, Hedge, Retries, reqwest};
use doudou_rt::http::StatusCode;
use doudou_rt::registry::{Dns, Registry};
use doudou_rt::{Result, Server, Service};

use users_api::{UsersvcClient, UsersvcClient as PricesClient};

doudou_rt::include_service!(mod users_api, "excerpts_clients_users_svc");

fn create(registry: Registry, token: String) -> Result<()> {
    let fixed = UsersvcClient::new("http://localhost:6060/api")?;
    let configured = UsersvcClient::from_env()?;
    let balanced = UsersvcClient::discover(registry.clone())?;

    let dns = Dns::new("http://users.default.svc.cluster.local.:6060")?;
    let users = UsersvcClient::discover(dns)?;

    let client = Client::builder("Usersvc")
        .discover(registry)
        .retries(Retries { attempts: 2, ..Retries::default() })
        .hedge(Hedge::After(Duration::from_millis(50)))
        .build()?;

    let client = Client::new("https://users.example.com")?.with_bearer(&token);
    let users = UsersvcClient::from(client);

    let http = reqwest::Client::builder()
        .redirect(reqwest::redirect::Policy::none())
        .retry(reqwest::retry::never())
        .timeout(Duration::from_secs(10))
        .build()?;
    let users = UsersvcClient::from(Client::with_http("http://localhost:6060", http)?);

    drop(token);
    Ok(())
}

async fn call(users: UsersvcClient) -> Result<()> {
    let user = users.get_user(7).timeout(Duration::from_millis(500)).await?;

    let name = match users.get_user(7).await {
        Ok(user) => user.name,
        Err(error) if error.status() == Some(StatusCode::NOT_FOUND) => "a former user".to_owned(),
        Err(error) => return Err(error.into()),
    };

    doudou_rt::spawn(async move { users.get_user(7).await });
    Ok(())
}

fn serve(shop: impl Service, quotes: impl Service, service: impl Service) {
    let server = Server::new((shop, quotes));
    let server = Server::new(service).data(&serde_json::json!({ "region": "eu" }));
}

fn discover(nacos: Nacos, consul: &Consul) -> Result<()> {
    let prices = PricesClient::from(Client::discover("prices", nacos)?);
    let canaries = Client::discover("prices", consul.tagged("canary"))?;
    Ok(())
}
