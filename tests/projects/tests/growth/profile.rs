//! Counts the instructions of each function with Valgrind. A quadratic loop shows there at a size
//! where it is still invisible in the total.

use std::collections::BTreeMap;
use std::process::Command;

use tempfile::tempdir;

/// The size of the input, set for the process that Valgrind runs.
const SIZE: &str = "DOUDOU_GROWTH_SIZE";

/// Runs the current test at this size and at four times that, and fails if a function of this
/// project grows quadratically.
pub(super) fn assert_linear(size: usize, work: impl Fn(usize)) {
    if let Ok(size) = std::env::var(SIZE) {
        return work(size.parse().unwrap());
    }
    let small = instructions(size);
    let large = instructions(4 * size);
    assert!(small.len() > 500, "the profile has no function names");
    // Linear work grows 4 times and quadratic work 16 times.
    let grows = |(name, count): &(&String, &u64)| {
        **count > 5_000 && small.get(*name).is_some_and(|small| **count > 8 * small)
    };
    let quadratic: Vec<_> = large
        .iter()
        .filter(grows)
        .map(|(name, n)| format!("{name}: {} to {n}", small[name]))
        .collect();
    assert!(quadratic.is_empty(), "{quadratic:#?}");
}

/// Counts the instructions of this project and of its diagnostics renderer, by function.
fn instructions(size: usize) -> BTreeMap<String, u64> {
    let folder = tempdir().unwrap();
    let output = Command::new("valgrind")
        .args(["--tool=cachegrind", "--cache-sim=no", "--cachegrind-out-file=profile"])
        // Mangled names tell the closures of a function apart.
        .arg("--demangle=no")
        .arg(std::env::current_exe().unwrap())
        .args(["--exact", std::thread::current().name().unwrap()])
        .env(SIZE, size.to_string())
        // The ORM is written there.
        .env("OUT_DIR", folder.path())
        .current_dir(folder.path())
        .output()
        .expect("this test needs valgrind");
    let [out, error] = [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes));
    assert!(output.status.success(), "{out}{error}");
    let mut counts = BTreeMap::new();
    let mut function = "";
    for line in std::fs::read_to_string(folder.path().join("profile")).unwrap().lines() {
        if let Some(name) = line.strip_prefix("fn=") {
            function = name;
        } else if line.starts_with(|c: char| c.is_ascii_digit()) {
            let count: u64 = line.split(' ').nth(1).unwrap().parse().unwrap();
            *counts.entry(function.to_owned()).or_default() += count;
        }
    }
    // At these sizes, sorting and B-trees use linear searches.
    counts.retain(|name, _| is_ours(name) && !name.contains("Ord"));
    counts
}

/// Whether this project or its diagnostics renderer defines the function with this mangled name.
///
/// The first crate in the name defines it, and is written as `Cs`, a hash, `_`, a length and the
/// crate's name. Later ones belong to its type arguments.
fn is_ours(symbol: &str) -> bool {
    let Some((_, from_hash)) = symbol.split_once("Cs") else { return false };
    let Some((_, from_length)) = from_hash.split_once('_') else { return false };
    let name = from_length.trim_start_matches(|c: char| c.is_ascii_digit());
    name.starts_with("doudou_") || name.starts_with("annotate_snippets")
}
