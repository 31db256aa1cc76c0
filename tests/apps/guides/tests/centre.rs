//! The script of the guide to configuration centres.

use std::fs;
use std::net::TcpListener;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use axum::http::StatusCode;
use doudou_rt::Error;
use doudou_rt::client::Client;
use doudou_rt::http::Method;
use doudou_test_support::{ddl_program, program, skip};
use serde_json::Value;

const FILE: &str = ".env.prod.local";

/// Returns a folder with the script.
fn folder() -> PathBuf {
    let home = program::home(env!("CARGO_TARGET_TMPDIR"), "centre");
    let blocks = crate::pages::blocks("docs/guides/configuration-centre.md", "bash");
    fs::write(home.join("fetch-settings.sh"), &blocks[0]).unwrap();
    home
}

/// Runs the script. Returns its messages, as an error if it fails.
fn fetch(home: &Path, id: &str, variables: &[(&str, &str)]) -> Result<String, String> {
    let mut script = Command::new("sh");
    script.args(["fetch-settings.sh", id]).current_dir(home);
    script.env("GDD_ENV", "prod").env("NO_PROXY", "*").env_remove("NACOS_USERNAME");
    let output = script.envs(variables.iter().copied()).output().unwrap();
    let messages = String::from_utf8(output.stderr).unwrap();
    if output.status.success() { Ok(messages) } else { Err(messages) }
}

/// Starts a server whose answer depends on the data id, and returns its URL.
async fn imitation() -> String {
    let answer = async |uri: axum::http::Uri| match uri.query().unwrap().split(['=', '&']).nth(1) {
        Some("good") => (StatusCode::OK, "# The shop\r\nSHOP_NAME='$(a) \\n'\r\n"),
        Some("failing") => (StatusCode::BAD_GATEWAY, "A=1"),
        Some("refused") => (StatusCode::INTERNAL_SERVER_ERROR, "A=1"),
        Some("page") => (StatusCode::OK, "<html>\n<a\nhref=/login>Sign in</a>"),
        Some("yaml") => (StatusCode::OK, "shop:\n  name: a"),
        _ => (StatusCode::NOT_FOUND, "A=1"),
    };
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/nacos", listener.local_addr().unwrap());
    tokio::spawn(axum::serve(listener, axum::Router::new().fallback(answer)).into_future());
    url
}

#[tokio::test(flavor = "multi_thread")]
async fn only_an_outage_falls_back_on_the_last_file() {
    let url = imitation().await;
    let up = [("NACOS_URL", &*url)];
    let closed = TcpListener::bind((&*program::new_ip(), 0)).unwrap().local_addr().unwrap();
    let closed = format!("http://{closed}/nacos");
    let down = [("NACOS_URL", &*closed), ("NACOS_USERNAME", "app"), ("NACOS_PASSWORD", "hunter2")];
    let home = folder();
    let file = home.join(FILE);
    assert!(fetch(&home, "good", &down).unwrap_err().contains("doesn't exist yet"));

    fs::write(&file, "OWN=1\n").unwrap();
    assert!(fetch(&home, "good", &up).unwrap_err().contains("wasn't written by this script"));
    assert_eq!(fs::read_to_string(&file).unwrap(), "OWN=1\n");
    fs::remove_file(&file).unwrap();

    fetch(&home, "good", &up).unwrap();
    let fetched = fs::read_to_string(&file).unwrap();
    assert!(fetched.contains("\nSHOP_NAME='$(a) \\n'"), "{fetched}");
    assert_eq!(fs::metadata(&file).unwrap().permissions().mode() & 0o777, 0o600);

    assert!(fetch(&home, "good", &down).unwrap().contains("using the last"));
    assert!(fetch(&home, "failing", &up).unwrap().contains("using the last"));
    fetch(&home, "good", &[("NACOS_URL", &url.replace("http:", "https:"))]).unwrap_err();
    for id in ["missing", "refused", "page", "yaml"] {
        fetch(&home, id, &up).unwrap_err();
    }
    assert_eq!(fs::read_to_string(&file).unwrap(), fetched);
    assert_eq!(fs::read_dir(&home).unwrap().count(), 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_service_and_the_migration_tool_read_the_values_of_a_real_nacos() {
    let variable = |name| std::env::var(name).unwrap_or_default();
    let Ok(nacos) = Client::new(&variable("NACOS_URL")) else {
        return skip("Nacos was skipped, because NACOS_URL is not set");
    };
    let user = variable("NACOS_USERNAME");
    let login = nacos.request(Method::POST).literal("/v1/auth/users/login");
    let login = login.form("username", &user).form("password", &variable("NACOS_PASSWORD"));
    let session = login.send::<Value, Error>().await.unwrap();
    let nacos = nacos.with_bearer(session["accessToken"].as_str().unwrap());
    let id = format!("shop-{}.env", std::process::id());
    let content = "DATABASE_URL=sqlite:centre.db?mode=rwc\nGDD_PORT=0\nGDD_SERVICE_NAME='书店'\n";
    let publish = nacos.request(Method::POST).literal("/v1/cs/configs").form("dataId", &id);
    let publish = publish.form("group", "DEFAULT_GROUP").form("content", content);
    publish.send_empty::<Error>().raw().await.unwrap();

    // Nacos serves a new text after a moment.
    let home = folder();
    let start = std::time::Instant::now();
    while let Err(messages) = fetch(&home, &id, &[("NACOS_USERNAME", &user)]) {
        assert!(messages.contains("404") && start.elapsed() < program::WAIT_TIMEOUT, "{messages}");
    }
    for user in [&*user, "nobody"] {
        let wrong = [("NACOS_USERNAME", user), ("NACOS_PASSWORD", "hunter2")];
        assert!(fetch(&home, &id, &wrong).unwrap_err().contains("check the URL, login"));
    }
    assert!(fs::read_to_string(home.join(FILE)).unwrap().contains(content));

    fs::write(home.join(".env"), crate::pages::read(".env")).unwrap();
    let profile = [("GDD_ENV", "prod"), ("GDD_HOST", "127.0.0.1")];
    let mut service = Command::new(env!("CARGO_BIN_EXE_doudou-guides"));
    let mut service = program::start(&mut service, home.clone(), profile);
    service.wait_for_address();
    let mut tool = Command::new(ddl_program::executable());
    let output = tool.arg("inspect").current_dir(&home).env_clear().envs(profile).output().unwrap();
    assert!(home.join("centre.db").exists());
    assert!(String::from_utf8_lossy(&output.stdout).contains("book"), "{output:?}");
}
