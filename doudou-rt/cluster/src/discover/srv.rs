//! Discovery through DNS SRV records.

use std::collections::BTreeMap;
use std::fmt;
use std::net::{IpAddr, SocketAddr};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use hickory_resolver::TokioResolver;
use hickory_resolver::config::{ConnectionConfig, NameServerConfig, ResolverConfig};
use hickory_resolver::net::runtime::TokioRuntimeProvider;
use hickory_resolver::net::{DnsError, NetError};
use hickory_resolver::proto::rr::rdata::SRV;
use hickory_resolver::proto::rr::{Name, RData, Record, RecordType};
use tokio::sync::watch;
use tokio::task::JoinSet;

use super::base_url;
use super::dns::{NameError, Template};
use super::poll::{Polled, Resolve, Resolved};
use super::{BoxError, Discover, Endpoint, Endpoints};

/// Maximum concurrent queries for the addresses of targets.
const MAX_CONCURRENT_QUERIES: usize = 16;

/// Finds endpoints, ports and weights in SRV records, as served by Kubernetes or Consul.
///
/// Uses the lowest priority that has a usable target. Queries when a client starts watching, then
/// when the TTL expires, every 5 to 30 seconds. An empty response means no endpoints. During an
/// outage the last endpoints are kept. The outage is logged once; `gdd_discover_failures_total`
/// counts every failure.
///
/// ```no_run
/// # mod doudou_rt { pub use doudou_cluster as registry; }
/// use doudou_rt::registry::Srv;
///
/// let kubernetes = Srv::new("http://_http._tcp.{service}.default.svc.cluster.local/api")?;
/// let agent = ([127, 0, 0, 1], 8600).into();
/// let consul = Srv::with_name_servers("http://{service}.service.consul", [agent])?;
/// # Ok::<(), doudou_rt::registry::NameError>(())
/// ```
pub struct Srv(Polled<Records>);

impl Srv {
    /// Creates a provider that queries the host of `base_url`. Endpoints use its scheme and path.
    ///
    /// `{service}` in the host is replaced by the lower-case service name. Without it, all services
    /// get the same endpoints.
    ///
    /// # Errors
    ///
    /// Fails if the base URL is invalid or contains a port or credentials.
    pub fn new(base_url: &str) -> Result<Self, NameError> {
        Self::with_name_servers(base_url, [])
    }

    /// Like [`new`](Self::new), with explicit name servers. An empty list selects the system's.
    ///
    /// The system may not know the targets, such as Consul's `*.node.consul`. So HTTP endpoints use
    /// the addresses from these servers. HTTPS endpoints keep the names, to match certificates.
    ///
    /// # Errors
    ///
    /// See [`new`](Self::new).
    pub fn with_name_servers(
        base_url: &str,
        servers: impl IntoIterator<Item = SocketAddr>,
    ) -> Result<Self, NameError> {
        Ok(Self(Polled::new(Records::new(base_url, servers.into_iter().collect())?)))
    }

    /// Sets the refresh interval. Default: 30 s. Range: 1 s to a year.
    #[must_use]
    pub fn every(self, interval: Duration) -> Self {
        Self(self.0.every(interval))
    }
}

/// Watching needs a tokio runtime. Without one, it logs an error and reports no endpoints.
impl Discover for Srv {
    fn watch(&self, service: &str) -> watch::Receiver<Endpoints> {
        self.0.watch(&service.to_ascii_lowercase())
    }
}

impl fmt::Debug for Srv {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Srv").field(&self.0.source().template.text).finish()
    }
}

/// Queries name servers for SRV records.
#[derive(Debug)]
struct Records {
    template: Template,
    /// The name servers to query. An empty list selects those of the system.
    servers: Vec<SocketAddr>,
    /// The resolver, created on first use and again after a failure, in case the system
    /// configuration changed.
    resolver: Mutex<Option<TokioResolver>>,
}

