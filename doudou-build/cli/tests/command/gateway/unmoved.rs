//! nginx and Traefik in front of an old service, of which one route has moved.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::TcpStream;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use ring::digest::{SHA1_FOR_LEGACY_USE_ONLY, digest};

use super::proxies::{send, start_nginx, start_traefik};
use crate::stub::{Seen, Stub, response};
use crate::support::{Folder, Running, assert_has, free_ports, repository, wait_until};

const SERVICE: &str = r#"use doudou_rt::Result;
    #[doudou_rt::service]
    pub trait Shop {
        #[expose] #[get("/goods/{id}")] async fn good(&self, id: u8, #[header] token: String) -> Result<String>;
        #[put("/goods/{id}")] async fn change(&self, id: u8) -> Result<()>;
    }
    pub struct App;
    impl Shop for App {
        async fn good(&self, id: u8, token: String) -> Result<String> { Ok(format!("new {id} {token}")) }
        async fn change(&self, _: u8) -> Result<()> { Ok(()) }
    }"#;

/// Starts a service that allows every origin, and greets on a WebSocket.
fn old_service() -> Stub {
    Stub::start(|seen, stream| {
        if let Some(key) =
            seen.header("sec-websocket-key").filter(|_| seen.header("upgrade").is_some())
        {
            return greet(key, stream);
        }
        if seen.line == "GET /events" {
            stream
                .write_all(b"HTTP/1.1 200 OK\r\ncontent-type: text/event-stream\r\n\r\nfirst\n")?;
            return stream.read(&mut [0]).map(drop);
        }
        let cors =
            ["origin", "methods", "headers"].map(|name| format!("access-control-allow-{name}: *"));
        let body = format!("old {}", seen.header("access_token").unwrap_or_default());
        stream.write_all(response(200, &[&cors[0], &cors[1], &cors[2]], &body).as_bytes())
    })
}

/// Accepts a WebSocket as RFC 6455 says, and sends one text message.
fn greet(key: &str, stream: &mut TcpStream) -> io::Result<()> {
    let text = format!("{key}258EAFA5-E914-47DA-95CA-C5AB0DC85B11");
    let accept = STANDARD.encode(digest(&SHA1_FOR_LEGACY_USE_ONLY, text.as_bytes()));
    let head = "HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: websocket";
    stream.write_all(format!("{head}\r\nsec-websocket-accept: {accept}\r\n\r\n").as_bytes())?;
    stream.write_all(b"\x81\x06hello\n")?;
    stream.read(&mut [0]).map(drop)
}

/// Two stubs behind the proxies.
struct Switch {
    old: Stub,
    new: Stub,
    /// The port of each proxy that is installed.
    proxies: Vec<(u16, Running)>,
    _folder: Folder,
}

impl Switch {
    /// The proxies get free ports from `from` on. `balancer` is the address of a declared one.
    fn start(from: u16, balancer: Option<&str>) -> Self {
        let folder = Folder::project("shop");
        folder.write("src/svc.rs", SERVICE);
        let (old, new) = (old_service(), Stub::answering(|_| response(200, &[], "new")));
        let mut routes =
            format!("doudou routes --upstream shop=127.0.0.1:{} --web {}", new.port, old.url());
        let mut trusted = String::new();
        if let Some(address) = balancer {
            routes += &format!(" --balancer {address}");
            trusted = format!("--entrypoints.public.forwardedheaders.trustedips={address}");
        }

        let port = free_ports(from);
        folder.run(
            0,
            &format!("{routes} --format nginx --listen 127.0.0.1:{port} --out routes.conf"),
        );
        folder.run(0, &format!("{routes} --format traefik --out routes/prod.yaml"));
        let mut proxies = vec![(port, start_nginx(&folder))];
        proxies.extend(start_traefik(&folder, port + 1, &trusted).map(|own| (port + 1, own)));
        for (port, _) in &proxies {
            let answer = || send(*port, "GET /goods/1", "connection: close", "");
            wait_until(|| {
                answer().and_then(io::read_to_string).is_ok_and(|text| text.ends_with("new"))
            });
        }
        Self { old, new, proxies, _folder: folder }
    }

