fn main() {
    for service in [
        "svc", "accounts", "apps", "billing", "catalog", "checkout", "chores", "covers", "desk",
        "greeter", "orders", "quotes", "sales", "shelves", "stock", "visits", "wishes",
    ] {
        doudou_build::compile(format!("{service}.rs"));
    }
    doudou_ddl::compile("domain");
}
