//! One process of a service.

use std::io::{self, BufRead, BufReader};
use std::process::{Command, ExitStatus};
use std::thread::{self, JoinHandle, sleep};
use std::time::{Duration, Instant};

use super::platform::{Group, Readiness, SHARES_CTRL_C, Socket};
use super::signals::{self, POLL_INTERVAL};
use crate::outcome::{Result, failure};
use crate::output;

/// Time after which a start is reported as slow, and can be cancelled by an edit.
const SLOW_START_THRESHOLD: Duration = Duration::from_secs(10);

pub(super) struct Process {
    group: Group,
    readiness: Readiness,
    /// Time between the request to stop and the kill.
    grace: Duration,
    /// The thread that prefixes the output.
    logger: Option<JoinHandle<()>>,
    began: Instant,
    is_slow: bool,
}

impl Process {
    /// Starts a process. With a prefix, its output is copied line by line.
    pub(super) fn spawn(
        mut command: Command,
        socket: &Socket,
        grace: Duration,
        prefix: Option<String>,
    ) -> io::Result<Self> {
        let readiness = socket.pass_to(&mut command)?;
        let mut logger = None;
        if let Some(prefix) = prefix {
            let (reader, writer) = io::pipe()?;
            command.stdout(writer.try_clone()?).stderr(writer);
            logger = Some(thread::spawn(move || {
                for line in BufReader::new(reader).split(b'\n').map_while(Result::ok) {
                    output::line(format_args!("{prefix} | {}", String::from_utf8_lossy(&line)));
                }
            }));
        }
        let group = Group::spawn(&mut command)?;
        Ok(Self { group, readiness, grace, logger, began: Instant::now(), is_slow: false })
    }

    /// Whether the process serves. Fails if it has ended, or if its start is cancelled.
    pub(super) fn is_ready(&mut self, name: &str, edited: &dyn Fn() -> bool) -> Result<bool> {
        if self.readiness.is_ready() {
            return Ok(true);
        }
        if let Some(status) = self.exited() {
            return Err(failure!("{name} ended before it was ready ({status})"));
        }
        if signals::stopping() || (self.is_slow && edited()) {
            return Err(failure!("the start of {name} was cancelled"));
        }
        if !self.is_slow && self.began.elapsed() > SLOW_START_THRESHOLD {
            self.is_slow = true;
            output::status(format!("still waiting for {name} to call `Server::run`"));
        }
        Ok(false)
    }

    /// Returns the exit status if the process has ended.
    pub(super) fn exited(&mut self) -> Option<ExitStatus> {
        let status = self.group.child.try_wait().ok()??;
        // The last lines explain the exit. The wait is limited: a child may hold the pipe open.
        if let Some(logger) = self.logger.take() {
            let deadline = Instant::now() + Duration::from_secs(1);
            while !logger.is_finished() && Instant::now() < deadline {
                sleep(POLL_INTERVAL);
            }
        }
        Some(status)
    }
}

/// Stops processes concurrently. They are killed after their grace time, or at a second Ctrl-C.
pub(super) fn stop(mut processes: Vec<Process>) {
    let began = Instant::now();
    let have_received_ctrl_c = SHARES_CTRL_C && signals::stopping();
    if !have_received_ctrl_c {
        processes.iter_mut().for_each(|process| process.group.terminate());
    }
    // Dropping a process kills it.
    while !processes.is_empty() && !signals::forced() {
        sleep(POLL_INTERVAL);
        processes
            .retain_mut(|process| process.exited().is_none() && began.elapsed() < process.grace);
    }
}
