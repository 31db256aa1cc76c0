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
    /// The workloads that a service's own one replaces, and its releases. All rollouts of its
    /// manifest share them, and the last one to finish completes the release.
    service: Option<Rc<(Live, History)>>,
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
    retried: Instant,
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
        let service = service.map(Rc::new);
        let awaits_secret =
            documents.iter().any(|document| text(&document["kind"]).ends_with("Secret"));
        let workloads = documents.iter().filter(|document| workload::has_rollout(document));
        let rollout = |workload: &Value| Self {
            kubectl: kubectl.of(workload),
            workload: workload.clone(),
            awaits_secret,
            service: service.clone(),
        };
        workloads.map(rollout).collect()
    }

    fn finish(&mut self) -> Result<()> {
        let id = id(&self.workload);
        if self.workload["spec"]["replicas"] == 0 {
            let scale = self.kubectl.advice(&format!("scale {id} --replicas 2"));
            output::warning(format_args!("{id} has no pods; to start some: {scale}"));
        } else {
            output::line(format_args!("{id} is ready"));
        }
        let Some((live, mut history)) = self.service.take().and_then(Rc::into_inner) else {
            return Ok(());
        };
        history.complete()?;
        live.remove_other(&history.kubectl)?;
        history.publish_routes()
    }

    /// Adds the way back to a failure.
    fn explain(&self, mut failure: Failure, way_back: Option<&str>) -> Failure {
        let has_previous = self.service.as_ref().is_some_and(|state| state.1.previous().is_some());
        if let Some(command) = way_back.filter(|_| has_previous) {
            let help = failure.help.get_or_insert_default();
            *help += &format!("\n      `{command}` returns to the last good release");
        }
        failure
    }
}

/// Waits until all workloads are ready. `way_back` is the command that undoes them.
pub(super) fn wait(rollouts: Vec<Rollout>, timeout: &str, way_back: Option<&str>) -> Result<()> {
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
                    return Err(failed.rollout.explain(failure, way_back));
                }
            }
        }
    }
    Ok(())
}

impl Watch {
    fn is_ready(&mut self) -> Result<bool> {
        let Rollout { kubectl, workload, awaits_secret, .. } = &self.rollout;
        match self.child.try_wait().context("can't wait for kubectl")? {
            Some(status) if status.success() => Ok(true),
            Some(_) => Err(pods::diagnose(kubectl, workload).map_or_else(
                || {
                    let id = id(workload);
                    let describe = kubectl.advice(&format!("describe {id}"));
                    failure!("{id} did not become ready").help(describe)
                },
                |problem| problem.failure,
            )),
            None if self.inspected.elapsed() < POD_INSPECTION_INTERVAL => Ok(false),
            None => {
                let problem = pods::diagnose(kubectl, workload);
                self.inspected = Instant::now();
                let Some(problem) =
                    problem.filter(|problem| !(problem.lacks_secret && *awaits_secret))
                else {
                    self.problem = None;
                    return Ok(false);
                };
                self.endure(problem).map(|()| false)
            }
        }
    }

    /// Fails at a problem that won't pass, and reports one that persists.
    fn endure(&mut self, problem: pods::Problem) -> Result<()> {
        let now = self.inspected;
        let outlook = problem.outlook;
        let new = Ongoing {
            outlook,
            since: now,
            retried: now + PROBLEM_GRACE_PERIOD,
            is_reported: false,
        };
        self.problem.take_if(|old| (old.outlook == Outlook::Open) != (outlook == Outlook::Open));
        let ongoing = self.problem.get_or_insert(new);
        if outlook == Outlook::Crowded {
            // The controller doubles its delay after each refusal.
            ongoing.retried = now + (now - ongoing.since) + PROBLEM_GRACE_PERIOD;
        }
        if outlook == Outlook::Lasting || outlook == Outlook::Refused && now >= ongoing.retried {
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
