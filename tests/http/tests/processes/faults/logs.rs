//! A caller can neither forge a log line nor get a secret logged.

use crate::faults::process::{Target, curl};

const JSON: &str = "content-type: application/json";
const VERBOSE: [(&str, &str); 3] =
    [("GDD_ACCESS_LOG", "on"), ("GDD_LOG_BODIES", "1"), ("GDD_LOG_LEVEL", "debug")];

/// Stops the server and returns both of its outputs.
fn outputs(mut target: Target) -> String {
    target.signal("TERM");
    target.wait();
    target.log() + &target.output("stderr")
}

#[test]
fn control_characters_are_escaped_in_every_field() {
    for format in ["text", "json"] {
        let target = Target::start(&[("GDD_LOG_FORMAT", format)]);
        for how in ["error", "panic", "task", "log"] {
            let text = format!("{how}\nforged\r\u{1b}[31m\u{85}\u{2028}\u{202e}");
            curl(&["--data-binary", &text], &format!("http://{}/repeat/{how}/x", target.address));
            assert_eq!(
                target.log().lines().filter(|line| line.contains(&format!("{how}\\"))).count(),
                1,
                "{how}"
            );
        }
        let log = outputs(target);
        let unescaped = if format == "json" { log.replace(r"\\", r"\") } else { log.clone() };
        assert!(unescaped.contains(r"\nforged\r\u{1b}[31m") && !log.contains("\nforged"), "{log}");
        assert!(!log.contains(['\r', '\u{1b}', '\u{85}', '\u{2028}', '\u{202e}']), "{log:?}");
        for line in log.lines().filter(|line| format == "json" && !line.starts_with("pings: ")) {
            serde_json::from_str::<serde_json::Value>(line).unwrap();
        }
    }
}

#[test]
fn a_secret_is_hidden_wherever_it_comes_from_and_wherever_it_is_quoted() {
    assert_secrets_are_hidden(true);
}

#[test]
fn errors_and_panics_hide_secrets_with_the_default_settings() {
    assert_secrets_are_hidden(false);
}

fn assert_secrets_are_hidden(is_verbose: bool) {
    let target = Target::start(if is_verbose { &VERBOSE } else { &[] });
    let late = format!(r#"{}{{"password":"s3cret"}}"#, " ".repeat(5000));
    let cases = [
        ("s3cret", JSON, ""),
        ("x?token=s3cret", JSON, ""),
        ("x?access_token=s3cret", JSON, ""),
        ("x?sig=s3cret", JSON, ""),
        ("x?user%5Bpassword%5D=s3cret", JSON, ""),
        ("x?next=%2F%3Ftoken%3Ds3cret", JSON, ""),
        ("x", "x-service-key: s3cret", ""),
        ("x", "authorization: Bearer s3cret", ""),
        ("x", "authorization: Basic YTpzM2NyZXQ=", "s3cret"),
        ("x", "cookie: a=b; sid=s3cret", ""),
        ("x", "referer: /login?token=s3cret", ""),
        ("x", JSON, r#"{"password":1903181512345}"#),
        ("x", JSON, r#"{"refreshToken":["s3cret"],"again":"s3cret"}"#),
        ("x", JSON, r#"{"url":"mysql://root:s3cret@db/shop"}"#),
        ("x", "transfer-encoding: chunked", "password=s3cret"),
        ("x", "accept: */*", r#"{"password":"s3cret"}"#),
        ("x", "content-type: text/plain", "password=s3cret"),
        ("x", JSON, &late),
    ];
    let cases = cases.map(|(path, header, body)| (path, ["-H", header, "-d", body]));
    let parts = ["-F", "password=s3cret1", "-F", r#"login={"token":"s3cret2"}"#];
    let cases = [&cases[..], &[("x", parts)]].concat();
    for (path, arguments) in &cases {
        for how in ["problem", "error", "panic", "stream-error", "stream-panic", "download-error"] {
            curl(arguments, &format!("http://{}/repeat/{how}/{path}", target.address));
        }
    }
    let log = outputs(target);
    for (message, per_case) in [
        ("the body of a response", if is_verbose { 6 } else { 0 }),
        ("a request failed", 2),
        ("a handler panicked", 1),
        ("a response body panicked request_id", 1),
        ("a response body failed request_id", 1),
    ] {
        assert_eq!(log.matches(message).count(), per_case * cases.len(), "{message}");
    }
    let leaks: Vec<_> = log
        .lines()
        .filter(|line| line.contains("s3cret") || line.contains("1903181512345"))
        .collect();
    assert!(leaks.is_empty(), "{leaks:#?}");
}

#[test]
fn declared_credentials_are_hidden_whatever_the_list_says() {
    let target = Target::start(&[&VERBOSE[..], &[("GDD_LOG_REDACT", "pin")]].concat());
    let headers =
        ["-H", "authorization: Bearer s3cret1", "-H", "cookie: a=shown; sid=s3cret2", "-d", ""];
    curl(&headers, &format!("http://{}/repeat/problem/x?sig=s3cret3", target.address));
    let log = outputs(target);
    assert!(log.contains("a=shown; sid=***") && !log.contains("s3cret"), "{log}");
}

#[test]
fn a_list_that_omits_default_names_is_warned_of() {
    let most = "authorization,cookie,password,token,secret,api_key,passwd,pin";
    let log = outputs(Target::start(&[("GDD_LOG_REDACT", most)]));
    assert!(log.contains("show the values of passphrase,private_key; add these"), "{log}");
    let all = format!("{most},passphrase,private_key");
    let log = outputs(Target::start(&[("GDD_LOG_REDACT", &all)]));
    assert!(!log.contains("default list"), "{log}");
}

#[test]
fn a_failed_start_shows_no_pasted_key() {
    let key = "-----BEGIN PRIVATE KEY-----\ns3cret\n-----END PRIVATE KEY-----";
    for name in ["GDD_TLS_KEY", "GDD_TLS_CERT"] {
        let mut program =
            Target::spawn(None, &[("GDD_TLS_KEY", "a"), ("GDD_TLS_CERT", "b"), (name, key)]);
        assert_eq!(program.exit_code(), Some(1));
        let error = program.output("stderr");
        assert!(error.contains(&format!("{name} contains a key")) && !error.contains("s3cret"));
    }
}

#[test]
fn an_error_stays_readable_if_its_request_has_many_secrets() {
    let target = Target::start(&[]);
    let users: Vec<_> =
        (0..1000).map(|number| format!(r#"{{"password":"s3cret{number}"}}"#)).collect();
    let url = format!("http://{}/repeat/brief/x", target.address);
    curl(&["-H", JSON, "-d", &format!("[{}]", users.join(","))], &url);
    let log = outputs(target);
    assert!(log.contains("error=duplicate ***") && !log.contains("s3cret"), "{log}");
}

#[test]
fn named_secrets_are_hidden_in_the_lines_of_the_application() {
    for format in ["text", "json"] {
        let target = Target::start(&[("GDD_LOG_FORMAT", format)]);
        curl(&["-d", "s3cret"], &format!("http://{}/repeat/named/x", target.address));
        let log = outputs(target);
        // With text, standard error repeats the panic.
        let shown = if format == "text" { 4 } else { 3 };
        assert!(log.matches("shown").count() == shown && !log.contains("s3cret"), "{log}");
        for line in log.lines().filter(|line| line.starts_with('{')) {
            serde_json::from_str::<serde_json::Value>(line).unwrap();
        }
    }
}

#[test]
fn a_secret_path_parameter_is_hidden_if_no_route_matches() {
    let target = Target::start(&[("GDD_ACCESS_LOG", "on"), ("GDD_ROUTE_ROOT_PATH", "/api")]);
    for (method, path) in
        [("OPTIONS", "repeat/a/s3cret"), ("GET", "repeat/a/s3cret/"), ("GET", "other/a/shown")]
    {
        curl(&["-X", method], &format!("http://{}/api/{path}", target.address));
    }
    let log = outputs(target);
    assert!(!log.contains("s3cret") && log.contains("/other/a/shown"), "{log}");
}

#[test]
fn a_failed_start_writes_only_json_lines() {
    for wrong in [("GDD_PORT", "x"), ("GDD_LOG_PATH", "/dev/null/a"), ("GDD_TLS_KEY", "a")] {
        let mut program = Target::spawn(None, &[("GDD_LOG_FORMAT", "json"), wrong]);
        assert_eq!(program.exit_code(), Some(1));
        for output in [program.log(), program.output("stderr")] {
            let event: serde_json::Value = serde_json::from_str(&output).unwrap();
            assert!(event["level"] == "ERROR" && output.contains(wrong.0), "{output}");
        }
    }
}

#[test]
fn the_log_file_has_the_cause_of_a_failed_start() {
    let mut program = Target::spawn(None, &[("GDD_LOG_PATH", "."), ("GDD_TLS_KEY", "a")]);
    assert_eq!(program.exit_code(), Some(1));
    assert!(program.output("app.log").contains("GDD_TLS_KEY is set"));
}

#[test]
fn init_logging_keeps_the_lines_before_the_server_runs() {
    let log = outputs(Target::start(&[("MODE", "early-log"), ("GDD_LOG_FORMAT", "json")]));
    assert!(log.contains(r#""message":"before the server""#), "{log}");
    assert!(!log.contains("hunter2") && !log.contains("no effect"), "{log}");
}
