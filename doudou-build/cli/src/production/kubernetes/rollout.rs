//! Waits for rollouts, and ends the wait at a problem that won't pass.

use std::process::Child;
use std::rc::Rc;
use std::thread;
use std::time::{Duration, Instant};

use serde_json::Value;

use super::documents::{id, text};
use super::history::History;
use super::kubectl::Kubectl;
use super::pods::{self, Outlook};
use super::workload::{self, Live};
use crate::arguments::production::Wait;
use crate::outcome::{Context, Failure, Result, failure};
use crate::{output, tools};

const ROLLOUT_POLL_INTERVAL: Duration = Duration::from_millis(50);
/// Time between two looks at the pods of a rollout.
const POD_INSPECTION_INTERVAL: Duration = Duration::from_secs(2);
/// Time for which a problem that may pass is ignored.
const PROBLEM_GRACE_PERIOD: Duration = Duration::from_secs(6);

/// A workload that was applied.
pub(super) struct Rollout {
    kubectl: Kubectl,
    workload: Value,
    /// Whether an operator is about to create a secret from another document of the manifest.
    awaits_secret: bool,
    /// The release that the workload belongs to. All rollouts of a service's manifest share it, and
    /// the last one to finish completes it.
    release: Option<Rc<PendingRelease>>,
}

/// A release of a service that is applied, but not ready yet.
struct PendingRelease {
    /// The workloads that it replaces.
    live: Live,
    history: History,
}

/// A running `kubectl rollout status`, which is ended when this is dropped.
struct Watch {
    rollout: Rollout,
    child: Child,
    inspected: Instant,
    problem: Option<Ongoing>,
}

/// A problem that successive inspections have found.
struct Ongoing {
    outlook: Outlook,
    since: Instant,
    /// The time by which a controller has tried again to create a refused pod.
    retried_by: Instant,
    is_reported: bool,
}

/// Returns the value of kubectl's `--timeout`.
pub(super) fn timeout(wait: &Wait) -> Result<String> {
    let timeout = doudou_text::parse_duration(&wait.timeout).ok_or_else(|| {
        failure!("--timeout: `{}` is not a duration", wait.timeout).help("write `90s` or `5m`")
    })?;
    Ok(format!("{}s", timeout.as_secs_f64()))
}

impl Rollout {
    /// Lists the rollouts that applying some documents starts. `service` is the state of the
    /// service that they belong to.
    pub(super) fn all(
        kubectl: &Kubectl,
        documents: &[Value],
        service: Option<(Live, History)>,
    ) -> Vec<Self> {
        let release = service.map(|(live, history)| Rc::new(PendingRelease { live, history }));
        let awaits_secret =
            documents.iter().any(|document| text(&document["kind"]).ends_with("Secret"));
        let workloads = documents.iter().filter(|document| workload::has_rollout(document));
        let rollout = |workload: &Value| Self {
            kubectl: kubectl.of(workload),
            workload: workload.clone(),
            awaits_secret,
            release: release.clone(),
        };
        workloads.map(rollout).collect()
    }

    /// Reports that the workload is ready, and completes the release if it was the last one.
    fn finish(&mut self) -> Result<()> {
        let id = id(&self.workload);
        if self.workload["spec"]["replicas"] == 0 {
            let scale = self.kubectl.advice(&format!("scale {id} --replicas 2"));
            output::warning(format_args!("{id} has no pods; to start some: {scale}"));
        } else {
            output::line(format_args!("{id} is ready"));
        }

        // `into_inner` returns `None` while another rollout still holds the release.
        let release = self.release.take().and_then(Rc::into_inner);
        let Some(PendingRelease { live, mut history }) = release else { return Ok(()) };
        history.complete()?;
        live.remove_other(&history.kubectl)?;
        history.publish_routes()
    }

    /// Adds the rollback command to a failure's help, if the service has an earlier good release.
    fn explain(&self, mut failure: Failure, rollback_command: Option<&str>) -> Failure {
        if let Some(command) = rollback_command
            && let Some(release) = &self.release
            && release.history.previous().is_some()
        {
            let help = failure.help.get_or_insert_default();
            *help += &format!("\n      `{command}` returns to the last good release");
        }
        failure
    }
}

