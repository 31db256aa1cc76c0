//! The layouts of a large service: a file of handlers for each table, and a package of declarations.

use std::fs;
use std::path::Path;

use serde_json::Value;

use crate::database::with_sqlite_file;
use crate::import::assert_code;
use crate::manual::follow_blocks;
use crate::support::{Folder, assert_has, get};

const PAGE: &str = "guides/large-services.md";

/// A build with clippy's lints. Unlike `cargo clippy`, it reuses the dependencies of other builds.
const BUILD_WITH_LINTS: &str = "RUSTC_WORKSPACE_WRAPPER=clippy-driver cargo build --all-targets";

/// Ten tables whose names or keys collide with names in the generated code.
const TABLES: &str = r#"
    CREATE TABLE app (app INTEGER PRIMARY KEY, name TEXT);
    CREATE TABLE db (id INTEGER PRIMARY KEY, name TEXT);
    CREATE TABLE manyshop (id INTEGER PRIMARY KEY, name TEXT);
    CREATE TABLE "mod" (id INTEGER PRIMARY KEY, name TEXT);
    CREATE TABLE page (id INTEGER PRIMARY KEY, name TEXT);
    CREATE TABLE pair (one INTEGER NOT NULL, other INTEGER NOT NULL, PRIMARY KEY (one, other));
    CREATE TABLE "type" (id INTEGER PRIMARY KEY, name TEXT);
    CREATE TABLE std (id INTEGER PRIMARY KEY, name TEXT);
    CREATE TABLE svc (id INTEGER PRIMARY KEY, name TEXT);
    CREATE TABLE domain (id INTEGER PRIMARY KEY, name TEXT);
    CREATE TABLE tokio (id INTEGER PRIMARY KEY, name TEXT);
    CREATE TABLE visit (id INTEGER PRIMARY KEY, guests INTEGER);
"#;
const NINE: &str = "app,db,manyshop,mod,page,pair,type,std,svc";

const HOLIDAY: &str = "
#[derive(Debug, Clone, doudou_rt::Table)]
pub struct Holiday {
    #[dd(pk)]
    pub day: chrono::NaiveDate,
    pub name: String,
}
";

/// Follows the page's steps that move the declarations into `api/`.
fn moved(folder: Folder, name: &'static str) -> Folder {
    let is_member = folder.has("../Cargo.toml");
    let folder = follow_blocks(folder, name, PAGE, |mut blocks| {
        // The last block runs a command, which fails until the settings below are removed.
        blocks.pop();
        let steps = blocks.into_iter().skip_while(|block| !block.contains("mkdir"));
        let omitted = if is_member { "+[workspace]\n+\n" } else { "" };
        steps.map(|block| block.replace(omitted, "")).collect()
    });
    // The page says to delete the settings that the manifest had before, which come first.
    let mut manifest = folder.read("Cargo.toml");
    let header = "[package.metadata.doudou]";
    if manifest.matches(header).count() > 1 {
        let start = manifest.find(header).unwrap();
        let length = manifest[start..].find("\n[").unwrap();
        manifest.replace_range(start..=start + length, "");
        folder.write("Cargo.toml", &manifest);
    }
    folder
}

/// Checks that the project is formatted, and builds without a warning of rustc or of clippy.
#[track_caller]
fn assert_clean(folder: &Folder) {
    let output = folder.run(0, &format!("cargo fmt --check && {BUILD_WITH_LINTS}"));
    assert!(!output.contains("warning"), "{output}");
}

/// Returns the paths that the build script of the package `name` watches.
fn watched(folder: &Folder, name: &str) -> Vec<String> {
    let messages = folder.run(0, &format!("{BUILD_WITH_LINTS} --message-format json"));
    let mut messages = messages.lines().filter_map(|line| line.parse::<Value>().ok());
    let script = messages.find(|message| {
        message["reason"] == "build-script-executed"
            && message["package_id"].as_str().unwrap().contains(name)
    });
    let out_dir = script.unwrap()["out_dir"].as_str().unwrap().to_owned();
    let printed = fs::read_to_string(Path::new(&out_dir).with_file_name("run/stdout")).unwrap();
    let paths = printed.lines().filter_map(|line| line.split_once("rerun-if-changed="));
    paths.map(|(_, path)| path.to_owned()).collect()
}

