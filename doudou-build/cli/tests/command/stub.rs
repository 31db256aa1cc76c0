//! An HTTP server that stands for another service, and records what it gets.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex};
use std::thread;

/// A request as it has arrived.
#[derive(Clone, Debug)]
pub(crate) struct Seen {
    /// The method and the target, such as `GET /books?page=2`.
    pub(crate) line: String,
    /// The names are in lower case.
    pub(crate) headers: Vec<(String, String)>,
    pub(crate) body: Vec<u8>,
}

impl Seen {
    pub(crate) fn header(&self, name: &str) -> Option<&str> {
        self.headers.iter().find(|(own, _)| own == name).map(|(_, value)| &**value)
    }

    fn read(reader: &mut impl BufRead) -> io::Result<Self> {
        let mut lines = reader.by_ref().lines();
        let first = lines.next().ok_or(io::ErrorKind::UnexpectedEof)??;
        let line = first.trim_end_matches(" HTTP/1.1").to_owned();
        let mut seen = Self { line, headers: Vec::new(), body: Vec::new() };
        for line in lines {
            let line = line?;
            let Some((name, value)) = line.split_once(':') else { break };
            seen.headers.push((name.to_lowercase(), value.trim().to_owned()));
        }
        let length = seen.header("content-length").map_or(0, |text| text.parse().unwrap());
        reader.take(length).read_to_end(&mut seen.body)?;
        Ok(seen)
    }
}

pub(crate) struct Stub {
    pub(crate) port: u16,
    seen: Arc<Mutex<Vec<Seen>>>,
}

impl Stub {
    /// Starts a server that sends what `answer` returns, such as a [`response`].
    pub(crate) fn answering(answer: impl Fn(&Seen) -> String + Send + Sync + 'static) -> Self {
        Self::start(move |seen, stream| stream.write_all(answer(seen).as_bytes()))
    }

    /// Starts a server on which `serve` gets each request, and then has its connection.
    pub(crate) fn start(
        serve: impl Fn(&Seen, &mut TcpStream) -> io::Result<()> + Send + Sync + 'static,
    ) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let stub = Self { port: listener.local_addr().unwrap().port(), seen: Arc::default() };
        let (serve, all) = (Arc::new(serve), Arc::clone(&stub.seen));
        thread::spawn(move || {
            for mut stream in listener.incoming().flatten() {
                let (serve, all) = (Arc::clone(&serve), Arc::clone(&all));
                thread::spawn(move || {
                    let seen = Seen::read(&mut BufReader::new(&stream))?;
                    all.lock().unwrap().push(seen.clone());
                    serve(&seen, &mut stream)
                });
            }
        });
        stub
    }

    pub(crate) fn url(&self) -> String {
        format!("http://127.0.0.1:{}", self.port)
    }

    /// Returns the requests since the last call.
    pub(crate) fn take(&self) -> Vec<Seen> {
        std::mem::take(&mut self.seen.lock().unwrap())
    }

    /// Like `take`, for only the first line of each.
    pub(crate) fn take_lines(&self) -> Vec<String> {
        self.take().into_iter().map(|seen| seen.line).collect()
    }
}

/// Returns the text of a response, after which the connection ends.
pub(crate) fn response(status: u16, headers: &[&str], body: &str) -> String {
    let length = format!("content-length: {}", body.len());
    let head = [headers, &[&length, "connection: close"]].concat().join("\r\n");
    format!("HTTP/1.1 {status} Status\r\n{head}\r\n\r\n{body}")
}
