//! The startup output: banner, routes, addresses and warnings about settings.

use std::io::{self, IsTerminal, Write};
use std::net::{IpAddr, SocketAddr};
use std::time::Instant;

use tracing::Level;

use super::unused::{self, Usage};
use super::{banner, routes};
use crate::Config;
use crate::config::{self, LogFormat, notice};
use crate::manage::{Access, CLOSED, Endpoints, PREFIX};
use crate::server::services::Services;

/// A server that is about to serve.
pub(crate) struct Announcement<'a> {
    pub(crate) config: &'a Config,
    pub(crate) services: &'a Services,
    pub(crate) endpoints: Option<&'a Endpoints>,
    pub(crate) usage: Usage,
    pub(crate) scheme: &'static str,
    pub(crate) addresses: Vec<SocketAddr>,
    pub(crate) manage_address: Option<SocketAddr>,
    pub(crate) gossip_address: Option<SocketAddr>,
}

impl Announcement<'_> {
    /// Writes the startup output. The startup began at `start`.
    pub(crate) fn write(&self, start: Instant) {
        let config = self.config;
        if config.banner {
            self.write_banner();
        }
        self.log_addresses();

        let value_warnings = config::value_warnings(config);
        for warning in value_warnings.chain(unused::warnings(config, self.usage)) {
            tracing::warn!("{warning}");
        }
        self.warn_of_passed_sockets();
        self.warn_of_capped_limits();
        self.advise_on_management();
        self.advise_on_loopback();

        let names = self.services.names();
        tracing::info!("{names} started in {:.1?}", start.elapsed());
    }

    /// Says how to enable the management pages, or warns if they need a password.
    fn advise_on_management(&self) {
        let config = self.config;
        let root = &config.route_root_path;
        match self.endpoints.and_then(|endpoints| endpoints.pages.as_ref()) {
            None => tracing::info!(
                "set GDD_MANAGE_ENABLE=on for the documentation page {root}{PREFIX}doc and metrics"
            ),
            Some(pages) if pages.access == Access::Closed => tracing::warn!("{CLOSED}"),
            Some(_) => {}
        }
    }

    /// Says how to reach a server that listens on loopback by default.
    fn advise_on_loopback(&self) {
        let is_on_loopback = self.addresses.iter().all(|address| address.ip().is_loopback());
        if !self.config.is_local_only() || !is_on_loopback {
            return;
        }
        let cure = "set GDD_HOST=0.0.0.0 for other machines and for containers";
        if self.usage.is_announced {
            tracing::warn!("a debug build registers a loopback address; {cure}");
        } else {
            tracing::info!("a debug build answers only this machine; {cure}");
        }
    }

    /// Prints the banner and the route table. A JSON log gets one line per route instead.
    fn write_banner(&self) {
        let Config { route_root_path: root, banner_text, log_format, .. } = self.config;
        let rows = routes::rows(self.services, self.endpoints, self.usage.has_fallback, root);
        if *log_format == LogFormat::Json {
            tracing::info!("{banner_text}");
            for [name, method, path, access] in rows {
                tracing::info!(%name, %method, %path, %access, "route");
            }
        } else {
            let mut out = io::stdout();
            let text = banner::banner(banner_text, out.is_terminal()) + &banner::table(&rows);
            // A closed standard output is no reason not to serve.
            let _ = out.write_all(text.as_bytes());
        }
    }

    /// Logs the addresses. A port that the system picked is reported at every log level.
    fn log_addresses(&self) {
        let config = self.config;
        for address in &self.addresses {
            self.log_address("listening on", *address, config.port == 0);
        }
        if let Some(address) = self.manage_address {
            self.log_address(&format!("{PREFIX} is on"), address, config.manage_port == Some(0));
        }

        let node_logs_address = !config.mem_log_disable
            && tracing::enabled!(target: doudou_cluster::TARGET, Level::INFO);
        if let Some(address) = self.gossip_address
            && config.mem_port == 0
            && !node_logs_address
        {
            notice(format_args!("gossip address is {address}"));
        }
    }

    /// Logs `what` and the URL of an address. `is_picked` says that the system chose its port.
    fn log_address(&self, what: &str, address: SocketAddr, is_picked: bool) {
        let scheme = self.scheme;
        let root = &self.config.route_root_path;
        let url = if address.ip().is_unspecified() {
            format!("{scheme}://localhost:{}{root} and all other addresses", address.port())
        } else {
            format!("{scheme}://{address}{root}")
        };
        if is_picked && !tracing::enabled!(Level::INFO) {
            notice(format_args!("{what} {url}"));
        } else {
            tracing::info!("{what} {url}");
        }
    }

    fn warn_of_capped_limits(&self) {
        for route in self.services.routes() {
            let limit = route.annotation("#[limit]").and_then(|bytes| bytes.parse::<u64>().ok());
            if let Some(limit) = limit
                && limit > self.config.body_limit
            {
                tracing::warn!(
                    "`{}` has a `#[limit]` of {limit} bytes, but GDD_BODY_LIMIT refuses a body of \
                     more than {}; raise that setting",
                    route.name,
                    self.config.body_limit
                );
            }
        }
    }

    /// Warns if the actual addresses differ from the settings.
    fn warn_of_passed_sockets(&self) {
        let Config { host, port, manage_port, .. } = self.config;
        // Port 0 asks for any port.
        let differs = |port: u16, address: SocketAddr| port != 0 && port != address.port();

        let is_host_replaced = match host.parse::<IpAddr>() {
            Ok(ip) => self.addresses.iter().all(|address| address.ip() != ip),
            Err(_) => false,
        };
        let is_port_replaced = *port != Config::default().port
            && self.addresses.iter().all(|address| differs(*port, *address));
        let is_manage_port_replaced = match (*manage_port, self.manage_address) {
            (Some(port), Some(address)) => differs(port, address),
            _ => false,
        };

        for (name, is_replaced) in [
            ("GDD_HOST", is_host_replaced),
            ("GDD_PORT", is_port_replaced),
            ("GDD_MANAGE_PORT", is_manage_port_replaced),
        ] {
            if is_replaced {
                tracing::warn!("{name} has no effect: LISTEN_FDS passes a socket");
            }
        }
    }
}
