//! The service on ntex. Arguments: the listen address and the number of extra routes.

use doudou_bench_rig::peers::{self, IDLE_TIMEOUT, UserQuery};
use doudou_bench_rig::svc::{PageQuery, User, UserPage};
use doudou_bench_rig::{Error, process, users};
use ntex::web::types::{Json, Query};
use ntex::web::{self, App};

async fn page_users(query: Json<PageQuery>) -> Json<UserPage> {
    Json(users::page(&query))
}

async fn get_user(query: Query<UserQuery>) -> Json<User> {
    Json(users::user(query.id, 10))
}

async fn get_ping() -> Json<String> {
    Json(users::ping())
}

#[ntex::main]
async fn main() -> Result<(), Error> {
    let paths = peers::extra_paths()?;
    let app = async move || {
        let mut app = App::new()
            .service(web::resource("/page/users").route(web::post().to(page_users)))
            .service(web::resource("/user").route(web::get().to(get_user)))
            .service(web::resource("/ping").route(web::get().to(get_ping)));
        for path in paths.clone() {
            app = app.service(web::resource(path).route(web::get().to(get_ping)));
        }
        app
    };
    let http = ntex::http::HttpServiceConfig::new().set_keepalive(IDLE_TIMEOUT.as_secs() as usize);
    let server = web::server(app).config(ntex::SharedCfg::new("peer").add(http));
    server.workers(process::WORKERS).bind(process::address()?)?.run().await?;
    Ok(())
}
