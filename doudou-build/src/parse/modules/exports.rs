//! The types that a glob import supplies from a crate whose source isn't read: those
//! that the service language knows.

/// Modules that can be imported with `*`, and their types. The first module is the canonical one.
const EXPORTS: &[(&[&str], &str)] = &[
    (&["bytes"], "Bytes"),
    (&["chrono", "chrono::prelude"], "DateTime Month Weekday"),
    (&["chrono"], "TimeDelta"),
    (&["chrono", "chrono::prelude", "chrono::naive"], "NaiveDate NaiveDateTime NaiveTime"),
    (&["chrono", "chrono::prelude", "chrono::offset"], "FixedOffset Local Utc"),
    (
        &["doudou_rt"],
        "Base64 Context Download Error EventStream HttpDate Maybe Result Upload Violations patch",
    ),
    (&["rust_decimal", "rust_decimal::prelude"], "Decimal"),
    (&["serde_json", "serde_json::value"], "Map Number Value"),
    (&["serde_json::value"], "RawValue"),
    (&["std"], "borrow collections net num rc sync time"),
    (&["std::borrow"], "Cow"),
    (&["std::collections"], "BTreeMap BTreeSet BinaryHeap HashMap HashSet LinkedList VecDeque"),
    (&["std::net", "core::net"], "IpAddr Ipv4Addr Ipv6Addr SocketAddr"),
    (
        &["std::num", "core::num"],
        "NonZero NonZeroU8 NonZeroU16 NonZeroU32 NonZeroU64 NonZeroU128 NonZeroUsize \
         NonZeroI8 NonZeroI16 NonZeroI32 NonZeroI64 NonZeroI128 NonZeroIsize",
    ),
    (&["std::path"], "PathBuf"),
    (&["std::rc"], "Rc"),
    (&["std::sync"], "Arc"),
    (&["std::time", "core::time"], "Duration"),
    (&["std::time"], "SystemTime"),
    (&["url"], "Url"),
    (&["uuid"], "Uuid"),
];

/// Lists the full paths of the known types of `module`, which is `original` in a renamed crate.
/// `configured` has the paths that the build script passed to `extern_type`.
pub(super) fn of(module: &str, original: &str, configured: &[String]) -> Vec<String> {
    let mut paths = Vec::new();
    for path in configured {
        if path.rsplit_once("::").is_some_and(|(parent, _)| parent == module) {
            paths.push(path.clone());
        }
    }

    let crate_name = module.split("::").next().unwrap_or(module);
    for (modules, names) in EXPORTS {
        if !modules.contains(&original) {
            continue;
        }
        // Each type gets its canonical path, but with the crate's name as the user writes it.
        let canonical = modules[0];
        let below_crate = canonical.find("::").map_or("", |at| &canonical[at..]);
        for name in names.split(' ') {
            paths.push(format!("{crate_name}{below_crate}::{name}"));
        }
    }
    paths
}
