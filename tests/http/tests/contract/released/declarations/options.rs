//! The options of the services, for the build script and the tests.

use doudou_build::{Builder, ExternType};

/// Returns the builder for the file `name.rs` in this folder.
pub(crate) fn builder(name: &str) -> Builder {
    let root = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/contract/released/declarations");
    let builder = doudou_build::configure().root(root).name(format!("released_{name}"));
    let builder = builder.module(format!("crate::released::declarations::{name}"));
    let word = ExternType::string().with_pattern("*.txt");
    match name {
        "alone" => {
            builder.client(false).extern_type("crate::released::declarations::alone::Word", word)
        }
        _ => builder.mock(true),
    }
}
