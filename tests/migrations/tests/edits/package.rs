//! Compiles domains with their ORMs, and reads their rows.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use super::project::{PREFIX, Project};

fn root() -> &'static Path {
    doudou_test_support::repository()
}

pub(super) fn manifest() -> String {
    let root = root().display();
    format!(
        r#"[package]
name = "edited-structs"
edition = "2024"
[dependencies]
chrono = {{ version = "0.4", features = ["serde"] }}
doudou-rt = {{ path = "{root}/doudou-rt", features = ["db", "db-postgres"] }}
rust_decimal = {{ version = "1", default-features = false, features = ["serde"] }}
serde = {{ version = "1", features = ["derive"] }}
serde_json = "1"
tokio = {{ version = "1", features = ["macros", "rt"] }}
uuid = {{ version = "1", default-features = false, features = ["serde"] }}
[build-dependencies]
doudou-ddl = {{ path = "{root}/doudou-ddl", default-features = false }}
[workspace]
"#
    )
}

#[derive(Default)]
pub(super) struct Package {
    /// The files of each domain.
    domains: Vec<BTreeMap<String, String>>,
    /// The body of `main`.
    reads: String,
    /// The projects whose databases the program reads.
    projects: Vec<Project>,
}

impl Package {
    /// Adds the domain as it is now.
    pub(super) fn add(&mut self, project: &Project) {
        self.domains.push(project.files());
    }

    /// Adds the domain, and code that lists the rows of all its structs.
    pub(super) async fn add_with_rows(&mut self, mut project: Project) {
        let number = self.domains.len();
        self.add(&project);
        self.reads += &format!(
            "let mut options = Options::new({:?}).unwrap();
            options.prefix = {PREFIX:?}.into();
            let db = Db::connect_with(options).await.unwrap();\n",
            project.url
        );
        for ((table, _), ids) in project.values().await.iter().filter(|((_, name), _)| name == "id")
        {
            let list = format!("db.list(dao{number}::{}::all())", &table[PREFIX.len()..]);
            self.reads +=
                &format!("assert_eq!({list}.await.expect({list:?}).len(), {});\n", ids.len());
        }
        self.projects.push(project);
    }

    /// Builds and runs the program.
    pub(super) fn run(self) {
        let home = Path::new(env!("CARGO_TARGET_TMPDIR")).join("cargo");
        fs::create_dir_all(&home).unwrap();
        // Concurrent runs share the folder.
        let lock = fs::File::create(home.join("edits.lock")).unwrap();
        lock.lock().unwrap();
        let folder = home.join("edits");
        let _ = fs::remove_dir_all(&folder);
        let write = |name: &str, text: &str| {
            fs::create_dir_all(folder.join(name).parent().unwrap()).unwrap();
            fs::write(folder.join(name), text).unwrap();
        };
        let mut main = "#![allow(unused)]\nuse doudou_rt::db::{Db, Options};\n".to_owned();
        let mut build = String::new();
        for (number, files) in self.domains.iter().enumerate() {
            let name = format!("domain{number}");
            files.iter().for_each(|(file, text)| write(&format!("src/{name}/{file}"), text));
            main += &format!(
                "pub mod {name};\ndoudou_rt::include_tables!(pub mod dao{number}, {name:?});\n"
            );
            build += &format!("doudou_ddl::compile({name:?});\n");
        }
        main += "#[tokio::main(flavor = \"current_thread\")]\n";
        write("src/main.rs", &format!("{main}async fn main() {{\n{}}}", self.reads));
        write("build.rs", &format!("fn main() {{\n{build}}}"));
        write("Cargo.toml", &doudou_test_support::cargo::with_shared_features(&manifest()));
        fs::copy(root().join("Cargo.lock"), folder.join("Cargo.lock")).unwrap();
        let mut cargo = doudou_test_support::cargo::command();
        let output =
            cargo.args(["run", "--quiet", "--offline"]).current_dir(&folder).output().unwrap();
        assert!(output.status.success(), "{folder:?}: {}", String::from_utf8_lossy(&output.stderr));
    }
}
