//! Counts a server's instructions per gRPC call, as the slope between two runs under Callgrind.
//!
//! With a server's name and an address as arguments, this program is that server.

mod peer;
#[path = "../../rig/src/svc.rs"]
mod svc;
#[path = "../../rig/src/users.rs"]
mod users;

mod proto {
    tonic::include_proto!("users.v1");
}
doudou_rt::include_service!(mod api, "svc");

use std::net::{SocketAddr, TcpListener};
use std::process::{Command, Stdio};
use std::time::Duration;
use std::{env, fs, io};

use doudou_rt::{BoxError, Config, Server};
use doudou_test_support::table;
use proto::users_service_client::UsersServiceClient;
use proto::users_service_server::UsersServiceServer;
use tokio::runtime::Builder;

const SERVERS: [&str; 3] = ["tonic", "bare", "default stack"];
const CALLS: [&str; 3] = ["PageUsers", "GetUser", "GetPing"];
const COUNTS: [u32; 2] = [200, 1200];

fn main() -> Result<(), BoxError> {
    if let [_, server, address] = &env::args().collect::<Vec<_>>()[..] {
        return serve(server, address.parse()?);
    }
    let runtime = Builder::new_current_thread().enable_all().build()?;
    let mut rows = SERVERS.map(|server| vec![server.to_owned()]);
    for call in CALLS {
        let mut first = None;
        for (server, row) in SERVERS.into_iter().zip(&mut rows) {
            let (few, _) = runtime.block_on(count(server, call, COUNTS[0]))?;
            let (many, answer) = runtime.block_on(count(server, call, COUNTS[1]))?;
            let slope = (many - few) / f64::from(COUNTS[1] - COUNTS[0]);
            let (baseline, expected) = first.get_or_insert((slope, answer.clone()));
            assert_eq!(answer, *expected, "the servers must agree");
            row.extend([table::grouped(slope), format!("{:.2}", slope / *baseline)]);
        }
    }
    let header = [""].into_iter().chain(CALLS.into_iter().flat_map(|call| [call, "ratio"]));
    print!("{}", table::table(&header.collect::<Vec<_>>(), &rows));
    Ok(())
}

/// Serves on one worker thread until the standard input ends.
fn serve(name: &str, address: SocketAddr) -> Result<(), BoxError> {
    let runtime = Builder::new_multi_thread().worker_threads(1).enable_all().build()?;
    if name == "tonic" {
        let service = UsersServiceServer::new(peer::Peer);
        runtime.spawn(tonic::transport::Server::builder().add_service(service).serve(address));
    } else {
        let is_bare = name == "bare";
        let config = Config {
            banner: false,
            log_level: "error".parse()?,
            host: address.ip().to_string(),
            port: address.port(),
            manage_enable: !is_bare,
            ..Config::default()
        };
        let server = Server::new(api::UsersServer::new(users::MadeUp)).config(config);
        runtime.spawn(if is_bare { server.bare() } else { server }.run());
    }
    io::read_to_string(io::stdin())?;
    std::process::exit(0)
}

/// Returns the instructions of a whole run, and its last answer. The profile stays beside the program.
async fn count(server: &str, call: &str, times: u32) -> Result<(f64, String), BoxError> {
    let program = env::current_exe()?;
    let profile = program.with_file_name(format!("{server}-{call}-{times}.callgrind"));
    let address = TcpListener::bind("127.0.0.1:0")?.local_addr()?;
    let mut process = Command::new("valgrind")
        .args([
            "--quiet",
            "--tool=callgrind",
            &format!("--callgrind-out-file={}", profile.display()),
        ])
        .arg(program)
        .args([server, &address.to_string()])
        // As in the benchmark `requests`, so that the layout of the heap has no effect.
        .env("GLIBC_TUNABLES", "glibc.malloc.tcache_count=100")
        .stdin(Stdio::piped())
        .spawn()?;
    let mut client = loop {
        match UsersServiceClient::connect(format!("http://{address}")).await {
            Err(_) if process.try_wait()?.is_none() => {
                tokio::time::sleep(Duration::from_millis(100)).await
            }
            client => break client?,
        }
    };
    let mut answer = String::new();
    for _ in 0..times {
        answer = match call {
            "PageUsers" => format!("{:?}", client.page_users(page()).await?.get_ref()),
            "GetUser" => {
                format!("{:?}", client.get_user(proto::GetUserRequest { id: 42 }).await?.get_ref())
            }
            _ => format!("{:?}", client.get_ping(proto::GetPingRequest {}).await?.get_ref()),
        };
    }
    process.wait()?;
    let text = fs::read_to_string(profile)?;
    let total = text.lines().find_map(|line| line.strip_prefix("totals: "));
    Ok((total.ok_or("the profile has no total")?.parse()?, answer))
}

fn page() -> proto::PageUsersRequest {
    let order = proto::Order { column: "id".to_owned(), direction: proto::Direction::Desc.into() };
    let filter = Some(proto::Filter { name: String::new(), dept: 10 });
    let page = Some(proto::Page { orders: vec![order], page_no: 1, size: 10 });
    proto::PageUsersRequest { query: Some(proto::PageQuery { filter, page }) }
}