#[track_caller]
fn assert_watches_no_handler(folder: &Folder, watched: &[String]) {
    let handlers = folder.current.canonicalize().unwrap().join("src/manyshop");
    for path in watched.iter().map(Path::new) {
        assert!(!path.starts_with(&handlers) && !handlers.starts_with(path), "{}", path.display());
    }
}

#[test]
fn nine_tables_keep_their_handlers_in_the_implementation() {
    let mut folder = with_sqlite_file(TABLES);
    folder.run(0, &format!("doudou new few --database *.db --tables {NINE}"));
    folder.enter("few");
    // The tenth table doesn't change the layout of an existing project.
    folder.run(0, "doudou crud tokio");
    assert!(!folder.has("src/few") && !folder.read("AGENTS.md").contains("forwards"));
    assert_eq!(folder.read("src/few.rs").matches("Ok(self.db.get(").count(), 10);
    assert_has(&folder.read("src/svc/tokio.rs"), &["pub(crate) fn into_query"]);
}

#[test]
fn ten_tables_get_a_file_of_handlers_each_and_can_move_their_declarations() {
    let mut folder = with_sqlite_file(TABLES);
    folder.run(0, &format!("doudou new manyshop --database *.db --tables {NINE},domain"));
    folder.enter("manyshop");
    folder.share_build(".");
    // The struct of this table has such a module in either layout.
    folder.replace(
        "src/domain/mod.rs",
        "mod domain;",
        "#[allow(clippy::module_inception)]\nmod domain;",
    );
    assert_has(&folder.read("AGENTS.md"), &["`src/manyshop.rs` only forwards"]);
    assert_code(&folder, "src/manyshop.rs", &["pair::get_pair(self, one, other).await"]);
    let handler = "pub(super) async fn get_app(app_: &App, app: i64)";
    assert_code(&folder, "src/manyshop/app.rs", &[handler]);

    // A module `tokio` would hide this crate.
    let own_code = "\nconst _: Option<tokio::runtime::Handle> = None;\n";
    folder.write("src/manyshop.rs", &(folder.read("src/manyshop.rs") + own_code));
    folder.expect(0, "doudou crud tokio", &["Wrote src/manyshop/tokio_table.rs"]);
    assert!(!folder.read("src/manyshop.rs").contains("self.db.get("));
    assert_clean(&folder);
    let paths = watched(&folder, "manyshop");
    assert!(paths.iter().any(|path| path.ends_with("/src/manyshop.rs")), "{paths:?}");
    assert_watches_no_handler(&folder, &paths);

    let folder = moved(folder, "manyshop");
    let written = ["Wrote api/src/domain/visit.rs", "Wrote src/manyshop/visit.rs"];
    folder.expect(0, "doudou crud visit", &written);
    // Both packages name the type of this key.
    folder.write("api/src/domain/mod.rs", &(folder.read("api/src/domain/mod.rs") + HOLIDAY));
    folder.run(0, "doudou crud Holiday");
    for manifest in ["Cargo.toml", "api/Cargo.toml"] {
        assert_has(&folder.read(manifest), &["\nchrono = "]);
    }
    assert_has(&folder.read("tests/api.rs"), &["listed_rows_of_visit_are_found"]);
    assert_clean(&folder);
    assert_watches_no_handler(&folder, &watched(&folder, "manyshop-api"));

    // `external-tables` is now in the manifest of the declarations.
    folder.replace("api/src/domain/db.rs", "pub name", "pub extra: Option<i32>,\n    pub name");
    folder.expect(1, "doudou ddl sync", &["another program owns"]);
}

