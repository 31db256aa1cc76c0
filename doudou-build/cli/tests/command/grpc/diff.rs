//! `doudou diff` for gRPC callers.

use super::{COMMIT, PROTO, SOURCE, build, project};

const METHODS: &str = "#[expose] async fn add(&self, order: Order) -> Result<u32>;
    async fn find(&self) -> Result<Item>;";
const TYPES: &str = "\
    pub struct Order { pub count: u32, pub note: Option<String>, pub color: Color, pub pay: Pay, pub gone: Option<f32>, }
    pub struct Item { pub size: i32, pub rank: Option<u64>, pub parts: Vec<Item>, pub tags: std::collections::HashMap<String, Tag>, }
    pub struct Tag { pub weight: u32, pub state: State, }
    pub enum Color { Red, Blue, Pink, }
    pub enum State { Open, Closed, }
    pub enum Pay { Card(String), Coins(u8), }";

/// Each case has lines `FILE: OLD => NEW`, and then a part of each change that must be reported.
const CASES: &str = r#"rust: pub count: u32, pub note: Option<String>, => pub new: Option<bool>, pub count: u64,
rust: Red, Blue, => Green, Blue, Red,
rust: Closed, =>

rust: pub pay => pub gone: Option<f32>, pub pay
rust: Red, => Pink, Red,

rust: Tag => Label
proto: Tag => Label

script: .proto("proto/shop/v1/shop.proto") =>
the gRPC service `shop.v1.ShopService` was removed or renamed [public API]

proto: shop.v1; => shop.v2;
the gRPC service `shop.v1.ShopService` was removed or renamed

rust: async fn find => #[grpc(skip)] async fn find
the rpc `Find` was removed or renamed

rust: Result<Item> => Result<doudou_rt::EventStream<Item>>
`Find` changes between one response and a stream

rust: size: i32 => size: String
`Item.size` was `int32`, and gRPC callers can't read `string`

rust: size: i32 => size: String
proto: int32 size => string size
`Item.size` changes from `int32` to `string`

rust: Vec<Item> => Option<Box<Item>>
proto: repeated Item => Item
`Item.parts` changes from `repeated Item` to `Item`

proto: count = 1 => count = 9
`Order.count` changes its number from 1 to 9 [public API]

proto: STATE_OPEN = 1 => STATE_OPEN = 3
`State.STATE_OPEN` changes its number

rust: size: i32 => sold: bool
proto: int32 size => bool sold
`sold` reuses its number 1

rust: pub pay => pub tip: f32, pub pay
proto: reserved 5; =>
`Order.tip` reuses the reserved number 5

rust: pub size: i32, =>
proto: int32 size = 1; =>
`Item.size` was removed without `reserved 1;`

rust: pub note => pub remark
`Order.note` loses its number, if `remark` is its new name

rust: pub note => #[serde(alias = "note")] pub remark
`Order.note` is renamed to `remark`, which breaks only callers that use JSON

rust: count: u32 => count: Option<u32>
rust: Option<u64> => u64
proto: uint32 count => optional uint32 count
proto: optional uint64 => uint64
rust: color: Color => color: Option<Color>
`Order.count` becomes optional, so a caller's zero arrives as absent
`Item.rank` is no longer optional, so callers read a zero as absent

rust: weight: u32 => weight: u64
`Tag.weight` changes from `uint32` to `uint64`, and callers would truncate it

rust: Blue, =>
rust: Coins(u8), =>
`Color.COLOR_BLUE` was removed, but callers may send it
`Pay.coins` was removed, but callers may send it"#;

#[test]
fn diff_reports_exactly_the_changes_that_break_grpc_callers() {
    let folder = project(METHODS, TYPES);
    folder.write(PROTO, "");
    build(&folder).unwrap();
    folder.replace(SOURCE, "pub gone: Option<f32>,", "");
    folder.replace(SOURCE, "Pink,", "");
    build(&folder).unwrap();
    folder.run(0, &format!("{COMMIT} && doudou diff"));
    for case in CASES.split("\n\n") {
        let mut expected = Vec::new();
        for line in case.lines() {
            let Some((start, new)) = line.split_once(" =>") else {
                expected.push(line);
                continue;
            };
            let (file, old) = match start.split_once(": ").unwrap() {
                ("rust", old) => (SOURCE, old),
                ("proto", old) => (PROTO, old),
                (_, old) => ("build.rs", old),
            };
            let text = folder.read(file);
            assert!(text.contains(old), "{line}");
            folder.write(file, &text.replace(old, new.trim()));
        }
        let before = folder.read(PROTO);
        // A case without changes for gRPC may still break the JSON route.
        let status = if expected.is_empty() { "-le 1" } else { "= 1" };
        let output = folder.run(0, &format!("doudou diff; test $? {status}"));
        let found = output.lines().filter(|line| line.contains(PROTO) || line.contains("gRPC"));
        assert_eq!(found.count(), expected.len(), "{case}\n{output}");
        assert!(expected.iter().all(|part| output.contains(part)), "{case}\n{output}");
        assert_eq!(folder.read(PROTO), before);
        folder.run(0, "git checkout -q .");
    }
}
