//! Progress display, and the handling of Ctrl-C and SIGTERM.

use std::collections::HashSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use doudou_schema::plan::{Plan, Progress, Stage, Statement};
use indicatif::{HumanDuration, ProgressBar, ProgressStyle};
#[cfg(unix)]
use tokio::signal::unix;

use super::outcome::Outcome;
use super::output::{DIM, tame, tell};
use super::text;

/// Minimum time between progress lines when stderr is not a terminal.
const LOG_INTERVAL: Duration = Duration::from_secs(30);

/// The time that the server gets to cancel a statement, before the program ends without it.
const CANCEL_TIMEOUT: Duration = Duration::from_secs(5);

const ABANDONED: &str =
    "aborted: the server may still finish the statement; `lock-status` names its session";

/// The state of the signal handler.
#[derive(Debug, Default)]
pub(crate) struct Interrupt {
    /// Whether a statement outlives the program.
    has_server: bool,
    /// Whether the sync has begun to run, so that it may have changed something.
    running: AtomicBool,
    /// Whether no further statement is to start.
    asked: AtomicBool,
    /// Whether the running statement is to be cancelled.
    aborted: Arc<AtomicBool>,
    /// Whether the process got SIGTERM.
    terminated: AtomicBool,
}

impl Interrupt {
    /// Installs the handler. The first Ctrl-C stops before the next statement. The second, or
    /// SIGTERM, cancels the running one.
    pub(crate) fn listen(has_server: bool) -> Arc<Self> {
        let interrupt = Arc::new(Self { has_server, ..Self::default() });
        let listener = Arc::clone(&interrupt);
        tokio::spawn(async move {
            while tokio::signal::ctrl_c().await.is_ok() {
                listener.signalled();
            }
        });
        #[cfg(unix)]
        if let Ok(mut signal) = unix::signal(unix::SignalKind::terminate()) {
            let listener = Arc::clone(&interrupt);
            tokio::spawn(async move {
                while signal.recv().await.is_some() {
                    listener.terminated.store(true, Ordering::Relaxed);
                    listener.asked.store(true, Ordering::Relaxed);
                    listener.signalled();
                }
            });
        }
        interrupt
    }

    /// Handles a signal. Each further one escalates: stop before the next statement, cancel the
    /// running one, and exit without waiting for the server.
    fn signalled(self: &Arc<Self>) {
        if !self.running.load(Ordering::Relaxed) {
            self.exit("stopped: nothing was changed");
        } else if !self.asked.swap(true, Ordering::Relaxed) {
            tell("stopping before the next statement; Ctrl-C again cancels the running one");
        } else if !self.has_server {
            self.exit("aborted: run again to continue");
        } else if self.aborted.swap(true, Ordering::Relaxed) {
            self.exit(ABANDONED);
        } else {
            let interrupt = Arc::clone(self);
            tokio::spawn(async move {
                tokio::time::sleep(CANCEL_TIMEOUT).await;
                interrupt.exit(ABANDONED);
            });
        }
    }

    fn exit(&self, message: &str) {
        tell(message);
        std::process::exit(self.outcome().code().into());
    }

    /// Whether a signal has cancelled the running statement.
    pub(crate) fn is_aborted(&self) -> bool {
        self.aborted.load(Ordering::Relaxed)
    }

    /// Returns the outcome of a run that a signal has ended.
    pub(crate) fn outcome(&self) -> Outcome {
        if self.terminated.load(Ordering::Relaxed) {
            Outcome::Terminated
        } else {
            Outcome::Interrupted
        }
    }
}

/// Shows each statement as it runs.
#[derive(Debug)]
pub(crate) struct Watch {
    interrupt: Arc<Interrupt>,
    quiet: bool,
    /// The statements of the running plan.
    steps: Vec<Step>,
    spinner: Option<ProgressBar>,
    /// The time of the current statement's last progress line.
    logged: Option<Instant>,
}

