//! Troubles in two services with two replicas each, as a person on call finds them.

use std::fs;
use std::io::Write as _;
use std::net::TcpStream;
use std::time::{Duration, SystemTime};

use doudou_test_support::{mysql_server, needs, postgres_server, program};
use serde_json::json;
use sqlx::Executor as _;

use crate::requests::{KEY, Node, cluster, eventually, member};

/// Keeps up the `traffic` until each node reports a problem. Then the browser must show `named` on
/// the first screen of the first node, and `cause` after one click.
#[track_caller]
fn is_found(nodes: &mut [&Node], kind: &str, named: &str, cause: &str, traffic: impl Fn()) {
    for node in &*nodes {
        eventually(|| {
            traffic();
            node.problem(kind, named).is_some()
        });
    }
    let line = format!(".findings [data-kind={kind}][data-note=false]");
    let lines = format!("[...document.querySelectorAll('{line}')]");
    let wanted = format!("{lines}.find(line => line.innerText.includes('{named}'))");
    let is_visible = format!("{wanted}.getBoundingClientRect().bottom < innerHeight");
    let click = format!("{wanted}.querySelector('a').click()");
    let overview =
        ["--wait", named, "--read", &line, "--evaluate", &is_visible, "--evaluate", &click];
    let read = nodes[0].browse("", &[&overview[..], &["--read", "main:has(.hint)"]].concat());
    assert!(read[1] == true && read[3].as_str().unwrap().contains(cause), "{read:?}");
    nodes.rotate_left(1);
}

#[tokio::test]
async fn five_troubles_are_on_the_first_screen_of_every_node() {
    needs!(Postgres);
    let database = postgres_server::servers()[0].database("drill").await;
    let folder = tempfile::tempdir().unwrap();
    let plant = |name: &str, text: &str| fs::write(folder.path().join(name), text).unwrap();
    let cure = |name: &str| fs::remove_file(folder.path().join(name)).unwrap();
    let seed = program::new_ip();
    let start = |name: &str, build: &str| {
        let variables = [
            KEY,
            ("TROUBLES", folder.path().to_str().unwrap()),
            ("DATABASE_URL", &database.url),
            ("GDD_REGISTER_AS", name.split_once('-').unwrap().0),
            ("BUILD", build),
            ("DB_WAIT_MS", "600000"),
        ];
        let ip = if name == "shop-1" { seed.clone() } else { program::new_ip() };
        member(name, &ip, &seed, None, &variables)
    };
    let [shop, mut old, stock, spare] =
        ["shop-1", "shop-2", "stock-1", "stock-2"].map(|name| start(name, ""));
    let mut nodes = [&shop, &old, &stock, &spare];
    eventually(|| nodes.iter().all(|node| node.status()["nodes"][3].is_array()));
    let visit = |path: &str| drop([&shop, &old].map(|node| node.get(path, &[])));
    (0..12).for_each(|_| visit("/cart"));
    let mut healthy = json!({});
    eventually(|| {
        healthy = spare.status();
        healthy["findings"] == json!([])
    });
    assert_eq!(healthy["routes"][0]["requests"], 24, "{healthy}");
    eventually(|| stock.get("/go-doudou/", &[]).contains("No problem found"));
    eventually(|| shop.requests("caller=SHOP")["requests"].as_array().unwrap().len() == 24);

    plant("job", "");
    (0..23).for_each(|item| drop(stock.get(&format!("/restock/{item}"), &[])));
    is_found(&mut nodes, "failed", "23 to retry", "the supplier refuses item", || {});
    let jobs = ["--click", "[data-kind=failed] a + a", "--wait", "23 failed"];
    shop.browse("", &[&jobs[..], &["--allow", &stock.url, "--allow", &spare.url]].concat());

    plant("each", "");
    is_found(&mut nodes, "repeats", "42 times", "SELECT id, …4 more, height FROM item", || {
        visit("/items")
    });
    assert_eq!(shop.requests("route=items")["requests"][0]["repeats"], 42);
    cure("each");

    let mut locker = database.connect().await;
    locker.execute("BEGIN; LOCK TABLE item").await.unwrap();
    // These are more requests than the pool has connections.
    let _waiting = [(); 40].map(|()| {
        let mut stream = TcpStream::connect(stock.url.trim_start_matches("http://")).unwrap();
        stream.write_all(b"GET /items HTTP/1.1\r\nhost: stock\r\n\r\n").unwrap();
        stream
    });
    is_found(&mut nodes, "stuck", "FROM item", "is in an unfinished statement of stock", || {});
    assert!(shop.finding("pool", "stay in use")["caused_by"].is_array());
    locker.execute("ROLLBACK").await.unwrap();
    eventually(|| shop.problem("stuck", "").is_none());

    // The delay stands out on a loaded machine too.
    plant(
        "slow",
        &format!("{:.0}", 500.0 + 3.0 * healthy["routes"][0]["p99_ms"].as_f64().unwrap()),
    );
    is_found(&mut nodes, "slower", "GET /cart", "is in the code of stock", || visit("/cart"));
    cure("slow");

    old.program.signal("TERM");
    old.program.wait();
    let new = start("shop-3", "new");
    let traffic = || drop([&shop, &new].map(|node| node.get("/price", &[])));
    let named = concat!("fails in version ", env!("CARGO_PKG_VERSION"), " new");
    is_found(&mut [&shop, &new, &stock, &spare], "failing", named, "invalid digit", traffic);

    drop(spare);
    shop.finding("gone", "stock-2");
    assert_eq!(shop.problem("gone", "shop-2"), None);
    assert_eq!(shop.problem("absent", ""), None);
    drop(stock);
    shop.finding("absent", "stock");
}

