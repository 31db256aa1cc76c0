//! The cluster's guarantees.
//!
//! These tests need an optimised build, so they are ignored by default; use `tests/run simulator`.
//! Each prints its measurements, and its seed on failure. `DOUDOU_SEED` sets the first seed, and
//! `DOUDOU_SOAK` enables more seeds.

mod cost;
mod crash;
mod hostile;
mod join;
mod leave;
mod metadata;
mod partition;
mod restart;
mod soak;
mod theory;
mod thousand;
mod unreachable;

use std::time::Duration;

use super::cluster::Cluster;
use super::report;

const SECOND: Duration = Duration::from_secs(1);

/// The duration of a trial, or `None` if it timed out.
type Measured = Option<Duration>;

/// Runs `trials` seeds, prints the times, and fails if any exceeds `bound`.
fn check(promise: &str, bound: Duration, trials: u64, trial: impl Fn(u64) -> Measured) {
    let first = number("DOUDOU_SEED").unwrap_or(1);
    let mut took: Vec<_> =
        (first..first + trials).map(|seed| (trial(seed).unwrap_or(Duration::MAX), seed)).collect();
    took.sort_unstable();
    let show = |took: Duration| match took {
        Duration::MAX => "never".to_owned(),
        took => format!("{:.2} s", took.as_secs_f64()),
    };
    let median = show(took[took.len() / 2].0);
    let &(worst, seed) = took.last().unwrap();
    let shown = show(worst);
    report(&format!(
        "{promise}: promised {bound:?}, median {median}, worst {shown} of {trials} (seed {seed})"
    ));
    assert!(worst <= bound, "{promise}: {shown} with DOUDOU_SEED={seed}, promised {bound:?}");
}

/// Selects the size of a scenario for the regular run or for a soak run.
fn size<T>(regular: T, soak: T) -> T {
    if super::is_soak() { soak } else { regular }
}

fn number(variable: &str) -> Option<u64> {
    std::env::var(variable).ok()?.parse().ok()
}
