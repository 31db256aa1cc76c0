//! The guide about slow requests, with its three processes.

mod otlp;
mod troubles;

use std::net::TcpListener;
use std::process::Command;
use std::time::{Duration, Instant};

use doudou_test_support::program;
use doudou_test_support::program::Program;
use serde_json::{Value, json};

const KEY: (&str, &str) = ("GDD_MEM_SECRET_KEY", "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=");
const MARKUP: &str = "<img src=x onerror=alert(1)>";

struct Node {
    program: Program,
    url: String,
}

/// Starts a process that calls `next`, or else itself.
fn start(ip: &str, next: Option<&Node>, variables: &[(&str, &str)]) -> Node {
    let address = TcpListener::bind((ip, 0)).unwrap().local_addr().unwrap();
    let url = format!("http://{address}");
    let port = address.port().to_string();
    let base = [
        ("GDD_ENV", "dev"),
        // Another profile may not fall back to the database in `.env`.
        ("DATABASE_URL", "sqlite::memory:"),
        ("GDD_HOST", ip),
        ("GDD_PORT", &port),
        ("BOOKSHOP", &url),
        ("SHELVES", next.map_or(&url, |next| &next.url)),
    ];
    let home = program::home(env!("CARGO_TARGET_TMPDIR"), "requests");
    std::fs::copy(concat!(env!("CARGO_MANIFEST_DIR"), "/.env"), home.join(".env")).unwrap();
    let is_drill = variables.iter().any(|(name, _)| *name == "TROUBLES");
    let mut command = Command::new(if is_drill {
        env!("CARGO_BIN_EXE_drill")
    } else {
        env!("CARGO_BIN_EXE_doudou-guides")
    });
    let variables = base.into_iter().chain(variables.iter().copied());
    let mut program = program::start(&mut command, home, variables);
    program.wait_for_address();
    Node { program, url }
}

/// Starts a member of the cluster whose seed is at the address `seed`.
fn member(name: &str, ip: &str, seed: &str, next: Option<&Node>, more: &[(&str, &str)]) -> Node {
    let seed = format!("{seed}:7946");
    let own = [
        ("GDD_MODE", "micro"),
        ("GDD_SERVICE_NAME", name),
        ("GDD_MEM_NAME", name),
        ("GDD_MEM_PORT", "7946"),
        ("GDD_MEM_SEED", &*seed),
        ("GDD_MEM_DEAD_TIMEOUT", "1h"),
    ];
    start(ip, next, &[&own, more].concat())
}

/// Starts `home`, `shelf` and `ranking` as one cluster. `ranking` gets further variables.
fn cluster(of_all: &[(&str, &str)], of_ranking: &[(&str, &str)]) -> [Node; 3] {
    let seed = program::new_ip();
    let ranking = member("ranking", &seed, &seed, None, &[of_all, of_ranking].concat());
    let shelf = member("shelf", &program::new_ip(), &seed, Some(&ranking), of_all);
    let home = member("home", &program::new_ip(), &seed, Some(&shelf), of_all);
    for node in [&home, &shelf] {
        eventually(|| [&home, &shelf, &ranking].into_iter().all(|other| node.knows(other)));
    }
    [home, shelf, ranking]
}

#[track_caller]
fn eventually(mut condition: impl FnMut() -> bool) {
    let start = Instant::now();
    while !condition() {
        // Some conditions need many requests, whose planted delay grows with the load.
        assert!(start.elapsed() < 5 * program::WAIT_TIMEOUT, "the condition never holds");
        std::thread::sleep(Duration::from_millis(100));
    }
}

impl Node {
    fn get(&self, path: &str, headers: &[&str]) -> String {
        let mut curl = Command::new("curl");
        curl.args(["-q", "-sSg", "--max-time", "120", "--noproxy", "*"])
            .arg(format!("{}{path}", self.url));
        curl.args(["-u", ":sesame"].iter().filter(|_| path.starts_with("/go-doudou/")));
        curl.args(headers.iter().flat_map(|header| ["-H", header]));
        String::from_utf8(curl.output().unwrap().stdout).unwrap()
    }

    fn knows(&self, other: &Self) -> bool {
        self.get("/go-doudou/registry.json", &[]).contains(&other.url)
    }

    fn requests(&self, query: &str) -> Value {
        serde_json::from_str(&self.get(&format!("/go-doudou/requests.json?{query}"), &[])).unwrap()
    }