const REVIEW: &str = "
/// A review.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, Table)]
pub struct Review {
    #[dd(pk, auto)]
    pub id: u64,
    pub stars: u8,
}
";

fn add_review(folder: &Folder) {
    folder.write("api/src/domain/book.rs", &(folder.read("api/src/domain/book.rs") + REVIEW));
    folder.replace("api/src/domain/mod.rs", "book::Book", "book::{Book, Review}");
}

#[test]
fn the_guide_on_large_services_works() {
    let folder = Folder::project("largeshop");
    folder.share_build(".");
    let folder = follow_blocks(folder, "largeshop", PAGE, |blocks| blocks);

    let method =
        ";\n\n    async fn get_newest(&self) -> Result<crate::domain::Book, BookError>;\n}";
    folder.replace("api/src/svc.rs", ";\n}", method);
    folder.expect(1, "doudou generate --check", &["src/largeshop.rs  lacks get_newest"]);
    folder.expect(0, "doudou generate", &["+ get_newest"]);
    add_review(&folder);
    folder.expect(0, "doudou crud Review", &["Wrote src/largeshop/review.rs"]);
    assert_has(&folder.read("tests/api.rs"), &["a_row_of_review_is_added_and_deleted"]);
    assert_clean(&folder);

    folder.expect(0, "doudou ddl plan", &["review"]);
    folder.run(0, "doudou ddl sync && doudou ddl check");
    folder.expect(2, "cd api && doudou ddl plan", &["only the declarations of a service"]);
    folder.replace("api/src/domain/book.rs", "    pub stars: u8,\n", "");
    folder.expect(0, "doudou ddl sync -r", &["api/src/domain/book.rs"]);
    assert_has(&folder.read("api/src/domain/book.rs"), &["pub stars"]);
    assert!(!folder.has("src/domain"));

    folder.replace("Cargo.toml", "version = \"0.1.0\"", "version = \"0.7.0\"");
    let mut running = folder.start("doudou run --port 0");
    let port = running.port_of("largeshop");
    running.wait_for("watching for changes");
    let document = || get(port, "/go-doudou/openapi.json").unwrap();
    assert_has(&document().replace(' ', ""), &["\"version\":\"0.7.0\""]);
    folder.replace("api/src/svc.rs", "Finds a book", "Looks for a book");
    running.wait_for("reloaded largeshop");
    assert_has(&document(), &["Looks for a book"]);
    drop(running);

    // The build refuses the mistakes that the commands refuse.
    folder.replace("Cargo.toml", "declarations = ", "wide-columns = false\ndeclarations = ");
    folder.expect(101, "cargo build", &["the setting `wide-columns` has no effect in largeshop"]);
}

#[test]
fn an_imported_service_can_move_its_declarations() {
    let mut folder = with_sqlite_file("CREATE TABLE note (id INTEGER PRIMARY KEY, body TEXT)");
    folder.write("api.yaml", include_str!("../data/spring.yaml"));
    folder.run(0, "doudou new portedshop --from api.yaml --only 商品接口 --database *.db");
    folder.enter("portedshop");
    folder.share_build(".");
    let folder = moved(folder, "portedshop");
    folder.run(0, "mv src/types* src/original.json api/src/");
    folder.replace("api/src/lib.rs", "pub mod svc;", "pub mod svc;\npub mod types;");
    folder.replace("src/lib.rs", "svc}", "svc, types}");

    let printed = ["Imported 3 operations", "\n0 breaking changes", "implement api/src/auth.rs"];
    folder.expect(0, "doudou import ../api.yaml", &printed);
    assert!(folder.has("src/portedshop/orders.rs") && folder.has("api/src/types/more.rs"));

    // The implementation gets this alias through a glob.
    let alias = "\npub type Ids = Vec<i64>;\n";
    folder.write("api/src/types.rs", &(folder.read("api/src/types.rs") + alias));
    folder.replace("src/portedshop.rs", "ids: Vec<i64>", "ids: Ids");
    folder.expect(0, "doudou generate --check", &["Everything is up to date"]);

    folder.replace("src/main.rs", "db.clone() }", "db.clone() }, portedshop::auth::Auth");
    folder.run(0, "doudou diff api/src/original.json && cargo build --all-targets");
}

