//! The service as a process of its own: this program, started again.

use std::io::{BufRead as _, BufReader};
use std::process::{Child, Command, Stdio};

use doudou_rt::db::Db;
use doudou_rt::{Config, Server};

use crate::{Result, api, svc};

/// The first argument of a replica.
pub const MODE: &str = "replica";

/// Serves until the standard input is closed.
pub async fn serve(url: &str) -> Result<()> {
    let config = Config { host: "127.0.0.1".to_owned(), port: 0, ..Config::from_env()? };
    let service = api::DeskServer::new(svc::App(Db::connect(url).await?));
    let bound = Server::new(service).config(config).bind().await?;
    println!("{}", bound.local_addr());
    std::thread::spawn(|| {
        let _ = std::io::stdin().read_line(&mut String::new());
        std::process::exit(0);
    });
    Ok(bound.serve(std::future::pending()).await?)
}

pub struct Replica {
    pub address: String,
    process: Child,
}

impl Replica {
    pub fn start(url: &str) -> Result<Self> {
        let mut command = Command::new(std::env::current_exe()?);
        command.args([MODE, url]);
        command.env("GDD_MAX_CONNECTIONS", "20000");
        let mut process = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
        let mut address = String::new();
        BufReader::new(process.stdout.as_mut().ok_or("no output")?).read_line(&mut address)?;
        Ok(Self { address: address.trim().to_owned(), process })
    }

    /// Returns the resident memory, in bytes.
    pub fn memory(&self) -> Result<f64> {
        let status = std::fs::read_to_string(format!("/proc/{}/status", self.process.id()))?;
        let line =
            status.lines().find_map(|line| line.strip_prefix("RssAnon:")).ok_or("no size")?;
        Ok(line.trim_end_matches("kB").trim().parse::<f64>()? * 1024.0)
    }
}

impl Drop for Replica {
    fn drop(&mut self) {
        drop(self.process.stdin.take());
        let _ = self.process.wait();
    }
}
