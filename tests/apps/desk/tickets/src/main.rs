use doudou_rt::{Jwt, Server, client::outbox, db::Db, registry::Registry};
use notify_client::NotifyClient;
use tickets::App;

#[tokio::main]
async fn main() -> std::process::ExitCode {
    doudou_rt::exit_code(serve().await)
}

async fn serve() -> doudou_rt::Result<()> {
    let tokens = Jwt::issued_by("tickets")?;
    let db = Db::from_env().await?;
    db.release(tickets::dao::TABLES, env!("CARGO_PKG_NAME"), env!("CARGO_PKG_VERSION")).await?;

    let registry = Registry::new();
    let (notify, calls) = outbox("tickets.notify", NotifyClient::discover(registry.clone())?);
    let app = App::new(db.clone(), tokens, notify)?;
    let server = Server::new(tickets::server(app)).registry(registry).jobs(calls, db.clone());
    server.ready_check("database", db.ready()).run().await?;
    db.close().await;
    Ok(())
}