    /// Waits until the waterfall of `r-1` has a row of this kind whose name contains `text`. A
    /// busy member may miss one question.
    #[track_caller]
    fn waterfall_with(&self, kind: &str, text: &str) -> Value {
        let mut found = Value::Null;
        eventually(|| {
            found = self.requests("show=r-1");
            rows(&found, kind).iter().any(|row| row["name"].as_str().unwrap().contains(text))
        });
        found
    }

    fn status(&self) -> Value {
        serde_json::from_str(&self.get("/go-doudou/status.json", &[])).unwrap()
    }

    /// Returns a problem of this kind that has `text` anywhere.
    fn problem(&self, kind: &str, text: &str) -> Option<Value> {
        let is_wanted = |finding: &&Value| {
            finding["kind"] == kind
                && finding["note"] == false
                && finding.to_string().contains(text)
        };
        self.status()["findings"].as_array().unwrap().iter().find(is_wanted).cloned()
    }

    /// Waits for a [`problem`](Self::problem).
    #[track_caller]
    fn finding(&self, kind: &str, text: &str) -> Value {
        let mut found = None;
        eventually(|| {
            found = self.problem(kind, text);
            found.is_some()
        });
        found.unwrap()
    }

    /// Opens a management page in the browser, and returns what the steps have read.
    fn browse(&self, page: &str, steps: &[&str]) -> Vec<Value> {
        let tool = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tools/browser/open");
        let url = format!("{}/go-doudou/{page}", self.url);
        let output =
            Command::new(tool).args(["--timeout", "300"]).args(steps).arg(url).output().unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        let seen: Value = serde_json::from_slice(&output.stdout).unwrap();
        assert_eq!((&seen["console_errors"], &seen["foreign_requests"]), (&json!([]), &json!([])));
        seen["read"].as_array().unwrap().clone()
    }
}

fn rows<'a>(waterfall: &'a Value, kind: &str) -> Vec<&'a Value> {
    waterfall["spans"].as_array().unwrap().iter().filter(|row| row["kind"] == kind).collect()
}

#[test]
fn one_call_through_three_processes_is_one_waterfall() {
    // The clock of the last node is 400 days behind.
    let clock = [
        ("LD_PRELOAD", "/usr/$LIB/faketime/libfaketimeMT.so.1"),
        ("FAKETIME", "-400d"),
        ("FAKETIME_DONT_FAKE_MONOTONIC", "1"),
    ];
    let [home, shelf, ranking] = cluster(&[KEY], &clock);
    let note = format!("x-note: it's {MARKUP}");
    let path = "/home?reader=%3Cimg%20src=x%20onerror=alert(1)%3E&token=hunter2";
    let secrets = ["authorization: Bearer hunter2", "x-auth-token: hunter2-b"];
    assert_eq!(home.get(path, &["x-request-id: r-1", secrets[0], secrets[1], &note]), "[]");

    let found = home.waterfall_with("statement", "WITH RECURSIVE");
    let requests = rows(&found, "request");
    let calls = rows(&found, "call");
    let places: Vec<_> = requests
        .iter()
        .map(|request| json!([request["depth"], request["node"], request["name"]]))
        .collect();
    let expected = json!([
        [0, "home", "GET /home"],
        [2, "shelf", "GET /shelf"],
        [4, "ranking", "GET /ranking"]
    ]);
    assert_eq!(json!(places), expected, "{found}");
    let year = |node: &Node, name| {
        node.requests(&format!("service={name}"))["requests"][0]["time"].to_string()[..5].to_owned()
    };
    assert!(
        year(&ranking, "ranking") < year(&home, "home"),
        "the clocks agree; apt-get install faketime"
    );
    let start = |row: &Value| row["start_ms"].as_f64().unwrap();
    let end = |row: &Value| start(row) + row["duration_ms"].as_f64().unwrap();
    for (call, request) in calls.iter().zip(&requests[1..]) {
        assert!(start(call) <= start(request) && end(request) <= end(call) + 0.002, "{found}");
    }
    let span = rows(&found, "span")[0];
    let statements = rows(&found, "statement");
    assert_eq!((&span["name"], &span["depth"]), (&json!("load titles"), &json!(3)));
    assert!(
        statements[1..]
            .iter()
            .all(|statement| statement["depth"] == 4 && statement["node"] == "shelf"),
        "{found}"
    );
    assert_eq!(
        (&found["repeated"][0]["service"], &found["repeated"][0]["count"]),
        (&json!("shelf"), &json!(5))
    );
    assert!(
        !found.to_string().contains("hunter2") && !found.to_string().contains("400000"),
        "{found}"
    );
    // Any node that took part finds the whole request.
    assert_eq!(ranking.waterfall_with("request", "GET /home")["request"]["node"], "home");
    assert_eq!(shelf.requests("route=SHELF")["requests"][0]["caller"], "home");

    // A shell reads the header as it was sent.
    let curl = format!("curl() {{ printf '%s\\n' \"$@\"; }}; {}", found["curl"].as_str().unwrap());
    let words =
        String::from_utf8(Command::new("sh").args(["-c", &curl]).output().unwrap().stdout).unwrap();
    assert!(
        words.contains(&format!("\n{note}\n"))
            && words.contains("\nauthorization: ***\n")
            && words.contains("\nx-auth-token: ***\n"),
        "{words}"
    );

    let click = ["--click", "#requests a", "--wait", "WITH RECURSIVE", "--read", "main"];
    let elements = ["--evaluate", "document.querySelectorAll('main img').length"];
    let read = home.browse("requests?route=/home", &[&click[..], &elements].concat());
    for text in [
        "ranking",
        "WHERE n<?) SELECT",
        "ran one statement 5 times",
        &format!("reader={MARKUP}"),
        "x-note",
    ] {
        assert!(read[0].as_str().unwrap().contains(text), "{text}: {}", read[0]);
    }
    assert_eq!(read[1], 0);

    let map = "document.querySelector('.calls svg').ariaLabel";
    let overflow = "document.documentElement.scrollWidth > innerWidth";
    let steps = [
        "--size",
        "390x800",
        "--dark",
        "--read",
        ".rows:has(.chart)",
        "--evaluate",
        map,
        "--evaluate",
        overflow,
    ];
    let read = home.browse("", &steps);
    assert!(read[0].as_str().unwrap().contains("GET /home"), "{}", read[0]);
    assert!(
        read[1].as_str().unwrap().starts_with("clients calls home; home calls shelf"),
        "{}",
        read[1]
    );
    assert_eq!(read[2], false);
    eventually(|| home.get("/go-doudou/", &[]).contains("shelf calls ranking"));

    // The node in the middle dies. The part behind it is still shown.
    drop(shelf);
    home.waterfall_with("missing", "shelf ");
    assert_eq!(rows(&home.waterfall_with("request", "GET /ranking"), "request").len(), 2);
}

