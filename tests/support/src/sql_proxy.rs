//! A proxy for MySQL's protocol that imitates the habits of real ones, such as Gaea.
//!
//! Each client gets two sessions. The proxy repeats the client's login for the second, which works
//! only for an account without a password.

use std::io;
use std::sync::{Arc, Mutex};

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};

use crate::mysql_server::{Database, on_a_thread};

const COM_QUERY: u8 = 3;
const COM_STMT_PREPARE: u8 = 0x16;
/// A bit in the first byte of a login.
const CLIENT_FOUND_ROWS: u8 = 2;
/// A bit in the third byte of a login.
const CLIENT_MULTI_STATEMENTS: u8 = 1;

/// The ways in which the proxy differs from a server. It always takes one statement at a time.
#[derive(Debug, Clone, Default)]
pub struct Habits {
    /// Refuses a `SET` whose value must be computed.
    pub needs_literals: bool,
    /// Replaces the first text with the second in each query.
    pub replaces: Option<(&'static str, &'static str)>,
    /// Logs in without `CLIENT_FOUND_ROWS`.
    pub counts_changed_rows: bool,
    /// Outside a transaction, sends text queries to the two sessions in turn.
    pub pools_sessions: bool,
    /// Outside a transaction, sends each `SELECT` to the second server.
    pub splits_reads: bool,
}

/// A running proxy.
pub struct SqlProxy {
    /// The URL of the database, with the address of the proxy.
    pub url: String,
    log: Log,
}

/// The statements of each client, in the order of their logins.
type Log = Arc<Mutex<Vec<Vec<String>>>>;

fn address(url: &str) -> &str {
    url.rsplit('@').next().unwrap().split('/').next().unwrap()
}

/// The name of the account without a password. It has all privileges, unless a test revokes some.
pub fn account(database: &Database) -> String {
    database.name.split('_').take(2).chain(["proxy"]).collect::<Vec<_>>().join("_")
}

impl SqlProxy {
    /// Starts a proxy for a database. It runs until the process ends.
    pub async fn start(database: &Database, habits: Habits) -> Self {
        Self::with_reader(database, &database.server.url, habits).await
    }

    /// Like [`start`](Self::start), with the second sessions on the server at `reader`.
    pub async fn with_reader(database: &Database, reader: &str, habits: Habits) -> Self {
        let user = account(database);
        let name = &database.name;
        let create = format!(
            "CREATE DATABASE IF NOT EXISTS {name}; CREATE USER IF NOT EXISTS {user}@'127.0.0.1'; \
             GRANT ALL ON {name}.* TO {user}@'127.0.0.1'"
        );
        let servers = [&*database.server.url, reader];
        for url in servers {
            crate::mysql_server::execute(url, &create).await.unwrap();
        }
        let servers = servers.map(|url| address(url).to_owned());
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        listener.set_nonblocking(true).unwrap();
        let url = format!("mysql://{user}@{}/{name}?tls=disabled", listener.local_addr().unwrap());
        let log = Log::default();
        let proxy = Self { url, log: Arc::clone(&log) };
        let accept = async move {
            let listener = TcpListener::from_std(listener).unwrap();
            while let Ok((client, _)) = listener.accept().await {
                tokio::spawn(serve(client, servers.clone(), habits.clone(), Arc::clone(&log)));
            }
        };
        // A test may block its own runtime while it waits for a program.
        std::thread::spawn(|| on_a_thread(accept));
        proxy
    }

    /// Returns the statements that each client has sent or prepared.
    pub fn statements(&self) -> Vec<Vec<String>> {
        self.log.lock().unwrap().clone()
    }
}

struct Packet {
    number: u8,
    body: Vec<u8>,
}

impl Packet {
    async fn read(from: &mut TcpStream) -> io::Result<Self> {
        let head = from.read_u32_le().await?;
        let mut body = vec![0; head as usize & 0xff_ffff];
        from.read_exact(&mut body).await?;
        Ok(Self { number: head.to_le_bytes()[3], body })
    }

    async fn write(&self, to: &mut TcpStream) -> io::Result<()> {
        to.write_all(&[&self.body.len().to_le_bytes()[..3], &[self.number], &self.body].concat())
            .await
    }
}

async fn log_in(
    client: &mut TcpStream,
    servers: &[String; 2],
    habits: &Habits,
) -> io::Result<[TcpStream; 2]> {
    let mut first = TcpStream::connect(&servers[0]).await?;
    let mut second = TcpStream::connect(&servers[1]).await?;
    for stream in [&*client, &first, &second] {
        stream.set_nodelay(true)?;
    }
    Packet::read(&mut first).await?.write(client).await?;
    Packet::read(&mut second).await?;
    let mut login = Packet::read(client).await?;
    login.body[2] &= !CLIENT_MULTI_STATEMENTS;
    if habits.counts_changed_rows {
        login.body[0] &= !CLIENT_FOUND_ROWS;
    }
    login.write(&mut first).await?;
    login.write(&mut second).await?;
    assert_eq!(Packet::read(&mut second).await?.body[0], 0, "the second login has failed");
    Ok([first, second])
}

async fn serve(
    mut client: TcpStream,
    servers: [String; 2],
    habits: Habits,
    log: Log,
) -> io::Result<()> {
    let number = {
        let mut log = log.lock().unwrap();
        log.push(Vec::new());
        log.len() - 1
    };
    let mut sessions = log_in(&mut client, &servers, &habits).await?;
    let mut current = 0;
    let mut is_in_transaction = false;
    let mut answer = vec![0; 1 << 16];
    loop {
        // The client sends nothing before it has the whole answer, so the end of that needs no parsing.
        let mut first_byte = [0];
        tokio::select! {
            _ = client.peek(&mut first_byte) => {}
            count = sessions[current].read(&mut answer) => match count? {
                0 => return Ok(()),
                count => {
                    client.write_all(&answer[..count]).await?;
                    continue;
                }
            },
        }
        let mut packet = Packet::read(&mut client).await?;
        let command = packet.body[0];
        if matches!(command, COM_QUERY | COM_STMT_PREPARE) {
            let sql = String::from_utf8(packet.body.split_off(1)).unwrap();
            log.lock().unwrap()[number].push(sql.trim().to_owned());
            let sql = habits.rewrite(sql.trim());
            packet.body.extend(sql.bytes());
            is_in_transaction |= sql == "START TRANSACTION";
            current =
                if is_in_transaction { 0 } else { habits.next_session(current, command, &sql) };
            is_in_transaction &= !matches!(&*sql, "COMMIT" | "ROLLBACK");
            if sql.starts_with("SET ") {
                packet.write(&mut sessions[1 - current]).await?;
                Packet::read(&mut sessions[1 - current]).await?;
            }
        } else if habits.pools_sessions {
            current = 0;
        }
        packet.write(&mut sessions[current]).await?;
    }
}

impl Habits {
    fn rewrite(&self, sql: &str) -> String {
        if self.needs_literals && sql.starts_with("SET ") && sql.contains(['(', '@']) {
            return "SIGNAL SQLSTATE 'HY000' SET MESSAGE_TEXT = 'not a literal'".to_owned();
        }
        self.replaces.map_or_else(|| sql.to_owned(), |(old, new)| sql.replace(old, new))
    }

    /// Chooses the session for a statement outside a transaction.
    fn next_session(&self, current: usize, command: u8, sql: &str) -> usize {
        if self.splits_reads {
            usize::from(sql.starts_with("SELECT "))
        } else if self.pools_sessions && command == COM_QUERY {
            1 - current
        } else {
            0
        }
    }
}
