//! `compose`. `tests/run deploy` validates its file with Compose, and runs the services.

use serde_json::{Value, json};

use crate::support::{Folder, assert_has};

fn services(folder: &Folder) -> Value {
    doudou_build::tooling::yaml_documents(&folder.read("compose.yaml")).unwrap()[0]["services"]
        .take()
}

#[test]
fn each_service_gets_the_database_of_its_features() {
    let folder = Folder::workspace(&["a", "b", "c", "d"]);
    folder.replace("a/Cargo.toml", "db-sqlite", "db");
    folder.replace("b/Cargo.toml", "db-sqlite", "db\", \"db-postgres");
    folder.write("d/.env.compose.local", "DATABASE_URL=mysql://own\nGDD_LOG_FORMAT=text");
    folder.write("a/.env.prod.local", "DATABASE_URL=mysql://production");
    ["a", "b"].iter().for_each(|name| folder.write(&format!("{name}/.env"), "GDD_PORT=80"));
    folder.expect(0, "doudou compose", &["doudou push --all"]);

    let services = services(&folder);
    let names: Vec<_> = services.as_object().unwrap().keys().collect();
    assert_eq!(names, ["a", "a-mariadb", "b", "b-postgres", "c", "d"]);
    assert_eq!(services["b"]["ports"], json!(["127.0.0.1:81:80"]));
    assert_eq!(services["c"]["volumes"], json!(["c-sqlite:/home/nonroot"]));
    assert_eq!(services["a"]["environment"]["DB_SYNC"], "apply");
    for name in ["DB_SYNC", "GDD_LOG_FORMAT", "DATABASE_URL"] {
        assert!(services["d"]["environment"][name].is_null());
    }
    let password = folder.read(".compose/b-postgres.env").split('"').nth(1).unwrap().to_owned();
    assert_has(
        &folder.read(".compose/b.env"),
        &[&format!("postgres://app:{password}@b-postgres/app")],
    );
    folder.run(1, &format!("grep -r -e '{password}' -e production compose.yaml .compose/a.env"));
    assert_eq!(folder.run(0, "git init -q && git status --short .compose"), "");
}

#[test]
fn a_second_run_keeps_the_passwords_and_a_foreign_file() {
    let folder = Folder::project("shop");
    let run = "doudou compose > /dev/null && cat compose.yaml .compose/*";
    assert_eq!(folder.run(0, run), folder.run(0, run));
    assert!(services(&folder)["shop"]["environment"]["GDD_MODE"].is_null());
    folder.write("compose.yaml", "mine");
    folder.expect(2, run, &["compose.override.yaml"]);
    assert_eq!(folder.read("compose.yaml"), "mine");
}

#[test]
fn the_management_pages_get_a_password_unless_the_profile_decides() {
    let folder = Folder::workspace(&["a", "b", "c"]);
    folder.write("b/.env.compose.local", "GDD_MANAGE_PASS=own");
    folder.write("c/.env.compose", "GDD_MANAGE_PORT=9090");
    folder.expect(0, "doudou compose", &["The password of /go-doudou/ is in .compose/_manage.env"]);
    assert_has(&folder.read(".compose/a.env"), &[&folder.read(".compose/_manage.env")]);
    assert_has(&folder.read(".compose/b.env"), &["GDD_MANAGE_PASS=\"own\""]);
    folder.run(1, "grep GDD_MANAGE_PASS .compose/c.env compose.yaml");
}

#[test]
fn a_change_of_the_database_names_the_volume_with_the_old_rows() {
    let folder = Folder::project("shop");
    assert!(!folder.run(0, "doudou compose && doudou compose").contains("warning"));
    folder.replace("Cargo.toml", "db-sqlite", "db-postgres");
    folder.expect(0, "doudou compose", &["the volume shop-sqlite is no longer used"]);
}

#[test]
fn a_database_without_a_driver_gets_the_command_that_adds_it() {
    for (setting, feature) in [
        ("DATABASE_URL=postgres://a/b", "db-postgres"),
        ("DATABASE_URL=MariaDB://a/b", "db-mysql"),
        ("DB_HOST=a", "db-mysql"),
    ] {
        let folder = Folder::project("shop");
        folder.write(".env.prod.local", setting);
        let cure = format!("cargo add -p shop doudou-rt --features {feature}");
        for command in ["doudou push -r team", "doudou compose --env prod"] {
            folder.expect(0, command, &[&cure]);
        }
        assert!(!folder.run(0, &format!("{cure} && doudou push -r team")).contains("no driver"));
    }
}

#[test]
fn a_local_time_zone_without_tz_is_warned_of() {
    const URL: &str = "DATABASE_URL=mysql://a/b?loc=Local";
    for (settings, warns) in [
        (URL, true),
        ("DATABASE_URL=jdbc:mysql://a/b", true),
        ("DB_TIME_ZONE=Local", true),
        (&format!("{URL}\nTZ=Asia/Shanghai"), false),
        (&format!("{URL}\nDB_TIME_ZONE=Asia/Shanghai"), false),
    ] {
        let folder = Folder::project("shop");
        folder.write(".env.prod.local", settings);
        for command in ["doudou push -r team", "doudou manifests"] {
            assert_eq!(
                folder.run(0, command).contains("without TZ"),
                warns,
                "{command}: {settings}"
            );
        }
        folder.run(0, "echo 'ENV TZ=Asia/Shanghai' >>Dockerfile");
        assert!(!folder.run(0, "doudou push -r team").contains("without TZ"));
    }
}