/// Returns a URL that leads to the same database until the task is aborted.
async fn relay(url: &str) -> (String, tokio::task::JoinHandle<()>) {
    let mut url = reqwest::Url::parse(url).unwrap();
    let target = url.socket_addrs(|| None).unwrap();
    let ip = program::new_ip();
    let listener = tokio::net::TcpListener::bind((&*ip, 0)).await.unwrap();
    url.set_host(Some(&ip)).unwrap();
    url.set_port(Some(listener.local_addr().unwrap().port())).unwrap();
    let task = tokio::spawn(async move {
        let mut copies = tokio::task::JoinSet::new();
        while let Ok((mut client, _)) = listener.accept().await {
            let mut server = tokio::net::TcpStream::connect(&*target).await.unwrap();
            copies.spawn(
                async move { tokio::io::copy_bidirectional(&mut client, &mut server).await },
            );
        }
    });
    (url.into(), task)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_web_node_that_does_not_record_names_missing_workers_and_an_outage() {
    needs!(MariaDb, Postgres);
    let mysql = mysql_server::mariadb().database("outage").await;
    let postgres = postgres_server::servers()[0].database("outage").await;
    for direct in [&mysql.url, &postgres.url] {
        let (url, relay) = relay(direct).await;
        let variables = [
            ("TROUBLES", "none"),
            ("DATABASE_URL", &url),
            ("GDD_RECORD", "off"),
            ("BUILD", "new"),
            ("DB_WAIT_MS", "2000"),
        ];
        let ip = program::new_ip();
        let web = member("shop", &ip, &ip, None, &variables);
        let has_metric = |line| web.get("/go-doudou/prometheus", &[]).contains(line);
        let cards = || {
            let status = web.status();
            let findings = status["findings"].as_array().unwrap().iter();
            let roots = findings
                .filter(|finding| finding["note"] == false && finding["caused_by"].is_null());
            roots.map(|root| root["kind"].clone()).collect::<Vec<_>>()
        };
        eventually(|| cards().is_empty());
        assert!(!has_metric("job_stored") && !has_metric("db_statement_errors_total"));

        let db = doudou_rt::db::Db::connect(direct).await.unwrap();
        doudou_rt::jobs::prepare(&db).await.unwrap();
        eventually(|| has_metric(r#"job_stored{kind="",state="due"} 0"#));
        let job = doudou_rt::jobs::Job::new("stock.reorder", &()).later(&db);
        job.at(SystemTime::now() - Duration::from_hours(1)).await.unwrap();
        assert!(web.finding("late", "no worker")["seconds"].as_u64() > Some(3000));
        eventually(|| has_metric(r#"job_stored{kind="stock.reorder",state="due"} 1"#));
        eventually(|| web.get("/go-doudou/jobs", &[]).contains("stock.reorder"));

        relay.abort();
        relay.await.unwrap_err();
        eventually(|| {
            drop(["/items", "/price"].map(|path| web.get(path, &[])));
            cards() == ["outage", "failing"]
        });
        assert!(web.finding("failing", "invalid digit")["caused_by"].is_null());
    }
}

/// A node without pages answers as one of a version without the status does.
#[test]
fn a_member_without_an_answer_is_not_healthy() {
    let nodes = cluster(&[KEY], &[("GDD_MANAGE_ENABLE", "off"), ("GDD_ENV", "prod")]);
    assert_eq!(nodes[0].finding("silent", "update its doudou")["subject"], "ranking");
    assert!(!nodes[0].status()["nodes"].to_string().contains("ranking"));
    assert!(nodes[0].requests("")["notes"].to_string().contains("ranking doesn't answer"));
}

#[test]
fn failures_and_dead_callees_are_found_without_recording() {
    let closed = [(); 2].map(|()| format!("http://{}:1", program::new_ip())).join(",");
    let nodes = cluster(&[KEY], &[("GDD_ENV", "prod"), ("SHELVES", &closed)]);
    nodes[2].get("/home?reader=ada", &[]);
    assert_eq!(nodes[0].finding("failing", "in the last minute")["service"], "ranking");
    nodes[0].finding("callee", "1 of the last 1");
}

#[test]
fn a_crash_is_reported_although_the_node_is_back() {
    let [seed, ip] = [(); 2].map(|()| program::new_ip());
    let home = member("home", &seed, &seed, None, &[KEY]);
    let start = || {
        let node = member("shelf", &ip, &seed, None, &[KEY]);
        eventually(|| home.knows(&node));
        node
    };
    let mut first = start();
    first.program.signal("TERM");
    first.program.wait();
    let second = start();
    assert_eq!(home.problem("restarted", ""), None);
    drop(second);
    start().finding("restarted", "once");
}
