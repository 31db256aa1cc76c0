use doudou_rt::{Result, Service};

// The generated server, client and OpenAPI document.
doudou_rt::include_service!(pub mod api, "greeter");

#[doudou_rt::service]
pub trait Greeter {
    /// The name of the method gives its route: `GET /greeting?name=…`.
    async fn get_greeting(&self, name: String) -> Result<String>;
}

/// The state that all requests share.
pub struct App;

impl Greeter for App {
    async fn get_greeting(&self, name: String) -> Result<String> {
        Ok(format!("Hello, {name}!"))
    }
}

pub fn server() -> impl Service {
    api::GreeterServer::new(App)
}

#[tokio::test]
async fn the_client_calls_the_server() {
    let greeter = api::GreeterClient::from(doudou_rt::testing::client(server()));
    assert_eq!(greeter.get_greeting("Ada".into()).await.unwrap(), "Hello, Ada!");
}