/// Waits until all workloads are ready. `rollback_command` is suggested after a failure.
pub(super) fn wait(
    rollouts: Vec<Rollout>,
    timeout: &str,
    rollback_command: Option<&str>,
) -> Result<()> {
    let mut watches = Vec::new();
    for rollout in rollouts {
        let status = ["rollout", "status", &id(&rollout.workload), "--timeout", timeout];
        let mut command = rollout.kubectl.command(&status);
        let child = command.spawn().map_err(|error| tools::not_started(&command, &error))?;
        watches.push(Watch { rollout, child, inspected: Instant::now(), problem: None });
    }
    while !watches.is_empty() {
        thread::sleep(ROLLOUT_POLL_INTERVAL);
        for index in (0..watches.len()).rev() {
            match watches[index].is_ready() {
                Ok(true) => watches.remove(index).rollout.finish()?,
                Ok(false) => {}
                Err(failure) => {
                    let failed = watches.remove(index);
                    if !watches.is_empty() {
                        let others =
                            output::list(watches.iter().map(|watch| id(&watch.rollout.workload)));
                        output::note(format_args!("applied, but not awaited: {others}"));
                    }
                    return Err(failed.rollout.explain(failure, rollback_command));
                }
            }
        }
    }
    Ok(())
}

impl Watch {
    fn is_ready(&mut self) -> Result<bool> {
        match self.child.try_wait().context("can't wait for kubectl")? {
            Some(status) if status.success() => Ok(true),
            Some(_) => Err(self.diagnose_failure()),
            None => {
                if self.inspected.elapsed() >= POD_INSPECTION_INTERVAL {
                    self.inspect_pods()?;
                }
                Ok(false)
            }
        }
    }

    /// Returns the reason why `kubectl rollout status` has failed.
    fn diagnose_failure(&self) -> Failure {
        let Rollout { kubectl, workload, .. } = &self.rollout;
        if let Some(problem) = pods::diagnose(kubectl, workload) {
            return problem.failure;
        }
        let id = id(workload);
        let describe = kubectl.advice(&format!("describe {id}"));
        failure!("{id} did not become ready").help(describe)
    }

    /// Looks for a problem of the pods. A missing secret is none if an operator is creating one.
    fn inspect_pods(&mut self) -> Result<()> {
        let problem = pods::diagnose(&self.rollout.kubectl, &self.rollout.workload);
        self.inspected = Instant::now();
        match problem {
            Some(problem) if !(problem.lacks_secret && self.rollout.awaits_secret) => {
                self.track(problem)
            }
            _ => {
                self.problem = None;
                Ok(())
            }
        }
    }

    /// Fails at a problem that won't pass, and reports one that persists.
    fn track(&mut self, problem: pods::Problem) -> Result<()> {
        let now = self.inspected;
        let outlook = problem.outlook;
        // A change between `Crowded` and `Refused` continues the same problem. A change from or to
        // `Open` begins a new one.
        if let Some(earlier) = &self.problem
            && (earlier.outlook == Outlook::Open) != (outlook == Outlook::Open)
        {
            self.problem = None;
        }
        let ongoing = self.problem.get_or_insert(Ongoing {
            outlook,
            since: now,
            retried_by: now + PROBLEM_GRACE_PERIOD,
            is_reported: false,
        });
        if outlook == Outlook::Crowded {
            // The controller doubles its delay after each refusal.
            ongoing.retried_by = now + (now - ongoing.since) + PROBLEM_GRACE_PERIOD;
        }

        let is_refused_again = outlook == Outlook::Refused && now >= ongoing.retried_by;
        if outlook == Outlook::Lasting || is_refused_again {
            return Err(problem.failure);
        }
        if !ongoing.is_reported && now - ongoing.since >= PROBLEM_GRACE_PERIOD {
            ongoing.is_reported = true;
            output::note(format_args!("still waiting: {}", problem.failure.message));
        }
        Ok(())
    }
}

impl Drop for Watch {
    fn drop(&mut self) {
        // It may have ended already.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
