//! The documents that commit 3a76ae0 wrote for the golden cases, in `documents/`. Those of
//! `envelope` are from 0.1.12.

use std::path::Path;

#[test]
fn new_spellings_are_no_breaking_changes() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let mut compared = 0;
    for file in std::fs::read_dir(root.join("tests/contract/released/documents")).unwrap() {
        let file = file.unwrap();
        let name = file.file_name().into_string().unwrap();
        let released = std::fs::read_to_string(file.path()).unwrap();
        let current = root.join("cases").join(name.replacen('.', "/", 1));
        let current = std::fs::read_to_string(current).unwrap();
        let breaking = doudou_build::compat(&released, &current).unwrap();
        assert!(breaking.is_empty(), "{name}: {breaking:#?}");
        compared += 1;
    }
    assert_eq!(compared, 36);
}
