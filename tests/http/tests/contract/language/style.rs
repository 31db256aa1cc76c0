//! The layout of generated code.

use std::path::Path;

#[test]
fn generated_lines_fit_100_columns() {
    let out = Path::new(env!("OUT_DIR"));
    let entries = [out, &out.join("language")].map(|dir| std::fs::read_dir(dir).unwrap());
    let files = entries.into_iter().flatten().map(|entry| entry.unwrap().path());
    let files: Vec<_> = files.filter(|file| file.to_string_lossy().ends_with("_svc.rs")).collect();
    assert!(files.len() > 30, "{files:?}");
    for file in files {
        let text = std::fs::read_to_string(&file).unwrap();
        let long: Vec<_> = text.lines().filter(|line| line.chars().count() > 100).collect();
        assert!(long.is_empty(), "{}: {long:#?}", file.display());
    }
}

/// The checked-in copy makes every change of the emitters visible in a review.
#[test]
fn the_kitchen_sink_matches_its_golden_file() {
    let generated = include_str!(concat!(env!("OUT_DIR"), "/kitchen_sink_svc.rs"));
    let golden = concat!(env!("CARGO_MANIFEST_DIR"), "/cases/kitchen_sink/generated.rs");
    if std::env::var_os("DOUDOU_BLESS").is_some() {
        std::fs::write(golden, generated).unwrap();
    }
    let is_equal = std::fs::read_to_string(golden).unwrap() == generated;
    assert!(is_equal, "the generated code changed; DOUDOU_BLESS=1 updates {golden}");
}
