//! The guide's service as a process: its memory, its logs, and a browser.

use std::process::{Command, Stdio};
use std::time::Instant;

use doudou_rt::Jwt;
use doudou_test_support::program::{self, Program};
use futures_util::future::join_all;
use serde_json::{Value, json};

use crate::tokens::mock::{METADATA, Mock};
use crate::tokens::{assert_has, own, until};

const CHEAP: (&str, &str) = ("LOGIN_HASH_KIB", "8");

/// Starts a replica, and also returns its URL.
fn start(more: &[(&str, &str)]) -> (Program, String) {
    let home = program::home(env!("CARGO_TARGET_TMPDIR"), "logins");
    std::fs::write(home.join(".env"), include_str!("../../../.env").replace("JWT_SECRET", "#"))
        .unwrap();
    let usual = [("GDD_HOST", "127.0.0.1"), ("GDD_PORT", "0"), ("JWT_SECRET", own::OLD)];
    let mut command = Command::new(env!("CARGO_BIN_EXE_doudou-guides"));
    let mut replica = program::start(&mut command, home, usual.iter().chain(more).copied());
    let url = format!("http://{}", replica.wait_for_address().replace("localhost", "127.0.0.1"));
    (replica, url)
}

fn http() -> reqwest::Client {
    reqwest::Client::builder().no_proxy().build().unwrap()
}

fn post(url: &str, path: &str, form: &str) -> reqwest::RequestBuilder {
    let request = http().post(format!("{url}{path}")).body(form.to_owned());
    request.header("content-type", "application/x-www-form-urlencoded")
}

