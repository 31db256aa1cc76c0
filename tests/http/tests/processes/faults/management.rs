//! Access to the management pages when no password is set.

use std::os::unix::net::UnixStream;
use std::process::Command;
use std::time::{Duration, Instant};

use doudou_test_support::program;

use crate::faults::process::{Target, WAIT_TIMEOUT, curl, curl_output};

#[test]
fn requests_with_a_foreign_host_or_a_sign_of_a_proxy_are_refused() {
    let target = Target::start(&[]);
    let url = format!("http://{}/go-doudou/config", target.address);
    for version in ["--http1.1", "--http2-prior-knowledge"] {
        assert_eq!(curl(&[version], &url), "200");
        for header in [
            "host: shop.example",
            "x-forwarded-for: 192.0.2.7",
            "x-forwarded-host: shop.example",
            "x-forwarded-proto: https",
            "x-forwarded-prefix: /shop",
            "x-original-uri: /",
            "x-envoy-internal: true",
            "cf-connecting-ip: 192.0.2.7",
        ] {
            assert_eq!(curl(&[version, "-H", header], &url), "403", "{version} {header}");
        }
    }
    assert_eq!(curl(&["--request-target", "http://shop.example/go-doudou/config"], &url), "403");
}

#[test]
fn nginx_with_its_defaults_reaches_the_health_but_not_the_pages() {
    let target = Target::start(&[]);
    let home = program::home(env!("CARGO_TARGET_TMPDIR"), "nginx");
    let temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"]
        .map(|kind| format!("{kind}_temp_path {kind};"))
        .concat();
    let config = format!(
        "daemon off; master_process off; pid pid; events {{}} http {{ access_log off; {temporary} \
         server {{ listen unix:socket; location / {{ proxy_pass http://{}; }} }} }}",
        target.address
    );
    std::fs::write(home.join("nginx.conf"), config).unwrap();
    let path = std::env::var("PATH").unwrap() + ":/usr/sbin";
    let mut command = Command::new("nginx");
    command.args(["-p", ".", "-e", "stderr", "-c", "nginx.conf"]);
    let mut nginx = program::start(&mut command, home, [("PATH", &*path)]);
    // The full path could be too long for a socket address.
    let socket = format!("/proc/{}/cwd/socket", nginx.id());
    let start = Instant::now();
    while UnixStream::connect(&socket).is_err() {
        assert!(nginx.is_running() && start.elapsed() < WAIT_TIMEOUT, "nginx does not listen");
        std::thread::sleep(Duration::from_millis(10));
    }
    for (page, status) in [("config", "403"), ("prometheus", "403"), ("health/live", "200")] {
        let url = format!("http://localhost/go-doudou/{page}");
        assert_eq!(curl(&["--unix-socket", &socket], &url), status, "{page}");
    }
}

#[test]
fn a_user_without_a_password_ends_the_start() {
    for password in
        [("GDD_MANAGE_PASSWORD", "secret"), ("GDD_MANAGE_PASS", ""), ("GDD_MANAGE_PASS", " ")]
    {
        let mut program = Target::spawn(None, &[("GDD_MANAGE_USER", "admin"), password]);
        assert_eq!(program.exit_code(), Some(1));
        assert!(program.output("stderr").contains("GDD_MANAGE_PASS is empty"));
        assert_eq!(program.log().contains("did you mean GDD_MANAGE_PASS?"), password.1 == "secret");
    }
}

#[test]
fn the_overview_links_to_the_health_checks_only_if_they_are_on() {
    for (switch, links) in [("on", 2), ("off", 0)] {
        let target = Target::start(&[("GDD_HEALTH_ENABLE", switch)]);
        let page = curl_output(&[], &format!("http://{}/go-doudou/", target.address));
        assert_eq!(page.matches("href=\"health/").count(), links, "{page}");
    }
}
