//! Idle traffic, and memory retained for departed members.

use std::time::Instant;

use super::super::cluster::Process;
use super::super::report;
use super::{Cluster, Duration, SECOND};

/// Average cost of an idle node.
pub(super) struct Cost {
    /// Traffic in bytes per second, including IP, UDP and TCP headers.
    pub(super) udp: f64,
    pub(super) tcp: f64,
    /// CPU use as a fraction of one core. Depends on the build and the machine.
    pub(super) core: f64,
}

pub(super) fn idle(cluster: &mut Cluster, time: Duration) -> Cost {
    let sent = |cluster: &Cluster| {
        let traffic = cluster.world.machines.iter().map(|machine| machine.traffic);
        traffic.fold((0, 0), |sum, one| (sum.0 + one.udp_sent, sum.1 + one.tcp_sent))
    };
    let before = sent(cluster);
    cluster.world.computed = Some(Duration::ZERO);
    let begin = Instant::now();
    let cpu = thread_time();
    cluster.world.run(time);
    let whole = begin.elapsed();
    let cpu = thread_time().zip(cpu).map(|(end, begin)| end - begin);
    let computed = cluster.world.computed.take().unwrap();
    // Discount the time in which other processes had the CPU.
    let own = cpu.map_or(1.0, |cpu| cpu.as_secs_f64() / whole.as_secs_f64());
    let after = sent(cluster);
    let all = cluster.running().len() as f64 * time.as_secs_f64();
    Cost {
        udp: (after.0 - before.0) as f64 / all,
        tcp: (after.1 - before.1) as f64 / all,
        core: computed.as_secs_f64() * own / all,
    }
}

/// Returns the CPU time of this thread, if the system reports it.
fn thread_time() -> Option<Duration> {
    let times = std::fs::read_to_string("/proc/thread-self/schedstat").ok()?;
    Some(Duration::from_nanos(times.split_whitespace().next()?.parse().ok()?))
}

pub(super) fn check_idle(cluster: &mut Cluster, time: Duration) {
    let nodes = cluster.running().len();
    let Cost { udp, tcp, core } = idle(cluster, time);
    report(&format!(
        "idle among {nodes}: promised 512 B/s of UDP, {udp:.0} B/s and {tcp:.0} B/s of TCP, \
         {:.4} % of a core",
        core * 100.0
    ));
    assert!(udp <= 512.0, "{udp} B/s");
}

#[test]
#[ignore = "needs an optimised build"]
fn an_idle_node_sends_half_a_kilobyte_per_second() {
    for nodes in [3, 30] {
        check_idle(&mut Cluster::sealed(1, nodes), 60 * SECOND);
    }
}

/// Adds and removes `names` nodes, most of them gracefully. Returns the peak and final number of
/// entries that a permanent node retains.
fn churn(names: usize) -> (usize, usize) {
    const STAY: usize = 3;
    const AT_ONCE: usize = 20;
    let mut cluster = Cluster::quiet(1, STAY);
    let mut most = 0;
    let kept = |cluster: &mut Cluster| {
        let nodes = cluster.world.machines[..STAY].iter();
        nodes.filter_map(|machine| machine.process.as_ref()).map(Process::kept).max().unwrap()
    };
    for _ in 0..names / AT_ONCE {
        let machines: Vec<_> = (0..AT_ONCE).map(|_| cluster.add_machine()).collect();
        for &machine in &machines {
            cluster.start(machine);
        }
        cluster.world.run(3 * SECOND);
        assert!((0..STAY).all(|at| machines.iter().all(|&machine| cluster.offers(at, machine))));
        for &machine in &machines {
            if machine % 10 == 0 {
                cluster.world.kill(machine);
            } else {
                cluster.world.call(machine, Process::leave);
            }
        }
        cluster.world.run(2 * SECOND);
        for &machine in &machines {
            cluster.world.kill(machine);
        }
        most = most.max(kept(&mut cluster));
        for machine in &mut cluster.world.machines {
            machine.events.clear();
        }
    }
    // Three nodes detect the crashes one at a time, slowed by their failed probes.
    cluster.world.run(400 * SECOND);
    (0..STAY).for_each(|at| assert_eq!(cluster.members(at).all.len(), STAY));
    (most, kept(&mut cluster))
}

fn check_churn(names: usize) {
    const BOUND: usize = 8_000;
    let (most, end) = churn(names);
    report(&format!(
        "{names} names that came and went: promised at most {BOUND} things kept, {most} at most, \
         {end} at the end"
    ));
    assert!(most <= BOUND, "{most}");
    assert!(end <= most, "{end}");
}

#[test]
#[ignore = "needs an optimised build"]
fn names_that_come_and_go_leave_little_behind() {
    check_churn(300);
}

#[test]
#[ignore = "needs an optimised build"]
fn soak_ten_thousand_names_that_come_and_go_leave_little_behind() {
    check_churn(10_000);
}