#[test]
fn a_large_cluster_is_searched_along_the_calls() {
    let nodes = cluster(&[KEY], &[]);
    let seed = nodes[2].url.trim_start_matches("http://").split(':').next().unwrap();
    let idle = |number| member(&format!("idle{number}"), &program::new_ip(), seed, None, &[KEY]);
    let others: Vec<Node> = (0..14).map(idle).collect();
    for node in [&nodes[0], &nodes[2]] {
        eventually(|| nodes.iter().chain(&others).all(|other| node.knows(other)));
    }
    // This request has the same id, but no call connects it with the other.
    others[0].get("/catalog", &["x-request-id: r-1"]);
    nodes[0].get("/home?reader=ada", &["x-request-id: r-1"]);
    others[1].waterfall_with("request", "GET /home");
    assert_eq!(rows(&nodes[0].waterfall_with("statement", "WITH RECURSIVE"), "request").len(), 3);
    assert_eq!(rows(&nodes[2].waterfall_with("request", "GET /home"), "request").len(), 3);
}

#[test]
fn each_attempt_of_a_call_is_a_span() {
    let closed = [(); 2].map(|()| format!("http://{}:1", program::new_ip()));
    let node = start(&program::new_ip(), None, &[("SHELVES", &closed.join(","))]);
    node.get("/home?reader=ada", &["x-request-id: r-1"]);
    let found = node.waterfall_with("call", "GET ");
    for url in closed {
        let is_attempt =
            |call: &&Value| call["name"] == format!("GET {url}") && call["failed"] == true;
        assert!(rows(&found, "call").iter().any(is_attempt), "{found}");
    }
    node.finding("callee", "get no answer");
}

#[test]
fn without_a_key_a_node_with_a_password_answers_no_member() {
    let nodes = cluster(&[], &[("GDD_MANAGE_USER", "ada"), ("GDD_MANAGE_PASS", "lovelace")]);
    nodes[0].get("/home?reader=ada", &["x-request-id: r-1"]);
    let found = nodes[0].waterfall_with("missing", "ranking answers only members with a key");
    assert_eq!(rows(&found, "request").len(), 2, "{found}");
    assert_eq!(nodes[2].requests("show=r-1")["status"], 401);
    assert_eq!(nodes[0].finding("silent", "only members with a key")["subject"], "ranking");
    assert_eq!(nodes[0].requests("service=ranking")["requests"], json!([]));
}

