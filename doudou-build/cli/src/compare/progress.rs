//! Shows on the standard error how far a comparison is.

use std::io::{IsTerminal, Write, stderr};
use std::time::{Duration, Instant};

use super::tally::Tally;
use crate::output;

pub(super) struct Progress {
    /// On a terminal, one line is rewritten. Elsewhere, as in CI, lines are added more slowly.
    is_terminal: bool,
    next_time: Instant,
    /// The length of the line on the terminal.
    width: usize,
}

impl Progress {
    pub(super) fn new() -> Self {
        let next_time = Instant::now() + Duration::from_secs(1);
        Self { is_terminal: stderr().is_terminal(), next_time, width: 0 }
    }

    /// Shows the counts if it is time. `percent` is the part of the file that has been read.
    pub(super) fn show(&mut self, tally: &Tally, percent: Option<u64>) {
        let now = Instant::now();
        if now < self.next_time {
            return;
        }
        let part = percent.map_or_default(|percent| format!("{percent} %: "));
        let line = format!("{part}{} compared, {} different", tally.compared, tally.different);
        if self.is_terminal {
            self.width = line.len();
            let _ = write!(stderr(), "\r{line}");
            self.next_time = now + Duration::from_millis(200);
        } else {
            output::diagnostic(line);
            self.next_time = now + Duration::from_secs(10);
        }
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        if self.width > 0 {
            let _ = write!(stderr(), "\r{:1$}\r", "", self.width);
        }
    }
}
