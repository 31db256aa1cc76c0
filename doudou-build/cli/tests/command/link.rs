//! `link`. The test of the guide on several services compiles and runs its result.

use crate::support::{Folder, assert_has, before_and_after, styles};

/// Lists the files of the folder with their checksums.
fn state(folder: &Folder) -> String {
    folder.run(0, "find . -type f -exec cksum {} + | sort")
}

#[test]
fn clients_share_one_registry_and_a_second_run_changes_nothing() {
    let folder = Folder::workspace(&["orders", "users", "book-stock"]);
    folder.run(0, "doudou link orders users && doudou link orders book-stock/");
    folder.run(0, "cd users && doudou link book-stock users");
    let main = folder.read("orders/src/main.rs");
    assert_eq!([main.matches("Registry::new").count(), main.matches(".registry(").count()], [1, 1]);
    assert_has(&main, &["let book_stock = book_stock_client::BookStockClient::discover("]);
    assert_has(&folder.read("orders/tests/api.rs"), &["UsersClientMock", "BookStockClientMock"]);
    assert_has(&folder.read("users/client/Cargo.toml"), &["doudou-rt = { workspace = true }"]);
    folder.run(0, "cargo fmt --check && doudou generate -p users --check");

    let before = state(&folder);
    folder.expect(0, "doudou link orders users", &["already has the client in `self.users`"]);
    assert_eq!(state(&folder), before);
}

#[test]
fn the_added_code_follows_a_renamed_runtime() {
    let folder = Folder::workspace(&["orders", "users"]);
    let manifest = folder.read("Cargo.toml");
    let line = manifest.lines().find(|line| line.starts_with("doudou-rt = {")).unwrap();
    let renamed = line.replace("doudou-rt = {", "web = { package = 'doudou-rt',");
    folder.write("Cargo.toml", &manifest.replace(line, &format!("{line}\n{renamed}")));
    folder.run(0, "sed -i 's/doudou[-_]rt/web/g' orders/Cargo.toml $(find orders -name '*.rs')");
    folder.run(0, "doudou link orders users");
    assert_has(&folder.read("orders/src/main.rs"), &["= web::registry::Registry::new()"]);
}

#[test]
fn bad_input_changes_nothing() {
    let folder = Folder::workspace(&["orders", "users", "stock"]);
    folder.write("stock/client/src/lib.rs", "// mine");
    folder.replace("users/src/svc.rs", "/books/{id}", "/books/{key}");
    let before = state(&folder);
    for (arguments, message) in [
        ("orders user", "orders, stock, users"),
        ("orders orders", "itself"),
        ("orders stock", "stock/client contains another crate"),
        ("stock orders --service Other", "no service `Other`"),
        ("orders users", "users/src/svc.rs:14"),
    ] {
        folder.expect(2, &format!("doudou link {arguments}"), &[message]);
        assert_eq!(state(&folder), before);
    }
}

#[test]
fn a_copied_client_becomes_a_generated_one() {
    let folder = Folder::workspace(&["orders", "users"]);
    folder.run(0, "doudou generate -p users -c sdk && doudou link orders users");
    assert_has(&folder.read("sdk/build.rs"), &[r#"client_of("../users")"#]);
    assert_has(&folder.read("orders/Cargo.toml"), &[r#"users-client = { path = "../sdk" }"#]);
    assert!(!folder.has("users/client"));
}

#[test]
fn only_the_client_is_added_to_the_code() {
    let named = "pub struct App {
    /// Größe.
    pub db: Db, // mine
«    pub users: users_client::UsersClient,
»}
impl crate::svc::Orders for App {}
fn main() -> Result<()> {
    let cluster = Registry::new();
    «let users = users_client::UsersClient::discover(cluster.clone())?;
    »let app = App { db«, users» };
    Server::new(OrdersServer::new(app)).registry(cluster.clone()).run()
}
#[cfg(test)]
mod tests {
    fn app() -> App { db }
    fn test() { let App { db } = check!(super::App {db: one(),« users: users_client::UsersClientMock::new().into()»}); }
}
";
    let unit = r#"pub struct App;
impl crate::svc::Orders for App {}
fn main() { let users = 1; «let registry = doudou_rt::registry::Registry::new(); »Server::new(OrdersServer::new(App« { users: users_client::UsersClient::discover(registry.clone()).expect("can't create the HTTP client") }», Auth))«.registry(registry)».run(); }
"#;
    for marked in styles(named).into_iter().chain([unit.to_owned()]) {
        let folder = Folder::workspace(&["orders", "users"]);
        let (before, after) = before_and_after(&marked);
        folder.run(0, "rm -r orders/tests orders/src/main.rs");
        folder.write("orders/src/orders.rs", &before);
        folder.run(0, "doudou link orders users");
        let after = after.replace("App;", "App {\n    pub users: users_client::UsersClient,\n}");
        assert_eq!(folder.read("orders/src/orders.rs"), after);
    }
}

#[test]
fn code_of_another_shape_gets_instructions() {
    let folder = Folder::workspace(&["orders", "users"]);
    let original = folder.read("orders/src/orders.rs");
    for (old, new, reason) in [
        ("pub struct", "#[derive(Default)] pub struct", "derives a trait"),
        ("pub db: Db,", "pub db: Db, users: u8,", "another field `users`"),
        (
            "impl Orders",
            "impl App { fn new() -> Self { Self { db } } } impl Orders",
            "a constructor",
        ),
        ("impl Orders", "fn app() -> App { App { db } } impl Orders", "apart from its server"),
    ] {
        folder.write("orders/src/orders.rs", &original.replace(old, new));
        let code = || folder.run(0, "cat orders/src/*.rs orders/tests/*.rs");
        let before = code();
        folder.expect(0, "doudou link orders users", &[reason, "UsersClient::discover("]);
        assert_eq!(code(), before);
    }
    assert_has(&folder.read("orders/Cargo.toml"), &["users-client ="]);
}