impl Records {
    fn new(base_url: &str, servers: Vec<SocketAddr>) -> Result<Self, NameError> {
        let template = Template::new(base_url)?;
        if template.base_url.port.is_some() {
            return Err(NameError(format!(
                "base URL `{base_url}`: remove the port; the SRV records provide it"
            )));
        }
        Ok(Self { template, servers, resolver: Mutex::default() })
    }

    fn resolver(&self) -> Result<TokioResolver, NetError> {
        let mut cached = self.lock();
        if let Some(resolver) = &*cached {
            return Ok(resolver.clone());
        }

        let mut builder = if self.servers.is_empty() {
            TokioResolver::builder_tokio()?
        } else {
            let servers = self.servers.iter().map(name_server_config);
            let config = ResolverConfig::from_name_servers(servers.collect());
            TokioResolver::builder_with_config(config, TokioRuntimeProvider::default())
        };
        // The poller already follows the TTL.
        builder.options_mut().cache_size = 0;
        builder.options_mut().timeout = Duration::from_secs(3);
        let resolver = builder.build()?;
        *cached = Some(resolver.clone());
        Ok(resolver)
    }

    fn lock(&self) -> MutexGuard<'_, Option<TokioResolver>> {
        self.resolver.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the addresses of the targets, from the additional section or by further queries.
    async fn addresses(
        &self,
        records: &[&SRV],
        additional: &[Record],
    ) -> Result<BTreeMap<Name, Vec<IpAddr>>, NetError> {
        // The endpoints keep their names if the system can resolve them, or if certificates must
        // match them.
        if self.servers.is_empty() || self.template.base_url.https {
            return Ok(BTreeMap::new());
        }

        let mut by_target: BTreeMap<Name, Vec<IpAddr>> = BTreeMap::new();
        by_target.extend(records.iter().map(|record| (record.target.clone(), Vec::new())));
        for record in additional {
            if let Some(addresses) = by_target.get_mut(&record.name) {
                addresses.extend(record.data.ip_addr());
            }
        }

        let missing = by_target.iter().filter(|(_, addresses)| addresses.is_empty());
        let missing: Vec<Name> = missing.map(|(name, _)| name.clone()).collect();
        for names in missing.chunks(MAX_CONCURRENT_QUERIES) {
            let mut queries = JoinSet::new();
            for name in names {
                let resolver = self.resolver()?;
                let name = name.clone();
                queries.spawn(async move { (resolver.lookup_ip(name.clone()).await, name) });
            }
            for (response, name) in queries.join_all().await {
                match response {
                    Ok(addresses) => by_target.entry(name).or_default().extend(addresses.iter()),
                    // The target may be in another zone, which the system can resolve.
                    Err(NetError::Dns(_)) => {}
                    Err(error) => return Err(error),
                }
            }
        }
        Ok(by_target)
    }

    /// Converts a record to an endpoint at one of the addresses, preferably IPv4, or at its target.
    fn endpoint(&self, record: &SRV, addresses: Option<&Vec<IpAddr>>) -> Endpoint {
        // IPv4 addresses sort before IPv6 addresses.
        let host = match addresses.and_then(|addresses| addresses.iter().min()) {
            Some(IpAddr::V4(ip)) => ip.to_string(),
            Some(IpAddr::V6(ip)) => format!("[{ip}]"),
            None => target(record),
        };
        let base_url =
            base_url::BaseUrl { host, port: Some(record.port), ..self.template.base_url.clone() };
        let mut endpoint = Endpoint::new(&base_url.text());
        endpoint.weight = record.weight.into();
        endpoint
    }
}

/// Configures a name server for both UDP and TCP.
fn name_server_config(server: &SocketAddr) -> NameServerConfig {
    let mut connections = vec![ConnectionConfig::udp(), ConnectionConfig::tcp()];
    for connection in &mut connections {
        connection.port = server.port();
    }
    let trust_negative_responses = true;
    NameServerConfig::new(server.ip(), trust_negative_responses, connections)
}

