//! Compares the compile time of a service with its equivalents in other frameworks.
//!
//! `cargo bench -p doudou-tests --bench compile`; see `docs/performance.md`. The argument
//! `goals` selects a closer comparison of the debug build with axum.

#![expect(clippy::print_stdout, reason = "the tables are what this program is for")]

use std::path::{Path, PathBuf};

use doudou_bench_rig::Error;
use doudou_bench_rig::endpoints::Framework;
use doudou_bench_rig::package::{self, Cost, Package};
use doudou_bench_rig::table::{goal, median, table};

/// Numbers of endpoints per service.
const SIZES: [usize; 2] = [100, 500];
/// The cargo commands to time, as name and arguments.
const COMMANDS: [(&str, &[&str]); 3] =
    [("check", &["check"]), ("debug", &["build"]), ("release", &["build", "--release"])];
/// Number of repetitions. The shortest time is reported, because noise only adds time.
const RUNS: usize = 3;

/// The debug build, the same up to earlier stages, and with the profile that `doudou new` writes.
const DEBUG_BUILDS: [(&str, &[&str]); 4] = [
    ("cargo build", &["build"]),
    ("without linking", &["rustc", "--", "-Clinker=true"]),
    ("cargo check", &["check"]),
    ("line tables only", &["build", "--config", "profile.dev.debug='line-tables-only'"]),
];
/// Number of runs of each of these. Differences of times need more runs than the times do.
const ROUNDS: usize = 11;

fn main() -> Result<(), Error> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let asked = |option: &str| arguments.iter().any(|argument| argument == option);
    // `cargo test` passes neither flag, and `cargo bench -- --test` passes both.
    if !asked("--bench") || asked("--test") {
        return smoke();
    }
    if asked("goals") {
        println!("Debug build of 100 endpoints: CPU seconds, medians of {ROUNDS} rounds\n");
        println!("{}", beside_axum()?);
        return Ok(());
    }
    // Arguments select commands by name. Numeric arguments replace the default endpoint counts.
    let numbers: Vec<usize> = arguments.iter().filter_map(|number| number.parse().ok()).collect();
    let sizes = if numbers.is_empty() { SIZES.to_vec() } else { numbers };
    let named = COMMANDS.iter().any(|(name, _)| asked(name));
    for (name, command) in COMMANDS {
        if !named || asked(name) {
            println!("{name}: CPU seconds of the crate alone, shortest of {RUNS}\n");
            println!("{}", measure(command, &sizes)?);
        }
    }
    Ok(())
}

fn folder() -> PathBuf {
    Path::new(env!("CARGO_TARGET_TMPDIR")).join("compile")
}

fn package(framework: Framework, endpoints: usize) -> Result<Package, Error> {
    let folder = folder();
    let name = format!("{framework:?}-{endpoints}").to_lowercase();
    let manifest = framework.dependencies(package::ours);
    let package = Package::new(&name, &folder.join(&name), &folder.join("target"), &manifest)?;
    for (path, text) in framework.files(endpoints) {
        package.write(path, &text)?;
    }
    Ok(package)
}

fn measure(command: &[&str], sizes: &[usize]) -> Result<String, Error> {
    let mut header = vec![String::new()];
    let mut rows = Framework::ALL.map(|framework| vec![framework.name().to_owned()]);
    for &size in sizes {
        let mut packages = Vec::new();
        for framework in Framework::ALL {
            let package = package(framework, size)?;
            // This builds the dependencies.
            package.cargo(command)?;
            packages.push(package);
        }
        let mut costs = Framework::ALL.map(|_| Cost::MOST);
        // Interleave the packages so that temporary machine load affects all of them.
        for _ in 0..RUNS {
            for (package, cost) in packages.iter().zip(&mut costs) {
                package.touch("src/main.rs")?;
                *cost = cost.least(package.cargo(command)?);
            }
        }
        header.extend([format!("{size} endpoints"), "added".to_owned(), "ratio".to_owned()]);
        let seconds = costs.map(|cost| cost.time().as_secs_f64());
        for ((row, framework), own) in rows.iter_mut().zip(Framework::ALL).zip(seconds) {
            let floor = seconds[framework.floor()];
            let added = own - floor;
            row.extend([
                format!("{own:.2}"),
                format!("{added:+.2}"),
                format!("{:.2}", own / floor),
            ]);
        }
    }
    let header: Vec<&str> = header.iter().map(String::as_str).collect();
    Ok(table(&header, &rows))
}

/// Compares the time that doudou's server and axum add to serde's derives.
fn beside_axum() -> Result<String, Error> {
    let [serde, axum, server] =
        [Framework::Serde, Framework::Axum, Framework::Server].map(|it| package(it, 100));
    let packages = [serde?, axum?, server?];
    let (mut rows, mut shares) = (Vec::new(), Vec::new());
    for (name, command) in DEBUG_BUILDS {
        let mut rounds = [[0.0; 3]; 1 + ROUNDS];
        for (package, seconds) in rounds.iter_mut().flat_map(|round| packages.iter().zip(round)) {
            package.touch("src/main.rs")?;
            *seconds = package.cargo(command)?.time().as_secs_f64();
        }
        // The first round builds the dependencies.
        let middle = |of: fn(&[f64; 3]) -> f64| median(rounds[1..].iter().map(of).collect());
        let (axum, ours) = (middle(|it| it[1] - it[0]), middle(|it| it[2] - it[0]));
        let cells = [middle(|it| it[0]), axum, ours, ours / axum].map(|it| format!("{it:.2}"));
        rows.push([name.to_owned()].into_iter().chain(cells).collect());
        shares.push(ours / axum);
    }
    let table = table(&["", "serde's derives", "axum adds", "doudou adds", "ratio"], &rows);
    Ok(table + "\n" + &goal("debug build beside axum", [shares[0]], 1.0 / 3.0))
}

/// Checks that the doudou service compiles and that the other sources can be generated.
fn smoke() -> Result<(), Error> {
    for framework in Framework::ALL {
        package(framework, 2)?;
    }
    let generator = doudou_build::configure()
        .root(folder().join("doudou-2"))
        .out_dir(folder().join("doudou-2"))
        .try_compile("svc.rs")?;
    match generator.service {
        Some(service) if service.methods.len() == 2 => Ok(()),
        service => Err(format!("two methods were expected: {service:?}").into()),
    }
}
