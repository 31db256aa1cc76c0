//! Server settings: the `GDD_*` variables, their sources and their errors.

mod dotenv;
mod host;
mod network;
mod notice;
mod parse;
pub(crate) mod process;
mod secret;
mod setting;
mod unknown;
mod variables;

use std::env::{self, VarError};
use std::fmt;
use std::path::PathBuf;
use std::time::Duration;

pub(crate) use dotenv::log_files;
pub use dotenv::{try_var, var};
use doudou_text::dotenv::SYNTAX;
pub(crate) use host::host_name;
pub use network::{Network, NetworkError};
pub(crate) use notice::{NOTICE, json_line, notice};
pub(crate) use parse::{duration, secret_keys};
pub use secret::Secret;
pub(crate) use secret::{hide_url_passwords, looks_like_a_key, unless_secret};
pub(crate) use setting::{Origin, Setting, changed_variables, settings, value_warnings};
use tracing::Level;
pub use unknown::{UnknownVariable, unknown_variables};
pub use variables::{VARIABLES, Variable};

use crate::escape::OneLine;
pub use crate::path::{RootPath, RootPathError};
use doudou_cluster::OnConflict;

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
/// `GDD_HEALTH_ENABLE` and `GDD_ETCD_FORMAT` have no field. They are always read with [`var`].
#[derive(Clone, PartialEq)]
pub struct Config {
    /// `GDD_ENV`: profile name; with `prod`, `.env.prod.local` and `.env.prod` are read too.
    /// Default: unset.
    pub env: String,
    /// `GDD_MODE`: `mono` runs standalone, `micro` joins a cluster. Default: `mono`.
    pub mode: Mode,
    /// `GDD_SERVICE_NAME`: service name advertised to the cluster; empty uses the names of the
    /// served traits. Default: unset.
    pub service_name: String,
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
    /// as `authorization` and `password`.
    pub log_redact: Vec<String>,
    /// `GDD_LOG_BODIES`: fraction of requests whose bodies are logged at level debug, up to 4 KiB
    /// each. Default: `0`.
    pub log_bodies: f64,
    /// `GDD_ACCESS_LOG`: logs one line per request at level info, with route, status, duration and
    /// size. Default: `off`.
    pub access_log: bool,
    /// `GDD_HOST`: address to listen on; empty means all interfaces. Default: unset.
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
    /// `GDD_MANAGE_ENABLE`: serves the management pages and metrics under `/go-doudou/`.
    /// Default: `off`.
    pub manage_enable: bool,
    /// `GDD_MANAGE_USER`: user name for `/go-doudou/`; requires `GDD_MANAGE_PASS`. Default: unset.
    pub manage_user: String,
    /// `GDD_MANAGE_PASS`: password for `/go-doudou/`; without one, only requests from this machine
    /// are served. Default: unset.
    pub manage_pass: Secret,
    /// `GDD_MANAGE_PORT`: separate port for `/go-doudou/`; 0 picks a free port and logs it; unset
    /// uses the service's port. Default: unset.
    pub manage_port: Option<u16>,
    /// `GDD_METRICS_BUCKETS`: upper bounds of the response time histogram, in seconds. Default:
    /// `0.005,0.01,0.025,0.05,0.1,0.25,0.5,1,2.5,5,10`.
    pub metrics_buckets: Vec<f64>,
    /// `GDD_WEIGHT`: load balancing weight of this node; with 0 it gets requests only if all
    /// weights are 0, unless `GDD_MEM_WEIGHT_INTERVAL` is set. Default: `1`.
    pub weight: u32,
    /// `GDD_MEM_SEED`: nodes to contact in order to join the cluster, on port 56199 by default;
    /// with none, this node waits to be contacted. Default: unset.
    pub mem_seed: Vec<String>,
    /// `GDD_MEM_NAME`: unique name of this node; empty uses the host name. Default: unset.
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
    /// can be rotated node by node; empty disables encryption. Default: unset.
    pub mem_secret_key: Secret,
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
    /// appends a suffix. Default: `fail`.
    pub mem_on_conflict: OnConflict,
    /// `GDD_MEM_JOIN_WAIT`: maximum time for which readiness fails while the node has not joined
    /// another node. Default: `0s`.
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
    /// `GDD_OUTPUT`: directory in which clients save downloads; empty means the working directory.
    /// Once a server has started with this field, [`Download::save`](crate::Download::save) uses it
    /// unless the variable is set. Default: unset.
    pub output: PathBuf,
}

