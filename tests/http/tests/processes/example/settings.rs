//! The effect of `.env` files and settings on a process.

use std::fs;

use doudou_test_support::wire::Wire;

use crate::example::process::{Example, home};

/// Starts the example without waiting. `variables` has the form `A=1 B=2`.
fn spawn(files: &[(&str, &str)], variables: &str) -> Example {
    let home = home();
    for (name, text) in files {
        fs::write(home.join(name), text).unwrap();
    }
    let variables: Vec<_> =
        variables.split(' ').filter_map(|assignment| assignment.split_once('=')).collect();
    Example::spawn(home, &variables)
}

#[tokio::test]
async fn credentials_are_used_as_written() {
    for (file, variables, password) in [
        ("GDD_MANAGE_PASS=pa$word", "", "pa$word"),
        ("GDD_MANAGE_PASS=' p w '", "", " p w "),
        ("", "GDD_MANAGE_PASS=pw\n", "pw"),
    ] {
        let example = spawn(&[(".env", file)], variables).started();
        let client = reqwest::Client::builder().no_proxy().build().unwrap();
        for (password, status) in [(password, 200), ("pa", 401), ("p w", 401)] {
            let request =
                client.get(example.url("/go-doudou/config")).basic_auth("", Some(password));
            assert_eq!(request.send().await.unwrap().status(), status, "{file}");
        }
        assert_eq!(example.log().contains("kept"), !file.is_empty());
    }
}

