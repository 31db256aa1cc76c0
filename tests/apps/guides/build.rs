fn main() {
    for service in [
        "svc", "accounts", "apps", "billing", "catalog", "checkout", "chores", "covers", "desk",
        "greeter", "orders", "quotes", "reports", "sales", "shelves", "stock", "visits", "wishes",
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
    doudou_build::compile("drill.rs");
    doudou_ddl::compile("domain");
}
