//! The settings that a service declares with `#[derive(Settings)]`.

use std::net::SocketAddr;
use std::path::Path;
use std::process::Command;
use std::time::Duration;
use std::{env, fs};

use doudou_rt::config::Secret;
use doudou_rt::{BoxError, Config, Settings};
use serde_json::{Value, json};

use crate::server::service::Running;
use crate::server::wire::Wire;

#[derive(Debug, Settings)]
struct Shop {
    /// The relay for <b>mails</b>.
    /// Without it, mails are only logged.
    relay: Option<SocketAddr>,
    #[default("24h")]
    session: Duration,
    #[default(20)]
    page_size: u16,
    #[default(false)]
    r#async: bool,
    admins: Vec<String>,
    /// The key of the payment provider. Ask the accountant.
    payment_key: Secret,
    old_keys: Vec<Secret>,
    webhook: Option<http::Uri>,
    api_token: Option<u32>,
    /// Has the name of the derive's own variable.
    reader: Option<String>,
}

#[test]
fn values_have_the_syntax_of_the_servers_settings() {
    let shop = Shop::from_values([("PAYMENT_KEY", " k 1\r\n"), ("RELAY", " ")]).unwrap();
    assert_eq!((shop.session, shop.page_size), (Duration::from_hours(24), 20));
    assert_eq!((shop.relay, shop.r#async, shop.admins.len()), (None, false, 0));
    assert_eq!(shop.payment_key.expose(), " k 1");

    let shop = Shop::from_values([
        ("PAYMENT_KEY", "hunter2"),
        ("OLD_KEYS", "hunter3,hunter4"),
        ("RELAY", "127.0.0.1:25 "),
        ("SESSION", "1m30s"),
        ("ASYNC", "On"),
        ("ADMINS", "ada, grace,"),
        ("WEBHOOK", "http://a/b"),
        ("API_TOKEN", "7"),
        ("READER", "r"),
    ])
    .unwrap();
    assert!(!format!("{shop:?}").contains("hunter"));
    assert_eq!((shop.relay.unwrap().port(), shop.session.as_secs(), shop.r#async), (25, 90, true));
    assert_eq!(shop.admins, ["ada", "grace"]);
    assert_eq!(shop.old_keys[1].expose(), "hunter4");
    assert_eq!((shop.webhook.unwrap().path(), shop.api_token), ("/b", Some(7)));
    assert_eq!(shop.reader.as_deref(), Some("r"));
}

#[test]
fn all_mistakes_are_reported_at_once_without_secrets() {
    let values = [
        ("SESSION", "a\nday"),
        ("PAGE_SIZE", "-1"),
        ("WEBHOOK", "http://a b/?token=hunter2"),
        ("API_TOKEN", "hunter2"),
        ("OLD_KEYS_FILE", "hunter2"),
    ];
    let error = BoxError::from(Shop::from_values(values).unwrap_err());
    let expected = [
        "SESSION is `a\\nday`, but must be a duration like",
        "PAGE_SIZE is `-1`, but must be a whole number from 0 to 65535: invalid digit",
        "PAYMENT_KEY is not set; set it, or name a file in PAYMENT_KEY_FILE (The key of the payment provider)",
        "OLD_KEYS_FILE names the file `…`, which can't be used: ",
        "WEBHOOK must be a URL",
        "API_TOKEN must be a whole number from 0",
    ];
    // `main` prints the `Debug` form.
    let text = format!("{error:?}");
    assert_eq!(text.lines().count(), expected.len(), "{text}");
    assert!(text.lines().zip(expected).all(|(line, start)| line.starts_with(start)), "{text}");
    assert!(!text.contains("hunter"), "{text}");
}

#[test]
fn a_wrong_default_fails_although_the_variable_is_set() {
    #[derive(Debug, Settings)]
    struct Wrong {
        #[default("a day")]
        _session: Duration,
    }
    let error = Wrong::from_values([("_SESSION", "1s")]).unwrap_err().to_string();
    assert!(error.starts_with("the `#[default]` of _SESSION is `a day`"), "{error}");
}

#[test]
fn a_secret_file_is_read_as_editors_save_it() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("key");
    let read = |bytes: &[u8]| {
        fs::write(&path, bytes).unwrap();
        let shop = Shop::from_values([("PAYMENT_KEY_FILE", path.to_str().unwrap())]);
        shop.map(|shop| shop.payment_key.expose().to_owned()).map_err(|error| error.to_string())
    };
    for bytes in [&b"k 1"[..], b"k 1\n", b"\xEF\xBB\xBFk 1\r\n", b"\xFF\xFEk\0 \x001\0\r\0\n\0"] {
        assert_eq!(read(bytes).as_deref(), Ok("k 1"), "{bytes:?}");
    }
    assert_eq!(read(b"line 1\r\nline 2\r\n").as_deref(), Ok("line 1\nline 2"));
    let large = vec![b'a'; (1 << 20) + 1];
    for (bytes, reason) in [(&b"\n"[..], "empty"), (b"ab\xFF", "not text"), (&large, "1 MiB")] {
        assert!(read(bytes).unwrap_err().contains(reason), "{reason}");
    }
    let both = Shop::from_values([("PAYMENT_KEY", "a"), ("PAYMENT_KEY_FILE", "b")]);
    assert!(
        both.unwrap_err().to_string().contains("PAYMENT_KEY and PAYMENT_KEY_FILE are both set")
    );
}

/// Runs a test of this program again, in a process with its own environment and files.
fn run_child(test: &str, folder: &Path, variables: &[(&str, &str)]) {
    let mut command = Command::new(env::current_exe().unwrap());
    // A developer's shell may name a real database.
    for (name, _) in env::vars_os() {
        if name == "DATABASE_URL" || name.to_string_lossy().starts_with("DB_") {
            command.env_remove(name);
        }
    }
    command.arg(test).env("DOUDOU_TEST_CHILD", "1").envs(variables.iter().copied());
    let output = command.current_dir(folder).output().unwrap();
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success() && text.contains("1 passed"), "{text}");
}

#[test]
fn a_mistake_names_its_file_and_a_similar_variable() {
    if env::var_os("DOUDOU_TEST_CHILD").is_some() {
        let error = Shop::from_env().unwrap_err().to_string();
        assert!(error.starts_with(".env:2: PAGE_SIZE is `many`"), "{error}");
        return assert!(
            error.contains(".env:1 sets PAYMNET_KEY instead\nGDD_PORT is `x`"),
            "{error}"
        );
    }
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join(".env"), "PAYMNET_KEY=a\nPAGE_SIZE=many\nGDD_PORT=x").unwrap();
    run_child("a_mistake_names_its_file_and_a_similar_variable", folder.path(), &[]);
}

#[tokio::test]
async fn the_page_shows_own_and_database_settings_without_secrets() {
    if env::var_os("DOUDOU_TEST_CHILD").is_none() {
        let folder = tempfile::tempdir().unwrap();
        let file = "PAYMENT_KEY=hunter1\nPAGE_SIZE=5\nSESSION=1h\nDATABASE_URL=sqlite::memory:";
        fs::write(folder.path().join(".env"), file).unwrap();
        fs::write(folder.path().join("key"), "hunter2\n").unwrap();
        let variables = [
            ("PAYMENT_KEY_FILE", "key"),
            ("SESSION", "2h"),
            ("WEBHOOK", "http://ada:hunter3@a/"),
            ("DB_SLOW_MS", "5"),
        ];
        let test = "the_page_shows_own_and_database_settings_without_secrets";
        return run_child(test, folder.path(), &variables);
    }
    // A second call must not list the fields twice.
    Shop::from_env().unwrap();
    assert_eq!(Shop::from_env().unwrap().payment_key.expose(), "hunter2");
    let mut expected = vec![
        ("PAYMENT_KEY", Value::Null, "secret file"),
        ("WEBHOOK", Value::Null, "environment"),
        ("SESSION", json!("2h"), "environment"),
        ("PAGE_SIZE", json!("5"), ".env file"),
        ("ASYNC", json!("false"), "default"),
    ];
    #[cfg(feature = "db-sqlite")]
    {
        let mut options = doudou_rt::db::Options::from_env().unwrap();
        options.prefix = "shop_".to_owned();
        doudou_rt::db::Db::connect_with(options).await.unwrap();
        expected.extend([
            ("DATABASE_URL", json!("sqlite::memory:"), ".env file"),
            ("DB_SLOW_MS", json!("5"), "environment"),
            ("DB_PREFIX", json!("shop_"), "program"),
            ("DB_POOL_SIZE", json!("10"), "default"),
        ]);
    }
    expected.push(("GDD_BANNER", json!("on"), "default"));

    let host = "127.0.0.1".to_owned();
    let server = Running::start(Config { host, port: 0, manage_enable: true, ..Config::default() });
    let server = server.await;
    let mut wire = Wire::connect(&server.address).await;
    let page = wire.get("/go-doudou/config").await;
    assert!(page.text().contains("The relay for &lt;b&gt;mails&lt;/b&gt;. Without it"), "{page:?}");
    let listed = wire.get("/go-doudou/config.json").await;
    assert!(!page.text().contains("hunter") && !listed.text().contains("hunter"));
    let listed: Value = serde_json::from_str(listed.text()).unwrap();
    for (name, value, from) in expected {
        let found = listed["variables"]
            .as_array()
            .unwrap()
            .iter()
            .filter(|variable| variable["name"] == name);
        let found: Vec<_> = found.map(|variable| (&variable["value"], &variable["from"])).collect();
        assert_eq!(found, [(&value, &json!(from))], "{name}");
    }
}