/// Returns the usable SRV records with the lowest priority number, which is the preferred one.
fn preferred_records(answers: &[Record]) -> Vec<&SRV> {
    let mut by_priority: BTreeMap<u16, Vec<&SRV>> = BTreeMap::new();
    for answer in answers {
        if let RData::SRV(record) = &answer.data
            && record.port != 0
            && base_url::is_host(&target(record))
        {
            by_priority.entry(record.priority).or_default().push(record);
        }
    }
    by_priority.into_values().next().unwrap_or_default()
}

fn target(record: &SRV) -> String {
    record.target.to_ascii().trim_end_matches('.').to_ascii_lowercase()
}

impl Resolve for Records {
    const PROVIDER: &'static str = "srv";
    // A name server keeps its records through a restart.
    const GRACE_PERIOD: Duration = Duration::ZERO;
    type State = ();

    async fn resolve(&self, service: &str, (): &mut ()) -> Result<Resolved, BoxError> {
        let host = self.template.host(service)?;
        let answer = match self.resolver() {
            Ok(resolver) => resolver.lookup(host.as_str(), RecordType::SRV).await,
            Err(error) => Err(error),
        };
        let answer = match answer {
            Ok(answer) => answer,
            Err(NetError::Dns(DnsError::NoRecordsFound(_))) => return Ok(Resolved::unknown_name()),
            Err(error) => {
                *self.lock() = None;
                return Err(format!("the SRV query for `{host}` failed: {error}").into());
            }
        };

        let ttl = answer.answers().iter().map(|record| record.ttl).min().unwrap_or(u32::MAX);
        let records = preferred_records(answer.answers());
        let addresses = self.addresses(&records, answer.additionals()).await;
        let addresses = addresses.map_err(|error| {
            format!("the address query for a target of `{host}` failed: {error}")
        })?;
        let resolved: Resolved = records
            .iter()
            .map(|record| self.endpoint(record, addresses.get(&record.target)))
            .collect();
        Ok(resolved.with_ttl(Duration::from_secs(ttl.into())))
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use hickory_resolver::proto::op::{Message, MessageType, OpCode, ResponseCode};
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::{TcpListener, UdpSocket};
    use tokio::task::JoinHandle;
    use tokio::time::timeout;

    use super::*;

    /// Response code, TTL and records as (priority, weight, port, target).
    type Answer = (ResponseCode, u32, Vec<(u16, u16, u16, &'static str)>);

    /// A name server for one name. Large responses are only sent over TCP.
    struct NameServer {
        address: SocketAddr,
        answer: Arc<Mutex<Option<Answer>>>,
        tasks: [JoinHandle<()>; 2],
    }

    impl NameServer {
        async fn start() -> Self {
            let (socket, listener) = sockets().await;
            let address = socket.local_addr().unwrap();
            let answer: Arc<Mutex<Option<Answer>>> = Arc::default();
            let known = answer.clone();
            let udp = tokio::spawn(async move {
                let mut buffer = [0; 4096];
                loop {
                    let (length, from) = socket.recv_from(&mut buffer).await.unwrap();
                    let answer = known.lock().unwrap().clone();
                    let Some(mut reply) = answer.map(|answer| reply(&buffer[..length], answer))
                    else {
                        continue;
                    };
                    if reply.answers.len() > 20 {
                        reply = reply.truncate();
                    }
                    socket.send_to(&reply.to_vec().unwrap(), from).await.unwrap();
                }
            });
            let known = answer.clone();
            let tcp = tokio::spawn(async move {
                loop {
                    let (mut stream, _) = listener.accept().await.unwrap();
                    let length = stream.read_u16().await.unwrap();
                    let mut question = vec![0; length.into()];
                    stream.read_exact(&mut question).await.unwrap();
                    let answer = known.lock().unwrap().clone().unwrap();
                    let reply = reply(&question, answer).to_vec().unwrap();
                    stream.write_u16(reply.len().try_into().unwrap()).await.unwrap();
                    stream.write_all(&reply).await.unwrap();
                }
            });
            Self { address, answer, tasks: [udp, tcp] }
        }

        fn answers(&self, ttl: u32, records: &[(u16, u16, u16, &'static str)]) {
            *self.answer.lock().unwrap() = Some((ResponseCode::NoError, ttl, records.to_vec()));
        }

        fn fails(&self, code: ResponseCode) {
            *self.answer.lock().unwrap() = Some((code, 1, Vec::new()));
        }
    }

    impl Drop for NameServer {
        fn drop(&mut self) {
            self.tasks.iter().for_each(JoinHandle::abort);
        }
    }

    /// Binds UDP and TCP to the same port.
    async fn sockets() -> (UdpSocket, TcpListener) {
        loop {
            let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
            if let Ok(socket) = UdpSocket::bind(listener.local_addr().unwrap()).await {
                return (socket, listener);
            }
        }
    }

    fn reply(question: &[u8], (code, ttl, records): Answer) -> Message {
        let question = Message::from_vec(question).unwrap();
        let mut reply = Message::new(question.metadata.id, MessageType::Response, OpCode::Query);
        reply.metadata.response_code = code;
        let asked = question.queries[0].clone();
        let name = asked.name().to_ascii();
        if asked.query_type() == RecordType::SRV && name.trim_end_matches('.') == NAME {
            reply.add_answers(records.into_iter().map(|(priority, weight, port, to)| {
                let data = SRV::new(priority, weight, port, Name::from_ascii(to).unwrap());
                Record::from_rdata(asked.name().clone(), ttl, RData::SRV(data))
            }));
            for (name, ip) in [("a.node.consul.", "10.0.0.1"), ("b.node.consul.", "fd00::2")] {
                reply.add_additional(address(name, ip));
            }
        } else if name == "c.node.consul." {
            reply.add_answers(
                (asked.query_type() == RecordType::A).then(|| address(&name, "10.0.0.3")),
            );
        } else {
            reply.metadata.response_code = ResponseCode::NXDomain;
        }
        reply.add_query(asked);
        reply
    }

    fn address(name: &str, ip: &str) -> Record {
        Record::from_rdata(Name::from_ascii(name).unwrap(), 0, ip.parse::<IpAddr>().unwrap().into())
    }

    #[tokio::test]
    async fn consul_targets_are_resolved_by_the_given_name_server() {
        let server = NameServer::start().await;
        let targets = ["A.node.consul.", "b.node.consul.", "c.node.consul.", "other.zone."];
        server.answers(0, &targets.map(|target| (1, 1, 6060, target)));
        for (scheme, hosts) in [
            ("http", ["10.0.0.1", "[fd00::2]", "10.0.0.3", "other.zone"]),
            ("https", ["a.node.consul", "b.node.consul", "c.node.consul", "other.zone"]),
        ] {
            let source = Records::new(&format!("{scheme}://{NAME}"), vec![server.address]).unwrap();
            let expected = hosts.map(|host| Endpoint::new(&format!("{scheme}://{host}:6060")));
            assert_eq!(source.resolve("users", &mut ()).await.unwrap().endpoints, expected);
        }
    }

    const NAME: &str = "_http._tcp.users.default.svc";

    const BASE_URL: &str = "http://_http._tcp.{service}.default.svc/api";

    fn source(server: &NameServer) -> Records {
        Records::new(BASE_URL, vec![server.address]).unwrap()
    }

    fn urls(found: &[Endpoint]) -> Vec<(&str, u32)> {
        found.iter().map(|endpoint| (&*endpoint.base_url, endpoint.weight)).collect()
    }

    #[tokio::test]
    async fn the_targets_of_the_lowest_priority_are_the_endpoints() {
        let server = NameServer::start().await;
        let source = source(&server);
        server.answers(
            17,
            &[(10, 3, 6060, "B.users."), (20, 1, 6060, "c."), (10, 0, 80, "a.users.")],
        );
        let mut found = source.resolve("users", &mut ()).await.unwrap();
        found.endpoints.sort_by(|a, b| a.id.cmp(&b.id));
        let expected = [("http://a.users/api", 0), ("http://b.users:6060/api", 3)];
        assert_eq!(urls(&found.endpoints), expected);
        assert_eq!(found.pause, Some(Duration::from_secs(17)));
        // The target `.` means no service, and port 0 is unusable.
        server.answers(17, &[(10, 1, 6060, "."), (10, 1, 0, "a."), (20, 1, 6060, "c.")]);
        let found = source.resolve("users", &mut ()).await.unwrap();
        assert_eq!(urls(&found.endpoints), [("http://c:6060/api", 1)]);
        server.answers(17, &[(0, 0, 0, ".")]);
        assert_eq!(source.resolve("users", &mut ()).await.unwrap().endpoints, []);
    }

    #[tokio::test]
    async fn more_records_than_a_datagram_holds_are_found() {
        let server = NameServer::start().await;
        let records: Vec<_> =
            (1..=500).map(|port| (0, 1, port, "a-rather-long-name.users.")).collect();
        server.answers(1, &records);
        let found = source(&server).resolve("users", &mut ()).await.unwrap();
        assert_eq!(found.endpoints.len(), 500);
    }

    #[tokio::test]
    async fn missing_records_give_no_endpoints_and_server_errors_fail() {
        let server = NameServer::start().await;
        let source = source(&server);
        server.answers(1, &[]);
        assert_eq!(source.resolve("users", &mut ()).await.unwrap().endpoints, []);
        assert_eq!(source.resolve("orders", &mut ()).await.unwrap().endpoints, []);
        for code in [ResponseCode::ServFail, ResponseCode::Refused] {
            server.fails(code);
            let error = source.resolve("users", &mut ()).await.unwrap_err().to_string();
            assert!(error.starts_with(&format!("the SRV query for `{NAME}` failed")), "{error}");
        }
        server.fails(ResponseCode::NXDomain);
        assert_eq!(source.resolve("users", &mut ()).await.unwrap().endpoints, []);
        assert!(source.resolve("a/b", &mut ()).await.is_err());
    }

    #[tokio::test]
    async fn records_are_followed_while_the_server_comes_and_goes() {
        let server = NameServer::start().await;
        let second = Duration::from_secs(1);
        let srv = Srv::with_name_servers(BASE_URL, [server.address]).unwrap().every(second);
        let mut receiver = srv.watch("Users");
        timeout(second / 2, receiver.changed()).await.unwrap_err();
        server.answers(1, &[(0, 1, 6060, "a.")]);
        let mut next = async |expected: &[&str]| {
            timeout(20 * second, receiver.changed()).await.unwrap().unwrap();
            let Endpoints::Known(known) = receiver.borrow_and_update().clone() else {
                panic!("nothing is known")
            };
            assert_eq!(known.iter().map(|endpoint| &*endpoint.id).collect::<Vec<_>>(), expected);
        };
        next(&["http://a:6060/api"]).await;
        server.answers(1, &[(0, 1, 6060, "b."), (0, 1, 6060, "a.")]);
        next(&["http://a:6060/api", "http://b:6060/api"]).await;
        server.fails(ResponseCode::ServFail);
        tokio::time::sleep(2 * second).await;
        server.answers(1, &[(0, 1, 6060, "b.")]);
        next(&["http://b:6060/api"]).await;
    }

    #[test]
    fn a_base_url_with_a_port_is_refused() {
        assert_eq!(
            Srv::new("http://users:6060").unwrap_err().to_string(),
            "base URL `http://users:6060`: remove the port; the SRV records provide it"
        );
    }
}
