//! Checks that the generator's work grows linearly.
//!
//! Valgrind counts the instructions of each function. A quadratic loop shows there at a size where
//! it is still invisible in the total.

#[path = "../../benches/rig/src/growth.rs"]
#[allow(unreachable_pub, reason = "shared with the benchmarks")]
mod services;

use std::collections::BTreeMap;
use std::process::Command;

use crate::Scratch;

/// The size of the services, set for the process that Valgrind runs.
const SIZE: &str = "DOUDOU_GROWTH_SIZE";

#[test]
fn no_function_of_the_generator_grows_quadratically() {
    if let Ok(size) = std::env::var(SIZE) {
        for dimension in services::DIMENSIONS {
            dimension.generate(size.parse().unwrap(), &Scratch::new("growth").0).unwrap();
        }
        return;
    }
    let (small, large) = (instructions(10), instructions(40));
    assert!(small.len() > 500, "the profile has no function names");
    // Linear work grows 4 times and quadratic work 16 times.
    let grows = |(name, count): &(&String, &u64)| {
        **count > 5_000 && small.get(*name).is_some_and(|small| **count > 8 * small)
    };
    let quadratic: Vec<_> =
        large.iter().filter(grows).map(|(it, n)| format!("{it}: {} to {n}", small[it])).collect();
    assert!(quadratic.is_empty(), "{quadratic:#?}");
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
        let mut chain = services::valid(items, "async fn a(&self) -> Result<T0>;", items);
        chain.generate(100, &Scratch::new("aliases").0).unwrap();
        if is_limited {
            chain.error = "nested more than 256 levels";
        }
        chain.generate(5_000, &Scratch::new("aliases").0).unwrap();
    }
}

/// Counts the instructions of the generator and of its diagnostics renderer, by function.
fn instructions(size: usize) -> BTreeMap<String, u64> {
    let folder = Scratch::new("profile");
    let output = Command::new("valgrind")
        .args(["--tool=cachegrind", "--cache-sim=no", "--cachegrind-out-file=profile"])
        // Mangled names tell the closures of a function apart.
        .arg("--demangle=no")
        .arg(std::env::current_exe().unwrap())
        .arg("no_function_of_the_generator")
        .env(SIZE, size.to_string())
        .current_dir(&folder.0)
        .output()
        .expect("this test needs valgrind");
    assert!(output.status.success(), "{output:?}");
    let (mut counts, mut function) = (BTreeMap::new(), "");
    for line in std::fs::read_to_string(folder.0.join("profile")).unwrap().lines() {
        if let Some(name) = line.strip_prefix("fn=") {
            function = name;
        } else if line.starts_with(|c: char| c.is_ascii_digit()) {
            let count: u64 = line.split(' ').nth(1).unwrap().parse().unwrap();
            *counts.entry(function.to_owned()).or_default() += count;
        }
    }
    // At these sizes, sorting and B-trees use linear searches.
    let is_ours = |name: &str| name.contains("doudou_") || name.contains("annotate_snippets");
    counts.retain(|name, _| is_ours(name) && !name.contains("Ord"));
    counts
}
