//! Server settings: the `GDD_*` variables, their sources and their errors. A service declares its own
//! with [`Settings`](trait@crate::Settings).
//!
#![doc = include_str!("config.md")]

mod dotenv;
mod error;
mod headers;
mod host;
mod network;
mod notice;
pub(crate) mod origin;
#[doc(hidden)]
pub mod own;
mod parse;
mod parsed;
pub(crate) mod process;
mod secret;
mod setting;
#[cfg(test)]
mod tests;
mod unknown;
mod variables;

use std::env::{self, VarError};
use std::fmt;
use std::path::PathBuf;
use std::time::Duration;

pub(crate) use dotenv::log_files;
pub use dotenv::{try_var, var};
pub use error::{ConfigError, WrongValue};
pub(crate) use host::host_name;
pub use network::{Network, NetworkError};
pub(crate) use notice::{NOTICE, json_line, notice};
pub(crate) use parse::{duration, secret_keys};
pub use secret::Secret;
pub(crate) use secret::unless_secret;
pub(crate) use setting::{
    Origin, Setting, all_settings, changed_variables, override_warnings, settings, value_warnings,
};
use tracing::Level;
pub(crate) use unknown::misspelled_variables;
pub use unknown::{UnknownVariable, unknown_variables};
pub use variables::{VARIABLES, Variable};

pub use crate::path::{RootPath, RootPathError};
use doudou_cluster::{EtcdFormat, OnConflict};

