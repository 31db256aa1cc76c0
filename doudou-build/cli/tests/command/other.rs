//! Help, `doctor`, `ddl` and `seed`.

use std::fs;
use std::net::TcpListener;

use crate::support::{Folder, assert_has, free_ports, get, repository, wait_until};

#[test]
fn every_command_has_examples_and_every_option_is_documented() {
    let folder = Folder::empty();
    let read = |page| fs::read_to_string(repository().join("docs/reference").join(page)).unwrap();
    let page = read("command.md") + &read("deployment.md");
    let overview = folder.run(0, "doudou --help");
    let commands = overview
        .split("Commands:\n")
        .nth(1)
        .unwrap()
        .lines()
        .map_while(|line| line.split_whitespace().next());
    for command in commands.filter(|command| !["ddl", "help"].contains(command)) {
        let help = folder.run(0, &format!("doudou {command} --help"));
        let options = help.split_once("Examples:").unwrap().0.split([' ', ',', '\n', '`']);
        assert_has(&page, &options.filter(|word| word.starts_with("--")).collect::<Vec<_>>());
    }
    folder.expect(0, "doudou -v", &[env!("CARGO_PKG_VERSION")]);
    folder.expect(0, "doudou completions bash", &["--k8sfile"]);
    folder.expect(2, "doudou run", &["doudou new NAME"]);
}

#[test]
fn ddl_needs_no_second_program() {
    let folder = Folder::project("shop");
    let ddl = |arguments| format!(r#"PATH=/nowhere "$BIN/doudou" ddl {arguments}"#);
    folder.expect(0, &ddl("--help"), &["Usage: doudou ddl ", "  doudou ddl --pre biz_ plan"]);
    folder.expect(2, &ddl("--nonsense"), &["Usage: doudou ddl "]);
    folder.write("shop.db", "");
    folder.run(1, &ddl("check"));
    folder.run(0, &ddl("sync"));
    folder.run(0, &ddl("check"));
}

#[test]
fn problems_are_found_before_a_build() {
    let folder = Folder::project("shop");
    folder.expect(0, "GDD_PORT=0 doudou doctor", &["ok       rustc", "same source"]);
    let sample = "shop: the database is sqlite://shop.db?mode=rwc, from DATABASE_URL in .env";
    folder.expect(0, "GDD_PORT=0 doudou doctor", &[sample]);
    let fallback = "the profile `prod` names no database";
    folder.expect(1, "GDD_ENV=prod GDD_PORT=0 doudou doctor", &[fallback]);
    folder.expect(2, "doudou ddl --env prod sync", &[fallback]);
    assert!(!folder.has("shop.db"));
    folder.expect(1, "GDD_PROT=0 doudou doctor", &["GDD_PORT?"]);
    folder.expect(1, "GDD_PORT=many doudou doctor", &["`many`"]);
    folder.expect(
        1,
        r#"PATH=/nowhere "$BIN/doudou" doctor"#,
        &["rustup.rs", "`cc` is missing", "missing  docker"],
    );
    let taken = TcpListener::bind("0.0.0.0:0").unwrap();
    let port = taken.local_addr().unwrap().port();
    let owner = if cfg!(target_os = "linux") {
        format!("(process {})", std::process::id())
    } else {
        String::new()
    };
    folder.expect(2, &format!("doudou run --port {port}"), &["is in use", &owner]);
    folder.expect(2, "doudou run --bin other", &["no binary `other`"]);
}

#[test]
fn doctor_accepts_the_variables_of_a_registry_only_beside_its_package() {
    let folder = Folder::project("shop");
    let doctor = "GDD_NACOS_SERVER_ADDR=nacos GDD_PORT=0 doudou doctor";
    folder.expect(1, doctor, &["`Nacos::from_env` of the package doudou-registries"]);
    let package = repository().join("doudou-rt/registries");
    let dependency = format!("[dependencies]\ndoudou-registries.path = {:?}", package.display());
    folder
        .write("Cargo.toml", &folder.read("Cargo.toml").replacen("[dependencies]", &dependency, 1));
    folder.run(0, doctor);
}

#[test]
fn nodes_join_a_seed() {
    let folder = Folder::empty();
    let port = free_ports(14_000);
    let of_service =
        "GDD_SERVICE_NAME=not-the-seed\nGDD_REGISTER_AS=not-the-seed\nGDD_PUBLISHED_PORTS=80:6060";
    folder.write(".env", &format!("GDD_HOST=127.0.0.1\nGDD_MANAGE_ENABLE=on\n{of_service}"));
    let gossip = port + 1;
    let mut seed = folder.start(&format!("GDD_PORT={port} GDD_MEM_PORT={gossip} doudou seed"));
    seed.wait_for("listening on");
    let _node = folder.start(&format!("GDD_PORT=0 GDD_MEM_PORT=0 GDD_MEM_NAME=newcomer GDD_MEM_SEED=127.0.0.1:{gossip} doudou seed"));
    let members = || get(port, "/go-doudou/registry").unwrap();
    wait_until(|| members().contains("newcomer"));
    assert!(!members().contains("not-the-seed"));
}
