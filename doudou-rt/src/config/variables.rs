//! The table of variables, from which parsing, documentation, error messages and defaults are
//! derived.

use std::fmt::Debug;
use std::path::PathBuf;

use super::setting::Show;
use super::{Config, headers, origin, parse};
use crate::path::root;

/// A variable that the runtime reads.
#[derive(Debug)]
#[non_exhaustive]
pub struct Variable {
    /// Name in the environment.
    pub name: &'static str,
    /// The accepted form, worded to follow "must be".
    pub accepts: &'static str,
    /// The value used when the variable is not set.
    pub default: &'static str,
    /// Description, in Markdown.
    pub doc: &'static str,
    /// Whether the value must never be shown.
    pub(super) is_secret: bool,
    /// Whether an empty value differs from an unset one.
    pub(super) empty_is_a_value: bool,
    /// Whether a server checks the field at startup, because a program may have set it to a value
    /// that `set` refuses.
    pub(super) is_checked: bool,
    /// Parses and stores a value; `None` if it is invalid.
    pub(super) set: fn(&mut Config, &str) -> Option<()>,
    /// Formats the value as `set` accepts it; `None` for a secret.
    pub(super) show: fn(&Config) -> Option<String>,
    /// Accessor for the variable's field in [`Config`].
    pub(super) field: Field,
}

/// Returns the name and value of a field.
type Field = fn(&Config) -> (&'static str, &dyn Debug);

impl Variable {
    /// Removes the whitespace around a value. Free text, such as a password, loses only line ends,
    /// which a secret made from a file often has. A blank value is empty.
    pub(super) fn trim<'a>(&self, value: &'a str) -> &'a str {
        if self.accepts == TEXT && !value.trim().is_empty() {
            value.trim_matches(['\r', '\n'])
        } else {
            value.trim()
        }
    }

    /// Whether the variable applies only in a cluster.
    pub(super) fn is_of_cluster(&self) -> bool {
        self.name.starts_with("GDD_MEM_") || self.name == "GDD_WEIGHT"
    }
}

pub(super) const SWITCH: &str = "`on` or `off` (or `true`, `false`)";
pub(super) const DURATION: &str = "a duration like `15s`, `500ms`, `1m30s`, or whole seconds";
const POSITIVE_DURATION: &str = "a duration above 0 like `500ms` or `2s`, or whole seconds";
const MILLIS: &str = "a duration like `500ms`, `5s`, or whole milliseconds";
const POSITIVE_MILLIS: &str = "a duration above 0 like `500ms`, `5s`, or whole milliseconds";
const POSITIVE: &str = "a whole number from 1 to 4294967295";
const NUMBER: &str = "a whole number from 0 to 4294967295";
const LABEL: &str = "a text of at most 255 bytes without control characters";
const TEXT: &str = "any text";
const SIZE: &str = "a size like `10MiB`: a whole number of B, KiB, MiB, GiB, kB, MB or GB";
const FOLDER: &str = "a folder";
const NAMES: &str = "names like `password,token`, with no empty item";

/// Declares the variables, and derives [`VARIABLES`] and the default of [`Config`].
///
/// An entry may end with `key: value`, which overrides that field of [`Variable`].
macro_rules! variables {
    ($(
        ($name:literal, $accepts:expr, $default:literal, $field:ident = $parse:expr, $doc:literal
            $(, $key:ident: $value:expr)?),
    )*) => {
        /// Every `GDD_*` variable that the runtime reads, in the order of the documentation.
        pub const VARIABLES: &[Variable] = &[$(
            Variable {
                $($key: $value,)?
                ..Variable {
                    name: $name,
                    accepts: $accepts,
                    default: $default,
                    doc: $doc,
                    is_secret: false,
                    empty_is_a_value: false,
                    is_checked: false,
                    set: |config, value| {
                        config.$field = $parse(value)?;
                        Some(())
                    },
                    show: |config| config.$field.show(),
                    field: |config| (stringify!($field), &config.$field),
                }
            },
        )*];

        impl Default for Config {
            fn default() -> Self {
                Self { $($field: $parse($default).expect("the default is valid"),)* }
            }
        }
    };
}

fn text(value: &str) -> Option<String> {
    Some(value.to_owned())
}

