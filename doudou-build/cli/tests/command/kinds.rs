//! Every command works on every kind of project.

use std::fs;

use crate::envelopes;
use crate::import::assert_code;
use crate::support::{Folder, assert_has};

/// The name of a kind of project, and the function that creates and enters one of that name.
type Kind = (&'static str, fn(&str) -> Folder);

const KINDS: [Kind; 6] = [
    ("fresh", Folder::project),
    ("reversed", from_a_database),
    ("imported", imported),
    ("wrapped", with_an_envelope),
    ("rented", with_tenants),
    ("member", in_a_workspace),
];

/// The name of a command, and the function that runs it in the project of a name.
type Step = (&'static str, fn(&Folder, &str));

/// Each command finds the code that the earlier ones have added.
const COMMANDS: [Step; 7] = [
    ("generate", generate),
    ("crud", crud),
    ("import", import),
    ("client", client),
    ("diff", diff),
    ("routes", routes),
    ("ddl", ddl),
];

const ENVELOPE: &str = r#"#[envelope(
    keys(code = "code", message = "msg", data = "data"),
    success(code = 0, message = "ok"),
    error_status = 200
)]"#;

/// Its tags and schemas have names that the projects use already.
const COLLIDING: &str = include_str!("../data/colliding.yaml");

#[test]
fn every_command_works_on_every_kind_of_project() {
    for (name, create) in KINDS {
        let folder = create(name);
        folder.share_build(".");
        folder.run(
            0,
            "git init -q && git add . && git -c user.name=a -c user.email=a@b commit -qm a",
        );
        for (command, run) in COMMANDS {
            run(&folder, name);
            // Unlike `cargo check`, this reuses the dependencies of other builds. The comment
            // names the pair in a failure.
            let output = folder.run(0, &format!("cargo build --lib # after {command} in {name}"));
            assert!(!output.contains("warning"), "after {command} in {name}:\n{output}");
        }
    }
}

/// Returns a folder with a database that has the table `book`. doudou has made it, because `ddl
/// check` reports every SQLite table of another tool.
fn with_a_database() -> Folder {
    let folder = Folder::empty();
    folder.run(0, "doudou new old && cd old && doudou ddl sync && mv old.db* ..");
    folder
}

fn from_a_database(name: &str) -> Folder {
    let mut folder = with_a_database();
    folder.run(0, &format!("doudou new {name} --database *.db"));
    folder.enter(name);
    folder
}

/// Its document is that of a doudou service, with security and an envelope.
fn imported(name: &str) -> Folder {
    let mut folder = with_a_database();
    folder.write("api.json", &envelopes::read(envelopes::DOCUMENT));
    folder.run(0, &format!("doudou new {name} --from api.json --database *.db"));
    folder.enter(name);
    folder.replace("src/types.rs", "code = 404)]", "code = 404)]\n    // doudou: keep");
    folder
}

fn with_an_envelope(name: &str) -> Folder {
    let folder = Folder::project(name);
    folder.replace("src/svc.rs", "pub trait", &format!("{ENVELOPE}\npub trait"));
    // `crud` would choose this code first.
    folder.replace("src/svc.rs", "status(404)", "status(404, code = 40401)");
    folder.replace("src/svc.rs", "status(422)", "status(422, code = 1002)");
    folder
}

/// Its trait is secured, with a principal and a `Result` of its own.
fn with_tenants(name: &str) -> Folder {
    let folder = Folder::project(name);
    folder.replace(
        "src/domain/book.rs",
        "pub title",
        "#[dd(tenant)]\n    pub org: u64,\n    pub title",
    );
    let service = "use doudou_rt::Context;

use crate::domain::*;

pub type Result<T> = std::result::Result<T, doudou_rt::Error>;

#[doudou_rt::service]
#[security(bearer)]
pub trait Rented {
    #[get(\"/books/{id}\")]
    async fn get_book(&self, me: Context<Me>, id: u64) -> Result<Book>;
}

pub struct Me {
    pub org: u64,
}
";
    let handlers = "use doudou_rt::Context;
use doudou_rt::db::Db;

use crate::domain::Book;
use crate::svc::{Me, Rented, Result};

pub struct App {
    pub db: Db,
}

impl Rented for App {
    async fn get_book(&self, me: Context<Me>, id: u64) -> Result<Book> {
        Ok(self.db.tenant(me.principal().org).get(id).await?)
    }
}
";
    folder.write("src/svc.rs", service);
    folder.write("src/rented.rs", handlers);
    folder.run(0, "rm -r tests");
    folder
}