/// The settings of a server.
///
/// [`Config::from_env`] reads them from the environment. A program can also set the fields:
///
/// ```
/// let config = doudou_rt::Config { port: 0, ..Default::default() };
/// assert_eq!(config.host, "");
/// ```
///
/// A timeout of zero is disabled, except for `grace_timeout` and `ready_timeout`, which then expire
/// immediately.
///
/// Every `GDD_*` variable has a field. [`Config::default`] reads none of them, so write
/// `..Config::from_env()?` in a program that is deployed.
#[derive(Clone, PartialEq)]
pub struct Config {
    /// `GDD_ENV`: profile name; with `prod`, `.env.prod.local` and `.env.prod` are read too.
    /// Default: unset.
    pub env: String,
    /// `GDD_MODE`: `mono` runs standalone, `micro` joins a cluster. Default: `mono`.
    pub mode: Mode,
    /// `GDD_SERVICE_NAME`: name of the service on the management pages; clients find it under this
    /// name and also under the names of its traits. Default: unset.
    pub service_name: String,
    /// `GDD_REGISTER_AS`: the only name under which clients find the service, of at most 255 ASCII
    /// letters, digits, `-`, `_` and `.`. It replaces the names of the traits and `service_name`;
    /// an empty name keeps them. Default: unset.
    pub register_as: Option<String>,
    /// `GDD_BANNER`: prints a banner and the routes at startup. Default: `on`.
    pub banner: bool,
    /// `GDD_BANNER_TEXT`: text of the banner. Default: `doudou`.
    pub banner_text: String,
    /// `GDD_LOG_LEVEL`: minimum level that is logged; `panic` and `fatal` mean `error`; `RUST_LOG`
    /// overrides it. `disabled` is stored as `error`, and turns the log off if [`var`] finds it.
    /// Default: `info`.
    pub log_level: Level,
    /// `GDD_LOG_FORMAT`: format of log lines. Default: `text`.
    pub log_format: LogFormat,
    /// `GDD_LOG_PATH`: directory for `app.log`, a copy of the log; created if missing; empty writes
    /// no file. Default: unset.
    pub log_path: PathBuf,
    /// `GDD_LOG_REDACT`: names of headers, parameters and body fields whose values are hidden in
    /// logs; credentials declared with `#[security]` are always hidden. Default: common names such
    /// as `authorization` and `password`. The server warns at startup if one of them is missing.
    pub log_redact: Vec<String>,
    /// `GDD_LOG_BODIES`: fraction of requests whose bodies are logged at level debug, up to 4 KiB
    /// each. Default: `0`.
    pub log_bodies: f64,
    /// `GDD_ACCESS_LOG`: logs one line per request at level info, with route, status, duration and
    /// size. Default: `off`.
    pub access_log: bool,
    /// `GDD_HOST`: address to listen on; empty means all interfaces, but loopback for a debug
    /// build in development. Default: unset.
    pub host: String,
    /// `GDD_PORT`: port to listen on; 0 or an empty value picks a free port and logs it. Default:
    /// `6060`.
    pub port: u16,
    /// `GDD_ROUTE_ROOT_PATH`: prefix of all paths, including `/go-doudou/`; with `/api`, the route
    /// `/users` is served at `/api/users`. Default: unset.
    pub route_root_path: RootPath,
    /// `GDD_TRUSTED_PROXIES`: proxies whose `Forwarded` and `X-Forwarded-For` headers are trusted.
    /// Default: unset.
    pub trusted_proxies: Vec<Network>,
    /// `GDD_PROPAGATE_HEADERS`: headers of a request that its calls
    /// [pass on](crate::Server::propagate_headers). Startup fails for a credential. Default: unset.
    pub propagate_headers: Vec<String>,
    /// `GDD_CORS_ORIGINS`: [origins](crate::Server::cors_origins) whose pages may call the service
    /// from a browser, such as `https://app.example.org`; `*` alone allows all. Default: unset.
    pub cors_origins: Vec<String>,
    /// `GDD_CORS_CREDENTIALS`: lets those origins send cookies. Startup then fails unless they are
    /// listed by name. Default: `off`.
    pub cors_credentials: bool,
    /// `GDD_MCP_URL`: public URL of the tools, without a query; lets MCP clients sign in at
    /// `JWT_PROVIDER`, and must be in `JWT_AUDIENCE`. Default: unset.
    pub mcp_url: String,
    /// `GDD_MCP_LIMIT`: maximum size of an MCP message and of a tool's result, in bytes; at least
    /// 1 KiB. Default: `1MiB`.
    pub mcp_limit: u64,
    /// `GDD_TLS_CERT`: PEM file with the certificate chain; enables HTTPS together with
    /// `GDD_TLS_KEY`; SIGHUP reloads both. Default: unset.
    pub tls_cert: PathBuf,
    /// `GDD_TLS_KEY`: PEM file with the private key of the first certificate. Default: unset.
    pub tls_key: PathBuf,
    /// `GDD_READY_TIMEOUT`: timeout of each readiness check; the default is below the 1 s probe
    /// timeout of Kubernetes. Default: `900ms`.
    pub ready_timeout: Duration,
    /// `GDD_SHUTDOWN_DELAY`: time during which a stopping server fails readiness but still accepts
    /// connections. Default: `0s`.
    pub shutdown_delay: Duration,
    /// `GDD_GRACE_TIMEOUT`: maximum time for open requests to finish at shutdown; 0 does not
    /// wait. Default: `15s`.
    pub grace_timeout: Duration,
    /// `GDD_JOB_LEASE`: time after which the running jobs of a silent process are taken over, from
    /// 1 s to 24 h. Default: `30s`.
    pub job_lease: Duration,
    /// `GDD_READ_TIMEOUT`: maximum time for a request head, and maximum pause in its body; 0
    /// disables it. Default: `15s`.
    pub read_timeout: Duration,
    /// `GDD_WRITE_TIMEOUT`: maximum time in which a client reads nothing of a response; 0 disables
    /// it. Default: `15s`.
    pub write_timeout: Duration,
    /// `GDD_IDLE_TIMEOUT`: maximum idle time before a connection is closed; 0 disables it. Default:
    /// `60s`.
    pub idle_timeout: Duration,
    /// `GDD_BODY_LIMIT`: maximum size of a request body, in bytes. Default: `10MiB`.
    pub body_limit: u64,
    /// `GDD_HEADER_LIMIT`: maximum size of a request head, in bytes;
    /// more than 100 HTTP/1 headers need a value above the default. Default: `64KiB`.
    pub header_limit: u64,
    /// `GDD_MAX_CONNECTIONS`: maximum number of open connections; further ones wait in the backlog;
    /// 0 is unlimited. Default: `0`.
    pub max_connections: u32,
    /// `GDD_HTTP2_STREAMS`: maximum number of open requests and streams on one HTTP/2 connection;
    /// at least 1. Default: `4096`.
    pub http2_streams: u32,
    /// `GDD_LOAD_SHEDDING`: refuses the excess of a lasting [overload](crate::overload) with a 503.
    /// Default: `off`.
    pub load_shedding: bool,
    /// `GDD_MANAGE_ENABLE`: serves the management pages and metrics under `/go-doudou/`.
    /// Default: `off`.
    pub manage_enable: bool,
    /// `GDD_HEALTH_ENABLE`: serves the health checks under `/go-doudou/health/`, with or without
    /// the management pages. Default: `on`.
    pub health_enable: bool,
    /// `GDD_READY_PATH`: [second path](crate::Server::ready_path) of the readiness check, such as
    /// `/actuator/health`; empty adds none. Default: unset.
    pub ready_path: String,
    /// `GDD_MANAGE_USER`: user name for `/go-doudou/`; requires `GDD_MANAGE_PASS`. Default: unset.
    pub manage_user: String,
    /// `GDD_MANAGE_PASS`: password for `/go-doudou/`; without one, only this machine is served,
    /// and only in development or on `GDD_MANAGE_PORT`. Default: unset.
    pub manage_pass: Secret,
    /// `GDD_MANAGE_PORT`: separate port for `/go-doudou/`; 0 picks a free port and logs it; unset
    /// uses the service's port. Default: unset.
    pub manage_port: Option<u16>,
    /// `GDD_METRICS_BUCKETS`: upper bounds of the response time histogram, in seconds. Default:
    /// `0.005,0.01,0.025,0.05,0.1,0.25,0.5,1,2.5,5,10`.
    pub metrics_buckets: Vec<f64>,
    /// `GDD_RECORD`: [records](crate::Server::record) the last requests and jobs. `None` is `auto`:
    /// [`Server::run`](crate::Server::run) then records in development with `manage_enable`.
    /// Default: `auto`.
    pub record: Option<bool>,
    /// `GDD_RECORD_LIMIT`: memory for recorded requests and jobs, in bytes; at least 1 MiB.
    /// Default: `8MiB`.
    pub record_limit: u64,
    /// `GDD_WEIGHT`: load balancing weight of this node; with 0 it gets requests only if all
    /// weights are 0, unless `GDD_MEM_WEIGHT_INTERVAL` is set. Default: `1`.
    pub weight: u32,
    /// `GDD_PUBLISHED_PORTS`: ports that the node registers instead of those on which it listens,
    /// written as for `docker run -p`: `8081:6060,7001:7946`. Default: unset.
    pub published_ports: String,
    /// `GDD_PREFER_ZONE`: makes the clients of this process prefer the nodes in `mem_zone`, unless
    /// they name a zone. It applies once a server has bound or a node has joined with this field
    /// set. A client that was built before follows the two variables until its list of nodes next
    /// changes. Default: unset, which is `off`.
    pub prefer_zone: Option<bool>,
    /// `GDD_MEM_SEED`: nodes to contact in order to join the cluster, on port 56199 by default;
    /// with none, this node waits to be contacted. Default: unset.
    pub mem_seed: Vec<String>,
    /// `GDD_MEM_NAME`: unique name of this node; empty uses the host name, followed by the port if
    /// another node has that name. Default: unset.
    pub mem_name: String,
    /// `GDD_MEM_HOST`: address advertised to nodes and clients; a suffix is appended to the host
    /// name, and names are resolved every minute; empty uses the listening address, or else the one
    /// that leads to the seeds. Default: unset.
    pub mem_host: String,
    /// `GDD_MEM_PORT`: UDP and TCP port for gossip; 0 or an empty value picks a free port,
    /// preferring 56199 where peers expect it. Default: `0`.
    pub mem_port: u16,
    /// `GDD_MEM_CLUSTER`: cluster name; packets from other clusters are dropped. Default: unset.
    pub mem_cluster: String,
    /// `GDD_MEM_SECRET_KEY`: gossip encryption keys; the first encrypts and all decrypt, so keys
    /// can be rotated node by node; `none` among them stands for no encryption. Outside
    /// development, a node that listens beyond loopback needs one. Default: unset.
    pub mem_secret_key: Secret,
    /// `GDD_MEM_UNENCRYPTED`: lets a node start without `GDD_MEM_SECRET_KEY`, in a network whose
    /// hosts are all trusted. Default: `off`.
    pub mem_unencrypted: bool,
    /// `GDD_MEM_CIDRS_ALLOWED`: networks from which gossip is accepted; empty allows all. Default:
    /// unset.
    pub mem_cidrs_allowed: Vec<Network>,
    /// `GDD_MEM_ZONE`: zone of this node, for clients that prefer their own zone. Default: unset.
    pub mem_zone: String,
    /// `GDD_MEM_WEIGHT`: older name of `GDD_WEIGHT`; takes precedence if both are set. Default:
    /// unset.
    pub mem_weight: Option<u32>,
    /// `GDD_MEM_WEIGHT_INTERVAL`: interval at which a node with weight 0 derives a weight of 1 to
    /// 100 from its load; 0 disables it. Default: `0s`.
    pub mem_weight_interval: Duration,
    /// `GDD_MEM_ON_CONFLICT`: action if the node name is taken: `fail` keeps retrying, `suffix`
    /// appends a suffix. Without `mem_name`, `fail` applies only if [`var`] finds it. Default:
    /// `fail`.
    pub mem_on_conflict: OnConflict,
    /// `GDD_MEM_JOIN_WAIT`: maximum time for which readiness fails while the node has not joined
    /// another node, or is not [registered](crate::Server::announce) yet. Zero means unset, unless
    /// [`var`] finds it. Default: 30 s for a registration and for a node that has a seed other
    /// than itself and finds a callee only through its seeds, and otherwise no time.
    pub mem_join_wait: Duration,
    /// `GDD_MEM_DRAIN`: time during which a stopping node keeps serving after announcing that it
    /// drains; a longer `GDD_SHUTDOWN_DELAY` extends it. Default: `1s`.
    pub mem_drain: Duration,
    /// `GDD_MEM_PROFILE`: preset for the timings that are not set; `wan` has go-doudou's, which
    /// give a silent node at least 30 s to recover instead of 4 s. Default: `lan`.
    pub mem_profile: MemProfile,
    /// `GDD_MEM_DEAD_TIMEOUT`: time for which a dead node stays listed. Default: `30s`.
    pub mem_dead_timeout: Duration,
    /// `GDD_MEM_SYNC_INTERVAL`: interval of the full state sync between nodes; 0 disables it.
    /// Default: `5s`.
    pub mem_sync_interval: Duration,
    /// `GDD_MEM_RECLAIM_TIMEOUT`: time to wait for a reply from the holder of this node's name
    /// before taking it over; 0 waits until the holder is declared dead. Default: `3s`.
    pub mem_reclaim_timeout: Duration,
    /// `GDD_MEM_PROBE_INTERVAL`: interval between failure detection probes; `lan` 1s, `wan` 5s.
    /// Default: unset.
    pub mem_probe_interval: Option<Duration>,
    /// `GDD_MEM_PROBE_TIMEOUT`: timeout of a direct probe, after which other nodes probe the target
    /// indirectly; `lan` 500ms, `wan` 3s. Default: unset.
    pub mem_probe_timeout: Option<Duration>,
    /// `GDD_MEM_SUSPICION_MULT`: suspicion multiplier: among n nodes, a node is declared dead
    /// multiplier × max(1, log10 n) probe intervals after an unanswered probe; `lan` 4, `wan` 6.
    /// Default: unset.
    pub mem_suspicion_mult: Option<u32>,
    /// `GDD_MEM_RETRANSMIT_MULT`: retransmit multiplier: among n nodes, an update is sent
    /// multiplier × ⌈log10(5(n − 1))⌉ times. Default: `4`.
    pub mem_retransmit_mult: u32,
    /// `GDD_MEM_GOSSIP_NODES`: number of nodes contacted per gossip round; `lan` 3, `wan` 4.
    /// Default: unset.
    pub mem_gossip_nodes: Option<u32>,
    /// `GDD_MEM_GOSSIP_INTERVAL`: interval between gossip rounds; `lan` 200ms, `wan` 500ms.
    /// Default: unset.
    pub mem_gossip_interval: Option<Duration>,
    /// `GDD_MEM_INDIRECT_CHECKS`: number of nodes that probe a target indirectly after a direct
    /// probe fails. Default: `3`.
    pub mem_indirect_checks: u32,
    /// `GDD_MEM_TCP_TIMEOUT`: timeout of a TCP exchange between nodes; `lan` 10s, `wan` 30s.
    /// Default: unset.
    pub mem_tcp_timeout: Option<Duration>,
    /// `GDD_MEM_UDP_BUFFER`: maximum datagram size in bytes, the same on all nodes; the default
    /// fits the minimum IPv6 MTU. Default: `1232`.
    pub mem_udp_buffer: u64,
    /// `GDD_MEM_MAX_MEMBERS`: maximum number of members; further ones are rejected. Default:
    /// `10000`.
    pub mem_max_members: u32,
    /// `GDD_MEM_SNAPSHOT`: file that stores the known members, which serve as additional seeds
    /// after a restart. Default: unset.
    pub mem_snapshot: PathBuf,
    /// `GDD_MEM_LOG_DISABLE`: limits the cluster's log to warnings and errors. Default: `off`.
    pub mem_log_disable: bool,
    /// `GDD_ETCD_ENDPOINTS`: etcd endpoints for `Etcd::from_config`, on port 2379 by default.
    /// Default: unset.
    pub etcd_endpoints: Vec<String>,
    /// `GDD_ETCD_USER`: etcd user name. Default: unset.
    pub etcd_user: String,
    /// `GDD_ETCD_PASS`: etcd password. Default: unset.
    pub etcd_pass: Secret,
    /// `GDD_ETCD_LEASE`: time to live of a node's registration in etcd, in whole seconds. Default:
    /// `5s`.
    pub etcd_lease: Duration,
    /// `GDD_ETCD_FORMAT`: layout of the keys and values in etcd, for `Etcd::from_config`. Default:
    /// `doudou`.
    pub etcd_format: EtcdFormat,
    /// `GDD_OUTPUT`: directory in which clients save downloads; empty means the working directory.
    /// Once a server has started with this field, [`Download::save`](crate::Download::save) uses it
    /// unless the variable is set. Default: unset.
    pub output: PathBuf,
}

