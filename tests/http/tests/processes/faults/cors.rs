//! The settings `GDD_CORS_ORIGINS` and `GDD_CORS_CREDENTIALS`.

use doudou_test_support::wire::{Answer, Wire};

use crate::faults::process::Target;

const APP: &str = "https://app.example.org";
const PREFLIGHT: &str =
    "access-control-request-method: PUT\r\naccess-control-request-headers: authorization\r\n";

fn ask(target: &Target, line: &str, origin: &str, headers: &str) -> Answer {
    let request =
        format!("{line} HTTP/1.1\r\nhost: localhost\r\norigin: {origin}\r\n{headers}\r\n");
    Wire::connect(&target.address).try_ask(request).unwrap()
}

#[test]
fn an_allowed_origin_reads_every_response_except_the_management_pages() {
    for (origins, credentials, allowed) in [
        ("", "off", None),
        ("*", "off", Some("*")),
        ("http://localhost:5173", "on", None),
        ("http://localhost:5173, https://App.example.org/", "off", Some(APP)),
        (APP, "on", Some(APP)),
    ] {
        let target =
            Target::start(&[("GDD_CORS_ORIGINS", origins), ("GDD_CORS_CREDENTIALS", credentials)]);
        for (line, headers, status) in [
            ("GET /ping", "", 200),
            ("GET /nothing", "", 404),
            ("PUT /ping", "", 405),
            ("GET /panic", "", 500),
            ("GET /ping", "host: second\r\n", 400),
        ] {
            let answer = ask(&target, line, APP, headers);
            assert_eq!(answer.status, status);
            assert_eq!(answer.header("access-control-allow-origin"), allowed, "{answer:?}");
            let cookies = (credentials == "on" && allowed.is_some()).then_some("true");
            assert_eq!(answer.header("access-control-allow-credentials"), cookies);
            assert_eq!(answer.header("vary"), (origins.len() > 1).then_some("origin"));
            let exposed = answer.header("access-control-expose-headers").unwrap_or_default();
            assert_eq!(exposed.contains("allow"), status == 405 && allowed.is_some());
        }
        for (line, headers) in [("GET", ""), ("OPTIONS", PREFLIGHT)] {
            let page = ask(&target, &format!("{line} /go-doudou/config"), APP, headers);
            assert!(!page.head.contains("access-control"), "{page:?}");
        }
    }
}

#[test]
fn the_server_answers_preflights_but_not_other_options_requests() {
    let target = Target::start(&[("GDD_CORS_ORIGINS", APP)]);
    let answer = ask(&target, "OPTIONS /ping", APP, PREFLIGHT);
    assert_eq!(answer.status, 204);
    for (name, value) in [
        ("allow-origin", APP),
        ("allow-methods", "PUT"),
        ("allow-headers", "authorization"),
        ("max-age", "600"),
    ] {
        assert_eq!(answer.header(&format!("access-control-{name}")), Some(value));
    }
    let refused = ask(&target, "OPTIONS /ping", "https://app.example.org.test", PREFLIGHT);
    refused.assert_problem(403);
    assert!(
        refused.text().contains("GDD_CORS_ORIGINS") && !refused.head.contains("access-control")
    );
    assert!(ask(&target, "OPTIONS /ping", APP, "").header("allow").is_some());
}

#[test]
fn invalid_settings_stop_the_start() {
    for (origins, message) in [
        ("app.example.org", "GDD_CORS_ORIGINS is `app.example.org`"),
        ("*", "GDD_CORS_CREDENTIALS is `on`"),
        ("", "GDD_CORS_CREDENTIALS is `on`"),
    ] {
        let variables = [("GDD_CORS_ORIGINS", origins), ("GDD_CORS_CREDENTIALS", "on")];
        let mut program = Target::spawn(None, &variables);
        assert_eq!(program.exit_code(), Some(1));
        assert!(program.output("stderr").contains(message));
    }
}
