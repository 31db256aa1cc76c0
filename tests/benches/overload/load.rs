//! Callers that arrive at a fixed rate, send no deadline, and give up after two seconds.

use std::ops::Range;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures_util::future::{join_all, try_join_all};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::time::{Instant, sleep_until, timeout_at};

/// The length of a surge, in seconds.
pub(crate) const SURGE: u32 = 15;
const CLIENT_TIMEOUT: Duration = Duration::from_secs(2);

#[derive(Clone)]
pub(crate) struct Outcome {
    pub(crate) number: u64,
    /// 0 without a response.
    pub(crate) status: u16,
    /// The time since the request was due, so that a late generator hides no wait.
    pub(crate) time: Duration,
}

impl Outcome {
    pub(crate) fn is_success(&self) -> bool {
        self.status / 100 == 2
    }
}

#[derive(Clone)]
pub(crate) struct Caller {
    port: u16,
    idle: Arc<Mutex<Vec<TcpStream>>>,
}

impl Caller {
    pub(crate) fn new(port: u16) -> Self {
        Self { port, idle: Arc::default() }
    }

    /// Returns the status and the body of the response to a method and a path.
    pub(crate) async fn send(&self, line: &str) -> Option<(u16, String)> {
        // A probe opens a connection each time, as that of Kubernetes does.
        let idle = self.idle.lock().unwrap().pop_if(|_| !line.contains("health"));
        let mut stream = match idle {
            Some(stream) => stream,
            None => TcpStream::connect(("127.0.0.1", self.port)).await.ok()?,
        };
        // The metrics have the password `a`.
        let login =
            if line.ends_with("/prometheus") { "authorization: Basic OmE=\r\n" } else { "" };
        let head = format!("{line} HTTP/1.1\r\nhost: localhost\r\n{login}\r\n");
        stream.write_all(head.as_bytes()).await.ok()?;
        let mut bytes = Vec::with_capacity(1024);
        while stream.read_buf(&mut bytes).await.ok()? > 0 {
            let Some((head, body)) = str::from_utf8(&bytes).ok()?.split_once("\r\n\r\n") else {
                continue;
            };
            let length = head.lines().find_map(|line| line.strip_prefix("content-length: "));
            if length.is_none_or(|length| length.parse() == Ok(body.len())) {
                self.idle.lock().unwrap().push(stream);
                return Some((head[9..12].parse().ok()?, body.to_owned()));
            }
        }
        None
    }

    /// Sends a request, with a unique number in place of `#`.
    async fn call(self, line: String, due: Instant) -> Outcome {
        static NUMBER: AtomicU64 = AtomicU64::new(0);
        let number = NUMBER.fetch_add(1, Ordering::Relaxed);
        let line = line.replace('#', &number.to_string());
        let response = timeout_at(due + CLIENT_TIMEOUT, self.send(&line)).await.ok().flatten();
        Outcome { number, status: response.map_or(0, |(status, _)| status), time: due.elapsed() }
    }

    /// Sends `rate` requests per second, during these seconds from now.
    pub(crate) async fn arrive(&self, line: &str, rate: f64, seconds: Range<u32>) -> Vec<Outcome> {
        let start = Instant::now() + Duration::from_secs(seconds.start.into());
        let mut calls = Vec::new();
        for number in 0..(rate * seconds.len() as f64) as u32 {
            let due = start + Duration::from_secs_f64(f64::from(number) / rate);
            sleep_until(due).await;
            calls.push(tokio::spawn(self.clone().call(line.to_owned(), due)));
        }
        try_join_all(calls).await.unwrap()
    }

    /// Returns the successes per second of callers that each wait for their response.
    pub(crate) async fn capacity(&self, line: &str, callers: usize) -> f64 {
        let start = Instant::now();
        let repeat = async |_| {
            let mut ends = Vec::new();
            while start.elapsed().as_secs() < 8 {
                let response = self.send(&line.replace('#', "warm")).await;
                ends.extend(response.filter(|(status, _)| *status < 300).map(|_| start.elapsed()));
            }
            ends
        };
        let mut ends = join_all((0..callers).map(repeat)).await.concat();
        ends.retain(|end| (2..8).contains(&end.as_secs()));
        ends.sort_unstable();
        // The ten connections of a pool may finish together, so only whole rounds count.
        let count = (ends.len() - 1) / 10 * 10;
        count as f64 / (ends[count] - ends[0]).as_secs_f64()
    }
}
