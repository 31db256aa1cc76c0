fn main() {
    for service in [
        "svc", "accounts", "apps", "billing", "catalog", "checkout", "chores", "covers", "desk",
        "greeter", "offers", "orders", "prices", "quotes", "reports", "sales", "shelves", "stock",
        "store", "visits", "wishes",
    ] {
        doudou_build::compile(format!("{service}.rs"));
    }
    for name in ["shelf", "svc", "vault"] {
        doudou_build::configure()
            .root("tests/tokens/tools")
            .module(format!("crate::tokens::tools::{name}"))
            .name(format!("tools_{name}"))
            .client(false)
            .compile(format!("{name}.rs"));
    }
    doudou_build::configure()
        .root("tests/envelope")
        .module("crate::envelope::svc")
        .name("till")
        .compile("svc.rs");
    doudou_build::compile("drill.rs");
    doudou_ddl::compile("domain");
    compile_excerpts();
}

/// Generates the code for the files `src/excerpts/*/*_svc.rs` and `src/excerpts/*/*_tables.rs`.
fn compile_excerpts() {
    println!("cargo::rerun-if-changed=src/excerpts");
    let folders = std::fs::read_dir("src/excerpts").unwrap().map(|entry| entry.unwrap().path());
    for entry in folders.filter(|path| path.is_dir()).flat_map(|path| path.read_dir().unwrap()) {
        let path = entry.unwrap().path();
        let file = path.strip_prefix("src").unwrap().to_str().unwrap();
        if file.ends_with("_svc.rs") {
            doudou_build::compile(file);
        } else if file.ends_with("_tables.rs") {
            doudou_ddl::compile(file);
        }
    }
}
