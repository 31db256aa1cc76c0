//! `doudou run`: builds services, runs them, and replaces them when files change.
//!
//! One thread does the work in sequence. Every wait polls, so that a signal can end it.

mod build;
mod cluster;
mod front;
mod inputs;
#[cfg_attr(unix, path = "unix.rs")]
#[cfg_attr(not(unix), path = "windows.rs")]
mod platform;
mod process;
mod service;
mod signals;
mod stamp;
mod watch;

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::thread::sleep;
use std::time::{Duration, Instant, SystemTime};

use crate::arguments::Run;
use crate::outcome::{Failure, Outcome, Result, failure};
use crate::project::{Package, Workspace};
use crate::{files, output};
use cluster::Cluster;
use front::Front;
use service::Service;
use signals::POLL_INTERVAL;
use watch::Watcher;

/// Pause between two checks whether a service has ended, if no files are watched.
const EXIT_POLL_INTERVAL: Duration = Duration::from_millis(200);

struct Session<'a> {
    arguments: &'a Run,
    workspace: &'a Workspace,
    services: Vec<Service<'a>>,
    /// The cluster that the services join. `None` without `--all`.
    cluster: Option<Cluster>,
    front: Front<'a>,
    watcher: Watcher,
}

/// The end of a session.
enum End {
    Stopped,
    /// The manifests now describe other services, which need a new session.
    Outdated,
}

pub(crate) fn run(arguments: &Run) -> Result<Outcome> {
    signals::install()?;
    while let End::Outdated = run_session(arguments)? {}
    Ok(Outcome::Done)
}

fn select<'a>(workspace: &'a Workspace, arguments: &Run) -> Result<Vec<&'a Package>> {
    let packages = if arguments.all {
        workspace.services().collect()
    } else {
        vec![workspace.select(&arguments.selection)?]
    };
    if packages.is_empty() {
        return Err(failure!("the workspace has no service").help("create one: doudou new NAME"));
    }
    Ok(packages)
}

fn run_session(arguments: &Run) -> Result<End> {
    let workspace = &Workspace::load()?;
    let packages = select(workspace, arguments)?;
    let services = Service::bind_all(&packages, arguments, &workspace.target_directory)?;
    let mut session = Session {
        arguments,
        workspace,
        watcher: Watcher::new(workspace, &packages),
        front: Front::new(workspace, arguments, &services)?,
        services,
        cluster: arguments.all.then(Cluster::new),
    };
    let result =
        if arguments.once { session.once().map(|()| End::Stopped) } else { Ok(session.watch()) };
    process::stop(session.services.iter_mut().filter_map(Service::take_process).collect());
    output::status("stopped");
    // A signal also ends builds and starts. Those are not failures.
    if signals::stopping() { Ok(End::Stopped) } else { result }
}

