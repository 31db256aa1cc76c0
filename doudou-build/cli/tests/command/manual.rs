//! Follows the tutorial, and the guides that edit a new project.

use std::fs;

use rustix::process::Signal;

use crate::support::{
    Folder, Running, assert_has, free_ports, get, is_free, repository, wait_until,
};

/// The projects that are built with only their own features.
const EXACT_FEATURES: [&str; 3] = ["conduit", "rpcshop", "toolshop"];

/// A reader with a terminal for `doudou run` and another for all other commands.
struct Reader {
    folder: Folder,
    /// Replaces `bookshop` in the pages, because projects that are built need distinct names.
    name: &'static str,
    port: u16,
    running: Option<Running>,
    /// The commands that were started with `&`.
    jobs: Vec<Running>,
}

impl Reader {
    fn public_port(&self) -> u16 {
        self.port - 4_000
    }

    fn blocks(&self, page: &str) -> Vec<String> {
        let page = fs::read_to_string(repository().join("docs").join(page)).unwrap();
        let capitalised = self.name[..1].to_uppercase() + &self.name[1..];
        let page = page.replace("bookshop", self.name).replace("Bookshop", &capitalised);
        let page = page.replace("6060", "{port}").replace("6061", &(self.port + 1).to_string());
        let page = page.replace("6062", &(self.port + 2).to_string());
        let page = page.replace("localhost:8080", "localhost:{public}");
        let page = page.replace("{public}", &self.public_port().to_string());
        let page = page.replace("{port}", &self.port.to_string());
        let page = page.replace("cp target/", "cp \"$CARGO_TARGET_DIR\"/");
        let page =
            page.replace("git commit", "git -c user.name=a -c user.email=a@example.com commit");
        page.split("```").skip(1).step_by(2).map(str::to_owned).collect()
    }

    fn follow(&mut self, page: &str) {
        self.blocks(page).iter().for_each(|block| self.follow_block(block));
    }

    /// An edit stops the service, and the next `curl` starts it, so that no call races a reload.
    fn follow_block(&mut self, block: &str) {
        let (language, text) = block.split_once('\n').unwrap();
        let (first_line, rest) = text.split_once('\n').unwrap();
        match language {
            "console" => {
                format!("\n{text}").split("\n$ ").skip(1).for_each(|command| self.run(command));
            }
            "rust,ignore" if first_line.starts_with("// ") => {
                self.running = None;
                self.folder.write(first_line.strip_prefix("// ").unwrap(), rest);
            }
            "ini" if first_line.starts_with("# .env") => {
                self.folder.write(first_line.strip_prefix("# ").unwrap(), rest);
            }
            "diff" => {
                self.running = None;
                for hunk in rest.split("@@\n") {
                    let without = |mark| -> String {
                        let lines =
                            hunk.split_inclusive('\n').filter(|line| !line.starts_with(mark));
                        lines.map(|line| &line[1..]).collect()
                    };
                    let file = first_line.strip_prefix("# ").unwrap();
                    self.folder.replace(file, &without('+'), &without('-'));
                    // The shared types of the guide need a feature of garde.
                    if hunk.contains("+units = ") {
                        self.folder.share_build(file.trim_end_matches("/Cargo.toml"));
                    }
                }
            }
            _ => {}
        }
    }

