//! The service on doudou and on axum with sqlx, each as a process of this program.

use std::env::var;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use axum::extract::Path;
use axum::http::StatusCode;
use axum::routing::{get, post};
use doudou_distributed_tests::busy::api::BusyServer;
use doudou_distributed_tests::busy::{App, HOLD_TIME, spin};
use doudou_rt::Server;
use doudou_rt::db::Db;
use tokio::time::sleep;

use crate::load::Caller;

/// The variable that makes this program a service: `axum`, `doudou`, or `half` for half a pool.
pub(crate) const ROLE: &str = "DOUDOU_SERVICE";

pub(crate) struct Process {
    child: Child,
    pub(crate) port: u16,
    /// The peak of the resident memory when it became ready, in MiB.
    memory: f64,
}

impl Process {
    /// Starts a service that relays its calls to the nodes in `next`, and waits until it is ready.
    pub(crate) async fn start(name: &str, url: &str, next: &[Self]) -> Self {
        let port = doudou_test_support::mysql_server::free_port();
        let next: Vec<_> =
            next.iter().map(|node| format!("http://127.0.0.1:{}", node.port)).collect();
        let defaults = [("GDD_LOAD_SHEDDING", "on"), ("TOKIO_WORKER_THREADS", "1")];
        let child = Command::new(std::env::current_exe().unwrap())
            .envs(defaults.into_iter().filter(|(name, _)| var(name).is_err()))
            .envs([(ROLE, name), ("DATABASE_URL", url), ("NEXT", &next.join(","))])
            .envs([("GDD_HOST", "127.0.0.1"), ("GDD_PORT", &port.to_string()), ("GDD_ENV", "prod")])
            .envs([("GDD_MANAGE_ENABLE", "on"), ("GDD_MANAGE_PASS", "a")])
            .env("GDD_LOG_LEVEL", "disabled")
            .env("DB_POOL_SIZE", if name == "half" { "5" } else { "10" })
            .stdout(Stdio::null())
            .spawn();
        let mut process = Self { child: child.unwrap(), port, memory: 0.0 };
        for line in ["GET /go-doudou/health/ready", "GET /count"] {
            while !matches!(Caller::new(port).send(line).await, Some((200, _))) {
                assert!(process.child.try_wait().unwrap().is_none(), "{name} has ended");
                sleep(Duration::from_millis(50)).await;
            }
        }
        process.memory = process.memory_growth();
        process
    }

    /// Returns the growth of the resident memory up to its peak, in MiB.
    pub(crate) fn memory_growth(&self) -> f64 {
        let status = std::fs::read_to_string(format!("/proc/{}/status", self.child.id())).unwrap();
        let peak = status.split_whitespace().skip_while(|word| *word != "VmHWM:").nth(1);
        peak.unwrap().parse::<f64>().unwrap() / 1024.0 - self.memory
    }

    /// Returns the number of requests for `run` that the service has answered.
    pub(crate) async fn calls(&self) -> f64 {
        let (_, text) = Caller::new(self.port).send("GET /go-doudou/prometheus").await.unwrap();
        let series = r#"http_requests_total{method="POST",path="/run/{steps}/{name}"} "#;
        text.lines().find_map(|line| line.strip_prefix(series)).unwrap().parse().unwrap()
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.child.kill().and_then(|()| self.child.wait());
    }
}

/// Returns the routes on sqlx's default pool, with all its connections open.
macro_rules! routes {
    ($database:ty, $url:expr, $begin:expr, $mark:literal) => {{
        let options = sqlx::pool::PoolOptions::<$database>::new().min_connections(10);
        let pool = &*Box::leak(Box::new(options.connect($url).await.unwrap()));
        let run = async move |step: String, name: String| {
            let sql = concat!("INSERT INTO entry (name, amount) VALUES (", $mark, ", 0)");
            let insert = sqlx::query(sql).bind(name);
            match &*step {
                "write" => _ = insert.execute(pool).await?,
                "hold" => {
                    let mut transaction = pool.begin_with($begin).await?;
                    sleep(HOLD_TIME).await;
                    insert.execute(&mut *transaction).await?;
                    transaction.commit().await?;
                }
                _ => spin(),
            }
            Ok(())
        };
        let run = move |Path((step, name))| async move { status(&run(step, name).await) };
        let count = move || async move {
            status(&sqlx::query("SELECT count(*) FROM account").fetch_one(pool).await)
        };
        axum::Router::new()
            .route("/run/{step}/{name}", post(run))
            .route("/count", get(count))
            .route("/go-doudou/health/ready", get(count))
    }};
}

fn status<T>(result: &sqlx::Result<T>) -> StatusCode {
    if result.is_ok() { StatusCode::OK } else { StatusCode::INTERNAL_SERVER_ERROR }
}

pub(crate) async fn serve(name: &str) {
    if name != "axum" {
        let db = Db::from_env().await.unwrap();
        let next = var("NEXT").ok().filter(|urls| !urls.is_empty());
        let app =
            App::new(db.clone(), next.map(|urls| doudou_distributed_tests::busy::client(&urls)));
        let server = Server::new(BusyServer::new(app)).ready_check("database", db.ready());
        return server.run().await.unwrap();
    }
    let url = var("DATABASE_URL").unwrap();
    let routes = match url.split(':').next() {
        Some("postgres") => routes!(sqlx::Postgres, &url, "BEGIN", "$1"),
        Some("mysql") => routes!(sqlx::MySql, &url, "BEGIN", "?"),
        _ => routes!(sqlx::Sqlite, &url, "BEGIN IMMEDIATE", "?"),
    };
    let address = format!("127.0.0.1:{}", var("GDD_PORT").unwrap());
    axum::serve(tokio::net::TcpListener::bind(address).await.unwrap(), routes).await.unwrap();
}