const JOBS: &str = "
#[doudou_rt::jobs]
pub trait Chores {
    async fn tidy(&self) -> doudou_rt::Result<()>;
}
";

#[test]
fn the_move_of_a_member_changes_nothing_for_its_callers() {
    let mut folder = Folder::workspace(&["orders", "stock"]);
    folder.replace("stock/Cargo.toml", "features = [", "features = [\"identity\", \"jobs\", ");
    folder.replace("stock/src/svc.rs", "pub trait", "#[expose]\n#[security(none)]\npub trait");
    let guarded = "#[expose(false)]\n    #[callers(\"orders\")]\n    async fn get_book(";
    folder.replace("stock/src/svc.rs", "async fn get_book(", guarded);
    folder.write("stock/src/svc.rs", &(folder.read("stock/src/svc.rs") + JOBS));
    // Without doc comments, the document takes its description from the manifest too.
    folder.run(
        0,
        "grep -v -e '^//!' -e '^/// The API' stock/src/svc.rs > svc && mv svc stock/src/svc.rs",
    );
    let metadata = "version.workspace = true\nlicense = \"MIT\"\ndescription = \"a\\nb \\\"c\\\"\"";
    folder.replace("stock/Cargo.toml", "version = \"0.1.0\"", metadata);
    folder.replace("Cargo.toml", "[workspace]", "[workspace]\npackage.version = \"2.0.0\"");
    folder.run(0, "doudou link orders stock");
    let products = "doudou generate -p stock --doc stock.json -c ../copy";
    folder.run(0, products);
    assert_has(&folder.read("stock.json"), &["stock/Stock", "2.0.0", "MIT", r"a\nb"]);
    let routes = folder.run(0, "doudou routes");
    let commit = "git add . && git -c user.name=a -c user.email=a@example.com commit -qm a";
    folder.run(0, &format!("git init -q && {commit}"));

    folder.current.push("stock");
    let mut folder = moved(folder, "stock");
    folder.current.pop();
    folder.replace("stock/api/Cargo.toml", metadata, "version = \"0.0.1\"");
    folder.expect(2, products, &["write `#[jobs(name = \"stock\")]`"]);
    folder.replace("stock/api/src/svc.rs", "::jobs]", "::jobs(name = \"stock\")]");

    folder.expect(0, &format!("{products} --check"), &["Everything is up to date"]);
    folder.expect(0, "cd stock/api && doudou generate --check", &["Everything is up to date"]);
    assert_eq!(folder.run(0, "doudou routes"), routes.replace("stock/src", "stock/api/src"));
    let changes = folder.run(0, "doudou diff --all HEAD");
    assert!(!changes.contains("stock-api") && !changes.contains("tables"), "{changes}");
    folder.expect(0, "doudou link orders stock", &["already has the client"]);
    folder.expect(0, "doudou link stock orders", &["Changed stock/src/stock.rs"]);

    folder.run(0, commit);
    folder.replace("stock/api/src/svc.rs", "fn tidy", "fn clean");
    folder.replace("stock/api/src/domain/book.rs", "pub title", "pub note: Option<u8>, pub title");
    folder.expect(1, "doudou diff -p stock HEAD", &["`stock.tidy` was removed", "tables: 1 safe"]);
}

#[test]
fn crud_names_the_declarations_that_a_service_does_not_reexport() {
    let folder = moved(Folder::project("shop"), "shop");
    folder.replace("src/lib.rs", "pub use shop_api::{api, dao, domain, svc};\n", "");
    folder.write("src/shop.rs", &folder.read("src/shop.rs").replace("crate::", "shop_api::"));
    add_review(&folder);
    folder.run(0, "doudou crud Review && doudou generate --check");
    let code = folder.read("src/shop.rs");
    assert_has(&code, &["shop_api::svc::review::NewReview", "shop_api::domain::Review"]);
    assert!(!code.contains("crate::"), "{code}");
    assert_has(&folder.read("api/src/svc/review.rs"), &["pub fn into_query"]);
}

