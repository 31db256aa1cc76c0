//! Tests of reading a `Config` from variables.

use super::*;

fn read(variables: &[(&str, &str)]) -> Result<Config, ConfigError> {
    Config::from_lookup(|name| {
        variables.iter().find(|(key, _)| *key == name).map(|(_, value)| (*value).to_owned())
    })
}

#[test]
fn nothing_set_is_the_default() {
    assert_eq!(read(&[]).unwrap(), Config::default());
}

#[test]
fn an_empty_value_counts_as_unset_but_an_empty_port_is_a_free_one() {
    let config = read(&[("GDD_PORT", ""), ("GDD_READ_TIMEOUT", ""), ("GDD_BANNER", "")]);
    assert_eq!(config.unwrap(), Config { port: 0, ..Config::default() });
}

#[test]
fn all_wrong_values_are_reported_with_what_is_accepted() {
    let wrong = [("GDD_PORT", "http"), ("GDD_IDLE_TIMEOUT", "soon"), ("GDD_BODY_LIMIT", "1kb")];
    assert_eq!(
        read(&wrong).unwrap_err().to_string(),
        "GDD_PORT is `http`, but must be a port from 0 to 65535, or empty for a free one\n\
             GDD_IDLE_TIMEOUT is `soon`, but must be a duration like `15s`, `500ms`, `1m30s`, or \
             whole seconds"
    );
}

#[test]
fn an_invalid_root_path_error_states_the_expected_format() {
    let config = read(&[("GDD_ROUTE_ROOT_PATH", "/api/")]).unwrap();
    assert_eq!(config.route_root_path.as_str(), "/api");
    for wrong in ["api", "/api?x=1", "/go-doudou"] {
        assert_eq!(
            read(&[("GDD_ROUTE_ROOT_PATH", wrong)]).unwrap_err().to_string(),
            format!("GDD_ROUTE_ROOT_PATH is `{wrong}`, but must be {}", crate::path::root::ACCEPTS)
        );
    }
}

#[test]
fn an_invalid_key_error_has_a_hint_and_hides_the_key() {
    for wrong in ["hunter2", "None", "aHVudGVyMg==", &format!("{KEY},hunter2"), &format!("{KEY},")]
    {
        assert_eq!(
            read(&[("GDD_MEM_SECRET_KEY", wrong)]).unwrap_err().to_string(),
            "GDD_MEM_SECRET_KEY is `…`, but must be 32 bytes in base64, as `openssl rand \
                 -base64 32` makes them; several keys have commas between them"
        );
    }
    let config = read(&[("GDD_MEM_SECRET_KEY", &format!("{KEY}, {KEY}"))]).unwrap();
    assert!(!format!("{config:?}").contains("MDEy"));
    assert_eq!(secret_keys(config.mem_secret_key.expose()).unwrap().keys.len(), 2);
}

/// A key: `0123456789abcdef` twice.
const KEY: &str = "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=";

#[test]
fn whole_numbers_are_seconds_but_milliseconds_where_go_doudou_has_them() {
    let config = read(&[
        ("GDD_MEM_DEAD_TIMEOUT", "60"),
        ("GDD_MEM_PROBE_INTERVAL", "2"),
        ("GDD_MEM_GOSSIP_INTERVAL", "500"),
        ("GDD_MEM_WEIGHT_INTERVAL", "5000"),
    ]);
    let config = config.unwrap();
    assert_eq!(config.mem_dead_timeout, Duration::from_secs(60));
    assert_eq!(config.mem_probe_interval, Some(Duration::from_secs(2)));
    assert_eq!(config.mem_gossip_interval, Some(Duration::from_millis(500)));
    assert_eq!(config.mem_weight_interval, Duration::from_secs(5));
}

#[test]
fn nonsense_about_the_cluster_is_refused_rather_than_ignored() {
    for (name, value) in [
        ("GDD_MEM_SEED", "node-1:"),
        ("GDD_MEM_SEED", "[::1"),
        ("GDD_MEM_SEED", "http://node-1"),
        ("GDD_MEM_NAME", &"x".repeat(64)),
        ("GDD_MEM_HOST", "http://node-1"),
        ("GDD_MEM_PORT", "70000"),
        ("GDD_MEM_PROFILE", "dsl"),
        ("GDD_MEM_PROBE_INTERVAL", "0"),
        ("GDD_MEM_PROBE_TIMEOUT", "soon"),
        ("GDD_MEM_SUSPICION_MULT", "0"),
        ("GDD_MEM_RETRANSMIT_MULT", "-1"),
        ("GDD_MEM_GOSSIP_NODES", "0"),
        ("GDD_MEM_GOSSIP_INTERVAL", "0"),
        ("GDD_MEM_INDIRECT_CHECKS", "0"),
        ("GDD_MEM_TCP_TIMEOUT", "0s"),
        ("GDD_MEM_WEIGHT", "-1"),
        ("GDD_WEIGHT", "heavy"),
        ("GDD_MEM_WEIGHT_INTERVAL", "often"),
        ("GDD_MEM_CIDRS_ALLOWED", "10.0.0.0/33"),
        ("GDD_MEM_LOG_DISABLE", "maybe"),
        ("GDD_MEM_UDP_BUFFER", "1KiB"),
        ("GDD_MEM_UDP_BUFFER", "64KiB"),
        ("GDD_MEM_JOIN_WAIT", "-1"),
        ("GDD_REGISTER_AS", "stock,sandbox"),
        ("GDD_PUBLISHED_PORTS", "8081"),
        ("GDD_PUBLISHED_PORTS", "0:6060"),
        ("GDD_PUBLISHED_PORTS", "8081:6060,8081:7946"),
        ("GDD_PUBLISHED_PORTS", "8081:6060,8082:6060"),
        ("GDD_MEM_DRAIN", "1 x"),
        ("GDD_MEM_MAX_MEMBERS", "0"),
        ("GDD_MEM_ON_CONFLICT", "fight"),
        ("GDD_MEM_CLUSTER", &"x".repeat(256)),
        ("GDD_MEM_ZONE", &"x".repeat(256)),
    ] {
        let error = read(&[(name, value)]).unwrap_err().to_string();
        assert!(error.starts_with(&format!("{name} is `{value}`, but must be ")), "{error}");
    }
}