async fn send(request: reqwest::RequestBuilder) -> reqwest::Response {
    request.send().await.unwrap().error_for_status().unwrap()
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn wrong_logins_at_once_take_bounded_memory() {
    let count = if std::env::var_os("DOUDOU_SOAK").is_some() { 200 } else { 30 };
    let (replica, url) = start(&[("GDD_TRUSTED_PROXIES", "127.0.0.1")]);
    let peak = || {
        let status = std::fs::read_to_string(format!("/proc/{}/status", replica.id())).unwrap();
        let kib = status.split_once("VmHWM:").unwrap().1.split_whitespace().next().unwrap();
        kib.parse::<u64>().unwrap() / 1024
    };
    let before = peak();
    // Each has its own name and address, so that no limit saves a hash.
    let logins = tokio::spawn(join_all((0..count).map(|number| {
        let request = post(&url, "/login", &format!("name=user{number}&password=wrong"));
        request.header("x-forwarded-for", format!("192.0.2.{number}")).send()
    })));
    let mut answered = 0;
    while !logins.is_finished() {
        send(post(&url, "/reset", "name=unknown")).await;
        answered += 1;
        tokio::time::sleep(std::time::Duration::from_millis(10)).await;
    }
    let statuses = logins.await.unwrap().into_iter().map(|answer| answer.unwrap().status());
    let (wrong, busy): (Vec<_>, Vec<_>) = statuses.partition(|status| *status == 401);
    assert!(!wrong.is_empty() && busy.iter().all(|status| *status == 503), "{busy:?}");
    let peak = peak();
    assert!(peak >= before + 19, "an unknown name must cost a hash");
    let hashed = wrong.len();
    program::say(&format!("{count} logins, {hashed} hashed: {peak} MiB, {answered} other calls"));
    assert!(peak < 150 && answered > 2);
    assert!(!replica.log().contains("list your proxy"));
}

#[tokio::test]
async fn no_token_or_password_is_logged_or_recorded() {
    let logs = [("GDD_LOG_BODIES", "1"), ("GDD_LOG_LEVEL", "debug"), ("GDD_ACCESS_LOG", "on")];
    let (replica, url) = start(&[&logs[..], &[CHEAP, ("GDD_RECORD", "on")]].concat());
    let post = |path, form: &str| post(&url, path, form).header("x-request-id", "the-login-test");
    let mut secrets = vec!["correct-horse".to_owned(), "another-horse".to_owned()];
    let form = "name=ada&password=correct-horse";
    send(post("/accounts", form)).await;
    let mut cookies = String::new();
    for (path, form) in [("/login", form), ("/renewal", "")] {
        let response = send(post(path, form).header("cookie", std::mem::take(&mut cookies))).await;
        for line in response.headers().get_all("set-cookie") {
            let cookie = line.to_str().unwrap().split(';').next().unwrap();
            secrets.push(cookie.split_once('=').unwrap().1.to_owned());
            cookies.extend([cookie, "; "]);
        }
    }
    let mut read = async |request| {
        let body: serde_json::Map<_, _> = send(request).await.json().await.unwrap();
        secrets.extend(body.values().map(|token| token.as_str().unwrap().to_owned()));
        secrets.last().unwrap().clone()
    };
    read(post("/keys", "password=correct-horse").header("cookie", cookies)).await;
    let renewal = format!("refreshToken={}", read(post("/tokens", form)).await);
    let next = format!("refreshToken={}", read(post("/refresh", &renewal)).await);
    read(post("/refresh", &next)).await;
    assert_eq!(post("/refresh", &renewal).send().await.unwrap().status(), 401);
    send(post("/reset", "name=ada")).await;
    let link = replica.wait_for_file("mail.txt");
    send(post("/password", &format!("token={link}&password=another-horse"))).await;
    secrets.push(link);

    let mut seen = replica.log() + &replica.output("stderr");
    assert_has(&seen, &["the body of a response", "password=***", "was reused"]);
    for page in ["requests.json", "requests"] {
        let page = send(http().get(format!("{url}/go-doudou/{page}?show=the-login-test"))).await;
        let page = page.text().await.unwrap();
        assert_has(&page, &["doudou_logins", "/renewal", "/password"]);
        seen += &page;
    }
    for secret in secrets.iter().flat_map(|secret| secret.split('.')).chain(["$argon2"]) {
        assert_eq!(seen.lines().find(|line| line.contains(secret)), None);
    }
}

#[tokio::test]
async fn a_refusal_is_logged_with_both_values_at_a_bounded_rate() {
    let (mut replica, url) = start(&[]);
    let values = [("JWT_SECRET", own::OLD), ("JWT_AUDIENCE", "bookshop")];
    let token = Jwt::from_values(values).unwrap().issue(&json!({ "aud": "account" })).unwrap();
    let start = Instant::now();
    for _ in 0..30 {
        http().get(format!("{url}/orders")).bearer_auth(&token).send().await.unwrap();
    }
    replica.wait_for_log(r#"another audience expected=["bookshop"] received="account""#);
    let lines = replica.log().matches("another audience").count() as u64;
    assert!(lines <= 1 + start.elapsed().as_secs() / 10, "{lines} lines");
}

#[tokio::test]
async fn the_documentation_page_gets_the_public_address_of_a_provider() {
    let mock = Mock::start().await;
    let [keys, login, public] =
        ["keys", "login", "public"].map(|path| format!("{}/{path}", mock.url));
    let metadata = json!({
        "issuer": public, "jwks_uri": keys, "authorization_endpoint": login, "token_endpoint": login,
    });
    mock.serve(METADATA, "", metadata);
    let (_replica, url) = start(&[
        ("JWT_SECRET", ""),
        ("JWT_PROVIDER", &mock.url),
        ("JWT_ISSUER", &public),
        ("JWT_AUDIENCE", "api"),
        ("JWT_DOC_CLIENT_ID", "doc"),
    ]);
    let page =
        async || send(http().get(format!("{url}/go-doudou/doc"))).await.text().await.unwrap();
    until(async || page().await.contains("authorizationUrl")).await;
    assert_has(&page().await, &[&format!("{public}/login")]);
}

#[test]
#[ignore = "run by `tests/run tokens`"]
fn a_browser_signs_up_renews_and_logs_out_on_two_replicas() {
    let home = program::home(env!("CARGO_TARGET_TMPDIR"), "site");
    for name in ["accounts", "apps"] {
        let builder = doudou_build::configure().root(env!("CARGO_MANIFEST_DIR")).out_dir(&home);
        builder
            .typescript(home.join(format!("{name}.ts")))
            .try_compile(format!("{name}.rs"))
            .unwrap();
    }
    std::fs::write(home.join("page.ts"), include_str!("page.ts")).unwrap();
    let database = format!("sqlite:{}?mode=rwc", home.join("shop.db").display());
    let settings = [CHEAP, ("DATABASE_URL", &database), ("SESSION_ACCESS_LIFETIME", "15s")];
    let replicas = [start(&settings), start(&settings)];
    let mut node = Command::new(doudou_test_support::target().join("tools/provider/venv/bin/node"));
    node.args(["--input-type=module", "--eval", include_str!("site.mjs")]).stdin(Stdio::piped());
    let mut site = program::start(node.args(replicas.iter().map(|(_, url)| url)), home, []);
    site.wait_for_log("\n");
    let log = site.log();
    let (own, other) = log.trim().split_once(' ').unwrap();

    let mut browser =
        Command::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../../tools/browser/open"));
    browser.args(["--timeout", "300", "--allow", other, "--read", "output", own]);
    let output = browser.output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let seen: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(seen["read"], json!(["ok"]), "{seen:#}");
}
