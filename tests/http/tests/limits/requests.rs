//! The allocations of a request on an open connection.

use std::io::{Read, Write};
use std::net::TcpStream;

use doudou_rt::layer::Defaults;
use doudou_rt::{Config, Server};

use crate::support::server;

/// Counts the allocations of a server from its start to its end, with `count` requests in between.
fn allocations(defaults: Defaults, count: u64) -> u64 {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let config = Config { manage_enable: true, ..Config::default() };
    let server = Server::new(server()).config(config).defaults(defaults).listen("127.0.0.1:0");
    let bound = runtime.block_on(server.bind()).unwrap();
    let mut stream = TcpStream::connect(bound.local_addr()).unwrap();
    let client = runtime.spawn_blocking(move || {
        for _ in 0..count {
            stream
                .write_all(b"GET /rules?levels=0 HTTP/1.1\r\nhost: a\r\naccept: */*\r\n\r\n")
                .unwrap();
            let mut response = Vec::new();
            while !response.ends_with(br#"[{"is":"x"}]"#) {
                let mut bytes = [0; 1024];
                let length = stream.read(&mut bytes).unwrap();
                response.extend(&bytes[..length]);
                assert!(length > 0 && response.starts_with(b"HTTP/1.1 200"));
            }
        }
    });
    let serve = bound.serve(async { client.await.unwrap() });
    // Only this thread's allocations are counted.
    allocation_counter::measure(|| runtime.block_on(serve).unwrap()).count_total
}

#[test]
fn the_server_allocates_only_the_future_of_a_small_request() {
    /// The handler creates a list and a string.
    const OF_HANDLER: u64 = 2;
    for defaults in [Defaults::NOTHING, Defaults::default()] {
        let added = allocations(defaults, 1100) - allocations(defaults, 100);
        assert_eq!((added + 500) / 1000, OF_HANDLER + 1, "{added} for 1,000 with {defaults:?}");
    }
}