/// The headers and query parameters that usually hold secrets.
const REDACTED: [&str; 13] = [
    "authorization",
    "cookie",
    "set-cookie",
    "proxy-authorization",
    "x-api-key",
    "password",
    "token",
    "secret",
    "access_token",
    "refresh_token",
    "id_token",
    "client_secret",
    "api_key",
];

impl Default for Config {
    fn default() -> Self {
        Self {
            env: String::new(),
            mode: Mode::Mono,
            service_name: String::new(),
            banner: true,
            banner_text: "doudou".to_owned(),
            log_level: Level::INFO,
            log_format: LogFormat::Text,
            log_path: PathBuf::new(),
            log_redact: REDACTED.map(str::to_owned).to_vec(),
            log_bodies: 0.0,
            access_log: false,
            host: String::new(),
            port: 6060,
            route_root_path: RootPath::default(),
            trusted_proxies: Vec::new(),
            tls_cert: PathBuf::new(),
            tls_key: PathBuf::new(),
            ready_timeout: Duration::from_millis(900),
            shutdown_delay: Duration::ZERO,
            grace_timeout: Duration::from_secs(15),
            read_timeout: Duration::from_secs(15),
            write_timeout: Duration::from_secs(15),
            idle_timeout: Duration::from_secs(60),
            body_limit: 10 << 20,
            header_limit: 64 << 10,
            max_connections: 0,
            manage_enable: false,
            manage_user: String::new(),
            manage_pass: Secret::default(),
            manage_port: None,
            metrics_buckets: prometheus::DEFAULT_BUCKETS.to_vec(),
            weight: 1,
            mem_seed: Vec::new(),
            mem_name: String::new(),
            mem_host: String::new(),
            mem_port: 0,
            mem_cluster: String::new(),
            mem_secret_key: Secret::default(),
            mem_cidrs_allowed: Vec::new(),
            mem_zone: String::new(),
            mem_weight: None,
            mem_weight_interval: Duration::ZERO,
            mem_on_conflict: OnConflict::Fail,
            mem_join_wait: Duration::ZERO,
            mem_drain: Duration::from_secs(1),
            mem_profile: MemProfile::Lan,
            mem_dead_timeout: Duration::from_secs(30),
            mem_sync_interval: Duration::from_secs(5),
            mem_reclaim_timeout: Duration::from_secs(3),
            mem_probe_interval: None,
            mem_probe_timeout: None,
            mem_suspicion_mult: None,
            mem_retransmit_mult: 4,
            mem_gossip_nodes: None,
            mem_gossip_interval: None,
            mem_indirect_checks: 3,
            mem_tcp_timeout: None,
            mem_udp_buffer: 1232,
            mem_max_members: 10_000,
            mem_snapshot: PathBuf::new(),
            mem_log_disable: false,
            etcd_endpoints: Vec::new(),
            etcd_user: String::new(),
            etcd_pass: Secret::default(),
            etcd_lease: Duration::from_secs(5),
            output: PathBuf::new(),
        }
    }
}

