//! Declarations that would leak or lose data get one message, and their correct forms get none.

use doudou_build::{Diagnostics, Error, Severity};

/// Runs the generator on a trait and its items, with this end of the manifest.
fn diagnose(manifest: &str, attributes: &str, methods: &str, items: &str) -> Diagnostics {
    let source = format!(
        "use doudou_rt::{{EventStream, Result, db}};
        #[doudou_rt::service] {attributes} pub trait Shop {{\n{methods}\n}}\n{items}"
    );
    let source = source.replace("pub struct", "#[derive(Serialize, Deserialize)] pub struct");
    let [home, out] = [tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap()];
    std::fs::write(home.path().join("svc.rs"), &source).unwrap();
    if !manifest.is_empty() {
        let manifest = format!("[package]\nname = \"shop\"\n{manifest}");
        std::fs::write(home.path().join("Cargo.toml"), manifest).unwrap();
    }
    let builder = doudou_build::configure().case(doudou_build::Case::Snake).client(false);
    match builder.root(home.path()).out_dir(out.path()).try_compile("svc.rs") {
        Ok(output) => output.diagnostics,
        Err(Error::Service(diagnostics)) => *diagnostics,
        Err(error) => panic!("{source}\n{error}"),
    }
}

/// Asserts that the only message has this severity and contains `expected`, or that there is none
/// if `expected` is empty.
#[track_caller]
fn assert_only(found: &Diagnostics, severity: Severity, expected: &str) {
    assert_eq!(found.iter().count(), usize::from(!expected.is_empty()), "{expected}\n{found}");
    assert!(found.iter().all(|diagnostic| diagnostic.severity == severity), "{found}");
    assert!(found.to_string().contains(expected), "{expected}\n{found}");
}

/// Expects a warning.
#[track_caller]
fn check(attributes: &str, methods: &str, items: &str, expected: &str) {
    assert_only(&diagnose("", attributes, methods, items), Severity::Warning, expected);
}

/// Expects an error.
#[track_caller]
fn refuses(attributes: &str, methods: &str, items: &str, expected: &str) {
    assert_only(&diagnose("", attributes, methods, items), Severity::Error, expected);
}

#[test]
fn a_line_for_an_edition_has_no_effect() {
    let methods =
        "async fn a(&self) -> Result<()>; #[security(bearer)] async fn b(&self) -> Result<()>;";
    for manifest in [
        "[package.metadata.doudou]\nedition = '2027'",
        "[package.metadata.doudou]\nedition = '2024'",
        "[package.metadata.doudou]\nedition.workspace = true",
        "[workspace.metadata.doudou]\nedition = '2027'",
    ] {
        assert_only(
            &diagnose(manifest, "", methods, ""),
            Severity::Error,
            "`a` has no `#[security]`",
        );
    }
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
        ("async fn get_a(&self) -> Result<Page<Option<Account>>>;", SENT),
        ("async fn get_a(&self) -> Result<EventStream<Event>>;", SENT),
        ("async fn get_a(&self) -> Result<(), Failure>;", SENT),
        ("/// Finds one.\n#[tool] async fn get_a(&self) -> Result<Account>;", SENT),
    ] {
        refuses("", method, items, expected);
    }
}

#[test]
fn a_comment_covers_only_the_method_and_the_field_that_it_is_for() {
    for (on_method, on_field, other_field, expected) in [
        ("// doudou: keep", "", "", "`list` sends `Hook.secret`"),
        ("", "// doudou: keep create", "", "`list` sends `Hook.secret`"),
        ("// doudou: keep", "// doudou: keep for list", "", ""),
        ("", "// doudou: keep all", "", ""),
        ("// doudou: keep secret\n/// Adds.\n#[post(\"/a\")]", "// doudou: keep list", "", ""),
        (
            "// doudou: keep secret",
            "// doudou: keep list",
            "// doudou: keep list\napi_key: String",
            "`create` sends `Hook.api_key`",
        ),
    ] {
        let methods = format!(
            "{on_method}\nasync fn create(&self) -> Result<Hook>;\nasync fn list(&self) -> Result<Vec<Hook>>;"
        );
        let items = format!(
            "#[derive(Table)] pub struct Hook {{\n{on_field}\nsecret: String,\n{other_field} }}"
        );
        refuses("", &methods, &items, expected);
    }
    let methods = "async fn a(&self) -> Result<Hook>;\nasync fn b(&self) -> Result<Hook>;";
    let items = "#[derive(Table)] pub struct Hook {\n// doudou: keep\nsecret: String }";
    assert_eq!(diagnose("", "", methods, items).iter().count(), 2);
}

