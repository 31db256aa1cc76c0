//! CPU time, which varies less with machine load than wall-clock time.
//!
//! The values come from `/proc` and are available only on Linux.

use std::fs;
use std::path::Path;
use std::time::Duration;

/// Linux reports the CPU time of child processes in units of 10 ms, at any timer frequency.
const CLOCK_TICK: Duration = Duration::from_millis(10);

/// Returns the CPU time of all live threads of a process.
#[must_use]
pub fn of_process(id: u32) -> Option<Duration> {
    let threads = fs::read_dir(format!("/proc/{id}/task")).ok()?;
    threads.map(|thread| of_thread(&thread.ok()?.path())).sum()
}

/// Returns the CPU time of this thread.
#[must_use]
pub fn of_this_thread() -> Option<Duration> {
    of_thread(Path::new("/proc/thread-self"))
}

fn of_thread(folder: &Path) -> Option<Duration> {
    let text = fs::read_to_string(folder.join("schedstat")).ok()?;
    text.split_whitespace().next()?.parse().ok().map(Duration::from_nanos)
}

/// Returns the CPU time of all descendant processes that have been waited for.
#[must_use]
pub fn of_children() -> Option<Duration> {
    let text = fs::read_to_string("/proc/self/stat").ok()?;
    // The name of the program, in parentheses, may contain spaces.
    let (_, fields) = text.rsplit_once(')')?;
    let mut fields = fields.split_whitespace().skip(13);
    let mut ticks = || fields.next()?.parse::<u32>().ok();
    Some(CLOCK_TICK * (ticks()? + ticks()?))
}