fn in_a_workspace(name: &str) -> Folder {
    let mut folder = Folder::workspace(&[name, "neighbour"]);
    folder.current.push(name);
    folder
}

fn generate(folder: &Folder, name: &str) {
    let service = folder.read("src/svc.rs");
    let start = service.find("pub trait").unwrap();
    let (head, rest) = service.split_at(start + service[start..].find('\n').unwrap());
    let access = if head.contains("#[security") { "" } else { "#[security(none)]" };
    let method = &format!(
        "\n    #[expose]{access}\n    async fn get_ping(&self) -> doudou_rt::Result<u8>;\n"
    );
    folder.write("src/svc.rs", &[head, method, rest].concat());
    folder.run(0, "doudou generate");
    assert_has(&folder.read(&format!("src/{name}.rs")), &["todo!(\"get_ping\")"]);
}

fn crud(folder: &Folder, name: &str) {
    let author = "#[derive(Debug, Clone, doudou_rt::Table)]
pub struct Author {
    #[dd(pk, auto)]
    pub id: u64,
    pub name: String,
}
";
    folder.write("src/domain/author.rs", author);
    let modules = folder.read("src/domain/mod.rs");
    folder.write("src/domain/mod.rs", &(modules + "\nmod author;\npub use author::Author;\n"));
    let is_secured = ["imported", "rented"].contains(&name);
    let access = if is_secured { "every authenticated caller" } else { "say who may call it" };
    folder.expect(0, "doudou crud Author", &[access]);
    assert_has(&folder.read("src/svc.rs"), &["async fn list_author("]);
}

fn import(folder: &Folder, name: &str) {
    folder.write("more.yaml", COLLIDING);
    folder.expect(0, "doudou import more.yaml", &["Imported 3 operations"]);
    // The handlers may import the table's module later.
    assert_code(folder, &format!("src/{name}.rs"), &["mod author2;"]);

    folder.run(0, "doudou generate --doc api.json");
    let document: serde_json::Value = folder.read("api.json").parse().unwrap();
    let operation = &document["paths"]["/old/authors"]["get"];
    assert_eq!(operation["parameters"][0]["name"], "page_size");
    let differences = folder.read("IMPORT.md");
    let added = differences.split("Added operations").last().unwrap();
    assert!(!added.contains("field") || !added.contains("removed"), "{added}");
}

fn client(folder: &Folder, name: &str) {
    let option =
        if folder.read("src/svc.rs").contains("#[envelope(\n") { "--envelope" } else { "" };
    folder.run(0, &format!("doudou client api.json --name {name}-sdk --out sdk {option}"));
    let dependency = format!("[dependencies]\n{name}-sdk-client = {{ path = \"sdk\" }}");
    folder.replace("Cargo.toml", "[dependencies]", &dependency);
}

fn diff(folder: &Folder, _: &str) {
    folder.expect(0, "doudou diff HEAD", &["0 breaking changes"]);
}

fn routes(folder: &Folder, _: &str) {
    folder.expect(0, "doudou routes", &["/ping"]);
}

fn ddl(folder: &Folder, _: &str) {
    let before = fs::read_dir(folder.current.join("src/domain")).unwrap().count();
    folder.expect(0, "doudou ddl sync", &["author"]);
    folder.run(0, "doudou ddl check && doudou ddl sync --reverse");
    assert_eq!(fs::read_dir(folder.current.join("src/domain")).unwrap().count(), before);
}
