//! A service as a process of its own: this program, started again.

use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use doudou_test_support::{cpu, mysql_server};

use crate::Result;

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
        let child = Command::new(std::env::current_exe()?)
            .args(["--serve", name])
            .envs([
                ("DATABASE_URL", url),
                ("GDD_HOST", "127.0.0.1"),
                ("GDD_PORT", &port.to_string()),
            ])
            .envs(SETTINGS)
            .stdout(Stdio::null())
            .spawn()?;
        let mut process = Self { child, port };
        while TcpStream::connect(("127.0.0.1", port)).is_err() {
            if process.child.try_wait()?.is_some() {
                return Err(format!("the service on {name} has not started").into());
            }
            std::thread::sleep(Duration::from_millis(20));
        }
        Ok(process)
    }

    pub fn get(&self, target: &str) -> Result<serde_json::Value> {
        let mut stream = TcpStream::connect(("127.0.0.1", self.port))?;
        let mut text = String::new();
        write!(stream, "GET {target} HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n")?;
        stream.read_to_string(&mut text)?;
        match text.split_once("\r\n\r\n") {
            Some((head, body)) if head.starts_with("HTTP/1.1 200") => {
                Ok(serde_json::from_str(body)?)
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
        std::thread::sleep(Duration::from_millis(if matches!(load, "mixed" | "writes") {
            300
        } else {
            20
        }));
        Ok(Sample {
            per_second: requests / micros * 1e6,
            p99_millis: p99 / 1000.0,
            cpu_micros,
            failures,
        })
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
