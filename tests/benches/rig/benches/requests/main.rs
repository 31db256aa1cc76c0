//! Compares the generated server with a hand-written hyper server and with other frameworks.
//!
//! `cargo bench -p doudou-bench-rig --bench requests`; see `tests/benches/README.md`. The arguments in
//! [`PARTS`] select parts, and `quick` omits the servers that are built as separate packages.
//! `goals` is short for `quick instructions`.

#![expect(clippy::print_stdout, reason = "the tables are what this program is for")]

mod instructions;
mod kernel;
mod memory;
mod throughput;

use std::path::Path;
use std::thread;
use std::time::Duration;

use doudou_bench_rig::api::UsersServer;
use doudou_bench_rig::generated::{self, Form};
use doudou_bench_rig::load::{self, CONNECTION, HEADERS, Load, SCENARIOS};
use doudou_bench_rig::process::{self, Program, Server};
use doudou_bench_rig::users::MadeUp;
use doudou_bench_rig::{Error, by_hand, callgrind, peers, routes};
use doudou_rt::Service;

/// The parts of the benchmark. Without any of these arguments, all parts run.
const PARTS: [&str; 7] =
    ["throughput", "large", "memory", "kernel", "instructions", "routes", "goals"];
/// Number of unused routes added to the servers with many routes.
const MORE_ROUTES: usize = 500;
const BARE: &str = "doudou, bare";
const STACK: &str = "doudou, default stack";
const PER_CORE: &str = "doudou, per core";
const LAST_OF_64: &str = "bare, last of 64 services";

fn main() -> Result<(), Error> {
    let asked = |option: &str| std::env::args().any(|argument| argument == option);
    // `cargo test` passes neither flag, and `cargo bench -- --test` passes both.
    if !asked("--bench") || asked("--test") {
        return smoke();
    }
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR"));
    let wanted = |part| asked(part) || !PARTS.into_iter().any(asked);
    let quick = asked("quick") || asked("goals");
    let (programs, variants) = programs(&folder.join("programs"), quick)?;
    let with_variants = [&programs[..], &variants].concat();
    let servers = start(&with_variants)?;
    for server in &servers[1..] {
        load::compare(servers[0].address(), server.address())?;
    }
    drop(servers);
    println!("all servers give the same answers\n");

    if wanted("throughput") {
        throughput::print(&programs)?;
    }
    if wanted("large")
        && let Some(bare) = programs.iter().find(|program| program.name == BARE)
    {
        println!("A large response\n\n{}", throughput::large_table(&programs[0], bare)?);
    }
    if wanted("memory") {
        println!("Memory, in KiB\n\n{}", memory::measure(&programs)?);
    }
    if wanted("kernel") && !kernel::can_trace() {
        println!("strace isn't installed or may not trace: system calls aren't counted.");
    } else if wanted("kernel") {
        println!("System calls and context switches\n\n{}", kernel::measure(&programs, folder)?);
    }
    if !callgrind::is_there() {
        println!("Valgrind isn't installed: instructions aren't counted.");
        return Ok(());
    }
    let profiles = folder.join("requests");
    if wanted("instructions") || asked("goals") {
        println!("Instructions, 1 connection, {} worker thread\n", process::WORKERS);
        println!("{}", instructions::measure(&with_variants, &profiles)?);
    }
    if asked("routes") || wanted("routes") && !quick {
        println!("Instructions with {MORE_ROUTES} more routes\n");
        let many = with_many_routes(&folder.join("programs"), &programs)?;
        println!("{}", instructions::measure(&many, &profiles)?);
    }
    Ok(())
}

fn start(programs: &[Program]) -> Result<Vec<Server>, Error> {
    programs.iter().map(|program| Server::start(program, &[], &[])).collect()
}

/// Builds the server programs, of which the first is the baseline, and two variants of the bare
/// server: with a layer, and as the last of 64 services.
fn programs(folder: &Path, quick: bool) -> Result<(Vec<Program>, [Program; 2]), Error> {
    let ours = process::build(&["by-hand", "generated"], "release")?;
    let program = |name: &str, file: &str, arguments: &[&str]| Program {
        name: name.to_owned(),
        path: ours.join(file),
        arguments: arguments.iter().map(|&argument| argument.to_owned()).collect(),
        under: &[],
    };
    let mut programs = vec![program("hyper by hand", "by-hand", &[])];
    programs.push(program("hyper, tuned per core", "by-hand", &["tuned"]));
    if !quick {
        programs.extend(peers::programs(folder)?);
    }
    programs.push(program(BARE, "generated", &["bare"]));
    programs.push(program(STACK, "generated", &["stack"]));
    // Pin it to one core, so that it has one thread like the other servers.
    let under = &["taskset", "--cpu-list", "0"];
    programs.push(Program { under, ..program(PER_CORE, "generated", &["per-core"]) });
    let layer = program("bare, timeout layer", "generated", &["layer"]);
    Ok((programs, [layer, program(LAST_OF_64, "generated", &["last-of-64"])]))
}

/// Returns the variants of `programs` with many routes, in the same order. The hand-written server
/// needs no variant, because its cost per connection does not depend on the routes.
fn with_many_routes(folder: &Path, programs: &[Program]) -> Result<Vec<Program>, Error> {
    let generated = routes::program(folder, MORE_ROUTES)?;
    let with = |program: &Program| {
        let Program { mut name, mut path, mut arguments, under } = program.clone();
        if name.starts_with("doudou") {
            path.clone_from(&generated.path);
        } else {
            arguments.push(MORE_ROUTES.to_string());
        }
        name += ", many routes";
        Program { name, path, arguments, under }
    };
    Ok(programs.iter().map(with).collect())
}

/// Checks that the servers of this workspace work, without measuring.
fn smoke() -> Result<(), Error> {
    peers::package(
        &Path::new(env!("CARGO_TARGET_TMPDIR")).join("peers-smoke"),
        Path::new(env!("CARGO_TARGET_TMPDIR")),
    )?;
    const { assert!(UsersServer::<MadeUp>::SENDS_ONLY_JSON) };
    let by_hand = process::free_address()?;
    thread::spawn(move || process::runtime()?.block_on(by_hand::serve(by_hand, false)));
    works(by_hand)?;
    for form in [Form::Bare, Form::Stack, Form::Layer, Form::LastOf64] {
        let address = process::free_address()?;
        thread::spawn(move || {
            let served = process::runtime()?.block_on(generated::serve(address, form));
            served.map_err(Error::from)
        });
        works(address)?;
        load::compare(by_hand, address)?;
    }
    Ok(())
}

fn works(address: std::net::SocketAddr) -> Result<(), Error> {
    load::wait_for(address, Duration::from_secs(10))?;
    for scenario in SCENARIOS.iter().chain([&HEADERS, &CONNECTION, &load::large()]) {
        Load::open(address, scenario, 2)?.send(5)?;
    }
    Ok(())
}