impl Session<'_> {
    /// Builds and starts the services, and waits until one ends or a signal arrives.
    fn once(&mut self) -> Result<()> {
        self.build()?;
        self.front.read()?;
        self.start_outdated(|failure, _| Err(failure))?;
        self.announce_pages();
        while !signals::stopping() {
            for service in &mut self.services {
                match service.exited() {
                    Some(status) if status.success() => return Ok(()),
                    Some(status) => return Err(failure!("{} ended ({status})", service.name())),
                    None => {}
                }
            }
            sleep(EXIT_POLL_INTERVAL);
        }
        Ok(())
    }

    /// Runs the services, and replaces them after each change until the session ends.
    fn watch(&mut self) -> End {
        self.update(true);
        if !signals::stopping() {
            output::status("watching for changes; Ctrl-C stops");
        }
        while !signals::stopping() {
            self.report_exits();
            let began = Instant::now();
            let Some(changed) = self.watcher.changes() else {
                sleep(watch::pause_after(began.elapsed()));
                continue;
            };
            if changed.iter().any(|path| path.ends_with("Cargo.toml")) && self.is_outdated() {
                output::status("the services or their manifests changed, starting again");
                return End::Outdated;
            }
            self.react(&changed);
        }
        End::Stopped
    }

    /// Reports the services that have ended by themselves, and stops routing requests to them.
    fn report_exits(&mut self) {
        for index in 0..self.services.len() {
            if let Some(status) = self.services[index].exited() {
                self.front.publish(&self.services);
                let name = self.services[index].name();
                output::alert(format!(
                    "{name} ended ({status}); it starts again at the next change"
                ));
            }
        }
    }

    /// Whether a service was added or removed, or has another version or binary. An invalid
    /// manifest is left to the build, which reports it.
    fn is_outdated(&self) -> bool {
        let Ok(workspace) = Workspace::load() else { return false };
        let Ok(packages) = select(&workspace, self.arguments) else { return false };
        let mut wanted = Vec::new();
        for package in packages {
            let Ok(binary) = package.binary(self.arguments.bin.as_deref()) else { return false };
            wanted.push((&package.id, binary));
        }

        let first_replicas = self.services.iter().filter(|service| service.replica == 1);
        let running: Vec<_> =
            first_replicas.map(|service| (&service.package.id, service.binary)).collect();
        running != wanted
    }

    fn react(&mut self, changed: &BTreeSet<PathBuf>) {
        let needs_build = changed.iter().any(|path| self.watcher.is_build_input(path));
        let mut names = output::list(changed.iter().take(3).map(|path| files::shown(path)));
        if changed.len() > 3 {
            names += &format!(" and {} more", changed.len() - 3);
        }
        let action = if needs_build { "building" } else { "restarting" };
        output::status(format!("{names} changed, {action}"));
        for service in &mut self.services {
            service.outdated |= changed.iter().any(|path| watch::configures(path, service.package));
        }
        self.update(needs_build);
    }

    /// Builds if necessary, and replaces the outdated services. Failures are only reported.
    fn update(&mut self, needs_build: bool) {
        let began = Instant::now();
        let was_running = self.services.iter().any(Service::is_running);
        if (needs_build || !self.services.iter().all(Service::is_built))
            && let Err(failure) = self.build()
        {
            return report_failure(&failure, was_running);
        }
        if let Err(failure) = self.front.read() {
            return report_failure(&failure, was_running);
        }
        if !self.services.iter().any(|service| service.outdated) {
            return output::status("no program changed");
        }

        let reloaded = self.start_outdated(|failure, still_running| {
            report_failure(&failure, still_running);
            Ok(())
        });
        let reloaded = reloaded.unwrap_or_else(|failure| {
            report_failure(&failure, was_running);
            Vec::new()
        });
        self.watcher.forget_changes_of_services();
        if !was_running {
            self.announce_pages();
        } else if !reloaded.is_empty() {
            let seconds = began.elapsed().as_secs_f32();
            output::status(format!("reloaded {} in {seconds:.1} s", reloaded.join(", ")));
        }
    }

    fn build(&mut self) -> Result<()> {
        let targets: Vec<_> =
            self.services.iter().map(|service| (service.package, service.binary)).collect();
        let began = SystemTime::now();
        let build = build::build(&targets, self.arguments, self.workspace)?;
        self.watcher.add(build.inputs, began);
        for (service, executable) in self.services.iter_mut().zip(build.executables?) {
            service.set_executable(&executable, &self.workspace.target_directory)?;
        }
        Ok(())
    }

    /// Starts the outdated services together, because one may call another before it serves.
    /// Returns the names of those that became ready. `failed` gets each failure, and whether an old
    /// process still answers.
    fn start_outdated(
        &mut self,
        failed: impl Fn(Failure, bool) -> Result<()>,
    ) -> Result<Vec<String>> {
        let rings = crate::keys::Rings::of_development(self.workspace)?;
        let outdated: Vec<_> =
            self.services.iter_mut().filter(|service| service.outdated).collect();
        if let Some(cluster) = &mut self.cluster {
            for service in &outdated {
                cluster.reserve(service.name(), service.host())?;
            }
        }
        let start = |service: &mut Service<'_>| service.start(self.cluster.as_ref(), &rings);
        let mut starting: Vec<_> =
            outdated.into_iter().map(|service| (start(service), service)).collect();

        // A start that hangs must not block the edit that repairs it.
        let edited = || !self.arguments.once && self.watcher.has_changes();
        let mut ready = Vec::new();
        while !starting.is_empty() {
            sleep(POLL_INTERVAL);
            for (start, service) in std::mem::take(&mut starting) {
                let name = service.name().to_owned();
                let polled = start.and_then(|mut start| {
                    let is_ready = start.process.is_ready(&name, &edited)?;
                    Ok((start, is_ready))
                });
                match polled {
                    Ok((start, is_ready)) => {
                        if !is_ready {
                            starting.push((Ok(start), service));
                            continue;
                        }
                        service.finish(start);
                        ready.push(name.clone());
                    }
                    Err(failure) => failed(failure, service.is_running())?,
                }
                if let Some(cluster) = &mut self.cluster {
                    cluster.finish(&name, ready.contains(&name));
                }
            }
        }
        self.front.publish(&self.services);
        ready.sort_unstable();
        Ok(ready)
    }

    fn announce_pages(&self) {
        match (self.services.iter().find_map(Service::pages), &self.cluster) {
            (Some(pages), Some(_)) => output::status(format!("cluster: {pages}/registry")),
            (Some(pages), None) => output::status(format!("documentation: {pages}/doc")),
            (None, _) => {}
        }
    }
}

/// Prints the failure of a build or a start. `still_running` says whether an old process answers.
fn report_failure(failure: &Failure, still_running: bool) {
    // A signal also ends builds and starts. Those are not failures.
    if signals::stopping() {
        return;
    }
    output::failure(failure);
    output::alert(if still_running {
        "not reloaded; the old process keeps answering"
    } else {
        "not started; waiting for a change"
    });
}