#[test]
fn cluster_settings_set_in_code_are_validated() {
    let config = Config {
        mem_secret_key: "hunter2".into(),
        mem_probe_interval: Some(Duration::ZERO),
        mem_seed: vec!["node-1:x".to_owned()],
        ..Config::default()
    };
    let error = config.check_cluster().unwrap_err().to_string();
    assert_eq!(error.lines().count(), 3, "{error}");
    assert!(!error.contains("hunter2"), "{error}");
    let key = Config { mem_secret_key: KEY.into(), ..Config::default() };
    assert!(key.check_cluster().is_ok() && Config::default().check_cluster().is_ok());
}

#[test]
fn server_settings_set_in_code_are_validated() {
    let config = Config {
        register_as: Some("stock,sandbox".to_owned()),
        mcp_url: "https://a:hunter2@b/mcp".to_owned(),
        mcp_limit: 1023,
        job_lease: Duration::ZERO,
        http2_streams: 0,
        ready_path: "health".to_owned(),
        record_limit: 1024,
        published_ports: "8081".to_owned(),
        ..Config::default()
    };
    let error = config.check().unwrap_err().to_string();
    assert_eq!(error.lines().count(), 8, "{error}");
    assert!(!error.contains("hunter2"), "{error}");
    assert!(config.check_cluster().unwrap_err().to_string().starts_with("GDD_REGISTER_AS"));
}

#[test]
fn the_password_is_not_shown() {
    let config = read(&[("GDD_MANAGE_PASS", "hunter2")]).unwrap();
    assert_eq!(config.manage_pass.expose(), "hunter2");
    assert!(!format!("{config:?}").contains("hunter2"));
}

#[test]
fn a_secret_in_the_wrong_variable_is_in_no_error_and_no_debug_text() {
    let der = format!("MIGHhunter2{}", "A".repeat(64));
    for value in [
        "-----BEGIN PRIVATE KEY-----\nhunter2",
        "LS0tLS1CRUdJTi/hunter2",
        "https://root:hunter2@etcd",
        "root:hunter2@etcd:2379",
        &der,
    ] {
        for variable in VARIABLES {
            // Lists of names are converted to lower case, after which a key is no longer one.
            if variable.name == "GDD_LOG_REDACT" {
                continue;
            }
            let text = format!("{:?}", read(&[(variable.name, value)]));
            assert!(!text.contains("hunter2"), "{}: {text}", variable.name);
        }
    }
    assert!(format!("{:?}", Config::default()).contains("port: 6060"));
}

#[test]
fn an_error_states_the_rule_that_was_broken() {
    for (name, value, rule) in [
        ("GDD_MEM_NAME", "a\tb", "`a\\tb`, but must be a text of at most 63 bytes without control"),
        ("GDD_MEM_ZONE", "a\tb", "without control characters"),
        ("GDD_MEM_CLUSTER", "a\nb", "without control characters"),
        ("GDD_SERVICE_NAME", "a\tb", "without control characters"),
        ("GDD_SERVICE_NAME", &"x".repeat(256), "at most 255 bytes"),
        ("GDD_ENV", "prüfung", "ASCII"),
        ("GDD_WEIGHT", "1.5", "whole number"),
        ("GDD_MAX_CONNECTIONS", "5000000000", "to 4294967295"),
        ("GDD_MEM_MAX_MEMBERS", "5000000000", "to 4294967295"),
        ("GDD_HEADER_LIMIT", "8GiB", "below `4GiB`"),
        ("GDD_BODY_LIMIT", "1.5MiB", "whole number"),
        ("GDD_BODY_LIMIT", "1TiB", "GiB, kB, MB or GB"),
        ("GDD_METRICS_BUCKETS", "0,1", "above 0"),
        ("GDD_LOG_REDACT", "a,b,", "no empty item"),
        ("GDD_MEM_SEED", "a,", "no empty item"),
        ("GDD_MEM_HOST", "node:80", "without a port"),
        ("GDD_ROUTE_ROOT_PATH", "/a/../b", "`..`"),
    ] {
        let result =
            read(&[("GDD_MODE", "micro"), (name, value)]).and_then(|config| config.check());
        let error = result.unwrap_err().to_string();
        assert!(error.starts_with(name) && error.contains(rule), "{error}");
    }
}
