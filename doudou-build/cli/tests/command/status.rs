//! `doudou status` with seed nodes as the services, and `doudou monitoring`.

use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpListener;

use serde_json::{Value, json};

use crate::support::{Folder, free_ports, get, repository};

#[test]
fn the_services_of_a_workspace_are_found() {
    let folder = Folder::workspace(&["shop", "stock"]);
    let first = free_ports(18_900);
    let ports = [first, first + 1];
    let settings = ports.map(|port| format!("GDD_HOST=127.0.0.1 GDD_PORT={port} GDD_MANAGE_ENABLE=on GDD_RECORD=on GDD_MEM_PORT=0 GDD_MEM_NAME=n{port}"));
    folder.write("shop/.env", &settings[0].replace(' ', "\n"));
    folder.write("stock/.env", &settings[1].replace(' ', "\n"));
    folder.expect(2, "doudou status", &["start the service"]);
    let [_shop, stock] = settings.map(|settings| {
        let mut seed = folder.start(&format!("{settings} doudou seed"));
        seed.wait_for("listening on");
        seed
    });
    assert_eq!(folder.run(0, "doudou status"), "No problem found; 2 nodes checked\n");
    get(ports[0], "/cart").unwrap();
    get(ports[1], "/shelf\u{202e}").unwrap();
    folder.expect(0, "doudou requests --json", &["/cart", "/shelf\\u202e"]);

    drop(stock);
    folder.expect(
        1,
        "doudou status",
        &["1 problem;", "problem in stock: The service doesn't answer"],
    );
    folder.expect(0, "doudou requests", &["warning: stock:", "/cart"]);
    folder.expect(0, "cd shop/src && doudou status", &["1 node checked"]);
}

#[test]
fn symptoms_are_printed_below_their_cause() {
    let status = json!({ "findings": [
        { "service": "stock", "kind": "outage", "subject": "A", "text": "is down; start it", "advice": "start it" },
        { "service": "shop", "subject": "B", "text": "fails", "caused_by": ["stock", "outage", "A"] },
        { "service": "older", "subject": "C", "text": "is full; empty it" },
    ] });
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let command = format!("doudou status --url {}", listener.local_addr().unwrap());
    std::thread::spawn(move || {
        let (mut stream, _) = listener.accept().unwrap();
        BufReader::new(&stream).lines().map_while(Result::ok).find(String::is_empty);
        write!(stream, "HTTP/1.0 200 OK\r\ncontent-type: application/json\r\n\r\n{status}")
            .unwrap();
    });
    let card = "problem in stock: A is down\n  to do    start it\n  affects  shop: B fails\n";
    Folder::empty().expect(1, &command, &["2 problems", card, "in older: C is full; empty it"]);
}

#[test]
fn promtool_accepts_the_queries_and_each_alert_fires() {
    let folder = Folder::empty();
    folder.run(0, "doudou monitoring && doudou monitoring");
    let alerts = folder.read("monitoring/alerts.yml");
    let tests = include_str!("../data/alerts.test.yml");
    for name in alerts.lines().filter_map(|line| line.trim().strip_prefix("- alert: ")) {
        assert!(tests.contains(name), "{name} has no test");
    }
    let dashboard: Value = folder.read("monitoring/dashboard.json").parse().unwrap();
    let rules = dashboard["panels"].as_array().unwrap().iter().map(|panel| {
        json!({ "record": format!("panel{}", panel["id"]), "expr": panel["targets"][0]["expr"] })
    });
    let panels = json!({ "groups": [{ "name": "panels", "rules": rules.collect::<Value>() }] });
    let panels = panels.to_string().replace("$__rate_interval", "5m");
    folder.write("panels.yml", &panels);
    folder.write("tests.yml", tests);
    // `tests/run` unpacks promtool there.
    let promtool = r#"PATH="$PATH:$CARGO_TARGET_DIR/tools/promtool/usr/bin" promtool"#;
    folder.run(0, &format!("{promtool} check rules monitoring/alerts.yml panels.yml"));
    folder.run(0, &format!("{promtool} test rules tests.yml"));

    let manual = std::fs::read_to_string(repository().join("docs/reference/metrics.md")).unwrap();
    for metric in regex::Regex::new(r"(\w+?_\w+?)(_bucket|_count)?[\[{]")
        .unwrap()
        .captures_iter(&(alerts + &panels))
    {
        assert!(manual.contains(&format!("`{}`", &metric[1])), "there is no metric {}", &metric[1]);
    }

    folder.write("monitoring/alerts.yml", "edited");
    folder.expect(2, "doudou monitoring", &["--force"]);
    assert_eq!(folder.read("monitoring/alerts.yml"), "edited");
    folder.run(0, "doudou monitoring --force && grep -q DoudouJobsLate monitoring/alerts.yml");
}
