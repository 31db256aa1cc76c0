//! MySQL Router, which `DOUDOU_ROUTER` puts in front of the shared MySQL.

use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::OnceLock;
use std::time::{Duration, Instant};

use crate::mysql_server::{STARTING, execute, files_folder, free_port, on_a_thread};

/// Runs the router until stdin closes at the end of the test process, then deletes its files.
const GUARD: &str = r#"
    trap '' INT TERM HUP
    exec 3<&0 </dev/null >"$1/log" 2>&1
    openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=router -keyout "$1/key.pem" -out "$1/cert.pem"
    "$2" --user="$(id -un)" --config="$1/router.conf" 3<&- &
    router=$!
    (cat <&3; kill -9 $router) &
    wait $router
    rm -rf "$1"
"#;

/// The addresses of the router and of its server.
static ADDRESSES: OnceLock<(String, String)> = OnceLock::new();

/// Returns a URL that leads past the router. It refuses packets with several statements, with which
/// tests prepare their databases.
pub(crate) fn bypassed(url: &str) -> String {
    ADDRESSES.get().map_or_else(|| url.to_owned(), |(router, server)| url.replace(router, server))
}

/// Starts the router for the server at `url`, if the variable names its program. Returns the URL
/// through it, and its guard.
pub(crate) fn start(url: &str) -> Option<(String, Child)> {
    let program = PathBuf::from(std::env::var_os("DOUDOU_ROUTER")?);
    let _starting = STARTING.lock();
    let home = files_folder().join(format!("doudou-router-{}", std::process::id()));
    std::fs::create_dir(&home).unwrap();
    let server = url.rsplit('@').next().unwrap().trim_end_matches('/');
    let port = free_port();
    // `tests/run` unpacks the package beside the program's folder.
    let plugins = program.ancestors().nth(2).unwrap().join("root/usr/lib/mysqlrouter/plugin");
    std::fs::write(home.join("router.conf"), configuration(&home, &plugins, server, port)).unwrap();
    let mut guard = Command::new("sh")
        .args(["-c", GUARD, "guard"])
        .args([&home, &program])
        .stdin(Stdio::piped())
        .spawn()
        .unwrap();

    let url = url.replace(server, &format!("127.0.0.1:{port}"));
    let started = Instant::now();
    let mut log = String::new();
    while let Err(error) = on_a_thread(execute(&url, "DO 1")) {
        log = std::fs::read_to_string(home.join("log")).unwrap_or(log);
        let is_gone = guard.try_wait().unwrap().is_some();
        let is_late = started.elapsed() > Duration::from_secs(300);
        assert!(!is_gone && !is_late, "MySQL Router doesn't start: {error}\n{log}");
        std::thread::sleep(Duration::from_millis(50));
    }
    ADDRESSES.set((format!("127.0.0.1:{port}"), server.to_owned())).unwrap();
    Some((url, guard))
}

/// Returns one route with connection sharing, in which the router reads each statement.
fn configuration(home: &Path, plugins: &Path, server: &str, port: u16) -> String {
    let home = home.display();
    format!(
        "[DEFAULT]
logging_folder =
plugin_folder = {}
runtime_folder = {home}
data_folder = {home}
client_ssl_mode = PREFERRED
client_ssl_cert = {home}/cert.pem
client_ssl_key = {home}/key.pem
server_ssl_mode = PREFERRED

[connection_pool]
max_idle_server_connections = 64

[routing:main]
bind_address = 127.0.0.1
bind_port = {port}
protocol = classic
destinations = {server}
routing_strategy = first-available
connection_sharing = 1
",
        plugins.display()
    )
}
