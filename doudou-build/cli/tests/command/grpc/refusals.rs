//! The methods that protobuf can't carry.

use super::{PROTO, build, declare, project};

const TAKES_ITEM: &str = "async fn add(&self, item: Item) -> Result<()>;";
const RETURNS_ITEM: &str = "async fn find(&self) -> Result<Item>;";

/// A method, its types, and the reason of the refusal.
const CASES: &[[&str; 3]] = &[
    ["#[head(\"/a\")] async fn has(&self) -> Result<()>;", "", "HEAD has no result"],
    ["#[get(\"/a\")] async fn größe(&self) -> Result<()>;", "", "isn't ASCII"],
    [
        "#[security(api_key(query = \"key\"))] async fn add(&self) -> Result<()>;",
        "",
        "a call has no query",
    ],
    ["async fn add(&self, file: doudou_rt::Upload) -> Result<()>;", "", "files or parts"],
    ["async fn find(&self) -> Result<doudou_rt::Download>;", "", "a file needs HTTP"],
    [TAKES_ITEM, "pub struct Item { pub größe: u32 }", "must be ASCII"],
    [TAKES_ITEM, "pub struct Item { pub a: Größe }\npub struct Größe { pub a: u8 }", "isn't ASCII"],
    [TAKES_ITEM, "pub struct Item { pub a_b: u32, pub ab: u32 }", "twice"],
    [
        TAKES_ITEM,
        "pub struct Item { #[serde(flatten)] pub a: std::collections::HashMap<String, u8> }",
        "only a struct can be flattened",
    ],
    [
        TAKES_ITEM,
        "#[serde(tag = \"t\")] pub enum Item { A(std::collections::HashMap<String, u8>) }",
        "must hold a struct",
    ],
    [
        TAKES_ITEM,
        "pub struct Item { pub a: Url, pub b: URL }\npub struct Url {}\npub struct URL {}",
        "would be invalid",
    ],
    [
        RETURNS_ITEM,
        "#[derive(doudou_rt::Schema)] pub enum Item { #[status(200)] A(#[body] doudou_rt::EventStream<u8>), #[status(204)] B }",
        "a stream can't be a variant",
    ],
    [
        RETURNS_ITEM,
        "#[derive(doudou_rt::Schema)] pub enum Item { #[status(200)] A(u8), #[status(200)] B(#[body(text)] String) }",
        "two variants have this status",
    ],
    [
        "async fn add(&self, #[header] content_type: String, #[body(text)] text: String) -> Result<()>;",
        "",
        "no headers that describe its body",
    ],
    [
        "async fn add(&self, #[body(bytes, media_type = \"image/*\")] data: Vec<u8>) -> Result<()>;",
        "",
        "a call has no media type",
    ],
];

#[test]
fn each_refusal_names_a_way_out_that_works() {
    let folder = project("", "");
    let mut faults = Vec::new();
    for [method, types, reason] in CASES {
        folder.write(PROTO, "");
        declare(&folder, method, types);
        match build(&folder) {
            Err(error) if error.contains(reason) && error.contains("#[grpc(skip)]") => {
                assert_eq!(folder.read(PROTO), "");
            }
            Ok(text) | Err(text) => faults.push(format!("no `{reason}` in:\n{text}")),
        }
        declare(&folder, &format!("#[grpc(skip)] {method}"), types);
        faults.extend(build(&folder).err());
    }
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}

#[test]
fn a_type_is_reported_for_each_method_that_uses_it() {
    let methods = format!(
        "{TAKES_ITEM} {RETURNS_ITEM} async fn list(&self) -> Result<Vec<Page>>; async fn ping(&self) -> Result<()>;"
    );
    let folder =
        project(&methods, "pub struct Item { pub größe: u32 }\npub struct Page { pub item: Item }");
    folder.write(PROTO, "");
    let errors = build(&folder).unwrap_err();
    let is_refused = |name| errors.contains(&format!("`{name}` can't be served"));
    assert_eq!(
        ["add", "find", "list", "ping"].map(is_refused),
        [true, true, true, false],
        "{errors}"
    );
}

#[test]
fn an_omitted_default_that_the_build_cannot_compute_is_a_warning() {
    let folder = project(
        RETURNS_ITEM,
        r#"pub struct Item { #[serde(default = "std::process::id", skip_serializing_if = "is_own")] pub pid: u32 }"#,
    );
    folder.expect(0, "doudou generate", &["gRPC callers read `pid` as zero"]);
}

#[test]
fn the_message_of_a_variant_gives_way_to_a_declared_type() {
    let folder = project(
        TAKES_ITEM,
        "pub enum Item { Paid { cents: u32 }, Other(ItemPaid) }\npub struct ItemPaid { pub at: u32 }",
    );
    folder.write(PROTO, "");
    let proto = build(&folder).unwrap();
    assert!(proto.contains("message ItemPaid {\n  uint32 at"), "{proto}");
    assert!(proto.contains("message ItemPaidData {\n  uint32 cents"), "{proto}");
}
