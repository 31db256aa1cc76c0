//! Checks that the work of the generators and of doudou-ddl grows linearly.
#![cfg(target_os = "linux")]

mod profile;
mod tables;

use doudou_test_support::growth;
use tempfile::tempdir;

#[test]
fn no_function_of_the_generator_grows_quadratically() {
    // Below this size, the search for similar names hasn't reached its limit, and looks quadratic.
    profile::assert_linear(10, |size| {
        for dimension in growth::DIMENSIONS {
            dimension.generate(size, tempdir().unwrap().path()).unwrap();
        }
    });
}

#[test]
fn deep_aliases_are_refused_before_the_stack_overflows() {
    // A build script has this much stack on Linux and macOS, and a test only 2 MiB.
    let thread = std::thread::Builder::new().stack_size(8 << 20);
    thread.spawn(generate_deep_aliases).unwrap().join().unwrap();
}

fn generate_deep_aliases() {
    for (items, is_limited) in [
        ("«pub type T§ = T¶;» pub type T§ = u8;", false),
        ("«pub type T§ = Box<T¶>;» pub type T§ = u8;", true),
        ("pub type T0 = G0<u8>; «pub type G§<X> = G¶<X>;» pub type G§<X> = X;", true),
    ] {
        let mut chain = growth::valid(items, "async fn a(&self) -> Result<T0>;", items);
        chain.generate(100, tempdir().unwrap().path()).unwrap();
        if is_limited {
            chain.error = "nested more than 256 levels";
        }
        chain.generate(5_000, tempdir().unwrap().path()).unwrap();
    }
}
