//! A private etcd process and a fault-injecting proxy.

use std::ffi::OsString;
use std::fs::File;
use std::net::SocketAddr;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicU8, Ordering};
use std::time::Duration;

use etcd_client::Client;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::task::JoinHandle;

/// An etcd process that is killed when dropped.
pub(crate) struct Process {
    directory: tempfile::TempDir,
    child: Option<Child>,
    pub(crate) address: SocketAddr,
    peers: SocketAddr,
    /// Whether etcd requires HTTPS and the test client certificate.
    https: bool,
    /// Peer addresses of all members of its cluster.
    cluster: Vec<SocketAddr>,
}

impl Process {
    /// Starts etcd and waits until it responds.
    pub(crate) async fn start() -> Self {
        let mut process = Self::prepare();
        process.run().await;
        process
    }

    /// Starts a cluster of three members.
    pub(crate) async fn three() -> [Self; 3] {
        let mut members = [(); 3].map(|()| Self::prepare());
        let cluster: Vec<_> = members.iter().map(|member| member.peers).collect();
        members.iter_mut().for_each(|member| member.cluster.clone_from(&cluster));
        let [a, b, c] = &mut members;
        tokio::join!(a.run(), b.run(), c.run());
        members
    }

    /// Allocates addresses and a directory without starting etcd.
    pub(crate) fn prepare() -> Self {
        let directory = tempfile::tempdir().unwrap();
        // A private loopback address keeps the ports free while etcd is down.
        static NEXT: AtomicU8 = AtomicU8::new(1);
        let [.., run] = std::process::id().to_be_bytes();
        let ip = [127, 98, run, NEXT.fetch_add(1, Ordering::Relaxed)];
        let address = (ip, 23_790).into();
        let peers = (ip, 23_800).into();
        Self { directory, child: None, address, peers, https: false, cluster: vec![peers] }
    }

    /// Starts etcd with mutual TLS.
    #[cfg(feature = "etcd-tls")]
    pub(crate) async fn start_https() -> Self {
        let mut process = Self::prepare();
        process.https = true;
        // The test certificate is for 127.0.0.1.
        process.address = TcpListener::bind("127.0.0.1:0").await.unwrap().local_addr().unwrap();
        process.run().await;
        process
    }

    pub(crate) async fn run(&mut self) {
        let scheme = if self.https { "https" } else { "http" };
        let clients = format!("{scheme}://{}", self.address);
        let peers = format!("http://{}", self.peers);
        let tests = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests");
        let tls = [
            ("--cert-file", "../../tests/fixtures/tls/first.cert.pem"),
            ("--key-file", "../../tests/fixtures/tls/first.key.pem"),
            ("--trusted-ca-file", "etcd/client.cert.pem"),
        ];
        let cluster: Vec<_> = self
            .cluster
            .iter()
            .map(|address| format!("{}=http://{address}", address.ip()))
            .collect();
        let log = File::create(self.directory.path().join("log")).unwrap();
        let command = Command::new("etcd")
            .args(["--name", &self.peers.ip().to_string(), "--data-dir"])
            .arg(self.directory.path().join("data"))
            .args(["--listen-client-urls", &clients, "--advertise-client-urls", &clients])
            .args(["--listen-peer-urls", &peers, "--initial-advertise-peer-urls", &peers])
            .args(["--initial-cluster", &cluster.join(",")])
            // etcd's minimum lease is 1.5 election timeouts.
            .args(["--heartbeat-interval", "50", "--election-timeout", "500"])
            .args(["--logger", "zap", "--log-outputs", "stderr"])
            .args(self.https.then_some("--client-cert-auth"))
            .args(tls.iter().filter(|_| self.https).flat_map(|(option, file)| {
                [OsString::from(option), tests.join(file).into_os_string()]
            }))
            // A flush on a busy disk can outlast an election or a lease.
            .env("ETCD_UNSAFE_NO_FSYNC", "true")
            .stdout(Stdio::null())
            .stderr(log)
            .spawn();
        self.child = Some(command.expect("etcd should be installed (Debian: etcd-server)"));
        for _ in 0..1200 {
            tokio::time::sleep(Duration::from_millis(50)).await;
            if self.answers().await {
                return;
            }
        }
        let log = std::fs::read_to_string(self.directory.path().join("log")).unwrap();
        panic!("etcd doesn't answer:\n{log}");
    }

    async fn answers(&self) -> bool {
        if self.https {
            return TcpStream::connect(self.address).await.is_ok();
        }
        let Ok(mut client) = Client::connect([self.address.to_string()], None).await else {
            return false;
        };
        let answer = tokio::time::timeout(Duration::from_secs(1), client.get("x", None)).await;
        matches!(answer, Ok(Ok(_)))
    }

    /// Kills etcd with SIGKILL.
    pub(crate) fn kill(&mut self) {
        if let Some(mut child) = self.child.take() {
            child.kill().unwrap();
            child.wait().unwrap();
        }
    }

