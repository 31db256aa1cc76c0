//! Tests that compile the projects they create.

use std::sync::mpsc::{RecvTimeoutError, channel};
use std::thread;
use std::time::Duration;

use rustix::process::Signal;

use crate::support::{Folder, assert_has, free_ports, get, is_free, wait_until};

#[test]
fn reloading_loses_no_request() {
    let folder = Folder::project("live-shop");
    let start = r#"println!("{} {:?}", include_str!("../motto.txt"), std::env::args().nth(1));
        assert!(doudou_rt::config::var("CRASH").is_none());
        let "#;
    folder.replace("src/main.rs", "let ", start);
    folder.write("motto.txt", "first");
    let settings = folder.read(".env");
    let port = free_ports(12_000);
    let configure = |port: u16, more: &str| {
        folder.write(".env", &(settings.replace("6060", &port.to_string()) + more));
    };
    configure(port, "");
    let mut running = folder.start("doudou svc run -w --bin live-shop -- hello");
    running.wait_for("first Some(\"hello\")");
    running.wait_for("watching");

    let (stop, stopped) = channel::<()>();
    let client = thread::spawn(move || {
        let mut requests = 0;
        while stopped.recv_timeout(Duration::from_millis(15)) == Err(RecvTimeoutError::Timeout) {
            assert_has(&get(port, "/books").unwrap(), &["200 OK"]);
            requests += 1;
        }
        requests
    });
    folder.write("motto.txt", "second");
    running.wait_for("second Some");
    running.wait_for("reloaded live-shop");
    folder.write("src/unused.rs", "");
    running.wait_for("no program changed");
    folder.run(0, "mv src/unused.rs src/renamed.rs");
    running.wait_for("src/renamed.rs, src/unused.rs changed");
    running.wait_for("no program changed");
    folder.replace("src/main.rs", "let ", "let let ");
    running.wait_for("--> src/main.rs");
    running.wait_for("the old process keeps answering");
    for (setting, reason) in
        [("GDD_READ_TIMEOUT=soon", "GDD_READ_TIMEOUT"), ("CRASH=1", "ended before")]
    {
        configure(port, setting);
        running.wait_for(reason);
        running.wait_for("the old process keeps answering");
    }
    // The last good build restarts, also when the two processes can't overlap.
    let manage_port = format!("GDD_MANAGE_PORT={}", port + 1);
    for setting in ["A=1", "A=22", &manage_port, &format!("A=3\n{manage_port}"), ""] {
        configure(port, setting);
        running.wait_for(".env changed, restarting");
        running.wait_for("reloaded live-shop");
    }
    drop(stop);
    assert!(client.join().unwrap() > 0);

    configure(port + 1, "");
    assert_eq!(running.port_of("live-shop"), port + 1);
    assert_has(&get(port + 1, "/books").unwrap(), &["200 OK"]);
    running.stop(Signal::KILL);
    wait_until(|| is_free(port) && is_free(port + 1));
    folder.expect(2, "doudou svc run --port 0", &["the build failed"]);
}

#[test]
fn a_setting_that_needs_a_feature_names_it() {
    let folder = Folder::project("plain-shop");
    let tls = "GDD_TLS_CERT and GDD_TLS_KEY are set, but this program was built without TLS; turn \
               on the feature `tls` of doudou-rt";
    for (settings, cure) in [
        (
            "DATABASE_URL=postgres://127.0.0.1:1/a",
            "run `cargo add doudou-rt --features db-postgres`",
        ),
        ("DATABASE_URL=mysql://127.0.0.1:1/a", "run `cargo add doudou-rt --features db-mysql`"),
        ("GDD_TLS_CERT=cert.pem GDD_TLS_KEY=key.pem", tls),
    ] {
        folder.expect(2, &format!("{settings} doudou run --once --port 0"), &[cure]);
    }
}

#[test]
fn the_client_crate_calls_the_service() {
    let folder = Folder::workspace(&["library"]);
    folder.replace("library/src/lib.rs", "pub mod svc;", "pub mod svc;\nmod wire;");
    folder.write(
        "library/src/wire.rs",
        r#"
        use serde::{Deserialize, Deserializer, Serializer, de::Error as _};
        const RADIX: u32 = 16;
        pub fn serialize<S: Serializer>(n: &u32, to: S) -> Result<S::Ok, S::Error> {
            to.serialize_str(&format!("{n:x}"))
        }
        pub fn deserialize<'a, D: Deserializer<'a>>(from: D) -> Result<u32, D::Error> {
            u32::from_str_radix(&String::deserialize(from)?, RADIX).map_err(D::Error::custom)
        }
        pub fn server_only(_: crate::App) {}"#,
    );
    let edit = |old, new| folder.replace("library/src/svc.rs", old, new);
    edit(
        "use crate::domain::Book;",
        "use crate::{domain::*, wire};
        impl NewBook { fn untitled() -> String { String::new() } pub fn server_only() {} }",
    );
    edit("Deserialize)]", "Deserialize, doudou_rt::Schema)]");
    edit("pub title", r#"#[serde(default = "NewBook::untitled")] pub title"#);
    edit("pub price", r#"#[serde(with = "wire")] #[schema(type = "string")] pub price"#);
    edit("NotFound,", r#"NotFound, #[error("server_only")] Task(#[from] tokio::task::JoinError),"#);
    folder.run(
        0,
        "doudou generate -c sdk && cargo fmt -p library-client && doudou generate -c sdk --check",
    );
    let written = folder.read("sdk/Cargo.toml") + &folder.read("sdk/src/lib.rs");
    assert!(!written.contains("server_only") && !written.contains("tokio"), "{written}");

    folder.replace(
        "library/Cargo.toml",
        "[dependencies]",
        "[dependencies]\nlibrary-client.path = \"../sdk\"",
    );
    let edit = |old, new| folder.replace("library/tests/api.rs", old, new);
    edit("{LibraryClient, LibraryServer};", "LibraryServer;\nuse library_client::LibraryClient;");
    edit("library::svc", "library_client::svc");
    let output = folder.run(0, "cargo test -p library --test api");
    assert!(
        output.contains("2 passed") && !output.contains("warning: `library-client`"),
        "{output}"
    );

    // The code that uses the ORM gets no errors of its own.
    folder.replace("library/src/domain/book.rs", "pk, auto", "pkk, auto");
    let output = folder.run(101, "cargo build -p library");
    let after_mistake = output.split_once("`pkk`").map_or("", |(_, rest)| rest);
    assert_has(after_mistake, &["can't generate the ORM", "due to 2 previous errors"]);
}
