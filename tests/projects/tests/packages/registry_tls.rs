//! Nacos and Consul behind a private CA that asks for a client certificate. This needs a package,
//! because the workspace is built without the feature `client-tls`.

use std::net::{TcpListener, TcpStream};
use std::process::Command;
use std::time::{Duration, Instant};

use doudou_test_support::cargo::with_shared_features;
use doudou_test_support::program;

use super::{Package, root};

/// Prints the result of a call of `prices`, which it finds in the registry that the variables name.
const MAIN: &str = r#"
use doudou_registries::{Consul, Nacos};
use doudou_rt::{Error, Result, client::Client, http::Method};

async fn call() -> Result<String> {
    let builder = Client::builder("prices").timeout(std::time::Duration::from_secs(5));
    let builder = match std::env::var("GDD_CONSUL_ADDR") {
        Ok(_) => builder.discover(Consul::from_env()?),
        Err(_) => builder.discover(Nacos::from_env()?),
    };
    Ok(builder.build()?.request(Method::GET).send::<String, Error>().await?)
}

#[tokio::main]
async fn main() {
    println!("{:?}", call().await);
}
"#;

/// Lists the plain port as both registries do.
const NGINX: &str = r#"
daemon off; master_process off; pid pid; events {}
http {
    access_log off;
    client_body_temp_path tmp; proxy_temp_path tmp; fastcgi_temp_path tmp; uwsgi_temp_path tmp;
    scgi_temp_path tmp;
    server { listen 127.0.0.1:@plain@; return 200 '"reached"'; }
    server {
        listen 127.0.0.1:@secure@ ssl;
        ssl_certificate @tls@/first.cert.pem;
        ssl_certificate_key @tls@/first.key.pem;
        ssl_client_certificate @tls@/client.cert.pem;
        ssl_verify_client on;
        add_header X-Consul-Index 1;
        location /v1/ {
            return 200 '[{"Node":{"Address":"127.0.0.1"},"Service":{"Port":@plain@}}]';
        }
        location /nacos/ {
            return 200 '{"hosts":[{"ip":"127.0.0.1","port":@plain@,"weight":1,"healthy":true,
                "enabled":true,"clusterName":"DEFAULT"}]}';
        }
    }
}
"#;

fn build_caller() -> Package {
    let package = Package::new("registry-tls");
    let runtime = root().join("doudou-rt");
    let manifest = format!(
        "[package]\nname = \"registry-tls\"\nedition = \"2024\"\n[workspace]\n[dependencies]\n\
         doudou-rt = {{ path = {runtime:?}, features = [\"client-tls\"] }}\n\
         doudou-registries = {{ path = {:?} }}\n\
         tokio = {{ version = \"1\", features = [\"macros\", \"rt-multi-thread\"] }}\n",
        runtime.join("registries")
    );
    package.write("Cargo.toml", &with_shared_features(&manifest));
    package.write("build.rs", "fn main() {}");
    package.write("src/lib.rs", "");
    package.write("src/main.rs", MAIN);
    let built = package.run(&["build"]);
    assert!(built.success, "{}{}", built.errors, built.rendered());
    package
}

#[test]
fn both_registries_take_a_ca_and_a_client_certificate() {
    let _package = build_caller();
    let tls = root().join("tests/fixtures/tls");
    // The server's certificate is only valid for this address.
    let listeners = [(); 2].map(|()| TcpListener::bind("127.0.0.1:0").unwrap());
    let [plain, secure] = listeners.map(|listener| listener.local_addr().unwrap().port());
    let settings = NGINX.replace("@plain@", &plain.to_string());
    let settings = settings.replace("@secure@", &secure.to_string());
    let home = program::home(env!("CARGO_TARGET_TMPDIR"), "registry-tls");
    std::fs::write(home.join("nginx.conf"), settings.replace("@tls@", tls.to_str().unwrap()))
        .unwrap();
    let mut nginx = Command::new("nginx");
    nginx.args(["-e", "stderr", "-c", "nginx.conf", "-p"]).arg(&home);
    let path = format!("{}:/usr/sbin", std::env::var("PATH").unwrap());
    let mut nginx = program::start(&mut nginx, home, [("PATH", &*path)]);
    let start = Instant::now();
    while TcpStream::connect(("127.0.0.1", secure)).is_err() {
        assert!(nginx.is_running() && start.elapsed() < program::WAIT_TIMEOUT);
        std::thread::sleep(Duration::from_millis(20));
    }

    let names = ["CA_CERT", "CLIENT_CERT", "CLIENT_KEY"];
    for (files, expected) in [
        (["authority", "client.cert", "client.key"], r#"Ok("reached")"#),
        (["authority", "", ""], "status 400"),
        (
            ["client.cert", "client.cert", "client.key"],
            "UnknownIssuer; if the server is up, check GDD_",
        ),
        (["authority", "client.cert", "first.key"], "certificate that matches its key"),
    ] {
        for (prefix, address) in [("GDD_CONSUL_", "ADDR"), ("GDD_NACOS_", "SERVER_ADDR")] {
            let mut caller = Command::new(doudou_test_support::target().join("debug/registry-tls"));
            caller.env(format!("{prefix}{address}"), format!("https://127.0.0.1:{secure}"));
            for (name, file) in names.iter().zip(files).filter(|(_, file)| !file.is_empty()) {
                caller.env(format!("{prefix}{name}"), tls.join(format!("{file}.pem")));
            }
            let printed = String::from_utf8(caller.output().unwrap().stdout).unwrap();
            assert!(printed.contains(expected), "{prefix} {files:?}: {printed}");
        }
    }
}
