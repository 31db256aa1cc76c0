//! Requests per second and CPU time per request.

use std::time::Duration;

use criterion::{Criterion, SamplingMode, Throughput};
use doudou_bench_rig::Error;
use doudou_bench_rig::load::{self, Load, SCENARIOS, Scenario};
use doudou_bench_rig::process::{self, Program, Server};
use doudou_bench_rig::table::{grouped, median, table};

const CONNECTIONS: usize = 16;
/// Number of rounds, each of which measures every server. Many short rounds spread machine noise
/// evenly, and medians discard the outliers.
const ROUNDS: usize = 15;

/// Prints a table for each scenario. The first program is the baseline.
pub(super) fn print(programs: &[Program]) -> Result<(), Error> {
    let servers = super::start(programs)?;
    let mut criterion = Criterion::default().without_plots();
    for scenario in &SCENARIOS {
        let rounds = measure(&mut criterion, programs, &servers, scenario)?;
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

/// Measures a large response of `hyper`, and of `ours` with both of its write strategies.
pub(super) fn large_table(hyper: &Program, ours: &Program) -> Result<String, Error> {
    const REQUESTS: u64 = 500;
    let hyper = Server::start(hyper, &[], &[])?;
    let ours = Server::start(ours, &[], &[])?;
    let large = load::large();
    let mut loads = Vec::new();
    // Only the first connection to `ours` is opened before any large response.
    for server in [&hyper, &ours, &ours] {
        loads.push((server, Load::open(server.address(), &large, 1)?, Vec::new()));
    }
    for _ in 0..ROUNDS {
        for (server, load, micros) in &mut loads {
            let start = server.cpu_time();
            let time = load.send(REQUESTS)?;
            let cpu = server.cpu_time().zip(start).map(|(end, start)| end - start);
            micros.push(Round { requests: REQUESTS, time, cpu }.cpu_micros().unwrap_or(f64::NAN));
        }
    }
    let micros: Vec<f64> = loads.into_iter().map(|(.., micros)| median(micros)).collect();
    let rows =
        ["hyper by hand", "doudou, copied in pieces", "doudou, vectored"].iter().zip(&micros);
    let row = |(name, own): (&&str, &f64)| {
        vec![(*name).to_owned(), format!("{own:.0}"), format!("{:.2}", own / micros[0])]
    };
    Ok(table(&[large.name, "CPU µs", "ratio"], &rows.map(row).collect::<Vec<_>>()))
}
