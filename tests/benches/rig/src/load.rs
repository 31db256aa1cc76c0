//! A load generator and its request scenarios.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::sync::LazyLock;
use std::time::{Duration, Instant};

use crate::Error;

/// Response timeout, long enough for a server under Valgrind.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(30);

/// A named request and its expected status.
#[derive(Debug, Clone, Copy)]
pub struct Scenario {
    /// Name used in result tables.
    pub name: &'static str,
    /// The HTTP method.
    pub method: &'static str,
    /// The path and the query.
    pub path: &'static str,
    /// Header lines besides the host and those of the body.
    pub headers: &'static str,
    /// Further header lines. Each request has the next of them, in a cycle.
    pub varying: &'static [String],
    /// The JSON body; empty for none.
    pub body: &'static str,
    /// Expected response status.
    pub status: u16,
    /// Whether each request uses a new connection.
    pub reconnect: bool,
}

/// The measured scenarios.
pub const SCENARIOS: [Scenario; 3] = [
    Scenario {
        name: "POST /page/users",
        method: "POST",
        path: "/page/users",
        headers: "",
        varying: &[],
        body: r#"{"filter":{"name":"","dept":10},"page":{"orders":[{"column":"id","direction":"desc"}],"pageNo":1,"size":10}}"#,
        status: 200,
        reconnect: false,
    },
    Scenario {
        name: "GET /user?id=42",
        method: "GET",
        path: "/user?id=42",
        headers: "",
        varying: &[],
        body: "",
        status: 200,
        reconnect: false,
    },
    Scenario {
        name: "GET /ping",
        method: "GET",
        path: "/ping",
        headers: "",
        varying: &[],
        body: "",
        status: 200,
        reconnect: false,
    },
];

/// The scenario that opens a new connection for every request.
pub const CONNECTION: Scenario =
    Scenario { name: "connection, GET /ping", reconnect: true, ..SCENARIOS[2] };

/// A request with the headers that a client library and a proxy typically add.
pub const HEADERS: Scenario = Scenario {
    name: "GET /user, 8 headers",
    headers: "user-agent: python-requests/2.32.3\r\naccept: */*\r\n\
              accept-encoding: gzip, deflate\r\nconnection: keep-alive\r\n\
              authorization: Bearer 0123456789abcdef0123456789abcdef\r\n\
              x-forwarded-for: 192.0.2.1\r\nx-forwarded-proto: https\r\n",
    ..SCENARIOS[1]
};

