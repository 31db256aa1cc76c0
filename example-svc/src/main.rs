//! Runs the users service.

use doudou_rt::Server;
use example_svc::database;
use example_svc::users::Users;
use example_svc::usersvc::UsersvcServer;

#[tokio::main]
async fn main() -> std::process::ExitCode {
    doudou_rt::exit_code(serve().await)
}

async fn serve() -> doudou_rt::Result<()> {
    let db = database::from_env().await?;
    Server::new(UsersvcServer::new(Users::new(db.clone())))
        .ready_check("database", db.ready())
        .on_shutdown(async move { db.close().await })
        .run()
        .await?;
    Ok(())
}
