//! The service on actix-web. Arguments: the listen address and the number of extra routes.

use actix_web::web::{self, Json, Query};
use actix_web::{App, HttpServer};
use doudou_bench_rig::peers::{self, IDLE_TIMEOUT, UserQuery};
use doudou_bench_rig::svc::{PageQuery, User, UserPage};
use doudou_bench_rig::{Error, process, users};

async fn page_users(query: Json<PageQuery>) -> Json<UserPage> {
    Json(users::page(&query))
}

async fn get_user(query: Query<UserQuery>) -> Json<User> {
    Json(users::user(query.id, 10))
}

async fn get_ping() -> Json<String> {
    Json(users::ping())
}

fn main() -> Result<(), Error> {
    let address = process::address()?;
    let paths = peers::extra_paths()?;
    let app = move || {
        let mut app = App::new()
            .service(web::resource("/page/users").route(web::post().to(page_users)))
            .service(web::resource("/user").route(web::get().to(get_user)))
            .service(web::resource("/ping").route(web::get().to(get_ping)));
        for &path in &paths {
            app = app.service(web::resource(path).route(web::get().to(get_ping)));
        }
        app
    };
    let server = HttpServer::new(app).keep_alive(IDLE_TIMEOUT);
    let server = server.workers(process::WORKERS).bind(address)?;
    actix_web::rt::System::new().block_on(server.run())?;
    Ok(())
}
