//! The public address under `doudou run --all`. It is for development, and listens only on loopback.

mod folder;
mod proxy;

use std::env::consts::{FAMILY, OS};
use std::path::PathBuf;
use std::sync::Arc;

use regex::Regex;
use tokio::runtime::{Builder, Runtime};
use tokio::sync::watch;

use super::service::Service;
use crate::arguments::Run;
use crate::gateway::{self, Escapes, Table, proxies};
use crate::outcome::{Context, Result, failure};
use crate::project::{Package, Workspace};
use crate::{files, output, port};
use proxy::{DOCUMENTATION, Routing, Target, Web};

pub(super) struct Front<'a> {
    workspace: &'a Workspace,
    arguments: &'a Run,
    web: Option<Web>,
    table: Table,
    /// The documentation page, or the reason why there is none.
    page: Result<String, String>,
    /// `None` until the first start. Requests wait for it.
    routing: watch::Sender<Option<Arc<Routing>>>,
    /// The proxy and its port, once a method is exposed. Dropping the runtime closes the port.
    server: Option<(Runtime, u16)>,
}

impl<'a> Front<'a> {
    /// Checks the options before the first build.
    pub(super) fn new(
        workspace: &'a Workspace,
        arguments: &'a Run,
        services: &[Service<'_>],
    ) -> Result<Self> {
        let options = &arguments.front;
        let web = options.web.as_deref().map(|text| web(text, services)).transpose()?;
        let is_wanted = web.is_some() || options.public_port.is_some() || options.client.is_some();
        let is_marked = arguments.all && workspace.services().any(gateway::is_marked);
        if is_wanted && !is_marked {
            return Err(gateway::nothing_exposed());
        }
        let routing = watch::Sender::new(None);
        let mut front = Self {
            workspace,
            arguments,
            web,
            table: Table::default(),
            page: Err(String::new()),
            routing,
            server: None,
        };
        if is_marked {
            front.listen()?;
        }
        Ok(front)
    }

    fn listen(&mut self) -> Result<()> {
        let default = self.arguments.port.filter(|port| *port == 0).unwrap_or(gateway::PORT);
        let listener =
            port::listen("127.0.0.1", self.arguments.front.public_port.unwrap_or(default))
                .map_err(|failure| {
                    failure.help("choose another public address with --public-port")
                })?;
        let start = || -> std::io::Result<_> {
            let port = listener.local_addr()?.port();
            let runtime = Builder::new_multi_thread().worker_threads(1).enable_all().build()?;
            listener.set_nonblocking(true)?;
            let listener =
                runtime.block_on(async { tokio::net::TcpListener::from_std(listener) })?;
            runtime.spawn(proxy::serve(listener, self.routing.subscribe()));
            Ok((runtime, port))
        };
        self.server = Some(start().context("can't open the public address")?);
        Ok(())
    }

    /// Reads the routes of a build, and writes the client. [`publish`](Self::publish) applies them.
    pub(super) fn read(&mut self) -> Result<()> {
        if !self.arguments.all {
            return Ok(());
        }
        let table =
            Table::read(self.workspace, |package| Ok((package.settings()?, self.cfg(package))))?;
        if let Some(path) = &self.arguments.front.client {
            files::write(path, &table.api()?.typescript(Some(path)).context("--client")?)?;
        }
        if self.server.is_none() && !table.routes.is_empty() {
            self.listen()?;
        }
        let page = table.document().map(|document| doudou_rt::documentation_page(&document));
        self.page = page.map_err(|failure| failure.message);
        self.table = table;
        Ok(())
    }

    /// Returns the `cfg` options that a package is compiled with.
    fn cfg(&self, package: &Package) -> Vec<String> {
        let own = format!("{}/", package.name);
        let named = self.arguments.features.iter().flat_map(|list| list.split([',', ' ']));
        let features = package.features_with(named.map(|name| name.trim_start_matches(&own)));
        let features = features.into_iter().map(|feature| format!("feature = {feature:?}"));
        let debug = (!self.arguments.release).then(|| "debug_assertions".to_owned());
        gateway::target(FAMILY, OS).into_iter().chain(features).chain(debug).collect()
    }

    /// Sends further requests to the processes that run now.
    pub(super) fn publish(&self, services: &[Service<'_>]) {
        let Some((_, port)) = self.server else { return };
        let targets = self.table.routes.iter().filter_map(|route| {
            let own = services.iter().filter(|service| service.package.name == route.package);
            Some(Target {
                path: Regex::new(&format!("^{}$", route.path.regex(Escapes::Kept))).ok()?,
                route: route.clone(),
                replicas: own
                    .filter(|service| service.is_running())
                    .map(Service::address)
                    .collect(),
                turn: 0.into(),
            })
        });
        let routing =
            Routing { targets: targets.collect(), web: self.web.clone(), page: self.page.clone() };
        if self.routing.send_replace(Some(Arc::new(routing))).is_none() {
            output::status(format!("public address: http://localhost:{port}"));
            output::status(format!("its documentation: http://localhost:{port}{DOCUMENTATION}"));
        }
    }
}

fn web(text: &str, services: &[Service<'_>]) -> Result<Web> {
    if let Some(folder) = PathBuf::from(text).canonicalize().ok().filter(|path| path.is_dir()) {
        return Ok(Web::Folder(folder));
    }
    let address = proxies::address(text)
        .map_err(|help| failure!("--web: `{text}` is neither a folder nor a server").help(help))?;
    let has_port =
        |service: &&Service<'_>| service.address().rsplit(':').next() == address.rsplit(':').next();
    match services.iter().find(has_port) {
        Some(service) => proxies::refuse_as_web(service.name()),
        None => Ok(Web::Server(address)),
    }
}