impl fmt::Debug for Config {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut fields = f.debug_struct("Config");
        for variable in VARIABLES {
            let (name, value) = (variable.field)(self);
            let is_secret =
                (variable.show)(self).is_none_or(|text| secret::may_hold_a_secret(&text));
            fields.field(name, if is_secret { &"…" } else { value });
        }
        fields.finish()
    }
}

impl Config {
    /// Reads the settings from the process environment and from `.env` files.
    ///
    /// The process environment takes precedence, then `.env.{GDD_ENV}.local`, `.env.local` (except
    /// for the profile `test`), `.env.{GDD_ENV}` and `.env`. The files come from the first
    /// directory that has any: the working directory, the package directory (when started by
    /// cargo), or the parent of the working directory. An empty value counts as unset, but an empty
    /// `GDD_PORT` or `GDD_MEM_PORT` picks a free port.
    ///
    /// [`unknown_variables`] reports misspelled `GDD_*` names.
    ///
    /// # Errors
    ///
    /// Fails if a file cannot be read or parsed, or with a list of all invalid values.
    pub fn from_env() -> Result<Self, ConfigError> {
        let files = dotenv::load()?;
        let not_utf8 =
            |variable: &&Variable| matches!(env::var(variable.name), Err(VarError::NotUnicode(_)));
        if let Some(Variable { name, .. }) = VARIABLES.iter().find(not_utf8) {
            let wrong = WrongValue { name, value: "…".to_owned(), accepts: "encoded as UTF-8" };
            return Err(ConfigError::Values(vec![wrong]));
        }
        Self::from_lookup(|name| files.var(name))
    }