#[test]
fn the_profile_the_last_line_and_the_file_behind_an_empty_variable_apply() {
    let files = [
        (".env", "GDD_BODY_LIMIT=10"),
        (".env.local", "GDD_ENV=prod"),
        (".env.prod", "GDD_ROUTE_ROOT_PATH=/old\nGDD_ROUTE_ROOT_PATH=/new"),
    ];
    let example = spawn(&files, "GDD_BODY_LIMIT=").started();
    Wire::connect(&example.address).json("POST /new/user", r#"{"name":"Hedy"}"#).problem(413);
    assert!(example.log().contains("settings read from .env.local, .env.prod, .env\n"));
}

#[test]
fn a_malformed_file_stops_the_start_before_the_database_is_opened() {
    let folder = home();
    fs::write(folder.join(".env"), "\nDATABASE_URL sqlite://other.db").unwrap();
    let mut example = Example::spawn(folder.clone(), &[]);
    assert_eq!(example.exit_code(), Some(1));
    assert!(example.output("stderr").contains(".env:2: expected `NAME=value`"));
    assert!(!folder.join("users.db").exists());
}

#[test]
fn settings_without_effect_are_reported() {
    for (file, variables, warning) in [
        ("GDD_LOG_BODIES=1", "", "GDD_LOG_BODIES has no effect without GDD_LOG_LEVEL=debug"),
        ("GDD_ACCESS_LOG=on\nRUST_LOG=warn", "", "GDD_ACCESS_LOG has no effect"),
        ("GDD_LOG_LEVEL=debug", "RUST_LOG=error", "GDD_LOG_LEVEL has no effect"),
        ("RUST_LOG=debug", "GDD_LOG_LEVEL=warn", "RUST_LOG has no effect"),
        ("RUST_LOG=app=debug", "", "RUST_LOG in a .env file applies"),
        ("RUST_BACKTRACE=1", "", ".env:1: RUST_BACKTRACE has no effect"),
        ("gdd_port=1", "", "did you mean GDD_PORT?"),
    ] {
        spawn(&[(".env", file)], variables).wait_for_log(warning);
    }
    spawn(&[(".env.dev", "")], "").wait_for_log(".env.dev is not read");
    let file = "GDD_LOG_BODIES=1\nGDD_ACCESS_LOG=on\nRUST_LOG=debug";
    assert!(!spawn(&[(".env", file)], "").started().log().contains("no effect"));
}

#[test]
fn free_ports_are_reported_at_every_level() {
    for quiet in ["GDD_LOG_LEVEL=warn", "RUST_LOG=off", "GDD_MEM_LOG_DISABLE=on"] {
        let mut example = spawn(&[], &format!("GDD_MODE=micro GDD_MANAGE_PORT=0 {quiet}"));
        for line in ["listening on http://", "/go-doudou/ is on http://", "gossip address is "] {
            example.wait_for_log(&format!("{line}127.0.0.1:"));
        }
    }
}

#[test]
fn a_disabled_log_omits_errors_too() {
    for (level, lines) in [("error", 1), ("disabled", 0)] {
        let mut example =
            spawn(&[], &format!("GDD_LOG_LEVEL={level} GDD_LOG_FORMAT=json GDD_TLS_KEY=a"));
        assert_eq!(example.exit_code(), Some(1));
        assert_eq!(example.log().lines().count(), lines);
    }
}

#[test]
fn health_checks_have_their_own_switch() {
    for (variables, health, pages) in [
        ("GDD_MANAGE_ENABLE=", 200, 404),
        ("GDD_HEALTH_ENABLE=off", 404, 200),
        ("GDD_HEALTH_ENABLE=off GDD_MANAGE_ENABLE=off", 404, 404),
    ] {
        let example = spawn(&[(".env", "GDD_ROUTE_ROOT_PATH=/api")], variables).started();
        let mut wire = Wire::connect(&example.address);
        for (page, status) in [("health/live", health), ("health/ready", health), ("config", pages)]
        {
            let path = format!("/api/go-doudou/{page}");
            assert_eq!(wire.get(&path).status, status, "{variables}: {page}");
            assert_eq!(example.log().contains(&path), status == 200, "{variables}: {page}");
        }
    }
}

/// Unlike the fault tests' server, the example has only generated services.
#[test]
fn cors_applies_to_a_generated_service() {
    let example = Example::start_with(&[("GDD_CORS_ORIGINS", "*")]);
    let answer = Wire::connect(&example.address).get("/users");
    assert_eq!((answer.status, answer.header("access-control-allow-origin")), (200, Some("*")));
}

#[test]
fn a_local_database_that_overrides_that_of_the_profile_is_refused() {
    let own = "DATABASE_URL=sqlite://own.db?mode=rwc";
    for (file, variables, is_refused) in [
        (".env.prod", "GDD_ENV=prod", true),
        (".env.prod", "GDD_ENV=prod DATABASE_URL=sqlite://own.db?mode=rwc", false),
        (".env.prod.local", "GDD_ENV=prod", false),
        (".env.dev", "GDD_ENV=dev", false),
    ] {
        let files = [(".env.local", "DATABASE_URL=sqlite://local.db?mode=rwc"), (file, own)];
        let mut example = spawn(&files, variables);
        if is_refused {
            assert_eq!(example.exit_code(), Some(1));
            let errors = example.output("stderr");
            assert!(errors.contains("two databases") && errors.contains(".env.local"), "{errors}");
        } else {
            let errors = example.started().output("stderr");
            assert!(!errors.contains("two databases"), "{errors}");
        }
    }
}

#[test]
fn code_that_misses_a_variable_of_a_file_is_reported_under_cargo() {
    let home = home();
    fs::create_dir_all(home.join("src/mail")).unwrap();
    let code = r#"// env::var("SENDER")
        config::var("SENDER"); env::var("EXPORTED"); env::var("HOME");
        std::env::var("SENDER");
        // doudou: keep
        std::env::var("SENDER");"#;
    fs::create_dir_all(home.join("src/bin")).unwrap();
    fs::write(home.join("src/bin/other.rs"), r#"env::var("SENDER")"#).unwrap();
    fs::write(home.join("src/own.rs"), r#"dotenvy::dotenv(); env::var("SENDER")"#).unwrap();
    fs::write(home.join("src/mail/mod.rs"), code).unwrap();
    fs::write(home.join(".env"), "SENDER=a\nEXPORTED=b\nOTEL_SERVICE_NAME=c").unwrap();
    let variables = [("CARGO_MANIFEST_DIR", "."), ("EXPORTED", "b")];
    let log = Example::spawn(home, &variables).started().log();
    assert!(log.contains(".env:3: OTEL_SERVICE_NAME has no effect"), "{log}");
    assert!(log.contains("mod.rs:3: `std::env::var` doesn't see SENDER"), "{log}");
    assert_eq!(log.matches("doesn't see").count(), 1, "{log}");
}
