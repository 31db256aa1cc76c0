//! The topics that `doudou diff` finds in a package.

use doudou_build::Builder;
use doudou_build::tooling::OtherPackage;

const SOURCE: &str = r#"
use doudou_rt::topics::Topic;

mod names {
    const FIRST: &str = "shop.sales";
    pub const SALES: &str = FIRST;
}
const SALES: Topic<u32> = Topic::new(names::SALES).keep(WEEK);
static COMPUTED: Topic<u32> = Topic::new(name!());

impl App {
    const ORDERS: Topic<u32> = Topic::new("shop.orders");
    fn again() -> Topic<u32> { Topic::new("shop.sales") }
}

mod forum {
    struct Topic;
    fn others() { (Topic::new("own"), broker::Topic::new("foreign"), new("bare")); }
}

#[test]
fn test() { Topic::new("test"); }
"#;

#[test]
fn each_topic_is_compared_or_gets_a_warning() {
    let folder = tempfile::tempdir().unwrap();
    std::fs::create_dir(folder.path().join("src")).unwrap();
    std::fs::write(folder.path().join("Cargo.toml"), "[package]\nname = \"shop\"\n").unwrap();
    std::fs::write(folder.path().join("src/lib.rs"), SOURCE).unwrap();
    let topics = OtherPackage::read(folder.path()).unwrap().jobs(Builder::default());
    let warnings = topics.iter().map(|topic| {
        (&*topic.kind, topic.opaque.iter().map(|(argument, _)| &**argument).collect::<Vec<_>>())
    });
    assert_eq!(
        warnings.collect::<Vec<_>>(),
        [("shop.sales", vec![]), ("name ! ()", vec!["name"]), ("shop.orders", vec!["event"])]
    );
}
