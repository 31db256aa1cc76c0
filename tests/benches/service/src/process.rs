//! A service as a process of its own. For one in Rust, that is this program, started again.

use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use chrono::DateTime;
use doudou_test_support::{cpu, mysql_server};
use serde_json::Value;

use crate::{Result, frameworks};

const SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/src/load.lua");

/// The settings of a project from `doudou new` in a generated deployment.
const SETTINGS: [(&str, &str); 4] = [
    ("DB_TIMEOUT_MS", "30000"),
    ("GDD_LOAD_SHEDDING", "on"),
    ("GDD_MANAGE_ENABLE", "on"),
    ("GDD_RECORD", "on"),
];

pub struct Process {
    child: Child,
    port: u16,
    /// The time until its first response with a row.
    pub startup: Duration,
}

/// The figures of one run of a load.
pub struct Sample {
    pub per_second: f64,
    pub p99_millis: f64,
    /// The CPU time of the service per request.
    pub cpu_micros: f64,
    pub failures: f64,
}

impl Process {
    pub fn start(name: &str, url: &str) -> Result<Self> {
        let port = mysql_server::free_port();
        let mut own = Command::new(std::env::current_exe()?);
        match name {
            "unbatched" => own.args(["--serve", "doudou"]).env("DB_BATCH_INSERTS", "false"),
            _ => own.args(["--serve", name]),
        };
        let start = Instant::now();
        let child = frameworks::command(name, url)
            .unwrap_or(own)
            .envs([
                ("DATABASE_URL", url),
                ("GDD_HOST", "127.0.0.1"),
                ("GDD_PORT", &port.to_string()),
            ])
            .envs(SETTINGS)
            .stdout(Stdio::null())
            .spawn()?;
        let mut process = Self { child, port, startup: Duration::ZERO };
        while TcpStream::connect(("127.0.0.1", port)).is_err() {
            if process.child.try_wait()?.is_some() {
                return Err(format!("the service on {name} has not started").into());
            }
            std::thread::sleep(Duration::from_millis(2));
        }
        process.get("/books/1")?;
        process.startup = start.elapsed();
        Ok(process)
    }

    /// Returns its resident memory in MiB.
    pub fn memory(&self) -> Result<f64> {
        let status = std::fs::read_to_string(format!("/proc/{}/status", self.child.id()))?;
        let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:")).ok_or("no VmRSS")?;
        Ok(line.trim_end_matches("kB").trim().parse::<f64>()? / 1024.0)
    }

    pub fn get(&self, target: &str) -> Result<Value> {
        let mut stream = TcpStream::connect(("127.0.0.1", self.port))?;
        let mut text = String::new();
        // In this version, no server sends chunks.
        write!(stream, "GET {target} HTTP/1.0\r\nhost: localhost\r\nconnection: close\r\n\r\n")?;
        stream.read_to_string(&mut text)?;
        match text.split_once("\r\n\r\n") {
            Some((head, body)) if head.split(' ').nth(1) == Some("200") => {
                let mut value = serde_json::from_str(body)?;
                respell_times(&mut value);
                Ok(value)
            }
            _ => Err(format!("{target}: {text}").into()),
        }
    }

    /// Runs a load on 32 connections, or as many as `DOUDOU_CLIENTS` says.
    pub fn measure(&self, load: &str, seconds: u32) -> Result<Sample> {
        let used = || cpu::of_process(self.child.id()).unwrap_or_default().as_secs_f64();
        let clients = std::env::var("DOUDOU_CLIENTS").unwrap_or_else(|_| "32".to_owned());
        let before = used();
        let output = Command::new("wrk")
            .args(["-t1", "-c", &clients, &format!("-d{seconds}s")])
            .args(["--timeout", "30s", "-s", SCRIPT])
            .args([&format!("http://127.0.0.1:{}", self.port), "--", load])
            .output()
            .map_err(|error| format!("cannot run wrk (on Debian: apt-get install wrk): {error}"))?;
        let text = String::from_utf8(output.stdout)?;
        let figures = text.split("figures").nth(1).unwrap_or_default().split_whitespace();
        let [requests, micros, p99, failures] =
            figures.map(str::parse).collect::<Result<Vec<f64>, _>>()?[..]
        else {
            return Err(format!("wrk has failed: {text}").into());
        };
        let cpu_micros = (used() - before) * 1e6 / requests;
        // The writes that wrk has abandoned must end before the next run.
        std::thread::sleep(Duration::from_millis(
            if matches!(load, "mixed" | "writes" | "orders") { 300 } else { 20 },
        ));
        Ok(Sample {
            per_second: requests / micros * 1e6,
            p99_millis: p99 / 1000.0,
            cpu_micros,
            failures,
        })
    }
}

/// Writes all times in a document alike. Go omits the last zeros of a fraction.
fn respell_times(value: &mut Value) {
    match value {
        Value::String(text) => {
            if let Ok(time) = DateTime::parse_from_rfc3339(text) {
                *text = time.to_rfc3339();
            }
        }
        Value::Array(items) => items.iter_mut().for_each(respell_times),
        Value::Object(members) => members.values_mut().for_each(respell_times),
        _ => {}
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