#[test]
fn a_request_that_would_erase_a_hidden_column_is_refused() {
    const ERASES: &str = "`put_a` takes a row without `Row.hash`";
    for (derive, field, expected) in [
        ("Table", "#[serde(skip)] hash: String", ERASES),
        ("Table", "#[serde(skip_deserializing)] hash: String", ERASES),
        ("Table", "#[serde(skip_serializing)] hash: Option<String>", ERASES),
        (
            "Table",
            "#[serde(skip)] #[dd(references(A.id, on_update = \"cascade\"))] hash: u8",
            ERASES,
        ),
        ("Table", "#[dd(embed)] login: Login", "without `Login.hash`"),
        ("Table", "document: Login", ""),
        ("Table", "#[serde(skip_serializing)] hash: String", ""),
        ("Table", "#[serde(skip)] #[dd(skip)] hash: String", ""),
        ("Table", "#[serde(skip_deserializing)] #[dd(pk, auto)] id: u64", ""),
        ("Table", "#[serde(skip)] #[dd(deleted)] gone: bool", ""),
        ("Debug", "#[serde(skip)] hash: String", ""),
    ] {
        let items = format!(
            "#[derive({derive})] pub struct Row {{ name: String, {field} }}
            pub struct Login {{ user: String, #[serde(skip)] hash: String }}"
        );
        refuses("", "async fn put_a(&self, rows: Vec<Row>) -> Result<()>;", &items, expected);
        refuses("", "async fn get_a(&self) -> Result<Row>;", &items, "");
    }
}

#[test]
fn only_a_stored_secret_that_is_serialized_is_refused() {
    for (derive, field, expected) in [
        ("Debug", "token: String", ""),
        ("Table", "has_password: bool, next_token: u32, password_hint: String", ""),
        ("Table", "#[serde(skip)] password: String", ""),
        ("Table", "#[serde(skip_serializing)] password: String", ""),
        ("Table", "// doudou: keep\ntoken: String", ""),
        ("Table", "#[serde(rename = \"a\")] hashed_password: Vec<u8>", "`Row.hashed_password`"),
        ("Table", "next_page_token: String, sync_token: String, base_token: String", ""),
        ("Table", "concurrency_token: String, public_key_hash: String, tokens: Vec<String>", ""),
        ("Table", "key_hash: String", "`Row.key_hash`"),
        ("Table", "secret_access_key: String", "`Row.secret_access_key`"),
        ("Table", "refresh_tokens: Vec<String>", "`Row.refresh_tokens`"),
        ("Table", "#[serde(rename = \"password\")] word: String", "`Row.word`"),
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
        refuses("", "async fn get_a(&self) -> Result<Row>;", &items, expected);
    }
}

#[test]
fn a_method_that_widens_the_access_of_its_trait_is_refused() {
    for (attribute, expected) in [
        ("", ""),
        ("#[security(none)]", ""),
        (r#"#[scopes("write", "read", "admin")]"#, ""),
        ("// doudou: keep\n#[scopes(\"write\")]", ""),
        (r#"#[scopes("write", "read")]"#, r#"write `#[scopes("admin", "write", "read")]`"#),
        (r#"#[roles("A")] #[callers("a")]"#, ""),
        (r#"#[roles("A", "C")]"#, "so `delete_a` admits `C` alone"),
        (r#"#[callers("c")]"#, "so `delete_a` admits `c` alone"),
        ("#[security(none | bearer)]", "doesn't need the trait's `A`"),
    ] {
        let method = format!("{attribute}\nasync fn delete_a(&self) -> Result<()>;");
        let guards = r#"#[scopes("admin", "read")] #[roles("A", "B")] #[callers("a", "b")]"#;
        refuses(&format!("#[security(bearer)] {guards}"), &method, "", expected);
    }
}

#[test]
fn beside_a_guarded_method_every_method_states_its_access() {
    const OPEN: &str = "`change` has no `#[security]`, unlike `read`";
    for (on_trait, on_other, own, expected) in [
        ("", "", "", ""),
        ("", "#[security(none)]", "", ""),
        ("", "#[security(bearer)]", "", OPEN),
        ("", "#[security(none | bearer)]", "// doudou: keep", OPEN),
        ("", r#"#[callers("a")]"#, "", OPEN),
        ("#[security(none)]", "#[security(bearer)]", "", ""),
        ("", "#[security(bearer)]", "#[security(none)]", ""),
        ("", "#[security(bearer)]", r#"#[callers("a")]"#, ""),
    ] {
        let methods = format!(
            "{own}\nasync fn change(&self) -> Result<()>; {on_other} async fn read(&self) -> Result<()>;"
        );
        refuses(on_trait, &methods, "", expected);
    }
}

#[test]
fn a_method_that_any_scoped_key_passes_gets_a_warning_unless_sessions_refuse_the_key() {
    const KEYS: &str = r#"#[security(api_key(header = "X-Key"))]"#;
    const PASSES: &str = "`remove` has no `#[scopes]`";
    let methods = |own| {
        format!(
            r#"#[scopes("a")] async fn count(&self) -> Result<()>; {own} async fn remove(&self) -> Result<()>;"#
        )
    };
    check(KEYS, &methods(""), "", PASSES);
    check(KEYS, &methods("#[security(bearer)]"), "", "");
    let logins = "[dependencies]\ndoudou-rt = { features = ['logins'] }";
    assert_only(&diagnose(logins, KEYS, &methods(""), ""), Severity::Warning, "");
}

#[test]
fn an_annotation_that_looks_like_a_guard_is_refused() {
    for (attributes, expected) in [
        (r#"#[annotation(roles = "A")]"#, "write `#[roles("),
        (r#"#[annotation(scope = "A")]"#, "`#[scopes("),
        (r#"#[annotation(audit = "A")]"#, ""),
        (r#"#[security(bearer)] #[roles("A")] #[annotation(roles = "A")]"#, ""),
    ] {
        refuses("", &format!("{attributes} async fn a(&self) -> Result<()>;"), "", expected);
    }
}

#[test]
fn a_flattened_option_in_a_request_is_refused() {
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
        refuses("", method, &items, expected);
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

#[test]
fn a_comment_silences_any_warning_and_only_the_one_that_it_is_for() {
    const HOOK: &str = "#[derive(Table)] pub struct Hook { secret: String }";
    const TWO: &str =
        "#[annotation(roles = \"A\")]\n#[post(\n\"/a\"\n)]\nasync fn a(&self) -> Result<Hook>;";
    refuses("", &format!("// doudou: keep secret\n{TWO}"), HOOK, "keep annotation:roles`");
    refuses("", &format!("// doudou: keep annotation:roles\n{TWO}"), HOOK, "keep secret`");
    check("", &format!("// doudou: keep secret, annotation:roles\n{TWO}"), HOOK, "");
    assert_eq!(diagnose("", "", &format!("// doudou: keep\n{TWO}"), HOOK).iter().count(), 2);
    for (comment, expected) in [
        ("keep: it is public", ""),
        ("keep autor nmae", "sends `Hook.secret`"),
        ("keep other", "sends `Hook.secret`"),
    ] {
        let method = format!(
            "// doudou: {comment}\n/// Adds.\n#[post(\"/a\")]\nasync fn a(&self) -> Result<Hook>;"
        );
        refuses("", &method, HOOK, expected);
    }
    let literal = "#[get(\"/a/:id\")]\nasync fn a(&self) -> Result<()>;";
    refuses("", literal, "", "`:id` matches only this very text");
    refuses("", &format!("// doudou: keep\n{literal}"), "", "");
    let takes = "async fn put_a(&self, page: Page) -> Result<()>;";
    let page = |comment| format!("pub struct Page {{\n{comment}\n#[default(20)] size: u8 }}");
    refuses("", takes, &page(""), "`#[default]` belongs on a parameter");
    refuses("", takes, &page("// doudou: keep"), "");
}

#[test]
fn a_comment_on_the_trait_names_the_scopes_that_methods_may_replace() {
    let guards = |scopes| {
        format!("\n// doudou: keep books:read\n#[security(bearer)]\n#[scopes({scopes})]\n")
    };
    let method = "#[scopes(\"books:write\")] async fn put_a(&self) -> Result<()>;";
    refuses(&guards(r#""books:read""#), method, "", "");
    refuses(&guards(r#""books:read", "staff""#), method, "", "doesn't need `staff`");
}