/// A statement, with the summary that the display shows for it.
#[derive(Debug)]
struct Step {
    summary: String,
    sql: String,
}

impl Watch {
    pub(crate) fn new(interrupt: Arc<Interrupt>, quiet: bool) -> Self {
        Self { interrupt, quiet, steps: Vec::new(), spinner: None, logged: None }
    }

    fn line(&self, number: usize) -> String {
        format!("[{}/{}] {}", number + 1, self.steps.len(), self.steps[number].summary)
    }

    /// Ends the display, and returns the summaries of some statements of the last plan.
    pub(crate) fn finish(self, statements: &[Statement]) -> Vec<String> {
        let wanted: HashSet<_> = statements.iter().map(|statement| &statement.sql).collect();
        let steps = self.steps.iter().filter(|step| wanted.contains(&step.sql));
        steps.map(|step| step.summary.clone()).collect()
    }
}

impl Drop for Watch {
    fn drop(&mut self) {
        if let Some(spinner) = self.spinner.take() {
            spinner.finish_and_clear();
        }
    }
}

impl Progress for Watch {
    fn planned(&mut self, plan: &Plan) {
        self.steps = plan
            .statements
            .iter()
            .map(|statement| Step {
                summary: text::statement(statement),
                sql: statement.sql.clone(),
            })
            .collect();
        self.interrupt.running.store(true, Ordering::Relaxed);
    }

    fn started(&mut self, number: usize, _: &Statement) {
        if self.quiet {
            return;
        }
        // The spinner is hidden unless stderr is a terminal.
        let spinner = ProgressBar::new_spinner();
        if let Ok(style) = ProgressStyle::with_template("{spinner} {msg} {elapsed}") {
            spinner.set_style(style);
        }
        let line = self.line(number);
        spinner.set_message(anstream::adapter::strip_str(&line).to_string());
        spinner.enable_steady_tick(Duration::from_millis(100));
        self.spinner = Some(spinner);
        self.logged = None;
    }

    fn poll_interval(&self) -> Option<Duration> {
        if self.quiet { None } else { Some(Duration::from_secs(1)) }
    }

    fn advanced(&mut self, number: usize, _: &Statement, stage: &Stage) {
        let mut parts = vec![tame(&stage.name)];
        if let Some(fraction) = stage.fraction {
            parts.push(format!("{:.0}%", (fraction * 100.0).floor()));
        }
        if let Some(time) = stage.remaining {
            parts.push(format!("about {} left", HumanDuration(time)));
        }
        let line = format!("{} ({})", self.line(number), parts.join(", "));

        let Some(spinner) = &self.spinner else { return };
        if !spinner.is_hidden() {
            spinner.set_message(anstream::adapter::strip_str(&line).to_string());
            return;
        }
        // In a log, the first line comes with the first estimate.
        let is_due = match self.logged {
            Some(logged) => logged.elapsed() >= LOG_INTERVAL,
            None => stage.remaining.is_some() || spinner.elapsed() >= LOG_INTERVAL,
        };
        if is_due {
            tell(&line);
            self.logged = Some(Instant::now());
        }
    }

    fn done(&mut self, number: usize, _: &Statement, took: Duration) {
        if self.quiet {
            return;
        }
        if let Some(spinner) = self.spinner.take() {
            spinner.finish_and_clear();
        }
        tell(&format!("{} {DIM}{:.2} s{DIM:#}", self.line(number), took.as_secs_f64()));
    }

    fn noted(&mut self, text: &str) {
        self.interrupt.running.store(true, Ordering::Relaxed);
        if !self.quiet {
            tell(&tame(text));
        }
    }

    fn interrupted(&self) -> bool {
        self.interrupt.asked.load(Ordering::Relaxed)
    }

    fn abort_flag(&self) -> Option<Arc<AtomicBool>> {
        Some(Arc::clone(&self.interrupt.aborted))
    }
}