    /// Sends a request, and returns which service got it, and in what form.
    #[track_caller]
    fn pass(&self, port: u16, line: &str, headers: &[&str], body: &str) -> (&'static str, Seen) {
        let headers = [headers, &["x-marker: 1"]].concat().join("\r\n");
        let mut answer = BufReader::new(send(port, line, &headers, body).unwrap()).lines();
        assert_has(&answer.next().unwrap().unwrap(), &["200"]);
        for (name, stub) in [("old", &self.old), ("new", &self.new)] {
            // The others are health checks.
            if let Some(seen) =
                stub.take().into_iter().find(|seen| seen.header("x-marker").is_some())
            {
                return (name, seen);
            }
        }
        panic!("no service got {line}");
    }
}

#[test]
fn an_unmoved_request_arrives_as_it_was_sent() {
    let switch = Switch::start(11_000, None);
    for &(port, _) in &switch.proxies {
        for (method, expected) in [("GET", "new"), ("PUT", "old"), ("DELETE", "old")] {
            let asked = format!("access-control-request-method: {method}");
            let (service, _) =
                switch.pass(port, "OPTIONS /goods/1", &["origin: http://a", &asked], "");
            assert_eq!(service, expected, "{port} {method}");
        }

        let upload = "x".repeat(20 << 20);
        let line = "PUT /goods/1?a=%2F&b";
        let (service, seen) =
            switch.pass(port, line, &["access_token: t", "x-doudou-lane: 2"], &upload);
        assert_eq!((service, &*seen.line, seen.body.len()), ("old", line, upload.len()));
        assert_eq!(
            [seen.header("access_token"), seen.header("x-doudou-lane")],
            [Some("t"), Some("2")]
        );

        let upgrade = "connection: upgrade\r\nupgrade: websocket\r\nsec-websocket-key: a2V5";
        for (line, headers, expected) in
            [("GET /chat", upgrade, "hello"), ("GET /events", "a: b", "first")]
        {
            let mut lines = BufReader::new(send(port, line, headers, "").unwrap()).split(b'\n');
            assert!(
                lines.any(|line| line.unwrap().ends_with(expected.as_bytes())),
                "{port} {line}"
            );
        }

        for (line, protocol) in [("GET /goods/1", "websocket"), ("GET /chat", "h2c")] {
            let upgrade = format!("upgrade: {protocol}");
            let (_, seen) = switch.pass(port, line, &["connection: upgrade", &upgrade], "");
            assert_eq!(seen.header("upgrade"), None, "{port} {line}");
        }
    }
}

const WITH_HYPHENS: [&str; 5] = [
    "forwarded: for=forged",
    "x-forwarded-for: forged",
    "x-forwarded-host: forged",
    "x-forwarded-proto: forged",
    "x-forwarded-prefix: /forged",
];
const NEVER_PASSING: [&str; 5] = [
    "x-doudou-public: forged",
    "x_doudou_public: forged",
    "x_forwarded_for: forged",
    "x-forwarded_host: forged",
    "X_Forwarded-Ssl: forged",
];