fn path(value: &str) -> Option<PathBuf> {
    Some(value.into())
}

variables! {
    ("GDD_ENV", "a name of ASCII letters, digits, `-` and `_`", "", env = parse::profile,
        "profile name; with `prod`, `.env.prod.local` and `.env.prod` are read too"),
    ("GDD_MODE", "`mono` or `micro`", "mono", mode = parse::mode,
        "`mono` runs standalone, `micro` joins a cluster"),
    ("GDD_SERVICE_NAME", LABEL, "", service_name = text,
        "name of the service on the management pages; clients find it under this name and also under the names of its traits"),
    ("GDD_REGISTER_AS", "a name of at most 255 ASCII letters, digits, `-`, `_` and `.`", "", register_as = |value: &str| parse::optional(value, parse::registered_name),
        "the only name under which clients find the service; it replaces the names of its traits and `GDD_SERVICE_NAME`",
        is_checked: true),
    ("GDD_BANNER", SWITCH, "on", banner = parse::switch,
        "prints a banner and the routes at startup (on by default, unlike go-doudou)"),
    ("GDD_BANNER_TEXT", TEXT, "doudou", banner_text = text,
        "text of the banner; printed plainly if it has characters other than ASCII letters, digits, spaces and `-._`"),
    ("GDD_LOG_LEVEL", "`error`, `warn`, `info`, `debug`, `trace` or `disabled`", "info", log_level = parse::level,
        "minimum level that is logged; `panic` and `fatal` mean `error`; `RUST_LOG` overrides it",
        show: |config| if config.is_log_disabled() { text("disabled") } else { config.log_level.show() }),
    ("GDD_LOG_FORMAT", "`text` or `json`", "text", log_format = parse::log_format,
        "format of log lines"),
    ("GDD_LOG_PATH", FOLDER, "", log_path = path,
        "directory for `app.log`, a copy of the log; created if missing; empty writes no file"),
    ("GDD_LOG_REDACT", NAMES, "authorization,cookie,set-cookie,proxy-authorization,x-api-key,password,token,secret,access_token,refresh_token,id_token,client_secret,api_key,passwd,passphrase,private_key", log_redact = parse::names,
        "names of headers, parameters and body fields whose values are hidden in logs; a value replaces the default list, with a warning if it omits one of those names; credentials declared with `#[security]` are always hidden"),
    ("GDD_LOG_BODIES", "a fraction from 0 to 1", "0", log_bodies = parse::share,
        "fraction of requests whose bodies are logged at level debug, up to 4 KiB each"),
    ("GDD_ACCESS_LOG", SWITCH, "off", access_log = parse::switch,
        "logs one line per request at level info, with route, status, duration and size"),
    ("GDD_HOST", "a host name or an address", "", host = text,
        "address to listen on; empty means all interfaces, but loopback for a debug build in development"),
    ("GDD_PORT", "a port from 0 to 65535, or empty for a free one", "6060", port = parse::port,
        "port to listen on; 0 or an empty value picks a free port and logs it",
        empty_is_a_value: true),
    ("GDD_ROUTE_ROOT_PATH", root::ACCEPTS, "", route_root_path = |value: &str| value.parse().ok(),
        "prefix of all paths, including `/go-doudou/`; with `/api`, the route `/users` is served at `/api/users`"),
    ("GDD_TRUSTED_PROXIES", "addresses and networks like `10.0.0.0/8,::1`, with no empty item", "", trusted_proxies = parse::networks,
        "proxies whose `Forwarded` and `X-Forwarded-For` headers are trusted"),
    ("GDD_PROPAGATE_HEADERS", "header names like `sw8,baggage`, without wildcards, credentials, headers of one connection or message, and those that doudou sets, such as `traceparent`", "", propagate_headers = |value: &str| headers::propagated(value).and(parse::items(value)),
        "headers of a request that its calls pass on to the services that discovery finds"),
    ("GDD_CORS_ORIGINS", "origins like `https://app.example.org,http://localhost:5173` without paths or wildcards, or `*` alone", "", cors_origins = |value: &str| origin::origins(value).and(parse::items(value)),
        "origins whose pages may call the service from a browser (CORS); `*` allows all; never applies to `/go-doudou/`"),
    ("GDD_CORS_CREDENTIALS", SWITCH, "off", cors_credentials = parse::switch,
        "lets the origins listed in `GDD_CORS_ORIGINS` send cookies; a token in a header works without it"),
    ("GDD_MCP_URL", "a URL like `https://shop.example.org/mcp`, without a query", "", mcp_url = |value: &str| parse::optional(value, parse::public_url).and(text(value)),
        "public URL of the tools; lets MCP clients sign in at `JWT_PROVIDER`, and must be in `JWT_AUDIENCE`",
        is_checked: true),
    ("GDD_MCP_LIMIT", "a size of at least `1KiB` in whole units, like `4MiB`", "1MiB", mcp_limit = parse::message_size,
        "maximum size of an MCP message, and of the result of a tool",
        is_checked: true),
    ("GDD_TLS_CERT", "a file", "", tls_cert = path,
        "PEM file with the certificate chain; enables HTTPS together with `GDD_TLS_KEY`; SIGHUP reloads both"),
    ("GDD_TLS_KEY", "a file", "", tls_key = path,
        "PEM file with the private key of the first certificate"),
    ("GDD_READY_TIMEOUT", "a duration above 0 like `900ms` or `2s`", "900ms", ready_timeout = parse::positive_duration,
        "timeout of each readiness check; the default is below the 1 s probe timeout of Kubernetes"),
    ("GDD_SHUTDOWN_DELAY", DURATION, "0s", shutdown_delay = parse::duration,
        "time during which a stopping server fails readiness but still accepts connections"),
    ("GDD_GRACE_TIMEOUT", DURATION, "15s", grace_timeout = parse::duration,
        "maximum time for open requests and running jobs to finish at shutdown; 0 does not wait"),
    ("GDD_JOB_LEASE", "a duration from `1s` to `24h`", "30s", job_lease = parse::lease,
        "time after which the running jobs of a silent process are taken over",
        is_checked: true),
    ("GDD_READ_TIMEOUT", DURATION, "15s", read_timeout = parse::duration,
        "maximum time for a request head, and maximum pause in its body; 0 disables it"),
    ("GDD_WRITE_TIMEOUT", DURATION, "15s", write_timeout = parse::duration,
        "maximum time in which a client reads nothing of a response; 0 disables it"),
    ("GDD_IDLE_TIMEOUT", DURATION, "60s", idle_timeout = parse::duration,
        "maximum idle time before a connection is closed; 0 disables it"),
    ("GDD_BODY_LIMIT", SIZE, "10MiB", body_limit = parse::size,
        "maximum size of a request body, in bytes"),
    ("GDD_HEADER_LIMIT", "a size of at least `8KiB` and below `4GiB` in whole units, like `64KiB`", "64KiB", header_limit = parse::header_size,
        "maximum size of a request head, in bytes; more than 100 HTTP/1 headers need a value above the default"),
    ("GDD_MAX_CONNECTIONS", NUMBER, "0", max_connections = |value: &str| value.parse().ok(),
        "maximum number of open connections; further ones wait in the backlog; 0 is unlimited"),
    ("GDD_HTTP2_STREAMS", POSITIVE, "4096", http2_streams = parse::count,
        "maximum number of open requests and streams on one HTTP/2 connection; further ones wait in the client",
        is_checked: true),
    ("GDD_LOAD_SHEDDING", SWITCH, "off", load_shedding = parse::switch,
        "refuses the excess of a lasting overload with a 503; new projects have it on"),
    ("GDD_MANAGE_ENABLE", SWITCH, "off", manage_enable = parse::switch,
        "serves the management pages and metrics under `/go-doudou/`"),
    ("GDD_HEALTH_ENABLE", SWITCH, "on", health_enable = parse::switch,
        "serves the health checks under `/go-doudou/health/`, with or without the management pages"),
    ("GDD_READY_PATH", "a path like `/actuator/health`, outside `/go-doudou`, without parameters", "", ready_path = parse::probe_path,
        "second path of the readiness check, which answers as Spring Boot's does",
        is_checked: true),
    ("GDD_MANAGE_USER", TEXT, "", manage_user = text,
        "user name for `/go-doudou/`; requires `GDD_MANAGE_PASS`"),
    ("GDD_MANAGE_PASS", TEXT, "", manage_pass = |value: &str| Some(value.into()),
        "password for `/go-doudou/`; without one, only this machine is served, and only in development or on `GDD_MANAGE_PORT`",
        is_secret: true),
    ("GDD_MANAGE_PORT", "a port from 0 to 65535", "", manage_port = |value: &str| parse::optional(value, |port| port.parse().ok()),
        "separate port for `/go-doudou/`; 0 picks a free port and logs it; unset uses the service's port"),
    ("GDD_METRICS_BUCKETS", "increasing numbers of seconds above 0, like `0.01,0.1,1`", "0.005,0.01,0.025,0.05,0.1,0.25,0.5,1,2.5,5,10", metrics_buckets = parse::buckets,
        "upper bounds of the response time histogram, in seconds"),
    ("GDD_RECORD", "`on`, `off` or `auto`", "auto", record = parse::switch_or_auto,
        "records the last requests and jobs for `/go-doudou/requests`; `auto` is on in development with `GDD_MANAGE_ENABLE=on`",
        show: |config| config.record.map_or_else(|| text("auto"), |is_on| is_on.show())),
    ("GDD_RECORD_LIMIT", "a size of at least `1MiB` in whole units, like `64MiB`", "8MiB", record_limit = parse::record_limit,
        "memory for recorded requests and jobs",
        is_checked: true),
    ("GDD_WEIGHT", NUMBER, "1", weight = |value: &str| value.parse().ok(),
        "load balancing weight of this node; with 0 it gets requests only as a fallback, unless `GDD_MEM_WEIGHT_INTERVAL` is set"),
    ("GDD_PUBLISHED_PORTS", "pairs like `8081:6060,7001:7946`, each `PUBLISHED:LISTENING`, with no port in two different pairs", "", published_ports = |value: &str| parse::published_ports(value).and(text(value)),
        "ports that the node registers instead of `GDD_PORT`, `GDD_MANAGE_PORT` and `GDD_MEM_PORT`, written as for `docker run -p`",
        is_checked: true),
    ("GDD_PREFER_ZONE", SWITCH, "", prefer_zone = |value: &str| parse::optional(value, parse::switch),
        "makes the clients of this process prefer the nodes in `GDD_MEM_ZONE`; unset is `off`, with a warning if the node has a zone; new projects have it on"),
    ("GDD_MEM_SEED", "hosts like `node-1,node-2:56199,[::1]:56199`, with no empty item", "", mem_seed = parse::seeds,
        "nodes to contact in order to join the cluster, on port 56199 by default; with none, this node waits to be contacted"),
    ("GDD_MEM_NAME", "a text of at most 63 bytes without control characters", "", mem_name = parse::node_name,
        "unique name of this node; empty uses the host name, followed by the port if another node has that name"),
    ("GDD_MEM_HOST", "an IP address, an ASCII host name or a domain suffix like `.nodes.svc`, without a port", "", mem_host = parse::host,
        "address advertised to nodes and clients; a suffix is appended to the host name, and names are resolved every minute; empty uses the listening address, or else the one that leads to the seeds"),
    ("GDD_MEM_PORT", "a port from 0 to 65535", "0", mem_port = parse::port,
        "UDP and TCP port for gossip; 0 or an empty value picks a free port, preferring 56199 where peers expect it"),
    ("GDD_MEM_CLUSTER", LABEL, "", mem_cluster = parse::label,
        "cluster name; packets from other clusters are dropped"),
    ("GDD_MEM_SECRET_KEY", "32 bytes in base64, as `openssl rand -base64 32` makes them; several keys have commas between them", "",
        mem_secret_key = |value: &str| parse::secret_keys(value).map(|_| value.into()),
        "gossip encryption keys; the first encrypts and all decrypt, so keys can be rotated node by node; `none` among them stands for no encryption; required outside development, unless the node listens on loopback",
        is_secret: true),
    ("GDD_MEM_UNENCRYPTED", SWITCH, "off", mem_unencrypted = parse::switch,
        "lets a node start without `GDD_MEM_SECRET_KEY`, in a network whose hosts are all trusted"),
    ("GDD_MEM_CIDRS_ALLOWED", "addresses and networks like `10.0.0.0/8,::1`, with no empty item", "", mem_cidrs_allowed = parse::networks,
        "networks from which gossip is accepted; empty allows all"),
    ("GDD_MEM_ZONE", LABEL, "", mem_zone = parse::label,
        "zone of this node, for clients that prefer their own zone; see `GDD_PREFER_ZONE`"),
    ("GDD_MEM_WEIGHT", NUMBER, "", mem_weight = |value: &str| parse::optional(value, |weight| weight.parse().ok()),
        "older name of `GDD_WEIGHT`; takes precedence if both are set"),
    ("GDD_MEM_WEIGHT_INTERVAL", MILLIS, "0s", mem_weight_interval = parse::millis,
        "interval at which a node with weight 0 derives a weight of 1 to 100 from its load; 0 disables it"),
    ("GDD_MEM_ON_CONFLICT", "`fail` or `suffix`", "fail", mem_on_conflict = parse::on_conflict,
        "action if the node name is taken: `fail` keeps retrying, `suffix` appends a suffix; without `GDD_MEM_NAME`, the default is `suffix`"),
    ("GDD_MEM_JOIN_WAIT", DURATION, "", mem_join_wait = |value: &str| parse::optional(value, parse::duration).map(Option::unwrap_or_default),
        "maximum time for which readiness fails while the node has not joined another node, or is not registered yet; unset, it is 30s for a registration and for a node that has a seed other than itself and finds a callee only through its seeds, and otherwise 0s",
        show: |config| config.given_join_wait().show()),
    ("GDD_MEM_DRAIN", DURATION, "1s", mem_drain = parse::duration,
        "time during which a stopping node keeps serving after announcing that it drains; a longer `GDD_SHUTDOWN_DELAY` extends it"),
    ("GDD_MEM_PROFILE", "`lan` or `wan`", "lan", mem_profile = parse::mem_profile,
        "preset for the timings that are not set; `wan` has go-doudou's, which give a silent node at least 30 s to recover instead of 4 s"),
    ("GDD_MEM_DEAD_TIMEOUT", DURATION, "30s", mem_dead_timeout = parse::duration,
        "time for which a dead node stays listed"),
    ("GDD_MEM_SYNC_INTERVAL", DURATION, "5s", mem_sync_interval = parse::duration,
        "interval of the full state sync between nodes; 0 disables it"),
    ("GDD_MEM_RECLAIM_TIMEOUT", DURATION, "3s", mem_reclaim_timeout = parse::duration,
        "time to wait for a reply from the holder of this node's name before taking it over; 0 waits until the holder is declared dead"),
    ("GDD_MEM_PROBE_INTERVAL", POSITIVE_DURATION, "", mem_probe_interval = |value: &str| parse::optional(value, parse::positive_duration),
        "interval between failure detection probes; `lan` 1s, `wan` 5s"),
    ("GDD_MEM_PROBE_TIMEOUT", POSITIVE_DURATION, "", mem_probe_timeout = |value: &str| parse::optional(value, parse::positive_duration),
        "timeout of a direct probe, after which other nodes probe the target indirectly; `lan` 500ms, `wan` 3s"),
    ("GDD_MEM_SUSPICION_MULT", POSITIVE, "", mem_suspicion_mult = |value: &str| parse::optional(value, parse::count),
        "suspicion multiplier: among n nodes, a node is declared dead multiplier × max(1, log10 n) probe intervals after an unanswered probe; `lan` 4, `wan` 6"),
    ("GDD_MEM_RETRANSMIT_MULT", POSITIVE, "4", mem_retransmit_mult = parse::count,
        "retransmit multiplier: among n nodes, an update is sent multiplier × ⌈log10(5(n − 1))⌉ times"),
    ("GDD_MEM_GOSSIP_NODES", POSITIVE, "", mem_gossip_nodes = |value: &str| parse::optional(value, parse::count),
        "number of nodes contacted per gossip round; `lan` 3, `wan` 4"),
    ("GDD_MEM_GOSSIP_INTERVAL", POSITIVE_MILLIS, "", mem_gossip_interval = |value: &str| parse::optional(value, parse::positive_millis),
        "interval between gossip rounds; `lan` 200ms, `wan` 500ms"),
    ("GDD_MEM_INDIRECT_CHECKS", POSITIVE, "3", mem_indirect_checks = parse::count,
        "number of nodes that probe a target indirectly after a direct probe fails"),
    ("GDD_MEM_TCP_TIMEOUT", POSITIVE_DURATION, "", mem_tcp_timeout = |value: &str| parse::optional(value, parse::positive_duration),
        "timeout of a TCP exchange between nodes; `lan` 10s, `wan` 30s"),
    ("GDD_MEM_UDP_BUFFER", "a size from 1200 to 65507 bytes", "1232", mem_udp_buffer = parse::datagram_size,
        "maximum datagram size in bytes, the same on all nodes; the default fits the minimum IPv6 MTU"),
    ("GDD_MEM_MAX_MEMBERS", POSITIVE, "10000", mem_max_members = parse::count,
        "maximum number of members; further ones are rejected"),
    ("GDD_MEM_SNAPSHOT", "a file", "", mem_snapshot = path,
        "file that stores the known members, which serve as additional seeds after a restart"),
    ("GDD_MEM_LOG_DISABLE", SWITCH, "off", mem_log_disable = parse::switch,
        "limits the cluster's log to warnings and errors"),
    ("GDD_ETCD_ENDPOINTS", "addresses like `etcd-0:2379,https://etcd-1:2379`, with no empty item", "", etcd_endpoints = parse::items,
        "etcd endpoints for `Etcd::from_config`, on port 2379 by default"),
    ("GDD_ETCD_USER", TEXT, "", etcd_user = text,
        "etcd user name"),
    ("GDD_ETCD_PASS", TEXT, "", etcd_pass = |value: &str| Some(value.into()),
        "etcd password",
        is_secret: true),
    ("GDD_ETCD_LEASE", POSITIVE_DURATION, "5s", etcd_lease = parse::positive_duration,
        "time to live of a node's registration in etcd, in whole seconds"),
    ("GDD_ETCD_FORMAT", "`doudou` or `go-doudou`", "doudou", etcd_format = parse::etcd_format,
        "layout of the keys and values in etcd; `go-doudou` shares them with go-doudou 2"),
    ("GDD_OUTPUT", FOLDER, "", output = path,
        "directory in which clients save downloads; empty means the working directory"),
}

