//! The routes as the configuration of nginx.

use std::fmt::Write as _;

use super::forwarding::Peer;
use super::proxies::Proxy;
use super::{Escapes, HEADER};
use crate::template::{fill, template};

/// It follows the user's directives, so that nginx reports a duplicate at the line with the cure.
const UNDERSCORES: &str = "
    # The server of `--web` may read headers such as `access_token`.
    underscores_in_headers on; # If nginx calls this a duplicate, remove the one in doudou.d.";

/// The `location` that passes each request on to that of its peer.
const BY_PEER: &str = r#"
    # A `rewrite` would change the path of a gRPC call. No file matches, so this only jumps.
    location / {
        client_max_body_size 0;
        try_files "" $@id@_location;
    }
"#;

impl Proxy<'_> {
    /// Returns a file for nginx's `http` block.
    pub(crate) fn nginx(&self, listen: &str) -> String {
        let id = self.id(listen);
        let locations = if self.balancers.is_empty() {
            self.location(&id, "/", Peer::Caller)
        } else {
            fill(BY_PEER, &[("id", &id)])
                + &self.location(&id, "@doudou_caller", Peer::Caller)
                + &self.location(&id, "@doudou_balancer", Peer::Balancer)
        };
        fill(
            template!("nginx.conf"),
            &[
                ("upstreams", &self.upstream_blocks(&id)),
                ("default", if self.web.is_some() { &id } else { "\"\"" }),
                ("routes", &self.route_entries(&id)),
                ("balancers", &self.balancer_block(&id)),
                ("underscores", if self.web.is_some() { UNDERSCORES } else { "" }),
                ("locations", &locations),
                ("listen", listen),
                ("id", &id),
                ("host", self.host.unwrap_or("_")),
            ],
        )
    }

    fn upstream_blocks(&self, id: &str) -> String {
        let mut blocks = String::new();
        for service in &self.upstreams {
            blocks += &upstream(&format!("{id}-{}", service.package), &service.addresses);
        }
        if self.web.is_some() {
            blocks += &upstream(id, self.web.as_slice());
        }
        blocks
    }

    fn route_entries(&self, id: &str) -> String {
        let mut entries = String::new();
        for route in &self.table.routes {
            let methods = route.methods().join("|");
            let path = route.path.regex(Escapes::Kept);
            let package = &route.package;
            let _ = writeln!(entries, "    \"~^(?:{methods}) {path}(?:\\?|$)\" {id}-{package};");
        }
        entries
    }

    fn balancer_block(&self, id: &str) -> String {
        if self.balancers.is_empty() {
            return String::new();
        }
        let mut block = format!(
            "\n# The load balancers, whose forwarding headers pass.\ngeo ${id}_location {{\n    default @doudou_caller;\n"
        );
        for network in &self.balancers {
            let _ = writeln!(block, "    {network} @doudou_balancer;");
        }
        block + "}\n"
    }

    /// Returns the `location` for the requests of a peer.
    ///
    /// A balancer has its own, in which nginx leaves its headers alone. Copying them from variables
    /// would be shorter, but `$http_x_forwarded_host` also matches a caller's `X_Forwarded_Host`.
    fn location(&self, id: &str, location: &str, peer: Peer) -> String {
        let mut grpc = String::new();
        if self.table.routes.iter().any(|route| route.is_rpc) {
            let headers = self.header_lines("grpc_set_header", peer);
            grpc = fill(template!("nginx-grpc.conf"), &[("id", id), ("headers", &headers)]);
        }
        fill(
            template!("nginx-location.conf"),
            &[
                ("location", location),
                ("headers", &self.header_lines("proxy_set_header", peer)),
                ("grpc", &grpc),
                ("id", id),
            ],
        )
    }

    /// Returns the lines that set and remove the headers of a peer's request.
    fn header_lines(&self, directive: &str, peer: Peer) -> String {
        let mut set_headers = vec![("Host", "$http_host"), (HEADER, "1")];
        match peer {
            Peer::Caller => set_headers.extend([
                ("X-Forwarded-For", "$remote_addr"),
                ("X-Forwarded-Proto", "$scheme"),
                ("X-Forwarded-Host", "$http_host"),
            ]),
            Peer::Balancer => set_headers.push(("X-Forwarded-For", "$proxy_add_x_forwarded_for")),
        }
        let mut lines = String::new();
        for (name, value) in &set_headers {
            let _ = writeln!(lines, "        {directive} {name} {value};");
        }

        // Without `--web`, nginx drops every header with an underscore. No gRPC server reads one as
        // a hyphen, and nginx's table of the names for gRPC has a fixed, small size.
        let is_plain_http = directive == "proxy_set_header";
        let removes_underscores = is_plain_http && self.web.is_some();

        lines += "        # No caller may set these.\n";
        for mut group in peer.refused_headers() {
            group.retain(|name| removes_underscores || !name.contains('_'));
            group.retain(|name| set_headers.iter().all(|(set, _)| set != name));
            if !group.is_empty() {
                let removals: Vec<_> =
                    group.iter().map(|name| format!("{directive} {name} \"\";")).collect();
                let _ = writeln!(lines, "        {}", removals.join(" "));
            }
        }
        // nginx warns if the table of these names doesn't fit its default size.
        if is_plain_http {
            lines += "        proxy_headers_hash_max_size 2048;\n";
            lines += "        proxy_headers_hash_bucket_size 128;\n";
        }
        lines
    }
}

fn upstream(name: &str, addresses: &[String]) -> String {
    let mut block = format!("upstream {name} {{\n");
    for address in addresses {
        let _ = writeln!(block, "    server {address} fail_timeout=1s;");
    }
    block + "}\n"
}
