//! An address set in code.

use doudou_rt::{Config, ServeError, Server};

use crate::service::{Echo, Running, config};
use crate::wire::Wire;

#[tokio::test]
async fn the_address_overrides_host_and_port_and_no_other_setting() {
    let other = Running::start(config()).await;
    let port = other.handle.local_addr().unwrap().port();
    for address in ["127.0.0.1:0", "localhost:0"] {
        let config = Config { port, manage_enable: true, ..Config::default() };
        let server = Running::run(Server::new(Echo).listen(address).config(config)).await;
        assert!(server.handle.local_addr().unwrap().ip().is_loopback());
        assert_eq!(Wire::connect(&server.address).await.get("/go-doudou/routes").await.status, 200);
    }
    let everywhere = Server::new(Echo).config(config()).listen(":0").bind().await.unwrap();
    assert!(everywhere.local_addr().ip().is_unspecified());
}

#[tokio::test]
async fn an_invalid_or_taken_address_is_named_in_the_error() {
    let other = Running::start(config()).await;
    for address in ["8080", "::1", "localhost:65536", "http://localhost:0", &other.address] {
        let error = Server::new(Echo).config(config()).listen(address).bind().await.unwrap_err();
        assert!(matches!(error, ServeError::Listen { .. }), "{error:?}");
        assert!(error.to_string().contains(address), "{error:?}");
    }
}
