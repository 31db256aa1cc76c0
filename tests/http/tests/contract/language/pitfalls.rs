//! Declarations that would leak or lose data get one warning, and their correct forms get none.

/// Runs the generator on a trait and its items. Asserts that its only message is a warning that
/// contains `expected`, or that there is none if `expected` is empty.
#[track_caller]
fn check(attributes: &str, methods: &str, items: &str, expected: &str) {
    let source = format!(
        "use doudou_rt::{{EventStream, Result, db}};
        #[doudou_rt::service] {attributes} pub trait Shop {{\n{methods}\n}}\n{items}"
    );
    let source = source.replace("pub struct", "#[derive(Serialize, Deserialize)] pub struct");
    let [home, out] = [tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap()];
    std::fs::write(home.path().join("svc.rs"), &source).unwrap();
    let builder = doudou_build::configure().case(doudou_build::Case::Snake).client(false);
    let output = builder.root(home.path()).out_dir(out.path()).try_compile("svc.rs");
    let found = output.unwrap_or_else(|error| panic!("{source}\n{error}")).diagnostics;
    assert_eq!(found.iter().count(), usize::from(!expected.is_empty()), "{source}\n{found}");
    assert!(found.to_string().contains(expected), "{source}\n{found}");
    // An import leaves out every part that has a mistake.
    assert!(!found.iter().any(super::is_mistake), "{source}\n{found}");
}

