//! The routes as the configuration of nginx or Traefik.

use std::hash::Hasher as _;

use doudou_text::yaml::Node;
use serde_json::json;
use url::Url;

use super::{Escapes, HEADER, Table};
use crate::outcome::{Result, failure};
use crate::template::{fill, template};

/// A proxy with the servers behind it.
pub(crate) struct Proxy<'a> {
    pub(crate) table: &'a Table,
    pub(crate) upstreams: Vec<Upstream<'a>>,
    /// The public host name. `None` accepts any.
    pub(crate) host: Option<&'a str>,
    /// The `host:port` that gets all other requests.
    pub(crate) web: Option<String>,
}

/// The replicas of a service.
pub(crate) struct Upstream<'a> {
    pub(crate) package: &'a str,
    /// Each replica as `host:port`.
    pub(crate) addresses: Vec<String>,
    /// The path of the readiness check, and its port if that is another. `None` if it is off.
    pub(crate) health: Option<(String, Option<u16>)>,
}

/// Converts `host:port` or `http://host[:port]` to `host:port`, which needs no quoting.
pub(crate) fn address(text: &str) -> Result<String, String> {
    let bare = text.strip_prefix("http://").unwrap_or(text).trim_end_matches('/');
    let is_plain = |symbol: char| symbol.is_ascii_alphanumeric() || "._-:[]".contains(symbol);
    let url = Url::parse(&format!("http://{bare}")).ok();
    url.filter(|_| text.contains(':') && bare.chars().all(is_plain))
        .and_then(|url| Some(format!("{}:{}", url.host_str()?, url.port_or_known_default()?)))
        .ok_or_else(|| "write HOST:PORT or http://HOST:PORT, without a path".to_owned())
}

/// Refuses a front end that is one of the services.
pub(crate) fn refuse_as_web<T>(package: &str) -> Result<T> {
    Err(failure!("--web is the address of {package}, and would publish its private methods")
        .help("serve the front end from a server of its own"))
}

fn hash_text(hasher: &mut fnv::FnvHasher, text: &str) {
    hasher.write(text.as_bytes());
    // No text has this byte.
    hasher.write(&[0xff]);
}

fn hash_list(hasher: &mut fnv::FnvHasher, texts: &[impl AsRef<str>]) {
    hasher.write(&(texts.len() as u64).to_le_bytes());
    for text in texts {
        hash_text(hasher, text.as_ref());
    }
}

impl Proxy<'_> {
    /// Returns the prefix of all names, which alone names the front end. Names are global in both
    /// proxies, so two files with equal ones would reach each other's services.
    fn id(&self, listen: &str) -> String {
        // The names are in users' files, so these bytes must never change.
        let mut hasher = fnv::FnvHasher::default();
        hash_list(&mut hasher, self.host.as_slice());
        hash_text(&mut hasher, listen);
        hash_list(&mut hasher, self.web.as_slice());
        for service in &self.upstreams {
            hash_list(&mut hasher, &service.addresses);
        }
        format!("doudou_{:08x}", hasher.finish() & 0xffff_ffff)
    }

    /// Returns a file for nginx's `http` block.
    pub(crate) fn nginx(&self, listen: &str) -> String {
        let id = self.id(listen);
        let block = |name: &str, addresses: &[String]| {
            let line = |address| format!("    server {address} fail_timeout=1s;\n");
            format!("upstream {name} {{\n{}}}\n", addresses.iter().map(line).collect::<String>())
        };
        let services = self.upstreams.iter();
        let blocks =
            services.map(|service| block(&format!("{id}-{}", service.package), &service.addresses));
        let blocks = blocks.chain(self.web.is_some().then(|| block(&id, self.web.as_slice())));
        let routes = self.table.routes.iter().map(|route| {
            let methods = route.methods().join("|");
            let path = route.path.regex(Escapes::Kept);
            format!("    \"~^(?:{methods}) {path}(?:\\?|$)\" {id}-{};\n", route.package)
        });
        let has_rpcs = self.table.routes.iter().any(|route| route.is_rpc);
        let grpc = fill(template!("nginx-grpc.conf"), &[("id", &id), ("header", HEADER)]);
        fill(
            template!("nginx.conf"),
            &[
                ("upstreams", &blocks.collect::<String>()),
                ("default", self.web.as_ref().map_or("\"\"", |_| &id)),
                ("grpc", if has_rpcs { &grpc } else { "" }),
                ("listen", listen),
                ("id", &id),
                ("header", HEADER),
                ("host", self.host.unwrap_or("_")),
                ("routes", &routes.collect::<String>()),
            ],
        )
    }

    /// Returns a file for Traefik's file provider.
    pub(crate) fn traefik(&self) -> String {
        let id = self.id("");
        let grpc = format!("{id}_grpc");
        let [retry, headers] = ["retry", "headers"].map(|name| format!("{id}-{name}"));
        let mut http = json!({"middlewares": {
            // Traefik repeats only a request that it couldn't send.
            &retry: {"retry": {"attempts": 4}},
            // The service would believe the client's own header.
            &headers: {"headers": {"customRequestHeaders": {"Forwarded": "", HEADER: "1"}}},
        }});
        let host = self.host.map(|host| format!("Host(`{host}`) && ")).unwrap_or_default();
        for (number, route) in (1..).zip(&self.table.routes) {
            let methods = route.methods().join("`) || Method(`");
            let path = route.path.regex(Escapes::Either);
            let pool = if route.is_rpc { &grpc } else { &id };
            http["routers"][format!("{id}-{number:03}")] = json!({
                "rule": format!("{host}(Method(`{methods}`)) && PathRegexp(`^{path}$`)"),
                // A router without a priority has the length of its rule.
                "priority": 1000 + u16::from(route.path.is_literal()),
                "middlewares": [&headers, &retry],
                "service": format!("{pool}-{}", route.package),
            });
        }
        let server = |address: &str| json!({"url": format!("http://{address}")});
        for Upstream { package, addresses, health } in &self.upstreams {
            let balancer = &mut http["services"][format!("{id}-{package}")]["loadBalancer"];
            balancer["servers"] = addresses.iter().map(|address| server(address)).collect();
            if let Some((path, port)) = health {
                balancer["healthCheck"] = json!({"path": path, "interval": "1s"});
                port.iter().for_each(|port| balancer["healthCheck"]["port"] = json!(port));
            }
            if self.table.has_rpcs(package) {
                let mut balancer = balancer.clone();
                let server = |address| json!({"url": format!("h2c://{address}")});
                balancer["servers"] = addresses.iter().map(server).collect();
                if health.is_some() {
                    balancer["healthCheck"]["scheme"] = json!("http");
                }
                http["services"][format!("{grpc}-{package}")]["loadBalancer"] = balancer;
            }
        }
        if let Some(web) = &self.web {
            let rule = format!("{host}PathPrefix(`/`)");
            http["routers"][&id] =
                json!({"rule": rule, "priority": 1, "middlewares": [headers], "service": &id});
            http["services"][&id]["loadBalancer"]["servers"] = json!([server(web)]);
        }
        let yaml = Node::from(json!({"http": http})).to_yaml();
        format!(
            "# @generated by `doudou routes`, for the file provider of Traefik 3.7 or newer.\n{yaml}"
        )
    }
}