/// Returns the request for a page of 400 KiB: 100 users with long names.
#[must_use]
pub fn large() -> Scenario {
    static BODY: LazyLock<String> = LazyLock::new(|| {
        let filter = format!(r#"{{"name":"{}","dept":10}}"#, "x".repeat(4016));
        format!(r#"{{"filter":{filter},"page":{{"orders":[],"pageNo":1,"size":100}}}}"#)
    });
    Scenario { name: "400 KiB of JSON", body: &BODY, ..SCENARIOS[0] }
}

/// Unmeasured requests on which the servers must also agree: other pages and invalid requests.
const OTHERS: [Scenario; 6] = [
    Scenario {
        body: r#"{"filter":{"name":"é\"\n","dept":0},"page":{"orders":[],"pageNo":34,"size":3}}"#,
        ..SCENARIOS[0]
    },
    Scenario { body: r#"{"filter":{"name":"","dept":10}}"#, status: 400, ..SCENARIOS[0] },
    Scenario { path: "/user?x=%20&id=7", ..SCENARIOS[1] },
    Scenario { path: "/user?id=x", status: 400, ..SCENARIOS[1] },
    Scenario { path: "/nothing/here", status: 404, ..SCENARIOS[1] },
    Scenario { path: "/page/users", status: 405, ..SCENARIOS[1] },
];

impl Scenario {
    fn request(&self, number: usize) -> Vec<u8> {
        let Self { method, path, headers, body, .. } = self;
        let mut request = format!("{method} {path} HTTP/1.1\r\nhost: localhost\r\n{headers}");
        request.extend(self.varying.get(number).map(String::as_str));
        if !body.is_empty() {
            let length = body.len();
            request += &format!("content-type: application/json\r\ncontent-length: {length}\r\n");
        }
        request += "\r\n";
        request += body;
        request.into_bytes()
    }
}

/// A response of known length.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Answer {
    status: u16,
    content_type: Option<String>,
    /// The number of bytes from the status line to the end of the head.
    head: usize,
    body: Vec<u8>,
}

impl Answer {
    fn read(stream: &mut impl BufRead) -> Result<Self, Error> {
        let mut answer = Self { status: 0, content_type: None, head: 0, body: Vec::new() };
        let mut line = String::new();
        loop {
            line.clear();
            let length = stream.read_line(&mut line)?;
            if length == 0 {
                return Err("the server closed the connection".into());
            }
            answer.head += length;
            let text = line.trim_end();
            if text.is_empty() {
                break;
            }
            if let Some(status) = text.strip_prefix("HTTP/1.1 ") {
                answer.status = status.get(..3).unwrap_or_default().parse()?;
            } else if let Some((name, value)) = text.split_once(": ") {
                match &*name.to_ascii_lowercase() {
                    "content-length" => answer.body.resize(value.parse()?, 0),
                    "content-type" => answer.content_type = Some(value.to_owned()),
                    _ => {}
                }
            }
        }
        stream.read_exact(&mut answer.body)?;
        Ok(answer)
    }
}

/// Checks that two servers return the same status, content type and body. For error responses, only
/// the status is compared.
///
/// # Errors
/// Fails if the responses differ or a server does not respond.
pub fn compare(one: SocketAddr, other: SocketAddr) -> Result<(), Error> {
    let [mut one, mut other] = [BufReader::new(connect(one)?), BufReader::new(connect(other)?)];
    for scenario in SCENARIOS.iter().chain(&OTHERS) {
        let ask = |stream: &mut BufReader<TcpStream>| {
            stream.get_mut().write_all(&scenario.request(0))?;
            Answer::read(stream)
        };
        let answers = [ask(&mut one)?, ask(&mut other)?];
        let [one, other] = &answers;
        let Scenario { method, path, status, .. } = scenario;
        let succeeded = *status < 400;
        if answers.iter().any(|answer| answer.status != *status)
            || succeeded && (one.content_type != other.content_type || one.body != other.body)
        {
            return Err(format!("{method} {path} is answered differently: {answers:?}").into());
        }
    }
    Ok(())
}

/// Waits for a server to answer.
///
/// # Errors
/// Fails if the server does not respond within `patience`.
pub fn wait_for(address: SocketAddr, patience: Duration) -> Result<(), Error> {
    let start = Instant::now();
    let ping = |status| Load::open(address, &Scenario { status, ..SCENARIOS[2] }, 1);
    loop {
        // The example service has no such route.
        match ping(200).or_else(|_| ping(404)) {
            Ok(_) => return Ok(()),
            Err(_) if start.elapsed() < patience => {
                std::thread::sleep(Duration::from_millis(20));
            }
            Err(error) => return Err(format!("{address} doesn't answer: {error}").into()),
        }
    }
}

/// Connections that send one request again and again.
///
/// One thread drives them: it writes the request to each of them, and then reads their answers.
#[derive(Debug)]
pub struct Load {
    address: SocketAddr,
    reconnect: bool,
    connections: Vec<TcpStream>,
    requests: Vec<Vec<u8>>,
    sent: usize,
    first: Answer,
    buffer: Vec<u8>,
}

impl Load {
    /// Connects and sends one request to record the expected response.
    ///
    /// # Errors
    /// The server can't be reached, or gives no answer of known length.
    pub fn open(
        address: SocketAddr,
        scenario: &Scenario,
        connections: usize,
    ) -> Result<Self, Error> {
        let requests: Vec<_> =
            (0..scenario.varying.len().max(1)).map(|number| scenario.request(number)).collect();
        let connections =
            (0..connections).map(|_| connect(address)).collect::<io::Result<Vec<_>>>()?;
        let Some(mut connection) = connections.first() else {
            return Err("a load needs a connection".into());
        };
        connection.write_all(&requests[0])?;
        let first = Answer::read(&mut BufReader::new(connection))?;
        if first.status != scenario.status || first.body.is_empty() {
            return Err(format!("{} is answered with {first:?}", scenario.name).into());
        }
        let buffer = vec![0; first.head + first.body.len()];
        Ok(Self {
            address,
            reconnect: scenario.reconnect,
            connections,
            requests,
            sent: 1,
            first,
            buffer,
        })
    }

    /// Sends `count` requests and returns the elapsed time.
    ///
    /// # Errors
    /// Fails if a response differs from the recorded one.
    pub fn send(&mut self, count: u64) -> Result<Duration, Error> {
        let Self { address, reconnect, connections, requests, sent, first, buffer } = self;
        let start = Instant::now();
        let mut rest = usize::try_from(count)?;
        while rest > 0 {
            let busy = rest.min(connections.len());
            let busy = &mut connections[..busy];
            for connection in &mut *busy {
                if *reconnect {
                    *connection = connect(*address)?;
                }
                connection.write_all(&requests[*sent % requests.len()])?;
                *sent += 1;
            }
            for connection in &mut *busy {
                connection.read_exact(buffer)?;
                if !buffer.ends_with(&first.body) {
                    return Err("an answer differs from the one before".into());
                }
            }
            rest -= busy.len();
        }
        Ok(start.elapsed())
    }
}

fn connect(address: SocketAddr) -> io::Result<TcpStream> {
    let stream = TcpStream::connect(address)?;
    stream.set_nodelay(true)?;
    stream.set_read_timeout(Some(RESPONSE_TIMEOUT))?;
    Ok(stream)
}