impl fmt::Debug for Config {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut fields = f.debug_struct("Config");
        for variable in VARIABLES {
            let Some((name, value)) = variable.field.map(|field| field(self)) else { continue };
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
        let not_utf8 = |it: &&Variable| matches!(env::var(it.name), Err(VarError::NotUnicode(_)));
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

    /// Checks the rules that involve several settings.
    pub(crate) fn check(&self) -> Result<(), ConfigError> {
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
        let mut wrong = Vec::new();
        for variable in VARIABLES.iter().filter(|variable| variable.is_of_cluster()) {
            let shown = (variable.show)(self);
            let value = shown.unwrap_or_else(|| self.mem_secret_key.expose().to_owned());
            if (variable.set)(&mut self.clone(), &value).is_none() {
                wrong.push(WrongValue::new(variable, value));
            }
        }
        if wrong.is_empty() { Ok(()) } else { Err(ConfigError::Values(wrong)) }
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

/// An error in the settings.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ConfigError {
    /// A `.env` file exists but cannot be read.
    #[error("couldn't read {}", file.display())]
    Unreadable {
        /// The file.
        file: PathBuf,
        /// The underlying error.
        source: std::io::Error,
    },
    /// A line of a `.env` file isn't an assignment. Its text isn't shown: it may hold a secret.
    #[error("{}:{line}: {SYNTAX}", file.display())]
    Line {
        /// The file.
        file: PathBuf,
        /// Line number, starting at 1.
        line: usize,
    },
    /// All invalid values.
    #[error("{}", WrongValue::list(.0))]
    Values(Vec<WrongValue>),
    /// The management pages are enabled with a user name but no password.
    #[error(
        "GDD_MANAGE_USER is set, but GDD_MANAGE_PASS is empty; set GDD_MANAGE_PASS, or unset \
         GDD_MANAGE_USER to serve /go-doudou/ to this machine only"
    )]
    MissingPassword,
}

/// An invalid value of a variable.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WrongValue {
    /// The name of the variable.
    pub name: &'static str,
    /// The value that was found; `…` for a secret.
    pub value: String,
    /// The form that is accepted.
    pub accepts: &'static str,
}

impl WrongValue {
    fn new(variable: &Variable, value: String) -> Self {
        let value = if variable.is_secret || secret::may_hold_a_secret(&value) {
            "…".to_owned()
        } else {
            value
        };
        Self { name: variable.name, value, accepts: variable.accepts }
    }

    /// Creates the error for the variable `name` in [`VARIABLES`].
    pub(crate) fn of(name: &'static str, value: &str) -> Self {
        let variable = VARIABLES.iter().find(|variable| variable.name == name);
        let accepts = variable.map_or("", |variable| variable.accepts);
        Self { name, value: unless_secret(value).to_owned(), accepts }
    }

    fn list(wrong: &[Self]) -> String {
        let lines: Vec<String> = wrong.iter().map(ToString::to_string).collect();
        lines.join("\n")
    }
}