    /// Reads the settings through a function that returns the value of a variable.
    ///
    /// # Errors
    ///
    /// Fails with a list of all invalid values.
    pub fn from_lookup(look_up: impl Fn(&str) -> Option<String>) -> Result<Self, ConfigError> {
        let mut config = Self::default();
        let mut wrong = Vec::new();
        for variable in VARIABLES {
            let Some(value) = look_up(variable.name) else { continue };
            if value.is_empty() && !variable.empty_is_a_value {
                continue;
            }
            if (variable.set)(&mut config, variable.trim(&value)).is_none() {
                wrong.push(WrongValue::new(variable, value));
            }
        }
        if wrong.is_empty() { Ok(config) } else { Err(ConfigError::Values(wrong)) }
    }

    /// Checks the fields that a server can't use with every value, and the rules that involve
    /// several settings.
    pub(crate) fn check(&self) -> Result<(), ConfigError> {
        self.check_fields(|variable| variable.is_checked)?;
        if self.manage_enable
            && !self.manage_user.is_empty()
            && self.manage_pass.expose().is_empty()
        {
            return Err(ConfigError::MissingPassword);
        }
        if self.mode == Mode::Micro && parse::label(&self.service_name).is_none() {
            let wrong = WrongValue::of("GDD_SERVICE_NAME", &self.service_name);
            return Err(ConfigError::Values(vec![wrong]));
        }
        Ok(())
    }

