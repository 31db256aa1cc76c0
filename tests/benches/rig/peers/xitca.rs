//! The service on xitca-web. Arguments: the listen address and the number of extra routes.

use doudou_bench_rig::peers::{self, IDLE_TIMEOUT, UserQuery};
use doudou_bench_rig::svc::{PageQuery, User, UserPage};
use doudou_bench_rig::{Error, process, users};
use xitca_web::App;
use xitca_web::handler::handler_service;
use xitca_web::handler::json::Json;
use xitca_web::handler::query::Query;
use xitca_web::route::{get, post};

async fn page_users(Json(query): Json<PageQuery>) -> Json<UserPage> {
    Json(users::page(&query))
}

async fn get_user(Query(query): Query<UserQuery>) -> Json<User> {
    Json(users::user(query.id, 10))
}

async fn get_ping() -> Json<String> {
    Json(users::ping())
}

fn main() -> Result<(), Error> {
    let mut app = App::new()
        .at("/page/users", post(handler_service(page_users)))
        .at("/user", get(handler_service(get_user)))
        .at("/ping", get(handler_service(get_ping)));
    for path in peers::extra_paths()? {
        app = app.at(path, get(handler_service(get_ping)));
    }
    let server = app.serve().keep_alive_timeout(IDLE_TIMEOUT).worker_threads(process::WORKERS);
    server.bind(process::address()?)?.run().wait()?;
    Ok(())
}
