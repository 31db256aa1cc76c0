//! Which answers differ, and what the report says of them.

use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use serde_json::json;

use super::{Pair, findings, json};
use crate::stub::{Seen, Stub, response};
use crate::support::{Folder, assert_has};

/// Returns an `.http` file with a request for each line.
fn requests(lines: &[&str]) -> String {
    lines.join("\n\n###\n")
}

#[test]
fn differences_are_grouped_by_route_and_field() {
    let pair = Pair::new(
        |seen| match &*seen.line {
            "GET /same" => json(r#"{"a": 1.0, "b": [{"c": "é"}]}"#),
            "GET /order" => json("[1, 2]"),
            "GET /text" => response(200, &[], "good morning"),
            "GET /login" => response(200, &["set-cookie: sid=1", "x-total: 3", "server: a"], ""),
            _ => json(r#"{"id": 9007199254740993, "note": null, "lines": [{"n": 1}, {"n": 2}]}"#),
        },
        |seen| match &*seen.line {
            "GET /same" => json(r#"{"b":[{"c":"\u00e9"}],"a":1}"#),
            "GET /order" => json("[2, 1]"),
            "GET /text" => response(200, &["cache-control: max-age=9"], "good evening"),
            "GET /login" => response(200, &["set-cookie: session=1", "cache-control: private"], ""),
            "GET /gone" => response(404, &[], ""),
            _ => json(r#"{"id": 9007199254740992, "lines": [{"n": "1"}, {"n": "2"}]}"#),
        },
    );
    let paths = ["/same", "/order", "/text", "/login", "/gone", "/carts/1", "/carts/2"];
    pair.folder.write("all.http", &requests(&paths));

    let report = pair.report(1, "all.http");
    let expected = [
        "GET /carts/{id}: body.id 2",
        "GET /carts/{id}: body.lines[].n 2",
        "GET /carts/{id}: body.note 2",
        "GET /gone: status 1",
        "GET /login: header set-cookie 1",
        "GET /login: header x-total 1",
        "GET /order: body (order) 1",
        "GET /text: body 1",
        "GET /text: header cache-control 1",
    ];
    assert_eq!(findings(&report, "differences"), expected);
    assert_eq!([&report["compared"], &report["different"]], [7, 6]);
    let example = "body.note, in 2 requests such as GET /carts/1\n    old: null\n    new: (absent)";
    pair.folder.expect(1, &pair.command("all.http"), &[example, "7 requests: 1 equal"]);

    let report = pair.report(1, "all.http --ignore id,lines.n,X-Total");
    let ignored = [0, 1, 5].map(|index| expected[index]);
    let rest: Vec<_> = expected.into_iter().filter(|found| !ignored.contains(found)).collect();
    assert_eq!(findings(&report, "differences"), rest);
}

#[test]
fn what_changes_in_the_old_service_is_noise_and_no_write_is_repeated() {
    let clock = AtomicUsize::new(1);
    let pair = Pair::new(
        move |_| json(&format!(r#"{{"time": {}}}"#, clock.fetch_add(1, Relaxed))),
        |seen| json(if seen.line == "GET /lacking" { "{}" } else { r#"{"time": 0}"# }),
    );
    pair.folder.write("read.http", "GET /now");
    let report = pair.report(0, "read.http");
    assert_eq!(findings(&report, "noise"), ["GET /now: body.time 1"]);
    pair.folder.write("read.http", "GET /lacking");
    assert_eq!(findings(&pair.report(1, "read.http"), "differences").len(), 1);
    let _ = (pair.old.take(), pair.new.take());

    let writes = ["POST /a", "PUT /b", "PATCH /c", "DELETE /d"];
    pair.folder.write("writes.http", &requests(&writes));
    pair.folder.expect(2, &pair.command("writes.http"), &["Left out 4: writes"]);
    assert!(pair.old.take().is_empty() && pair.new.take().is_empty());
    assert_eq!(pair.report(1, "writes.http --writes")["different"], 4);
    assert_eq!([pair.old.take_lines(), pair.new.take_lines()], [writes, writes]);
}

#[test]
fn noise_in_one_item_hides_no_difference_in_another() {
    let clock = AtomicUsize::new(1);
    let pair = Pair::new(
        move |_| json(&format!("[{}, 10]", clock.fetch_add(1, Relaxed) + 100)),
        |_| json("[0, 99]"),
    );
    pair.folder.write("all.http", "GET /values");
    let report = pair.report(1, "all.http");
    assert_eq!(report["routes"][0]["differences"][0]["example"]["new"], "99");
}

#[test]
fn a_run_with_an_expired_token_fails() {
    let pair = Pair::new(|_| response(401, &[], ""), |_| response(401, &[], ""));
    pair.folder.write("all.http", "GET /me");
    pair.folder.expect(2, &pair.command("all.http"), &["401 or 403"]);
}

#[test]
fn requests_go_only_to_the_two_addresses() {
    let other = Stub::answering(|_| json("{}"));
    let location = format!("location: {}/next", other.url());
    let redirect = move |_: &Seen| response(302, &[&location], "");
    let pair = Pair::new(redirect.clone(), redirect);
    let host = format!("127.0.0.1:{}", other.port);
    let lines = [format!("GET http://{host}/a"), format!("GET http://x@{host}//{host}/b")];
    pair.folder.write("all.http", &requests(&[&lines[0], &lines[1]]));

    pair.folder
        .run(0, &format!("no_proxy= http_proxy={} {}", other.url(), pair.command("all.http")));
    assert_eq!(pair.new.take_lines(), ["GET /a".to_owned(), format!("GET //{host}/b")]);
    assert!(other.take().is_empty());
}

#[test]
fn a_request_with_an_origin_has_a_preflight() {
    let allowing = |headers: &'static str| {
        move |_: &Seen| {
            let allowed = format!("access-control-allow-headers: {headers}");
            response(200, &["access-control-allow-origin: http://app", &allowed], "")
        }
    };
    let pair = Pair::new(allowing("Token, X-Other"), allowing("x-other"));
    pair.folder.write("all.http", "POST /carts\nOrigin: http://app");

    let report = pair.report(1, "all.http --header 'token: abcdefgh'");
    let expected = ["POST /carts: preflight access-control-allow-headers 1"];
    assert_eq!(findings(&report, "differences"), expected);
    let [preflight] = &pair.new.take()[..] else { panic!("the write was sent") };
    assert_eq!(preflight.line, "OPTIONS /carts");
    assert_eq!(preflight.header("access-control-request-method"), Some("POST"));
    assert_eq!(preflight.header("token"), None);
    // Both allow what a page without the token needs.
    pair.report(0, "all.http");
}

#[test]
fn the_report_has_no_secret() {
    let answer = |side: &'static str| {
        move |seen: &Seen| {
            let echo = format!("{side} {}", seen.header("x-who").unwrap());
            if seen.line.starts_with("GET /text") {
                return response(
                    200,
                    &[],
                    &format!("hello hunter-header-with-a-long-hunter-end {side}"),
                );
            }
            let rejected = format!("{side} hunter-body");
            let body = json!({
                "accessToken": format!("hunter-{side}"),
                "passwordMd5": format!("hunter-{side}"),
                "sessionId": format!("hunter-{side}"),
                "tokens": [format!("hunter-{side}")],
                "echo": echo,
                "rejected": if seen.body.is_empty() { "" } else { &rejected },
                seen.header("x-who").unwrap(): side,
            });
            response(200, &[&format!("set-cookie: {side}=hunter-cookie")], &body.to_string())
        }
    };
    let pair = Pair::new(answer("old"), answer("new"));
    let login = "POST /login\n\n{\"user\": {\"password\": [\"hunter-body\"]}}";
    let own = "GET /me;jsessionid=hunter?password=hunter-query&user[pwd]=hunter";
    pair.folder.write("all.http", &requests(&[own, "GET /text", login]));
    for format in ["text", "json"] {
        let arguments = format!(
            "all.http --writes -H 'X-Who: hunter-header-with-a-long-hunter-end' --format {format}"
        );
        let report = pair.folder.run(1, &pair.command(&arguments));
        assert_has(&report, &["body.accessToken", "body.echo", "set-cookie"]);
        assert!(!report.contains("hunter"), "{report}");
    }
}

#[test]
fn a_project_skips_the_routes_that_it_lacks_and_names_those_that_are_ready() {
    let answer = |side: &'static str| {
        move |seen: &Seen| match &*seen.line {
            "GET /other" => json(&format!("{side:?}")),
            "GET /locked" => response(401, &[], ""),
            _ => json("1"),
        }
    };
    let pair = Pair { folder: Folder::project("shop"), ..Pair::new(answer("old"), answer("new")) };
    let source = r#"use doudou_rt::Result;
        #[doudou_rt::service]
        pub trait Shop {
            #[get("/goods/{name}")] async fn good(&self, name: String) -> Result<u8>;
            #[get("/other")] async fn other(&self) -> Result<u8>;
            #[get("/locked")] async fn locked(&self) -> Result<u8>;
            #[post("/save")] async fn save(&self) -> Result<u8>;
            #[expose] #[get("/moved")] async fn moved(&self) -> Result<u8>;
        }"#;
    pair.folder.write("src/svc.rs", source);
    let paths =
        ["/goods/tea", "/goods/rice", "/other", "/locked", "/moved", "/unmoved", "POST /save"];
    pair.folder.write("all.http", &requests(&paths));

    let report = pair.report(1, "all.http --writes");
    assert_eq!(report["leftOut"], json!({"noRoute": 1}));
    assert_eq!(report["equalAndNotExposed"], json!(["GET /goods/{name}"]));
    assert_eq!(report["unprovenAndNotExposed"], json!(["GET /locked", "POST /save"]));
    assert!(!pair.old.take_lines().contains(&"GET /unmoved".to_owned()));
    let text = pair.folder.run(1, &pair.command("all.http"));
    assert!(text.ends_with("not yet exposed:\n  GET /goods/{name} (2 requests)\n"), "{text}");
}

#[test]
fn a_missing_answer_is_a_difference_and_an_event_stream_is_not_awaited() {
    let events = |_: &Seen, stream: &mut std::net::TcpStream| {
        use std::io::{Read, Write};
        stream
            .write_all(b"HTTP/1.1 200 OK\r\ncontent-type: text/event-stream\r\n\r\ndata: 1\n\n")?;
        stream.read(&mut [0]).map(drop)
    };
    let pair = Pair { old: Stub::start(events), new: Stub::start(events), ..Pair::equal() };
    pair.folder.write("all.http", "GET /events");
    pair.report(0, "all.http");

    let pair = Pair { new: Stub::answering(|_| String::new()), ..pair };
    assert_eq!(findings(&pair.report(1, "all.http"), "differences"), ["GET /events: status 1"]);
}