    /// Deletes etcd's data.
    pub(crate) fn forget(&mut self) {
        assert!(self.child.is_none());
        std::fs::remove_dir_all(self.data()).unwrap();
    }

    fn data(&self) -> impl AsRef<Path> {
        self.directory.path().join("data")
    }

    pub(crate) async fn client(&self) -> Client {
        Client::connect([self.address.to_string()], None).await.unwrap()
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.kill();
    }
}

/// A TCP proxy between a client and etcd.
pub(crate) struct Proxy {
    pub(crate) address: SocketAddr,
    rules: watch::Sender<Rules>,
    task: JoinHandle<()>,
}

#[derive(Debug, Clone, Default)]
struct Rules {
    /// Connections are cut, new ones too.
    cut: bool,
    /// Traffic to etcd is held back.
    held: bool,
    /// Start holding traffic once etcd has sent these bytes.
    until_said: Option<&'static [u8]>,
    /// Cut all connections instead of passing these bytes to etcd.
    cut_at: Option<&'static [u8]>,
    /// Number of connections accepted.
    connections: usize,
    /// The first `silenced` connections hang without an error.
    silenced: usize,
}

impl Proxy {
    pub(crate) async fn to(target: SocketAddr) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let rules = watch::Sender::new(Rules::default());
        let of_task = rules.clone();
        let task = tokio::spawn(async move {
            loop {
                let (stream, _) = listener.accept().await.unwrap();
                let number = of_task.borrow().connections;
                of_task.send_modify(|rules| rules.connections += 1);
                tokio::spawn(carry(stream, target, number, of_task.clone()));
            }
        });
        Self { address, rules, task }
    }

    pub(crate) fn open(&self) {
        self.rules.send_modify(|rules| (rules.cut, rules.held) = (false, false));
    }

    pub(crate) fn cut(&self) {
        self.rules.send_modify(|rules| rules.cut = true);
    }

    /// Cuts all connections at the first request that contains `bytes`, and waits for `reconnects`
    /// further connections.
    pub(crate) async fn cut_at(&self, bytes: &'static [u8], reconnects: usize) {
        self.rules.send_modify(|rules| rules.cut_at = Some(bytes));
        let mut rules = self.rules.subscribe();
        let before = rules.wait_for(|rules| rules.cut).await.unwrap().connections;
        rules.wait_for(|rules| rules.connections >= before + reconnects).await.unwrap();
    }

    /// Makes all existing connections hang. New ones work.
    pub(crate) fn silence(&self) {
        self.rules.send_modify(|rules| rules.silenced = rules.connections);
    }

    /// Holds traffic to etcd once etcd has sent `said`.
    pub(crate) fn hold_after(&self, said: &'static [u8]) {
        self.rules.send_modify(|rules| rules.until_said = Some(said));
    }

    /// Waits until traffic is held.
    pub(crate) async fn is_held(&self) {
        self.rules.subscribe().wait_for(|rules| rules.held).await.unwrap();
    }
}

impl Drop for Proxy {
    fn drop(&mut self) {
        self.task.abort();
        self.cut();
    }
}

async fn carry(near: TcpStream, target: SocketAddr, number: usize, rules: watch::Sender<Rules>) {
    let Ok(far) = TcpStream::connect(target).await else { return };
    let (near_read, near_write) = near.into_split();
    let (far_read, far_write) = far.into_split();
    let there = async {
        let moves = |rules: &Rules| !rules.held && !rules.cut && rules.silenced <= number;
        let notice = |bytes: &[u8]| {
            rules.send_if_modified(|rules| {
                let is_found = rules.cut_at.take_if(|part| contains(bytes, part)).is_some();
                rules.cut |= is_found;
                is_found
            });
        };
        pump(near_read, far_write, rules.subscribe(), moves, notice).await;
    };
    let back = async {
        let notice = |bytes: &[u8]| {
            rules.send_if_modified(|rules| {
                let said = rules.until_said.is_some_and(|said| contains(bytes, said));
                if said {
                    rules.until_said = None;
                    rules.held = true;
                }
                said
            });
        };
        let moves = |rules: &Rules| rules.silenced <= number;
        pump(far_read, near_write, rules.subscribe(), moves, notice).await;
    };
    let mut seen = rules.subscribe();
    tokio::select! {
        () = there => {}
        () = back => {}
        _ = seen.wait_for(|rules| rules.cut) => {}
    }
}

async fn pump(
    mut from: OwnedReadHalf,
    mut to: OwnedWriteHalf,
    mut rules: watch::Receiver<Rules>,
    moves: impl Fn(&Rules) -> bool,
    notice: impl Fn(&[u8]),
) {
    let mut buffer = vec![0; 64 << 10];
    while let Ok(length @ 1..) = from.read(&mut buffer).await {
        notice(&buffer[..length]);
        if rules.wait_for(&moves).await.is_err() || to.write_all(&buffer[..length]).await.is_err() {
            return;
        }
    }
}

fn contains(bytes: &[u8], part: &[u8]) -> bool {
    bytes.windows(part.len()).any(|window| window == part)
}
