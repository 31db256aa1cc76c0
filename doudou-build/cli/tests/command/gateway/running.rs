//! The same requests through `doudou run`, nginx and Traefik.

use std::collections::BTreeSet;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::Duration;
use std::{env, thread};

use rustix::process::Signal;

use super::proxies::{send, start_nginx, start_traefik};
use super::workspace;
use crate::support::{Folder, Running, assert_has, free_ports, get, repository, wait_until};

const TOOL_CALL: &str = r#"{"jsonrpc":"2.0","id":1,"method":"tools/call","params":{"name":"me"}}"#;

/// Returns the response, or the error as text.
fn call(port: u16, line: &str, body: &str) -> String {
    let response = send(port, line, "connection: close", body).and_then(io::read_to_string);
    response.unwrap_or_else(|error| error.to_string())
}

/// Returns the id of the process that answers a POST, or else the failure.
fn process(port: u16) -> Result<u32, String> {
    let response = call(port, "POST /process", "text");
    response.lines().last().and_then(|body| body.parse().ok()).ok_or(response)
}

fn only_public_routes_answer(port: u16) {
    for (line, expected) in [
        ("GET /people/me?a=/b", "\"me\""),
        ("HEAD /people/me", "200 OK"),
        ("OPTIONS /find", "POST"),
        ("GET /people/7/card", "card 7"),
        ("GET /people/a%2Fb%20%3F%25/card", "card a/b ?%"),
        ("GET /files/a/b.c/", "file a/b.c/"),
        ("GET /gr%C3%B6%C3%9Fe/a.b.json", "size a.b"),
        ("GET /gr%c3%b6%c3%9fe/%25.json", "size %"),
        ("GET /codes/x1", "code x"),
        ("GET /shop", "home"),
        ("GET /shop/", "home"),
    ] {
        let response = call(port, line, "");
        assert!(response.contains(expected), "{line}: {response}");
    }
    assert_has(&call(port, "POST /find", r#"{"children":[]}"#), &["nobody"]);
    assert_has(&call(port, "POST /shop/find", r#"{"children":[]}"#), &["sold out"]);
    assert_has(&call(port, "POST /mcp", TOOL_CALL), &["200 OK", "\"result\""]);
    assert_has(&call(port, "POST /shop/mcp", TOOL_CALL), &["404 Not Found"]);
    assert_has(&call(port, "POST /process", &"x".repeat(1_500_000)), &["200 OK"]);

    let own = "forwarded: host=other\r\nx-forwarded-host: other\r\nconnection: close";
    let marks = io::read_to_string(send(port, "GET /marks", own, "").unwrap()).unwrap();
    assert!(marks.contains("public=1") && !marks.contains("other"), "{marks}");

    let reaches_a_service =
        |line: &str| call(port, line, "").to_lowercase().contains("x-request-id");
    assert!(reaches_a_service("GET /people/me") && !reaches_a_service("DELETE /people/me"));
    let private = [
        "/people/7",
        "/codes/A",
        "/codes/%41",
        "/shop/costs",
        "/go-doudou/health/live",
        "/%67o-doudou/config",
        "/shop/go-doudou/health/live",
    ];
    for path in private {
        assert!(!reaches_a_service(&format!("GET {path}")), "{path}");
        let before =
            ["/", "/.", "/files/..", "/files/%2e%2e", "/files/a%2F..%2F..", "/people/me/../.."];
        let after = ["%2Fcard", "?/card", "#/card", "/card/..", "%2F..%2Fme", ";"];
        let forms = before.map(|start| format!("{start}{path}")).into_iter();
        for form in forms.chain(after.map(|end| format!("{path}{end}"))) {
            let response = call(port, &format!("GET {form}"), "");
            assert!(!response.contains("is not public"), "only the service refused {form}");
            // Traefik encodes a `#`, which makes it a part of a public parameter.
            let is_refused = ["HTTP/1.1 404", "HTTP/1.1 400", "card 7#"];
            assert!(is_refused.iter().any(|text| response.contains(text)), "{form}: {response}");
        }
    }

    // The stream never ends, so a proxy that buffers would pass nothing.
    let events = BufReader::new(send(port, "GET /events", "accept: */*", "").unwrap());
    assert!(events.lines().any(|line| line.unwrap().contains("first")));
}

fn run(folder: &Folder, options: &str) -> (Running, u16) {
    let mut running = folder.start(&format!("doudou run --all --port 0 {options}"));
    let port = running.wait_for("public address: http://localhost:").parse().unwrap();
    running.wait_for("watching");
    (running, port)
}

#[test]
fn run_serves_replicas_and_a_front_end_on_one_port() {
    let folder = workspace("run-");
    for file in ["web/index.html", "web/main.js", "web/.env"] {
        folder.write(file, file);
    }
    let (mut running, port) = run(&folder, "--replicas run-people=2 --web web --client web/api.ts");
    only_public_routes_answer(port);
    // gRPC callers use HTTP/2 without an upgrade.
    let marks = format!("curl -si --http2-prior-knowledge 127.0.0.1:{port}/marks");
    folder.expect(0, &marks, &["HTTP/2 200", "public=1"]);
    assert_ne!(process(port).unwrap(), process(port).unwrap());
    assert_has(&get(port, "/main.js").unwrap(), &["text/javascript", "web/main.js"]);
    let link = send(port, "GET /a/link", "accept: text/html\r\nconnection: close", "").unwrap();
    assert_has(&io::read_to_string(link).unwrap(), &["web/index.html"]);
    for path in ["/.env", "/../Cargo.toml", "/%2e%2e/Cargo.toml"] {
        assert_has(&get(port, path).unwrap(), &["404 Not Found"]);
    }

    folder.run(0, &format!("kill -KILL {}", process(port).unwrap()));
    running.wait_for("ended");
    assert_eq!(process(port).unwrap(), process(port).unwrap());
    folder.replace("run-wares/src/svc.rs", "pub trait", "#[expose] pub trait");
    running.wait_for("reloaded");
    assert_has(&get(port, "/shop/costs").unwrap(), &["200 OK"]);
    assert_has(&folder.read("web/api.ts"), &["costs("]);
    folder.write("run-wares/.env", "GDD_PORT=6061");
    running.wait_for("two services expose one route");
    assert_has(&get(port, "/shop").unwrap(), &["home"]);
    drop(running);

    // A development server gets the other paths, with their upgrades.
    folder.write("run-wares/.env", "GDD_ROUTE_ROOT_PATH=/shop");
    let web = TcpListener::bind("127.0.0.1:0").unwrap();
    let (_running, port) = run(&folder, &format!("--web http://{}/", web.local_addr().unwrap()));
    let upgrade = "connection: upgrade\r\nupgrade: websocket";
    let mut browser = send(port, "GET /reload", upgrade, "").unwrap();
    let skip_head =
        |stream: &TcpStream| BufReader::new(stream).lines().any(|line| line.unwrap().is_empty());
    let (mut server, _) = web.accept().unwrap();
    assert!(skip_head(&server));
    write!(server, "HTTP/1.1 101 Switching Protocols\r\n{upgrade}\r\n\r\n").unwrap();
    assert!(skip_head(&browser));
    server.write_all(b"reload").unwrap();
    let mut message = [0; 6];
    browser.read_exact(&mut message).unwrap();
    assert_eq!(&message, b"reload");
}

#[test]
#[ignore = "needs `tests/run typescript`"]
fn one_client_and_one_page_have_both_services() {
    let folder = workspace("typed-");
    folder.replace("typed-wares/src/svc.rs", "#[expose]", "/// </script><!--\n#[expose]");
    let (_running, port) = run(&folder, "--client api.mts");
    let origin = format!("http://127.0.0.1:{port}");
    folder
        .write("main.mts", &include_str!("../../data/gateway/main.mts").replace("ORIGIN", &origin));
    let tools = Path::new(env!("CARGO_TARGET_TMPDIR")).with_file_name("tools/validate");
    let path = format!("export PATH={tools:?}/venv/bin:{tools:?}/node_modules/.bin:$PATH");
    let tsc = "tsc --strict --noUnusedLocals --target es2022 --module nodenext main.mts";
    assert_eq!(
        folder.run(0, &format!("{path}; {tsc} && node main.mjs")),
        "card a/b home\n404,409\n"
    );

    let open = repository().join("tests/tools/browser/open");
    let open = format!("{open:?} --timeout 300 --read '#doc:has(.opblock)' {origin}/_doc");
    folder.expect(0, &open, &["/card", "/shop", "\"console_errors\": []"]);
}

/// Checks `routes` with shorter times, before two servers that never answer.
fn nginx_repeats_no_slow_request(folder: &Folder, routes: impl Fn([u16; 2]) -> String, port: u16) {
    let silent = [(); 2].map(|()| TcpListener::bind("127.0.0.1:0").unwrap());
    let routes = routes(silent.each_ref().map(|listener| listener.local_addr().unwrap().port()));
    folder.run(0, &format!("{routes} nginx --listen 127.0.0.1:{port} > routes.conf"));
    let text = folder.read("routes.conf");
    let text =
        text.replace(" 1h;", " 2s;").replace(" 30s;", " 1s;").replace("(?:GET", "(?:DELETE|GET");
    folder.write("routes.conf", &text);
    let mut nginx = start_nginx(folder);
    wait_until(|| TcpStream::connect(("127.0.0.1", port)).is_ok());
    assert_has(&call(port, "DELETE /people/me", ""), &["504 Gateway"]);
    let is_called = |listener: &&TcpListener| {
        listener.set_nonblocking(true).and_then(|()| listener.accept()).is_ok()
    };
    assert_eq!(silent.iter().filter(is_called).count(), 1);
    nginx.stop(Signal::TERM);
}

#[test]
fn nginx_and_traefik_pass_the_public_routes_and_lose_none_in_a_restart() {
    let folder = workspace("proxied-");
    folder.run(0, "cargo build");
    let [first, wares, nginx] = [10_000, 18_000, 19_000].map(free_ports);
    let traefik = nginx + 1;
    let settings = "GDD_SHUTDOWN_DELAY=3s GDD_TRUSTED_PROXIES=127.0.0.1 DOUDOU_HOST=localhost";
    folder.write(".env.prod", &settings.replace(' ', "\n"));
    let start = |name: &str, port: u16, root: &str| {
        let own = format!("GDD_HOST=127.0.0.1 GDD_PORT={port} GDD_ROUTE_ROOT_PATH={root}");
        let program = format!("GDD_MANAGE_ENABLE=on \"$CARGO_TARGET_DIR\"/debug/proxied-{name}");
        let mut running = folder.start(&format!("{settings} {own} {program}"));
        running.wait_for("listening on");
        running
    };
    let mut replicas = [first, first + 1].map(|port| (port, start("people", port, "/")));
    let _wares = start("wares", wares, "/shop");
    // A service refuses what a proxy passes by mistake.
    let passed =
        send(wares, "POST /shop/mcp", "x-doudou-public: 1\r\nconnection: close", TOOL_CALL);
    assert_has(&passed.and_then(io::read_to_string).unwrap(), &["is not public"]);
    for (port, path) in
        [(first, "/people/x%2F..%2Fme"), (first, "/go-doudou/config"), (wares, "/shop/costs")]
    {
        assert_has(&get(port, path).unwrap(), &["200 OK"]);
        let passed =
            send(port, &format!("GET {path}"), "x-doudou-public: 1\r\nconnection: close", "");
        assert_has(
            &passed.and_then(io::read_to_string).unwrap(),
            &["404 Not Found", "is not public"],
        );
    }

    let routes = |[first, second]: [u16; 2]| {
        format!(
            "doudou routes --upstream proxied-people=127.0.0.1:{first},127.0.0.1:{second} \
         --upstream proxied-wares=127.0.0.1:{wares} --format"
        )
    };
    nginx_repeats_no_slow_request(&folder, routes, nginx);
    let routes = routes([first, first + 1]);
    let said = folder.run(0, &format!("{routes} nginx --listen 127.0.0.1:{nginx} > routes.conf"));
    // With these settings there is no warning, and only the note about balancers.
    assert!(said.lines().count() == 1 && said.contains("name it with --balancer"), "{said}");
    folder.run(0, &format!("{routes} traefik --out routes/prod.yaml"));
    // The files of another profile must not interfere.
    folder.write(".env.other", "DOUDOU_HOST=other.example\nGDD_ROUTE_ROOT_PATH=/other");
    folder.write("proxied-wares/.env.other", "GDD_ROUTE_ROOT_PATH=/shop");
    folder.run(0, &format!("{routes} traefik --env other > routes/other.yaml"));
    folder.run(0, &format!("{routes} nginx --env other --listen 127.0.0.1:{nginx} >> routes.conf"));
    let mut proxies = vec![(nginx, start_nginx(&folder))];
    proxies.extend(start_traefik(&folder, traefik, "").map(|running| (traefik, running)));
    let ports: Vec<_> = proxies.iter().map(|(port, _)| *port).collect();
    for &port in &ports {
        wait_until(|| process(port).is_ok());
        only_public_routes_answer(port);
    }

    let is_done = &AtomicBool::new(false);
    let answers = &Mutex::new(Vec::new());
    let await_processes = |count: usize| {
        wait_until(|| {
            let answers = answers.lock().unwrap();
            let good = answers.iter().filter(|answer| matches!(answer, (_, Ok(_))));
            good.collect::<BTreeSet<_>>().len() == count * ports.len()
        });
    };
    thread::scope(|scope| {
        for port in ports.repeat(4) {
            scope.spawn(move || {
                while !is_done.load(Relaxed) {
                    let answer = (port, process(port));
                    answers.lock().unwrap().push(answer);
                    thread::sleep(Duration::from_millis(2));
                }
            });
        }
        let restarts = scope.spawn(|| {
            await_processes(2);
            for round in 0..2 * env::var("DOUDOU_ROUNDS").map_or(1, |text| text.parse().unwrap()) {
                let (port, running) = &mut replicas[round % 2];
                assert_eq!(running.stop(Signal::TERM), Some(0));
                *running = start("people", *port, "/");
                await_processes(round + 3);
            }
        });
        let result = restarts.join();
        is_done.store(true, Relaxed);
        result.unwrap();
    });
    replicas.iter_mut().for_each(|(_, running)| running.signal(Signal::KILL));
    let answers = answers.lock().unwrap();
    let lost: Vec<_> = answers.iter().filter(|(_, answer)| answer.is_err()).collect();
    assert!(lost.is_empty(), "of {} requests, with nginx at {nginx}: {lost:#?}", answers.len());
}