    /// Runs the first line of `step`. Its output must contain the other lines, apart from `…`.
    fn run(&mut self, step: &str) {
        let (command, shown) = step.split_once('\n').unwrap_or((step, ""));
        let shown = shown.replace("12:03:10 ", "");
        let parts: Vec<&str> = shown.split(['\n', '…']).filter(|part| !part.is_empty()).collect();
        if let Some(project) = command.strip_prefix("cd ") {
            self.folder.enter(project);
        } else if let Some(job) = command.strip_suffix(" &") {
            self.jobs.push_mut(self.folder.start(job)).wait_for("listening on");
        } else if command.starts_with("TOKEN=") || command.starts_with("ADA=") {
            // Each command gets a shell of its own, so a file keeps the variables.
            let name = &command[..command.find('=').unwrap()];
            let keep = format!("echo \"{name}='${name}'\" >> ../variables");
            self.folder.run(0, &format!("touch ../variables; . ../variables; {command}; {keep}"));
        } else if command.starts_with("cargo add ") {
            // The new crate would get its newest version, which may not be downloaded.
            self.running = None;
            self.folder.expect(0, command, &parts);
            self.folder.enter("");
            if command.contains("doudou-rt") && !EXACT_FEATURES.contains(&self.name) {
                let package = command.split(' ').skip_while(|word| *word != "-p").nth(1);
                self.folder.share_build(package.unwrap_or("."));
            }
        } else if command == "kill %1" {
            assert_eq!(self.jobs[0].stop(Signal::TERM), Some(0));
        } else if command == "doudou run" {
            let running = self.start();
            parts.iter().for_each(|part| _ = running.wait_for(part));
        } else if command == "doudou run --all" {
            let mut line = format!("{command} --port {}", self.port);
            if shown.contains("public address") {
                line += &format!(" --public-port {}", self.public_port());
            }
            let running = self.running.insert(self.folder.start(&line));
            parts.iter().for_each(|part| _ = running.wait_for(part));
            // The reader takes a moment to open a second terminal.
            for (port, other) in [(self.port, self.port + 1), (self.port + 1, self.port)] {
                let node = format!("-{other}-");
                wait_until(|| get(port, "/go-doudou/registry").unwrap().contains(&node));
            }
        } else {
            if command.starts_with("curl ") && self.running.is_none() && self.jobs.is_empty() {
                self.start().wait_for("watching for changes");
            }
            let recall = if command.contains("$ADA") { ". ../variables; " } else { "" };
            self.folder.expect(0, &format!("{recall}{command}"), &parts);
        }
    }

    fn start(&mut self) -> &mut Running {
        wait_until(|| is_free(self.port));
        self.running.insert(self.folder.start(&format!("GDD_PORT={} doudou run", self.port)))
    }
}

/// Follows the blocks of a page that `choose` returns, in a project that it doesn't start. `name`
/// replaces `bookshop`.
pub(crate) fn follow_blocks(
    folder: Folder,
    name: &'static str,
    page: &str,
    choose: impl Fn(Vec<String>) -> Vec<String>,
) -> Folder {
    let mut reader = Reader { folder, name, port: 6060, running: None, jobs: Vec::new() };
    choose(reader.blocks(page)).iter().for_each(|block| reader.follow_block(block));
    reader.folder
}

/// Follows the first page, whose edits are made while `doudou run` runs.
fn follow_first_page(reader: &mut Reader) {
    let mut own_code = String::new();
    for block in reader.blocks("tutorial/first-service.md") {
        let Some(code) = block.strip_prefix("rust,ignore\n") else {
            reader.follow_block(&block);
            continue;
        };
        let folder = &reader.folder;
        let running = reader.running.as_mut().unwrap();
        if code.contains("async fn") {
            own_code = folder.read("src/bookshop.rs");
            folder.replace("src/svc.rs", ";\n}", &format!(";\n\n{code}}}"));
            running.wait_for("`doudou generate` adds the missing methods");
            running.wait_for("the old process keeps answering");
        } else {
            let text = folder.read("src/bookshop.rs");
            let (before, method) = text.split_once("\n    async fn get_greeting").unwrap();
            assert_eq!(before.to_owned() + method.split_once("    }\n").unwrap().1, own_code);
            running.wait_for("reloaded bookshop");
            let body = "        let _ = name;\n        todo!(\"get_greeting\")\n";
            folder.replace("src/bookshop.rs", body, code);
            running.wait_for("reloaded bookshop");
        }
    }
}