/// A node that doesn't record answers as one of the released version does.
#[test]
fn production_records_only_on_request() {
    let nodes = cluster(&[KEY], &[("GDD_ENV", "prod"), ("GDD_MANAGE_PASS", "sesame")]);
    nodes[0].get("/home?reader=ada", &["x-request-id: r-1"]);
    nodes[0].waterfall_with("missing", "ranking doesn't record");
    assert!(nodes[2].requests("")["detail"].as_str().unwrap().contains("GDD_RECORD=on"));
    assert!(!nodes[2].program.log().contains("rejected"));
}

#[test]
fn a_job_is_shown_with_the_request_that_stored_it() {
    let node = start(&program::new_ip(), None, &[]);
    let mut curl = Command::new("curl");
    curl.args(["-q", "-sS", "--noproxy", "*", "-H", "x-request-id: r-1", "-d", "name=ada"]);
    assert_eq!(curl.arg(format!("{}/guest", node.url)).output().unwrap().stdout, b"1");
    let found = node.waterfall_with("job", "send_welcome");
    assert_eq!(found["request"]["route"], "POST /guest");
    let names: Vec<_> = rows(&found, "transaction").iter().map(|row| row["name"].clone()).collect();
    assert_eq!(json!(names), json!(["BEGIN", "COMMIT"]), "{found}");
    let last = found["spans"].as_array().unwrap().last().unwrap();
    assert!(last["name"].as_str().unwrap().starts_with("SELECT"), "{found}");
    let job = &node.requests("route=send_welcome")["requests"][0];
    assert_eq!((&job["caller"], &job["failed"]), (&json!("attempt 1"), &json!(false)));
}

#[test]
fn the_list_follows_new_requests() {
    let node = start(&program::new_ip(), None, &[]);
    let request = "void fetch('../catalog')";
    let steps = ["--wait", "No request matches", "--evaluate", request, "--wait", "GET /catalog"];
    node.browse("requests", &steps);
}

#[test]
fn the_lines_of_a_task_and_of_statements_have_the_request_id() {
    for (format, id) in [("text", r#" request_id="r-1""#), ("json", r#""request_id":"r-1""#)] {
        let variables = [
            ("GDD_LOG_FORMAT", format),
            ("RUST_LOG", "info,doudou_db::statements=debug"),
            ("GDD_RECORD", "off"),
        ];
        let mut node = start(&program::new_ip(), None, &variables);
        node.get("/home?reader=ada", &["x-request-id: r-1"]);
        for text in ["a reader has arrived", "WITH RECURSIVE"] {
            node.program.wait_for_log(text);
            let log = node.program.log();
            for line in log.lines().filter(|line| line.contains(text)) {
                assert!(line.matches(id).count() == 1 && !line.contains(" 400000"), "{line}");
                assert!(format == "text" || serde_json::from_str::<Value>(line).is_ok(), "{line}");
            }
        }
    }
}

#[test]
fn the_log_and_the_recording_name_the_tenant() {
    let secret = ("JWT_SECRET", "of-the-test-0123456789abcdefghijklmn");
    let mut node = start(&program::new_ip(), None, &[secret, ("GDD_ACCESS_LOG", "on")]);
    let token = doudou_rt::Jwt::from_values([secret])
        .unwrap()
        .issue(&bookshop::desk::Me { user: 1, org: 42 })
        .unwrap();
    node.get("/tickets/1", &[&format!("authorization: Bearer {token}")]);
    node.program.wait_for_log(r#"tenant="42""#);
    eventually(|| node.requests("").to_string().contains(r#""tenant":"42""#));
    for (query, count) in [("tenant=42", 1), ("tenant=4", 0)] {
        assert_eq!(node.requests(query)["requests"].as_array().unwrap().len(), count, "{query}");
    }
}

#[test]
fn no_command_repeats_a_part_of_a_request() {
    let node = start(&program::new_ip(), None, &[]);
    for (id, query, header, start) in
        [("whole", 9, 9, "curl"), ("url", 3000, 9, "#"), ("head", 9, 9000, "#")]
    {
        let headers = [format!("x-request-id: {id}"), format!("x-note: {}", "n".repeat(header))];
        node.get(&format!("/tickets/1?q={}", "q".repeat(query)), &[&headers[0], &headers[1]]);
        let shown = || node.requests(&format!("show={id}"));
        eventually(|| shown()["curl"].is_string());
        assert!(shown()["curl"].as_str().unwrap().starts_with(start), "{id}");
    }
}
