//! The files that `doudou compare` reads, and the requests that it makes of them.

use std::fmt::Write as _;
use std::fs;

use doudou_test_support::numbers::Numbers;
use serde_json::json;

use super::Pair;
use crate::support::styles;

const HTTP_FILE: &str = r#"@id = 7

### A read, with the continued URL of IDEA
# @name first
GET {{host}}/books/{{id}}
    ?q=größe
    &page=2 HTTP/1.1
Accept-Encoding: gzip
Authorization: Bearer {{setByAScript}}

> {% client.global.set("a", 1); %}

### A URL alone
https://shop.example/authors

###
// A write
PUT https://shop.example/books/{{id}}
Content-Type: application/json

{"id": {{id}}}

###
GET /unknown/{{nobody}}

###
GET {{baseWithASlash}}books/1

###
WEBSOCKET ws://shop.example/chat
"#;

const LOG: &str = r#"10.0.0.1 - - [05/Jan/2027:10:00:00 +0000] "GET /a?q=\x22b\x22 HTTP/1.1" 200 5 "-" "curl"
10.0.0.1 - - [05/Jan/2027:10:00:01 +0000] "POST /b HTTP/1.1" 200 5 "-" "curl"
10.0.0.2 - - [05/Jan/2027:10:00:02 +0000] "\x16\x03\x01" 400 0 "-" "-"
10.0.0.1 - jo [05/Jan/2027:10:00:03 +0000] "GET /c HTTP/2.0" 304 0 "-" "curl"
"#;

fn archive() -> String {
    let entry = |second: u8, request| json!({"startedDateTime": format!("2027-01-05T10:00:0{second}.000Z"), "request": request});
    let header = |name: &str, value: &str| json!({"name": name, "value": value});
    let form = json!({
        "mimeType": "application/x-www-form-urlencoded",
        "text": "name=a+b",
    });
    let headers = [header(":authority", "a"), header("If-None-Match", "1"), header("Token", "t")];
    let entries = [
        entry(2, json!({"method": "GET", "url": "https://a/second#top", "headers": headers})),
        entry(1, json!({"method": "POST", "url": "https://b/first", "postData": form})),
        entry(4, json!({"method": "PUT", "url": "https://a/upload", "bodySize": 5000})),
        entry(3, json!({"method": "GET", "url": "wss://a/chat"})),
    ];
    json!({"log": {"version": "1.2", "entries": entries}}).to_string()
}

#[test]
fn an_http_file_is_read_as_editors_save_it() {
    let pair = Pair::equal();
    for text in styles(HTTP_FILE) {
        pair.folder.write("all.http", &text);
        let report = pair.report(0, "all.http --writes --header 'Authorization: Bearer b'");
        assert_eq!(report["leftOut"], json!({"unknownVariable": 2, "otherProtocol": 1}));

        let [read, bare, write] = &pair.new.take()[..] else { panic!("{report}") };
        assert_eq!(read.line, "GET /books/7?q=gr%C3%B6%C3%9Fe&page=2");
        assert_eq!(read.header("authorization"), Some("Bearer b"));
        assert_eq!(read.header("accept-encoding"), None);
        assert_eq!([&bare.line, &write.line], ["GET /authors", "PUT /books/7"]);
        assert_eq!(write.body, br#"{"id": 7}"#);
    }
}

#[test]
fn a_har_file_is_sent_in_the_order_of_its_times() {
    let pair = Pair::equal();
    for text in styles(&archive()) {
        pair.folder.write("export.txt", &text);
        assert_eq!(
            pair.report(0, "export.txt --writes")["leftOut"],
            json!({"bodyNotExported": 1, "otherProtocol": 1})
        );

        let [first, second] = &pair.new.take()[..] else { panic!("not two requests") };
        assert_eq!([&first.line, &second.line], ["POST /first", "GET /second"]);
        assert_eq!(first.body, b"name=a+b");
        assert_eq!([second.header("token"), second.header("if-none-match")], [Some("t"), None]);
    }
}

#[test]
fn only_the_gets_of_a_log_are_sent() {
    let pair = Pair::equal();
    let utf16 = format!("\u{feff}{LOG}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    let [plain, saved] = styles(LOG).map(String::into_bytes);
    for bytes in [plain, saved, utf16] {
        fs::write(pair.folder.current.join("access.log"), bytes).unwrap();
        let report = pair.report(0, "access.log --writes");
        assert_eq!(report["leftOut"], json!({"notGetInLog": 1, "unreadable": 1}));
        assert_eq!(pair.new.take_lines(), ["GET /a?q=%22b%22", "GET /c"]);
    }
}

#[test]
fn an_endless_log_is_sent_while_it_is_read_and_ctrl_c_ends_with_the_report() {
    let pair = Pair::equal();
    pair.folder.run(0, "mkfifo access.log");
    let _writer = pair.folder.start(r#"sh -c "exec yes '\"GET /a HTTP/1.1\"' > access.log""#);
    let mut running = pair.folder.start(&pair.command("access.log"));
    crate::support::wait_until(|| pair.new.take().len() > 1);
    assert_eq!(running.stop(rustix::process::Signal::INT), Some(2));
    running.wait_for(" equal, 0 different");
}

#[test]
fn the_rate_is_a_limit() {
    let pair = Pair::equal();
    let mut log = String::new();
    (0..20).for_each(|id| _ = writeln!(log, "\"GET /{id} HTTP/1.1\""));
    pair.folder.write("access.log", &log);
    let began = std::time::Instant::now();
    pair.folder.run(0, &pair.command("access.log --rate 10"));
    // A busy machine can only make it slower.
    assert!(began.elapsed().as_millis() >= 1900);
}

#[test]
fn a_file_of_another_kind_is_refused_with_its_cause() {
    let pair = Pair::equal();
    for (text, cause) in [
        (r#"{"openapi": "3.1.0"}"#, "has no requests"),
        ("", "has no requests"),
        ("\u{1f}\u{8b}", "is compressed"),
        (r#"{"log": {"entries": [{"#, "no valid HAR file"),
    ] {
        pair.folder.write("input", text);
        pair.folder.expect(2, &pair.command("input"), &[cause]);
    }
}

#[test]
fn no_damaged_file_causes_a_panic_or_a_write() {
    let pair = Pair::equal();
    let mut numbers = Numbers(151);
    let pieces = ["{{", "}}", "\n", "###", "<", "> {%", "é", "@id = {{id}}", ":", " ", "\"", "\\x"];
    for round in 0..90 {
        let mut text: Vec<char> = [HTTP_FILE, LOG, &archive()][round % 3].chars().collect();
        for _ in 0..=numbers.next(6) {
            let start = numbers.next(text.len());
            let end = text.len().min(start + numbers.next(8));
            text.splice(start..end, pieces[numbers.next(pieces.len())].chars());
        }
        pair.folder.write("input", &String::from_iter(&text));
        let command = pair.command("input --rate 5000");
        pair.folder.run(0, &format!("{command}; test $? -le 2 || ! cat input"));
    }
    let lines = pair.old.take_lines();
    assert!(lines.len() > 50 && lines.iter().all(|line| line.starts_with("GET ")), "{lines:?}");
}
