use doudou_rt::{Jwt, Server, Settings, db::Db};
use notify::{App, Options, SendingWorker, api::NotifyServer};

#[tokio::main]
async fn main() -> std::process::ExitCode {
    doudou_rt::exit_code(serve().await)
}

async fn serve() -> doudou_rt::Result<()> {
    let tokens = Jwt::issued_by("tickets")?;
    let db = Db::from_env().await?;
    db.release(notify::dao::TABLES, env!("CARGO_PKG_NAME"), env!("CARGO_PKG_VERSION")).await?;

    let app = App { db: db.clone(), settings: Options::from_env()? };
    let server = Server::new(NotifyServer::new(app.clone(), tokens));
    let server = server.jobs(SendingWorker::new(app), db.clone());
    server.ready_check("database", db.ready()).run().await?;
    db.close().await;
    Ok(())
}