#[test]
fn crud_gives_its_tests_the_authenticator_of_the_declarations() {
    let folder = moved(Folder::project("shop"), "shop");
    folder.write("api/src/auth.rs", "pub struct Auth;\n");
    folder.replace("api/src/lib.rs", "pub mod svc;", "pub mod auth;\npub mod svc;");
    folder.replace("api/src/svc.rs", "pub trait", "#[security(bearer)]\npub trait");
    folder.replace("src/lib.rs", "{api, dao, domain, svc}", "*");
    add_review(&folder);
    folder.run(0, "rm tests/api.rs && doudou crud Review && doudou generate --check");
    assert_has(&folder.read("tests/api.rs"), &["shop::auth::Auth"]);
}

#[test]
fn a_deployment_finds_the_drivers_in_the_declarations() {
    let folder = moved(Folder::project("shop"), "shop");
    folder.replace("api/Cargo.toml", "\"db-sqlite\"", "\"db-sqlite\", \"db-postgres\"");
    folder.run(0, "doudou compose");
    assert_has(&folder.read("compose.yaml"), &["postgres"]);
}

#[test]
fn a_reverse_sync_names_the_package_that_lacks_a_crate() {
    let folder = moved(Folder::project("shop"), "shop");
    let book = folder.read("api/src/domain/book.rs");
    folder.replace("api/src/domain/book.rs", "pub title", "pub day: chrono::NaiveDate, pub title");
    folder.run(0, "doudou ddl --domain domain sync");
    folder.write("api/src/domain/book.rs", &book);
    folder.expect(0, "doudou ddl sync -r", &["run `cargo add -p shop-api chrono"]);
}

#[test]
fn each_mistake_of_the_move_is_named() {
    let folder = moved(Folder::project("shop"), "shop");
    let manifest = folder.read("Cargo.toml");
    let key = "declarations = \"api\"";
    for (old, new, message) in [
        (key, "declarations = \"apis\"", "there is no package in that folder"),
        (key, "declarations = \"../shop/api\"", "no relative path to a folder inside its own"),
        (key, "declarations = \".\"", "no relative path to a folder inside its own"),
        (key, "declarations = [\"api\", \"b\"]", "has several values"),
        (
            key,
            "declarations = \"api\"\nwide-columns = true",
            "`wide-columns` has no effect in shop",
        ),
        ("shop-api = { path = \"api\" }", "", "doesn't depend on shop-api"),
        (
            "\"db-sqlite\"",
            "\"db-sqlite\", \"jobs\"",
            "cargo add -p shop-api doudou-rt --features jobs",
        ),
    ] {
        folder.replace("Cargo.toml", old, new);
        for command in ["generate", "ddl plan"] {
            folder.expect(2, &format!("doudou {command}"), &[message]);
        }
        folder.write("Cargo.toml", &manifest);
    }
    for (old, message) in
        [("[workspace]", "no member of its workspace"), (key, "as `declarations`")]
    {
        folder.replace("Cargo.toml", old, "");
        folder.expect(2, "doudou generate", &[message]);
        folder.write("Cargo.toml", &manifest);
    }

    folder.replace("api/build.rs", "configure()", "configure().proto(\"shop.proto\")");
    folder.write("shop.proto", "");
    folder.expect(2, "doudou generate", &["move shop.proto there"]);

    folder.run(0, "cp api/build.rs .");
    folder.expect(2, "doudou generate", &["its own build script calls a generator"]);
    folder.run(0, "rm build.rs api/build.rs");
    folder.expect(2, "doudou generate", &["but shop-api declares no service"]);
}
