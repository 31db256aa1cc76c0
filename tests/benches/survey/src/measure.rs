//! Measures CPU time, and prints it.

use std::fs;

use doudou_test_support::table::{median, table};

use crate::Result;

/// The CPU seconds that a round takes at least, because Linux counts hundredths.
const MIN_SECONDS: f64 = 0.3;
const ROUNDS: usize = 3;

/// Returns the CPU seconds of a process and of all that it has started.
pub fn cpu_of(process: u32) -> f64 {
    let stat = fs::read_to_string(format!("/proc/{process}/stat")).unwrap_or_default();
    // The name of the program, in parentheses, may contain spaces.
    let fields = stat.rsplit(')').next().unwrap_or_default().split_whitespace();
    let ticks: f64 = fields.skip(11).take(4).filter_map(|field| field.parse::<f64>().ok()).sum();

    let threads = fs::read_dir(format!("/proc/{process}/task")).into_iter().flatten().flatten();
    let lists =
        threads.filter_map(|thread| fs::read_to_string(thread.path().join("children")).ok());
    let children: String = lists.collect();
    let running: f64 =
        children.split_whitespace().filter_map(|id| id.parse().ok()).map(cpu_of).sum();
    ticks / 100.0 + running
}

/// Returns the CPU seconds that a process and its descendants use during some work.
pub async fn cpu_during(process: u32, work: impl Future<Output = Result<()>>) -> Result<f64> {
    let before = cpu_of(process);
    work.await?;
    Ok(cpu_of(process) - before)
}

/// The side of a comparison.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Side {
    Doudou,
    Plain,
}

/// The amount of work at the two sizes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Work {
    /// It grows with the size.
    Growing,
    /// A run at the larger size has fewer calls.
    Equal,
}

/// The results of one part.
#[derive(Default)]
pub struct Report(Vec<Vec<String>>);

impl Report {
    /// Adds an operation. `cost` returns its CPU seconds for a side and a size.
    pub async fn add(
        &mut self,
        name: &str,
        sizes: [usize; 2],
        work: Work,
        cost: impl AsyncFn(Side, usize) -> Result<f64>,
    ) -> Result<()> {
        let mut row = vec![name.to_owned()];
        let mut per_item = Vec::new();
        for size in sizes {
            let mut rounds = [Vec::new(), Vec::new()];
            for _ in 0..ROUNDS {
                for (side, own) in [Side::Doudou, Side::Plain].into_iter().zip(&mut rounds) {
                    let (mut seconds, mut runs) = (0.0, 0.0);
                    while seconds < MIN_SECONDS {
                        seconds += cost(side, size).await?;
                        runs += 1.0;
                    }
                    own.push(seconds / runs);
                }
            }
            let [ours, plain] = rounds.map(median);
            row.extend([
                size.to_string(),
                format!("{:.0}", ours * 1e3),
                format!("{:.1}", ours / plain),
            ]);
            per_item.push(if work == Work::Equal { ours } else { ours / size as f64 });
        }
        row.push(format!("{:.1}", per_item[1] / per_item[0]));
        self.0.push(row);
        Ok(())
    }

    pub fn print(&self, title: &str) {
        let header = [title, "size", "CPU, ms", "ratio", "size", "CPU, ms", "ratio", "growth"];
        println!("{}", table(&header, &self.0));
    }
}
