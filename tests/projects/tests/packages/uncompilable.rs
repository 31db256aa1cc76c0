//! Mistakes that would break the generated code: each is one error in the user's source.

use super::Package;

const SERDE: &str = "#[derive(serde::Serialize, serde::Deserialize)]";
const CUSTOM: &str = "#[garde(custom(crate::svc::is_evn))] a: u8";
const IN_CONTEXT: &str = "SERDE #[derive(Validate)] #[garde(context(Limits as limits))]
    pub struct A { #[garde(ascii)] pub a: String } pub struct Limits;";
const SKIPPED_RC: &str = "SERDE pub struct A { #[serde(skip)] pub a: Option<std::rc::Rc<u8>> }";

/// The parameters, the items beside the trait, and a part of the error.
const MISTAKES: [(&str, &str, &str); 9] = [
    ("a: A", "pub struct A { pub a: u8 }", "derive `Serialize` and `Deserialize`"),
    (CUSTOM, "pub fn is_even() {}", "did you mean `is_even`?"),
    ("#[body] a: HashSet<HashSet<u8>>", "", "use a `BTreeSet`"),
    ("a: A", SKIPPED_RC, "`Rc` can't"),
    ("a: A", "SERDE pub enum A { B, #[serde(skip)] C(std::rc::Rc<u8>) }", "`Rc` can't"),
    ("#[body] a: BTreeSet<A>", "pub type A = Vec<HashMap<u8, u8>>;", "needs `Ord`"),
    ("#[garde(custom(crate::scv::f))] a: u8", "", "src/lib.rs declares no `scv`"),
    (CUSTOM, "use super::*;", "declare `pub fn is_evn`"),
    ("a: Vec<A>", IN_CONTEXT, "implement `Default` for `Limits`"),
];

fn service(parameters: &str, items: &str) -> String {
    format!(
        "#![allow(unused_imports, non_snake_case)]
        use std::collections::{{BTreeSet, HashMap, HashSet}};
        #[doudou_rt::service]
        pub trait Shop {{ async fn post_a(&self, {parameters}) -> doudou_rt::Result<()>; }}
        {}",
        items.replace("SERDE", SERDE)
    )
}

#[test]
fn a_mistake_is_refused_only_if_the_generated_code_is_included() {
    for (parameters, items, expected) in MISTAKES {
        let package = Package::with("refused", &service(parameters, items));
        let builder = package.builder().mock(true);
        let error = builder.try_compile("svc.rs").expect_err(expected).to_string();
        assert!(
            error.contains(expected) && error.matches("--> src/svc.rs").count() == 1,
            "{error}"
        );
        package.write("src/lib.rs", "pub mod svc;");
        builder.try_compile("svc.rs").unwrap();
    }
}

#[test]
fn rustc_adds_no_errors_in_the_generated_code() {
    let package = Package::new("one-error");
    package.edit("build.rs", "client(false)", "mock(true)");
    for (parameters, items, expected) in &MISTAKES[..4] {
        package.write("src/svc.rs", &service(parameters, items));
        let check = package.check();
        let text = check.rendered();
        let is_cause = |diagnostic: &&&serde_json::Value| {
            !diagnostic.to_string().contains("can't generate `Shop`")
        };
        assert!(
            check.found().iter().filter(is_cause).count() == 1 && text.contains(expected),
            "{text}"
        );
    }
}

#[test]
fn code_that_may_compile_is_accepted() {
    for (parameters, items) in [
        ("a: A", "pub struct A {} implement!(A);"),
        ("a: A", "pub struct A {} include!(\"impls.rs\");"),
        ("a: A", "#[model] pub struct A {}"),
        ("a: A", "pub struct A {} type B = A; impl Serialize for B {}"),
        ("a: A", "pub struct A {} use serde::Serialize as S; impl S for A {}"),
        ("a: A", "pub struct A {} fn f() { impl Serialize for A {} }"),
        ("a: A", &format!("{IN_CONTEXT} impl Default for Limits {{}}")),
        ("a: A", &format!("{SKIPPED_RC} unsafe impl Send for A {{}}")),
        ("a: A", &SKIPPED_RC.replace("Option", "other::SendWrapper")),
        ("#[body] a: HashSet<BTreeSet<u8>>, #[query] b: HashSet<u8>", ""),
        (CUSTOM, "pub use other::*;"),
        (CUSTOM, "pub use other::is_evn;"),
        (CUSTOM, "pub use inner::*; mod inner { checks!(); }"),
        (CUSTOM, "pub static is_evn: Check = f;"),
        ("#[garde(custom(crate::svc::A::check))] a: u8", "pub struct A;"),
    ] {
        let package = Package::with("accepted", &service(parameters, items));
        package
            .builder()
            .mock(true)
            .try_compile("svc.rs")
            .unwrap_or_else(|error| panic!("{items}: {error}"));
    }
    for (parameters, items) in [(CUSTOM, ""), ("a: A", IN_CONTEXT)] {
        let package = Package::with("accepted", &service(parameters, items));
        package.builder().server(false).try_compile("svc.rs").unwrap();
    }
}

#[test]
fn without_a_mock_a_skipped_rc_is_refused_only_in_the_events_of_a_client() {
    let package = Package::with("skipped", &service("a: A", SKIPPED_RC));
    package.builder().try_compile("svc.rs").unwrap();
    package.edit("src/svc.rs", "<()>", "<doudou_rt::EventStream<A>>");
    package.builder().client(false).try_compile("svc.rs").unwrap();
    assert!(
        package.builder().try_compile("svc.rs").unwrap_err().to_string().contains("`Rc` can't")
    );
}

#[test]
fn parameters_may_have_the_names_of_generated_constants() {
    let parameters = "#[query] ROUTES: u8, routes_param: u8, #[header] OPENAPI: u8, \
                      #[garde(range(min = 1))] LOOKUP: u8, BODY_KINDS: u8";
    let package = Package::with("constants", &service(parameters, ""));
    package.edit("build.rs", "client(false)", "mock(true)");
    assert_eq!(package.check_ok().rendered(), "");
}

#[test]
fn a_program_that_uses_types_of_its_library_gets_advice_that_works() {
    let package = Package::with("own-library", &service("a: own_library::Id", ""));
    let include = "doudou_rt::include_service!(mod shop, \"svc\"); fn main() {}";
    package.write("src/lib.rs", "pub type Id = u8;");
    package.write("src/main.rs", &format!("mod svc; {include}"));
    let error = package.builder().try_compile("svc.rs").unwrap_err().to_string();
    assert!(error.contains("move the service to the library"), "{error}");

    package.edit("src/main.rs", "mod svc;", "");
    package.edit("src/lib.rs", "pub", "pub mod svc; pub");
    package.edit("src/svc.rs", "own_library::", "crate::");
    package.builder().try_compile("svc.rs").unwrap();
}

#[test]
fn a_layer_of_the_wrong_type_gets_advice() {
    let package = Package::with("wrong-layer", &service("a: u8", ""));
    let code = "pub async fn serve(server: doudou_rt::Server<u8>) { let _ = server.run().await; }";
    package.write("src/lib.rs", code);
    let errors = package.check().rendered();
    assert!(errors.contains("a layer must accept the body type `Incoming`"), "{errors}");
}
