//! Times the servers for each protocol, and the clients.

use std::cell::Cell;
use std::net::{SocketAddr, TcpListener};
use std::time::Duration;

use futures_util::StreamExt as _;
use jsonwebtoken::{EncodingKey, Header};
use serde_json::json;
use tokio::process::{Child, Command};

use crate::measure::{Report, Side, Work, cpu_during, cpu_of};
use crate::proto::ledgers_service_client::LedgersServiceClient;
use crate::servers::{Claims, NAME, SECRET};
use crate::svc::{Entry, Ledger};
use crate::{Result, api, proto};

/// The numbers of entries in a call.
const SIZES: [usize; 2] = [50, 5_000];
/// The number of entries in all calls of a run.
const ENTRIES: usize = 50_000;
/// The number of calls with a token in a run.
const TOKENS: u64 = 2_000;

/// This program, started again as a server.
struct Process {
    child: Child,
    address: SocketAddr,
}

impl Process {
    async fn start(name: &str) -> Result<Self> {
        let address = TcpListener::bind("127.0.0.1:0")?.local_addr()?;
        let mut command = Command::new(std::env::current_exe()?);
        let mut child =
            command.args(["--serve", name, &address.to_string()]).kill_on_drop(true).spawn()?;
        while std::net::TcpStream::connect(address).is_err() {
            if child.try_wait()?.is_some() {
                return Err(format!("the service on {name} has not started").into());
            }
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        Ok(Self { child, address })
    }

    fn url(&self, path: &str) -> String {
        format!("http://{}{path}", self.address)
    }

    fn id(&self) -> u32 {
        self.child.id().unwrap_or_default()
    }
}

fn ledger(size: usize) -> Ledger {
    Ledger { entries: (0..size as u32).map(Entry::numbered).collect() }
}

/// Repeats a call with `size` entries until it has had [`ENTRIES`]. Returns the CPU seconds of a
/// process.
async fn each(process: u32, size: usize, mut call: impl AsyncFnMut() -> Result<()>) -> Result<f64> {
    let calls = ENTRIES / size;
    let all = async {
        for _ in 0..calls {
            call().await?;
        }
        Ok(())
    };
    cpu_during(process, all).await
}

pub async fn survey(is_wanted: &dyn Fn(&str) -> bool) -> Result<()> {
    let doudou = Process::start("doudou").await?;
    let mut report = Report::default();
    time_servers(&mut report, &doudou, is_wanted).await?;
    time_clients(&mut report, &doudou, is_wanted).await?;
    report.print("calls");
    Ok(())
}

async fn time_servers(
    report: &mut Report,
    doudou: &Process,
    is_wanted: &dyn Fn(&str) -> bool,
) -> Result<()> {
    let (axum, tonic) = (Process::start("axum").await?, Process::start("tonic").await?);
    let pick = |side, plain| if side == Side::Doudou { doudou } else { plain };
    let http = reqwest::Client::builder().no_proxy().build()?;

    for (name, path) in [("server, JSON", "/reverse"), ("server, MCP", "/mcp")] {
        let cost = async |side, size| {
            let server = pick(side, &axum);
            let params = json!({ "name": "reverse", "arguments": { "ledger": ledger(size) } });
            let body = match path {
                "/mcp" => {
                    json!({ "jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": params })
                }
                _ => json!(ledger(size)),
            };
            let body = body.to_string();
            let call = async || {
                let request =
                    http.post(server.url(path)).header("content-type", "application/json");
                let answer = request.body(body.clone()).send().await?.bytes().await?;
                assert!(answer.len() > size * 50, "{answer:?}");
                Ok(())
            };
            each(server.id(), size, call).await
        };
        if is_wanted(name) {
            report.add(name, SIZES, Work::Equal, cost).await?;
        }
    }

    let grpc = async |side, size| {
        let server = pick(side, &tonic);
        let mut client = LedgersServiceClient::connect(server.url("")).await?;
        let convert = |Entry { id, text, cents, tags }| proto::Entry { id, text, cents, tags };
        let entries = ledger(size).entries.into_iter().map(convert).collect();
        let request = proto::ReverseRequest { ledger: Some(proto::Ledger { entries }) };
        let call = async || {
            let answer = client.reverse(request.clone()).await?.into_inner();
            assert_eq!(answer.result.unwrap_or_default().entries.len(), size);
            Ok(())
        };
        each(server.id(), size, call).await
    };
    if is_wanted("server, gRPC") {
        report.add("server, gRPC", SIZES, Work::Equal, grpc).await?;
    }

    // Each token is new, so no cache helps. The size is the number of its roles.
    let issued = Cell::new(0_u64);
    let jwt = async |side, size: usize| {
        let server = pick(side, &axum);
        let mut roles: Vec<_> = (1..size).map(|number| format!("GROUP_{number}")).collect();
        roles.push("CLERK".into());
        let key = EncodingKey::from_secret(SECRET.as_bytes())?;
        let exp = jsonwebtoken::get_current_timestamp() + 3600;
        let calls = async {
            for _ in 0..TOKENS {
                let sub = issued.replace(issued.get() + 1).to_string();
                let token = jsonwebtoken::encode(
                    &Header::default(),
                    &Claims { sub, iss: NAME.into(), aud: NAME.into(), exp, roles: roles.clone() },
                    &key,
                )?;
                let answer = http.get(server.url("/balance")).bearer_auth(token).send().await?;
                assert_eq!(answer.text().await?, "7");
            }
            Ok(())
        };
        cpu_during(server.id(), calls).await
    };
    if is_wanted("server, JWT") {
        report.add("server, JWT", [3, 300], Work::Growing, jwt).await?;
    }
    Ok(())
}

async fn time_clients(
    report: &mut Report,
    doudou: &Process,
    is_wanted: &dyn Fn(&str) -> bool,
) -> Result<()> {
    let ours = api::LedgersClient::new(&doudou.url(""))?;
    let http = reqwest::Client::builder().no_proxy().build()?;

    for (name, is_stream) in [("Rust client", false), ("Rust client, events", true)] {
        let cost = async |side, size: usize| {
            let call = async || {
                let count = match (side, is_stream) {
                    (Side::Doudou, false) => ours.reverse(ledger(size)).await?.entries.len(),
                    (Side::Doudou, true) => ours.entries(size as u32).await?.count().await,
                    (Side::Plain, false) => {
                        let answer =
                            http.post(doudou.url("/reverse")).json(&ledger(size)).send().await?;
                        answer.json::<Ledger>().await?.entries.len()
                    }
                    (Side::Plain, true) => {
                        read_events(&http, &doudou.url(&format!("/entries?count={size}"))).await?
                    }
                };
                assert_eq!(count, size);
                Ok(())
            };
            // The server is a child of this process, so its time is deducted.
            let server = cpu_of(doudou.id());
            let both = each(std::process::id(), size, call).await?;
            Ok(both - (cpu_of(doudou.id()) - server))
        };
        if is_wanted(name) {
            report.add(name, SIZES, Work::Equal, cost).await?;
        }
    }

    for (name, kind) in [("TypeScript client", "call"), ("TypeScript client, events", "events")] {
        let cost = async |side, size: usize| {
            let side = if side == Side::Doudou { "doudou" } else { "plain" };
            let script = concat!(env!("CARGO_MANIFEST_DIR"), "/src/client.mts");
            let counts = [size, ENTRIES / size].map(|count| count.to_string());
            let mut node = Command::new("node");
            let output =
                node.args([script, &doudou.url(""), side, kind]).args(counts).output().await?;
            let seconds = String::from_utf8(output.stdout)?.trim().parse();
            seconds.map_err(|_| String::from_utf8_lossy(&output.stderr).into())
        };
        if is_wanted(name) {
            report.add(name, SIZES, Work::Equal, cost).await?;
        }
    }
    Ok(())
}

/// Decodes the entries of a stream as they arrive, and returns their number.
async fn read_events(http: &reqwest::Client, url: &str) -> Result<usize> {
    let mut response = http.get(url).send().await?;
    let (mut rest, mut count) = (Vec::new(), 0);
    while let Some(chunk) = response.chunk().await? {
        rest.extend_from_slice(&chunk);
        let complete = rest.iter().rposition(|byte| *byte == b'\n').unwrap_or(0);
        for line in rest[..complete].split(|byte| *byte == b'\n') {
            if let Some(data) = line.strip_prefix(b"data: ") {
                count += usize::from(serde_json::from_slice::<Entry>(data).is_ok());
            }
        }
        rest.drain(..complete);
    }
    Ok(count)
}
