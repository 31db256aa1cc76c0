//! Startup output and startup errors.

use std::net::TcpListener;

use doudou_test_support::wire::Wire;
use example_svc::usersvc::ROUTES;

use crate::example::process::{Example, home};

/// Expects startup to fail and returns the error output.
fn refusal(variables: &[(&str, &str)]) -> String {
    let mut example = Example::spawn(home(), variables);
    assert_eq!(example.exit_code(), Some(1), "{variables:?}");
    let errors = example.output("stderr");
    let errors: String =
        errors.split_inclusive('\n').skip_while(|line| is_of_database(line)).collect();
    assert!(errors.starts_with("Error: ") && errors.ends_with('\n'), "{errors}");
    errors
}

fn is_of_database(line: &str) -> bool {
    line.contains("Z  INFO doudou_db::")
        && (line.contains(r#" table=""#)
            || line.contains(": the database is ")
            || line.contains(": the time zone is "))
}

/// Returns the cells of the table in the log, without the header row.
fn rows(log: &str) -> Vec<Vec<&str>> {
    let rows = log.lines().filter(|line| line.starts_with('|')).skip(1);
    rows.map(|line| line.trim_matches('|').split('|').map(str::trim).collect()).collect()
}

/// The management routes.
const PAGES: [(&str, &str); 12] = [
    ("GetOverview", "/go-doudou/"),
    ("GetDoc", "/go-doudou/doc"),
    ("GetOpenAPI", "/go-doudou/openapi.json"),
    ("GetOpenAPIYaml", "/go-doudou/openapi.yaml"),
    ("GetRoutes", "/go-doudou/routes"),
    ("GetRequests", "/go-doudou/requests"),
    ("GetConfig", "/go-doudou/config"),
    ("GetRegistry", "/go-doudou/registry"),
    ("GetTables", "/go-doudou/tables"),
    ("Prometheus", "/go-doudou/prometheus"),
    ("GetLive", "/go-doudou/health/live"),
    ("GetReady", "/go-doudou/health/ready"),
];

#[test]
fn the_start_shows_a_banner_the_routes_the_address_and_the_time() {
    let example = Example::start();
    let log = example.log();
    assert!(log.starts_with('█'), "{log}");
    assert!(!log.contains('\x1b'), "colours are for terminals: {log}");

    let mut expected: Vec<_> =
        ROUTES.iter().map(|route| vec![route.name, route.method, route.path, "public"]).collect();
    assert_eq!(expected.len(), 7);
    let access = |path: &str| if path.contains("/health/") { "public" } else { "this machine" };
    expected.extend(PAGES.map(|(name, path)| vec![name, "GET", path, access(path)]));
    assert_eq!(rows(&log), expected);

    assert!(log.contains(&format!("listening on http://{}\n", example.address)), "{log}");
    let last = log.lines().last().unwrap();
    assert!(last.contains("Usersvc started in ") && last.ends_with('s'), "{last}");
    let errors = example.output("stderr");
    assert!(errors.lines().all(is_of_database), "{errors}");
}

#[test]
fn ignored_parameters_of_the_database_url_are_logged() {
    let url = "mysql:///shop?socket=missing&pool=5&statement-cache-capacity=5";
    let mut example = Example::spawn(home(), &[("DATABASE_URL", url)]);
    assert_eq!(example.exit_code(), Some(1));
    let errors = example.output("stderr");
    for name in ["`pool`", "`statement-cache-capacity`"] {
        assert!(
            errors.lines().any(|line| line.contains("WARN") && line.contains(name)),
            "{errors}"
        );
    }
}

#[test]
fn changes_of_tables_are_logged_although_the_server_never_starts() {
    let logged = |variable| {
        let variables = [("GDD_PORT", "x"), ("GDD_LOG_PATH", "logs"), variable];
        let mut example = Example::spawn(home(), &variables);
        assert_eq!(example.exit_code(), Some(1));
        let errors = example.output("stderr");
        let line = errors.lines().find(|line| line.contains("table `users`"))?.to_owned();
        assert!(example.output("logs/app.log").contains(&line));
        Some(line)
    };
    assert!(is_of_database(&logged(("GDD_LOG_FORMAT", "text")).unwrap()));
    let event: serde_json::Value = logged(("GDD_LOG_FORMAT", "json")).unwrap().parse().unwrap();
    assert_eq!([&event["level"], &event["fields"]["table"]], ["INFO", "users"]);
    assert_eq!(logged(("GDD_LOG_LEVEL", "warn")), None);
}

#[test]
fn below_a_root_path_the_start_shows_where_everything_is() {
    let example = Example::start_with(&[("GDD_ROUTE_ROOT_PATH", "/api/")]);
    let log = example.log();
    let paths: Vec<_> = rows(&log).into_iter().map(|row| row[2].to_owned()).collect();
    let mut expected: Vec<_> = ROUTES.iter().map(|route| format!("/api{}", route.path)).collect();
    expected.extend(PAGES.map(|(_, path)| format!("/api{path}")));
    assert_eq!(paths, expected);
    assert!(log.contains(&format!("listening on http://{}/api\n", example.address)), "{log}");

    let mut wire = Wire::connect(&example.address);
    assert_eq!(wire.get("/api/user?id=1").status, 200);
    wire.get("/user?id=1").problem(404);
    wire.get("/go-doudou/openapi.json").problem(404);
    let document = wire.get("/api/go-doudou/openapi.json").json();
    assert_eq!(document["servers"], serde_json::json!([{ "url": ".." }, { "url": "/api" }]));
}

#[test]
fn pages_without_a_password_cause_a_warning_only_outside_development() {
    for (profile, password, warns) in [("", "", false), ("prod", "", true), ("prod", "x", false)] {
        let variables =
            [("GDD_ROUTE_ROOT_PATH", "/api"), ("GDD_ENV", profile), ("GDD_MANAGE_PASS", password)];
        let log = Example::start_with(&variables).log();
        assert_eq!(log.contains("the management pages need a password"), warns, "{log}");
    }
}

#[test]
fn without_banner_and_management_the_start_logs_how_to_enable_the_pages() {
    let example = Example::start_with(&[("GDD_BANNER", "off"), ("GDD_MANAGE_ENABLE", "off")]);
    let log = example.log();
    assert!(log.lines().all(|line| line.contains(" INFO ")), "{log}");
    assert!(log.contains("set GDD_MANAGE_ENABLE=on for the documentation"), "{log}");
    let mut wire = Wire::connect(&example.address);
    wire.get("/go-doudou/doc").problem(404);
    wire.get("/go-doudou/prometheus").problem(404);
}

#[test]
fn json_logs_have_one_object_per_line() {
    let example = Example::start_with(&[("GDD_LOG_FORMAT", "json"), ("RUST_LOG", "info,a=b")]);
    let log = example.log();
    assert!(log.contains(r#""path":"/user""#) && log.contains("ignoring `a=b`"), "{log}");
    for line in (log + &example.output("stderr")).lines() {
        let event: serde_json::Value = serde_json::from_str(line).unwrap();
        assert!(event["fields"]["message"].is_string(), "{line}");
    }
}

#[test]
fn the_environment_wins_over_the_file_in_the_working_directory() {
    let home = home();
    std::fs::write(home.join(".env"), "GDD_BANNER=off\nGDD_MANAGE_ENABLE=off\n").unwrap();
    let example = Example::spawn(home, &[("GDD_MANAGE_ENABLE", "on")]).started();
    assert!(!example.log().contains('█'), "{}", example.log());
    assert_eq!(Wire::connect(&example.address).get("/go-doudou/doc").status, 200);
}

#[test]
fn under_cargo_the_file_of_the_package_is_read_if_the_working_directory_has_none() {
    let package = home();
    std::fs::write(package.join(".env"), "GDD_ROUTE_ROOT_PATH=/package\n").unwrap();
    for has_own_file in [false, true] {
        let home = home();
        if has_own_file {
            std::fs::write(home.join(".env"), "").unwrap();
        }
        let variables = [("CARGO_MANIFEST_DIR", package.to_str().unwrap())];
        let log = Example::spawn(home, &variables).started().log();
        assert_eq!(log.contains("/package/user"), !has_own_file, "{log}");
    }
    std::fs::remove_dir_all(package).unwrap();
}

#[test]
fn a_restart_finds_the_users_where_they_were_left() {
    let database = home().join("users.db");
    let url = format!("sqlite://{}?mode=rwc", database.display());
    let hedy = r#"{"name":"Hedy","dept":"sales"}"#;
    for expected in [201, 409] {
        let example = Example::start_with(&[("DB_URL", &url)]);
        assert_eq!(Wire::connect(&example.address).json("POST /user", hedy).status, expected);
    }
    std::fs::remove_dir_all(database.parent().unwrap()).unwrap();
}

#[test]
fn a_taken_port_ends_the_program_with_1_and_a_line_that_says_what_to_do() {
    let taken = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = taken.local_addr().unwrap().port().to_string();
    // A startup error prints no backtrace, even if backtraces are enabled.
    let errors = refusal(&[("GDD_PORT", &port), ("RUST_BACKTRACE", "1")]);
    assert_eq!(errors.lines().count(), 1, "{errors}");
    assert!(errors.contains(&format!("couldn't listen on 127.0.0.1, port {port}; ")), "{errors}");
    assert!(errors.contains("set GDD_HOST and GDD_PORT"), "{errors}");
    assert!(errors.contains("Address already in use"), "{errors}");
}

#[test]
fn every_wrong_variable_is_named_with_what_it_takes() {
    let errors = refusal(&[
        ("GDD_PORT", "http"),
        ("GDD_IDLE_TIMEOUT", "soon"),
        ("GDD_ROUTE_ROOT_PATH", "/go-doudou"),
    ]);
    assert!(errors.contains("GDD_PORT is `http`, but must be a port from 0 to 65535"), "{errors}");
    assert!(errors.contains("GDD_IDLE_TIMEOUT is `soon`, but must be a duration"), "{errors}");
    let root = "GDD_ROUTE_ROOT_PATH is `/go-doudou`, but must be a path like `/api`";
    assert!(errors.contains(root), "{errors}");
}

#[test]
fn unknown_variables_get_a_warning_with_a_suggestion() {
    let home = home();
    std::fs::write(home.join(".env"), "GDD_BANER=off\n").unwrap();
    std::fs::write(home.join(".env.prod"), "GDD_BANNER=off\n").unwrap();
    let variables = [("GDD_ENV", "prod"), ("GDD_IDLE_TIMOUT", "1s"), ("GDD_MEM_SEED", "node-1")];
    let log = Example::spawn(home, &variables).started().log();
    for (name, meant) in [("GDD_BANER", "GDD_BANNER"), ("GDD_IDLE_TIMOUT", "GDD_IDLE_TIMEOUT")] {
        let warning = format!("{name} is not a known variable; did you mean {meant}?");
        let line = log.lines().find(|line| line.contains(&warning));
        assert!(line.is_some_and(|line| line.contains("WARN")), "{warning}\n{log}");
    }
    let no_effect = "GDD_MEM_SEED has no effect: with GDD_MODE=mono there is no cluster";
    assert_eq!(log.matches(" has no effect").count(), 1, "{log}");
    assert!(log.contains(no_effect), "{log}");
    // The settings of the `prod` profile apply.
    assert!(log.contains(" started in ") && !log.contains('█'), "{log}");
}

#[test]
fn a_short_key_error_has_a_hint_and_hides_the_key() {
    let errors = refusal(&[("GDD_MODE", "micro"), ("GDD_MEM_SECRET_KEY", "aHVudGVyMg==")]);
    assert!(errors.contains("GDD_MEM_SECRET_KEY") && errors.contains("openssl rand"), "{errors}");
    assert!(!errors.contains("aHVudGVyMg"), "{errors}");
}

#[test]
fn a_cluster_startup_failure_reports_its_cause() {
    let errors = refusal(&[("GDD_MODE", "micro"), ("GDD_MEM_PORT", "1x")]);
    assert!(errors.contains("GDD_MEM_PORT is `1x`"), "{errors}");
    let taken = std::net::UdpSocket::bind("127.0.0.1:0").unwrap();
    let port = taken.local_addr().unwrap().port().to_string();
    let errors = refusal(&[("GDD_MODE", "micro"), ("GDD_MEM_PORT", &port)]);
    assert!(
        errors.contains("GDD_MODE is `micro`, but the cluster node couldn't start"),
        "{errors}"
    );
    assert!(errors.contains("set GDD_MEM_PORT to a port that is free"), "{errors}");
}

#[test]
fn a_database_that_cant_be_opened_is_named() {
    let errors = refusal(&[("DB_URL", "sqlite:///nowhere/at/all/users.db?mode=rwc")]);
    assert!(errors.contains("/nowhere/at/all/users.db") && errors.contains("DB_URL"), "{errors}");
    let errors = refusal(&[("DB_URL", "postgres:///users?host=/nowhere")]);
    assert!(errors.contains("DB_URL") && errors.contains("sqlite://users.db"), "{errors}");
}

#[test]
fn the_log_file_is_appended_to_across_restarts() {
    let home = home();
    for starts in [1, 2] {
        let folder = home.join("logs/service");
        let example = Example::start_with(&[("GDD_LOG_PATH", folder.to_str().unwrap())]);
        let file = std::fs::read_to_string(folder.join("app.log")).unwrap();
        assert_eq!(file.matches(" started in ").count(), starts, "{file}");
        let log = example.log();
        let lines: Vec<&str> = log.lines().filter(|line| line.contains("doudou_rt")).collect();
        assert!(!lines.is_empty() && file.ends_with(&format!("{}\n", lines.join("\n"))), "{file}");
    }
    std::fs::remove_dir_all(home).unwrap();
}

#[test]
fn a_log_file_that_cant_be_opened_is_an_error_that_names_the_variable() {
    let home = home();
    std::fs::write(home.join("taken"), "").unwrap();
    let folder = home.join("taken/logs");
    let errors = refusal(&[("GDD_LOG_PATH", folder.to_str().unwrap())]);
    assert!(errors.contains("taken/logs/app.log; set GDD_LOG_PATH to a writable"), "{errors}");
    std::fs::remove_dir_all(home).unwrap();
}

#[cfg(unix)]
#[test]
fn a_socket_of_the_service_manager_is_served_instead_of_the_port() {
    let socket = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = socket.local_addr().unwrap().to_string();
    // A client may connect before the service starts.
    let mut early = Wire::connect(&address);
    let example = Example::spawn_on(socket, &[("GDD_PORT", "1")]).started();
    assert_eq!(example.address, address);
    assert!(example.log().contains("GDD_PORT has no effect: LISTEN_FDS"));
    assert_eq!(early.get("/user?id=1").status, 200);
    assert_eq!(Wire::connect(&address).get("/user?id=1").status, 200);
}

#[test]
fn the_management_may_have_a_port_of_its_own() {
    let example = Example::start_with(&[("GDD_MANAGE_PORT", "0"), ("GDD_ROUTE_ROOT_PATH", "/api")]);
    let log = example.log();
    let (_, rest) = log.split_once("/go-doudou/ is on http://").expect("it says where it is");
    let manage = rest.split_once('/').unwrap().0;
    assert_ne!(manage, example.address);
    let mut wire = Wire::connect(manage);
    assert_eq!(wire.get("/api/go-doudou/health/ready").status, 200);
    assert_eq!(wire.get("/api/go-doudou/openapi.json").json()["info"]["title"], "Usersvc");
    for elsewhere in ["/api/user?id=1", "/user?id=1", "/go-doudou/doc", "/"] {
        wire.get(elsewhere).problem(404);
    }
    let mut wire = Wire::connect(&example.address);
    assert_eq!(wire.get("/api/user?id=1").status, 200);
    wire.get("/api/go-doudou/health/ready").problem(404);
}

#[test]
fn a_taken_port_of_the_management_is_named_by_its_variable() {
    let taken = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = taken.local_addr().unwrap().port().to_string();
    let errors = refusal(&[("GDD_MANAGE_PORT", &port)]);
    assert!(errors.contains(&format!("couldn't listen on 127.0.0.1, port {port}; ")), "{errors}");
    assert!(errors.contains("set GDD_HOST and GDD_MANAGE_PORT"), "{errors}");
}

#[test]
fn listen_fds_without_a_socket_fails_startup() {
    let errors = refusal(&[("LISTEN_FDS", "1"), ("LISTEN_PID", "")]);
    assert!(errors.contains("LISTEN_FDS"), "{errors}");
}

#[test]
fn a_key_without_a_certificate_is_refused() {
    let errors = refusal(&[("GDD_TLS_KEY", "key.pem")]);
    assert!(errors.contains("GDD_TLS_KEY is set, but GDD_TLS_CERT isn't"), "{errors}");
}

#[test]
fn a_management_port_is_reported_as_unused_if_management_is_off() {
    let variables = [("GDD_MANAGE_ENABLE", "off"), ("GDD_MANAGE_PORT", "0")];
    let log = Example::start_with(&variables).log();
    assert!(log.contains("GDD_MANAGE_PORT has no effect without GDD_MANAGE_ENABLE"), "{log}");
}