impl fmt::Display for WrongValue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} is `{}`, but must be {}", self.name, OneLine(&self.value), self.accepts)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(variables: &[(&str, &str)]) -> Result<Config, ConfigError> {
        Config::from_lookup(|name| {
            variables.iter().find(|(key, _)| *key == name).map(|(_, value)| (*value).to_owned())
        })
    }

    #[test]
    fn nothing_set_is_the_default() {
        assert_eq!(read(&[]).unwrap(), Config::default());
    }

    #[test]
    fn an_empty_value_counts_as_unset_but_an_empty_port_is_a_free_one() {
        let config = read(&[("GDD_PORT", ""), ("GDD_READ_TIMEOUT", ""), ("GDD_BANNER", "")]);
        assert_eq!(config.unwrap(), Config { port: 0, ..Config::default() });
    }

    #[test]
    fn all_wrong_values_are_reported_with_what_is_accepted() {
        let wrong = [("GDD_PORT", "http"), ("GDD_IDLE_TIMEOUT", "soon"), ("GDD_BODY_LIMIT", "1kb")];
        assert_eq!(
            read(&wrong).unwrap_err().to_string(),
            "GDD_PORT is `http`, but must be a port from 0 to 65535, or empty for a free one\n\
             GDD_IDLE_TIMEOUT is `soon`, but must be a duration like `15s`, `500ms`, `1m30s`, or \
             whole seconds"
        );
    }

    #[test]
    fn a_wrong_root_path_is_told_what_a_root_path_is() {
        let config = read(&[("GDD_ROUTE_ROOT_PATH", "/api/")]).unwrap();
        assert_eq!(config.route_root_path.as_str(), "/api");
        for wrong in ["api", "/api?x=1", "/go-doudou"] {
            assert_eq!(
                read(&[("GDD_ROUTE_ROOT_PATH", wrong)]).unwrap_err().to_string(),
                format!(
                    "GDD_ROUTE_ROOT_PATH is `{wrong}`, but must be {}",
                    crate::path::root::ACCEPTS
                )
            );
        }
    }

    #[test]
    fn a_wrong_key_is_told_how_to_make_one_and_is_not_shown() {
        for wrong in ["hunter2", "aHVudGVyMg==", &format!("{KEY},hunter2"), &format!("{KEY},")] {
            assert_eq!(
                read(&[("GDD_MEM_SECRET_KEY", wrong)]).unwrap_err().to_string(),
                "GDD_MEM_SECRET_KEY is `…`, but must be 32 bytes in base64, as `openssl rand \
                 -base64 32` makes them; several keys have commas between them"
            );
        }
        let config = read(&[("GDD_MEM_SECRET_KEY", &format!("{KEY}, {KEY}"))]).unwrap();
        assert!(!format!("{config:?}").contains("MDEy"));
        assert_eq!(secret_keys(config.mem_secret_key.expose()).unwrap().len(), 2);
    }

    /// A key: `0123456789abcdef` twice.
    const KEY: &str = "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=";

    #[test]
    fn whole_numbers_are_seconds_but_milliseconds_where_go_doudou_has_them() {
        let config = read(&[
            ("GDD_MEM_DEAD_TIMEOUT", "60"),
            ("GDD_MEM_PROBE_INTERVAL", "2"),
            ("GDD_MEM_GOSSIP_INTERVAL", "500"),
            ("GDD_MEM_WEIGHT_INTERVAL", "5000"),
        ]);
        let config = config.unwrap();
        assert_eq!(config.mem_dead_timeout, Duration::from_secs(60));
        assert_eq!(config.mem_probe_interval, Some(Duration::from_secs(2)));
        assert_eq!(config.mem_gossip_interval, Some(Duration::from_millis(500)));
        assert_eq!(config.mem_weight_interval, Duration::from_secs(5));
    }

    #[test]
    fn nonsense_about_the_cluster_is_refused_rather_than_ignored() {
        for (name, value) in [
            ("GDD_MEM_SEED", "node-1:"),
            ("GDD_MEM_SEED", "[::1"),
            ("GDD_MEM_SEED", "http://node-1"),
            ("GDD_MEM_NAME", &"x".repeat(64)),
            ("GDD_MEM_HOST", "http://node-1"),
            ("GDD_MEM_PORT", "70000"),
            ("GDD_MEM_PROFILE", "dsl"),
            ("GDD_MEM_PROBE_INTERVAL", "0"),
            ("GDD_MEM_PROBE_TIMEOUT", "soon"),
            ("GDD_MEM_SUSPICION_MULT", "0"),
            ("GDD_MEM_RETRANSMIT_MULT", "-1"),
            ("GDD_MEM_GOSSIP_NODES", "0"),
            ("GDD_MEM_GOSSIP_INTERVAL", "0"),
            ("GDD_MEM_INDIRECT_CHECKS", "0"),
            ("GDD_MEM_TCP_TIMEOUT", "0s"),
            ("GDD_MEM_WEIGHT", "-1"),
            ("GDD_WEIGHT", "heavy"),
            ("GDD_MEM_WEIGHT_INTERVAL", "often"),
            ("GDD_MEM_CIDRS_ALLOWED", "10.0.0.0/33"),
            ("GDD_MEM_LOG_DISABLE", "maybe"),
            ("GDD_MEM_UDP_BUFFER", "1KiB"),
            ("GDD_MEM_UDP_BUFFER", "64KiB"),
            ("GDD_MEM_JOIN_WAIT", "-1"),
            ("GDD_MEM_DRAIN", "1 x"),
            ("GDD_MEM_MAX_MEMBERS", "0"),
            ("GDD_MEM_ON_CONFLICT", "fight"),
            ("GDD_MEM_CLUSTER", &"x".repeat(256)),
            ("GDD_MEM_ZONE", &"x".repeat(256)),
        ] {
            let error = read(&[(name, value)]).unwrap_err().to_string();
            assert!(error.starts_with(&format!("{name} is `{value}`, but must be ")), "{error}");
        }
    }

    #[test]
    fn what_a_program_fills_in_is_held_against_the_same_rules() {
        let config = Config {
            mem_secret_key: "hunter2".into(),
            mem_probe_interval: Some(Duration::ZERO),
            mem_seed: vec!["node-1:x".to_owned()],
            ..Config::default()
        };
        let error = config.check_cluster().unwrap_err().to_string();
        assert_eq!(error.lines().count(), 3, "{error}");
        assert!(!error.contains("hunter2"), "{error}");
        let key = Config { mem_secret_key: KEY.into(), ..Config::default() };
        assert!(key.check_cluster().is_ok() && Config::default().check_cluster().is_ok());
    }

    #[test]
    fn the_password_is_not_shown() {
        let config = read(&[("GDD_MANAGE_PASS", "hunter2")]).unwrap();
        assert_eq!(config.manage_pass.expose(), "hunter2");
        assert!(!format!("{config:?}").contains("hunter2"));
    }

    #[test]
    fn a_secret_in_the_wrong_variable_is_in_no_error_and_no_debug_text() {
        let der = format!("MIGHhunter2{}", "A".repeat(64));
        for value in [
            "-----BEGIN PRIVATE KEY-----\nhunter2",
            "LS0tLS1CRUdJTi/hunter2",
            "https://root:hunter2@etcd",
            "root:hunter2@etcd:2379",
            &der,
        ] {
            for variable in VARIABLES {
                // Lists of names are converted to lower case, after which a key is no longer one.
                if variable.name == "GDD_LOG_REDACT" {
                    continue;
                }
                let text = format!("{:?}", read(&[(variable.name, value)]));
                assert!(!text.contains("hunter2"), "{}: {text}", variable.name);
            }
        }
        assert!(format!("{:?}", Config::default()).contains("port: 6060"));
    }

    #[test]
    fn an_error_states_the_rule_that_was_broken() {
        for (name, value, rule) in [
            (
                "GDD_MEM_NAME",
                "a\tb",
                "`a\\tb`, but must be a text of at most 63 bytes without control",
            ),
            ("GDD_MEM_ZONE", "a\tb", "without control characters"),
            ("GDD_MEM_CLUSTER", "a\nb", "without control characters"),
            ("GDD_SERVICE_NAME", "a\tb", "without control characters"),
            ("GDD_SERVICE_NAME", &"x".repeat(256), "at most 255 bytes"),
            ("GDD_ENV", "prüfung", "ASCII"),
            ("GDD_WEIGHT", "1.5", "whole number"),
            ("GDD_MAX_CONNECTIONS", "5000000000", "to 4294967295"),
            ("GDD_MEM_MAX_MEMBERS", "5000000000", "to 4294967295"),
            ("GDD_HEADER_LIMIT", "8GiB", "below `4GiB`"),
            ("GDD_BODY_LIMIT", "1.5MiB", "whole number"),
            ("GDD_BODY_LIMIT", "1TiB", "GiB, kB, MB or GB"),
            ("GDD_METRICS_BUCKETS", "0,1", "above 0"),
            ("GDD_LOG_REDACT", "a,b,", "no empty item"),
            ("GDD_MEM_SEED", "a,", "no empty item"),
            ("GDD_MEM_HOST", "node:80", "without a port"),
            ("GDD_ROUTE_ROOT_PATH", "/a/../b", "`..`"),
        ] {
            let result = read(&[("GDD_MODE", "micro"), (name, value)]).and_then(|it| it.check());
            let error = result.unwrap_err().to_string();
            assert!(error.starts_with(name) && error.contains(rule), "{error}");
        }
    }
}
