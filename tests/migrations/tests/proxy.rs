//! A proxy that rewrites queries, so that the private MariaDB answers as another server would.

use std::io::{self, Read as _, Write as _};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::{Arc, Mutex};
use std::thread;

use doudou_test_support::mysql_server::Database;

/// A proxy to one database. It runs until the test process ends.
pub(crate) struct Proxy {
    /// The URL of the database through the proxy.
    pub(crate) url: String,
    queries: Arc<Mutex<String>>,
}

impl Proxy {
    /// Starts a proxy that passes each query packet through `rewrite`.
    pub(crate) fn start(database: &Database, rewrite: fn(&str) -> String) -> Self {
        Self::at(&database.url, rewrite)
    }

    /// Like [`start`](Self::start), for the database at `url`.
    pub(crate) fn at(url: &str, rewrite: fn(&str) -> String) -> Self {
        let (account, rest) = url.rsplit_once('@').unwrap();
        let (upstream, database) = rest.split_once('/').unwrap();
        let upstream = upstream.to_owned();
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        let queries = Arc::<Mutex<String>>::default();
        let log = Arc::clone(&queries);
        thread::spawn(move || {
            for client in listener.incoming() {
                let mut client = client.unwrap();
                let mut server = TcpStream::connect(&upstream).unwrap();
                let mut from = server.try_clone().unwrap();
                let mut to = client.try_clone().unwrap();
                thread::spawn(move || io::copy(&mut from, &mut to));
                let log = Arc::clone(&log);
                thread::spawn(move || {
                    while forward(&mut client, &mut server, rewrite, &log).is_ok() {}
                    server.shutdown(Shutdown::Both)
                });
            }
        });
        Self { url: format!("{account}@{address}/{database}?tls=disabled"), queries }
    }

    /// Returns the queries received so far, before rewriting.
    pub(crate) fn queries(&self) -> String {
        self.queries.lock().unwrap().clone()
    }
}

fn forward(
    client: &mut TcpStream,
    server: &mut TcpStream,
    rewrite: fn(&str) -> String,
    log: &Mutex<String>,
) -> io::Result<()> {
    const COM_QUERY: u8 = 3;
    let mut header = [0; 4];
    client.read_exact(&mut header)?;
    let sequence = std::mem::take(&mut header[3]);
    let mut payload = vec![0; u32::from_le_bytes(header) as usize];
    client.read_exact(&mut payload)?;
    if sequence == 0 && payload[0] == COM_QUERY {
        let query = String::from_utf8(payload.split_off(1)).unwrap();
        log.lock().unwrap().push_str(&query);
        payload.extend(rewrite(&query).bytes());
    }
    server.write_all(&[&payload.len().to_le_bytes()[..3], &[sequence], &payload].concat())
}

/// Rewrites the session setup so that the server appears as MySQL 8.4 with one variable.
pub(crate) fn as_mysql(query: &str, variable: &str, value: &str) -> String {
    let Some((start, show)) = query.split_once("SHOW VARIABLES") else { return query.to_owned() };
    let start = start.replace("VERSION(), @@version_comment", "'8.4.0', ''");
    let rest = show.find(';').map_or("", |end| &show[end..]);
    format!("{start}SELECT '{variable}', '{value}'{rest}")
}

/// Makes a query fail with the given error code if it contains `text`.
pub(crate) fn reject(query: &str, text: &str, code: u16) -> String {
    if query.contains(text) {
        format!("SIGNAL SQLSTATE 'HY000' SET MYSQL_ERRNO = {code}, MESSAGE_TEXT = 'rejected'")
    } else {
        query.to_owned()
    }
}
