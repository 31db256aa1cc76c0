//! The public address under `doudou run --all`. It is for development, and listens only on loopback.

mod folder;
mod proxy;

use std::env::consts::{FAMILY, OS};
use std::io;
use std::net::TcpListener;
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
    /// The proxy, once a method is exposed.
    server: Option<Server>,
}

struct Server {
    /// Dropping the runtime closes the port.
    _runtime: Runtime,
    port: u16,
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
        // With `--port 0`, the public address takes a free port too.
        let default_port = if self.arguments.port == Some(0) { 0 } else { gateway::PORT };
        let public_port = self.arguments.front.public_port.unwrap_or(default_port);
        let listener = port::listen("127.0.0.1", public_port)
            .map_err(|failure| failure.help("choose another public address with --public-port"))?;
        self.server = Some(self.start_proxy(listener).context("can't open the public address")?);
        Ok(())
    }

    /// Serves the public address on a thread of its own.
    fn start_proxy(&self, listener: TcpListener) -> io::Result<Server> {
        let port = listener.local_addr()?.port();
        let runtime = Builder::new_multi_thread().worker_threads(1).enable_all().build()?;
        listener.set_nonblocking(true)?;
        let listener = runtime.block_on(async { tokio::net::TcpListener::from_std(listener) })?;
        runtime.spawn(proxy::serve(listener, self.routing.subscribe()));
        Ok(Server { _runtime: runtime, port })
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
        // `--features` also takes `PACKAGE/FEATURE`.
        let prefix = format!("{}/", package.name);
        let named = self.arguments.features.iter().flat_map(|list| list.split([',', ' ']));
        let features = package.features_with(named.map(|name| name.trim_start_matches(&prefix)));

        let mut options = gateway::target(FAMILY, OS);
        options.extend(features.into_iter().map(|feature| format!("feature = {feature:?}")));
        if !self.arguments.release {
            options.push("debug_assertions".to_owned());
        }
        options
    }

    /// Sends further requests to the processes that run now.
    pub(super) fn publish(&self, services: &[Service<'_>]) {
        let Some(Server { port, .. }) = self.server else { return };
        let mut targets = Vec::new();
        for route in &self.table.routes {
            let pattern = format!("^{}$", route.path.regex(Escapes::Kept));
            let Ok(path) = Regex::new(&pattern) else { continue };
            let replicas = services
                .iter()
                .filter(|service| service.package.name == route.package && service.is_running())
                .map(Service::address)
                .collect();
            targets.push(Target { route: route.clone(), path, replicas, turn: 0.into() });
        }

        let routing = Routing { targets, web: self.web.clone(), page: self.page.clone() };
        let is_first_start = self.routing.send_replace(Some(Arc::new(routing))).is_none();
        if is_first_start {
            output::status(format!("public address: http://localhost:{port}"));
            output::status(format!("its documentation: http://localhost:{port}{DOCUMENTATION}"));
        }
    }
}

/// Parses the value of `--web`: a folder, or a server whose port no service has.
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
