//! Compares the generated server with a hand-written hyper server and with other frameworks.
//!
//! `cargo bench -p doudou-tests --bench requests`; see `docs/performance.md`. The arguments
//! `throughput`, `large`, `memory` and `instructions` select parts, and `quick` omits the servers
//! that are built as separate packages. `goals` is short for `quick instructions`.

#![expect(clippy::print_stdout, reason = "the tables are what this program is for")]

use std::path::Path;
use std::thread;
use std::time::Duration;

use criterion::{Criterion, SamplingMode, Throughput};
use doudou_bench_rig::api::UsersServer;
use doudou_bench_rig::generated::{self, Form};
use doudou_bench_rig::load::{self, CONNECTION, HEADERS, LARGE, Load, SCENARIOS, Scenario};
use doudou_bench_rig::process::{self, Program, Server};
use doudou_bench_rig::table::{goal, grouped, median, table};
use doudou_bench_rig::users::MadeUp;
use doudou_bench_rig::{Error, by_hand, callgrind, peers, routes};
use doudou_rt::Service;

const CONNECTIONS: usize = 16;
/// Number of rounds, each of which measures every server. Many short rounds spread machine noise
/// evenly, and medians discard the outliers.
const ROUNDS: usize = 15;
/// Numbers of idle connections. Memory per connection is the slope between the two.
const IDLE: [usize; 2] = [1000, 5000];
/// Number of idle connections opened at once.
const BATCH: usize = 100;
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
    let all = !["throughput", "large", "memory", "instructions", "goals"].into_iter().any(asked);
    let quick = asked("quick") || asked("goals");
    let (programs, [layer, last]) = programs(&folder.join("programs"), quick)?;
    let with_variants = [&programs[..], &[layer, last.clone()]].concat();
    let start = |program: &Program| Server::start(program, &[], &[]);
    let servers = with_variants.iter().map(start).collect::<Result<Vec<_>, _>>()?;
    for server in &servers[1..] {
        load::compare(servers[0].address(), server.address())?;
    }
    println!("all servers give the same answers\n");

    if all || asked("throughput") {
        print_throughput(&programs, &servers[..programs.len()])?;
    }
    drop(servers);
    if all || asked("large") {
        println!("CPU µs per response of {}\n\n{}", LARGE.name, large_table(&last)?);
    }
    if all || asked("memory") {
        println!("Memory, in KiB\n\n{}", memory_table(&programs)?);
    }
    if !callgrind::is_there() {
        println!("Valgrind isn't installed: instructions aren't counted.");
    } else if all || asked("instructions") || asked("goals") {
        let profiles = folder.join("requests");
        println!("Instructions, 1 connection, {} worker thread\n", process::WORKERS);
        println!("{}", instructions_table(&with_variants, &profiles)?);
        if !quick {
            println!("Instructions with {MORE_ROUTES} more routes\n");
            let many = with_many_routes(&folder.join("programs"), &programs)?;
            println!("{}", instructions_table(&many, &profiles)?);
        }
    }
    Ok(())
}

fn print_throughput(programs: &[Program], servers: &[Server]) -> Result<(), Error> {
    let mut criterion = Criterion::default().without_plots();
    for scenario in &SCENARIOS {
        let rounds = measure(&mut criterion, programs, servers, scenario)?;
        println!(
            "\n{}: {CONNECTIONS} connections, {} worker thread, medians of {ROUNDS} rounds; \
             CPU: of the server, per request\n",
            scenario.name,
            process::WORKERS
        );
        println!("{}", throughput_table(programs, &rounds));
    }
    Ok(())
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
    for scenario in SCENARIOS.iter().chain([&HEADERS, &CONNECTION]) {
        Load::open(address, scenario, 2)?.send(5)?;
    }
    Ok(())
}

/// Measurements of one server in one round.
#[derive(Debug, Clone, Copy)]
struct Round {
    requests: u64,
    time: Duration,
    /// CPU time of the server, if the OS reports it.
    cpu: Option<Duration>,
}

impl Round {
    fn per_second(&self) -> f64 {
        self.requests as f64 / self.time.as_secs_f64()
    }

    fn cpu_micros(&self) -> Option<f64> {
        self.cpu.map(|cpu| cpu.as_secs_f64() * 1e6 / self.requests as f64)
    }
}

/// Measures every server in one scenario.
fn measure(
    criterion: &mut Criterion,
    programs: &[Program],
    servers: &[Server],
    scenario: &Scenario,
) -> Result<Vec<Vec<Round>>, Error> {
    let mut rounds = vec![Vec::new(); servers.len()];
    let mut group = criterion.benchmark_group(scenario.name);
    group
        .sampling_mode(SamplingMode::Flat)
        .throughput(Throughput::Elements(1))
        .sample_size(10)
        .nresamples(1000)
        .warm_up_time(Duration::from_millis(100))
        .measurement_time(Duration::from_millis(400));
    for number in 1..=ROUNDS {
        for ((program, server), rounds) in programs.iter().zip(servers).zip(&mut rounds) {
            let mut load = Load::open(server.address(), scenario, CONNECTIONS)?;
            let mut round = Round { requests: 0, time: Duration::ZERO, cpu: Some(Duration::ZERO) };
            group.bench_function(format!("{}/{number}", program.name), |bencher| {
                bencher.iter_custom(|requests| {
                    let start = server.cpu_time();
                    let time = load.send(requests).expect("the server answers as before");
                    let cpu = server.cpu_time().zip(start).map(|(end, start)| end - start);
                    round.requests += requests;
                    round.time += time;
                    round.cpu = round.cpu.zip(cpu).map(|(sum, cpu)| sum + cpu);
                    time
                });
            });
            rounds.push(round);
        }
    }
    group.finish();
    Ok(rounds)
}