#[test]
fn the_tutorial_works() {
    let port = free_ports(11_000);
    let mut reader =
        Reader { folder: Folder::empty(), name: "bookshop", port, running: None, jobs: Vec::new() };
    follow_first_page(&mut reader);
    let running = reader.running.as_mut().unwrap();
    assert!(!running.log.contains("warning: `bookshop`") && !running.log.contains('\x1b'));
    assert_eq!(running.stop(Signal::INT), Some(0));

    for page in ["reviews", "login", "deploy"] {
        reader.follow(&format!("tutorial/{page}.md"));
    }
    reader.run(&format!("curl localhost:{port}/books\nEmma\nDune"));
    let Reader { folder, running, .. } = &reader;
    assert!(!running.as_ref().unwrap().log.contains("warning: `bookshop`"));
    folder.run(0, "cargo fmt --check && doudou generate --doc written.json");
    let served = folder.run(0, &format!("curl -s localhost:{port}/go-doudou/openapi.json"));
    let [served, written] = [served, folder.read("written.json")]
        .map(|json| json.parse::<serde_json::Value>().unwrap());
    for part in ["info", "paths", "components"] {
        assert_eq!(served[part], written[part]);
    }
}

/// The package `tests/apps/conduit` checks the same pages without building a project after each.
#[test]
#[ignore = "builds a project with its own dependencies; `tests/run --soak` runs it"]
fn the_second_part_of_the_tutorial_works() {
    let port = free_ports(15_500);
    let mut reader =
        Reader { folder: Folder::empty(), name: "conduit", port, running: None, jobs: Vec::new() };
    for page in ["users", "articles", "jobs", "release"] {
        reader.follow(&format!("tutorial/conduit/{page}.md"));
        reader.run(&format!("curl localhost:{port}/profiles/ada\nPoet"));
        let log = &reader.running.as_ref().unwrap().log;
        assert!(!log.contains("warning: `conduit`"), "{page}: {log}");
    }
}

/// `tests/run tokens` runs the guide's script without building a project.
#[test]
#[ignore = "builds the runtime with another feature; `tests/run --soak` runs it"]
fn the_guide_on_tools_works() {
    let name = "toolshop";
    let port = free_ports(17_900);
    let mut reader =
        Reader { folder: Folder::project(name), name, port, running: None, jobs: Vec::new() };
    let blocks = reader.blocks("guides/tools.md");
    blocks[..2].iter().for_each(|block| reader.follow_block(block));
    reader.folder.write("assistant.py", blocks[2].strip_prefix("python\n").unwrap());
    reader.start().wait_for("watching for changes");
    let python = "no_proxy='*' \"$CARGO_TARGET_DIR\"/tools/mcp/venv/bin/python";
    reader.follow_block(&blocks[3].replace("python3", python));
    reader.running = None;

    let folder = &reader.folder;
    folder.run(0, "doudou generate --doc before.json");
    folder.replace("src/svc.rs", "book: NewBook", "draft: NewBook");
    folder.expect(1, "doudou diff before.json", &["`add_book` no longer has the argument `book`"]);
    folder.replace("src/svc.rs", "pub trait", "#[expose(mcp)]\npub trait");
    folder.expect(0, "doudou routes", &[" /mcp", "/.well-known/oauth-protected-resource/mcp"]);
    folder.replace("Cargo.toml", ", \"mcp\"", "");
    folder.expect(101, "cargo build", &["run `cargo add doudou-rt --features mcp`"]);
}

#[test]
#[ignore = "builds the runtime with another feature; `tests/run --soak` runs it"]
fn the_guide_on_grpc_works() {
    let name = "rpcshop";
    let port = free_ports(18_300);
    let mut reader =
        Reader { folder: Folder::project(name), name, port, running: None, jobs: Vec::new() };
    let blocks = reader.blocks("guides/grpc.md");
    blocks[..3].iter().for_each(|block| reader.follow_block(block));
    reader.folder.write("caller.py", blocks[3].strip_prefix("python\n").unwrap());
    reader.start().wait_for("watching for changes");
    let python = "no_proxy='*' \"$CARGO_TARGET_DIR\"/tools/grpc/venv/bin/python";
    reader.follow_block(&blocks[4].replace("python3", python));
    let log = &reader.running.as_ref().unwrap().log;
    assert!(!log.contains("warning"), "{log}");
}

