//! `doudou run`: builds services, runs them, and replaces them when files change.
//!
//! One thread does the work in sequence. Every wait polls, so that a signal can end it.

mod build;
mod cluster;
#[cfg_attr(unix, path = "unix.rs")]
#[cfg_attr(not(unix), path = "windows.rs")]
mod platform;
mod process;
mod service;
mod signals;
mod watch;

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::thread::sleep;
use std::time::{Duration, Instant};

use crate::arguments::Run;
use crate::outcome::{Outcome, Result, failure};
use crate::project::Workspace;
use crate::{files, output};
use cluster::Cluster;
use service::Service;
use watch::{Watcher, is_settings};

/// Pause between two scans for changed files.
const SCAN_INTERVAL: Duration = Duration::from_millis(200);

struct Session<'a> {
    arguments: &'a Run,
    workspace: &'a Workspace,
    services: Vec<Service<'a>>,
    /// The cluster that the services join. `None` without `--all`.
    cluster: Option<Cluster>,
    watcher: Watcher,
}

pub(crate) fn run(arguments: &Run) -> Result<Outcome> {
    let workspace = &Workspace::load()?;
    let packages = match arguments.all {
        true => workspace.services().collect(),
        false => vec![workspace.select(&arguments.selection)?],
    };
    if packages.is_empty() {
        return Err(failure!("the workspace has no service").help("create one: doudou new NAME"));
    }
    signals::install()?;
    let mut session = Session {
        arguments,
        workspace,
        watcher: Watcher::new(workspace, &packages),
        services: Service::bind_all(&packages, arguments)?,
        cluster: arguments.all.then(Cluster::new),
    };
    let result = if arguments.once { session.once() } else { session.watch() };
    // A signal also ends builds and starts. Those are not failures.
    let result = if signals::stopping() { Ok(Outcome::Done) } else { result };
    process::stop(session.services.iter_mut().filter_map(Service::take_process).collect());
    output::status("stopped");
    result
}

impl Session<'_> {
    fn once(&mut self) -> Result<Outcome> {
        self.build()?;
        for index in 0..self.services.len() {
            self.start(index)?;
        }
        self.announce_pages();
        while !signals::stopping() {
            for service in &mut self.services {
                match service.exited() {
                    Some(status) if status.success() => return Ok(Outcome::Done),
                    Some(status) => return Err(failure!("{} ended ({status})", service.name())),
                    None => {}
                }
            }
            sleep(SCAN_INTERVAL);
        }
        Ok(Outcome::Done)
    }

    fn watch(&mut self) -> Result<Outcome> {
        self.update(true);
        if !signals::stopping() {
            output::status("watching for changes; Ctrl-C stops");
        }
        while !signals::stopping() {
            for service in &mut self.services {
                if let Some(status) = service.exited() {
                    let name = service.name();
                    output::alert(format!(
                        "{name} ended ({status}); it starts again at the next change"
                    ));
                }
            }
            if let Some(changed) = self.watcher.changes() {
                self.react(&changed);
            }
            sleep(SCAN_INTERVAL);
        }
        Ok(Outcome::Done)
    }

    fn react(&mut self, changed: &BTreeSet<PathBuf>) {
        let needs_build = !changed.iter().all(|path| is_settings(path));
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
        let report = |failure, still_running| {
            if !signals::stopping() {
                output::failure(&failure);
                output::alert(match still_running {
                    true => "not reloaded; the old process keeps answering",
                    false => "not started; waiting for a change",
                });
            }
        };
        if (needs_build || !self.services.iter().all(Service::is_built))
            && let Err(failure) = self.build()
        {
            return report(failure, was_running);
        }
        if !self.services.iter().any(|service| service.outdated) {
            return output::status("no program changed");
        }
        let mut reloaded = Vec::new();
        for index in 0..self.services.len() {
            if self.services[index].outdated && !signals::stopping() {
                match self.start(index) {
                    Ok(()) => reloaded.push(self.services[index].name()),
                    Err(failure) => report(failure, self.services[index].is_running()),
                }
            }
        }
        if !was_running {
            self.announce_pages();
        } else if !reloaded.is_empty() {
            let seconds = began.elapsed().as_secs_f32();
            output::status(format!("reloaded {} in {seconds:.1} s", reloaded.join(", ")));
        }
    }

    fn build(&mut self) -> Result<()> {
        let targets: Vec<_> = self.services.iter().map(|it| (it.package, it.binary)).collect();
        for (service, executable) in self.services.iter_mut().zip(build::build(&targets)?) {
            self.watcher.add_inputs_of(&executable);
            service.set_executable(&executable, &self.workspace.target_directory)?;
        }
        Ok(())
    }

    fn start(&mut self, index: usize) -> Result<()> {
        // A start that hangs must not block the edit that repairs it.
        let edited = || !self.arguments.once && self.watcher.has_changes();
        self.services[index].start(self.cluster.as_mut(), &edited)
    }

    fn announce_pages(&self) {
        match (self.services.iter().find_map(Service::pages), &self.cluster) {
            (Some(pages), Some(_)) => output::status(format!("cluster: {pages}/registry")),
            (Some(pages), None) => output::status(format!("documentation: {pages}/doc")),
            (None, _) => {}
        }
    }
}