#[test]
fn only_a_declared_balancer_sets_forwarding_headers() {
    for (balancer, is_trusted) in
        [(None, false), (Some("10.9.0.0/16"), false), (Some("127.0.0.1"), true)]
    {
        let switch = Switch::start(12_000, balancer);
        for &(port, _) in &switch.proxies {
            for (line, expected) in [("GET /goods/1", "new"), ("GET /carts?a=1", "old")] {
                let (service, seen) =
                    switch.pass(port, line, &[WITH_HYPHENS, NEVER_PASSING].concat(), "");
                assert_eq!((service, &*seen.line), (expected, line));

                let forged = seen.headers.iter().filter(|(_, value)| value.contains("forged"));
                let mut passed: Vec<_> = forged.map(|(name, _)| &**name).collect();
                passed.sort_unstable();
                let mut allowed = WITH_HYPHENS.map(|line| line.split(':').next().unwrap()).to_vec();
                allowed.retain(|_| is_trusted);
                allowed.sort_unstable();
                assert_eq!(passed, allowed, "{port} {balancer:?} {line}");
                assert!(seen.header("x-forwarded-for").unwrap().ends_with("127.0.0.1"));
            }
        }
    }
}

const PAGE: &str = r#"<script type="module">
    const text = async (method, headers) => (await fetch("http://PROXY/goods/7", { method, headers })).text();
    const greeting = await new Promise((resolve, reject) => {
        const socket = new WebSocket("ws://PROXY/chat");
        socket.onmessage = (event) => resolve(event.data.trim());
        socket.onerror = reject;
    });
    const answers = [await text("GET", { token: "a" }), await text("PUT", { access_token: "b" }), greeting];
    document.body.innerHTML = `<p>${answers.join(", ").replaceAll('"', "")}</p>`;
</script><body></body>"#;

#[test]
#[ignore = "needs `tests/run typescript`"]
fn a_page_of_another_origin_uses_both_services_and_a_websocket() {
    let folder = Folder::project("switched");
    folder.run(0, "rm -r src tests");
    folder.write("src/svc.rs", SERVICE);
    folder.write("build.rs", "fn main() { doudou_build::compile(\"svc.rs\"); }");
    let main = "mod svc; doudou_rt::include_service!(mod api, \"svc\");
        #[tokio::main] async fn main() {
            doudou_rt::Server::new(api::ShopServer::new(svc::App)).run().await.unwrap();
        }";
    folder.write("src/main.rs", main);
    folder.run(0, "cargo build");

    let (old, port) = (old_service(), free_ports(13_000));
    let (proxy, new) = (format!("127.0.0.1:{port}"), port + 1);
    let html = PAGE.replace("PROXY", &proxy);
    let page = Stub::answering(move |_| response(200, &["content-type: text/html"], &html));
    let settings = format!("GDD_HOST=127.0.0.1 GDD_PORT={new} GDD_CORS_ORIGINS={}", page.url());
    let mut service = folder.start(&format!("{settings} \"$CARGO_TARGET_DIR\"/debug/switched"));
    service.wait_for("listening on");
    let routes = format!("doudou routes --upstream switched=127.0.0.1:{new} --web {}", old.url());
    folder.run(0, &format!("{routes} --format nginx --listen {proxy} --out routes.conf"));
    let _nginx = start_nginx(&folder);
    wait_until(|| TcpStream::connect(&proxy).is_ok());

    let open = repository().join("tests/tools/browser/open");
    let open = format!("{open:?} --allow http://{proxy} --read p {}", page.url());
    folder.expect(0, &open, &["new 7 a, old b, hello", "\"console_errors\": []"]);
}

#[test]
fn nginx_reports_a_repeated_directive_at_the_line_with_the_cure() {
    let folder = Folder::project("shop");
    folder.write("src/svc.rs", SERVICE);
    folder.run(0, "doudou routes --format nginx --web 127.0.0.1:1 --out routes.conf");
    folder.write("doudou.d/own.conf", "underscores_in_headers on;");
    folder.write("nginx.conf", "events {} http { include routes.conf; }");

    let error =
        folder.run(1, "PATH=\"$PATH:/usr/sbin\" nginx -e stderr -p \"$PWD\" -c nginx.conf -t");
    let routes = folder.read("routes.conf");
    let cure = routes.lines().position(|line| line.contains("remove the one in doudou.d")).unwrap();
    assert_has(&error, &[&format!("routes.conf:{}", cure + 1)]);
}
