//! An address set in code.

use doudou_rt::{Config, ServeError, Server};

use crate::log::Log;
use crate::server::service::{Echo, Running, config};
use crate::server::wire::Wire;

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
async fn a_debug_build_in_development_listens_on_loopback_unless_it_has_a_host() {
    for (env, host, is_local) in
        [("", "", true), ("test", "", true), ("prod", "", false), ("", "0.0.0.0", false)]
    {
        let config = Config { env: env.to_owned(), host: host.to_owned(), ..config() };
        let server = Server::new(Echo).config(config).bind().await.unwrap();
        let expected = is_local && cfg!(debug_assertions);
        assert_eq!(server.local_addr().ip().is_loopback(), expected, "{env} {host}");
    }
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

#[tokio::test]
async fn a_port_that_is_taken_on_ipv4_is_refused_or_warned_of() {
    for ip in ["127.0.0.1", "0.0.0.0"] {
        let other = std::net::TcpListener::bind((ip, 0)).unwrap();
        let address = format!(":{}", other.local_addr().unwrap().port());
        let log = Log::collect(tracing::Level::WARN);
        // The system decides whether `[::]` may share the port.
        match Server::new(Echo).config(config()).listen(&address).bind().await {
            Ok(_) => assert!(log.text().contains("another program listens on port")),
            Err(error) => assert!(matches!(error, ServeError::Listen { .. }), "{error:?}"),
        }
    }
}

#[cfg(unix)]
#[tokio::test]
async fn localhost_is_served_on_both_loopback_addresses_or_not_at_all() {
    for ip in ["127.0.0.1", "[::1]"] {
        // The machine may have no IPv6.
        let Ok(taken) = std::net::TcpListener::bind(format!("{ip}:0")) else { continue };
        for per_core in [false, true] {
            let server = |port| {
                let host = "localhost".to_owned();
                let config =
                    Config { host, port, manage_enable: true, manage_port: Some(0), ..config() };
                let server = Server::new(Echo).config(config);
                if per_core { server.per_core() } else { server }
            };
            let running = Running::run(server(0)).await;
            let [port, manage] = [running.handle.local_addr(), running.handle.manage_addr()]
                .map(|address| address.unwrap().port());
            for (port, path) in [(port, "/ping"), (manage, "/go-doudou/health/live")] {
                assert_eq!(
                    Wire::connect(&format!("{ip}:{port}")).await.get(path).await.status,
                    200
                );
            }
            for port in [port, taken.local_addr().unwrap().port()] {
                let error = server(port).bind().await.unwrap_err();
                assert!(format!("{error:?}").contains("in use"), "{error:?}");
            }
        }
    }
}
