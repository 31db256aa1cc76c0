//! Compares the compile time of a service with its equivalents in other frameworks.
//!
//! `cargo bench -p doudou-bench-rig --bench compile`; see `tests/benches/README.md`. The argument
//! `goals` selects a closer comparison of the debug build with axum.

#![expect(clippy::print_stdout, reason = "the tables are what this program is for")]

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use doudou_bench_rig::Error;
use doudou_bench_rig::endpoints::Framework;
use doudou_bench_rig::package::{self, Cost, Package};
use doudou_bench_rig::table::{goal, table};

/// Numbers of endpoints per service.
const SIZES: [usize; 2] = [100, 500];
/// The cargo commands to time, as name and arguments.
const COMMANDS: [(&str, &[&str]); 3] =
    [("check", &["check"]), ("debug", &["build"]), ("release", &["build", "--release"])];
/// Number of repetitions. The shortest time is reported, because noise only adds time.
const RUNS: usize = 3;

/// Number of runs of each build beside axum. Differences of times need more runs than the times do.
const ROUNDS: usize = 7;

fn main() -> Result<(), Error> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let asked = |option: &str| arguments.iter().any(|argument| argument == option);
    // `cargo test` passes neither flag, and `cargo bench -- --test` passes both.
    if !asked("--bench") || asked("--test") {
        return smoke();
    }
    if asked("goals") {
        println!("Debug build of 100 endpoints: CPU seconds, shortest of {ROUNDS}\n");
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

/// Compares the time that doudou's server and axum add to serde's derives, stage by stage.
fn beside_axum() -> Result<String, Error> {
    let mut packages = Vec::new();
    for framework in [Framework::Serde, Framework::Axum, Framework::Server] {
        packages.push((package(framework, 100)?, package(framework, 1)?));
    }
    let mut shortest = [[f64::MAX; 5]; 3];
    // The first round also builds the dependencies, so it is never the shortest.
    for _ in 0..=ROUNDS {
        for ((large, small), shortest) in packages.iter().zip(&mut shortest) {
            for (shortest, seconds) in shortest.iter_mut().zip(debug_builds(large, small)?) {
                *shortest = shortest.min(seconds);
            }
        }
    }
    let [serde, axum, ours] = shortest.map(|[full, linker, fresh, lines, one]| {
        [full, fresh, linker, full - fresh - linker, one, full - one, lines]
    });
    let names = [
        "cargo build",
        "- cargo checks the dependencies",
        "- linker",
        "- generator and compiler",
        "one endpoint",
        "the other 99",
        "with line tables only",
    ];
    let added = |at: usize| [axum[at] - serde[at], ours[at] - serde[at]];
    let rows = names.iter().enumerate().map(|(at, name)| {
        let [axum, ours] = added(at);
        let cells = [serde[at], axum, ours].map(|seconds| format!("{seconds:.2}"));
        // A ratio of two stages says nothing about the goal.
        let ratio =
            if name.starts_with('-') { String::new() } else { format!("{:.2}", ours / axum) };
        [(*name).to_owned()].into_iter().chain(cells).chain([ratio]).collect()
    });
    let header = ["", "serde's derives", "axum adds", "doudou adds", "ratio"];
    let [axum, ours] = added(0);
    let goal = goal("debug build beside axum", [ours / axum], 1.0 / 3.0);
    Ok(table(&header, &rows.collect::<Vec<_>>()) + "\n" + &goal)
}

/// Returns the seconds for `large` to build, to link, to build without a change and to build with
/// the profile of `doudou new`; and for `small` to build.
fn debug_builds(large: &Package, small: &Package) -> Result<[f64; 5], Error> {
    let rebuild = |package: &Package, command: &[&str]| {
        package.touch("src/main.rs")?;
        package.cargo(command)
    };
    // The linker is timed directly: the difference of two builds would be mostly noise.
    large.write("cc", "#!/bin/sh\ncc \"$@\" && times > linker-times\n")?;
    fs::set_permissions(large.folder.join("cc"), Permissions::from_mode(0o755))?;
    let build = ["rustc", "--", "-Clinker=./cc"];
    let times = [
        rebuild(large, &build)?.time(),
        children_time(&fs::read_to_string(large.folder.join("linker-times"))?)?,
        large.cargo(&build)?.time(),
        rebuild(large, &["build", "--config", "profile.dev.debug='line-tables-only'"])?.time(),
        rebuild(small, &["build"])?.time(),
    ];
    Ok(times.map(|time| time.as_secs_f64()))
}

/// Adds up the last line that the shell's `times` prints, such as `0m0.42s 0m0.13s`.
fn children_time(times: &str) -> Result<Duration, Error> {
    let mut total = 0.0;
    for time in times.lines().last().unwrap_or_default().split_whitespace() {
        let (minutes, seconds) = time.trim_end_matches('s').split_once('m').ok_or("no time")?;
        total += 60.0 * minutes.parse::<f64>()? + seconds.parse::<f64>()?;
    }
    Ok(Duration::from_secs_f64(total))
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
