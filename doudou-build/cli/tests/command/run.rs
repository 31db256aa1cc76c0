//! `run`, with programs that have no dependencies and so build at once.

use rustix::process::Signal;

use crate::support::{Folder, Running};

/// A program that prints `@text@`, reports that it is ready, and waits.
const MAIN: &str = r#"fn main() {
    @before@
    println!("built from {}", @text@);
    let socket = std::os::unix::net::UnixDatagram::unbound().unwrap();
    socket.send_to(b"READY=1", std::env::var("NOTIFY_SOCKET").unwrap()).unwrap();
    loop { std::thread::park() }
}"#;

fn main_rs(before: &str, text: &str) -> String {
    MAIN.replace("@before@", before).replace("@text@", text)
}

fn package(text: &str) -> Folder {
    let folder = Folder::empty();
    folder.write("Cargo.toml", "package = { name = 'app', edition = '2024' }\nfeatures.loud = []");
    folder.write("src/main.rs", &main_rs("", text));
    folder
}

/// Starts the command with a target folder of its own, so that it waits for no other test's build.
fn start(folder: &Folder, line: &str) -> Running {
    folder.start(&format!("CARGO_TARGET_DIR=../target GDD_HOST=127.0.0.1 {line} --port 0"))
}

#[test]
fn every_input_of_a_build_is_watched() {
    let folder = package(r#"[env!("TEXT"), option_env!("MORE").unwrap_or("")].concat()"#);
    let script = |more: &str| {
        let read = r#"std::fs::read_to_string("assets/deep/text").unwrap()"#;
        format!(r#"fn main() {{ {more} println!("cargo::rustc-env=TEXT={{}}", {read}); }}"#)
    };
    // The script fails, because its input is missing.
    folder.write("build.rs", &script(r#"println!("cargo::rerun-if-changed=assets");"#));
    let mut running = start(&folder, "doudou run");
    running.wait_for("not started;");
    running.wait_for("watching");
    let mut edit = |file: &str, text: &str, expected: &[&str]| {
        folder.write(file, text);
        expected.iter().for_each(|text| _ = running.wait_for(text));
    };
    edit("assets/deep/text", "one", &["built from one", "answers at"]);
    edit("assets/deep/text", "two", &["built from two", "reloaded"]);
    edit("assets/new", "", &["assets/new changed", "reloaded"]);
    folder.run(0, "mkdir ../linked && ln -s ../../linked assets/link");
    edit("../linked/b", "", &["assets/link/", "reloaded"]);
    edit(".cargo/config.toml", "env.MORE = '!'", &["built from two!", "reloaded"]);
    let lock = folder.read("Cargo.lock") + "# Pulled.\n";
    edit("Cargo.lock", &lock, &["Cargo.lock changed, building", "no program changed"]);

    // Without `rerun-if-changed`, cargo reruns the script for any file of the package. A file that
    // the program writes at its start causes no further start.
    edit("build.rs", &script(""), &["reloaded"]);
    let writes = r#"std::fs::write("pid", std::process::id().to_string()).unwrap();"#;
    edit("src/main.rs", &main_rs(writes, r#"env!("TEXT")"#), &["reloaded"]);
    edit("assets/deep/text", "three", &["built from three", "reloaded"]);

    let includes = main_rs("", r#"include_str!("../../page.html")"#);
    edit("src/main.rs", &includes, &["not reloaded;"]);
    edit("../page.html", "four", &["built from four", "reloaded"]);
    // Only cargo's list of inputs names this file.
    folder.write("../other.html", "five");
    edit("src/main.rs", &includes.replace("page", "other"), &["built from five", "reloaded"]);
    edit("../other.html", "six", &["built from six", "reloaded"]);
    assert_eq!(running.log.matches("Cargo.lock changed").count(), 1, "{}", running.log);
    assert!(!running.log.contains("pid"), "{}", running.log);
}

#[test]
fn an_input_of_a_build_script_is_watched_before_the_first_success() {
    let folder = package(r#"include!(env!("CODE"))"#);
    let script = r#"fn main() {
        let name = std::fs::read_to_string("../name").unwrap();
        println!("cargo::rerun-if-changed=../name");
        println!("cargo::rustc-env=CODE={name}");
    }"#;
    folder.write("build.rs", script);
    folder.write("src/right.txt", "7");
    folder.write("../name", "wrong.txt");
    let mut running = start(&folder, "doudou run");
    running.wait_for("not started;");
    running.wait_for("watching");
    folder.write("../name", "right.txt");
    running.wait_for("built from 7");
}

#[test]
fn the_profile_and_the_features_reach_cargo() {
    let folder = package(r#"format!("{:?}", (cfg!(debug_assertions), cfg!(feature = "loud")))"#);
    assert_eq!(start(&folder, "doudou run").wait_for("built from "), "(true, false)");
    let mut running = start(&folder, "doudou run --release --features loud");
    assert_eq!(running.wait_for("built from "), "(false, true)");
}

#[test]
fn a_hangup_stops_the_command_unless_it_is_ignored() {
    let folder = package("1");
    let mut running = start(&folder, "nohup doudou run");
    running.wait_for("watching");
    running.signal(Signal::HUP);
    folder.write("src/main.rs", &main_rs("", "2"));
    running.wait_for("built from 2");

    // This test may itself run under `nohup`.
    let mut running = start(&folder, "perl -e '$SIG{HUP} = \"DEFAULT\"; exec @ARGV' doudou run");
    running.wait_for("watching");
    assert_eq!(running.stop(Signal::HUP), Some(0));
}

#[test]
fn all_services_start_together() {
    let folder = Folder::empty();
    folder.write("Cargo.toml", "workspace = { members = ['a', 'b'], resolver = '3' }");
    // A service is a package with `.env` and a dependency of this name.
    folder.write("rt/Cargo.toml", "package = { name = 'doudou-rt', edition = '2024' }");
    folder.write("rt/src/lib.rs", "");
    for (name, other) in [("a", "b"), ("b", "a")] {
        let manifest = format!("package = {{ name = '{name}', edition = '2024' }}");
        folder.write(
            &format!("{name}/Cargo.toml"),
            &(manifest + "\ndependencies.doudou-rt.path = '../rt'"),
        );
        folder.write(&format!("{name}/.env"), "");
        // Neither becomes ready before the other has started.
        let meet = format!(
            r#"std::fs::write("started", "").unwrap();
            while !std::path::Path::new("../{other}/started").exists() {{
                std::thread::sleep(std::time::Duration::from_millis(20));
            }}"#
        );
        folder.write(&format!("{name}/src/main.rs"), &main_rs(&meet, "0"));
    }
    let mut running = start(&folder, "doudou run --all");
    running.wait_for("watching");
    assert_eq!(running.log.matches(" answers at ").count(), 2, "{}", running.log);

    // Cargo knows a package by an id that contains its version.
    folder.replace("a/Cargo.toml", "edition", "version = '1.0.0', edition");
    running.wait_for("starting again");
    running.wait_for("watching");
    folder.run(0, "cp -R b c");
    folder.replace("c/Cargo.toml", "'b'", "'c'");
    folder.replace("Cargo.toml", "'b'", "'b', 'c'");
    running.wait_for("c answers at");
}