fn throughput_table(programs: &[Program], rounds: &[Vec<Round>]) -> String {
    // The median of the rounds' ratios to the first server.
    let ratio = |own: &[Round], value: &dyn Fn(&Round) -> f64| {
        let pairs = rounds[0].iter().zip(own);
        median(pairs.map(|(first, own)| value(own) / value(first)).collect())
    };
    let cpu = |round: &Round| round.cpu_micros().unwrap_or(f64::NAN);
    let rows: Vec<Vec<String>> = programs
        .iter()
        .zip(rounds)
        .map(|(program, own)| {
            vec![
                program.name.clone(),
                grouped(median(own.iter().map(Round::per_second).collect())),
                format!("{:.2}", ratio(own, &Round::per_second)),
                format!("{:.2}", median(own.iter().map(cpu).collect())),
                format!("{:.2}", ratio(own, &cpu)),
            ]
        })
        .collect();
    table(&["", "1/s", "ratio", "CPU µs", "ratio"], &rows)
}

/// Measures each server's memory with idle connections that have sent one request each.
fn memory_table(programs: &[Program]) -> Result<String, Error> {
    let ping = &SCENARIOS[2];
    let mut rows = Vec::new();
    for program in programs {
        let server = Server::start(program, &[], &[])?;
        let memory = || server.memory().map_or(f64::NAN, |bytes| bytes as f64 / 1024.0);
        let mut row = vec![program.name.clone(), grouped(memory())];
        let (mut open, mut loads, mut all) = (0, Vec::new(), Vec::new());
        for count in IDLE {
            // Connect in batches: the backlog is short, and a new connection must send its request
            // soon.
            while open < count {
                let mut load = Load::open(server.address(), ping, BATCH)?;
                load.send(BATCH as u64)?;
                loads.push(load);
                open += BATCH;
            }
            all.push(memory());
            row.push(grouped(memory()));
        }
        // Check that all connections are still open.
        for load in &mut loads {
            load.send(BATCH as u64)?;
        }
        let slope = (all[1] - all[0]) / (IDLE[1] - IDLE[0]) as f64;
        row.push(format!("{slope:.2}"));
        rows.push(row);
    }
    let [few, many] = IDLE.map(|count| format!("{count} connections"));
    Ok(table(&["", "none", &few, &many, "each"], &rows))
}

fn instructions_table(programs: &[Program], profiles: &Path) -> Result<String, Error> {
    let [page, user, ping] = SCENARIOS;
    let scenarios = [page, user, ping, HEADERS, CONNECTION];
    let mut counts: Vec<Vec<f64>> = Vec::new();
    for program in programs {
        counts.push(callgrind::count(program, &scenarios, profiles)?);
    }
    let rows: Vec<Vec<String>> = programs
        .iter()
        .zip(&counts)
        .map(|(program, own)| {
            let mut row = vec![program.name.clone()];
            for (own, first) in own.iter().zip(&counts[0]) {
                row.extend([grouped(*own), format!("{:.3}", own / first)]);
            }
            row
        })
        .collect();
    let columns = scenarios.iter().flat_map(|scenario| [scenario.name, "ratio"]);
    let mut text = table(&[""].into_iter().chain(columns).collect::<Vec<_>>(), &rows);
    let of = |name| programs.iter().position(|program| program.name == name).map(|at| &counts[at]);
    if let [Some(bare), Some(stack), Some(per_core), Some(last)] =
        [BARE, STACK, PER_CORE, LAST_OF_64].map(of)
    {
        text.push('\n');
        for (name, own, baseline, columns, limit) in [
            ("bare", bare, &counts[0], 0..3, 1.0),
            ("default stack", stack, &counts[0], 0..3, 1.1),
            ("per core", per_core, &counts[0], 0..3, 0.9),
            ("new connection", bare, &counts[0], 4..5, 1.05),
            ("the last of 64 services beside the only one", last, bare, 0..3, 1.05),
        ] {
            text += &goal(name, columns.map(|at| own[at] / baseline[at]), limit);
        }
    }
    Ok(text)
}

/// Measures a large response with both write strategies.
fn large_table(program: &Program) -> Result<String, Error> {
    const REQUESTS: u64 = 1000;
    let server = Server::start(program, &[], &[])?;
    // Only the first connection is opened before any large response.
    let open = || Load::open(server.address(), &LARGE, 1);
    let mut loads = [(open()?, Vec::new()), (open()?, Vec::new())];
    for _ in 0..ROUNDS {
        for (load, micros) in &mut loads {
            let start = server.cpu_time();
            let time = load.send(REQUESTS)?;
            let cpu = server.cpu_time().zip(start).map(|(end, start)| end - start);
            micros.push(Round { requests: REQUESTS, time, cpu }.cpu_micros().unwrap_or(f64::NAN));
        }
    }
    let row = loads.map(|(_, micros)| format!("{:.1}", median(micros)));
    Ok(table(&["copied in pieces", "vectored"], &[row.into()]))
}
