//! Serves a service with every construct that gRPC carries. With `CHAT` set, it also serves the
//! guide's recipe. It isn't ready while its folder has a file `unready`. With `BUSY` set, it
//! holds its only database connection.
#![allow(missing_docs, missing_debug_implementations)]

pub mod app;
#[allow(unused_qualifications, clippy::pedantic, clippy::nursery, reason = "tonic's code")]
pub mod chat;
pub mod domain;
pub mod svc;
#[allow(clippy::use_self)]
pub mod values;

use doudou_rt::layer::{Rate, rate_limit_per};
use doudou_rt::{Server, db::Db};

doudou_rt::include_service!(pub mod api, "svc");
doudou_rt::include_tables!(pub mod dao, "domain");

#[tokio::main]
async fn main() -> std::process::ExitCode {
    doudou_rt::exit_code(serve().await)
}

async fn serve() -> doudou_rt::Result<()> {
    let db = Db::from_env().await?;
    db.sync(dao::TABLES).await?;
    let _held = match std::env::var_os("BUSY") {
        Some(_) => Some(db.connection().await?),
        None => None,
    };
    let by_path = rate_limit_per(Rate::new(1, std::time::Duration::from_hours(1)), |request| {
        request.uri().path().starts_with("/places/scarce/").then_some(())
    });
    let mut server = Server::new(api::SinkServer::new(app::App(db), app::Tokens));
    if std::env::var_os("CHAT").is_some() {
        server = server.fallback(chat::chat_server::ChatServer::new(chat::Loud));
    }
    let is_ready = || async {
        if std::fs::exists("unready")? {
            Err(std::io::Error::other("the file exists"))
        } else {
            Ok(())
        }
    };
    Ok(server.ready_check("file", is_ready).layer(by_path).run().await?)
}
