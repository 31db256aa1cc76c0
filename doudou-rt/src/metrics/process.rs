//! The standard Prometheus process metrics, read from `/proc` on Linux.
//!
//! The `prometheus` crate's own collector is not used: it truncates CPU time to whole seconds.
//!
//! `docs/reference/metrics.md` shows this table.
//!
//! | Metric | Type | Meaning |
//! |---|---|---|
//! | `process_cpu_seconds_total` | counter | User and system CPU time. |
//! | `process_resident_memory_bytes`, `process_virtual_memory_bytes` | gauge | Resident and virtual memory, in bytes. |
//! | `process_threads` | gauge | Threads. |
//! | `process_open_fds`, `process_max_fds` | gauge | Open file descriptors, and their limit. |
//! | `process_start_time_seconds` | gauge | Unix time at which the process started. |

use std::fs;
use std::time::UNIX_EPOCH;

use prometheus::core::{Collector, Desc};
use prometheus::proto::MetricFamily;
use prometheus::{Counter, Gauge};

/// Clock ticks per second (`USER_HZ`, proc(5)), the same on all Linux targets of Rust.
const TICKS: f64 = 100.0;

/// A collector that reads `/proc/self` on every scrape.
pub(super) struct Process {
    start: Gauge,
    descriptions: Vec<Desc>,
}

impl Process {
    /// Creates the collector. Without `/proc`, it has only the start time, which reveals restarts.
    pub(super) fn collector() -> prometheus::Result<Box<dyn Collector>> {
        Self::collector_of(Usage::read())
    }

    fn collector_of(usage: Option<Usage>) -> prometheus::Result<Box<dyn Collector>> {
        let start = Gauge::new(
            "process_start_time_seconds",
            "Start of the process, in seconds since the epoch.",
        )?;
        let Some(usage) = usage else {
            start.set(UNIX_EPOCH.elapsed().unwrap_or_default().as_secs_f64());
            return Ok(Box::new(start));
        };
        start.set(boot_time().unwrap_or_default() + usage.start);
        let mut process = Self { start, descriptions: Vec::new() };
        for metric in process.metrics(&usage)? {
            process.descriptions.extend(metric.desc().into_iter().cloned());
        }
        Ok(Box::new(process))
    }

    fn metrics(&self, usage: &Usage) -> prometheus::Result<Vec<Box<dyn Collector>>> {
        let cpu =
            Counter::new("process_cpu_seconds_total", "User and system CPU time, in seconds.")?;
        cpu.inc_by(usage.cpu);
        let mut metrics: Vec<Box<dyn Collector>> =
            vec![Box::new(cpu), Box::new(self.start.clone())];
        for (name, help, value) in [
            ("process_threads", "Threads of the process.", usage.threads),
            ("process_resident_memory_bytes", "Resident memory size, in bytes.", usage.resident),
            ("process_virtual_memory_bytes", "Virtual memory size, in bytes.", usage.virtual_size),
            ("process_open_fds", "Open file descriptors.", usage.open_files),
            ("process_max_fds", "The largest number of open file descriptors.", usage.max_files),
        ] {
            let gauge = Gauge::new(name, help)?;
            gauge.set(value);
            metrics.push(Box::new(gauge));
        }
        Ok(metrics)
    }
}

impl Collector for Process {
    fn desc(&self) -> Vec<&Desc> {
        self.descriptions.iter().collect()
    }

    fn collect(&self) -> Vec<MetricFamily> {
        let metrics = Usage::read().and_then(|usage| self.metrics(&usage).ok());
        metrics.unwrap_or_default().iter().flat_map(|metric| metric.collect()).collect()
    }
}

/// Resource usage of the process.
#[derive(Debug, PartialEq)]
struct Usage {
    cpu: f64,
    /// Start of the process, in seconds after boot.
    start: f64,
    threads: f64,
    resident: f64,
    virtual_size: f64,
    open_files: f64,
    max_files: f64,
}

impl Usage {
    fn read() -> Option<Self> {
        let text = |name: &str| fs::read_to_string(format!("/proc/{name}")).ok();
        let stat = text("self/stat")?;
        let status = text("self/status")?;
        let limits = text("self/limits")?;
        // Do not count the descriptor of the listing itself.
        let open_files = fs::read_dir("/proc/self/fd").ok()?.count().saturating_sub(1);
        Self::parse(&stat, &status, &limits, open_files as f64)
    }

    fn parse(stat: &str, status: &str, limits: &str, open_files: f64) -> Option<Self> {
        // The second field is the program name in parentheses, and may contain parentheses itself.
        let fields: Vec<&str> = stat.rsplit_once(')')?.1.split_whitespace().collect();
        // `number` is a field's number in proc(5). The first one after the name is 3.
        let ticks = |number: usize| fields.get(number - 3)?.parse::<f64>().ok();
        let user = ticks(14)?;
        let system = ticks(15)?;
        let start = ticks(22)?;

        let max_files = limits.lines().find_map(|line| line.strip_prefix("Max open files"))?;
        let max_files = match max_files.split_whitespace().next()? {
            "unlimited" => f64::INFINITY,
            soft => soft.parse().ok()?,
        };
        Some(Self {
            cpu: (user + system) / TICKS,
            start: start / TICKS,
            threads: status_number(status, "Threads")?,
            resident: status_number(status, "VmRSS")? * 1_024.0,
            virtual_size: status_number(status, "VmSize")? * 1_024.0,
            open_files,
            max_files,
        })
    }
}

/// Returns the number in a line of `/proc/self/status`, such as `VmRSS: 6000 kB`.
fn status_number(status: &str, name: &str) -> Option<f64> {
    let value = status.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':'))?;
    value.split_whitespace().next()?.parse().ok()
}

/// Returns the boot time, in seconds since the epoch.
fn boot_time() -> Option<f64> {
    let stat = fs::read_to_string("/proc/stat").ok()?;
    stat.lines().find_map(|line| line.strip_prefix("btime "))?.trim().parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    const STAT: &str = "4242 (a) b (c) S 1 4242 4242 0 -1 4194560 900 0 3 0 150 25 0 0 20 0 5 0 \
                        1000 270000000 1500 18446744073709551615 1 1 0 0 0\n";
    const STATUS: &str = "Name:\ta) b (c\nVmPeak:\t  270000 kB\nVmSize:\t  263672 kB\n\
                          VmRSS:\t    6000 kB\nThreads:\t5\n";
    const LIMITS: &str = "Limit                     Soft Limit           Hard Limit           Units\n\
                          Max processes             unlimited            unlimited            processes\n\
                          Max open files            1024                 4096                 files\n";

    #[test]
    fn the_start_time_needs_no_proc() {
        let families = Process::collector_of(None).unwrap().collect();
        let text = prometheus::TextEncoder::new().encode_to_string(&families).unwrap();
        let (_, seconds) = text.split_once("\nprocess_start_time_seconds ").unwrap();
        assert!(seconds.trim().parse::<f64>().unwrap() > 1e9, "{text}");
    }

    #[test]
    fn the_files_of_the_process_are_read_whatever_it_is_called() {
        let usage = Usage::parse(STAT, STATUS, LIMITS, 9.0).unwrap();
        let expected = Usage {
            cpu: 1.75,
            start: 10.0,
            threads: 5.0,
            resident: 6_144_000.0,
            virtual_size: 270_000_128.0,
            open_files: 9.0,
            max_files: 1_024.0,
        };
        assert_eq!(usage, expected);
        assert_eq!(Usage::parse("", STATUS, LIMITS, 0.0), None);
        assert_eq!(Usage::parse(STAT, "", LIMITS, 0.0), None);
    }
}