/// Formats the variables as a Markdown table with aligned columns.
pub(super) fn table() -> String {
    let code = |text: &str| if text.is_empty() { String::new() } else { format!("`{text}`") };
    let mut rows = vec![["Variable", "Default", "Value", "Meaning"].map(str::to_owned)];
    rows.extend(VARIABLES.iter().map(|variable| {
        let Variable { name, accepts, default, doc, .. } = variable;
        [code(name), code(default), (*accepts).to_owned(), (*doc).to_owned()]
    }));

    let column_width = |column: usize| {
        rows.iter().map(|row| row[column].chars().count()).max().unwrap_or_default()
    };
    let name_width = column_width(0);
    let default_width = column_width(1);
    let accepts_width = column_width(2);
    // The last column isn't padded, so its rule is only as wide as its heading.
    let rule_widths = [name_width, default_width, accepts_width, "Meaning".len()];
    rows.insert(1, rule_widths.map(|width| "-".repeat(width)));

    rows.iter()
        .map(|[name, default, accepts, doc]| {
            format!(
                "| {name:name_width$} | {default:default_width$} | {accepts:accepts_width$} \
                 | {doc} |\n"
            )
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_default_is_valid() {
        let mut config = Config::default();
        assert!(
            VARIABLES
                .iter()
                .all(|variable| (variable.set)(&mut config, variable.default).is_some())
        );
        assert_eq!(config.log_redact, doudou_text::secret::NAMES);
    }

    #[test]
    fn a_value_is_shown_as_it_is_written() {
        let config = Config::default();
        for variable in VARIABLES {
            assert_eq!((variable.show)(&config).as_deref(), Some(variable.default));
        }
    }

    #[test]
    fn the_help_has_a_row_for_every_variable() {
        let help = Config::help();
        assert_eq!(help.lines().count(), VARIABLES.len() + 2);
        for variable in VARIABLES {
            assert!(help.contains(&format!("| `{}`", variable.name)));
        }
    }
}