#[test]
fn a_secret_column_is_found_in_every_kind_of_response() {
    const SENT: &str = "`get_a` sends `Account.password_hash`";
    let items = "#[derive(doudou_rt::Table)] pub struct Account { password_hash: String }
        pub struct Page<T> { items: Vec<T>, next: Option<Box<Page<T>>> }
        pub struct Hidden { #[serde(skip_serializing)] author: Account }
        pub enum Event { Joined(Account) }
        pub enum Failure { #[status(409)] Taken { by: Account } }";
    for (method, expected) in [
        ("async fn post_a(&self, account: Account) -> Result<()>;", ""),
        ("async fn get_a(&self) -> Result<Hidden>;", ""),
        ("async fn get_a(&self) -> Result<Account>; async fn b(&self) -> Result<Account>;", SENT),
        ("async fn get_a(&self) -> Result<Page<Option<Account>>>;", SENT),
        ("async fn get_a(&self) -> Result<EventStream<Event>>;", SENT),
        ("async fn get_a(&self) -> Result<(), Failure>;", SENT),
        ("/// Finds one.\n#[tool] async fn get_a(&self) -> Result<Account>;", SENT),
    ] {
        check("", method, items, expected);
    }
}

#[test]
fn only_a_stored_secret_that_is_serialized_gets_a_warning() {
    for (derive, field, expected) in [
        ("Debug", "token: String", ""),
        ("Table", "has_password: bool, next_token: u32, password_hint: String", ""),
        ("Table", "#[serde(skip)] password: String", ""),
        ("Table", "#[serde(skip_serializing)] password: String", ""),
        ("Table", "// doudou: keep\ntoken: String", ""),
        ("Table", "#[serde(rename = \"a\")] hashed_password: Vec<u8>", "`Row.hashed_password`"),
        ("Table", "next_page_token: String", ""),
        ("Table", "recovery_codes: Vec<String>", "`Row.recovery_codes`"),
        ("Table", "password_digest: Hash", "`Row.password_digest`"),
        ("Table", "reset_token: Option<uuid::Uuid>", "`Row.reset_token`"),
        ("Table", "#[dd(embed)] login: Login", "`Login.totp_secret`"),
        ("sqlx::FromRow", "api_key: String", "`Row.api_key`"),
    ] {
        let items = format!(
            "#[derive({derive})] pub struct Row {{\n{field} }}
            pub struct Hash(String); pub struct Login {{ totp_secret: String }}"
        );
        check("", "async fn get_a(&self) -> Result<Row>;", &items, expected);
    }
}

#[test]
fn a_method_that_drops_a_scope_of_its_trait_gets_a_warning() {
    for (attribute, expected) in [
        ("", ""),
        ("#[security(none)]", ""),
        (r#"#[scopes("write", "read", "admin")]"#, ""),
        ("// doudou: keep\n#[scopes(\"write\")]", ""),
        (r#"#[scopes("write", "read")]"#, r#"write `#[scopes("admin", "write", "read")]`"#),
    ] {
        let method = format!("{attribute}\nasync fn delete_a(&self) -> Result<()>;");
        check(r#"#[security(bearer)] #[scopes("admin", "read")]"#, &method, "", expected);
    }
}

#[test]
fn an_open_change_of_a_protected_path_gets_a_warning() {
    for (attributes, expected) in [
        (r#"#[post("/books/{key}")]"#, ""),
        (r#"#[delete("/carts/{key}")]"#, ""),
        (r#"#[delete("/books/{key}")] #[security(none)]"#, ""),
        (r#"#[delete("/books/{key}")] #[security(basic)]"#, ""),
        (r#"#[delete("/books/{key}")] #[callers("orders")]"#, ""),
        (r#"#[delete("/books/{key}")]"#, "`change` needs no authentication, unlike `read`"),
        (r#"#[put("/books/{key}")]"#, "`#[security(none)]`"),
    ] {
        let methods = format!(
            r#"{attributes} async fn change(&self, key: u8) -> Result<()>;
            #[get("/books/{{id}}")] #[security(bearer)] async fn read(&self, id: u8) -> Result<u8>;"#
        );
        check("", &methods, "", expected);
    }
}

#[test]
fn a_flattened_option_in_a_request_gets_a_warning() {
    const TAKES: &str = "async fn post_a(&self, orders: Vec<Order>) -> Result<()>;";
    const FLAT: &str = "#[serde(flatten)] address: Option<Address>";
    for (method, field, expected) in [
        ("async fn get_a(&self) -> Result<Order>;", FLAT, ""),
        (TAKES, "address: Option<Address>", ""),
        (TAKES, "#[serde(flatten)] address: Address", ""),
        (TAKES, "#[serde(flatten)]\naddress: Option<Address>, // doudou: keep", ""),
        (TAKES, FLAT, "`address` becomes `None`"),
    ] {
        let items = format!("pub struct Order {{\n{field}\n}} pub struct Address {{ zip: u32 }}");
        check("", method, &items, expected);
    }
}

#[test]
fn a_variant_that_hides_the_status_of_a_nested_error_gets_a_warning() {
    const METHOD: &str = "async fn get_a(&self) -> Result<(), Outer>;";
    const INNER: &str = "pub enum Stock { #[status(409)] TooFew }
        pub enum Store { Database(#[from] db::Error) }
        pub enum Deep { Store(#[from] Box<Store>) }
        pub enum Plain { Io(#[from] std::io::Error), Again(#[from] Box<Plain>), Own(db::Error) }
        pub struct Wrapper(#[from] doudou_rt::Error);
        type Alias = Stock; type DbError = db::Error;";
    for (variant, expected) in [
        ("A(#[from] db::Error), B(#[from] doudou_rt::Error), C(#[from] Plain)", ""),
        ("A(#[from] DbError), B(Stock), C(#[from] crate::unknown::Error)", ""),
        ("// doudou: keep\nA(#[from] Stock)", ""),
        ("A(#[from] Stock)", "`A` sends every `Stock` as a 500"),
        ("NotFound(#[from] Stock)", "implement `From<Stock>`"),
        ("A { #[from] source: Alias }", "every `Alias`"),
        ("A(#[from] Store)", "every `Store`"),
        ("A(#[from] Deep)", "every `Deep`"),
        ("A(#[from] Wrapper)", "every `Wrapper`"),
    ] {
        check("", METHOD, &format!("pub enum Outer {{\n{variant} }}\n{INNER}"), expected);
    }
}

#[test]
fn a_status_on_a_wrapped_error_is_refused_with_the_way_to_convert_it() {
    let source = "#[doudou_rt::service] pub trait A { async fn get_a(&self) -> Result<(), Outer>; }
        pub enum Outer { #[status(404)] Stock(#[from] Stock) } pub enum Stock { Gone }";
    let found = super::generate(doudou_build::configure(), source).unwrap_err().to_string();
    assert!(found.contains("implement `From`"), "{found}");
}
