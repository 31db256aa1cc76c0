//! Rules for the sources of doudou-cluster that the compiler cannot check.
#![allow(clippy::unwrap_used, reason = "a test that fails panics")]

use std::fs;
use std::path::Path;

use super::root;

fn visit(path: &Path, check: &impl Fn(&Path, &str)) {
    if path.is_dir() {
        fs::read_dir(path).unwrap().for_each(|entry| visit(&entry.unwrap().path(), check));
    } else {
        check(path, &fs::read_to_string(path).unwrap());
    }
}

/// A line with the default target would escape filters for `doudou_rt::registry`.
#[test]
fn every_log_line_has_the_target_of_the_cluster() {
    visit(&root().join("doudou-rt/cluster/src"), &|path, text| {
        for call in text.split("tracing::").skip(1) {
            let (_, arguments) = call.split_once("!(").unwrap();
            assert!(arguments.trim_start().starts_with("target: TARGET"), "{}", path.display());
        }
        for value in text.split("const TARGET: &str = ").skip(1) {
            assert!(value.starts_with("\"doudou_rt::registry\""), "{}", path.display());
        }
    });
}

#[test]
fn each_layer_uses_only_those_below_it() {
    for (layer, forbidden) in [
        ("src/protocol", &["tokio", "::now()", "UdpSocket", "TcpStream", "std::fs"][..]),
        ("src/node", &["discover::", "Discover"]),
    ] {
        visit(&root().join("doudou-rt/cluster").join(layer), &|path, text| {
            for word in forbidden {
                assert!(!text.contains(word), "{} uses {word}", path.display());
            }
        });
    }
}