    /// Validates the cluster fields, which a program may have set without parsing them.
    pub(crate) fn check_cluster(&self) -> Result<(), ConfigError> {
        self.check_fields(|variable| variable.is_of_cluster() || variable.name == "GDD_REGISTER_AS")
    }

    /// Fails with a list of the selected fields whose values their variables would refuse.
    fn check_fields(&self, is_selected: fn(&Variable) -> bool) -> Result<(), ConfigError> {
        let mut wrong = Vec::new();
        for variable in VARIABLES.iter().filter(|variable| is_selected(variable)) {
            // Only a secret isn't shown, and the key is the only secret among these variables.
            let shown = (variable.show)(self);
            let value = shown.unwrap_or_else(|| self.mem_secret_key.expose().to_owned());
            if (variable.set)(&mut self.clone(), &value).is_none() {
                wrong.push(WrongValue::new(variable, value));
            }
        }
        if wrong.is_empty() { Ok(()) } else { Err(ConfigError::Values(wrong)) }
    }

    /// Returns the only name under which clients find the service, if it has one.
    pub(crate) fn only_name(&self) -> Option<&str> {
        self.register_as.as_deref().filter(|name| !name.is_empty())
    }

    /// The variables with their accepted forms, defaults and meanings, as a Markdown table.
    #[must_use]
    pub fn help() -> String {
        variables::table()
    }
}

/// Whether a service runs standalone or in a cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Mode {
    /// Runs standalone, without joining a cluster.
    #[default]
    Mono,
    /// Joins a cluster as a node.
    Micro,
}

/// A preset of gossip timings.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum MemProfile {
    /// For fast networks. A failure is detected within seconds.
    #[default]
    Lan,
    /// For slow networks, with go-doudou's timings. A failure is detected within a minute or two.
    Wan,
}

/// The format of log lines.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum LogFormat {
    /// Human-readable: time, level, message, fields.
    #[default]
    Text,
    /// One JSON object per line.
    Json,
}