#[test]
fn the_guides_that_edit_a_project_work() {
    let name = "guideshop";
    let port = free_ports(11_500);
    let mut reader =
        Reader { folder: Folder::project(name), name, port, running: None, jobs: Vec::new() };
    reader.follow_block(&reader.blocks("guides/paging.md")[0]);
    reader.follow("guides/running-a-guide.md");
    reader.follow("guides/changing-tables.md");
}

#[test]
fn the_guide_on_several_services_works() {
    let port = free_ports(13_000);
    let mut reader =
        Reader { folder: Folder::empty(), name: "bookshop", port, running: None, jobs: Vec::new() };
    let blocks = reader.blocks("guides/several-services.md");
    let (running, testing) =
        blocks.split_at(blocks.iter().position(|block| block.starts_with("rust,ignore")).unwrap());
    running.iter().for_each(|block| reader.follow_block(block));
    reader.follow("guides/one-address.md");

    let folder = &reader.folder;
    let running = reader.running.as_mut().unwrap();
    assert!(!running.log.contains("warning: `"), "{}", running.log);
    // A new node of the callee replaces the old one. Without a new client, the call would get 404.
    folder.replace("stock/src/svc.rs", "/books/{id}", "/titles/{id}");
    running.wait_for("reloaded orders, stock in");
    wait_until(|| get(port, "/quote?book=1&copies=2").unwrap().ends_with("1980"));
    folder.replace("stock/src/main.rs", "let ", "println!(\"changed\"); let ");
    running.wait_for("stock  | changed");
    running.wait_for("reloaded stock in");
    let node = format!("stock-{}-3", port + 1);
    wait_until(|| get(port, "/go-doudou/registry").unwrap().contains(&node));
    assert_eq!(running.stop(Signal::INT), Some(0));
    wait_until(|| is_free(port) && is_free(port + 1));

    let mut alone = folder.start(&format!("doudou run -p orders --port {port}"));
    alone.wait_for("watching");
    assert_has(&get(port, "/quote?book=1&copies=2").unwrap(), &["500 "]);
    alone.wait_for("Both services need GDD_MODE=micro");
    drop(alone);

    testing.iter().for_each(|block| reader.follow_block(block));
    let folder = &reader.folder;
    folder.replace(
        "orders/tests/quotes.rs",
        "new().get_book(",
        "new(); StockClientMock::new().get_book(",
    );
    let missing = "calls `get_book`, but its mock has no answer";
    folder.expect(101, "cargo test --test quotes", &[missing]);

    // The client's manifest is the only part that a build can't regenerate.
    folder.replace("stock/Cargo.toml", "[dependencies]", "[dependencies]\nserde_json = \"1\"");
    // The mock must compile for all kinds of arguments and results.
    let methods = "pub trait Stock {
        async fn post_note(&self, note: serde_json::Value) -> doudou_rt::Result<()>;
        async fn post_draft(&self, #[body] book: Option<Book>) -> doudou_rt::Result<()>;
        async fn post_scan(&self, #[body] page: Vec<u8>) -> doudou_rt::Result<()>;
        async fn post_cover(&self, file: doudou_rt::Upload) -> doudou_rt::Result<doudou_rt::Download>;
        async fn get_sales(&self) -> doudou_rt::Result<doudou_rt::EventStream<Book>>;";
    folder.replace("stock/src/svc.rs", "pub trait Stock {", methods);
    let build = "cargo build --bin orders";
    assert_has(&folder.run(101, build), &["uses `serde_json`", "`doudou generate -p stock`"]);
    folder.expect(0, "doudou generate -p stock", &["Wrote stock/client/Cargo.toml"]);
    folder.run(0, build);
}

#[test]
fn the_guide_on_identity_works() {
    let port = free_ports(17_700);
    let mut reader =
        Reader { folder: Folder::empty(), name: "bookshop", port, running: None, jobs: Vec::new() };
    let blocks =
        [&reader.blocks("guides/several-services.md")[..1], &reader.blocks("guides/identity.md")]
            .concat();
    for block in blocks {
        // With jobs, `link` also writes an outbox.
        let block = block
            .replace("$ doudou link", "$ cargo add -p orders doudou-rt -F jobs\n$ doudou link");
        let names =
            [("orders", "sales"), ("Orders", "Sales"), ("stock", "shelf"), ("Stock", "Shelf")];
        reader.follow_block(&names.iter().fold(block, |text, (old, new)| text.replace(old, new)));
    }
    reader.running = None;
    let call = "Ok(self.shelf.get_cost().await?)";
    let later =
        "self.shelf.add_book(shelf_client::svc::NewBook { title: \"Emma\".into(), price: 1 })";
    reader.folder.replace(
        "sales/src/sales.rs",
        call,
        &format!("{later}.later(&self.db).await?; {call}"),
    );
    reader.run("doudou run --all\nwatching for changes");
    assert_has(&get(port, "/margin").unwrap(), &["200 "]);
    wait_until(|| get(port + 1, "/books").unwrap().contains("Emma"));
    assert_has(&reader.folder.read("sales/tests/api.rs"), &["outbox("]);
    reader.run("cargo test --test api");

    let start = "cd shelf && GDD_PORT=0 \"$CARGO_TARGET_DIR\"/debug/shelf";
    reader.folder.expect(1, start, &["JWT_SERVICE_PUBLIC_KEYS has no key of `sales`"]);
    let output = reader.folder.run(1, &format!("export JWT_SERVICE_KEY=shelf:hunter2; {start}"));
    assert!(output.contains("must be NAME:KEY") && !output.contains("hunter2"), "{output}");
}

#[test]
fn the_guide_on_shared_types_works() {
    let port = free_ports(16_500);
    let mut reader =
        Reader { folder: Folder::empty(), name: "bookshop", port, running: None, jobs: Vec::new() };
    reader.follow("guides/shared-types.md");
    let running = reader.running.as_mut().unwrap();
    assert!(!running.log.contains("warning"), "{}", running.log);

    let folder = &reader.folder;
    folder.run(0, "git add -A && git -c user.name=a -c user.email=a@example.com commit -m first");
    folder.replace("units/src/lib.rs", "max = 30000", "max = 20000");
    running.wait_for("reloaded ");
    wait_until(|| get(port, "/go-doudou/openapi.json").is_ok_and(|text| text.contains("20000")));
    folder.expect(1, "doudou diff -p depot HEAD", &["20000", "units/src/lib.rs"]);
    folder.run(0, "doudou generate -p depot --doc depot.json");
    assert_has(&folder.read("depot.json"), &["The weight in grams.", "20000"]);
}

#[test]
fn the_guide_on_releases_works() {
    let name = "releaseshop";
    let port = free_ports(14_500);
    let mut reader =
        Reader { folder: Folder::project(name), name, port, running: None, jobs: Vec::new() };
    let blocks = reader.blocks("guides/releases.md");
    let (both, end) =
        blocks.split_at(blocks.iter().position(|block| block.contains("kill %1")).unwrap());
    both.iter().for_each(|block| reader.follow_block(block));
    let page = get(port + 2, "/go-doudou/tables").unwrap();
    assert_has(
        &page,
        &["rename <code>price</code> to <code>cents</code>", "this one", "kept working for"],
    );
    // The script lacks the copy of the values, so none of it may run.
    let script = reader.folder.run(0, "doudou ddl plan --ignore-versions --format sql");
    assert!(script.lines().all(|line| line.starts_with("--")), "{script}");
    reader.folder.expect(0, "doudou ddl plan --ignore-versions", &["then:", "1 to change"]);

    reader.follow_block(&end[0]);
    reader.run(&format!("curl localhost:{}/books\n990\n1290", port + 1));
    let refusal = "would undo a change for the later version";
    reader.folder.expect(1, "GDD_ENV=prod GDD_PORT=0 ./v1", &[refusal]);
}
