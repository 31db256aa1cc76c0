use conduit::{App, settings::Conduit};
use doudou_rt::logins::{Passwords, Sessions};
use doudou_rt::{Server, Settings, db::Db};

#[tokio::main]
async fn main() -> std::process::ExitCode {
    doudou_rt::init_logging();
    doudou_rt::exit_code(serve().await)
}

async fn serve() -> doudou_rt::Result<()> {
    let settings = Conduit::from_env()?;
    let db = Db::from_env().await?;
    db.release(conduit::dao::TABLES, "conduit", env!("CARGO_PKG_VERSION")).await?;
    let passwords = Passwords::from_env(&db, conduit::dao::user::PASSWORD_HASH)?;
    let sessions = Sessions::from_env(&db, "conduit", conduit::users::identify)?;
    let app = App { db: db.clone(), passwords, sessions, settings };
    let server = Server::new(conduit::server(&app));
    let server = server.jobs(conduit::chores::ChoresWorker::new(app), db.clone());
    server.ready_check("database", db.ready()).run().await?;
    db.close().await;
    Ok(())
}
